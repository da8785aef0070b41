/**
 * Finds the most frequent keys in a stream of them, in constant memory: a count-min sketch estimates how often each key
 * has come, and the keys with the highest estimates are kept beside it.
 *
 * Source: Cormode, Muthukrishnan, "An Improved Data Stream Summary: The Count-Min Sketch and its Applications" (2005),
 * with the conservative update of Estan and Varghese (2002).
 */
import murmur from 'murmurhash3js-revisited';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import { TextMap } from '../../protocol/bytes/text-map.js';

const COLUMN_BITS = 11;
/** One hash gives the column in each row, by multiply-shift with these odd numbers. */
const ROW_FACTORS = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f];

// The package would otherwise check each byte of each key for being a byte.
murmur.inputValidation = false;

export interface KeyCount {
  /** One character per byte. */
  readonly key: string;
  readonly db: number;
  count: number;
}

export class KeySketch {
  private readonly capacity: number;
  private readonly seed: number;
  private readonly counters = new Uint32Array(ROW_FACTORS.length << COLUMN_BITS);
  /** The candidates, by database and key: keys with equal hashes stay apart. */
  private readonly top = new TextMap<string, KeyCount>();
  /** No candidate has a lower count than this, once there are `capacity` of them. */
  private floor = 0;

  constructor(capacity: number, seed: number) {
    this.capacity = capacity;
    this.seed = seed;
  }

  add(db: number, bytes: Uint8Array): void {
    const estimate = this.raise(murmur.x86.hash32(bytes, this.seed ^ db));
    const key = toLatin1(bytes, 0, bytes.length);
    const name = `${db} ${key}`;
    const candidate = this.top.get(name);
    if (candidate !== undefined) candidate.count++;
    else if (this.makeRoom(estimate)) this.top.set(name, { key, db, count: estimate });
  }

  /** The candidates, the most frequent first. */
  ranking(): KeyCount[] {
    return [...this.top.values()].sort((a, b) => b.count - a.count);
  }

  /** Forgets the keys of some databases. Candidates of the others keep their counts. */
  forget(databases: ReadonlySet<number>): void {
    for (const [name, { db }] of this.top) if (databases.has(db)) this.top.delete(name);
    this.counters.fill(0);
    this.floor = 0;
  }

  /** Counts a key, and returns its estimate. Only its lowest counters rise: the others hold other keys too. */
  private raise(hash: number): number {
    const { counters } = this;
    let estimate = Infinity;
    for (let row = 0; row < ROW_FACTORS.length; row++) {
      estimate = Math.min(estimate, (counters[cellOf(hash, row)] as number) + 1);
    }
    for (let row = 0; row < ROW_FACTORS.length; row++) {
      const cell = cellOf(hash, row);
      counters[cell] = Math.max(counters[cell] as number, estimate);
    }
    return estimate;
  }

  /** Whether a key with this estimate becomes a candidate. The least frequent one then leaves, if need be. */
  private makeRoom(estimate: number): boolean {
    if (this.top.size < this.capacity) return true;
    if (estimate <= this.floor) return false;
    let rarest = '';
    this.floor = Infinity;
    for (const [name, { count }] of this.top) {
      if (count >= this.floor) continue;
      rarest = name;
      this.floor = count;
    }
    return estimate > this.floor && this.top.delete(rarest);
  }
}

function cellOf(hash: number, row: number): number {
  const column = Math.imul(hash, ROW_FACTORS[row] as number) >>> (32 - COLUMN_BITS);
  return (row << COLUMN_BITS) | column;
}
