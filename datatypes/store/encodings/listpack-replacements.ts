/** Replaces several elements of a listpack together, so that each of the others moves at most once. */
import type { Listpack } from './listpack.js';

/** The string `bytes[start, end)` is to replace the element at `p`, which ends at `behind`. */
interface Replacement {
  readonly p: number;
  readonly behind: number;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly growth: number;
}

export class Replacements {
  private readonly listpack: Listpack;
  /** In the order of their positions. */
  private pending: Replacement[] = [];

  constructor(listpack: Listpack) {
    this.listpack = listpack;
  }

  /** Until `apply`, positions stay valid, the element may keep its old value, and the string must not change. */
  add(p: number, bytes: Uint8Array, start: number, end: number): void {
    const { listpack, pending } = this;
    const size = listpack.sizeOf(p);
    const growth = listpack.sizeFor(bytes, start, end) - size;
    if (growth === 0 && pending.length === 0) {
      listpack.replace(p, bytes, start, end);
      return;
    }
    const replacement = { p, behind: p + size, bytes, start, end, growth };
    let i = pending.length;
    while (i > 0 && pending[i - 1]!.p >= p) i--;
    if (i === pending.length) pending.push(replacement);
    else pending.splice(i, pending[i]!.p === p ? 1 : 0, replacement);
  }

  apply(): void {
    const { listpack, pending } = this;
    if (pending.length === 0) return;
    this.pending = [];
    let by = 0;
    for (const { growth } of pending) by += growth;
    const stop = listpack.beginEdit(Math.max(0, by));
    const nextStop = stop + by;
    // What moves towards the end goes first, from the last on. So nothing overwrites what has yet to move.
    for (let i = pending.length - 1; i >= 0; by -= pending[i--]!.growth)
      if (by > 0) listpack.shift(pending[i]!.behind, pending[i + 1]?.p ?? stop, by);
    for (let i = 0; i < pending.length; i++) {
      const { behind, bytes, end, growth, p, start } = pending[i]!;
      if (by + growth < 0) listpack.shift(behind, pending[i + 1]?.p ?? stop, by + growth);
      listpack.write(p + by, bytes, start, end);
      by += growth;
    }
    listpack.endEdit(nextStop, 0);
  }
}
