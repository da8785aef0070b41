/** Finds the indexes that cover a key, with one lookup per distinct prefix length instead of one test per index. */

import { latin1 } from '../../../protocol/bytes/bytes.js';
import { NameMap } from '../../../protocol/bytes/name-map.js';
import type { Schema } from './schema.js';

export interface Prefixed {
  readonly schema: Pick<Schema, 'prefixes'>;
}

export class PrefixTable<Index extends Prefixed> {
  private readonly byPrefix = new NameMap<string, Index[]>();
  /** The number of prefixes of each length, and with each fingerprint. */
  private readonly lengths = new Map<number, number>();
  private readonly fingerprints = new Map<number, number>();

  add(index: Index): void {
    for (const prefix of index.schema.prefixes) {
      const indexes = this.byPrefix.get(prefix);
      if (indexes === undefined) this.byPrefix.set(prefix, [index]);
      else indexes.push(index);
      this.count(prefix, 1);
    }
  }

  remove(index: Index): void {
    for (const prefix of index.schema.prefixes) {
      const indexes = this.byPrefix.get(prefix) as Index[];
      indexes.splice(indexes.lastIndexOf(index), 1);
      if (indexes.length === 0) this.byPrefix.delete(prefix);
      this.count(prefix, -1);
    }
  }

  covering(key: string): Set<Index> {
    const found = new Set<Index>();
    for (const length of this.lengths.keys()) {
      for (const index of this.byPrefix.get(key.slice(0, length)) ?? []) found.add(index);
    }
    return found;
  }

  /** False if `covering` would find nothing. Every write asks this, so it allocates nothing. */
  mayCover(key: Uint8Array): boolean {
    for (const length of this.lengths.keys())
      if (length <= key.length && this.fingerprints.has(fingerprintOf(key, length))) return true;
    return false;
  }

  private count(prefix: string, change: number): void {
    addTo(this.lengths, prefix.length, change);
    addTo(this.fingerprints, fingerprintOf(latin1(prefix), prefix.length), change);
  }
}

function addTo(counts: Map<number, number>, key: number, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

/** A small integer for the first bytes of a key. A collision costs only time. */
function fingerprintOf(key: Uint8Array, length: number): number {
  let sum = length;
  for (let i = 0; i < length; i++) sum = (Math.imul(sum, 31) + (key[i] as number)) | 0;
  return sum >> 1;
}
