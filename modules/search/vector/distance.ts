/**
 * Distances between vectors of 32-bit floats.
 *
 * The kernels rank: they add in 16 lanes of single precision. `reportedDistance` is for the few vectors of a reply, and
 * adds in double precision as valkey-search does, so that a score is the same on every node and without WebAssembly.
 */
import {
  apply,
  bits128,
  constant,
  float32,
  float32x4,
  get,
  int32,
  loop,
  set,
  step,
  tee,
  type WasmCode,
  type WasmFunction,
  WasmType,
  when,
} from '../../../datatypes/store/assembler.js';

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

/** The kernel in WebAssembly: sums of squared differences for L2, else of products. */
export function wasmKernel(metric: Metric): WasmFunction {
  const [count, origin, bytes, item, listEnd, from, originEnd, to, difference] = [
    0, 1, 2, 3, 4, 5, 6, 7, 8,
  ] as const;
  const sums = [9, 10, 11, 12] as const;
  const [a, b, c, d] = sums;
  const term = (offset: number): WasmCode => {
    const pair = [get(from), bits128.load(offset), get(to), bits128.load(offset)];
    if (metric !== 'L2') return apply(float32x4.multiply, pair);
    return apply(float32x4.multiply, pair, float32x4.subtract, tee(difference), get(difference));
  };
  const lane = (index: number): WasmCode => [get(a), float32x4.lane(index)];
  const body = (): WasmCode => [
    [apply(int32.multiply, get(count), constant(4)), set(listEnd)],
    [apply(int32.add, get(origin), get(bytes)), set(originEnd)],
    // WebAssembly cannot prefetch. Reading three words of each vector first lets the processor wait for all at once.
    // A full batch is from a scan, which the processor foresees.
    apply(int32.isBelow, get(count), constant(BATCH)),
    when(
      loop(
        [get(item), get(item), int32.load(0), tee(to), int32.load(0)],
        [get(to), get(bytes), int32.add, constant(4), int32.subtract, int32.load(0), int32.or],
        [get(to), get(bytes), constant(1), int32.shiftRight, int32.add, int32.load(0), int32.or],
        int32.store(SUMS_AT),
        step(item, 4, listEnd),
      ),
    ),
    [constant(0), set(item)],
    loop(
      sums.map((sum) => [constant(0), bits128.ofInt32, set(sum)]),
      [get(item), int32.load(0), set(to), get(origin), set(from)],
      loop(
        sums.map((sum, i) => [apply(float32x4.add, get(sum), term(16 * i)), set(sum)]),
        [apply(int32.add, get(to), constant(4 * LANES)), set(to)],
        step(from, 4 * LANES, originEnd),
      ),
      [get(a), get(b), float32x4.add, get(c), get(d), float32x4.add, float32x4.add, set(a)],
      [get(item), lane(0), lane(1), float32.add, lane(2), lane(3), float32.add, float32.add],
      float32.store(SUMS_AT),
      step(item, 4, listEnd),
    ),
  ];
  const locals = [...new Array(5).fill(WasmType.int32), ...new Array(5).fill(WasmType.vector)];
  return { name: 'kernel', parameters: 3, locals, returns: false, body };
}

/** The same in JavaScript, on `memory`. */
export function plainKernel(metric: Metric, memory: ArrayBuffer): Kernel {
  const [addresses, floats] = [new Int32Array(memory), new Float32Array(memory)];
  return (count, originAt, bytes) => {
    for (let i = 0; i < count; i++) {
      const at = (addresses[i] as number) / 4;
      floats[SUMS_AT / 4 + i] = sumOf(metric, floats, originAt / 4, floats, at, bytes / 4);
    }
  };
}

function sumOf(
  metric: Metric,
  one: Float32Array,
  oneAt: number,
  other: Float32Array,
  otherAt: number,
  length: number,
): number {
  const isL2 = metric === 'L2';
  let sum = 0;
  for (let i = 0; i < length; i++) {
    const x = one[oneAt + i] as number;
    const y = other[otherAt + i] as number;
    sum += Math.fround(isL2 ? Math.fround(x - y) ** 2 : x * y);
  }
  return sum;
}

/** Turns a kernel's sum into a distance. A vector with NaN in it is infinitely far from all. */
export function distanceOf(isL2: boolean, sum: number): number {
  if (Number.isNaN(sum)) return Number.POSITIVE_INFINITY;
  return isL2 ? sum : 1 - sum;
}

export function reportedDistance(metric: Metric, one: Float32Array, other: Float32Array): number {
  return Math.fround(distanceOf(metric === 'L2', sumOf(metric, one, 0, other, 0, one.length)));
}

/** Reads little-endian floats as an index keeps them: for COSINE scaled to length 1, unless all are 0. */
export function decodeVector(metric: Metric, bytes: Uint8Array, into: Float32Array): Float32Array {
  new Uint8Array(into.buffer, into.byteOffset, into.byteLength).set(bytes);
  if (metric !== 'COSINE') return into;
  let squares = 0;
  for (const x of into) squares = Math.fround(squares + Math.fround(x * x));
  const scale = squares === 0 ? 1 : Math.fround(1 / Math.fround(Math.sqrt(squares)));
  for (let i = 0; i < into.length; i++) into[i] = (into[i] as number) * scale;
  return into;
}
