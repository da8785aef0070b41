/** The CRC-64 of long ranges, in WebAssembly: 16 bytes at a time in 64-bit integers, which JavaScript lacks. */
import {
  apply,
  assemble,
  constant,
  constant64,
  get,
  int32,
  int64,
  loop,
  set,
  step,
  type WasmCode,
  type WasmFunction,
  WasmType,
} from '../../datatypes/store/assembler.js';
import { copyLong } from '../../protocol/bytes/native-copy.js';

const TABLE_BYTES = 256 * 8;
const STEP_BYTES = 16;
const SUM = STEP_BYTES * TABLE_BYTES;
const PIECE = SUM + 64;
const PIECE_BYTES = 64 * 1024;
const PAGES = 2;

/** Parameters and variables of `update`. */
const [END, AT, LOW, HIGH, NEXT] = [0, 1, 2, 3, 4];

/**
 * Looks up one byte of `half` in table `k`. `by` is how far the byte must be shifted right to be an offset into a
 * table of eight-byte entries; a negative one shifts left.
 */
const entry = (k: number, half: number, by: number): WasmCode => {
  const shift = by < 0 ? int32.shiftLeft : int32.shiftRight;
  const offset = apply(int32.and, apply(shift, get(half), constant(Math.abs(by))), constant(0x7f8));
  return apply(int64.load(k * TABLE_BYTES), offset);
};

/** Looks up byte `i` of a step. The second eight bytes do not depend on the checksum, so the processor overlaps them. */
const laterEntry = (i: number): WasmCode =>
  apply(
    int64.load((STEP_BYTES - 1 - i) * TABLE_BYTES),
    apply(int32.shiftLeft, apply(int32.loadByte(i), get(AT)), constant(3)),
  );

/** update(end): adds the bytes from PIECE to `end`, a multiple of 16, to the checksum. */
const update: WasmFunction = {
  name: 'update',
  parameters: 1,
  locals: [WasmType.int32, WasmType.int32, WasmType.int32, WasmType.int64],
  returns: false,
  body: () => [
    [constant(PIECE), set(AT), constant(0), int64.load(SUM), set(NEXT)],
    loop(
      [get(NEXT), get(AT), int64.load(0), int64.xor, set(NEXT)],
      [get(NEXT), int32.ofInt64, set(LOW)],
      [apply(int64.shiftRight, get(NEXT), constant64(32)), int32.ofInt64, set(HIGH)],
      [laterEntry(8), [9, 10, 11, 12, 13, 14, 15].map((i) => [laterEntry(i), int64.xor])],
      [entry(15, LOW, -3), entry(14, LOW, 5), int64.xor],
      [entry(13, LOW, 13), entry(12, LOW, 21), int64.xor, int64.xor, int64.xor],
      [entry(11, HIGH, -3), entry(10, HIGH, 5), int64.xor],
      [entry(9, HIGH, 13), entry(8, HIGH, 21), int64.xor, int64.xor],
      [int64.xor, set(NEXT)],
      step(AT, STEP_BYTES, END),
    ),
    [constant(0), get(NEXT), int64.store(SUM)],
  ],
};

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer };
  update(end: number): void;
}

export class Crc64Wasm {
  private readonly exports: Exports;
  private readonly memory: Uint8Array;
  /** The current checksum, low half first. */
  readonly sum: Uint32Array;

  /**
   * Null if this process cannot run WebAssembly.
   *
   * @param low - The low halves of the entries of the first eight tables, in order.
   */
  static make(low: Uint32Array, high: Uint32Array): Crc64Wasm | null {
    const exports = assemble<Exports>([update], PAGES);
    return exports === null ? null : new Crc64Wasm(exports, low, high);
  }

  private constructor(exports: Exports, low: Uint32Array, high: Uint32Array) {
    const { buffer } = exports.memory;
    this.exports = exports;
    this.memory = new Uint8Array(buffer);
    this.sum = new Uint32Array(buffer, SUM, 2);
    const tables = new Uint32Array(buffer, 0, SUM / 4);
    for (let i = 0; i < low.length; i++) {
      tables[2 * i] = low[i] as number;
      tables[2 * i + 1] = high[i] as number;
    }
    // Each further table is the previous one, followed by a zero byte.
    const entries = new BigUint64Array(buffer, 0, SUM / 8);
    for (let i = low.length; i < entries.length; i++) {
      const previous = entries[i - 256] as bigint;
      entries[i] = (previous >> 8n) ^ (entries[Number(previous & 255n)] as bigint);
    }
  }

  /** Adds a range to the checksum, except for up to 15 bytes at its end. Returns their offset. */
  update(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (end - at >= STEP_BYTES) {
      const count = Math.min(PIECE_BYTES, end - at) & -STEP_BYTES;
      copyLong(bytes, at, at + count, this.memory, PIECE);
      this.exports.update(PIECE + count);
      at += count;
    }
    return at;
  }
}
