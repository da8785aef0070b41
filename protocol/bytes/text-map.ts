/**
 * A `Map` and a `Set` for texts of any length that clients choose.
 *
 * V8 hashes a string of more than 16,383 characters by its length alone. A plain `Map` also enters each key in V8's table of
 * all strings, even to look for it, and so compares it with every key of that length in the process. Here, an object stands
 * for each long key. The first few of each length are found by comparison, which is faster than hashing, and the others by SHA-256.
 */
import { createHash } from 'node:crypto';

const MAX_HASHED_LENGTH = 16_383;
const MAX_OF_ONE_LENGTH = 8;

const isLong = (key: unknown): key is string =>
  typeof key === 'string' && key.length > MAX_HASHED_LENGTH;

function digestOf(text: string): string {
  const encoding = /[\u0100-\uffff]/.test(text) ? 'utf16le' : 'latin1';
  return `${encoding} ${createHash('sha256').update(text, encoding).digest('base64')}`;
}

/** The key for a Latin-1 text in a cache that never lists its keys. */
export function cacheKeyOf(text: string): string {
  return isLong(text) ? `\u0100${digestOf(text)}` : text;
}

class StandIn {
  readonly text: string;
  /** Null for one of the first few. */
  readonly digest: string | null;

  constructor(text: string, digest: string | null) {
    this.text = text;
    this.digest = digest;
  }
}

/** Stands for each long text that is not a key. */
const MISSING = Symbol('missing');

/** The long keys of one map. */
class LongKeys {
  private readonly fewByLength = new Map<number, StandIn[]>();
  private readonly byDigest = new Map<string, StandIn>();

  find(text: string): StandIn | undefined {
    const found = this.fewByLength.get(text.length)?.find((other) => other.text === text);
    return found ?? (this.byDigest.size === 0 ? undefined : this.byDigest.get(digestOf(text)));
  }

  /** @param text - It must not be a key yet. */
  add(text: string): StandIn {
    const few = this.fewByLength.getOrInsert(text.length, []);
    const key = new StandIn(text, few.length < MAX_OF_ONE_LENGTH ? null : digestOf(text));
    if (key.digest === null) few.push(key);
    else this.byDigest.set(key.digest, key);
    return key;
  }

  delete(key: StandIn): void {
    if (key.digest !== null) return void this.byDigest.delete(key.digest);
    const { length } = key.text;
    const others = this.fewByLength.get(length)?.filter((other) => other !== key) ?? [];
    if (others.length > 0) this.fewByLength.set(length, others);
    else this.fewByLength.delete(length);
  }
}

export class TextMap<K, V> extends Map<K, V> {
  private long: LongKeys | null = null;

  constructor(entries?: Iterable<readonly [K, V]>) {
    super();
    if (entries !== undefined) for (const [key, value] of entries) this.set(key, value);
  }

  /** The key in the underlying map. */
  private stored(key: K): K {
    return isLong(key) ? ((this.long?.find(key) ?? MISSING) as K) : key;
  }

  override get(key: K): V | undefined {
    return super.get(this.stored(key));
  }

  override has(key: K): boolean {
    return super.has(this.stored(key));
  }

  override set(key: K, value: V): this {
    if (!isLong(key)) return super.set(key, value);
    this.long ??= new LongKeys();
    return super.set((this.long.find(key) ?? this.long.add(key)) as K, value);
  }

  override getOrInsert(key: K, value: V): V {
    if (!isLong(key)) return super.getOrInsert(key, value);
    return this.getOrInsertComputed(key, () => value);
  }

  override getOrInsertComputed(key: K, compute: (key: K) => V): V {
    if (!isLong(key)) return super.getOrInsertComputed(key, compute);
    const stored = this.stored(key);
    if (super.has(stored)) return super.get(stored) as V;
    const value = compute(key);
    this.set(key, value);
    return value;
  }

  override delete(key: K): boolean {
    const stored = this.stored(key);
    if (stored instanceof StandIn) this.long?.delete(stored);
    return super.delete(stored);
  }

  override clear(): void {
    this.long = null;
    super.clear();
  }

  override *keys(): MapIterator<K> {
    for (const key of super.keys()) yield textOf(key);
  }

  override *entries(): MapIterator<[K, V]> {
    for (const [key, value] of super.entries()) yield [textOf(key), value];
  }

  override [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries();
  }

  override forEach(visit: (value: V, key: K, map: Map<K, V>) => void, self?: unknown): void {
    for (const [key, value] of this) visit.call(self, value, key, this);
  }
}

const textOf = <K>(stored: K): K => (stored instanceof StandIn ? (stored.text as K) : stored);

export class TextSet<T = string> {
  /** Each text is also its own value, because values are iterated faster than keys. */
  private readonly texts = new TextMap<T, T>();

  constructor(texts?: Iterable<T>) {
    if (texts !== undefined) for (const text of texts) this.add(text);
  }

  get size(): number {
    return this.texts.size;
  }

  has(text: T): boolean {
    return this.texts.has(text);
  }

  add(text: T): this {
    if (!this.has(text)) this.texts.set(text, text);
    return this;
  }

  delete(text: T): boolean {
    return this.texts.delete(text);
  }

  clear(): void {
    this.texts.clear();
  }

  [Symbol.iterator](): MapIterator<T> {
    return this.texts.values();
  }
}
