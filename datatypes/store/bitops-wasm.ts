/**
 * Counts, searches and combines long bitmaps and HyperLogLog registers, 64 or 128 bits at a time, in WebAssembly.
 *
 * Its memory has two buffers: FIRST holds a part of a bitmap, or registers as a byte each; SECOND holds the other
 * operand. Bitmaps are worked on in pieces of 32 KiB, which stay in the processor's cache. A keyspace has one instance,
 * made when it is first needed.
 */

import { withView } from '../../protocol/bytes/byte-views.js';
import { copyLong } from '../../protocol/bytes/native-copy.js';
import {
  assemble,
  bits128,
  constant,
  get,
  increase,
  int32,
  int64,
  leave,
  loop,
  PAGE_BYTES,
  set,
  step,
  tee,
  type WasmCode,
  type WasmFunction,
  WasmType,
  when,
} from './assembler.js';

export const PIECE_BYTES = 32_768;
/** The number of registers in a HyperLogLog. */
const REGISTERS = 16_384;
/** All functions can work on a multiple of this. */
const GROUP_BYTES = 64;
const FIRST = 0;
const SECOND = PIECE_BYTES;
/**
 * Four tables of counts by register value. Neighbouring registers are counted in different tables, as the processor
 * would have to wait where it adds to the same count twice in a row. They use the end of SECOND, which dense registers
 * do not reach.
 */
const COUNTS = SECOND + REGISTERS;
const COUNT_TABLES = 4;
const COUNTED_VALUES = 64;
const TABLE_BYTES = COUNTED_VALUES * 4;
const PAGES = 1;
/** The size of four registers of six bits each, as the dense HyperLogLog has them. */
const FOUR_DENSE_BYTES = 3;

/** Local variables, the parameters first. */
const [A, B, C] = [0, 1, 2];

/** Counts the 1 bits in the 8 bytes of FIRST at `offset` from local B on. */
const onesAt = (offset: number): WasmCode => [get(B), int64.load(FIRST + offset), int64.ones];

/**
 * ones(bytes): counts the 1 bits in the first `bytes` bytes of FIRST, a multiple of GROUP_BYTES. Half of each group is
 * added up before the sum is needed, which depends on the groups before.
 */
const ones: WasmFunction = {
  name: 'ones',
  parameters: 1,
  locals: [WasmType.int32, WasmType.int64],
  returns: true,
  body: () => [
    loop(
      [0, 32].map((half) => [
        [onesAt(half), onesAt(half + 8), int64.add],
        [onesAt(half + 16), onesAt(half + 24), int64.add, int64.add],
        [get(C), int64.add, set(C)],
      ]),
      step(B, GROUP_BYTES, A),
    ),
    [get(C), int32.ofInt64],
  ],
};

/** The offsets of the vectors in a group. Loops handle a group at a time, so that they branch less often. */
const VECTORS = [0, 16, 32, 48];

/**
 * firstOther(bytes, uniform): the offset in FIRST of the first group that is not all `uniform`, 0 or -1; or `bytes`.
 */
const firstOther: WasmFunction = {
  name: 'firstOther',
  parameters: 2,
  locals: [WasmType.int32],
  returns: true,
  body: () => [
    loop(
      VECTORS.map((at) => [get(C), bits128.load(FIRST + at), get(B), bits128.ofInt32, bits128.xor]),
      [bits128.or, bits128.or, bits128.or, bits128.isNotZero],
      when(get(C), leave),
      step(C, GROUP_BYTES, A),
    ),
    get(A),
  ],
};

/** name(bytes): combines the first `bytes` bytes of FIRST, in whole groups, with those of SECOND, into FIRST. */
const combining = (name: string, operation: WasmCode): WasmFunction => ({
  name,
  parameters: 1,
  locals: [WasmType.int32],
  returns: false,
  body: () => [
    loop(
      VECTORS.map((at) => [
        [get(B), get(B), bits128.load(FIRST + at), get(B), bits128.load(SECOND + at)],
        [operation, bits128.store(FIRST + at)],
      ]),
      step(B, GROUP_BYTES, A),
    ),
  ],
});

