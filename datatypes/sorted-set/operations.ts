/** Unions, intersections and differences: ZUNION, ZINTER, ZDIFF, their STORE forms, ZINTERCARD. */

import { noInputKeys, WEIGHT_NOT_A_FLOAT } from '../../protocol/refusals/collections.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  type CommandSpec,
  double,
  integer,
  key,
  keyArg,
  oneOf,
  word,
} from '../../protocol/spec.js';
import { FIXED_VERSION } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import { type Command, command } from '../command/command.js';
import { COMPUTED_FROM_COUNTED, memoized } from '../command/memoized.js';
import { readDouble, readLimit } from '../command/options.js';
import { HeapBytes } from '../heap.js';
import type { Dict } from '../store/dict.js';
import { ElementBatch } from '../store/dict-segment.js';
import type { LargeSortedSet, MemberSelector } from './large.js';
import { type Operand, readInput, unscored } from './operation-inputs.js';
import { replySpan } from './reply.js';
import { storeSortedSet } from './store-result.js';
import { dropSigns, newLargeSet } from './value.js';

type Operation = 'union' | 'inter' | 'diff';

/** Combines the scores that a member has in two inputs. */
type Aggregate = (one: number, other: number) => number;

/** The sum of opposite infinities is 0, as a score is never NaN. */
const sum: Aggregate = (one, other) => notNaN(one + other);
const AGGREGATES: readonly (readonly [word: string, aggregate: Aggregate])[] = [
  ['sum', sum],
  ['min', (one, other) => pick(one, other, other < one)],
  ['max', (one, other) => pick(one, other, other > one)],
];

/** Like C's comparisons, and unlike Math.min, this returns the first of 0 and -0. */
function pick(one: number, other: number, wantsOther: boolean): number {
  return wantsOther ? other : one;
}

const notNaN = (score: number) => (Number.isNaN(score) ? 0 : score);

interface WeightedInput {
  readonly input: Operand;
  readonly weight: number;
}

interface Combination {
  readonly inputs: readonly WeightedInput[];
  readonly aggregate: Aggregate;
  readonly withScores: boolean;
  readonly batch: ElementBatch;
  /** Whether 0 times infinity stays NaN until it is aggregated, as in the intersection of Redis, and of Valkey before 9.1.3. */
  readonly keepsNaN: boolean;
  /** AGGREGATE COUNT, which Valkey would reject. */
  readonly counts: boolean;
  readonly stores: boolean;
  /** Whether a term of an intersection was 0 times infinity. */
  hasNaN: boolean;
}

/** Reads `numkeys key [key ...]` from argument `at` on. */
function readInputs(call: Call, at: number, name: string): Operand[] {
  const keys = call.int(at);
  if (keys < 1) throw noInputKeys(name);
  if (keys > call.argc - at - 1) throw SYNTAX_ERROR;
  call.heap.reserve(keys * HeapBytes.setEntry);
  const inputs: Operand[] = [];
  for (let n = 1; n <= keys; n++) inputs.push(readInput(call, at + n, n));
  return inputs;
}

/** Reads keys and options from argument `at` on. Like Valkey, it checks the keys' types before the options. */
function readCombination(
  call: Call,
  at: number,
  name: string,
  operation: Operation,
  mayCount: boolean,
): Combination {
  const inputs = readInputs(call, at, name);
  const weights: number[] = [];
  let aggregate = sum;
  let withScores = false;
  let counts = false;
  for (let i = at + 1 + inputs.length; i < call.argc; i++) {
    const left = call.argc - i - 1;
    if (operation !== 'diff' && left >= inputs.length && call.is(i, 'weights')) {
      for (let n = 0; n < inputs.length; n++)
        weights[n] = readDouble(call, ++i, WEIGHT_NOT_A_FLOAT);
    } else if (operation !== 'diff' && left >= 1 && call.is(i, 'aggregate')) {
      counts = call.is(++i, 'count') && mayCount;
      aggregate = counts ? sum : readAggregate(call, i);
    } else if (!name.endsWith('store') && call.is(i, 'withscores')) withScores = true;
    else throw SYNTAX_ERROR;
  }
  const weighted = inputs.map((input, n) => ({
    input: counts ? unscored(input) : input,
    weight: weights[n] ?? 1,
  }));
  const batch = call.keyspace.singleton(ElementBatch);
  return {
    inputs: weighted,
    aggregate,
    withScores,
    batch,
    keepsNaN: call.speaksRedis || call.originVersion < FIXED_VERSION,
    counts,
    hasNaN: false,
    stores: name.endsWith('store'),
  };
}

