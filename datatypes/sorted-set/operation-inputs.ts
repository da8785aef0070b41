/** The inputs of ZUNION, ZINTER and ZDIFF: sorted sets, and plain sets, whose members all have the score 1. */
import { WRONG_TYPE } from '../../protocol/refusals/common.js';
import type { Call } from '../command/call.js';
import { HeapBytes } from '../heap.js';
import { type SetValue, SetValues } from '../set/value.js';
import { NONE } from '../store/arena.js';
import type { Dict } from '../store/dict.js';
import { UNKNOWN_HASH } from '../store/encodings/member-table.js';
import { Type } from '../store/entry.js';
import { LargeSortedSet } from './large.js';
import type { ScoredMemberVisitor } from './sorted-set.js';
import { openSortedSet } from './value.js';

/** `hash` is the member's, or UNKNOWN_HASH. */
type OperandVisitor = (
  bytes: Uint8Array,
  start: number,
  end: number,
  score: number,
  hash: number,
) => void;

export interface Operand {
  readonly size: number;
  /** The score of member `bytes[start, end)`; NaN when it does not exist. */
  find(bytes: Uint8Array, start: number, end: number, hash: number): number;
  /** @param isDone - Ends the walk of a packed input. The visitor then gets no scores. */
  each(visit: OperandVisitor, isDone?: () => boolean): void;
  /** The table of a large set or sorted set. */
  readonly dict: Dict | null;
  /** The input itself, if it is a large sorted set with its own scores. */
  readonly large?: LargeSortedSet | null;
}

/** The members that a walk visits before it first asks whether it is done. Each further step doubles. */
const FIRST_STEP = 4;

const NO_MEMBERS: Operand = { size: 0, dict: null, find: () => NaN, each: () => {} };

/**
 * The set or sorted set of the key in argument `i`; empty when the key is missing.
 *
 * @param n - The number of this input, from 1 on.
 * @throws {Refusal} WRONG_TYPE
 */
export function readInput(call: Call, i: number, n: number): Operand {
  const { keyspace } = call;
  const ref = call.read(i);
  if (ref === NONE) return NO_MEMBERS;
  call.heap.reserve(HeapBytes.view);
  const type = keyspace.entries.type(ref);
  if (type === Type.set) return inputOfSet(keyspace.singleton(SetValues).at(keyspace, n).open(ref));
  if (type !== Type.zset) throw WRONG_TYPE;
  const set = openSortedSet(keyspace, ref, n);
  return {
    size: set.size,
    find: (bytes, start, end, hash) => set.find(bytes, start, end, hash),
    each(visit, isDone) {
      const show: ScoredMemberVisitor = (bytes, start, end, score) =>
        visit(bytes, start, end, score, UNKNOWN_HASH);
      if (isDone === undefined) return set.walk(0, set.size, false, show);
      for (let rank = 0; rank < set.size && !isDone(); rank = 2 * rank + FIRST_STEP)
        set.walk(rank, rank + FIRST_STEP, false, show, false);
    },
    dict: set instanceof LargeSortedSet ? set.table : null,
    large: set instanceof LargeSortedSet ? set : null,
  };
}

function inputOfSet(set: SetValue): Operand {
  return {
    size: set.size,
    dict: set.dict,
    find: (bytes, start, end, hash) => (set.has(bytes, start, end, hash) ? 1 : NaN),
    each: (visit, isDone) =>
      set.forEach((bytes, start, end, _block, hash) => {
        visit(bytes, start, end, 1, hash);
      }, isDone),
  };
}

/** An input with the score 1 for all its members. */
export function unscored(input: Operand): Operand {
  return {
    size: input.size,
    dict: input.dict,
    find: (bytes, start, end, hash) =>
      Number.isNaN(input.find(bytes, start, end, hash)) ? NaN : 1,
    each: (visit) =>
      input.each((bytes, start, end, _score, hash) => visit(bytes, start, end, 1, hash)),
  };
}
