/**
 * Entries: a key of the keyspace with its value, in one arena block, or in several if the value is long.
 *
 *   word 0   reference count (the arena's)
 *   word 1   bits 0-3 type; 4-7 encoding; 8 has an expire time; 9 has an external value;
 *            10 is a hash with fields that expire; 11-15 stamp: the last snapshot that has written the entry, or that
 *            was begun before the entry was made; 16-31 length of an embedded string
 *   word 2   bits 0-23 access: LRU clock of the last one, or LFU counter and its last decrement in minutes
 *   word 3   length of the key
 *   byte 16  the key; behind it, aligned to a word:
 *            if there is an expire time, two words: ms since 1970, low and high half
 *            if the value is external, its block or handle; of a string also its length, in a second word
 *            else the embedded value: a listpack or an intset, or the bytes of a string, which are not aligned if there
 *            is no expire time
 *
 * The value of a string is always its bytes: encoding `int` only says that they are the digits of an int64.
 * A short value is embedded, so that a lookup reads key and value from neighbouring cache lines, and a small collection
 * takes no more memory than in the real server.
 */

import { type Arena, NONE, type Ref } from './arena.js';
import type { KeyLayout } from './dict.js';

export const Type = { string: 0, list: 1, set: 2, zset: 3, hash: 4, module: 5, stream: 6 } as const;
export type Type = (typeof Type)[keyof typeof Type];
/** The types of modules get the codes from this one on, in the order of loading. No entry has `Type.module`. */
export const FIRST_MODULE_TYPE = 7;
export const TYPE_CODES = 16;

export const Encoding = {
  raw: 0,
  int: 1,
  embstr: 2,
  listpack: 3,
  intset: 4,
  quicklist: 5,
  hashtable: 6,
  skiplist: 7,
  stream: 8,
  /** A hash that is too large for `listpack`, but so small that it is kept as one. Clients see `hashtable`. */
  packedTable: 9,
  /** A collection of a module. Clients see `raw`. */
  module: 10,
} as const;
export type Encoding = (typeof Encoding)[keyof typeof Encoding];

/** The names that the command TYPE returns, by `Type`. `Keyspace.typeNames` also has those of modules. */
export const TYPE_NAMES = ['string', 'list', 'set', 'zset', 'hash', 'module', 'stream'] as const;
/** The names that OBJECT ENCODING returns, by `Encoding`. */
export const ENCODING_NAMES = [
  'raw',
  'int',
  'embstr',
  'listpack',
  'intset',
  'quicklist',
  'hashtable',
  'skiplist',
  'stream',
  'hashtable',
  'raw',
] as const;

export const ENTRY_KEY_LAYOUT: KeyLayout = { keyOffset: 16, lengthWord: 3 };

/** The expire time of a key or field that has none. */
export const NEVER = -1;

/** The offset of the key in the entry's block. */
export const KEY_BYTE = 16;
/** The bits of word 1. */
export const TYPE = 0xf;
export const EXPIRES = 0x100;
export const EXTERNAL = 0x200;
const FIELDS_EXPIRE = 0x400;
const STAMP = 0xf800;
export const STAMP_SHIFT = 11;
/** The number of different stamps. */
export const STAMPS = 32;

const TWO_32 = 0x1_0000_0000;

/** The properties of a new entry. */
export interface EntryShape {
  readonly type: Type;
  readonly encoding: Encoding;
  /** ms since 1970, or NEVER. */
  readonly expireAtMs: number;
  /** See word 2. */
  readonly access: number;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** A value in place, not copied: `bytes[start, end)`, in the arena's block `block`. */
export class ValueView {
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  block: Ref = NONE;

  get length(): number {
    return this.end - this.start;
  }
}

/** Reads and changes the properties of entries. `Entries` (entries.ts) adds their values. */
export abstract class EntryProperties {
  readonly arena: Arena;

  constructor(arena: Arena) {
    this.arena = arena;
  }

  stamp(ref: Ref): number {
    return (this.kind(ref) & STAMP) >>> STAMP_SHIFT;
  }

  setStamp(ref: Ref, stamp: number): void {
    const words = this.arena.words[ref >>> 16]!;
    const word = ((ref & 0xffff) << 2) + 1;
    words[word] = (words[word]! & ~STAMP) | (stamp << STAMP_SHIFT);
  }

