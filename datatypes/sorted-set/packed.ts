/**
 * A small sorted set: a listpack of members in order, each followed by its score. `listpack` must point at them;
 * changes may move it.
 */
import { NO_BYTES, scratchBytes } from '../../protocol/bytes/byte-views.js';
import { compareBytes } from '../../protocol/bytes/compare.js';
import {
  MAX_DOUBLE,
  parseDouble,
  parseLeadingDouble,
  writeDouble,
} from '../../protocol/bytes/doubles.js';
import { type Arena, NONE, type Ref } from '../store/arena.js';
import { Listpack } from '../store/encodings/listpack.js';
import type { MemberTest, ScoredMemberVisitor, ScoreTest, SortedSet } from './sorted-set.js';

/** The most bytes that a score takes, including what a listpack adds to the score and its member. */
const MAX_SCORE_BYTES = 64;

/** How many members a search passes without a look at them. It walks over them again if it has gone too far. */
const MAX_STRIDE = 16;

export class PackedSortedSet implements SortedSet {
  readonly listpack: Listpack;
  /** The position of the member that `find` found. */
  private found = 0;
  /** The position of the first member that `countBelow` or `countWhile` did not count, unless it counted all. */
  private boundary = 0;
  private scratch = NO_BYTES;

  /** Made when it is first needed: many sets are opened only to be loaded. */
  private get scoreText(): Uint8Array {
    if (this.scratch === NO_BYTES) this.scratch = scratchBytes(MAX_DOUBLE);
    return this.scratch;
  }

  constructor(arena: Arena) {
    this.listpack = new Listpack(arena);
  }

  /** See `Listpack.create`. */
  create(room = 0): this {
    this.listpack.create(room);
    return this;
  }

  /** See `Listpack.trim`. */
  trim(): void {
    this.listpack.trim();
  }

  /** Creates a set from the listpack `bytes[start, end)`, which must consist of members and scores. */
  load(bytes: Uint8Array, start: number, end: number): this {
    this.listpack.load(bytes, start, end);
    return this;
  }

  open(block: Ref): this {
    this.listpack.open(block);
    return this;
  }

  /** The block of the listpack, which changes may move. */
  get block(): Ref {
    return this.listpack.block;
  }

  get byteLength(): number {
    return this.listpack.byteLength;
  }

  /** The bytes of the listpack, as in DUMP payloads. Valid until the next change. */
  get contents(): Uint8Array {
    return this.listpack.contents;
  }

  /** Whether every member has a score and no score is NaN. For listpacks from untrusted payloads. */
  isWellFormed(): boolean {
    const { listpack } = this;
    if (listpack.count % 2 !== 0) return false;
    for (let p = listpack.first(); p !== 0; p = this.pairAfter(p)) {
      if (Number.isNaN(this.scoreAt(listpack.next(p)))) return false;
    }
    return true;
  }

  get size(): number {
    return this.listpack.count >>> 1;
  }

  find(bytes: Uint8Array, start: number, end: number): number {
    const { listpack } = this;
    this.found = listpack.find(listpack.first(), bytes, start, end, 1);
    return this.found === 0 ? NaN : this.scoreAt(listpack.next(this.found));
  }

  insert(bytes: Uint8Array, start: number, end: number, score: number): void {
    this.put(this.placeOf(bytes, start, end, score), bytes, start, end, score);
  }

  /** Adds a member that sorts after all others. */
  append(bytes: Uint8Array, start: number, end: number, score: number): void {
    this.put(this.listpack.endPosition, bytes, start, end, score);
  }

  /** As `append`, but -0 keeps its sign. Valkey never writes such a score to a listpack, but reads it. */
  appendExactly(bytes: Uint8Array, start: number, end: number, score: number): void {
    const { listpack, scoreText } = this;
    this.append(bytes, start, end, score);
    if (Object.is(score, -0))
      listpack.replace(listpack.last(), scoreText, 0, writeDouble(score, scoreText, 0));
  }

  rescore(bytes: Uint8Array, start: number, end: number, score: number): void {
    const { found, listpack } = this;
    listpack.reserve(end - start + MAX_SCORE_BYTES);
    const at = listpack.next(found);
    const [before, after] = [listpack.previous(found), listpack.next(at)];
    const staysInPlace =
      (before === 0 || this.scoreAt(before) < score) &&
      (after === 0 || this.scoreAt(listpack.next(after)) > score);
    if (!staysInPlace) {
      this.removeFound();
      this.insert(bytes, start, end, score);
    } else if (Number.isSafeInteger(score)) listpack.replaceInteger(at, score);
    else listpack.replace(at, this.scoreText, 0, writeDouble(score, this.scoreText, 0));
  }

