/** Finds the indexes that cover a key, with one lookup per distinct prefix length instead of one test per index. */

import { NameMap } from '../../../protocol/bytes/name-map.js';
import type { Schema } from './schema.js';

export interface Prefixed {
  readonly schema: Pick<Schema, 'prefixes'>;
}

export class PrefixTable<Index extends Prefixed> {
  private readonly byPrefix = new NameMap<string, Index[]>();
  /** The number of prefixes of each length. */
  private readonly lengths = new Map<number, number>();

  add(index: Index): void {
    for (const prefix of index.schema.prefixes) {
      const indexes = this.byPrefix.get(prefix);
      if (indexes === undefined) this.byPrefix.set(prefix, [index]);
      else indexes.push(index);
      this.countLength(prefix, 1);
    }
  }

  remove(index: Index): void {
    for (const prefix of index.schema.prefixes) {
      const indexes = this.byPrefix.get(prefix) as Index[];
      indexes.splice(indexes.lastIndexOf(index), 1);
      if (indexes.length === 0) this.byPrefix.delete(prefix);
      this.countLength(prefix, -1);
    }
  }

  covering(key: string): Set<Index> {
    const found = new Set<Index>();
    for (const length of this.lengths.keys()) {
      for (const index of this.byPrefix.get(key.slice(0, length)) ?? []) found.add(index);
    }
    return found;
  }

  private countLength({ length }: string, change: number): void {
    const count = (this.lengths.get(length) ?? 0) + change;
    if (count === 0) this.lengths.delete(length);
    else this.lengths.set(length, count);
  }
}
