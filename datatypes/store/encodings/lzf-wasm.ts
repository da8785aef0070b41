/**
 * The inner loop of LZF compression, in WebAssembly: finds repeated bytes, and writes the output.
 *
 * Its memory holds a hash table, a window of the input, and the output for it. The table has one slot for many
 * different groups of three bytes, with the position of the last one seen: 24 bits for the position, and 8 for the
 * third byte. Groups that share a slot all differ in the third byte, so most positions are ruled out by the slot alone:
 * without a look at the input, or a branch that the processor mispredicts. Positions go on from one input to the next,
 * so the table need not be cleared between them.
 */
import {
  again,
  againFrom,
  apply,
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
  provided,
  set,
  type WasmCode,
  type WasmFunction,
  WasmType,
} from '../assembler.js';

export const DISTANCE_MAX = 8192;
export const MATCH_MIN = 3;
const MATCH_MAX = 264;
/** A position can be searched for a match when the window has this many of the bytes after it. */
export const AHEAD_BYTES = MATCH_MAX + 8;
export const LITERALS_MAX = 32;
/** A reference takes two bytes up to this length, else three. */
const SHORT_MATCH = 8;
/** In bytes: see `longest`. Found by DUMP of runs of a single byte on Valkey. */
const EAGER_MATCH = 19;
/** Bytes that must be free for a match: the longest reference, and the shortest run of literals after it. */
const REFERENCE_ROOM = 5;

const HASH_BITS = 16;
/** Bits of a table entry for the third byte. */
export const THIRD_BITS = 8;
/** Positions are below this. */
export const PLACE_END = 2 ** (32 - THIRD_BITS);

const KIB = 1024;
export const TABLE_BYTES = 4 << HASH_BITS;
/** The address of the further results of `find`. */
export const STATE = TABLE_BYTES;
/** Behind the window and the output is spare room, as they are read and written 16 bytes at a time. */
export const WINDOW = STATE + KIB;
export const WINDOW_BYTES = 64 * KIB;
export const OUTPUT = WINDOW + WINDOW_BYTES + KIB;
const PAGES = 7;

const [ADD, SUBTRACT, AND, OR] = [int32.add, int32.subtract, int32.and, int32.or];
const byte = (address: WasmCode, offset = 0) => apply(int32.loadByte(offset), address);
const storeByte = (address: WasmCode, value: WasmCode, offset = 0) =>
  apply(int32.storeByte(offset), address, value);

// The local variables of `find`: its parameters, which are addresses but for SHIFT, and the others.
const [AT, STOP, PASSED, OUT, LIMIT, END, SHIFT, FIRST] = [0, 1, 2, 3, 4, 5, 6, 7];
const [THREE, THIRD, SLOT, ENTRY, DISTANCE, LENGTH, LONGEST, RUN, DIFFERENCE] = [
  8, 9, 10, 11, 12, 13, 14, 15, 16,
];

/** Writes the input from local `from` to local `to` as runs of literals, and advances locals `from` and `out`. */
const writeLiterals = (from: number, to: number, out: number, run: number): WasmCode =>
  provided(
    apply(int32.isBelow, get(from), get(to)),
    loop(
      [constant(LITERALS_MAX), set(run)],
      provided(apply(int32.isBelow, apply(SUBTRACT, get(to), get(from)), get(run)), [
        apply(SUBTRACT, get(to), get(from)),
        set(run),
      ]),
      storeByte(get(out), apply(SUBTRACT, get(run), constant(1))),
      // Always copies 32 bytes: later output overwrites those beyond the run.
      apply(bits128.store(1), get(out), apply(bits128.load(0), get(from))),
      apply(bits128.store(17), get(out), apply(bits128.load(16), get(from))),
      increase(from, get(run)),
      increase(out, apply(ADD, get(run), constant(1))),
      [apply(int32.isBelow, get(from), get(to)), again],
    ),
  );