  removeFound(): void {
    this.listpack.remove(this.found, 2);
  }

  rankOfFound(): number {
    const { listpack, found } = this;
    let rank = 0;
    for (let p = listpack.first(); p !== found; p = listpack.next(listpack.next(p))) rank++;
    return rank;
  }

  walk(
    rank: number,
    count: number,
    backwards: boolean,
    visit: ScoredMemberVisitor,
    withScores = true,
  ): void {
    const { listpack } = this;
    if (rank >= this.size) return;
    let p = listpack.seek(backwards ? -2 - 2 * rank : 2 * rank);
    for (let left = count; left > 0 && p !== 0; left--) {
      const score = withScores ? this.scoreAt(listpack.next(p)) : NaN;
      listpack.readText(p);
      const block = listpack.isInteger ? NONE : listpack.block;
      visit(listpack.source, listpack.start, listpack.end, score, block);
      p = backwards ? this.pairBefore(p) : this.pairAfter(p);
    }
  }

  walkWanted(rank: number, count: number, wants: ScoreTest, visit: ScoredMemberVisitor): void {
    this.walk(rank, count, false, (bytes, start, end, score, block) => {
      if (wants(score)) visit(bytes, start, end, score, block);
    });
  }

  /** A binary search: stepping over a score is much faster than parsing it. */
  countBelow(score: number, inclusive: boolean): number {
    const { listpack } = this;
    let low = 0;
    let high = this.size;
    this.boundary = listpack.first();
    while (low < high) {
      const middle = (low + high) >>> 1;
      const p = listpack.skip(this.boundary, 2 * (middle - low) + 1);
      const own = this.scoreAt(p);
      if (own < score || (inclusive && own === score)) {
        low = middle + 1;
        this.boundary = listpack.next(p);
      } else high = middle;
    }
    return low;
  }

  /** Looks at both ends first, which decide a range without a bound. */
  countWhile(test: MemberTest, known = 0): number {
    const { listpack } = this;
    let high = this.size;
    if (known === 0) this.boundary = listpack.first();
    if (known === high || !this.fits(this.boundary, test)) return known;
    if (this.fits(listpack.seek(-2), test)) return high;
    let low = known;
    while (low < high) {
      const middle = Math.min((low + high) >>> 1, low + MAX_STRIDE);
      const p = listpack.skip(this.boundary, 2 * (middle - low));
      if (this.fits(p, test)) {
        low = middle + 1;
        this.boundary = this.pairAfter(p);
      } else high = middle;
    }
    return low;
  }

  removeRange(rank: number, count: number): void {
    if (count > 0) this.listpack.remove(this.listpack.seek(2 * rank), 2 * count);
  }

  private fits(p: number, test: MemberTest): boolean {
    const { listpack } = this;
    listpack.readText(p);
    return test(listpack.source, listpack.start, listpack.end);
  }

  private pairAfter(p: number): number {
    return this.listpack.next(this.listpack.next(p));
  }

  private pairBefore(p: number): number {
    const score = this.listpack.previous(p);
    return score === 0 ? 0 : this.listpack.previous(score);
  }

  /** The position for a new member: that of the first greater one, or the end. */
  private placeOf(bytes: Uint8Array, start: number, end: number, score: number): number {
    const { listpack } = this;
    this.countBelow(score, false);
    for (let p = this.boundary; p !== 0; p = this.pairAfter(p)) {
      if (this.scoreAt(listpack.next(p)) > score) return p;
      listpack.readText(p);
      if (compareBytes(listpack.source, listpack.start, listpack.end, bytes, start, end) > 0) {
        return p;
      }
    }
    return listpack.endPosition;
  }

  private put(p: number, bytes: Uint8Array, start: number, end: number, score: number): void {
    const { listpack } = this;
    listpack.reserve(end - start + MAX_SCORE_BYTES);
    listpack.insert(p, bytes, start, end);
    const next = listpack.next(p);
    const place = next === 0 ? listpack.endPosition : next;
    if (Number.isSafeInteger(score)) {
      listpack.insertInteger(place, score);
    } else {
      listpack.insert(place, this.scoreText, 0, writeDouble(score, this.scoreText, 0));
    }
  }

  /** The score at `p`. An invalid one, from an untrusted payload, is parsed up to its first wrong character. */
  scoreAt(p: number): number {
    const { listpack } = this;
    listpack.read(p);
    if (listpack.isInteger) return listpack.integer;
    const { source, start, end } = listpack;
    const score = parseDouble(source, start, end);
    return Number.isNaN(score) ? parseLeadingDouble(source, start, end) : score;
  }
}
