/** Finds the members of a sorted set inside a shape, and replies with them or stores them. */

import { fewBytes } from '../../protocol/bytes/byte-views.js';
import { formatDecimals } from '../../protocol/bytes/doubles.js';
import {
  boundsOf,
  firstScore,
  type Geohash,
  type Position,
  positionOfScore,
  quarterOf,
  STEPS_MAX,
  scoreCount,
} from '../../protocol/geohash.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import { versionNumber } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import type { HeapGuard } from '../heap.js';
import type { LargeSortedSet } from '../sorted-set/large.js';
import type { ScoredMemberVisitor, SortedSet } from '../sorted-set/sorted-set.js';
import { storeSortedSet } from '../sorted-set/store-result.js';
import { newLargeSet } from '../sorted-set/value.js';
import { sortedRange } from '../store/partial-sort.js';
import { formatDistance, isDoubtful, olderDistance, preciseDistance } from './distance.js';
import type { Search } from './options.js';
import { geohashesCovering } from './search-areas.js';
import type { Shape } from './shape.js';

const MERIDIAN_FIX = versionNumber('9.1.4');
const POLAR_FIX = versionNumber('9.1.5');
const FIRST_BYTES = 256;
/** The heap that a member takes in the arrays of `FoundMembers`, with room to grow; and again to be sorted. */
const MEMBER_BYTES = 64;

/** Up to this COUNT, members are selected by insertion instead of sorting all that were found. */
const FEW = 64;

/** The indexes of the `count` least keys, in order. Of equal keys, the first ones are taken. */
function firstOf(keys: readonly number[], count: number): number[] {
  const first: number[] = [];
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i] as number;
    let at = first.length;
    for (; at > 0 && (keys[first[at - 1] as number] as number) > key; at--) {
      if (at < count) first[at] = first[at - 1] as number;
    }
    if (at < count) first[at] = i;
  }
  return first;
}

/** The members that a search found, with an array for each property. */
class FoundMembers {
  /** Copies of the members, one after the other, as a visitor's bytes are valid during the call only. */
  private bytes = fewBytes(FIRST_BYTES);
  /** The start of each member in `bytes`, and the end of the last one. */
  private readonly starts: number[] = [0];
  private readonly scores: number[] = [];
  private readonly distancesM: number[] = [];
  private readonly heap: HeapGuard;

  constructor(heap: HeapGuard) {
    this.heap = heap;
  }

  get size(): number {
    return this.scores.length;
  }

  add(page: Uint8Array, start: number, end: number, score: number, distanceM: number): void {
    this.heap.reserve(MEMBER_BYTES);
    const at = this.start(this.size);
    const next = at + end - start;
    if (next > this.bytes.length) {
      const larger = fewBytes(Math.max(next, 2 * this.bytes.length));
      larger.set(this.bytes.subarray(0, at));
      this.bytes = larger;
    }
    for (let i = start; i < end; i++) this.bytes[at + i - start] = page[i] as number;
    this.starts.push(next);
    this.scores.push(score);
    this.distancesM.push(distanceM);
  }

  /** The indexes of the members to return, in order: all or, if `count` is above 0, the first `count`. */
  chosen({ order, count }: Search): readonly number[] {
    const { distancesM, size } = this;
    const most = count > 0 ? Math.min(count, size) : size;
    this.heap.reserve(size * MEMBER_BYTES);
    if (order === 'none') return Array.from({ length: most }, (_, i) => i);
    const keys = order === 'descending' ? distancesM.map((metres) => -metres) : distancesM;
    if (most <= FEW && most < size) return firstOf(keys, most);
    const all: number[] = [];
    for (let i = 0; i < size; i++) all.push(i);
    all.sort((one, other) => (keys[one] as number) - (keys[other] as number));
    return most < size ? all.slice(0, most) : all;
  }

  /** The members that are as far away as the last chosen one, if one of them was left out. */
  splitTie(chosen: readonly number[]): readonly number[] {
    if (chosen.length === this.size) return [];
    const lastM = this.distanceM(chosen.at(-1) as number);
    const isTied = (i: number): boolean => isDoubtful(this.distanceM(i), lastM);
    const tied = this.distancesM.keys().filter(isTied).toArray();
    return tied.length > chosen.filter(isTied).length ? tied : [];
  }

  score(i: number): number {
    return this.scores[i] as number;
  }

  distanceM(i: number): number {
    return this.distancesM[i] as number;
  }

  replyMember(reply: ReplyWriter, i: number): void {
    reply.bulk(this.bytes, this.start(i), this.start(i + 1));
  }

  /** Adds member `i` to the Dict of a result. */
  addTo(into: LargeSortedSet, i: number, score: number): void {
    const [start, end] = [this.start(i), this.start(i + 1)];
    into.find(this.bytes, start, end);
    into.addToDict(this.bytes, start, end, score);
  }

  private start(i: number): number {
    return this.starts[i] as number;
  }
}

/** An area with more members is divided, so that its parts outside the shape are not read. */
const MAX_WALK = 64;

