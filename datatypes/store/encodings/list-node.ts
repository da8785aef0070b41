/**
 * The nodes of a quicklist: their size limit, and the operations on a single one: create, open, split, join, compress.
 *
 * `list-max-listpack-size` limits the size of a node, and of a list that is a single listpack. A positive limit is a
 * number of elements, which may take up to 8 KiB. A negative one stands for a size in bytes: -1 for 4 KiB, -2 for 8
 * KiB, up to -5 for 64 KiB.
 */

import { copyBytes } from '../../../protocol/bytes/byte-views.js';
import { equalBytes } from '../../../protocol/bytes/compare.js';
import { type Arena, BLOCK_HEADER_BYTES, NONE, type Ref } from '../arena.js';
import { Listpack } from './listpack.js';
import { EMPTY_BYTES } from './listpack-format.js';
import { LzfCompressor, lzfDecompress } from './lzf.js';

/** The most bytes of a node whose limit is a number of elements. */
const SAFE_BYTES = 8192;
const CLASS_BYTES = [4096, 8192, 16_384, 32_768, 65_536] as const;
/** Bytes that Valkey adds to an element's length when it estimates the size. */
const ELEMENT_OVERHEAD = 8;
/** Smaller nodes are not compressed, in bytes. */
const COMPRESS_FROM = 48;
/** Compression must save more than this, in bytes. */
const COMPRESS_SAVES = 8;

/** The most bytes that a limit allows, or Infinity if it is a number of elements. */
export function byteLimit(limit: number): number {
  if (limit >= 0) return Number.POSITIVE_INFINITY;
  return CLASS_BYTES[Math.min(-limit, CLASS_BYTES.length) - 1] as number;
}

/** The most elements that a limit allows, or Infinity if it is a size in bytes. */
export function countLimit(limit: number): number {
  return limit >= 0 ? Math.max(limit, 1) : Number.POSITIVE_INFINITY;
}

/** Whether a node of this size would exceed the limit. */
export function exceedsLimit(limit: number, bytes: number, count: number): boolean {
  if (limit < 0) return bytes > byteLimit(limit);
  return bytes > SAFE_BYTES || count > countLimit(limit);
}

/** Whether a node of `bytes` bytes and `count` elements has room for one more, of `length` bytes. */
export function takesOneMore(limit: number, bytes: number, count: number, length: number): boolean {
  return !exceedsLimit(limit, bytes + length + ELEMENT_OVERHEAD, count + 1);
}

/** Whether an element of this length needs a node of its own, without a listpack. */
export function needsPlainNode(limit: number, length: number): boolean {
  return length > (limit < 0 ? byteLimit(limit) : SAFE_BYTES);
}

/** What a list knows of a node. `NodeSequence` copies it from and to the arena. */
export class ListNode {
  /** A listpack, or the bytes of a single element if `isPlain`; compressed if `compressedBytes` is above 0. */
  block: Ref = NONE;
  /** Elements. */
  count = 0;
  /** The size without compression. */
  bytes = 0;
  isPlain = false;
  /** The size after compression, or 0 if the node is not compressed. */
  compressedBytes = 0;
}

/** Creates and changes nodes. All lists that the commands of a keyspace open share one object. */
export class ListNodes {
  /** Elements from this length on get plain nodes, in bytes; 0 applies the lists' limits. Set by tests and DEBUG. */
  plainFrom = 0;
  readonly arena: Arena;
  private readonly listpack: Listpack;
  private readonly otherListpack: Listpack;
  private readonly compressor: () => LzfCompressor;
  private scratch: Uint8Array = new Uint8Array(0);

  /**
   * @param compressor - Returns the compressor. It is called when first needed, as its table is large and few lists
   * need it.
   */
  constructor(arena: Arena, compressor: () => LzfCompressor = lazyCompressor()) {
    this.arena = arena;
    this.listpack = new Listpack(arena);
    this.otherListpack = new Listpack(arena);
    this.compressor = compressor;
  }

  /** Makes a node of a listpack. The node takes over the block. */
  fromListpack(block: Ref): ListNode {
    const { bytes, count } = this.measured(block);
    return this.create(block, count, bytes, false);
  }

  private measured(block: Ref): { bytes: number; count: number } {
    const listpack = this.listpack.open(block);
    return { bytes: listpack.byteLength, count: listpack.count };
  }

  /**
   * Makes a node with a listpack of one element.
   *
   * @param room - The size in bytes to which it can grow in place, for a node that will fill up; or 0.
   */
  packed(bytes: Uint8Array, start: number, end: number, room = 0): ListNode {
    const listpack = this.listpack.create(Math.max(0, room - EMPTY_BYTES - BLOCK_HEADER_BYTES));
    listpack.append(bytes, start, end);
    return this.create(listpack.block, 1, listpack.byteLength, false);
  }

  /** Makes a plain node. */
  plain(bytes: Uint8Array, start: number, end: number): ListNode {
    return this.create(this.stored(bytes, start, end), 1, end - start, true);
  }

