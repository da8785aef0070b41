/**
 * The packed form of JSON values. A node begins with a tag:
 *
 *   0 to 0xBF      a scalar of so many bytes, which are its JSON text
 *   0xC0 + n       an integer of 64 bits, with n bytes of text
 *   0xE0           a longer scalar: its length (4 bytes), then its text
 *   0xF0, 0xF1     an array, an object: bytes of its children (2), their count (2), capacity (2), the children
 *   0xF2, 0xF3     a large array, a large object: the block of its directory (4), see blocks.ts
 *
 * A member of an object is two nodes, its name and its value. Numbers of several bytes are little-endian. The capacity
 * exists only for JSON.DEBUG MEMORY: see memory.ts.
 *
 * So writing JSON is mostly copying, and a path skips a whole child by its length. Strings have one spelling
 * (strings.ts), so equal strings are equal bytes. A container with a large child is large itself, so only the direct
 * children of a large container can refer to blocks.
 */

import { copied } from '../../../protocol/bytes/byte-views.js';
import { equalBytes } from '../../../protocol/bytes/compare.js';
import type { Ref } from '../../built-in.js';

/** The node that begins at `bytes[at]`. */
export interface Node {
  readonly bytes: Uint8Array;
  readonly at: number;
}

export const MAX_SHORT_SCALAR = 0xbf;
export const INTEGER = 0xc0;
export const LONG_SCALAR = 0xe0;
export const ARRAY = 0xf0;
export const OBJECT = 0xf1;
export const LARGE_ARRAY = 0xf2;
export const LARGE_OBJECT = 0xf3;

/** Bytes before the text of a long scalar; also the size of a large container's node. */
export const WIDE_HEADER = 5;
/** Bytes before the children of a container. */
export const CONTAINER_HEADER = 7;
/** A container whose children take more bytes is large. */
export const MAX_INLINE_BYTES = 16 * 1024;

export const QUOTE = 0x22;

/** As JSON.TYPE names them. */
export type Kind = 'null' | 'boolean' | 'string' | 'number' | 'integer' | 'object' | 'array';

export function tagOf({ bytes, at }: Node): number {
  return bytes[at] as number;
}

export function isContainer(node: Node): boolean {
  return tagOf(node) >= ARRAY;
}

export function isLarge(node: Node): boolean {
  return tagOf(node) >= LARGE_ARRAY;
}

export function isArray(node: Node): boolean {
  return (tagOf(node) | 2) === LARGE_ARRAY;
}

export function isObject(node: Node): boolean {
  return (tagOf(node) | 2) === LARGE_OBJECT;
}

export function isString(node: Node): boolean {
  return kindOf(node) === 'string';
}

export function isNumber(node: Node): boolean {
  const kind = kindOf(node);
  return kind === 'integer' || kind === 'number';
}

export function kindOf(node: Node): Kind {
  const tag = tagOf(node);
  if (tag >= ARRAY) return isArray(node) ? 'array' : 'object';
  if (tag >= INTEGER && tag < LONG_SCALAR) return 'integer';
  const first = node.bytes[textStart(node.bytes, node.at)];
  if (first === QUOTE) return 'string';
  if (first === 0x6e) return 'null';
  return first === 0x74 || first === 0x66 ? 'boolean' : 'number';
}

/** The offset behind the node at `bytes[at]`. */
export function nodeEnd(bytes: Uint8Array, at: number): number {
  const tag = bytes[at] as number;
  if (tag < INTEGER) return at + 1 + tag;
  if (tag < LONG_SCALAR) return at + 1 + tag - INTEGER;
  if (tag === LONG_SCALAR) return at + WIDE_HEADER + uint32At(bytes, at + 1);
  return tag < LARGE_ARRAY ? at + CONTAINER_HEADER + uint16At(bytes, at + 1) : at + WIDE_HEADER;
}

/** Where the text of a scalar begins. It ends with the node. */
export function textStart(bytes: Uint8Array, at: number): number {
  return bytes[at] === LONG_SCALAR ? at + WIDE_HEADER : at + 1;
}

/** The JSON text of a scalar, not copied. */
export function textOf({ bytes, at }: Node): Uint8Array {
  return bytes.subarray(textStart(bytes, at), nodeEnd(bytes, at));
}

/** The number of children of a container that is not large. */
export function inlineCount({ bytes, at }: Node): number {
  return uint16At(bytes, at + 3);
}

export function inlineCapacity({ bytes, at }: Node): number {
  return uint16At(bytes, at + 5);
}

export function directoryOf({ bytes, at }: Node): Ref {
  return uint32At(bytes, at + 1);
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  writeUint16(bytes, at, value);
  writeUint16(bytes, at + 2, value >>> 16);
}

export function writeUint16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

function uint16At(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

function uint32At(bytes: Uint8Array, at: number): number {
  return (uint16At(bytes, at) | (uint16At(bytes, at + 2) << 16)) >>> 0;
}

/** Whether two scalars have the same tag and text. */
export function isSameScalar(bytes: Uint8Array, at: number, other: Uint8Array, otherAt: number) {
  if (bytes[at] !== other[otherAt]) return false;
  return equalBytes(bytes, at, nodeEnd(bytes, at), other, otherAt, nodeEnd(other, otherAt));
}

/**
 * A hash of the name at `bytes[at]`: FNV-1a with a final mix. It needs no secret, as collisions only make a search
 * compare names, which it would do without any hash.
 */
export function nameHash(bytes: Uint8Array, at: number): number {
  let hash = 0x811c9dc5;
  const end = nodeEnd(bytes, at);
  for (let i = at; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return hash ^ (hash >>> 13);
}

/** A scalar with this text, for the running command: see `keptNode`. */
export function scalarNode(text: Uint8Array, isInteger = false): Node {
  const { length } = text;
  const header = length > MAX_SHORT_SCALAR ? WIDE_HEADER : 1;
  const bytes = Buffer.allocUnsafe(header + length);
  if (header === 1) bytes[0] = isInteger ? INTEGER + length : length;
  else {
    bytes[0] = LONG_SCALAR;
    writeUint32(bytes, 1, length);
  }
  bytes.set(text, header);
  return { bytes, at: 0 };
}

/** A copy of a scalar that may outlive the command, as in a cached path. It is no part of Node's pool of Buffers. */
export function keptNode({ bytes, at }: Node): Node {
  return { bytes: copied(bytes, at, nodeEnd(bytes, at)), at: 0 };
}
