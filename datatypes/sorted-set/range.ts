/** ZRANGE, ZRANGESTORE and the older range commands. */

import { LIMIT_NEEDS_RANGE, WITHSCORES_WITH_LEX } from '../../protocol/refusals/collections.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  block,
  type CommandSpec,
  double,
  integer,
  key,
  keyArg,
  oneOf,
  text,
  word,
} from '../../protocol/spec.js';
import { FIXED_VERSION, versionNumber } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { memoized } from '../command/memoized.js';
import { LargeSortedSet } from './large.js';
import {
  dependsOnSkiplist,
  hasMixedScores,
  limitSpan,
  type RankSpan,
  readLexRange,
  readRankRange,
  readScoreRange,
  spanOf,
  spanOfRanks,
} from './range-bounds.js';
import { replySpan } from './reply.js';
import type { SortedSet } from './sorted-set.js';
import { storeSortedSet } from './store-result.js';
import {
  copyToLarge,
  dropSigns,
  mayBePacked,
  negativeZeroMember,
  newLargeSet,
  readSortedSet,
} from './value.js';

type RangeBy = 'rank' | 'score' | 'lex';

/** The part of the request that the command's name determines. Options determine the fields that are `unset`. */
interface RangeForm {
  readonly by: RangeBy | 'unset';
  readonly backwards: boolean | 'unset';
  /** Whether members are stored instead of replied. */
  readonly stores: boolean;
  /** Argument index of the set's key, which the bounds follow. */
  readonly keyAt: number;
}

interface RangeRequest {
  readonly by: RangeBy;
  readonly backwards: boolean;
  readonly withScores: boolean;
  /** XX: a missing key gives null, not an empty array. */
  readonly mustExist: boolean;
  readonly offset: number;
  /** Negative for all. */
  readonly count: number;
}

/** Reads the options that follow the bounds. */
function readRangeOptions(call: Call, form: RangeForm): RangeRequest {
  let { by, backwards } = form;
  let withScores = false;
  let mustExist = false;
  let offset = 0;
  let count = -1;
  for (let i = form.keyAt + 3; i < call.argc; i++) {
    if (!form.stores && call.is(i, 'withscores')) withScores = true;
    else if (!form.stores && call.is(i, 'xx')) mustExist = true;
    else if (call.is(i, 'limit') && i + 2 < call.argc) {
      offset = call.int(i + 1);
      count = call.int(i + 2);
      i += 2;
    } else if (backwards === 'unset' && call.is(i, 'rev')) backwards = true;
    else if (by === 'unset' && call.is(i, 'bylex')) by = 'lex';
    else if (by === 'unset' && call.is(i, 'byscore')) by = 'score';
    else throw SYNTAX_ERROR;
  }
  if (by === 'unset') by = 'rank';
  if (by === 'rank' && count !== -1) throw LIMIT_NEEDS_RANGE;
  if (by === 'lex' && withScores) throw WITHSCORES_WITH_LEX;
  return { by, backwards: backwards === true, withScores, mustExist, offset, count };
}

/** Reads the bounds. Returns a function that finds the members between them in a set. */
function readSpan(call: Call, { keyAt }: RangeForm, request: RangeRequest) {
  const { by, backwards, offset, count } = request;
  const startAt = keyAt + 1;
  if (by === 'rank') {
    const range = readRankRange(call, startAt, startAt + 1);
    return (set: SortedSet): RankSpan => spanOfRanks(range, set.size);
  }
  // When going backwards, the upper bound comes first.
  const minAt = backwards ? startAt + 1 : startAt;
  const maxAt = backwards ? startAt : startAt + 1;
  const range =
    by === 'score' ? readScoreRange(call, minAt, maxAt) : readLexRange(call, minAt, maxAt);
  return (set: SortedSet): RankSpan => {
    const span = spanOf(set, range, backwards);
    return limitSpan(
      span,
      offset < 0 && countsFromEnd(call, set) ? span.count + offset : offset,
      count,
    );
  };
}

/** Whether a negative offset has counted from the end where an obeyed request first ran. */
function countsFromEnd({ originVersion }: Call, set: SortedSet): boolean {
  const hasBug = originVersion >= versionNumber('8.0.0') && originVersion < FIXED_VERSION;
  return hasBug && set instanceof LargeSortedSet;
}

/** Valkey adds the first members of a result to a listpack, which stores -0 as 0, unless it knows that they are too many. */
function dropSignsAsValkey(
  { keyspace }: Call,
  result: LargeSortedSet,
  request: RangeRequest,
): void {
  const { zsetMaxListpackEntries } = keyspace.settings;
  if (request.by === 'rank' && result.size > zsetMaxListpackEntries) return;
  let isPacked = true;
  const count = Math.min(result.size, zsetMaxListpackEntries);
  dropSigns(
    result,
    0,
    count,
    request.backwards,
    (bytes) => (isPacked &&= mayBePacked(keyspace, 1, bytes)),
  );
}

function replyRange(call: Call, form: RangeForm): void {
  const request = readRangeOptions(call, form);
  const findSpan = readSpan(call, form, request);
  const set = readSortedSet(call, form.keyAt);
  if (set === null) return request.mustExist ? call.reply.nilArray() : call.reply.emptyArray();
  replySpan(call.reply, set, findSpan(set), request.backwards, request.withScores);
}

const replyForm = (by: RangeForm['by'], backwards: RangeForm['backwards']): RangeForm => ({
  by,
  backwards,
  stores: false,
  keyAt: 1,
});

const XX = word('XX', { since: '9.2.0', optional: true });