  type(ref: Ref): Type {
    return (this.kind(ref) & 0xf) as Type;
  }

  encoding(ref: Ref): Encoding {
    return ((this.kind(ref) >>> 4) & 0xf) as Encoding;
  }

  setEncoding(ref: Ref, encoding: Encoding): void {
    const words = this.arena.words[ref >>> 16]!;
    const word = ((ref & 0xffff) << 2) + 1;
    words[word] = (words[word]! & ~0xf0) | (encoding << 4);
  }

  /** The 24 bits of word 2. */
  access(ref: Ref): number {
    return this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 2]! & 0xff_ffff;
  }

  setAccess(ref: Ref, access: number): void {
    this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 2] = access;
  }

  keyLength(ref: Ref): number {
    return this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 3]!;
  }

  /** Offset of the key in its page, `arena.bytes[ref >>> 16]`. */
  keyStart(ref: Ref): number {
    return ((ref & 0xffff) << 4) + KEY_BYTE;
  }

  /** The key, not copied: valid until the entry is released. */
  key(ref: Ref): Uint8Array {
    const start = this.keyStart(ref);
    return this.arena.bytes[ref >>> 16]!.subarray(start, start + this.keyLength(ref));
  }

  /** ms since 1970, or NEVER. Rounded beyond 2^53: see `exactExpireAtMs`. */
  expireAtMs(ref: Ref): number {
    const words = this.arena.words[ref >>> 16]!;
    const word = (ref & 0xffff) << 2;
    if ((words[word + 1]! & EXPIRES) === 0) return NEVER;
    const at = word + ((KEY_BYTE + words[word + 3]! + 3) >>> 2);
    return words[at + 1]! * TWO_32 + (words[at]! >>> 0);
  }

  /** Changes the expire time of an entry that has one. */
  setExpireAtMs(ref: Ref, expireAtMs: number): void {
    const words = this.arena.words[ref >>> 16]!;
    const word = (ref & 0xffff) << 2;
    writeMs(words, word + ((KEY_BYTE + words[word + 3]! + 3) >>> 2), expireAtMs);
  }

  /** The expire time of an entry that has one, exact beyond 2^53 too. */
  exactExpireAtMs(ref: Ref): bigint {
    const words = this.arena.words[ref >>> 16]!;
    const at = this.expiryWord(ref);
    return (BigInt(words[at + 1]!) << 32n) | BigInt(words[at]! >>> 0);
  }

  /** As `setExpireAtMs`, for times beyond 2^53. */
  setExactExpireAtMs(ref: Ref, expireAtMs: bigint): void {
    const words = this.arena.words[ref >>> 16]!;
    const at = this.expiryWord(ref);
    words[at] = Number(BigInt.asIntN(32, expireAtMs));
    words[at + 1] = Number(expireAtMs >> 32n);
  }

  hasExpiry(ref: Ref): boolean {
    return (this.kind(ref) & EXPIRES) !== 0;
  }

  /** Whether the value is a hash with fields that expire. */
  hasVolatileFields(ref: Ref): boolean {
    return (this.kind(ref) & FIELDS_EXPIRE) !== 0;
  }

  setHasVolatileFields(ref: Ref, isSet: boolean): void {
    const words = this.arena.words[ref >>> 16]!;
    const word = ((ref & 0xffff) << 2) + 1;
    words[word] = (words[word]! & ~FIELDS_EXPIRE) | (isSet ? FIELDS_EXPIRE : 0);
  }

  hasExternalValue(ref: Ref): boolean {
    return (this.kind(ref) & EXTERNAL) !== 0;
  }

  private expiryWord(ref: Ref): number {
    const word = (ref & 0xffff) << 2;
    return word + ((KEY_BYTE + this.arena.words[ref >>> 16]![word + 3]! + 3) >>> 2);
  }

  protected kind(ref: Ref): number {
    return this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 1]!;
  }
}

/** Writes ms since 1970 to two words. */
export function writeMs(words: Int32Array, at: number, ms: number): void {
  words[at] = (ms % TWO_32) | 0;
  words[at + 1] = Math.min(Math.floor(ms / TWO_32), 0x7fff_ffff);
}
