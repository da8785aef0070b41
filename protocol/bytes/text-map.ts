/**
 * A `Map` and a `Set` for texts of any length that clients choose.
 *
 * V8 hashes a string of more than 16,383 characters by its length alone, so a lookup in a plain `Map` compares all
 * keys of that length. Here, only the first few of each length are keys themselves: comparing them is faster than
 * hashing. The others are represented by objects, which are found by the SHA-256 of their text.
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
  readonly digest: string;

  constructor(text: string, digest: string) {
    this.text = text;
    this.digest = digest;
  }
}

/** The long keys of one map. */
class LongKeys {
  /** The texts that represent themselves, by length. */
  private readonly plain = new Map<number, string[]>();
  private readonly standIns = new Map<string, StandIn>();

  /** Returns what represents a text in the map, or undefined if it is not a key. */
  find(text: string): string | StandIn | undefined {
    const plain = this.plain.get(text.length)?.find((other) => other === text);
    return plain ?? (this.standIns.size === 0 ? undefined : this.standIns.get(digestOf(text)));
  }

  findOrAdd(text: string): string | StandIn {
    const plain = this.plain.get(text.length) ?? [];
    if (plain.includes(text)) return text;
    if (plain.length < MAX_OF_ONE_LENGTH && this.find(text) === undefined) {
      this.plain.set(text.length, [...plain, text]);
      return text;
    }
    const digest = digestOf(text);
    return this.standIns.getOrInsertComputed(digest, () => new StandIn(text, digest));
  }

  delete(key: string | StandIn): void {
    if (key instanceof StandIn) return void this.standIns.delete(key.digest);
    const others = this.plain.get(key.length)?.filter((other) => other !== key) ?? [];
    if (others.length > 0) this.plain.set(key.length, others);
    else this.plain.delete(key.length);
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
    return this.long !== null && isLong(key) ? ((this.long.find(key) ?? key) as K) : key;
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
    return super.set(this.long.findOrAdd(key) as K, value);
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
    if (isLong(key)) this.long?.delete(stored as string | StandIn);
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
