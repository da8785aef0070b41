/** ZRANDMEMBER. */

import { INT64_MAX } from '../../protocol/bytes/numbers.js';
import { OUT_OF_LONG_RANGE, OUT_OF_RANGE, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { block, integer, key, keyArg, word } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { type Command, command } from '../command/command.js';
import { checkRandomCount } from '../command/options.js';
import { HeapBytes } from '../heap.js';
import { LargeSortedSet } from './large.js';
import { replyMember, replyMemberCount, replySpan } from './reply.js';
import type { SortedSet } from './sorted-set.js';
import { readSortedSet } from './value.js';

const zrandmember = command(
  {
    name: 'zrandmember',
    group: 'sorted_set',
    since: '6.2.0',
    arity: -2,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      block('options', [integer('count'), word('WITHSCORES', { optional: true })], {
        optional: true,
      }),
    ],
    complexity: 'O(N) for N members in the reply.',
    summary: 'Returns randomly chosen members of a sorted set.',
  },
  (call) => {
    const { reply } = call;
    if (call.argc === 2) {
      const set = readSortedSet(call, 1);
      if (set === null) return reply.nil();
      return set.walk(call.random.int(set.size), 1, false, (bytes, start, end) => {
        reply.bulk(bytes, start, end);
      });
    }
    const { count, withScores } = readRandomOptions(call);
    const set = readSortedSet(call, 1);
    if (set === null || count === 0) return reply.emptyArray();
    if (count < 0) replyRepeated(call, set, -count, withScores);
    else replyDistinct(call, set, count, withScores);
  },
  { takesFastPath: true },
);

function readRandomOptions(call: Call): { count: number; withScores: boolean } {
  const count = call.bigint(2);
  if (count < -INT64_MAX) throw OUT_OF_LONG_RANGE;
  const withScores = call.argc === 4 && call.is(3, 'withscores');
  if (call.argc > 4 || (call.argc === 4 && !withScores)) throw SYNTAX_ERROR;
  const most = INT64_MAX / 2n;
  if (withScores && (count < -most || count > most)) throw OUT_OF_RANGE;
  return { count: Number(count), withScores };
}

/** Replies with `count` random members, which may repeat. */
function replyRepeated(call: Call, set: SortedSet, count: number, withScores: boolean): void {
  checkRandomCount(count);
  const { reply, random } = call;
  const { size } = set;
  replyMemberCount(reply, count, withScores);
  for (let i = 0; i < count && !reply.isDiscarding; i++) {
    set.walk(random.int(size), 1, false, (bytes, start, end, score) => {
      replyMember(reply, bytes, start, end, score, withScores);
    });
  }
}

/** Replies with up to `count` different random members. */
function replyDistinct(call: Call, set: SortedSet, count: number, withScores: boolean): void {
  const { reply } = call;
  const { size } = set;
  if (count >= size) {
    // Valkey returns all members of a large set from the highest score down.
    const backwards = set instanceof LargeSortedSet;
    return replySpan(reply, set, { from: 0, count: size }, backwards, withScores);
  }
  replyMemberCount(reply, count, withScores);
  for (const rank of distinctRanks(call, size, count)) {
    set.walk(rank, 1, false, (bytes, start, end, score) => {
      replyMember(reply, bytes, start, end, score, withScores);
    });
  }
}

/** `count` different random ranks below `size`. Source: R. Floyd, "A Sample of Brilliance" (1987). */
function distinctRanks({ heap, random }: Call, size: number, count: number): Iterable<number> {
  heap.reserve(count * HeapBytes.setEntry);
  const ranks = new Set<number>();
  for (let last = size - count; last < size; last++) {
    const rank = random.int(last + 1);
    ranks.add(ranks.has(rank) ? last : rank);
  }
  return ranks;
}

export const ZSET_RANDOM_COMMANDS: readonly Command[] = [zrandmember];