/** not(bytes): inverts the bits of the first `bytes` bytes of FIRST, a multiple of 16. */
const not: WasmFunction = {
  name: 'not',
  parameters: 1,
  locals: [WasmType.int32],
  returns: false,
  body: () => [
    loop([get(B), get(B), bits128.load(FIRST), bits128.not, bits128.store(FIRST)], step(B, 16, A)),
  ],
};

/** The vectors that `raise` and `pack` need. They are read from memory, because V8 would build a constant anew for each use. */
const DENSE_VECTORS = Uint8Array.from(
  [
    // Spreads 3 bytes over two pairs, and joins them again.
    [0, 1, 1, 2, 3, 4, 4, 5, 6, 7, 7, 8, 9, 10, 10, 11],
    [0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 0, 0, 0, 0],
    [16, 0, 1, 0],
    [0x3f, 0],
    [0, 0x3f],
    [1, 0, 0, 0x10],
  ].flatMap((bytes) => Array.from({ length: 16 }, (_, i) => bytes[i % bytes.length] as number)),
);
const [FROM, SPREAD, TOGETHER, RAISE_FIRST, LOW, HIGH, JOIN_PAIRS] = [3, 4, 5, 6, 7, 8, 9];
const DENSE_VECTORS_AT = COUNTS + COUNT_TABLES * TABLE_BYTES;

/** A function of `bytes` that runs `convert` for each 16 registers: B + `at` is their address in FIRST, C + `denseAt` in SECOND. */
const converting = (
  name: string,
  convert: (at: number, denseAt: number) => WasmCode,
): WasmFunction => ({
  name,
  parameters: 1,
  locals: [WasmType.int32, WasmType.int32, ...new Array(7).fill(WasmType.vector)],
  returns: false,
  body: () => [
    [0, 1, 2, 3, 4, 5].map((i) => [
      constant(0),
      bits128.load(DENSE_VECTORS_AT + 16 * i),
      set(SPREAD + i),
    ]),
    loop(
      VECTORS.map((at) => convert(FIRST + at, SECOND + (at / 4) * FOUR_DENSE_BYTES)),
      increase(C, constant((GROUP_BYTES / 4) * FOUR_DENSE_BYTES)),
      step(B, GROUP_BYTES, A),
    ),
  ],
});

/** The pairs of bytes in FROM, shifted right by `by` bits, and then only the bits of a mask. */
const shifted = (by: number, mask: number): WasmCode => [
  [get(FROM), constant(by), bits128.shiftRightInt16, get(mask), bits128.and],
];

/**
 * raise(bytes): sets the first `bytes` registers in FIRST to the greater of themselves and the dense ones in SECOND. It first
 * moves two registers to the upper 12 bits of each pair of bytes.
 */
const raise = converting('raise', (at, denseAt) => [
  [get(C), bits128.load(denseAt), get(SPREAD), bits128.choose],
  [get(RAISE_FIRST), bits128.multiplyInt16, set(FROM)],
  [get(B), get(B), bits128.load(at), shifted(4, LOW), shifted(2, HIGH), bits128.or],
  [bits128.greaterBytes, bits128.store(at)],
]);

/** pack(bytes): writes the first `bytes` registers of FIRST to SECOND, in the dense form. */
const pack = converting('pack', (at, denseAt) => [
  [get(B), bits128.load(at), set(FROM), get(C), get(FROM), get(LOW), bits128.and],
  [get(FROM), get(HIGH), bits128.and, constant(2), bits128.shiftRightInt16, bits128.or],
  [get(JOIN_PAIRS), bits128.dotInt16, get(TOGETHER), bits128.choose, bits128.store(denseAt)],
]);