/**
 * Puts the position at `address` into the table, and the slot's old entry into ENTRY. THIRD is the third byte there.
 */
const enter = (address: WasmCode): WasmCode => [
  [apply(OR, apply(int32.shiftLeft, get(THREE), constant(8)), get(THIRD)), set(THREE)],
  // (three >> 8) - three * 5, for words of four bytes.
  apply(
    SUBTRACT,
    apply(int32.shiftRight, get(THREE), constant(6)),
    apply(int32.multiply, get(THREE), constant(20)),
  ),
  [constant(TABLE_BYTES - 4), AND, set(SLOT)],
  [apply(int32.load(0), get(SLOT)), set(ENTRY)],
  apply(
    int32.store(0),
    get(SLOT),
    apply(
      OR,
      apply(int32.shiftLeft, apply(ADD, address, get(SHIFT)), constant(THIRD_BITS)),
      get(THIRD),
    ),
  ),
];

/**
 * Sets THREE to the two bytes at `address`, as `enter` needs it. After that `enter` keeps it right for the next one.
 */
const beginAt = (address: WasmCode): WasmCode => [
  apply(OR, apply(int32.shiftLeft, byte(address), constant(8)), byte(address, 1)),
  set(THREE),
];

/** The output size of `count` literals: one more byte for each run. */
const sizeOfLiterals = (count: WasmCode): WasmCode =>
  apply(
    ADD,
    count,
    apply(int32.shiftRight, apply(ADD, count, constant(LITERALS_MAX - 1)), constant(5)),
  );

/** The distance from the position in ENTRY to AT. */
const distance = (): WasmCode =>
  apply(
    SUBTRACT,
    apply(ADD, get(AT), get(SHIFT)),
    apply(int32.shiftRight, get(ENTRY), constant(THIRD_BITS)),
  );

/**
 * Sets LONGEST to the longest match allowed. Near the end of the input the last two bytes must stay literals, except
 * that Valkey takes matches of up to `EAGER_MATCH` bytes whole if so many bytes are left.
 */
const longest = (): WasmCode => [
  [constant(MATCH_MAX), set(LONGEST)],
  provided(
    apply(int32.isBelow, apply(SUBTRACT, get(END), get(AT)), constant(MATCH_MAX + 2)),
    [apply(SUBTRACT, apply(SUBTRACT, get(END), get(AT)), constant(2)), set(LONGEST)],
    provided(
      apply(int32.isBelow, get(LONGEST), constant(EAGER_MATCH)),
      provided(apply(int32.isAbove, get(LONGEST), constant(EAGER_MATCH - 3)), [
        constant(EAGER_MATCH),
        set(LONGEST),
      ]),
      provided(apply(int32.isBelow, get(LONGEST), constant(MATCH_MIN)), [
        constant(MATCH_MIN),
        set(LONGEST),
      ]),
    ),
  ),
];

/** Sets LENGTH to the number of bytes at AT that repeat those DISTANCE before. It is known to be three or more. */
const measure = (): WasmCode => [
  [constant(MATCH_MIN), set(LENGTH)],
  loop(
    apply(
      int64.xor,
      apply(int64.load(0), apply(ADD, get(AT), get(LENGTH))),
      apply(int64.load(0), apply(ADD, apply(SUBTRACT, get(AT), get(DISTANCE)), get(LENGTH))),
    ),
    set(DIFFERENCE),
    provided(
      apply(int64.isZero, get(DIFFERENCE)),
      increase(LENGTH, constant(8)),
      provided(apply(int32.isBelow, get(LENGTH), get(LONGEST)), againFrom(2)),
    ),
  ),
  provided(
    apply(int32.isBelow, get(LENGTH), get(LONGEST)),
    increase(
      LENGTH,
      apply(
        int32.shiftRight,
        apply(int32.ofInt64, apply(int64.trailingZeros, get(DIFFERENCE))),
        constant(3),
      ),
    ),
  ),
  provided(apply(int32.isAbove, get(LENGTH), get(LONGEST)), [get(LONGEST), set(LENGTH)]),
];

