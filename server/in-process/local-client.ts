import type { ReplyValue } from '../../protocol/reply-decoder.js';
import type { RequestArgument } from '../../protocol/request-writer.js';

/** A client inside the process, as `server.client()` returns it. Its replies are values. */
export interface LocalClient {
  /** Called with each push message, such as one from PUBLISH or an invalidation of client-side caching. */
  onPush: (values: ReplyValue[]) => void;
  readonly isClosed: boolean;
  /**
   * Runs one command. While it blocks, like BLPOP, later calls wait too. Without a reply, as after CLIENT REPLY OFF, it
   * resolves to null.
   *
   * Rejects with a ReplyError when the reply is an error, and with a TypeError when an argument is neither text, a
   * number nor bytes; then nothing is sent.
   */
  call(...args: readonly RequestArgument[]): Promise<ReplyValue>;
  /** Closes the connection. Pending calls are rejected. */
  close(): void;
  /** Closes the connection, but first ends blocked commands such as BLPOP, as if they had timed out. */
  finish(): void;
}