/** Counts register `i` of the four at the address in local B. */
const countRegister = (i: number): WasmCode => [
  [get(B), int32.loadByte(FIRST + i), constant(2), int32.shiftLeft, tee(C)],
  [get(C), int32.load(COUNTS + i * TABLE_BYTES), constant(1), int32.add],
  int32.store(COUNTS + i * TABLE_BYTES),
];

/**
 * count(bytes): counts the first `bytes` registers of FIRST by value, in COUNTS. Groups of four that are all 0 are left
 * out: in a small HyperLogLog nearly all are.
 */
const count: WasmFunction = {
  name: 'count',
  parameters: 1,
  locals: [WasmType.int32, WasmType.int32],
  returns: false,
  body: () => [
    loop(get(B), int32.load(FIRST), when([0, 1, 2, 3].map(countRegister)), step(B, 4, A)),
  ],
};

/** The functions above, as JavaScript sees them. */
interface Programs {
  readonly memory: { readonly buffer: ArrayBuffer };
  ones(bytes: number): number;
  firstOther(bytes: number, uniform: number): number;
  and(bytes: number): void;
  or(bytes: number): void;
  xor(bytes: number): void;
  not(bytes: number): void;
  raise(bytes: number): void;
  pack(bytes: number): void;
  count(bytes: number): void;
}

export type BitOperation = 'and' | 'or' | 'xor';

const PROGRAMS: readonly WasmFunction[] = [
  ...[ones, firstOther, not, raise, pack, count],
  combining('and', bits128.and),
  combining('or', bits128.or),
  combining('xor', bits128.xor),
];

/** The same functions for a process without WebAssembly. */
function inJavaScript(): Programs {
  const buffer = new ArrayBuffer(PAGES * PAGE_BYTES);
  const [bytes, words] = [new Uint8Array(buffer), new Int32Array(buffer)];
  const view = new DataView(buffer);
  const combine = (operation: (first: number, second: number) => number) => (length: number) => {
    for (let i = 0; i < length / 4; i++) words[i] = operation(words[i]!, words[SECOND / 4 + i]!);
  };
  /** The address of the group of four dense registers that begins with register `i`. */
  const denseAt = (i: number) => SECOND + (i / 4) * FOUR_DENSE_BYTES;
  return {
    memory: { buffer },
    ones(length) {
      let sum = 0;
      for (let i = 0; i < length / 4; i++) {
        const pairs = words[i]! - ((words[i]! >>> 1) & 0x5555_5555);
        const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
        sum += Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
      }
      return sum;
    },
    firstOther(length, uniform) {
      for (let at = 0; at < length; at += 4) if (words[at / 4] !== (uniform | 0)) return at;
      return length;
    },
    and: combine((first, second) => first & second),
    or: combine((first, second) => first | second),
    xor: combine((first, second) => first ^ second),
    not: combine((first) => ~first),
    raise(length) {
      for (let i = 0; i < length; i++) {
        const dense = (view.getInt32(denseAt(i & ~3), true) >>> (6 * (i & 3))) & 0x3f;
        bytes[i] = Math.max(bytes[i]!, dense);
      }
    },
    pack(length) {
      for (let i = 0; i < length; i += 4) {
        let group = 0;
        for (let k = 0; k < 4; k++) group |= (bytes[i + k]! & 0x3f) << (6 * k);
        view.setInt32(denseAt(i), group, true);
      }
    },
    count(length) {
      for (let i = 0; i < length; i++) words[COUNTS / 4 + bytes[i]!]!++;
    },
  };
}

/** Rounds up to whole groups. */
const whole = (bytes: number) => (bytes + GROUP_BYTES - 1) & -GROUP_BYTES;

export class BitopsWasm {
  private readonly programs = assemble<Programs>(PROGRAMS, PAGES) ?? inJavaScript();
  private readonly memory = withView(Buffer.from(this.programs.memory.buffer));
  private readonly counts = new Int32Array(
    this.programs.memory.buffer,
    COUNTS,
    COUNT_TABLES * COUNTED_VALUES,
  );
  /** The registers that `raiseToDense` and the like work on, a byte each. */
  readonly registers = new Uint8Array(this.programs.memory.buffer, FIRST, REGISTERS);

