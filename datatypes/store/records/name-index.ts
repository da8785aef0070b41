/**
 * Blocks of the arena that have a name, sorted by it, byte by byte: a stream's groups, a group's consumers, the
 * paths of a path hash.
 *
 * Except for `shareAll`, the index does not retain or release them.
 */

import { copied } from '../../../protocol/bytes/byte-views.js';
import { compareBytes } from '../../../protocol/bytes/compare.js';
import { type Arena, NONE, type Ref } from '../arena.js';
import type { KeyLayout } from '../dict.js';
import { RecordList, RecordPlace } from './record-list.js';

export class NameIndex extends RecordList {
  private readonly layout: KeyLayout;
  private readonly place = new RecordPlace();
  /** The name that `search` looks for: `sought[start, end)`. */
  private sought: Uint8Array = new Uint8Array(0);
  private start = 0;
  private end = 0;

  /** @param layout - Where each block has its name. */
  constructor(arena: Arena, layout: KeyLayout) {
    super(arena, 1);
    this.layout = layout;
  }

  protected compareAt(words: Int32Array, at: number): number {
    const block = words[at]! >>> 0;
    const from = this.startOf(block);
    const name = this.arena.bytes[block >>> 16]!;
    const { sought, start, end } = this;
    return compareBytes(name, from, from + this.lengthOf(block), sought, start, end);
  }

  /** The block with this name, or NONE. */
  find(bytes: Uint8Array, start: number, end: number): Ref {
    return this.seek(bytes, start, end) ? this.blockAt(this.place) : NONE;
  }

  /** Adds a block whose name is new. */
  add(block: Ref): void {
    this.seekNameOf(block);
    this.insertAt(this.place);
    this.replaceAt(this.place, block);
  }

  remove(block: Ref): void {
    if (this.seekNameOf(block)) this.removeAt(this.place);
  }

  /** Sets `place` to the first block whose name is not before `name`. True if it is that name. */
  seekName(name: Uint8Array, place: RecordPlace): boolean {
    return this.seek(name, 0, name.length, place);
  }

  /** Adds all blocks of `source` to this index, which must be empty. Each gets one more owner. */
  shareAll(source: NameIndex): void {
    this.copyChunks(source, 0);
  }

  /** The block with the greatest name, or NONE. */
  get last(): Ref {
    return this.toLast(this.place) ? this.blockAt(this.place) : NONE;
  }

  /** A copy of a block's name. */
  nameOf(block: Ref): Uint8Array {
    const start = this.startOf(block);
    return copied(this.arena.bytes[block >>> 16]!, start, start + this.lengthOf(block));
  }

  /** All blocks in the order of their names. The index must not change meanwhile. */
  *[Symbol.iterator](): Generator<Ref, void> {
    const place = new RecordPlace();
    for (let more = this.toFirst(place); more; more = this.next(place)) yield this.blockAt(place);
  }

  /**
   * Moves the index and its blocks off pages that are being emptied, some at each step. The index may change between
   * steps.
   *
   * @param onMove - Called with the old and the new place of a block.
   * @param relocateParts - Moves what a block refers to. It is not continued when the block is no longer in the index.
   */
  *relocate(
    onMove: (block: Ref, next: Ref) => void,
    relocateParts: (block: Ref) => Iterator<void>,
  ): Generator<void> {
    const { arena, place } = this;
    for (const _ of this.relocateChunks()) yield;
    let more = this.toFirst(place);
    while (more) {
      const block = this.blockAt(place);
      const next = arena.relocate(block);
      if (next !== block) {
        this.replaceAt(place, next);
        onMove(block, next);
        arena.release(block);
      }
      const name = this.nameOf(next);
      const parts = relocateParts(next);
      do yield;
      while (this.find(name, 0, name.length) === next && parts.next().done === false);
      more = this.seek(name, 0, name.length) ? this.next(place) : this.isAt(place);
    }
  }

  private seek(bytes: Uint8Array, start: number, end: number, place = this.place): boolean {
    this.sought = bytes;
    this.start = start;
    this.end = end;
    return this.search(place);
  }

  private seekNameOf(block: Ref): boolean {
    const start = this.startOf(block);
    return this.seek(this.arena.bytes[block >>> 16]!, start, start + this.lengthOf(block));
  }

  blockAt(place: RecordPlace): Ref {
    return this.arena.words[place.chunk >>> 16]![this.wordAt(place)]! >>> 0;
  }

  /** Sets the block at `place` to one of the same name. */
  replaceAt(place: RecordPlace, block: Ref): void {
    this.arena.words[place.chunk >>> 16]![this.wordAt(place)] = block;
  }

  private startOf(block: Ref): number {
    return ((block & 0xffff) << 4) + this.layout.keyOffset;
  }

  private lengthOf(block: Ref): number {
    return this.arena.words[block >>> 16]![((block & 0xffff) << 2) + this.layout.lengthWord]!;
  }
}
