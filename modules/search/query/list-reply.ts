/** Encodes the hits or rows of a large reply in steps, so that sending it only hands over bytes. */
import { ReplyWriter } from '../../../protocol/reply.js';
import type { Arena } from '../../module.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import type { PendingReply } from '../syntax/replies.js';

/** The most items that are written straight into the client's reply. */
const MAX_DIRECT_ITEMS = 64;
const FIRST_BUFFER_BYTES = 16 * 1024;

/** @param resp - That of the client, if what `write` writes depends on it. */
export function* listReply<Item>(
  arena: Arena,
  items: readonly Item[],
  write: (reply: ReplyWriter, item: Item) => void,
  resp: ReplyWriter['resp'] = 2,
): CpuSteps<PendingReply> {
  if (items.length <= MAX_DIRECT_ITEMS) {
    return (reply) => {
      for (const item of items) write(reply, item);
    };
  }
  const encoded = new ReplyWriter(arena, FIRST_BUFFER_BYTES);
  encoded.resp = resp;
  const budget = new WorkBudget();
  for (const item of items) {
    const before = encoded.pendingBytes;
    write(encoded, item);
    if (budget.shouldYield(Cost.document + (encoded.pendingBytes - before) * Cost.byte)) yield;
  }
  return (reply) =>
    encoded.flush({
      send(bytes, start, end) {
        reply.shared(bytes.subarray(start, end));
        return false;
      },
      sendAll(parts) {
        for (const { bytes } of parts) reply.shared(bytes);
      },
    });
}

/** What is needed to encode a reply before it is handed to its client. */
export interface ReplyTarget {
  readonly arena: Arena;
  readonly resp: ReplyWriter['resp'];
}