/** The first byte of a reference: three bits for the length, `high`, and the upper bits of the distance. */
const firstByte = (high: WasmCode): WasmCode =>
  apply(
    OR,
    apply(int32.shiftLeft, high, constant(5)),
    apply(int32.shiftRight, apply(SUBTRACT, get(DISTANCE), constant(1)), constant(8)),
  );

const writeReference = (): WasmCode => [
  provided(
    apply(int32.isAbove, get(LENGTH), constant(SHORT_MATCH)),
    storeByte(get(OUT), firstByte(constant(7))),
    storeByte(get(OUT), apply(SUBTRACT, get(LENGTH), constant(SHORT_MATCH + 1)), 1),
    increase(OUT, constant(2)),
  ),
  provided(
    apply(int32.isBelow, get(LENGTH), constant(SHORT_MATCH + 1)),
    storeByte(get(OUT), firstByte(apply(SUBTRACT, get(LENGTH), constant(2)))),
    increase(OUT, constant(1)),
  ),
  storeByte(get(OUT), apply(SUBTRACT, get(DISTANCE), constant(1))),
  increase(OUT, constant(1)),
];

/** Stores the further results of `find`, and returns from it. */
const finish = (): WasmCode => [
  apply(int32.store(STATE), constant(0), get(AT)),
  apply(int32.store(STATE + 4), constant(0), get(PASSED)),
  [get(OUT), leave],
];

/** Writes the literals before the match at AT, then a reference for the match, and advances AT behind it. */
const takeMatch = (): WasmCode => [
  provided(
    apply(
      int32.isAbove,
      apply(
        ADD,
        apply(ADD, get(OUT), sizeOfLiterals(apply(SUBTRACT, get(AT), get(PASSED)))),
        constant(REFERENCE_ROOM),
      ),
      get(LIMIT),
    ),
    [constant(0), leave],
  ),
  [writeLiterals(PASSED, AT, OUT, RUN), longest(), measure(), writeReference()],
  [increase(AT, get(LENGTH)), get(AT), set(PASSED)],
  provided(apply(int32.isAbove, get(AT), apply(SUBTRACT, get(END), constant(MATCH_MIN))), finish()),
  // liblzf puts only the last two positions of a match into the table. To get the same bytes, so do we.
  [beginAt(apply(SUBTRACT, get(AT), constant(2)))],
  [byte(get(AT)), set(THIRD), enter(apply(SUBTRACT, get(AT), constant(2)))],
  [byte(get(AT), 1), set(THIRD), enter(apply(SUBTRACT, get(AT), constant(1)))],
];

/**
 * find(at, stop, passed, out, limit, end, shift, first): searches for matches from address `at` to `stop`, and writes
 * the output for the input from `passed` up to the last match to address `out`.
 *
 * The input lies from `first` to `end`, which may be outside the window. An address plus `shift` is a position. Returns
 * the end of the output, or 0 when a match would go past `limit`. At STATE are two further results: the next address to
 * search, and the end of the input that was written.
 */
const find: WasmFunction = {
  name: 'find',
  parameters: 8,
  locals: [...new Array(8).fill(WasmType.int32), WasmType.int64],
  returns: true,
  body: () => [
    beginAt(get(AT)),
    provided(
      apply(int32.isBelow, get(AT), get(STOP)),
      loop(
        [byte(get(AT), 2), set(THIRD), enter(get(AT))],
        provided(
          apply(int32.isZero, apply(AND, apply(int32.xor, get(ENTRY), get(THIRD)), constant(0xff))),
          [distance(), set(DISTANCE)],
          provided(
            apply(int32.isBelow, get(DISTANCE), constant(DISTANCE_MAX + 1)),
            // liblzf never refers to the first byte of the input, and earlier inputs are gone.
            provided(apply(int32.isLess, get(DISTANCE), apply(SUBTRACT, get(AT), get(FIRST))), [
              takeMatch(),
              increase(AT, constant(-1)),
            ]),
          ),
        ),
        [increase(AT, constant(1)), apply(int32.isBelow, get(AT), get(STOP)), again],
      ),
    ),
    finish(),
    constant(0),
  ],
};

