/**
 * The sparse form of HyperLogLog registers: runs of equal registers, in order.
 *
 *   00nnnnnn            n + 1 registers of 0
 *   01nnnnnn nnnnnnnn   n + 1 registers of 0, up to all of them
 *   1vvvvvnn            n + 1 registers of v + 1: at most four, of at most 32
 *
 * Raising a register replaces its run by up to three runs. Neighbouring runs of the same value are then joined, but
 * only near the change. The bytes must be the same as Valkey's, so `joinRuns` joins exactly the runs it would
 * join.
 */

import { moveBytes } from '../../protocol/bytes/native-copy.js';
import { REGISTERS } from './element-hash.js';

/** The greatest value in the sparse form. A higher register requires the dense form. */
export const SPARSE_VALUE_MAX = 32;
const VALUE_RUN_MAX = 4;
const SHORT_ZEROS_MAX = 64;
const LONG_ZEROS = 0x40;
const VALUE = 0x80;
const KIND = 0xc0;
const LOW_BITS = 0x3f;
/** Runs to examine after a change, from the one before it on. */
const RUNS_TO_JOIN = 5;
/** Size of the longest replacement of a run, in bytes: a long run of zeros, the register, a long run of zeros. */
const MAX_REPLACEMENT = 5;

/** The size in bytes of the run that starts with `byte`. */
export function runBytes(byte: number): number {
  return (byte & KIND) === LONG_ZEROS ? 2 : 1;
}

/** The value of the registers in the run that starts with `byte`. */
export function runValue(byte: number): number {
  return (byte & VALUE) === 0 ? 0 : ((byte >>> 2) & 0x1f) + 1;
}

/** The number of registers in the run at `at`. It is 0 if the second byte is missing, which makes the value corrupt. */
export function runLength(bytes: Uint8Array, at: number, end: number): number {
  const byte = bytes[at] as number;
  if ((byte & VALUE) !== 0) return (byte & 3) + 1;
  if ((byte & KIND) !== LONG_ZEROS) return (byte & LOW_BITS) + 1;
  return at + 1 < end ? (((byte & LOW_BITS) << 8) | (bytes[at + 1] as number)) + 1 : 0;
}

/** Whether `byte` starts a two-byte run of zeros. */
export function isLongZeros(byte: number): boolean {
  return (byte & KIND) === LONG_ZEROS;
}

/**
 * Visits all runs, each with the index of its first register, its number of registers and their value.
 *
 * @returns False when the value is corrupt: the runs have more or fewer registers than a HyperLogLog.
 */
export function forEachRun(
  bytes: Uint8Array,
  start: number,
  end: number,
  visit: (first: number, length: number, value: number) => void,
): boolean {
  let index = 0;
  for (let at = start; at < end;) {
    const length = runLength(bytes, at, end);
    if (length === 0 || index + length > REGISTERS) return false;
    const byte = bytes[at] as number;
    visit(index, length, runValue(byte));
    index += length;
    at += runBytes(byte);
  }
  return index === REGISTERS;
}

function valueByte(value: number, length: number): number {
  return VALUE | ((value - 1) << 2) | (length - 1);
}

/**
 * Joins neighbouring runs of the same value, if they fit one run, among the first few from `from` on.
 *
 * @returns The new end.
 */
export function joinRuns(bytes: Uint8Array, from: number, end: number): number {
  let at = from;
  for (let looked = 0; looked < RUNS_TO_JOIN && at < end; looked++) {
    const byte = bytes[at] as number;
    const next = at + 1 < end ? (bytes[at + 1] as number) : 0;
    const value = runValue(byte);
    const length = (byte & 3) + (next & 3) + 2;
    if (value !== 0 && runValue(next) === value && length <= VALUE_RUN_MAX) {
      moveBytes(bytes, at, at + 1, end--);
      bytes[at] = valueByte(value, length);
    } else {
      at += runBytes(byte);
    }
  }
  return end;
}

/** The run of a register that is to be raised, and its replacement. One object serves all calls. */
export class SparseChange {
  /** The positions of the run and of the one before it; the same for the first run. */
  at = 0;
  previous = 0;
  /** The size of the run in bytes. */
  bytes = 0;
  /** The value of the run's registers. */
  value = 0;
  /** The bytes `replacement[0, size)` replace the run. */
  readonly replacement = new Uint8Array(MAX_REPLACEMENT);
  size = 0;

  private first = 0;
  private length = 0;

  /** Finds the run of register `index` in `bytes[start, end)`. Returns false when the runs end before it. */
  find(bytes: Uint8Array, start: number, end: number, index: number): boolean {
    let first = 0;
    let at = start;
    this.previous = start;
    while (at < end) {
      const length = runLength(bytes, at, end);
      const byte = bytes[at] as number;
      if (index < first + length) {
        this.at = at;
        this.first = first;
        this.length = length;
        this.bytes = runBytes(byte);
        this.value = runValue(byte);
        return true;
      }
      this.previous = at;
      first += length;
      at += runBytes(byte);
    }
    return false;
  }

  /** Makes the replacement: the same registers, except that register `index` is `count`. */
  compose(index: number, count: number): void {
    this.size = 0;
    this.add(index - this.first, this.value);
    this.add(1, count);
    this.add(this.first + this.length - 1 - index, this.value);
  }

  private add(length: number, value: number): void {
    const { replacement } = this;
    if (length === 0) return;
    if (value !== 0) {
      replacement[this.size++] = valueByte(value, length);
    } else if (length <= SHORT_ZEROS_MAX) {
      replacement[this.size++] = length - 1;
    } else {
      replacement[this.size++] = LONG_ZEROS | ((length - 1) >>> 8);
      replacement[this.size++] = length - 1;
    }
  }
}
