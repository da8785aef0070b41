/** The CRC-64 of long ranges, in WebAssembly: eight bytes at a time in 64-bit integers, which JavaScript lacks. */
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
const SUM = 8 * TABLE_BYTES;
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

/** update(end): adds the bytes from PIECE to `end`, a multiple of eight, to the checksum. */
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
      [entry(7, LOW, -3), entry(6, LOW, 5), int64.xor],
      [entry(5, LOW, 13), entry(4, LOW, 21), int64.xor, int64.xor],
      [entry(3, HIGH, -3), entry(2, HIGH, 5), int64.xor],
      [entry(1, HIGH, 13), entry(0, HIGH, 21), int64.xor, int64.xor],
      [int64.xor, set(NEXT)],
      step(AT, 8, END),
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
   * @param low - The low halves of the entries of all eight tables, in order.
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
  }

  /** Adds a range to the checksum, except for up to seven bytes at its end. Returns their offset. */
  update(bytes: Uint8Array, start: number, end: number): number {
    let at = start;
    while (end - at >= 8) {
      const count = Math.min(PIECE_BYTES, (end - at) & ~7);
      copyLong(bytes, at, at + count, this.memory, PIECE);
      this.exports.update(PIECE + count);
      at += count;
    }
    return at;
  }
}
