/**
 * Assembles WebAssembly from named instructions. It is for loops over many bytes: WebAssembly handles 64 or 128 bits at
 * a time, JavaScript 32.
 *
 * A function takes and returns 32-bit integers. It can only access the memory of its module, so callers copy their data
 * there, which costs little in comparison. The engine validates each module, and refuses a wrong one.
 *
 * Example: `apply(int32.add, get(0), constant(1))` pushes local 0 plus 1 on the stack.
 * Source: the WebAssembly specification, release 2.0, chapter 5 ("Binary Format").
 */
import { processLimit } from '../../runtime/process-limits.js';

/** Encoded instructions: bytes, in lists of any depth. They are put in a row only once, as that takes a while. */
export type WasmCode = readonly (number | WasmCode)[];

/** The types of local variables. */
export const WasmType = {
  int32: 0x7f,
  int64: 0x7e,
  float32: 0x7d,
  float64: 0x7c,
  vector: 0x7b,
} as const;
export type WasmType = (typeof WasmType)[keyof typeof WasmType];

export interface WasmFunction {
  readonly name: string;
  /** The number of its parameters, which are 32-bit integers: locals from 0 on. */
  readonly parameters: number;
  /** The function's other variables, zero at first. They are numbered from `parameters` on. */
  readonly locals: readonly WasmType[];
  /** Whether it returns the 32-bit integer that is on the stack at its end. */
  readonly returns: boolean;
  /** Makes its instructions. That takes a while, so it waits until an instance is needed. */
  body(): WasmCode;
}

export const PAGE_BYTES = 64 * 1024;

type Exports = Readonly<Record<string, unknown>>;

/** The types of Node do not declare this. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Exports };
};

const VECTOR = 0xfd;
const EMPTY_BLOCK = 0x40;
const END = 0x0b;
const FUNCTION_TYPE = 0x60;

const Section = { types: 1, functions: 3, memories: 5, exports: 7, code: 10 } as const;
const Exported = { function: 0, memory: 2 } as const;

/** Encodes a number below 2^31 in groups of seven bits, the lowest first (LEB128). */
function unsigned(value: number): number[] {
  const bytes: number[] = [];
  for (let rest = value; ; rest >>>= 7) {
    if (rest < 0x80) return [...bytes, rest];
    bytes.push((rest & 0x7f) | 0x80);
  }
}

/** Encodes a 32-bit integer with a sign (signed LEB128). */
function signed(value: number): number[] {
  const bytes: number[] = [];
  for (let rest = value; ; rest >>= 7) {
    const low = rest & 0x7f;
    if (rest >> 6 === 0 || rest >> 6 === -1) return [...bytes, low];
    bytes.push(low | 0x80);
  }
}

const vector = (operation: number, rest: WasmCode = []): WasmCode => [
  VECTOR,
  unsigned(operation),
  rest,
];

/** The operands of a memory access, `offset` bytes behind the address on the stack, with any alignment. */
const at = (offset: number): WasmCode => [0, unsigned(offset)];

export const get = (local: number): WasmCode => [0x20, unsigned(local)];
export const set = (local: number): WasmCode => [0x21, unsigned(local)];
export const tee = (local: number): WasmCode => [0x22, unsigned(local)];
export const constant = (value: number): WasmCode => [0x41, signed(value)];
export const constant64 = (value: number): WasmCode => [0x42, signed(value)];

/** Runs `body` once, and once more each time that `again` is taken. */
export const loop = (...body: readonly WasmCode[]): WasmCode => [0x03, EMPTY_BLOCK, body, END];
/** Continues the innermost loop if the number on the stack is not 0 (`br_if 0`). */
export const again: WasmCode = [0x0d, 0];
/** Continues an outer loop, `depth` loops and conditions further out (`br`). */
export const againFrom = (depth: number): WasmCode => [0x0c, unsigned(depth)];
/** Runs `body` if the number on the stack is not 0 (`if`). */
export const when = (...body: readonly WasmCode[]): WasmCode => [0x04, EMPTY_BLOCK, body, END];
/** Returns from the function (`return`). */
export const leave: WasmCode = [0x0f];
/** An operation and its operands, in the order that the stack needs: operands first. */
export const apply = (operation: WasmCode, ...operands: readonly WasmCode[]): WasmCode => [
  operands,
  operation,
];
/** Runs `body` if `condition` is not 0. */
export const provided = (condition: WasmCode, ...body: readonly WasmCode[]): WasmCode => [
  ...condition,
  ...when(...body),
];
/** Adds to a local. */
export const increase = (local: number, by: WasmCode): WasmCode => [
  get(local),
  by,
  int32.add,
  set(local),
];

/** Ends a loop: adds `by` to a local, and runs the loop again while that is below the local `end`. */
export const step = (local: number, by: number, end: number): WasmCode => [
  [get(local), constant(by), int32.add, tee(local)],
  [get(end), int32.isBelow, again],
];

export const int32 = {
  load: (offset: number): WasmCode => [0x28, at(offset)],
  loadByte: (offset: number): WasmCode => [0x2d, at(offset)],
  store: (offset: number): WasmCode => [0x36, at(offset)],
  storeByte: (offset: number): WasmCode => [0x3a, at(offset)],
  isZero: [0x45],
  /** Less than, for numbers with a sign; `isBelow` and `isAbove` are for numbers without. */
  isLess: [0x48],
  isBelow: [0x49],
  isAbove: [0x4b],
  add: [0x6a],
  subtract: [0x6b],
  multiply: [0x6c],
  divide: [0x6e],
  remainder: [0x70],
  and: [0x71],
  or: [0x72],
  xor: [0x73],
  shiftLeft: [0x74],
  shiftRight: [0x76],
  ofInt64: [0xa7],
} as const;

