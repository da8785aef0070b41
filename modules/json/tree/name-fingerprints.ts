/**
 * Detects a repeated name in an object while it is being parsed, without keeping the names.
 *
 * It is a set of 53-bit fingerprints. They are spread over many hash tables, so that growing one takes little time.
 */
import type { HashFunction } from '../../../datatypes/store/hash-function.js';
import { nameHash, nodeEnd } from './nodes.js';

const TABLE_BITS = 8;
const FIRST_SLOTS = 8;
const MAX_FILL = 0.8;

interface Table {
  /** 0 is a free slot. */
  slots: Float64Array;
  count: number;
}

export class NameFingerprints {
  /** False if all names so far are different. It is very rarely true if they are. */
  mayRepeat = false;
  private readonly tables: Table[] = [];
  private readonly hash: HashFunction;

  constructor(hash: HashFunction) {
    this.hash = hash;
  }

  /** Adds the name whose node is at `bytes[at]`. */
  add(bytes: Uint8Array, at: number): void {
    const hash = this.hash.hash(bytes, at, nodeEnd(bytes, at));
    const index = hash >>> (32 - TABLE_BITS);
    this.tables[index] ??= { slots: new Float64Array(FIRST_SLOTS), count: 0 };
    const table = this.tables[index];
    if (++table.count > table.slots.length * MAX_FILL) {
      const old = table.slots;
      table.slots = new Float64Array(2 * old.length);
      for (const fingerprint of old) if (fingerprint !== 0) insert(table.slots, fingerprint);
    }
    const fingerprint = (nameHash(bytes, at) >>> 11) * 2 ** 32 + hash + 1;
    if (!insert(table.slots, fingerprint)) this.mayRepeat = true;
  }
}

/** Returns false if the table already has the fingerprint. */
function insert(slots: Float64Array, fingerprint: number): boolean {
  const mask = slots.length - 1;
  let slot = fingerprint & mask;
  for (; slots[slot] !== 0; slot = (slot + 1) & mask) if (slots[slot] === fingerprint) return false;
  slots[slot] = fingerprint;
  return true;
}
