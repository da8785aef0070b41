/**
 * A position in a list, of either encoding, which can move in both directions.
 *
 * It is valid until the list changes. `close` must be called at the end: it releases the copy that the cursor makes of
 * a compressed node to read it.
 */
import { copied, NO_BYTES } from '../../../protocol/bytes/byte-views.js';
import { Needle } from '../../../protocol/bytes/compare.js';
import { Int64 } from '../../../protocol/bytes/int64-text.js';
import { NONE, type Ref } from '../arena.js';
import { ListNode, type ListNodes, offsetOf } from './list-node.js';
import { Listpack } from './listpack.js';
import type { Quicklist } from './quicklist.js';

export class ListCursor {
  /** Elements of the list. */
  length = 0;
  /** The index of the node, and of the element in it. */
  place = 0;
  offset = 0;
  /** The element's position in its listpack. */
  position = 0;

  /** The result of `read`: `source[start, end)`, in the arena's block `block` or in none. Valid until the next call. */
  source: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  block: Ref = NONE;

  /** The listpack of the element. */
  readonly listpack: Listpack;
  private readonly nodes: ListNodes;
  private list: Quicklist | null = null;
  /** The node of the element. Stands for a listpack that is the whole list, too. */
  private readonly node = new ListNode();
  /** The node's block, or an expanded copy if that is compressed. */
  private readable: Ref = NONE;

  private target = new Needle(NO_BYTES, 0, 0);
  private readonly targetInteger = new Int64();
  private isTargetInteger = false;

  constructor(nodes: ListNodes) {
    this.nodes = nodes;
    this.listpack = new Listpack(nodes.arena);
  }

  /** Opens the list that is all in `listpack`, which must point at it. */
  openListpack(): this {
    const { listpack, node } = this;
    this.list = null;
    node.block = listpack.block;
    node.count = listpack.count;
    node.isPlain = false;
    node.compressedBytes = 0;
    this.length = node.count;
    return this;
  }

  /** @param list - Must not turn to another list, or change, while the cursor is open. */
  openQuicklist(list: Quicklist): this {
    this.list = list;
    this.length = list.length;
    return this;
  }

  close(): void {
    if (this.readable !== NONE && this.readable !== this.node.block) {
      this.nodes.arena.release(this.readable);
    }
    this.readable = NONE;
  }

  /** Moves to element `index`. False when there is none. */
  moveTo(index: number): boolean {
    if (index < 0 || index >= this.length) return false;
    if (this.list === null) this.seek(index);
    else {
      const { place, offset } = this.list.locate(index);
      this.enterNode(this.list, place, offset);
    }
    return true;
  }

  /** Moves to the first or last element of a list that has any. */
  moveToEnd(atHead: boolean): void {
    const { list } = this;
    if (list === null) this.seek(atHead ? 0 : this.length - 1);
    else if (atHead) this.enterNode(list, 0, 0);
    else this.enterNode(list, list.size - 1, -1);
  }

  /** Moves to the next or previous element. False when there is none. */
  step(back: boolean): boolean {
    return back ? this.previous() : this.next();
  }

  next(): boolean {
    if (this.offset + 1 < this.node.count) {
      this.offset++;
      this.position = this.listpack.next(this.position);
      return true;
    }
    return this.nextNode();
  }

  /** How many elements `listpack` has from `position` on; 0 for a plain node. */
  get packedLeft(): number {
    return this.node.isPlain ? 0 : this.node.count - this.offset;
  }

  /** Moves to the first element of the next node. False when there is none. */
  nextNode(): boolean {
    if (this.list === null || this.place + 1 >= this.list.size) return false;
    this.enterNode(this.list, this.place + 1, 0);
    return true;
  }

  previous(): boolean {
    if (this.offset > 0) {
      this.offset--;
      this.position = this.listpack.previous(this.position);
      return true;
    }
    if (this.list === null || this.place === 0) return false;
    this.enterNode(this.list, this.place - 1, -1);
    return true;
  }

  /** @param offset - Of the element in the node; -1 for the last. */
  private enterNode(list: Quicklist, place: number, offset: number): void {
    this.close();
    list.readNode(place, this.node);
    const { node } = this;
    this.place = place;
    this.readable = node.compressedBytes > 0 ? this.nodes.expanded(node) : node.block;
    if (!node.isPlain) this.listpack.open(this.readable);
    this.seek(offset < 0 ? node.count - 1 : offset);
  }

  private seek(offset: number): void {
    this.offset = offset;
    if (!this.node.isPlain) this.position = this.listpack.seek(offset);
  }

  read(): void {
    const { node, listpack } = this;
    if (node.isPlain) {
      this.block = this.readable;
      this.source = this.nodes.arena.bytes[this.block >>> 16]!;
      this.start = offsetOf(this.block);
      this.end = this.start + node.bytes;
      return;
    }
    listpack.readText(this.position);
    this.source = listpack.source;
    this.start = listpack.start;
    this.end = listpack.end;
    this.block = listpack.isInteger ? NONE : listpack.block;
  }

  /** A copy of the element. */
  copy(): Uint8Array {
    this.read();
    return copied(this.source, this.start, this.end);
  }

  /** Sets the element that `matches` compares with. */
  setTarget(bytes: Uint8Array, start: number, end: number): void {
    this.target = new Needle(bytes, start, end);
    this.isTargetInteger = this.targetInteger.parse(bytes, start, end);
  }

  /**
   * Moves to the nearest element that equals that of `setTarget`: this one, or one of the next in this direction.
   *
   * @param most - Elements to look at.
   * @returns How many were passed; -1 when none is equal.
   */
  findMatch(back: boolean, most: number): number {
    for (let passed = 0; ; passed++) {
      if (!back) passed += this.passUnequal();
      if (passed >= most) return -1;
      if (this.matches()) return passed;
      if (!this.step(back)) return -1;
    }
  }

  /** Moves on to the first equal element of this node, or to its last element. Returns how many were passed. */
  private passUnequal(): number {
    const { listpack, node, offset, target } = this;
    if (node.isPlain) return 0;
    const found = listpack.find(this.position, target.bytes, target.start, target.end, 0);
    if (found === 0) {
      this.offset = node.count - 1;
      this.position = listpack.last();
    }
    for (; found !== 0 && this.position !== found; this.offset++) {
      this.position = listpack.next(this.position);
    }
    return this.offset - offset;
  }

  /** Whether the element equals that of `setTarget`. */
  private matches(): boolean {
    const { listpack, position, target } = this;
    if (this.node.isPlain) {
      this.read();
      return target.equals(this.source, this.start, this.end);
    }
    return listpack.matches(position, target, this.isTargetInteger ? this.targetInteger : null);
  }
}