  /** Counts the 1 bits in `bytes[start, end)`. There is no second operand, so a piece may fill the whole memory. */
  countOnes(bytes: Uint8Array, start: number, end: number): number {
    let sum = 0;
    for (let at = start; at < end; at += PAGE_BYTES) {
      const length = Math.min(PAGE_BYTES, end - at);
      this.load(FIRST, bytes, at, at + length, length);
      sum += this.programs.ones(whole(length));
    }
    return sum;
  }

  /**
   * Returns the index of the first byte in `bytes[start, end)` that is not `uniform`, 0 or 255; `end` if there is none.
   */
  findFirstNot(bytes: Uint8Array, start: number, end: number, uniform: number): number {
    for (let at = start; at < end; at += PIECE_BYTES) {
      const length = Math.min(PIECE_BYTES, end - at);
      this.load(FIRST, bytes, at, at + length, length);
      let found = this.programs.firstOther(length, -(uniform & 1));
      while (found < length && this.memory[FIRST + found] === uniform) found++;
      if (found < length) return at + found;
    }
    return end;
  }

  /** Loads the first operand: `bytes[start, end)`, filled up with zeros to `length` bytes, a piece at most. */
  begin(bytes: Uint8Array, start: number, end: number, length: number): void {
    this.load(FIRST, bytes, start, end, length);
  }

  /** Combines the first operand with `bytes[start, end)`, filled up with zeros to `length` bytes. */
  combine(
    operation: BitOperation,
    bytes: Uint8Array,
    start: number,
    end: number,
    length: number,
  ): void {
    this.load(SECOND, bytes, start, end, length);
    this.programs[operation](whole(length));
  }

  /** Inverts the first `length` bytes of the first operand. */
  invert(length: number): void {
    this.programs.not(whole(length));
  }

  /** Copies the result, `length` bytes, to `bytes` from `at` on. */
  finish(bytes: Uint8Array, at: number, length: number): void {
    copyLong(this.memory, FIRST, FIRST + length, bytes, at);
  }

  /** Sets all registers to zero, and returns them. */
  clearRegisters(): Uint8Array {
    // Long bitmaps overwrite all memory.
    this.memory.set(DENSE_VECTORS, DENSE_VECTORS_AT);
    return this.registers.fill(0);
  }

  /** Sets each register to the greater of itself and that in a dense HyperLogLog, `bytes[start, end)`. */
  raiseToDense(bytes: Uint8Array, start: number, end: number): void {
    copyLong(bytes, start, end, this.memory, SECOND);
    this.programs.raise(REGISTERS);
  }

  /** Writes the registers to `bytes[start, end)`, in the dense form. */
  writeDense(bytes: Uint8Array, start: number, end: number): void {
    this.programs.pack(REGISTERS);
    copyLong(this.memory, SECOND, SECOND + end - start, bytes, start);
  }

  /** Adds the number of registers with each value to `counts`. */
  countRegisters(counts: Int32Array): void {
    this.counts.fill(0);
    this.programs.count(REGISTERS);
    let leftOut = REGISTERS;
    for (let i = 0; i < this.counts.length; i++) {
      counts[i % COUNTED_VALUES]! += this.counts[i]!;
      leftOut -= this.counts[i]!;
    }
    counts[0]! += leftOut;
  }

  /** Copies `bytes[start, end)` to a buffer, filled up with zeros to `length` bytes, rounded up. */
  private load(
    buffer: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    length: number,
  ): void {
    const { memory } = this;
    const given = Math.max(0, end - start);
    if (given > 0) copyLong(bytes, start, end, memory, buffer);
    if (given < whole(length)) memory.fill(0, buffer + given, buffer + whole(length));
  }
}