function readAggregate(call: Call, i: number): Aggregate {
  for (const [name, aggregate] of AGGREGATES) if (call.is(i, name)) return aggregate;
  throw SYNTAX_ERROR;
}

/** The smallest input comes first, as in Valkey: a sum of doubles depends on their order. */
function bySize({ inputs }: Combination): WeightedInput[] {
  return [...inputs].sort((one, other) => one.input.size - other.input.size);
}

function unite(result: LargeSortedSet, combination: Combination): void {
  const { aggregate, batch } = combination;
  for (const { input, weight } of bySize(combination)) {
    const scoreOf = (own: number, current: number): number => {
      const score = notNaN(own * weight);
      return Number.isNaN(current) ? score : aggregate(current, score);
    };
    if (input.large) {
      result.uniteInDict(input.large, batch, scoreOf);
      continue;
    }
    input.each((bytes, start, end, own, hash) => {
      const current = result.find(bytes, start, end, hash);
      if (Number.isNaN(current)) result.addToDict(bytes, start, end, scoreOf(own, current));
      else result.rescoreInDict(scoreOf(own, current));
    });
  }
}

function select(
  result: LargeSortedSet,
  input: Operand,
  batch: ElementBatch,
  scoreOf: MemberSelector,
  narrow: (source: Dict) => void,
): void {
  if (input.large) return result.selectInDict(input.large, batch, scoreOf, narrow);
  input.each((bytes, start, end, own, hash) => {
    const score = scoreOf(bytes, start, end, own, hash);
    if (Number.isNaN(score) || !Number.isNaN(result.find(bytes, start, end, hash))) return;
    result.addToDict(bytes, start, end, score);
  });
}

function intersect(result: LargeSortedSet, combination: Combination): void {
  const [first, ...others] = bySize(combination);
  if (first === undefined) return;
  select(
    result,
    first.input,
    combination.batch,
    (bytes, start, end, own, hash) => {
      let score = notNaN(own * first.weight);
      for (const { input, weight } of others) {
        const other = input.find(bytes, start, end, hash);
        if (Number.isNaN(other)) return NaN;
        const weighted = other * weight;
        if (Number.isNaN(weighted)) combination.hasNaN = true;
        score = combination.aggregate(score, combination.keepsNaN ? weighted : notNaN(weighted));
      }
      return score;
    },
    (source) => others[0]?.input.dict?.filter(combination.batch, source, true),
  );
}

function subtract(result: LargeSortedSet, { batch, inputs }: Combination): void {
  const [first, ...others] = inputs;
  if (first === undefined) return;
  const head = first.input.large?.head;
  if (head !== undefined && others.some(({ input }) => input.large?.head === head)) return;
  const rest = others.filter(({ input }) => !first.input.large || input.dict === null);
  select(
    result,
    first.input,
    batch,
    (bytes, start, end, score, hash) => {
      for (const { input } of rest)
        if (!Number.isNaN(input.find(bytes, start, end, hash))) return NaN;
      return score;
    },
    (source) => {
      for (const { input } of others) input.dict?.filter(batch, source, false);
    },
  );
}

const OPERATIONS = { union: unite, inter: intersect, diff: subtract } as const;

/** Up to this many members, a table that is too large costs less than growing it. */
const SMALL_UNION = 128;
/** Each of the largest inputs is compared with the others, so their number is limited. */
const MAX_SAMPLED_INPUTS = 8;

