/**
 * A map whose keys are bytes: a lookup makes no string of them.
 *
 * Keys of equal hash form a chain, usually of a few. When keys are chosen to collide, those beyond the longest chain
 * go into a map by text, so that lookups stay fast.
 */
import { toLatin1 } from './bytes.js';
import { equalBytes } from './compare.js';
import { NameMap } from './name-map.js';

/** Hashes `bytes[start, end)`. For keys that clients choose, it must use a secret seed. */
export type BytesHash = (bytes: Uint8Array, start: number, end: number) => number;

interface Node<T> {
  readonly key: Uint8Array;
  readonly value: T;
  /** The next key with the same hash. */
  next: Node<T> | null;
}

const MAX_CHAIN = 8;

/** The methods take the key's hash as an optional argument, for callers that already have it. */
export class BytesMap<T extends object | number> {
  private readonly hash: BytesHash;
  private readonly chains = new NameMap<number, Node<T>>();
  /** Values of keys whose chain was full, by the key's text with one character per byte. */
  private readonly overflow = new NameMap<string, T>();
  private count = 0;

  constructor(hash: BytesHash) {
    this.hash = hash;
  }

  get size(): number {
    return this.count;
  }

  /** The value for the key `bytes[start, end)`. */
  get(
    bytes: Uint8Array,
    start = 0,
    end = bytes.length,
    hash = this.count === 0 ? 0 : this.hash(bytes, start, end),
  ): T | undefined {
    if (this.count === 0) return undefined;
    let node = this.chains.get(hash) ?? null;
    while (node !== null && !equalBytes(node.key, 0, node.key.length, bytes, start, end)) {
      node = node.next;
    }
    if (node !== null || this.overflow.size === 0) return node?.value;
    return this.overflow.get(toLatin1(bytes, start, end));
  }

  /** Adds a key that is not in the map. The bytes must not change afterwards. */
  add(key: Uint8Array, value: T, hash = this.hash(key, 0, key.length)): void {
    const first = this.chains.get(hash) ?? null;
    if (lengthOf(first) < MAX_CHAIN) this.chains.set(hash, { key, value, next: first });
    else this.overflow.set(toLatin1(key, 0, key.length), value);
    this.count++;
  }

  /** Removes a key, if it is in the map. */
  delete(key: Uint8Array, hash = this.hash(key, 0, key.length)): void {
    let before: Node<T> | null = null;
    let node = this.chains.get(hash) ?? null;
    while (node !== null && !equalBytes(node.key, 0, node.key.length, key, 0, key.length)) {
      before = node;
      node = node.next;
    }
    if (node === null) {
      if (this.overflow.size > 0 && this.overflow.delete(toLatin1(key, 0, key.length)))
        this.count--;
      return;
    }
    this.count--;
    if (before !== null) before.next = node.next;
    else if (node.next !== null) this.chains.set(hash, node.next);
    else this.chains.delete(hash);
  }

  clear(): void {
    this.chains.clear();
    this.overflow.clear();
    this.count = 0;
  }

  /** All values, in no particular order. */
  *values(): Generator<T> {
    for (const first of this.chains.values()) {
      for (let node: Node<T> | null = first; node !== null; node = node.next) yield node.value;
    }
    yield* this.overflow.values();
  }
}

function lengthOf<T>(chain: Node<T> | null): number {
  let length = 0;
  for (let node = chain; node !== null; node = node.next) length++;
  return length;
}
