/** Reads ranges by score, by member (BYLEX) and by rank, and finds the ranks of their members. */
import { equalsIgnoreCase, toLatin1, untilZero } from '../../protocol/bytes/bytes.js';
import { compareBytes } from '../../protocol/bytes/compare.js';
import { formatDouble, parseHexadecimal, parseUsualDecimal } from '../../protocol/bytes/doubles.js';
import { INVALID_LEX_RANGE, INVALID_SCORE_RANGE } from '../../protocol/refusals/collections.js';
import { VALKEY_9_2 } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import { LargeSortedSet } from './large.js';
import type { MemberTest, SortedSet } from './sorted-set.js';

/** A range by score or by member. */
export type MemberRange = ScoreBounds | LexBounds;

interface LexBounds {
  readonly isBelow: MemberTest;
  readonly isAbove: MemberTest;
}

interface ScoreBounds {
  readonly min: number;
  readonly max: number;
  /** Whether the range excludes the bound itself. */
  readonly minOpen: boolean;
  readonly maxOpen: boolean;
}

/** `count` consecutive members from rank `from` on, which counts from the end when going backwards. */
export interface RankSpan {
  readonly from: number;
  readonly count: number;
}

const NOTHING: RankSpan = { from: 0, count: 0 };

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const INFINITE = /^[+-]?inf(inity)?$/i;
const OPEN = 0x28;
const CLOSED = 0x5b;
const MINUS = 0x2d;
const PLUS = 0x2b;

/** Reads arguments `minAt` and `maxAt` as scores; `(` excludes the bound itself. @throws {Refusal} NO_SCORE_RANGE */
export function readScoreRange(call: Call, minAt: number, maxAt: number): MemberRange {
  const minOpen = isOpen(call, minAt);
  const maxOpen = isOpen(call, maxAt);
  const min = readBound(call, minAt, minOpen);
  const max = readBound(call, maxAt, maxOpen);
  return { min, max, minOpen, maxOpen };
}

const isOpen = (call: Call, i: number) => call.length(i) > 0 && call.buffer[call.start(i)] === OPEN;

/** Reads a score as C's strtod does: empty text is 0 before Valkey 9.2, and a number that is too large is infinite. */
function readBound(call: Call, i: number, open: boolean): number {
  const start = call.start(i) + (open ? 1 : 0);
  const usual = parseUsualDecimal(call.buffer, start, call.end(i));
  if (!Number.isNaN(usual)) return usual;
  if (equalsIgnoreCase(call.buffer, start, call.end(i), '+inf')) return Infinity;
  if (equalsIgnoreCase(call.buffer, start, call.end(i), '-inf')) return -Infinity;
  const text = untilZero(toLatin1(call.buffer, start, call.end(i)));
  if (start === call.end(i) && call.isValkey92) throw INVALID_SCORE_RANGE;
  if (text === '') {
    call.effects.propagateArgumentAs(i, open ? '(0' : '0');
    return 0;
  }
  if (DECIMAL.test(text)) return Number(text);
  const trimmed = call.isValkey92 || call.mustObey ? text.replace(/^[ \t-\r]+/, '') : text;
  const score =
    DECIMAL.test(trimmed) || INFINITE.test(trimmed)
      ? Number(trimmed.replace(/inf(inity)?/i, 'Infinity'))
      : parseHexadecimal(trimmed);
  if (Number.isNaN(score)) throw INVALID_SCORE_RANGE;
  if (INFINITE.test(text)) return score;
  // Valkey 9.1.0 to 9.1.2 reject hexadecimal numbers and leading whitespace, also as replicas.
  call.effects.propagateArgumentAs(i, `${open ? '(' : ''}${formatDouble(score)}`);
  return score;
}

/** Compares a member with a bound. Returns a number below, equal to or above 0. */
type LexBound = (bytes: Uint8Array, start: number, end: number) => number;

/**
 * Reads arguments `minAt` and `maxAt` as a range by member: `[a` includes `a`, `(a` excludes it, `-` is below and `+`
 * above every member. The range is valid during this call only.
 *
 * @throws {Refusal} NO_LEX_RANGE
 */
export function readLexRange(call: Call, minAt: number, maxAt: number): MemberRange {
  const min = readLexBound(call, minAt);
  const max = readLexBound(call, maxAt);
  const minOpen = isOpen(call, minAt);
  const maxOpen = isOpen(call, maxAt);
  return {
    isBelow: (bytes, start, end) => {
      const order = min(bytes, start, end);
      return order < 0 || (minOpen && order === 0);
    },
    isAbove: (bytes, start, end) => {
      const order = max(bytes, start, end);
      return order > 0 || (maxOpen && order === 0);
    },
  };
}