/** Members arrive in the order of their hashes, which is slow in a table that is too small. */
function expectedUnionSize(combination: Combination): number {
  const inputs = bySize(combination).map(({ input }) => input);
  const total = inputs.reduce((count, { size }) => count + size, 0);
  if (total <= SMALL_UNION) return total;
  const sets = inputs.slice(-MAX_SAMPLED_INPUTS).flatMap(({ large }) => large ?? []);
  const estimate = sets.reduce(
    (count, set, i) => count + set.estimateDistinct(sets.slice(i + 1)),
    0,
  );
  return Math.max(estimate, inputs.at(-1)?.size ?? 0);
}

function combine(call: Call, operation: Operation, combination: Combination): LargeSortedSet {
  return newLargeSet(call.keyspace, (result) => {
    if (operation === 'union') result.reserve(expectedUnionSize(combination));
    OPERATIONS[operation](result, combination);
    result.buildTree();
    if (!call.isValkey92) return;
    // That version stores no -0. Older replicas would, so they get the result.
    const rank = result.countBelow(0, false);
    if (dropSigns(result, rank, result.countBelow(0, true) - rank) && combination.stores)
      call.effects.propagatesResults = true;
  });
}

/** @param mayCount - Whether AGGREGATE COUNT is allowed, as in Redis. */
export function replyCombined(call: Call, operation: Operation, mayCount = false): void {
  const combination = readCombination(call, 1, `z${operation}`, operation, mayCount);
  const result = combine(call, operation, combination);
  const all = { from: 0, count: result.size };
  replySpan(call.reply, result, all, false, combination.withScores);
  result.free();
}

export function storeCombined(call: Call, operation: Operation, mayCount = false): void {
  const name = `z${operation}store`;
  const combination = readCombination(call, 2, name, operation, mayCount);
  storeSortedSet(call, 1, combine(call, operation, combination), name);
  const { counts, hasNaN } = combination;
  if (counts || hasNaN) call.effects.propagatesResults = true;
  if (counts || (hasNaN && call.speaksRedis)) call.effects.usedNewerSyntax('translated');
}

const COMBINE_SPEC = {
  group: 'sorted_set',
  arity: -3,
  flags: ['movablekeys', 'readonly'],
  keys: [{ flags: ['RO', 'access'], begin: { index: 1 }, find: { countAt: 0, first: 1, step: 1 } }],
  args: [
    integer('numkeys'),
    keyArg('key', { multiple: true }),
    double('weight', { token: 'WEIGHTS', optional: true, multiple: true }),
    oneOf('aggregate', [word('SUM'), word('MIN'), word('MAX')], {
      token: 'AGGREGATE',
      optional: true,
    }),
    word('WITHSCORES', { optional: true }),
  ],
} satisfies Partial<CommandSpec>;

export const zunion = command(
  {
    ...COMBINE_SPEC,
    name: 'zunion',
    since: '6.2.0',
    complexity: 'O(N + M log M) for N members in all inputs together and M in the result.',
    summary: 'Computes the union of sorted sets.',
  },
  memoized((call) => replyCombined(call, 'union'), COMPUTED_FROM_COUNTED),
);

export const zinter = command(
  {
    ...COMBINE_SPEC,
    name: 'zinter',
    since: '6.2.0',
    complexity:
      'At most O(K × N + M log M) for K inputs, the smallest of N members, and M members in the result.',
    summary: 'Computes the intersection of sorted sets.',
  },
  memoized((call) => replyCombined(call, 'inter'), COMPUTED_FROM_COUNTED),
);

const zdiff = command(
  {
    name: 'zdiff',
    group: 'sorted_set',
    since: '6.2.0',
    arity: -3,
    flags: ['movablekeys', 'readonly'],
    keys: [
      { flags: ['RO', 'access'], begin: { index: 1 }, find: { countAt: 0, first: 1, step: 1 } },
    ],
    args: [
      integer('numkeys'),
      keyArg('key', { multiple: true }),
      word('WITHSCORES', { optional: true }),
    ],
    complexity:
      'At most O(K × N + M log M) for K inputs, the first of N members, and M members in the result.',
    summary: 'Returns the members of the first sorted set that are in none of the others.',
  },
  memoized((call) => replyCombined(call, 'diff'), COMPUTED_FROM_COUNTED),
);