function find(set: SortedSet, shape: Shape, most: number, found: FoundMembers): void {
  let metres = NaN;
  const isInside = (score: number): boolean => {
    if (found.size >= most) return false;
    const { longitude, latitude } = positionOfScore(score);
    metres = shape.distanceInside(longitude, latitude);
    return !Number.isNaN(metres);
  };
  const add: ScoredMemberVisitor = (bytes, start, end, score) =>
    found.add(bytes, start, end, score, metres);
  const rankAfter = (area: Geohash): number =>
    set.countBelow(firstScore(area) + scoreCount(area), false);
  /** The members of the area have the ranks from `from` on, and before `to`. */
  const findIn = (area: Geohash, from: number, to: number): void => {
    if (to - from <= MAX_WALK || area.step === STEPS_MAX) {
      for (let rank = from; rank < to && found.size < most; rank += MAX_WALK)
        set.walkWanted(rank, Math.min(MAX_WALK, to - rank), isInside, add);
      return;
    }
    for (let i = 0, rank = from; i < 4 && found.size < most; i++) {
      const quarter = quarterOf(area, i);
      const next = i === 3 ? to : rankAfter(quarter);
      if (!(isOnMap(quarter) && shape.excludes(boundsOf(quarter)))) findIn(quarter, rank, next);
      rank = next;
    }
  };
  for (const area of geohashesCovering(shape))
    if (found.size < most) findIn(area, set.countBelow(firstScore(area), false), rankAfter(area));
}

/** Positions on the eastern or northern limit have geohashes beyond it, and so lie outside their bounds. */
const isOnMap = ({ column, row, step }: Geohash): boolean => (column | row) >>> step === 0;

/** Runs a search. Replies with the members found or, when it stores them, with their number. */
export function runSearch(call: Call, set: SortedSet | null, search: Search, event: string): void {
  const { shape, any, count, storeAt } = search;
  const most = any ? count : Infinity;
  const found = new FoundMembers(call.heap);
  if (set !== null && shape !== null) find(set, shape, most, found);
  const chosen = found.chosen(search);
  if (storeAt === 0) replyFound(call.reply, found, chosen, search);
  else
    storeFound(
      call,
      found,
      call.mustObey ? asChosenAtOrigin(call, found, chosen, search) : chosen,
      search,
      event,
    );
}

/** Chooses among members at equal distances as Valkey has, and reports what depends on its system. */
function asChosenAtOrigin(
  call: Call,
  found: FoundMembers,
  chosen: readonly number[],
  { order, shape, storesDistance }: Search,
): readonly number[] {
  const tied = found.splitTie(chosen);
  // The last digit of a distance depends on the C library, and on the processor.
  const isRounded =
    (storesDistance && chosen.length > 0) ||
    tied.some((i) => found.score(i) !== found.score(tied[0] as number));
  if (isRounded || (shape?.isPolar && call.originVersion < POLAR_FIX)) call.resultVaries();
  if (tied.length === 0) return chosen;
  const sign = order === 'descending' ? -1 : 1;
  const keys = Float64Array.from(
    { length: found.size },
    (_, i) => sign * preciseM(found, i, shape),
  );
  const compare = (one: number, other: number): number =>
    (keys[one] as number) - (keys[other] as number);
  return [...sortedRange(found.size, compare, 0, chosen.length)];
}

function replyFound(
  reply: ReplyWriter,
  found: FoundMembers,
  chosen: readonly number[],
  { shape, withDistance, withScore, withPosition, unitM }: Search,
): void {
  const properties = Number(withDistance) + Number(withScore) + Number(withPosition);
  reply.array(chosen.length);
  for (const i of chosen) {
    if (properties > 0) reply.array(1 + properties);
    found.replyMember(reply, i);
    if (withDistance) {
      reply.latin1(formatDistance(found.distanceM(i), unitM, () => preciseM(found, i, shape)));
    }
    if (withScore) reply.integer(Math.trunc(found.score(i)));
    if (withPosition) replyPosition(reply, positionOfScore(found.score(i)));
  }
}

/** The precise distance of member `i` from the shape's centre, in metres. */
function preciseM(
  found: FoundMembers,
  i: number,
  shape: Shape | null,
  measure = preciseDistance,
): number {
  return shape === null ? 0 : measure(shape.centre, positionOfScore(found.score(i)));
}

export function replyPosition(reply: ReplyWriter, { longitude, latitude }: Position): void {
  reply.array(2);
  reply.decimal(formatDecimals(longitude));
  reply.decimal(formatDecimals(latitude));
}

function storeFound(
  call: Call,
  found: FoundMembers,
  chosen: readonly number[],
  { shape, storeAt, storesDistance, unitM }: Search,
  event: string,
): void {
  const isOlder = call.mustObey ? call.originVersion < MERIDIAN_FIX : !call.isValkey92;
  const measure = isOlder ? olderDistance : preciseDistance;
  const result = newLargeSet(call.keyspace, (into) => {
    for (const i of chosen) {
      found.addTo(
        into,
        i,
        storesDistance ? preciseM(found, i, shape, measure) / unitM : found.score(i),
      );
    }
    into.buildTree();
  });
  storeSortedSet(call, storeAt, result, event, chosen.length);
  // Valkey rounds some distances differently, chooses other members among equal ones, and misses some near the poles.
  call.effects.propagatesResults = true;
}
