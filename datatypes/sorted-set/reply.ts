/** Replies with members and scores. */
import type { ReplyWriter } from '../../protocol/reply.js';
import { NONE, type Ref } from '../store/arena.js';
import type { RankSpan } from './range-bounds.js';
import type { ScoredMemberVisitor, SortedSet } from './sorted-set.js';

/** Begins an array of `count` members. With scores, RESP3 has an array of pairs, RESP2 an array twice as long. */
export function replyMemberCount(reply: ReplyWriter, count: number, withScores: boolean): void {
  reply.array(withScores && reply.resp === 2 ? count * 2 : count);
}

/** Writes a member of an array that `replyMemberCount` began. @param block - The member's block, if it has one. */
export function replyMember(
  reply: ReplyWriter,
  bytes: Uint8Array,
  start: number,
  end: number,
  score: number,
  withScores: boolean,
  block: Ref = NONE,
): void {
  if (withScores && reply.resp === 3) reply.array(2);
  if (block === NONE) reply.bulk(bytes, start, end);
  else reply.bulkFrom(block, bytes, start, end);
  if (withScores) reply.double(score);
}

/** Writes a member and its score, one after the other in both RESP2 and RESP3. */
export function replyScored(
  reply: ReplyWriter,
  bytes: Uint8Array,
  start: number,
  end: number,
  score: number,
  block: Ref,
): void {
  if (block === NONE) reply.bulk(bytes, start, end);
  else reply.bulkFrom(block, bytes, start, end);
  reply.double(score);
}

/** Replies with the members of a span. */
export function replySpan(
  reply: ReplyWriter,
  set: SortedSet,
  { from, count }: RankSpan,
  backwards: boolean,
  withScores: boolean,
): void {
  replyMemberCount(reply, count, withScores);
  const visit: ScoredMemberVisitor = (bytes, start, end, score, block) => {
    replyMember(reply, bytes, start, end, score, withScores, block);
  };
  set.walk(from, count, backwards, visit, withScores);
}