  private create(block: Ref, count: number, bytes: number, isPlain: boolean): ListNode {
    const node = new ListNode();
    node.block = block;
    node.count = count;
    node.bytes = bytes;
    node.isPlain = isPlain;
    return node;
  }

  /** Opens the listpack of a node, which must not be compressed. After a change `changed` must be called. */
  open(node: ListNode): Listpack {
    return this.listpack.open(node.block);
  }

  /**
   * Updates a node after its listpack was changed.
   *
   * @param change - The number of elements added, negative if removed.
   */
  changed(node: ListNode, change: number): void {
    node.block = this.listpack.block;
    node.bytes = this.listpack.byteLength;
    node.count += change;
  }

  /** Frees the room that a full node did not need. */
  trim(node: ListNode): void {
    if (node.isPlain || node.compressedBytes > 0) return;
    const listpack = this.listpack.open(node.block);
    listpack.trim();
    node.block = listpack.block;
  }

  /** Replaces the element of a plain node. */
  replacePlain(node: ListNode, bytes: Uint8Array, start: number, end: number): void {
    const block = this.stored(bytes, start, end);
    this.arena.release(node.block);
    node.block = block;
    node.bytes = end - start;
    node.compressedBytes = 0;
  }

  /** Whether a plain node, which must not be compressed, has the element `bytes[start, end)`. */
  isPlainEqual(node: ListNode, bytes: Uint8Array, start: number, end: number): boolean {
    const own = offsetOf(node.block);
    return equalBytes(this.pageOf(node.block), own, own + node.bytes, bytes, start, end);
  }

  /** Keeps the first `count` elements in a node, and moves the others to a new one, which it returns. */
  split(node: ListNode, count: number): ListNode {
    const listpack = this.open(node);
    const { contents } = listpack;
    const others = this.otherListpack.load(contents, 0, contents.length);
    others.remove(others.first(), count);
    const rest = this.create(others.block, node.count - count, others.byteLength, false);
    listpack.remove(listpack.seek(count), rest.count);
    this.changed(node, -rest.count);
    return rest;
  }

  /** Appends the elements of `second` to `first`. */
  join(first: ListNode, second: ListNode): void {
    const listpack = this.open(first);
    listpack.appendAll(this.otherListpack.open(second.block));
    this.changed(first, second.count);
  }

  /** Compresses a node if that saves enough. */
  compress(node: ListNode): void {
    if (node.compressedBytes > 0 || node.bytes < COMPRESS_FROM) return;
    const { bytes } = node;
    if (this.scratch.length < bytes) this.scratch = new Uint8Array(bytes);
    const source = this.pageOf(node.block);
    const start = offsetOf(node.block);
    const packed = this.compressor().compress(source, start, start + bytes, this.scratch, 0, bytes);
    if (packed === 0 || packed + COMPRESS_SAVES >= bytes) return;
    const block = this.stored(this.scratch, 0, packed);
    this.arena.release(node.block);
    node.block = block;
    node.compressedBytes = packed;
  }

  /** Decompresses a node. */
  expand(node: ListNode): void {
    if (node.compressedBytes === 0) return;
    const block = this.expanded(node);
    this.arena.release(node.block);
    node.block = block;
    node.compressedBytes = 0;
  }

  /** Returns a new block with the decompressed contents of a node. The node stays compressed. */
  expanded(node: ListNode): Ref {
    const block = this.arena.allocate(BLOCK_HEADER_BYTES + node.bytes);
    const start = offsetOf(node.block);
    const from = this.arena.views[node.block >>> 16]!;
    const into = this.arena.views[block >>> 16]!;
    const stop = start + node.compressedBytes;
    if (!lzfDecompress(from, start, stop, into, offsetOf(block), node.bytes)) {
      throw new Error('Cannot read a node of a list: its compressed bytes are damaged');
    }
    return block;
  }

  /** The node's contents as they are stored, maybe compressed. Not copied: valid until the next change. */
  contentsOf(node: ListNode): Uint8Array {
    const start = offsetOf(node.block);
    return this.pageOf(node.block).subarray(start, start + (node.compressedBytes || node.bytes));
  }

  private stored(bytes: Uint8Array, start: number, end: number): Ref {
    const block = this.arena.allocate(BLOCK_HEADER_BYTES + end - start);
    copyBytes(bytes, start, end, this.pageOf(block), offsetOf(block));
    return block;
  }

  /** The page of a block, whose contents begin there at `offsetOf(block)`. */
  pageOf(block: Ref): Uint8Array {
    return this.arena.bytes[block >>> 16]!;
  }
}

/** The offset of a block's contents in its page. */
export function offsetOf(block: Ref): number {
  return ((block & 0xffff) << 4) + BLOCK_HEADER_BYTES;
}

function lazyCompressor(): () => LzfCompressor {
  let made: LzfCompressor | null = null;
  return () => {
    made ??= new LzfCompressor();
    return made;
  };
}
