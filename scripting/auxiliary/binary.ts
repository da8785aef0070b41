/** Converts numbers to bytes and back. The bytes are characters of a string. */

const BYTES = new DataView(new ArrayBuffer(8));

/** The first `count` bytes of the view, as a string. */
function written(count: number): string {
  let text = '';
  for (let i = 0; i < count; i++) text += String.fromCharCode(BYTES.getUint8(i));
  return text;
}

function load(text: string, at: number, count: number): void {
  for (let i = 0; i < count; i++) BYTES.setUint8(i, text.charCodeAt(at + i));
}

/** Encodes a double. NaN gets a sign bit, as on x86. */
export function doubleBytes(value: number, little: boolean): string {
  BYTES.setFloat64(0, value, little);
  if (Number.isNaN(value)) BYTES.setUint16(little ? 6 : 0, 0xfff8, little);
  return written(8);
}

/** Encodes the nearest 32-bit float. */
export function floatBytes(value: number, little: boolean): string {
  BYTES.setFloat32(0, value, little);
  if (Number.isNaN(value)) BYTES.setUint16(little ? 2 : 0, 0xffc0, little);
  return written(4);
}

export function readDoubleAt(text: string, at: number, little: boolean): number {
  load(text, at, 8);
  return BYTES.getFloat64(0, little);
}

export function readFloatAt(text: string, at: number, little: boolean): number {
  load(text, at, 4);
  return BYTES.getFloat32(0, little);
}

/** Reads an unsigned integer of up to 4 bytes, big-endian. */
export function readSmallAt(text: string, at: number, size: number): number {
  let value = 0;
  for (let i = 0; i < size; i++) value = value * 256 + text.charCodeAt(at + i);
  return value;
}

/** Reads a signed 64-bit integer, big-endian. */
export function readLongAt(text: string, at: number): bigint {
  load(text, at, 8);
  return BYTES.getBigInt64(0);
}