const RANGE_SPEC = {
  group: 'sorted_set',
  arity: -4,
  flags: ['readonly'],
  keys: [key(1, ['RO', 'access'])],
  complexity: 'O(log N + M) to return M of N members.',
} satisfies Partial<CommandSpec>;

const zrange = command(
  {
    ...RANGE_SPEC,
    name: 'zrange',
    since: '1.2.0',
    args: [
      keyArg(),
      text('start'),
      text('stop'),
      oneOf('sortby', [word('BYSCORE'), word('BYLEX')], { since: '6.2.0', optional: true }),
      word('REV', { since: '6.2.0', optional: true }),
      block('limit', [integer('offset'), integer('count')], {
        token: 'LIMIT',
        since: '6.2.0',
        optional: true,
      }),
      word('WITHSCORES', { optional: true }),
      XX,
    ],
    summary: 'Returns a range of members by rank, score or lexicographic order.',
  },
  memoized((call) => replyRange(call, replyForm('unset', 'unset'))),
  FAST_PATH,
);

const zrevrange = command(
  {
    ...RANGE_SPEC,
    name: 'zrevrange',
    since: '1.2.0',
    args: [keyArg(), integer('start'), integer('stop'), word('WITHSCORES', { optional: true }), XX],
    summary: 'Returns the members in a range of ranks, highest score first.',
  },
  memoized((call) => replyRange(call, replyForm('rank', true))),
  FAST_PATH,
);

const zrangebyscore = command(
  {
    ...RANGE_SPEC,
    name: 'zrangebyscore',
    since: '1.0.5',
    args: [
      keyArg(),
      double('min'),
      double('max'),
      word('WITHSCORES', { since: '2.0.0', optional: true }),
      block('limit', [integer('offset'), integer('count')], { token: 'LIMIT', optional: true }),
      XX,
    ],
    summary: 'Returns members whose scores are in a range.',
  },
  memoized((call) => replyRange(call, replyForm('score', false))),
  FAST_PATH,
);

const zrevrangebyscore = command(
  {
    ...RANGE_SPEC,
    name: 'zrevrangebyscore',
    since: '2.2.0',
    args: [
      keyArg(),
      double('max'),
      double('min'),
      word('WITHSCORES', { optional: true }),
      block('limit', [integer('offset'), integer('count')], { token: 'LIMIT', optional: true }),
      XX,
    ],
    summary: 'Returns members whose scores are in a range, highest score first.',
  },
  memoized((call) => replyRange(call, replyForm('score', true))),
  FAST_PATH,
);

const zrangebylex = command(
  {
    ...RANGE_SPEC,
    name: 'zrangebylex',
    since: '2.8.9',
    args: [
      keyArg(),
      text('min'),
      text('max'),
      block('limit', [integer('offset'), integer('count')], { token: 'LIMIT', optional: true }),
      XX,
    ],
    summary: 'Returns a lexicographic range of members. Assumes that all scores are equal.',
  },
  memoized((call) => replyRange(call, replyForm('lex', false))),
  FAST_PATH,
);

const zrevrangebylex = command(
  {
    ...RANGE_SPEC,
    name: 'zrevrangebylex',
    since: '2.8.9',
    args: [
      keyArg(),
      text('max'),
      text('min'),
      block('limit', [integer('offset'), integer('count')], { token: 'LIMIT', optional: true }),
      XX,
    ],
    summary: 'Like ZRANGEBYLEX, but in descending order.',
  },
  memoized((call) => replyRange(call, replyForm('lex', true))),
  FAST_PATH,
);

const zrangestore = command(
  {
    name: 'zrangestore',
    group: 'sorted_set',
    since: '6.2.0',
    arity: -5,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['OW', 'update']), key(2, ['RO', 'access'])],
    args: [
      keyArg('dst'),
      keyArg('src', { keySpec: 1 }),
      text('min'),
      text('max'),
      oneOf('sortby', [word('BYSCORE'), word('BYLEX')], { optional: true }),
      word('REV', { optional: true }),
      block('limit', [integer('offset'), integer('count')], { token: 'LIMIT', optional: true }),
    ],
    complexity: 'O(log N + M log M) to store M of N members.',
    summary: 'Stores a range of members as a sorted set.',
  },
  (call) => {
    const form: RangeForm = { by: 'unset', backwards: 'unset', stores: true, keyAt: 2 };
    const request = readRangeOptions(call, form);
    const findSpan = readSpan(call, form, request);
    const set = readSortedSet(call, 2);
    if (set === null) return storeSortedSet(call, 1, newLargeSet(call.keyspace), 'zrangestore');
    const { from, count } = findSpan(set);
    const { backwards, by, offset } = request;
    if (by === 'lex' && dependsOnSkiplist(call, set)) call.resultVaries();
    if (offset < 0 || (by === 'lex' && hasMixedScores(set))) call.effects.propagatesResults = true;
    const result = copyToLarge(
      call.keyspace,
      set,
      backwards ? set.size - from - count : from,
      count,
    );
    if ((call.effects.propagates || call.mustObey) && negativeZeroMember(result) !== null) {
      call.effects.propagatesResults = true;
      if (Number.isFinite(call.originVersion)) dropSignsAsValkey(call, result, request);
    }
    storeSortedSet(call, 1, result, 'zrangestore');
  },
);

export const ZSET_RANGE_COMMANDS: readonly Command[] = [
  zrange,
  zrevrange,
  zrangebyscore,
  zrevrangebyscore,
  zrangebylex,
  zrevrangebylex,
  zrangestore,
];
