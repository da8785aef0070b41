/** The inputs of ZUNION, ZINTER and ZDIFF: sorted sets, and plain sets, whose members all have the score 1. */
import { WRONG_TYPE } from '../../protocol/refusals/common.js';
import type { Call } from '../command/call.js';
import { HeapBytes } from '../heap.js';
import { type SetValue, SetValues } from '../set/value.js';
import { NONE } from '../store/arena.js';
import { UNKNOWN_HASH } from '../store/encodings/member-table.js';
import { Type } from '../store/entry.js';
import { LargeSortedSet } from './large.js';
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
  each(visit: OperandVisitor): void;
  /** The input itself, if it is a large sorted set with its own scores. */
  readonly large?: LargeSortedSet | null;
}

const NO_MEMBERS: Operand = { size: 0, find: () => NaN, each: () => {} };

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
    each: (visit) =>
      set.walk(0, set.size, false, (bytes, start, end, score) =>
        visit(bytes, start, end, score, UNKNOWN_HASH),
      ),
    large: set instanceof LargeSortedSet ? set : null,
  };
}

function inputOfSet(set: SetValue): Operand {
  return {
    size: set.size,
    find: (bytes, start, end, hash) => (set.has(bytes, start, end, hash) ? 1 : NaN),
    each: (visit) =>
      set.forEach((bytes, start, end, _block, hash) => {
        visit(bytes, start, end, 1, hash);
      }),
  };
}

/** An input with the score 1 for all its members. */
export function unscored(input: Operand): Operand {
  return {
    size: input.size,
    find: (bytes, start, end, hash) =>
      Number.isNaN(input.find(bytes, start, end, hash)) ? NaN : 1,
    each: (visit) =>
      input.each((bytes, start, end, _score, hash) => visit(bytes, start, end, 1, hash)),
  };
}
