/** Replies in the shapes of valkey-search, which are the same in RESP2 and RESP3. */
import type { ReplyWriter } from '../../module.js';

/** Writes a reply that is ready. */
export type PendingReply = (reply: ReplyWriter) => void;

export const OK: PendingReply = (reply) => reply.ok();

/** A string is sent as a simple string, a number as an integer. */
export type InfoValue = string | number | { readonly bulk: string } | readonly InfoValue[];

/** As a simple string, unless it has a line end. */
export function writeName(reply: ReplyWriter, name: string): void {
  if (/[\r\n]/.test(name)) reply.latin1(name);
  else reply.simple(name);
}

export function writeInfo(reply: ReplyWriter, info: InfoValue): void {
  if (typeof info === 'string') writeName(reply, info);
  else if (typeof info === 'number') reply.integer(info);
  else if ('bulk' in info) reply.latin1(info.bulk);
  else {
    reply.array(info.length);
    for (const one of info) writeInfo(reply, one);
  }
}
