/** The main loop of `hashElement` for long elements, in WebAssembly, which can multiply 64-bit integers. */
import { withView } from '../../protocol/bytes/byte-views.js';
import { copyLong } from '../../protocol/bytes/native-copy.js';
import {
  apply,
  assemble,
  constant,
  constant64,
  get,
  int64,
  loop,
  set,
  step,
  type WasmCode,
  type WasmFunction,
  type WasmMemory,
  WasmType,
} from '../store/assembler.js';

/** Shorter elements are not worth the copy. */
export const MIN_MIXED_BYTES = 512;
const PIECE_BYTES = 32_768;

/** Addresses in its memory. */
const [HASH_AT, MULTIPLIER_AT, PIECE_AT] = [0, 8, 16];
/** Local variables, the parameter first. */
const [END, AT, HASH, MULTIPLIER, BLOCK] = [0, 1, 2, 3, 4];

const multiplied = (value: WasmCode): WasmCode => apply(int64.multiply, value, get(MULTIPLIER));

const MIX: WasmFunction = {
  name: 'mix',
  parameters: 1,
  locals: [WasmType.int32, WasmType.int64, WasmType.int64, WasmType.int64],
  returns: false,
  body: () => [
    [constant(0), int64.load(HASH_AT), set(HASH)],
    [constant(0), int64.load(MULTIPLIER_AT), set(MULTIPLIER)],
    loop(
      [multiplied([get(AT), int64.load(PIECE_AT)]), set(BLOCK)],
      [get(BLOCK), apply(int64.shiftRight, get(BLOCK), constant64(47)), int64.xor, set(BLOCK)],
      [multiplied(apply(int64.xor, get(HASH), multiplied(get(BLOCK)))), set(HASH)],
      step(AT, 8, END),
    ),
    [constant(0), get(HASH), int64.store(HASH_AT)],
  ],
};

/** A keyspace has one, made when it is first needed. */
export class BlockMixer {
  private readonly program = assemble<{ memory: WasmMemory; mix(bytes: number): void }>([MIX], 1);
  private readonly memory = this.program && withView(Buffer.from(this.program.memory.buffer));

  constructor() {
    this.memory?.view.setBigUint64(MULTIPLIER_AT, 0xc6a4_a793_5bd1_e995n, true);
  }

  /**
   * Mixes the 8-byte blocks of `bytes[start, end)` into the hash `high:low`.
   *
   * @returns A view that begins with the new hash; null if this process cannot run WebAssembly.
   */
  mix(low: number, high: number, bytes: Uint8Array, start: number, end: number): DataView | null {
    const { memory, program } = this;
    if (program === null || memory === null) return null;
    memory.view.setInt32(HASH_AT, low, true);
    memory.view.setInt32(HASH_AT + 4, high, true);
    for (let at = start; at < end; at += PIECE_BYTES) {
      const length = Math.min(PIECE_BYTES, end - at);
      copyLong(bytes, at, at + length, memory, PIECE_AT);
      program.mix(length);
    }
    return memory.view;
  }
}