const STORE_SPEC = {
  group: 'sorted_set',
  arity: -4,
  flags: ['denyoom', 'movablekeys', 'write'],
  keys: [
    key(1, ['OW', 'update']),
    { flags: ['RO', 'access'], begin: { index: 2 }, find: { countAt: 0, first: 1, step: 1 } },
  ],
  args: [
    keyArg('destination'),
    integer('numkeys'),
    keyArg('key', { multiple: true, keySpec: 1 }),
    double('weight', { token: 'WEIGHTS', optional: true, multiple: true }),
    oneOf('aggregate', [word('SUM'), word('MIN'), word('MAX')], {
      token: 'AGGREGATE',
      optional: true,
    }),
  ],
} satisfies Partial<CommandSpec>;

export const zunionstore = command(
  {
    ...STORE_SPEC,
    name: 'zunionstore',
    since: '2.0.0',
    complexity: 'O(N + M log M) for N members in all inputs together and M in the result.',
    summary: 'Computes the union of sorted sets and stores it.',
  },
  (call) => storeCombined(call, 'union'),
);

export const zinterstore = command(
  {
    ...STORE_SPEC,
    name: 'zinterstore',
    since: '2.0.0',
    complexity:
      'At most O(K × N + M log M) for K inputs, the smallest of N members, and M members in the result.',
    summary: 'Computes the intersection of sorted sets and stores it.',
  },
  (call) => storeCombined(call, 'inter'),
);

const zdiffstore = command(
  {
    name: 'zdiffstore',
    group: 'sorted_set',
    since: '6.2.0',
    arity: -4,
    flags: ['denyoom', 'movablekeys', 'write'],
    keys: [
      key(1, ['OW', 'update']),
      { flags: ['RO', 'access'], begin: { index: 2 }, find: { countAt: 0, first: 1, step: 1 } },
    ],
    args: [
      keyArg('destination'),
      integer('numkeys'),
      keyArg('key', { multiple: true, keySpec: 1 }),
    ],
    complexity:
      'At most O(K × N + M log M) for K inputs, the first of N members, and M members in the result.',
    summary: 'Stores the members of the first sorted set that are in none of the others.',
  },
  (call) => storeCombined(call, 'diff'),
);

const zintercard = command(
  {
    name: 'zintercard',
    group: 'sorted_set',
    since: '7.0.0',
    arity: -3,
    flags: ['movablekeys', 'readonly'],
    keys: [
      { flags: ['RO', 'access'], begin: { index: 1 }, find: { countAt: 0, first: 1, step: 1 } },
    ],
    args: [
      integer('numkeys'),
      keyArg('key', { multiple: true }),
      integer('limit', { token: 'LIMIT', optional: true }),
    ],
    complexity: 'At most O(K × N) for K inputs, the smallest of N members.',
    summary: 'Counts the members in the intersection of sorted sets, up to an optional limit.',
  },
  memoized((call) => {
    const inputs = readInputs(call, 1, 'zintercard');
    const limit = readLimit(call, 2 + inputs.length);
    call.reply.integer(countShared(call, inputs, limit));
  }, COMPUTED_FROM_COUNTED),
  { takesFastPath: true },
);

/** The number of members that all inputs share, counted up to `limit`. */
function countShared({ keyspace }: Call, inputs: readonly Operand[], limit: number): number {
  const [first, ...others] = [...inputs].sort((one, other) => one.size - other.size);
  if (first?.dict && others.every(({ dict }) => dict !== null))
    return first.dict.countShared(
      others.map(({ dict }) => dict as Dict),
      keyspace.singleton(ElementBatch),
      limit,
    );
  // One of them is small, and the first is no larger.
  let count = 0;
  first?.each(
    (bytes, start, end, _score, hash) => {
      if (count >= limit) return;
      for (const input of others) if (Number.isNaN(input.find(bytes, start, end, hash))) return;
      count++;
    },
    () => count >= limit,
  );
  return count;
}

export const ZSET_OPERATION_COMMANDS: readonly Command[] = [
  zunion,
  zinter,
  zdiff,
  zunionstore,
  zinterstore,
  zdiffstore,
  zintercard,
];