function readLexBound(call: Call, i: number): LexBound {
  const { buffer } = call;
  const start = call.start(i);
  const end = call.end(i);
  const first = start < end ? buffer[start] : 0;
  if (first === MINUS && end - start === 1) return () => 1;
  if (first === PLUS && end - start === 1) return () => -1;
  if (first !== OPEN && first !== CLOSED) throw INVALID_LEX_RANGE;
  return (bytes, from, to) => compareBytes(bytes, from, to, buffer, start + 1, end);
}

/** Finds the members in a range. */
export function spanOf(set: SortedSet, range: MemberRange, backwards: boolean): RankSpan {
  if ('min' in range) return spanOfScores(set, range, backwards);
  const notBelow: MemberTest = (bytes, start, end) => !range.isBelow(bytes, start, end);
  const notAbove: MemberTest = (bytes, start, end) => !range.isAbove(bytes, start, end);
  // Ranges by member are undefined when scores differ. The result is then that of a listpack in Valkey, which has this check too.
  const lowest = scoreOfEnd(set, notAbove, false);
  const highest = scoreOfEnd(set, notBelow, true);
  if (Number.isNaN(lowest) || Number.isNaN(highest)) return NOTHING;
  if (lowest === highest) {
    const below = set.countWhile(range.isBelow);
    return spanBetween(set, below, set.countWhile(notAbove, below), backwards);
  }
  const [isBefore, isInside] = backwards ? [range.isAbove, notBelow] : [range.isBelow, notAbove];
  const from = countOneByOne(set, 0, backwards, isBefore);
  return { from, count: countOneByOne(set, from, backwards, isInside) };
}

/** The members from rank `below` on and before rank `upTo`, both counted from the start. */
function spanBetween(set: SortedSet, below: number, upTo: number, backwards: boolean): RankSpan {
  if (upTo <= below) return NOTHING;
  return { from: backwards ? set.size - upTo : below, count: upTo - below };
}

const MEMBERS_PER_WALK = 64;

/** Counts the members from rank `from` on, up to the first that fails `test`. A binary search cannot find that one. */
function countOneByOne(set: SortedSet, from: number, backwards: boolean, test: MemberTest): number {
  let [rank, passes] = [from, true];
  while (passes && rank < set.size) {
    set.walk(rank, Math.min(MEMBERS_PER_WALK, set.size - rank), backwards, (bytes, start, end) => {
      passes &&= test(bytes, start, end);
      if (passes) rank++;
    });
  }
  return rank - from;
}

function spanOfScores(set: SortedSet, bounds: ScoreBounds, backwards: boolean): RankSpan {
  const { min, max, minOpen, maxOpen } = bounds;
  const below = set.countBelow(min, minOpen);
  const upTo = max === Infinity && !maxOpen ? set.size : set.countBelow(max, !maxOpen);
  return spanBetween(set, below, upTo, backwards);
}

/** Whether the scores differ. A range by member may then differ on a replica. */
export function hasMixedScores(set: SortedSet): boolean {
  let lowest = 0;
  set.walk(0, 1, false, (_bytes, _start, _end, score) => {
    lowest = score;
  });
  return set.countBelow(lowest, true) < set.size;
}

/** The score of the first or, with `last`, the last member; NaN if that member fails a test. */
function scoreOfEnd(set: SortedSet, test: MemberTest, last: boolean): number {
  let found = NaN;
  set.walk(0, 1, last, (bytes, start, end, score) => {
    if (test(bytes, start, end)) found = score;
  });
  return found;
}

/** Whether a range by member has depended on the random levels of a skiplist, which Valkey had before 9.2. */
export function dependsOnSkiplist({ originVersion }: Call, set: SortedSet): boolean {
  return originVersion < VALKEY_9_2 && set instanceof LargeSortedSet && hasMixedScores(set);
}

/** Applies LIMIT to a span. A negative count means all members, a negative offset none. */
export function limitSpan(span: RankSpan, offset: number, count: number): RankSpan {
  if (offset < 0 || offset >= span.count) return NOTHING;
  const left = span.count - offset;
  return { from: span.from + offset, count: count < 0 ? left : Math.min(count, left) };
}

/** The first and last rank as given. Negative ranks count from the end. */
export interface RankRange {
  readonly start: number;
  readonly stop: number;
}

/** Reads arguments `startAt` and `stopAt` as ranks. @throws {Refusal} NOT_AN_INTEGER */
export function readRankRange(call: Call, startAt: number, stopAt: number): RankRange {
  return { start: call.int(startAt), stop: call.int(stopAt) };
}

/** Resolves a range of ranks for a set of `size` members. */
export function spanOfRanks({ start, stop }: RankRange, size: number): RankSpan {
  const from = Math.max(0, start < 0 ? start + size : start);
  const to = Math.min(size - 1, stop < 0 ? stop + size : stop);
  return from > to ? NOTHING : { from, count: to - from + 1 };
}
