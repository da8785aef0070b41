/** LZF decompression in WebAssembly, which copies 16 bytes at a time. See lzf.ts for the format. */
import { copyBytes, withView } from '../../../protocol/bytes/byte-views.js';
import {
  againFrom,
  apply,
  assemble,
  bits128,
  constant,
  get,
  increase,
  int32,
  leave,
  loop,
  provided,
  set,
  step,
  type WasmCode,
  type WasmFunction,
  type WasmMemory,
  WasmType,
} from '../assembler.js';
import { LITERALS_MAX } from './lzf-wasm.js';

/** The maximum size of the input, and of the output. */
export const MAX_DECOMPRESSED_BYTES = 64 * 1024;
/** Each area is followed by spare room, because copies may exceed their length. */
const AREA_BYTES = MAX_DECOMPRESSED_BYTES + 1024;
/** The input is at address 0. */
const FIRST_OUTPUT = AREA_BYTES;
const SECOND_OUTPUT = 2 * AREA_BYTES;
const PAGES = 4;

const Local = { end: 0, first: 1, limit: 2, at: 3, out: 4, control: 5, next: 6, from: 7 } as const;

const plus = (local: number, value: WasmCode): WasmCode => apply(int32.add, get(local), value);
const inputByte = (offset: number): WasmCode => apply(int32.loadByte(offset), get(Local.at));
const failIf = (condition: WasmCode): WasmCode => provided(condition, constant(0), leave);

const copyLiterals = (): WasmCode => [
  apply(bits128.store(0), get(Local.out), apply(bits128.load(1), get(Local.at))),
  apply(bits128.store(16), get(Local.out), apply(bits128.load(17), get(Local.at))),
  increase(Local.out, plus(Local.control, constant(1))),
  increase(Local.at, plus(Local.control, constant(2))),
];

/** Sets `from` to the bytes that a reference repeats, and `next` to the end of their copy. */
const readReference = (): WasmCode => [
  plus(Local.out, apply(int32.shiftRight, plus(Local.control, constant(2 << 5)), constant(5))),
  set(Local.next),
  provided(
    apply(int32.isAbove, get(Local.control), constant((7 << 5) - 1)),
    increase(Local.next, inputByte(1)),
    increase(Local.at, constant(1)),
  ),
  plus(Local.out, constant(-1)),
  apply(int32.shiftLeft, apply(int32.and, get(Local.control), constant(31)), constant(8)),
  [inputByte(1), int32.or, int32.subtract, set(Local.from)],
  increase(Local.at, constant(2)),
  failIf(apply(int32.isBelow, get(Local.from), get(Local.first))),
];

const copyInSteps = (bytes: number, load: WasmCode, store: WasmCode): WasmCode => [
  loop(
    apply(store, get(Local.out), apply(load, get(Local.from))),
    increase(Local.from, constant(bytes)),
    step(Local.out, bytes, Local.next),
  ),
  [get(Local.next), set(Local.out)],
];

/** A reference may overlap its own output, so a step must not be longer than the distance. */
const isDistanceFrom = (bytes: number): WasmCode =>
  apply(int32.isAbove, get(Local.out), plus(Local.from, constant(bytes - 1)));

/** decompress(end, first, limit): writes to `first`. Returns the end of the output, or 0 for invalid input. */
const decompress: WasmFunction = {
  name: 'decompress',
  parameters: 3,
  locals: new Array(5).fill(WasmType.int32),
  returns: true,
  body: () => [
    [get(Local.first), set(Local.out)],
    loop(
      provided(
        apply(int32.isBelow, get(Local.at), get(Local.end)),
        failIf(apply(int32.isAbove, get(Local.out), get(Local.limit))),
        [inputByte(0), set(Local.control)],
        provided(
          apply(int32.isBelow, get(Local.control), constant(LITERALS_MAX)),
          copyLiterals(),
          againFrom(2),
        ),
        readReference(),
        provided(
          isDistanceFrom(16),
          copyInSteps(16, bits128.load(0), bits128.store(0)),
          againFrom(2),
        ),
        provided(isDistanceFrom(4), copyInSteps(4, int32.load(0), int32.store(0)), againFrom(2)),
        provided(
          isDistanceFrom(2),
          copyInSteps(1, int32.loadByte(0), int32.storeByte(0)),
          againFrom(2),
        ),
        [copyInSteps(16, bits128.loadRepeatedByte(0), bits128.store(0)), againFrom(1)],
      ),
    ),
    failIf(apply(int32.isAbove, get(Local.at), get(Local.end))),
    get(Local.out),
  ],
};

interface Exports {
  readonly memory: WasmMemory;
  decompress(end: number, first: number, limit: number): number;
}

export class LzfDecompressor {
  /** Holds the last result. */
  readonly bytes: Uint8Array;
  private readonly exports: Exports;
  private start = FIRST_OUTPUT;

  /** Null if this process cannot run WebAssembly. */
  static make(): LzfDecompressor | null {
    const exports = assemble<Exports>([decompress], PAGES);
    return exports && new LzfDecompressor(exports);
  }

  private constructor(exports: Exports) {
    this.exports = exports;
    this.bytes = withView(Buffer.from(exports.memory.buffer));
  }

  /** Keeps the last result valid until this is called again. */
  keepResult(): void {
    this.start = this.start === FIRST_OUTPUT ? SECOND_OUTPUT : FIRST_OUTPUT;
  }

  /** Returns the offset of the result in `bytes`, or -1 unless the input is valid and gives `length` bytes. */
  decompress(input: Uint8Array, start: number, end: number, length: number): number {
    const limit = this.start + length;
    copyBytes(input, start, end, this.bytes, 0);
    return this.exports.decompress(end - start, this.start, limit) === limit ? this.start : -1;
  }
}
