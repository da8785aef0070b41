/**
 * The layouts of recently decoded records.
 *
 * A decoded map must have the layout that it would get by setting its keys one by one, which resizes it several times.
 * Most maps are records with the same keys as many others, so they share the nodes of one model.
 */
import { interned, MAX_NAME } from './names.js';
import { Table } from './table.js';
import type { LuaValue } from './values.js';

/** Number of layouts, a power of two; and the most keys of one. */
const LAYOUTS = 64;
const MAX_KEYS = 64;

interface Layout {
  /** In the order of the document. */
  readonly keys: readonly string[];
  /** The value of each key is the index of its pair. */
  readonly model: Table;
}

export class Layouts {
  private readonly known = new Array<Layout | undefined>(LAYOUTS);
  /** For each slot of `known`, the hash of the last record that did not fit. A layout is made when it recurs. */
  private readonly missed = new Array<number>(LAYOUTS).fill(0);

  /** The model of the table with the pairs `items[from, end)`; null if there is none. */
  modelOf(items: readonly LuaValue[], from: number, end: number): Table | null {
    if (end === from || end - from > 2 * MAX_KEYS) return null;
    let hash = 0;
    for (let at = from; at < end; at += 2) {
      const key = items[at];
      const isName = typeof key === 'string' && key.length > 0 && key.length <= MAX_NAME;
      // Other keys take the node of one whose value is nil.
      if (!isName || items[at + 1] === undefined) return null;
      hash = Math.imul(hash + key.length + (key.charCodeAt(key.length - 1) << 8), 0x2c1b3c6d) >> 2;
    }
    const slot = (hash >> 16) & (LAYOUTS - 1);
    const known = this.known[slot];
    if (known !== undefined && hasKeys(known, items, from, end)) return known.model;
    if (this.missed[slot] === hash) {
      this.known[slot] = layoutOf(items.slice(from, end));
      this.missed[slot] = 0;
    } else this.missed[slot] = hash;
    return null;
  }
}

function hasKeys({ keys }: Layout, items: readonly LuaValue[], from: number, end: number): boolean {
  if (2 * keys.length !== end - from) return false;
  for (let i = 0; i < keys.length; i++) if (keys[i] !== items[from + 2 * i]) return false;
  return true;
}

function layoutOf(pairs: readonly LuaValue[]): Layout {
  const keys = pairs.filter((_, at) => at % 2 === 0).map((key) => interned(key as string));
  const model = new Table();
  for (const [pair, key] of keys.entries()) model.set(key, pair);
  return { keys, model };
}
