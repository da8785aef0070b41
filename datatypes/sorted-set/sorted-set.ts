/** A sorted set as commands see it, whether it is a listpack or a large one. */
import type { Ref } from '../store/arena.js';

/**
 * Visits member `bytes[start, end)`, which is valid during the call only. `block` is the block that contains the
 * member, or NONE.
 */
export type ScoredMemberVisitor = (
  bytes: Uint8Array,
  start: number,
  end: number,
  score: number,
  block: Ref,
) => void;

export type MemberTest = (bytes: Uint8Array, start: number, end: number) => boolean;

export type ScoreTest = (score: number) => boolean;

export interface SortedSet {
  readonly size: number;
  /**
   * The score of member `bytes[start, end)`; NaN when it does not exist. The next methods refer to this member.
   *
   * @param hash - The member's, if the caller knows it.
   */
  find(bytes: Uint8Array, start: number, end: number, hash?: number): number;
  /** Adds a member that `find` has just not found. */
  insert(bytes: Uint8Array, start: number, end: number, score: number): void;
  /** Changes the score of the member that `find` has just found. */
  rescore(bytes: Uint8Array, start: number, end: number, score: number): void;
  /** Removes the member that `find` has just found. */
  removeFound(): void;
  /** The rank of the member that `find` has just found. */
  rankOfFound(): number;
  /**
   * Visits `count` members from `rank` on. Backwards, ranks count from the end. The visitor must change nothing.
   *
   * @param withScores - False if the visitor ignores the scores, which then need not be parsed.
   */
  walk(
    rank: number,
    count: number,
    backwards: boolean,
    visit: ScoredMemberVisitor,
    withScores?: boolean,
  ): void;
  /** As `walk` forwards, but visits only members whose score passes a test. The others' bytes are not even read. */
  walkWanted(rank: number, count: number, wants: ScoreTest, visit: ScoredMemberVisitor): void;
  /** The number of members with a score below `score` or, when `inclusive`, up to it. */
  countBelow(score: number, inclusive: boolean): number;
  /**
   * The number of members that pass `test`. They must all come before those that fail it.
   *
   * @param known - The result of the call just before this one. The search may begin there, and return no less.
   */
  countWhile(test: MemberTest, known?: number): number;
  /** Removes `count` members from `rank` on. */
  removeRange(rank: number, count: number): void;
}
