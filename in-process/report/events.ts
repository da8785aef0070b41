/** Events as they are recorded, and how requests and replies are truncated for them. */
import type { CommandEvent, MessageEvent, NoteEvent } from '../../console/data/setup.js';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import type { Request } from '../../protocol/request.js';
import { MAX_PART_BYTES, type ReplyHolder } from './reply-tap.js';

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

export interface RecordedCommand extends Mutable<Omit<CommandEvent, 'node' | 'error' | 'calls'>> {
  /** The commands whose results are in the reply, such as `config|get`: for EXEC, those of its queue. */
  names: readonly string[];
  /** The key of its error in `ErrorCounts`. */
  errorKey: string | null;
  /** Clients may share a name and an address. */
  clientId: number;
}

export type RecordedEvent =
  RecordedCommand | Mutable<Omit<NoteEvent, 'node'>> | Mutable<Omit<MessageEvent, 'node'>>;

/** This many keys of a request are recorded whatever their length. */
const MIN_KEYS = 20;

export const shortened = (bytes: Uint8Array): string =>
  toLatin1(bytes, 0, Math.min(bytes.length, MAX_PART_BYTES));

export function shortenedKeys(keys: Iterable<Uint8Array>): string[] {
  const names: string[] = [];
  let room = MAX_PART_BYTES;
  for (const key of keys) {
    if (room <= 0 && names.length >= MIN_KEYS) break;
    names.push(shortened(key));
    room -= key.length + 1;
  }
  return names;
}

export function shortenedReply(bytes: Uint8Array): ReplyHolder {
  const reply = shortened(bytes);
  return { reply, cutReplyBytes: bytes.length - reply.length };
}

export function shortenedRequest(
  request: Request,
  maxBytes = MAX_PART_BYTES,
): { words: string[]; cutBytes: number } {
  const words: string[] = [];
  let [room, cutBytes] = [maxBytes, 0];
  for (let i = 0; i < request.argc; i++) {
    const start = request.starts[i] as number;
    const length = (request.ends[i] as number) - start;
    const kept = Math.max(0, Math.min(room, length));
    if (room > 0) words.push(toLatin1(request.bytes, start, start + kept));
    cutBytes += length - kept;
    room -= kept + 1;
  }
  return { words, cutBytes };
}
