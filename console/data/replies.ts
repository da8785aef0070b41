/** Requests and replies as the console handles them: all strings are byte strings, with one character per byte. */
import { ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { bytesOfText, stringOfBytes } from './text.js';

export type CommandWords = readonly (string | number)[];
export type Reply = string | number | boolean | null | ReplyError | Reply[];

/** Maps become flat lists of names and values, as in RESP2, so that one reader serves both protocols. */
export function plainReply(value: ReplyValue): Reply {
  if (typeof value === 'string') return bytesOfText(value);
  if (typeof value === 'bigint') return `${value}`;
  if (typeof value !== 'object' || value === null || value instanceof ReplyError) return value;
  if (ArrayBuffer.isView(value)) return stringOfBytes(value);
  return ('get' in value ? [...value].flat() : [...value]).map(plainReply);
}

export const listOf = (reply: Reply | undefined): Reply[] => (Array.isArray(reply) ? reply : []);
export const stringsOf = (reply: Reply | undefined): string[] => listOf(reply).map(String);

export function pairsOf<T>(flat: readonly T[]): [T, T][] {
  return Array.from({ length: flat.length / 2 }, (_, i) => [
    flat[2 * i] as T,
    flat[2 * i + 1] as T,
  ]);
}

/** The fields of a map. */
export function fieldsOf(reply: Reply | undefined): Record<string, Reply | undefined> {
  return Object.fromEntries(pairsOf(listOf(reply)));
}

/** @throws {ReplyError} The first error among the replies. */
export function withoutErrors(replies: Reply[]): Reply[] {
  const error = replies.find((reply) => reply instanceof ReplyError);
  if (error !== undefined) throw error;
  return replies;
}

export function hasCode(error: unknown, ...codes: string[]): error is ReplyError {
  return error instanceof ReplyError && codes.includes(error.code);
}

export function isRedirect(reply: unknown): reply is ReplyError {
  return hasCode(reply, 'MOVED', 'ASK');
}

export const errorIn = (reply: unknown): ReplyError | undefined =>
  reply instanceof ReplyError ? reply : undefined;

export const isUnknownCommand = (reply: unknown): boolean =>
  /^ERR unknown (sub)?command/.test(errorIn(reply)?.message ?? '');

export function encodeRequest(request: CommandWords): string {
  const words = request.map(String).map((word) => `$${word.length}\r\n${word}\r\n`);
  return `*${request.length}\r\n${words.join('')}`;
}

/** Whether a reply in RESP has nothing but nulls, zeros and empty aggregates. */
export const isEmptyReply = (reply: string): boolean =>
  /^(?:(?:[*%~]\d+|[$*]-1|_|:0)\r\n)+$/.test(reply);

export const runsScript = (command: string): boolean => /^(eval(sha)?|fcall)(_ro)?$/i.test(command);
