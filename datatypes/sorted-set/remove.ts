/** Commands that remove members: ZREM, ZREMRANGEBYRANK, ZREMRANGEBYSCORE, ZREMRANGEBYLEX. */
import { type CommandSpec, double, integer, key, keyArg, text } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { NONE } from '../store/arena.js';
import { Type } from '../store/entry.js';
import {
  dependsOnSkiplist,
  hasMixedScores,
  type RankSpan,
  readLexRange,
  readRankRange,
  readScoreRange,
  spanOf,
  spanOfRanks,
} from './range-bounds.js';
import type { SortedSet } from './sorted-set.js';
import { openSortedSet, writeBack } from './value.js';

/** Removes members of the set in argument 1 by `remove`, which returns their number, and replies with that. */
function removeMembers(call: Call, event: string, remove: (set: SortedSet) => number): void {
  const { keyspace } = call;
  const ref = call.writeAs(1, Type.zset);
  if (ref === NONE) return call.reply.integer(0);
  const set = openSortedSet(keyspace, ref);
  const removed = remove(set);
  writeBack(call.db, ref, set);
  const { size } = set;
  if (removed > 0) call.changed(1, EventClass.zset, event, removed);
  if (size === 0) call.removeEmptied(1);
  call.reply.integer(removed);
}

const zrem = command(
  {
    name: 'zrem',
    group: 'sorted_set',
    since: '1.2.0',
    arity: -3,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'delete'])],
    args: [keyArg(), text('member', { multiple: true })],
    complexity: 'O(M log N) to remove M of N members.',
    summary: 'Removes members from a sorted set.',
  },
  (call) =>
    removeMembers(call, 'zrem', (set) => {
      let removed = 0;
      for (let i = 2; i < call.argc && set.size > 0; i++) {
        if (Number.isNaN(set.find(call.buffer, call.start(i), call.end(i)))) continue;
        set.removeFound();
        removed++;
      }
      return removed;
    }),
  FAST_PATH,
);

function removeSpan(call: Call, event: string, findSpan: (set: SortedSet) => RankSpan): void {
  removeMembers(call, event, (set) => {
    const { from, count } = findSpan(set);
    set.removeRange(from, count);
    return count;
  });
}

const REMOVE_RANGE_SPEC = {
  group: 'sorted_set',
  arity: 4,
  flags: ['write'],
  keys: [key(1, ['RW', 'delete'])],
  complexity: 'At most O(M log N) to remove M of N members.',
} satisfies Partial<CommandSpec>;

const zremrangebyrank = command(
  {
    ...REMOVE_RANGE_SPEC,
    name: 'zremrangebyrank',
    since: '2.0.0',
    args: [keyArg(), integer('start'), integer('stop')],
    summary: 'Removes the members in a range of ranks.',
  },
  (call) => {
    const range = readRankRange(call, 2, 3);
    removeSpan(call, 'zremrangebyrank', (set) => spanOfRanks(range, set.size));
  },
  FAST_PATH,
);

const zremrangebyscore = command(
  {
    ...REMOVE_RANGE_SPEC,
    name: 'zremrangebyscore',
    since: '1.2.0',
    args: [keyArg(), double('min'), double('max')],
    summary: 'Removes the members whose scores are in a range.',
  },
  (call) => {
    const range = readScoreRange(call, 2, 3);
    removeSpan(call, 'zremrangebyscore', (set) => spanOf(set, range, false));
  },
  FAST_PATH,
);

const zremrangebylex = command(
  {
    ...REMOVE_RANGE_SPEC,
    name: 'zremrangebylex',
    since: '2.8.9',
    args: [keyArg(), text('min'), text('max')],
    summary: 'Removes a lexicographic range of members. Assumes that all scores are equal.',
  },
  (call) => {
    const range = readLexRange(call, 2, 3);
    removeSpan(call, 'zremrangebylex', (set) => {
      const span = spanOf(set, range, false);
      const { count, from } = span;
      if (dependsOnSkiplist(call, set)) call.resultVaries();
      else if (count > 0 && call.effects.propagates && hasMixedScores(set))
        call.effects.propagateAs([
          'ZREMRANGEBYRANK',
          call.bytes(1),
          `${from}`,
          `${from + count - 1}`,
        ]);
      return span;
    });
  },
  FAST_PATH,
);

export const ZSET_REMOVE_COMMANDS: readonly Command[] = [
  zrem,
  zremrangebyrank,
  zremrangebyscore,
  zremrangebylex,
];
