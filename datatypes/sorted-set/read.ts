/** Commands that read members: ZCARD, ZSCORE, ZMSCORE, ZRANK, ZREVRANK, ZCOUNT, ZLEXCOUNT, ZSCAN. */
import { formatSeventeen } from '../../protocol/bytes/doubles.js';
import { SYNTAX_ERROR, wrongArity } from '../../protocol/refusals/common.js';
import { double, integer, key, keyArg, pattern, text, word } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { matchesPattern, readScanCursor, readScanOptions } from '../keys/scan.js';
import { LargeSortedSet } from './large.js';
import type { PackedSortedSet } from './packed.js';
import { type MemberRange, readLexRange, readScoreRange, spanOf } from './range-bounds.js';
import type { MemberTest, SortedSet } from './sorted-set.js';
import { readSortedSet } from './value.js';

const zcard = command(
  {
    name: 'zcard',
    group: 'sorted_set',
    since: '1.2.0',
    arity: 2,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Counts the members of a sorted set.',
  },
  (call) => {
    call.reply.integer(readSortedSet(call, 1)?.size ?? 0);
  },
  FAST_PATH,
);

const zscore = command(
  {
    name: 'zscore',
    group: 'sorted_set',
    since: '1.2.0',
    arity: 3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('member')],
    complexity: 'O(1)',
    summary: "Returns a member's score.",
  },
  (call) => {
    replyScoreOf(call, readSortedSet(call, 1), 2);
  },
  FAST_PATH,
);

const zmscore = command(
  {
    name: 'zmscore',
    group: 'sorted_set',
    since: '6.2.0',
    arity: -3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('member', { multiple: true })],
    complexity: 'O(N) for N members.',
    summary: 'Returns the scores of several members.',
  },
  (call) => {
    const set = readSortedSet(call, 1);
    call.reply.array(call.argc - 2);
    for (let i = 2; i < call.argc; i++) replyScoreOf(call, set, i);
  },
  FAST_PATH,
);

function replyScoreOf(call: Call, set: SortedSet | null, i: number): void {
  const score = set === null ? NaN : set.find(call.buffer, call.start(i), call.end(i));
  if (Number.isNaN(score)) call.reply.nil();
  else call.reply.double(score);
}

const zrank = command(
  {
    name: 'zrank',
    group: 'sorted_set',
    since: '2.0.0',
    arity: -3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('member'), word('WITHSCORE', { actualSince: '7.2.0', optional: true })],
    complexity: 'O(log N) for a set of N members.',
    changes: [{ since: '7.2.0', arity: 3 }],
    summary: 'Returns the rank of a member, counted from the lowest score.',
  },
  (call) => replyRank(call, 'zrank', false),
  FAST_PATH,
);

const zrevrank = command(
  {
    name: 'zrevrank',
    group: 'sorted_set',
    since: '2.0.0',
    arity: -3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('member'), word('WITHSCORE', { actualSince: '7.2.0', optional: true })],
    complexity: 'O(log N) for a set of N members.',
    changes: [{ since: '7.2.0', arity: 3 }],
    summary: 'Returns the rank of a member, counted from the highest score.',
  },
  (call) => replyRank(call, 'zrevrank', true),
  FAST_PATH,
);

function replyRank(call: Call, name: string, backwards: boolean): void {
  const { reply } = call;
  if (call.argc > 4) throw wrongArity(name);
  const withScore = call.argc === 4;
  if (withScore && !call.is(3, 'withscore')) throw SYNTAX_ERROR;
  const set = readSortedSet(call, 1);
  const score = set === null ? NaN : set.find(call.buffer, call.start(2), call.end(2));
  if (set === null || Number.isNaN(score)) return withScore ? reply.nilArray() : reply.nil();
  const rank = set.rankOfFound();
  if (withScore) reply.array(2);
  reply.integer(backwards ? set.size - 1 - rank : rank);
  if (withScore) reply.double(score);
}

const zcount = command(
  {
    name: 'zcount',
    group: 'sorted_set',
    since: '2.0.0',
    arity: 4,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), double('min'), double('max')],
    complexity: 'O(log N) for a set of N members.',
    summary: 'Counts the members whose scores are in a range.',
  },
  (call) => replyCount(call, readScoreRange(call, 2, 3)),
  FAST_PATH,
);

const zlexcount = command(
  {
    name: 'zlexcount',
    group: 'sorted_set',
    since: '2.8.9',
    arity: 4,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('min'), text('max')],
    complexity: 'O(log N) for a set of N members.',
    summary: 'Counts the members in a lexicographic range. Assumes that all scores are equal.',
  },
  (call) => replyCount(call, readLexRange(call, 2, 3)),
  FAST_PATH,
);

function replyCount(call: Call, range: MemberRange): void {
  const set = readSortedSet(call, 1);
  call.reply.integer(set === null ? 0 : spanOf(set, range, false).count);
}

const zscan = command(
  {
    name: 'zscan',
    group: 'sorted_set',
    since: '2.8.0',
    arity: -3,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      integer('cursor'),
      pattern('pattern', { token: 'MATCH', optional: true }),
      integer('count', { token: 'COUNT', optional: true }),
      word('NOSCORES', { actualSince: '8.0.0', optional: true }),
    ],
    complexity: 'O(COUNT) for one call; O(N) to scan all N elements.',
    changes: [{ since: '8.0.0', needsKeyOfType: 'zset' }],
    summary: 'Returns the next batch of sorted set members for a cursor.',
  },
  (call) => {
    const cursor = readScanCursor(call, 2);
    const set = readSortedSet(call, 1);
    const { reply } = call;
    if (set === null) return reply.emptyScan();
    const options = readScanOptions(call, 3, 'zset');
    const header = reply.defer();
    let count = 0;
    /** Returns whether the member's score must follow. */
    const addMember: MemberTest = (bytes, start, end) => {
      if (!matchesPattern(call, options, bytes, start, end)) return false;
      reply.bulk(bytes, start, end);
      count += options.namesOnly ? 1 : 2;
      return !options.namesOnly;
    };
    let next = 0;
    if (set instanceof LargeSortedSet) {
      next = set.scan(cursor, options.count, (bytes, start, end, score) => {
        if (addMember(bytes, start, end)) reply.latin1(formatSeventeen(score));
      });
    } else {
      // Valkey replies with the scores of a small set as they are stored.
      const { listpack } = set as PackedSortedSet;
      for (let p = listpack.first(); p !== 0; p = listpack.next(p)) {
        listpack.readText(p);
        p = listpack.next(p);
        if (!addMember(listpack.source, listpack.start, listpack.end)) continue;
        listpack.replyWith(p, reply);
      }
    }
    reply.resolveScan(header, next, count);
  },
  { takesFastPath: true },
);

export const ZSET_READ_COMMANDS: readonly Command[] = [
  zcard,
  zscore,
  zmscore,
  zrank,
  zrevrank,
  zcount,
  zlexcount,
  zscan,
];
