/** The modes of a connection. RESET restores their defaults. */

/** CLIENT REPLY. After CLIENT REPLY SKIP the mode is `skipNext`, and during the next command `skip`. */
export const ReplyMode = { on: 0, off: 1, skipNext: 2, skip: 3 } as const;
export type ReplyMode = (typeof ReplyMode)[keyof typeof ReplyMode];

export class ClientModes {
  replyMode: ReplyMode = ReplyMode.on;
  /** CLIENT NO-EVICT. */
  noEvict = false;
  /** CLIENT NO-TOUCH. */
  noTouch = false;
  /** CLIENT IMPORT-SOURCE. */
  isImportSource = false;
  /** READONLY. */
  readonlyMode = false;
  /** ASKING: the next command, or the whole transaction that it begins, may use importing slots. */
  isAsking = false;
}
