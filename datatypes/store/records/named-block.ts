/** Shows blocks of the arena that begin with some words, and end with the length of a name and the name itself. */

import { copyBytes } from '../../../protocol/bytes/byte-views.js';
import { type Arena, NONE, type Ref } from '../arena.js';
import type { KeyLayout } from '../dict.js';

/** Where a block has its name whose length is in word `lengthWord`. */
export function nameLayout(lengthWord: number): KeyLayout {
  return { keyOffset: (lengthWord + 1) * 4, lengthWord };
}

export abstract class NamedBlock {
  block: Ref = NONE;
  protected readonly arena: Arena;
  /** The page that the block is in, and the index of the block's first word. */
  protected words: Int32Array = new Int32Array(0);
  protected at = 0;
  private readonly layout: KeyLayout;

  constructor(arena: Arena, layout: KeyLayout) {
    this.arena = arena;
    this.layout = layout;
  }

  open(block: Ref): this {
    this.block = block;
    this.words = this.arena.words[block >>> 16]!;
    this.at = (block & 0xffff) << 2;
    return this;
  }

  /** Turns to a new block with this name. All words before the name are 0. */
  create(bytes: Uint8Array, start: number, end: number): this {
    const { keyOffset, lengthWord } = this.layout;
    this.open(this.arena.allocate(keyOffset + end - start));
    this.words.fill(0, this.at + 1, this.at + lengthWord);
    this.words[this.at + lengthWord] = end - start;
    const page = this.arena.bytes[this.block >>> 16]!;
    copyBytes(bytes, start, end, page, (this.at << 2) + keyOffset);
    return this;
  }

  /** The name's bytes in the arena: valid until the block is freed or moved. */
  get name(): Uint8Array {
    const { keyOffset, lengthWord } = this.layout;
    const start = (this.at << 2) + keyOffset;
    const page = this.arena.bytes[this.block >>> 16]!;
    return page.subarray(start, start + this.words[this.at + lengthWord]!);
  }
}
