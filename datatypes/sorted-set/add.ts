/** ZADD and ZINCRBY. */

import { fewNumbers } from '../../protocol/bytes/byte-views.js';
import {
  SCORE_NOT_A_NUMBER,
  ZADD_CONDITIONS,
  ZADD_INCR_SINGLE,
  ZADD_XX_WITH_NX,
} from '../../protocol/refusals/collections.js';
import { NOT_A_FLOAT, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { block, double, key, keyArg, text, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { conditionArgument, readDouble } from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { ElementBatch } from '../store/dict-segment.js';
import { textBytes } from '../store/encodings/listpack-format.js';
import { UNKNOWN_HASH } from '../store/encodings/member-table.js';
import { ScoredBatch } from '../store/encodings/scored-batch.js';
import { Encoding, Type } from '../store/entry.js';
import { LargeSortedSet } from './large.js';
import { PackedSortedSet } from './packed.js';
import type { SortedSet } from './sorted-set.js';
import {
  enlarge,
  fitsListpack,
  insertMember,
  mayBePacked,
  newLargeSet,
  openSortedSet,
  packedSetOf,
  writeBack,
} from './value.js';

export const ZaddOption = { nx: 1, xx: 2, gt: 4, lt: 8, ch: 16, incr: 32 } as const;
const OPTION_WORDS = Object.entries(ZaddOption).map(([word, bit]) => ({ word, bit }));

/** Members to add with their scores: for ZADD pairs of arguments, for GEOADD triples. */
export interface ZaddRequest {
  /** Bits of `ZaddOption`. */
  readonly given: number;
  /** Argument index of the first pair or triple. */
  readonly firstAt: number;
  /** 2 for pairs, 3 for triples. The last argument of each is the member. */
  readonly stride: number;
  /** Reads the score of the pair or triple that begins at argument `i`. Throws a refusal when it is invalid. */
  readonly readScore: (call: Call, i: number) => number;
}

/** Reads the options of ZADD, and checks that pairs follow. */
function readZaddOptions(call: Call): ZaddRequest {
  let given = 0;
  let i = 2;
  for (let bit = optionAt(call, i); bit !== 0; bit = optionAt(call, i)) {
    given |= bit;
    i++;
  }
  const words = call.argc - i;
  if (words === 0 || words % 2 !== 0) throw SYNTAX_ERROR;
  const { nx, xx, gt, lt, incr } = ZaddOption;
  if ((given & nx) !== 0 && (given & xx) !== 0) throw ZADD_XX_WITH_NX;
  const comparisons = given & (gt | lt);
  if (comparisons === (gt | lt) || (comparisons !== 0 && (given & nx) !== 0)) {
    throw ZADD_CONDITIONS;
  }
  if ((given & incr) !== 0 && words > 2) throw ZADD_INCR_SINGLE;
  return { given, firstAt: i, stride: 2, readScore };
}

function optionAt(call: Call, i: number): number {
  if (i >= call.argc || call.length(i) > 4) return 0;
  for (const { word, bit } of OPTION_WORDS) if (call.is(i, word)) return bit;
  return 0;
}

/** Argument `i` as a score. @throws {Refusal} NOT_A_FLOAT */
function readScore(call: Call, i: number): number {
  return readDouble(call, i, NOT_A_FLOAT);
}

/** A batch copies the listpack. */
const MAX_BATCH_BYTES = 1 << 20;
const MIN_READ_AHEAD = 4;
const MAX_READ_AHEAD = 64;

export interface ZaddOutcome {
  added: number;
  updated: number;
  /** The new score of the last member; NaN when the options forbade the change. */
  score: number;
}

/** Adds or updates the members of a request. All scores are validated before the first member is added. */
export function addMembers(call: Call, request: ZaddRequest): ZaddOutcome {
  const { given, firstAt, stride } = request;
  const outcome: ZaddOutcome = { added: 0, updated: 0, score: NaN };
  const { keyspace } = call;
  // Like Valkey, which chooses the encoding by all pairs, even those that change nothing.
  const pairs = (call.argc - firstAt) / stride;
  const first = request.readScore(call, firstAt);
  const scores = pairs === 1 ? null : fewNumbers(Float64Array, pairs).fill(first, 0, 1);
  for (let n = 1; scores !== null && n < pairs; n++)
    scores[n] = request.readScore(call, firstAt + n * stride);
  const longest = longestMember(call, request);
  let ref = call.writeAs(1, Type.zset);
  const isNew = ref === NONE;
  if (isNew && (given & ZaddOption.xx) !== 0) return outcome;
  if (isNew) ref = addEmptySet(call, firstAt, mayBePacked(keyspace, pairs, longest));
  let set = openSortedSet(keyspace, ref);
  if (set instanceof PackedSortedSet && !mayBePacked(keyspace, pairs, longest)) {
    set = enlarge(keyspace, ref, set);
  }
  try {
    let n = 0;
    if (
      set instanceof PackedSortedSet &&
      ScoredBatch.suits(set.size, pairs) &&
      set.byteLength + pairs * longest < MAX_BATCH_BYTES
    ) {
      const batch = keyspace.singleton(ScoredBatch).open(set, call.buffer, pairs);
      for (; n < pairs && mayBePacked(keyspace, batch.size + 1, 0); n++)
        addMember(call, ref, batch, firstAt + n * stride, scores?.[n] ?? first, request, outcome);
      batch.finish();
    }
    if (set instanceof LargeSortedSet && pairs >= MIN_READ_AHEAD) {
      addToLarge(call, ref, set, scores as Float64Array, request, outcome);
      n = pairs;
    }
    for (; n < pairs; n++)
      set = addMember(call, ref, set, firstAt + n * stride, scores?.[n] ?? first, request, outcome);
    if (isNew && set instanceof PackedSortedSet) set.trim();
  } finally {
    writeBack(call.db, ref, set);
  }
  return outcome;
}

/** Looks up several members at a time, so that their cache misses overlap. */
function addToLarge(
  call: Call,
  ref: Ref,
  set: LargeSortedSet,
  scores: Float64Array,
  request: ZaddRequest,
  outcome: ZaddOutcome,
): void {
  const { buffer, keyspace } = call;
  const { firstAt, stride } = request;
  const batch = keyspace.singleton(ElementBatch);
  for (let from = 0; from < scores.length; from += batch.count) {
    batch.count = Math.min(MAX_READ_AHEAD, scores.length - from);
    for (let n = 0; n < batch.count; n++) {
      const at = firstAt + (from + n + 1) * stride - 1;
      keyspace.hash.hashInto(batch.hashes, n, buffer, call.start(at), call.end(at));
    }
    set.table.readMatches(batch, true);
    for (let n = 0; n < batch.count; n++)
      addMember(
        call,
        ref,
        set,
        firstAt + (from + n) * stride,
        scores[from + n] as number,
        request,
        outcome,
        batch.hashes[n],
      );
  }
}

/** The length of the longest member of a request, in bytes. */
function longestMember(call: Call, { firstAt, stride }: ZaddRequest): number {
  let longest = 0;
  for (let i = firstAt + stride - 1; i < call.argc; i += stride) {
    longest = Math.max(longest, call.length(i));
  }
  return longest;
}

/**
 * Sets the key in argument 1 to an empty set. If that is a listpack, it has room for the arguments from `firstAt` on.
 */
function addEmptySet(call: Call, firstAt: number, isPacked: boolean): Ref {
  const { buffer, db, keyspace } = call;
  const start = call.start(1);
  const end = call.end(1);
  if (!isPacked) {
    const { head } = newLargeSet(keyspace);
    return db.addCollection(buffer, start, end, Type.zset, Encoding.skiplist, head);
  }
  let bytes = 0;
  for (let i = firstAt; i < call.argc; i++) bytes += textBytes(call.length(i));
  const { listpack } = packedSetOf(keyspace);
  return db.addPacked(buffer, start, end, Type.zset, listpack, bytes);
}

/** Adds or updates the member of the pair or triple at argument `i`. Returns the set, which may have been converted. */
function addMember<Target extends SortedSet | ScoredBatch>(
  call: Call,
  ref: Ref,
  set: Target,
  i: number,
  wanted: number,
  { given, stride }: ZaddRequest,
  outcome: ZaddOutcome,
  hash = UNKNOWN_HASH,
): Target | SortedSet {
  const { nx, xx, gt, lt, incr } = ZaddOption;
  const { buffer, keyspace } = call;
  const memberAt = i + stride - 1;
  const start = call.start(memberAt);
  const end = call.end(memberAt);
  let score = wanted;
  outcome.score = NaN;
  const current = set.find(buffer, start, end, hash);
  if (Number.isNaN(current)) {
    if ((given & xx) !== 0) return set;
    outcome.added++;
    outcome.score = score;
    let target: Target | SortedSet = set;
    const stored = storedScore(call, score);
    if (set instanceof ScoredBatch) set.rescore(buffer, start, end, stored);
    else target = insertMember(keyspace, ref, set as SortedSet, buffer, start, end, stored);
    if (Object.is(score, -0)) propagateNegativeZero(call, target, i);
    return target;
  }
  if ((given & nx) !== 0) return set;
  if ((given & incr) !== 0) score += current;
  if (Number.isNaN(score)) throw SCORE_NOT_A_NUMBER;
  if ((given & lt) !== 0 && score >= current) return set;
  if ((given & gt) !== 0 && score <= current) return set;
  outcome.score = score;
  if (score === current) return set;
  set.rescore(buffer, start, end, storedScore(call, score));
  if (Object.is(score, -0)) propagateNegativeZero(call, set, i);
  outcome.updated++;
  return set;
}

/** Since Valkey 9.2, no sorted set stores -0. */
const storedScore = (call: Call, score: number): number =>
  score === 0 && call.isValkey92 ? 0 : score;

/** A listpack stores the -0 of argument `i` as 0, and the set may have another encoding on a replica. */
function propagateNegativeZero(
  { effects, isValkey92, keyspace }: Call,
  set: object,
  i: number,
): void {
  if (!effects.propagates) return;
  if (isValkey92 || !(set instanceof LargeSortedSet)) effects.propagateArgumentAs(i, '0');
  else if (!effects.propagatesResults) effects.propagatesResults = fitsListpack(keyspace, set);
}

/** Reports the change, if any, with the keyspace event `event`. */
export function notifyAdded(call: Call, { added, updated }: ZaddOutcome, event: string): void {
  if (added + updated > 0) call.changed(1, EventClass.zset, event, added + updated);
}

const zadd = command(
  {
    name: 'zadd',
    group: 'sorted_set',
    since: '1.2.0',
    arity: -4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [
      keyArg(),
      conditionArgument('3.0.2', '6.2.0'),
      word('CH', { since: '3.0.2', optional: true, name: 'change' }),
      word('INCR', { since: '3.0.2', optional: true, name: 'increment' }),
      block('data', [double('score'), text('member')], { multiple: true }),
    ],
    complexity: 'O(M log N) to add or update M members in a set of N members.',
    summary: 'Sets the scores of sorted set members, adding any members that are new.',
  },
  (call) => {
    const options = readZaddOptions(call);
    const increments = (options.given & ZaddOption.incr) !== 0;
    const outcome = addMembers(call, options);
    notifyAdded(call, outcome, increments ? 'zincr' : 'zadd');
    if (increments) replyScore(call, outcome.score);
    else if ((options.given & ZaddOption.ch) !== 0) {
      call.reply.integer(outcome.added + outcome.updated);
    } else call.reply.integer(outcome.added);
  },
  FAST_PATH,
);

const zincrby = command(
  {
    name: 'zincrby',
    group: 'sorted_set',
    since: '1.2.0',
    arity: 4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), double('increment'), text('member')],
    complexity: 'O(log N) for a set of N members.',
    summary: "Increments a member's score.",
  },
  (call) => {
    // Valkey parses the options of ZADD here too.
    if (optionAt(call, 2) !== 0) throw SYNTAX_ERROR;
    const outcome = addMembers(call, {
      given: ZaddOption.incr,
      firstAt: 2,
      stride: 2,
      readScore,
    });
    notifyAdded(call, outcome, 'zincr');
    replyScore(call, outcome.score);
  },
  FAST_PATH,
);

function replyScore(call: Call, score: number): void {
  if (Number.isNaN(score)) call.reply.nil();
  else call.reply.double(score);
}

export const ZSET_ADD_COMMANDS: readonly Command[] = [zadd, zincrby];
