/**
 * Distances between vectors of 32-bit floats.
 *
 * The kernels rank: they add in four lanes of single precision. `PreciseSum` is for the few vectors of a reply, and
 * adds in double precision as valkey-search does, so that a score is the same on every node and without WebAssembly.
 */
import {
  apply,
  bits128,
  constant,
  float32,
  float32x4,
  float64,
  get,
  increase,
  int32,
  loop,
  provided,
  set,
  step,
  tee,
  type WasmCode,
  type WasmFunction,
  WasmType,
} from '../../../datatypes/store/assembler.js';
import { copyLong } from '../../../protocol/bytes/native-copy.js';

/** COSINE is IP on vectors of length 1. */
export type Metric = 'L2' | 'IP' | 'COSINE';

/** A stored vector is padded with zeros to a multiple of this many floats. */
export const LANES = 16;
/** The most vectors that one call of a kernel measures. */
export const BATCH = 256;
/** A kernel's memory begins with the addresses of the vectors to measure. Their sums follow, at this address. */
export const SUMS_AT = 4 * BATCH;
/** The first address that is free for vectors. */
export const VECTORS_AT = 2 * SUMS_AT;

/** Writes a sum for each of the first `count` addresses, which is at least 1. `bytes` is the padded size of a vector. */
export type Kernel = (count: number, originAt: number, bytes: number) => void;

/**
 * The most vectors that the kernel reads side by side. A search mostly waits for memory, and the waits then overlap.
 * With more, V8 runs out of registers.
 */
const GROUP = 6;

/** The locals of the kernel: its parameters, other integers, and then vectors. */
const Local = {
  count: 0,
  origin: 1,
  bytes: 2,
  /** The position in the list of addresses, in bytes. */
  item: 3,
  listEnd: 4,
  /** The distance in that list between the members of a group. */
  stride: 5,
  offset: 6,
  at: 7,
  address: (member: number) => 8 + member,
  sum: (member: number) => 8 + GROUP + member,
  originPart: (half: number) => 8 + 2 * GROUP + half,
  difference: 10 + 2 * GROUP,
} as const;

/** The kernel in WebAssembly: sums of squared differences for L2, else of products. */
export function wasmKernel(metric: Metric): WasmFunction {
  const body = (): WasmCode => [
    // A full batch is from a scan, which the processor foresees.
    provided(apply(int32.isBelow, get(Local.count), constant(BATCH)), prefetch()),
    repeat(GROUP, (i) => measureGroups(metric, GROUP - i)),
  ];
  const locals = [
    ...repeat(5 + GROUP, () => WasmType.int32),
    ...repeat(GROUP + 3, () => WasmType.vector),
  ];
  return { name: 'kernel', parameters: 3, locals, returns: false, body };
}

function repeat<T>(length: number, make: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => make(i));
}

/** WebAssembly cannot prefetch. Reading three words of each vector first lets the processor wait for all at once. */
function prefetch(): WasmCode {
  const { at, bytes, count, item, listEnd } = Local;
  return [
    [apply(int32.multiply, get(count), constant(4)), set(listEnd)],
    loop(
      [get(item), get(item), int32.load(0), tee(at), int32.load(0)],
      [get(at), get(bytes), int32.add, constant(4), int32.subtract, int32.load(0), int32.or],
      [get(at), get(bytes), constant(1), int32.shiftRight, int32.add, int32.load(0), int32.or],
      int32.store(SUMS_AT),
      step(item, 4, listEnd),
    ),
    [constant(0), set(item)],
  ];
}

/**
 * Measures `size` vectors at a time, while that many are left. The members of a group are far apart in the list, so that
 * a scan reads `size` sequential streams.
 */
function measureGroups(metric: Metric, size: number): WasmCode {
  const { address, count, item, listEnd, stride, sum } = Local;
  const strides = (times: number) => apply(int32.multiply, get(stride), constant(times));
  const itemOf = (member: number) => apply(int32.add, get(item), strides(member));
  const total = (member: number): WasmCode => [
    repeat(4, (lane) => [get(sum(member)), float32x4.lane(lane)]),
    repeat(3, () => float32.add),
  ];
  const groups = apply(int32.divide, get(count), constant(size));
  return provided(
    [apply(int32.multiply, groups, constant(4)), tee(stride)],
    [itemOf(1), set(listEnd)],
    loop(
      repeat(size, (i) => [itemOf(i), int32.load(0), set(address(i))]),
      sumGroup(metric, size),
      repeat(size, (i) => [itemOf(i), total(i), float32.store(SUMS_AT)]),
      step(item, 4, listEnd),
    ),
    increase(item, strides(size - 1)),
    [apply(int32.remainder, get(count), constant(size)), set(count)],
  );
}

