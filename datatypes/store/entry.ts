/**
 * Entries: a key of the keyspace with its value, in one arena block, or in several if the value is long.
 *
 *   word 0   reference count (the arena's)
 *   word 1   bits 0-4 type; 5-8 encoding; 9 has an expire time; 10 has an external value;
 *            11 is a hash with fields that expire; 12-16 unused;
 *            17-31 length of an embedded string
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
 * takes no more memory than in Valkey.
 */

import { NONE, type Ref } from './arena.js';
import type { KeyLayout } from './dict.js';

export const Type = {
  string: 0,
  list: 1,
  set: 2,
  zset: 3,
  hash: 4,
  pathHash: 5,
  stream: 6,
} as const;
export type Type = (typeof Type)[keyof typeof Type];
/** The types of modules get the codes from this one on, in the order of loading. */
export const FIRST_MODULE_TYPE = 7;
export const TYPE_CODES = 32;

export const Encoding = {
  raw: 0,
  int: 1,
  embstr: 2,
  listpack: 3,
  intset: 4,
  /** From here on, all but `packedTable` are a `Collection`. */
  quicklist: 5,
  hashtable: 6,
  skiplist: 7,
  stream: 8,
  /** A hash that is too large for `listpack`, but so small that it is kept as one. Clients see `hashtable`. */
  packedTable: 9,
  /** A collection of a module. Clients see `raw`. */
  module: 10,
  pathHash: 11,
} as const;
export type Encoding = (typeof Encoding)[keyof typeof Encoding];

/** The names that the command TYPE returns, by `Type`. `Keyspace.typeNames` also has those of modules. */
export const TYPE_NAMES = ['string', 'list', 'set', 'zset', 'hash', 'pathhash', 'stream'] as const;
/** By `Encoding`: see `encodingNameOf`. */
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
  'pathhash',
] as const;

export const ENTRY_KEY_LAYOUT: KeyLayout = { keyOffset: 16, lengthWord: 3 };

/** The expire time of a key or field that has none. */
export const NEVER = -1;

/** The offset of the key in the entry's block. */
export const KEY_BYTE = 16;
/** The bits of word 1. */
export const TYPE = 0x1f;
export const EXPIRES = 0x200;
export const EXTERNAL = 0x400;
export const FIELDS_EXPIRE = 0x800;

export const TWO_32 = 0x1_0000_0000;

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
  /** See `Keyspace.forgetViews`. */
  static readonly isView = true;

  bytes = NO_BYTES;
  start = 0;
  end = 0;
  block: Ref = NONE;

  get length(): number {
    return this.end - this.start;
  }
}

/** Writes ms since 1970 to two words. */
export function writeMs(words: Int32Array, at: number, ms: number): void {
  words[at] = (ms % TWO_32) | 0;
  words[at + 1] = Math.min(Math.floor(ms / TWO_32), 0x7fff_ffff);
}
