/** The number types of vectors in keys and queries. An index converts them all to 32-bit floats, for its one kernel. */
import { fewNumbers } from '../../../protocol/bytes/byte-views.js';

export const VALKEY_ELEMENT_TYPES = ['FLOAT32', 'FLOAT16', 'BFLOAT16'] as const;
export const REDIS_ELEMENT_TYPES = [...VALKEY_ELEMENT_TYPES, 'FLOAT64', 'INT8', 'UINT8'] as const;
export type ElementType = (typeof REDIS_ELEMENT_TYPES)[number];

export interface VectorShape {
  readonly elementType: ElementType;
  readonly dimensions: number;
}

interface ElementFormat {
  readonly bytes: number;
  read(view: DataView, at: number): number;
  /** The nearest value of the type; NaN if an integer type does not have the number. */
  round?(number: number): number;
}

/** A binary float of 16 bits: a sign, an exponent, and a fraction of this many bits. */
function shortFloat(fractionBits: number): ElementFormat {
  const leadingOne = 1 << fractionBits;
  const maxExponent = 0x7fff >> fractionBits;
  const bias = maxExponent >> 1;
  /** By biased exponent: the distance between neighboring values. */
  const steps = Array.from(
    { length: maxExponent },
    (_, exponent) => 2 ** (Math.max(exponent, 1) - bias - fractionBits),
  );
  const overflow = 2 ** (bias + 1);
  return {
    bytes: 2,
    read(view, at) {
      const bits = view.getUint16(at, true);
      const sign = bits < 0x8000 ? 1 : -1;
      const exponent = (bits & 0x7fff) >> fractionBits;
      const fraction = bits & (leadingOne - 1);
      if (exponent === maxExponent) return fraction === 0 ? sign * Infinity : NaN;
      return (
        sign * (exponent === 0 ? fraction : leadingOne + fraction) * (steps[exponent] as number)
      );
    },
    round(number) {
      const step = steps[Math.max(Math.floor(Math.log2(Math.abs(number))) + bias, 0)] ?? 0;
      // The last bit of this double is worth one step, so the addition rounds, with ties to even.
      const shift = 1.5 * 2 ** 52 * step;
      const rounded = number + shift - shift;
      return Math.abs(rounded) < overflow ? rounded : number * Infinity;
    },
  };
}

function integerFrom(min: number): (number: number) => number {
  return (number) =>
    Number.isInteger(number) && number >= min && number <= min + 0xff ? number : NaN;
}

const FORMATS: Readonly<Record<ElementType, ElementFormat>> = {
  FLOAT32: { bytes: 4, read: (view, at) => view.getFloat32(at, true) },
  FLOAT16: shortFloat(10),
  BFLOAT16: shortFloat(7),
  FLOAT64: { bytes: 8, read: (view, at) => view.getFloat64(at, true) },
  INT8: { bytes: 1, read: (view, at) => view.getInt8(at), round: integerFrom(-0x80) },
  UINT8: { bytes: 1, read: (view, at) => view.getUint8(at), round: integerFrom(0) },
};

/** Stands for an invalid vector. */
export const NO_VECTOR = new Uint8Array(0);

/** The size of a vector in a hash or a query. */
export function blobBytes({ dimensions, elementType }: VectorShape): number {
  return dimensions * FORMATS[elementType].bytes;
}

function bytesOf(floats: Float32Array): Uint8Array {
  return new Uint8Array(floats.buffer, floats.byteOffset, floats.byteLength);
}

/** Converts a little-endian blob to the bytes of 32-bit floats. */
export function vectorOfBlob(shape: VectorShape, blob: Uint8Array): Uint8Array {
  if (blob.length !== blobBytes(shape)) return NO_VECTOR;
  if (shape.elementType === 'FLOAT32') return blob;
  const { bytes, read } = FORMATS[shape.elementType];
  const view = new DataView(blob.buffer, blob.byteOffset, blob.length);
  const floats = fewNumbers(Float32Array, shape.dimensions);
  for (let i = 0; i < floats.length; i++) floats[i] = read(view, i * bytes);
  return bytesOf(floats);
}

/** Rounds the numbers of a JSON array in place, so that they equal the blob that a client makes of them. */
export function vectorOfNumbers({ elementType }: VectorShape, floats: Float32Array): Uint8Array {
  const { round } = FORMATS[elementType];
  for (let i = 0; round !== undefined && i < floats.length; i++) {
    floats[i] = round(floats[i] as number);
    if (Number.isNaN(floats[i])) return NO_VECTOR;
  }
  return bytesOf(floats);
}
