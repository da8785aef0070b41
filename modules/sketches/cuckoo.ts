/**
 * A cuckoo filter: tables of buckets with fingerprints of one byte, in which 0 is a free slot. Each block is a table.
 *
 * An item has two buckets in a table, and each follows from the other and the fingerprint, so a fingerprint can be moved
 * without its item. When that frees no slot, a table is added. The sizes are powers of two, so items that are confused in
 * one table are confused in all older ones. That is why a deletion, which begins with the newest, loses no other item.
 *
 * Source: Fan, Andersen, Kaminsky, Mitzenmacher, "Cuckoo Filter: Practically Better Than Bloom" (2014).
 */
import { BlockValue, blockType, type Keyspace } from '../module.js';
import { type ItemHash, isWhole, mix } from './numbers.js';

const Field = { bucketSize: 0, maxIterations: 1, expansion: 2, items: 3, deletions: 4 } as const;
const FREE = 0;

export const CUCKOO_LIMITS = { bucketSize: 255, maxIterations: 65_535, expansion: 32_768 } as const;

export interface CuckooOptions {
  capacity: number;
  bucketSize: number;
  maxIterations: number;
  /** By which factor each further table is larger; 0 for no further ones. */
  expansion: number;
}

function powerOfTwoFrom(least: number): number {
  let power = 1;
  while (power < least) power *= 2;
  return power;
}

export function firstTableBytes({ bucketSize, capacity }: CuckooOptions): number {
  return bucketSize * powerOfTwoFrom(Math.floor(capacity / bucketSize));
}

const fingerprintOf = ({ fingerprint }: ItemHash) => 1 + (fingerprint % 255);
/** Never the same bucket, or an item would be counted twice. */
const otherBucket = (bucket: number, fingerprint: number) => bucket ^ (mix(fingerprint) | 1);

export class CuckooFilter extends BlockValue {
  constructor(keyspace: Keyspace) {
    super(keyspace, 5);
  }

  begin(options: CuckooOptions): void {
    this.setNumber(Field.bucketSize, options.bucketSize);
    this.setNumber(Field.maxIterations, options.maxIterations);
    this.setNumber(Field.expansion, options.expansion && powerOfTwoFrom(options.expansion));
    this.insert(0, firstTableBytes(options));
  }

  get(field: keyof typeof Field): number {
    return this.number(Field[field]);
  }

  get tableBytes(): number {
    let bytes = 0;
    for (let table = 0; table < this.blockCount; table++) bytes += this.lengthOf(table);
    return bytes;
  }

  count(item: ItemHash): number {
    let count = 0;
    this.find(item, fingerprintOf(item), () => {
      count++;
      return false;
    });
    return count;
  }

  has(item: ItemHash): boolean {
    return this.find(item, fingerprintOf(item), () => true);
  }

  /** Returns false, with nothing changed, if the item needs a table beyond the limits. */
  add(item: ItemHash, maxTables: number, maxBytes: number): boolean {
    while (!this.exchange(item, FREE, fingerprintOf(item)) && !this.displace(item)) {
      const bytes = this.lengthOf(this.blockCount - 1) * this.get('expansion');
      if (bytes === 0 || this.blockCount >= maxTables || this.tableBytes + bytes > maxBytes)
        return false;
      this.insert(this.blockCount, bytes);
    }
    this.setNumber(Field.items, this.get('items') + 1);
    return true;
  }

  delete(item: ItemHash): boolean {
    if (!this.exchange(item, fingerprintOf(item), FREE)) return false;
    this.setNumber(Field.items, this.get('items') - 1);
    this.setNumber(Field.deletions, Math.min(this.get('deletions') + 1, Number.MAX_SAFE_INTEGER));
    return true;
  }

  isValid(): boolean {
    const [bucketSize, expansion] = [this.get('bucketSize'), this.get('expansion')];
    const buckets = this.lengthOf(0) / bucketSize;
    let items = 0;
    for (let table = 0; table < this.blockCount; table++) {
      const slots = this.read(table, Uint8Array);
      if (table > 0 && (expansion === 0 || slots.length !== this.lengthOf(table - 1) * expansion))
        return false;
      for (let i = 0; i < slots.length; i++) if (slots[i] !== FREE) items++;
    }
    return (
      isWhole(bucketSize, 1, CUCKOO_LIMITS.bucketSize) &&
      isWhole(this.get('maxIterations'), 1, CUCKOO_LIMITS.maxIterations) &&
      isWhole(expansion, 0, CUCKOO_LIMITS.expansion) &&
      isWhole(this.get('deletions'), 0) &&
      isWhole(buckets, 2) &&
      [buckets, expansion].every((power) => (power & (power - 1)) === 0) &&
      items === this.get('items')
    );
  }

  /** Visits the item's slots that hold `wanted`, from the newest table on, until `visit` returns true. */
  private find(
    item: ItemHash,
    wanted: number,
    visit: (table: number, slot: number) => boolean,
  ): boolean {
    const size = this.get('bucketSize');
    const buckets = [item.place, otherBucket(item.place, fingerprintOf(item))];
    for (let table = this.blockCount - 1; table >= 0; table--) {
      const slots = this.read(table, Uint8Array);
      for (const bucket of buckets) {
        const start = (bucket & (slots.length / size - 1)) * size;
        for (let slot = start; slot < start + size; slot++) {
          if (slots[slot] === wanted && visit(table, slot)) return true;
        }
      }
    }
    return false;
  }

  private exchange(item: ItemHash, old: number, next: number): boolean {
    return this.find(item, old, (table, slot) => {
      this.write(table, Uint8Array)[slot] = next;
      return true;
    });
  }

  /** Makes room in the newest table by a random walk, which the item's hash steers. A walk that fails is undone. */
  private displace(item: ItemHash): boolean {
    const [slots, size] = [this.write(this.blockCount - 1, Uint8Array), this.get('bucketSize')];
    const mask = slots.length / size - 1;
    let [bucket, carried] = [item.place & mask, fingerprintOf(item)];
    const swap = (slot: number) => {
      [slots[slot], carried] = [carried, slots[slot] as number];
    };
    const path: number[] = [];
    for (let left = this.get('maxIterations'); left > 0; left--) {
      const victim = bucket * size + (mix(item.fingerprint + left) % size);
      path.push(victim);
      swap(victim);
      bucket = otherBucket(bucket, carried) & mask;
      for (let slot = bucket * size; slot < (bucket + 1) * size; slot++) {
        if (slots[slot] !== FREE) continue;
        swap(slot);
        return true;
      }
    }
    for (const slot of path.reverse()) swap(slot);
    return false;
  }
}

export const CUCKOO_TYPE = blockType('cf-filter', 1, CuckooFilter);