export const int64 = {
  load: (offset: number): WasmCode => [0x29, at(offset)],
  store: (offset: number): WasmCode => [0x37, at(offset)],
  isZero: [0x50],
  trailingZeros: [0x7a],
  /** The number of bits that are 1. */
  ones: [0x7b],
  add: [0x7c],
  multiply: [0x7e],
  xor: [0x85],
  shiftRight: [0x88],
} as const;

export const bits128 = {
  load: (offset: number): WasmCode => vector(0x00, at(offset)),
  store: (offset: number): WasmCode => vector(0x0b, at(offset)),
  /** A vector with one byte from memory in each position. */
  loadRepeatedByte: (offset: number): WasmCode => vector(0x07, at(offset)),
  /** Chooses bytes of the first vector by the indexes in the second (`swizzle`). */
  choose: vector(0x0e),
  /** A vector with the number on the stack in each of its four words. */
  ofInt32: vector(0x11),
  not: vector(0x4d),
  and: vector(0x4e),
  or: vector(0x50),
  xor: vector(0x51),
  isNotZero: vector(0x53),
  greaterBytes: vector(0x79),
  shiftRightInt16: vector(0x8d),
  multiplyInt16: vector(0x95),
  /** Multiplies numbers of 16 bits, and adds each two products. */
  dotInt16: vector(0xba),
} as const;

export const float32 = {
  load: (offset: number): WasmCode => [0x2a, at(offset)],
  store: (offset: number): WasmCode => [0x38, at(offset)],
  add: [0x92],
  subtract: [0x93],
  multiply: [0x94],
} as const;

export const float64 = {
  store: (offset: number): WasmCode => [0x39, at(offset)],
  add: [0xa0],
  ofFloat32: [0xbb],
} as const;

/** A vector as four floats. */
export const float32x4 = {
  lane: (index: number): WasmCode => vector(0x1f, [index]),
  add: vector(0xe4),
  subtract: vector(0xe5),
  multiply: vector(0xe6),
} as const;

/** Appends the bytes of `code` to `bytes`. */
function bytesOf(code: WasmCode, bytes: number[] = []): number[] {
  for (const part of code) {
    if (typeof part === 'number') bytes.push(part);
    else bytesOf(part, bytes);
  }
  return bytes;
}

function sized(code: WasmCode): WasmCode {
  const bytes = bytesOf(code);
  return [unsigned(bytes.length), bytes];
}

const named = (name: string) => [unsigned(name.length), ...Buffer.from(name)];
const listed = (items: readonly WasmCode[]): WasmCode => [unsigned(items.length), items];
const section = (id: number, items: readonly WasmCode[]): WasmCode => [id, sized(listed(items))];

function typeOf({ parameters, returns }: WasmFunction): WasmCode {
  const int32s = (count: number) => listed(new Array(count).fill([WasmType.int32]));
  return [FUNCTION_TYPE, int32s(parameters), int32s(returns ? 1 : 0)];
}

function codeOf({ locals, body }: WasmFunction): WasmCode {
  const declared = listed(locals.map((local) => [1, local]));
  return sized([declared, body(), END]);
}

/** Why this process does without WebAssembly; empty while it does not. A failure takes long, so there is no second attempt. */
let refusal = '';
let onRefusal: (reason: string) => void = () => {};

function refuse(reason: string): null {
  refusal = reason;
  onRefusal(reason);
  return null;
}

/** Whether WebAssembly is worth an attempt. */
function hasWebAssembly(): boolean {
  if (refusal !== '') return false;
  if (typeof WebAssembly === 'undefined') refuse('turned off in Node');
  // V8 reserves 8 to 10 GB for each instance while it can, so a higher limit could leave less for the data than a lower one.
  else if (processLimit('address space') < Infinity) refuse("'ulimit -v' is kept for the data");
  return refusal === '';
}

/** Calls `listener` once, as soon as it is known that this process does without WebAssembly. */
export function whenWithoutWebAssembly(listener: (reason: string) => void): void {
  if (hasWebAssembly()) onRefusal = listener;
  else listener(refusal);
}

/**
 * Makes a module. Returns its functions by name, and `memory`: their memory, with `pages` pages of 64 KiB. Returns null
 * if this process cannot run WebAssembly: every caller has the same loops in JavaScript.
 */
export function assemble<T>(functions: readonly WasmFunction[], pages: number): T | null {
  if (!hasWebAssembly()) return null;
  const bytes = encode(functions, pages);
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(bytes)).exports as T;
  } catch (error) {
    // For example, V8 has no SIMD on a processor without SSE4.1.
    return refuse(String(error));
  }
}

/** The `memory` of a module. */
export interface WasmMemory {
  readonly buffer: ArrayBuffer;
}

function encode(functions: readonly WasmFunction[], pages: number): Uint8Array {
  const exported = functions.map(({ name }, i) => [named(name), Exported.function, i]);
  const bytes = bytesOf([
    [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    section(Section.types, functions.map(typeOf)),
    section(
      Section.functions,
      functions.map((_, i) => [i]),
    ),
    section(Section.memories, [[0, unsigned(pages)]]),
    section(Section.exports, [...exported, [named('memory'), Exported.memory, 0]]),
    section(Section.code, functions.map(codeOf)),
  ]);
  return Uint8Array.from(bytes);
}