/** literals(from, to, out): writes the input from address `from` to `to` as literals. Returns the end of the output. */
const literals: WasmFunction = {
  name: 'literals',
  parameters: 3,
  locals: [WasmType.int32],
  returns: true,
  body: () => [writeLiterals(0, 1, 2, 3), get(2)],
};

interface Programs {
  readonly memory: { readonly buffer: ArrayBuffer };
  find(
    at: number,
    stop: number,
    passed: number,
    out: number,
    limit: number,
    end: number,
    shift: number,
    first: number,
  ): number;
  literals(from: number, to: number, out: number): number;
}

/** The same functions, with the same output, for a process without WebAssembly. */
function inJavaScript(): Programs {
  const buffer = new ArrayBuffer(PAGES * PAGE_BYTES);
  const [bytes, words] = [new Uint8Array(buffer), new Int32Array(buffer)];

  /** Puts the position of the address `at` into the table. Returns the slot's old entry. */
  function enter(at: number, shift: number): number {
    const three = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
    const slot = ((three >>> 8) - three * 5) & (TABLE_BYTES / 4 - 1);
    const entry = words[slot]!;
    words[slot] = ((at + shift) << THIRD_BITS) | bytes[at + 2]!;
    return entry;
  }

  function literals(from: number, to: number, start: number): number {
    let out = start;
    for (let at = from; at < to; at += LITERALS_MAX) {
      const run = Math.min(LITERALS_MAX, to - at);
      bytes[out] = run - 1;
      bytes.copyWithin(out + 1, at, at + run);
      out += run + 1;
    }
    return out;
  }

  function matchLength(at: number, distance: number, end: number): number {
    const left = Math.min(MATCH_MAX, end - at - 2);
    const longest = left > EAGER_MATCH - 3 ? Math.max(left, EAGER_MATCH) : left;
    let length = MATCH_MIN;
    while (length < longest && bytes[at + length] === bytes[at + length - distance]) length++;
    return length;
  }

  function reference(start: number, length: number, distance: number): number {
    let out = start;
    bytes[out++] = (Math.min(length - 2, 7) << 5) | ((distance - 1) >>> 8);
    if (length > SHORT_MATCH) bytes[out++] = length - SHORT_MATCH - 1;
    bytes[out++] = distance - 1;
    return out;
  }

  const find: Programs['find'] = (from, stop, unwritten, start, limit, end, shift, first) => {
    let [at, passed, out] = [from, unwritten, start];
    while (at < stop) {
      const entry = enter(at, shift);
      const distance = (at + shift - (entry >>> THIRD_BITS)) >>> 0;
      if ((entry & 0xff) !== bytes[at + 2] || distance > DISTANCE_MAX || distance >= at - first) {
        at++;
        continue;
      }
      const count = at - passed;
      if (out + count + Math.ceil(count / LITERALS_MAX) + REFERENCE_ROOM > limit) return 0;
      const length = matchLength(at, distance, end);
      out = reference(literals(passed, at, out), length, distance);
      at += length;
      passed = at;
      if (at > end - MATCH_MIN) break;
      enter(at - 2, shift);
      enter(at - 1, shift);
    }
    words[STATE / 4] = at;
    words[STATE / 4 + 1] = passed;
    return out;
  };
  return { memory: { buffer }, find, literals };
}

export const makeLzfWasm = () => assemble<Programs>([find, literals], PAGES) ?? inJavaScript();