/** Adds up the terms of each member, eight floats at a time. A vector's sum does not depend on `size`. */
function sumGroup(metric: Metric, size: number): WasmCode {
  const { address, at, bytes, difference, offset, origin, originPart, sum } = Local;
  const seek = (vector: number) => [apply(int32.add, get(vector), get(offset)), set(at)];
  const load = (half: number) => [get(at), bits128.load(16 * half)];
  const term = (half: number): WasmCode => {
    const pair = [get(originPart(half)), load(half)];
    if (metric !== 'L2') return apply(float32x4.multiply, pair);
    return apply(float32x4.multiply, pair, float32x4.subtract, tee(difference), get(difference));
  };
  const terms = apply(float32x4.add, term(0), term(1));
  const addTo = (local: number) => [apply(float32x4.add, get(local), terms), set(local)];
  return [
    repeat(size, (i) => [constant(0), bits128.ofInt32, set(sum(i))]),
    [constant(0), set(offset)],
    loop(
      [seek(origin), repeat(2, (half) => [load(half), set(originPart(half))])],
      repeat(size, (i) => [seek(address(i)), addTo(sum(i))]),
      step(offset, 32, bytes),
    ),
  ];
}

/** Writes the sum for one vector to `SUMS_AT`, as a double. */
export type PreciseSum = (vectorAt: number, originAt: number, bytes: number) => void;

/** Has the same result as `plainPreciseSum`, whose conversions between floats and doubles are slow. */
export function wasmPreciseSum(metric: Metric): WasmFunction {
  const [vector, origin, bytes, offset, difference, sum] = [0, 1, 2, 3, 4, 5] as const;
  const pair = [origin, vector].map((at) => [get(at), get(offset), int32.add, float32.load(0)]);
  const factors =
    metric === 'L2' ? [pair, float32.subtract, tee(difference), get(difference)] : pair;
  const body = (): WasmCode => [
    loop(
      [get(sum), factors, float32.multiply, float64.ofFloat32, float64.add, set(sum)],
      step(offset, 4, bytes),
    ),
    [constant(0), get(sum), float64.store(SUMS_AT)],
  ];
  const locals = [WasmType.int32, WasmType.float32, WasmType.float64];
  return { name: 'preciseSum', parameters: 3, locals, returns: false, body };
}

export function plainPreciseSum(metric: Metric, memory: ArrayBuffer): PreciseSum {
  const floats = new Float32Array(memory);
  const result = new Float64Array(memory, SUMS_AT, 1);
  return (vectorAt, originAt, bytes) => {
    result[0] = sumOf(metric, floats, originAt / 4, vectorAt / 4, bytes / 4);
  };
}

/** The kernel in JavaScript, on `memory`. */
export function plainKernel(metric: Metric, memory: ArrayBuffer): Kernel {
  const [addresses, floats] = [new Int32Array(memory), new Float32Array(memory)];
  return (count, originAt, bytes) => {
    for (let i = 0; i < count; i++) {
      const at = (addresses[i] as number) / 4;
      floats[SUMS_AT / 4 + i] = sumOf(metric, floats, originAt / 4, at, bytes / 4);
    }
  };
}

function sumOf(
  metric: Metric,
  floats: Float32Array,
  oneAt: number,
  otherAt: number,
  length: number,
): number {
  const isL2 = metric === 'L2';
  let sum = 0;
  for (let i = 0; i < length; i++) {
    const x = floats[oneAt + i] as number;
    const y = floats[otherAt + i] as number;
    sum += Math.fround(isL2 ? Math.fround(x - y) ** 2 : x * y);
  }
  return sum;
}

/** Turns a kernel's sum into a distance. A vector with NaN in it is infinitely far from all. */
export function distanceOf(isL2: boolean, sum: number): number {
  if (Number.isNaN(sum)) return Number.POSITIVE_INFINITY;
  return isL2 ? sum : 1 - sum;
}

/** The most that a kernel's sum differs from the precise one, as a share of the sum of its terms' magnitudes. */
export function kernelError(dimensions: number): number {
  // A lane adds once for eight floats, and each addition is off by at most 2^-24. The rest is a safety margin.
  return (dimensions / 8 + 16) * 2 ** -23;
}

export function normOf(vector: Float32Array): number {
  let squares = 0;
  for (let i = 0; i < vector.length; i++) squares += (vector[i] as number) * (vector[i] as number);
  return Math.sqrt(squares);
}

/** Reads little-endian floats as an index keeps them: for COSINE scaled to length 1, unless all are 0. */
export function decodeVector(metric: Metric, bytes: Uint8Array, into: Float32Array): Float32Array {
  copyLong(
    bytes,
    0,
    bytes.length,
    new Uint8Array(into.buffer, into.byteOffset, into.byteLength),
    0,
  );
  if (metric !== 'COSINE') return into;
  let squares = 0;
  for (const x of into) squares = Math.fround(squares + Math.fround(x * x));
  const scale = squares === 0 ? 1 : Math.fround(1 / Math.fround(Math.sqrt(squares)));
  for (let i = 0; i < into.length; i++) into[i] = (into[i] as number) * scale;
  return into;
}
