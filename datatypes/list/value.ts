/**
 * Lists as commands see them: a listpack while they are small, a quicklist when they are large.
 *
 * A list becomes a quicklist before it would exceed `list-max-listpack-size`. It becomes a listpack again when elements
 * are removed and its only node is left with at most half of that size.
 */

import type { Call } from '../command/call.js';
import { EventClass } from '../command/call.js';
import type { Database } from '../keyspace/database.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { NONE, type Ref } from '../store/arena.js';
import { GUARANTEED_BYTES } from '../store/arena-memory.js';
import { filled } from '../store/collection.js';
import { ListCursor } from '../store/encodings/list-cursor.js';
import {
  byteLimit,
  countLimit,
  exceedsLimit,
  type ListNode,
  ListNodes,
} from '../store/encodings/list-node.js';
import { Listpack } from '../store/encodings/listpack.js';
import { textBytes } from '../store/encodings/listpack-format.js';
import { LzfCompressor } from '../store/encodings/lzf.js';
import { Quicklist } from '../store/encodings/quicklist.js';
import type { Entries } from '../store/entries.js';
import { Encoding, Type } from '../store/entry.js';

/** A list's end. */
export const End = { head: 0, tail: 1 } as const;
export type End = (typeof End)[keyof typeof End];

export class Lists {
  readonly nodes: ListNodes;
  private readonly keyspace: Keyspace;
  private readonly entries: Entries;
  private readonly listpack: Listpack;
  private readonly cursor: ListCursor;
  /** Shows the quicklist that is being worked on. */
  private readonly quicklist: Quicklist;
  /** Shows that of the cursor. */
  private readonly cursorList: Quicklist;

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
    this.entries = keyspace.entries;
    this.listpack = new Listpack(keyspace.arena);
    this.nodes = new ListNodes(keyspace.arena, () => keyspace.singleton(LzfCompressor));
    this.cursor = new ListCursor(this.nodes);
    this.quicklist = new Quicklist(keyspace, this.nodes);
    this.cursorList = keyspace.collections.viewer(Type.list, Quicklist);
  }

  /** The quicklist of `ref`, valid until the next call of any method; null when the list is a listpack. */
  large(ref: Ref): Quicklist | null {
    if (this.entries.encoding(ref) === Encoding.listpack) return null;
    return this.quicklist.open(this.entries.value(ref));
  }

  /** The listpack of `ref`, valid until the next call of this method. */
  packed(ref: Ref): Listpack {
    return this.entries.openPacked(ref, this.listpack);
  }

  length(ref: Ref): number {
    return this.large(ref)?.length ?? this.packed(ref).count;
  }

  /** Opens the cursor on a list. There is only one: close it before opening another list. */
  open(ref: Ref): ListCursor {
    const { cursor, entries } = this;
    if (entries.encoding(ref) !== Encoding.listpack) {
      return cursor.openQuicklist(this.cursorList.open(entries.value(ref)));
    }
    entries.openPacked(ref, cursor.listpack);
    return cursor.openListpack();
  }

  /**
   * Sets the key in argument `i` to an empty list.
   *
   * @param room - The length in bytes by which it can grow in place.
   * @param previous - The key's old entry, or NONE.
   */
  create(call: Call, i: number, room: number, previous: Ref = NONE): Ref {
    const start = call.start(i);
    const end = call.end(i);
    return call.db.addPacked(call.buffer, start, end, Type.list, this.listpack, room, previous);
  }

  /** A new, empty quicklist with the limits of the current settings, valid until the next call of any method. */
  newQuicklist(): Quicklist {
    const { listMaxListpackSize, listCompressDepth } = this.keyspace.settings;
    return this.quicklist.create().setLimits(listMaxListpackSize, listCompressDepth);
  }

  /**
   * Makes the list a quicklist if `count` more elements, of `bytes` bytes together, exceed the limits. Returns the
   * listpack if it stays one.
   */
  grow(ref: Ref, bytes: number, count: number): Listpack | null {
    const { entries } = this;
    if (entries.encoding(ref) !== Encoding.listpack) return null;
    const listpack = this.packed(ref);
    const limit = this.keyspace.settings.listMaxListpackSize;
    if (!exceedsLimit(limit, listpack.byteLength + bytes, listpack.count + count)) return listpack;
    const { arena } = this.keyspace;
    listpack.leaveEntry();
    const { block, count: old } = listpack;
    const list = filled(this.newQuicklist(), () => {
      if (old === 0) return;
      arena.retain(block);
      this.quicklist.append(this.nodes.fromListpack(block));
    });
    arena.release(block);
    entries.setValue(ref, list.head);
    entries.setEncoding(ref, Encoding.quicklist);
    return null;
  }

  /**
   * Makes a list that is well below the limits a listpack again. To be called after elements were removed. Returns the
   * number of those that are left.
   */
  shrink(ref: Ref): number {
    const list = this.large(ref);
    if (list === null) return this.packed(ref).count;
    const { length } = list;
    const block = this.pack(list, 2);
    if (block === NONE) return length;
    this.entries.setValue(ref, block);
    this.entries.setEncoding(ref, Encoding.listpack);
    return length;
  }

  /**
   * The block of a listpack with the elements of `list`, if that is at most a `fraction`th of the limits: `list` is
   * then freed. NONE if it is larger.
   */
  pack(list: Quicklist, fraction: number): Ref {
    if (list.size !== 1 || list.node(0).isPlain) return NONE;
    const limit = this.keyspace.settings.listMaxListpackSize;
    if (list.node(0).bytes > byteLimit(limit) / fraction) return NONE;
    if (list.length > Math.floor(countLimit(limit) / fraction)) return NONE;
    const block = list.takeListpack();
    list.free();
    return block;
  }

  /**
   * Adds the arguments from `from` on, one after the other, at one end of the list in argument `i`. Returns the new
   * number of elements.
   *
   * @param ref - The list's entry; NONE if the key is missing, which then becomes a list.
   */
  push(call: Call, i: number, ref: Ref, end: End, from: number): number {
    const { buffer, argc } = call;
    let bytes = 0;
    for (let at = from; at < argc; at++) bytes += call.length(at);
    const entry = ref === NONE ? this.createFor(call, i, from) : ref;
    const listpack = this.grow(entry, bytes, argc - from);
    const atHead = end === End.head;
    if (listpack === null) {
      const list = this.quicklist.open(this.entries.value(entry));
      for (let at = from; at < argc; at++) list.push(atHead, buffer, call.start(at), call.end(at));
      return list.length;
    }
    for (let at = from; at < argc; at++) {
      if (atHead) listpack.prepend(buffer, call.start(at), call.end(at));
      else listpack.append(buffer, call.start(at), call.end(at));
    }
    if (ref === NONE) listpack.trim();
    call.db.storePacked(entry, listpack);
    return listpack.count;
  }

  /** Sets the key in argument `i` to an empty list, with room for the arguments from `from` on if it stays small. */
  private createFor(call: Call, i: number, from: number): Ref {
    let room = 0;
    for (let at = from; at < call.argc; at++) room += textBytes(call.length(at));
    const limit = this.keyspace.settings.listMaxListpackSize;
    return this.create(call, i, exceedsLimit(limit, room, call.argc - from) ? 0 : room);
  }

  /**
   * Adds an element at one end. The bytes must not be part of this list. Returns the entry, which may be another one.
   */
  pushBytes(
    db: Database,
    ref: Ref,
    end: End,
    bytes: Uint8Array,
    start = 0,
    stop = bytes.length,
  ): Ref {
    const listpack = this.grow(ref, stop - start, 1);
    if (listpack === null) {
      this.quicklist.open(this.entries.value(ref)).push(end === End.head, bytes, start, stop);
      return ref;
    }
    if (end === End.head) listpack.prepend(bytes, start, stop);
    else listpack.append(bytes, start, stop);
    return db.storePacked(ref, listpack);
  }

  /**
   * Removes a very long element from an end and returns its node, so that LMOVE needs no memory for a copy. Returns
   * null, and removes nothing, when the element is shorter.
   */
  takeLong(ref: Ref, end: End): ListNode | null {
    return this.large(ref)?.takeLong(end === End.head, GUARANTEED_BYTES) ?? null;
  }

  /** Adds a node that `takeLong` returned at one end. */
  pushNode(ref: Ref, end: End, node: ListNode): void {
    this.grow(ref, node.bytes, 1);
    this.large(ref)?.append(node, end === End.head);
  }

  /** Removes `count` elements from index `first` on, all of which must exist. Returns the entry, as `pushBytes`. */
  removeRange(db: Database, ref: Ref, first: number, count: number): Ref {
    if (count === 0) return ref;
    const list = this.large(ref);
    if (list !== null) {
      list.removeRange(first, count);
      return ref;
    }
    const listpack = this.packed(ref);
    listpack.remove(listpack.seek(first), count);
    return db.storePacked(ref, listpack);
  }

  /** Removes the element at one end. Returns the entry, as `pushBytes`. */
  removeEnd(db: Database, ref: Ref, end: End): Ref {
    const list = this.large(ref);
    if (list !== null) {
      list.removeEnd(end === End.head);
      return ref;
    }
    const listpack = this.packed(ref);
    listpack.remove(end === End.head ? listpack.first() : listpack.last());
    return db.storePacked(ref, listpack);
  }

  /**
   * Replaces the element at `index` by `bytes[start, stop)`. Returns the entry, as `pushBytes`; NONE when there is
   * none.
   */
  replace(
    db: Database,
    ref: Ref,
    index: number,
    bytes: Uint8Array,
    start: number,
    stop: number,
  ): Ref {
    const length = this.length(ref);
    const at = index < 0 ? index + length : index;
    if (at < 0 || at >= length) return NONE;
    const list = this.large(ref);
    if (list !== null) {
      const { place, offset } = list.locate(at);
      list.replace(place, offset, bytes, start, stop);
      return ref;
    }
    const listpack = this.packed(ref);
    listpack.replace(listpack.seek(at), bytes, start, stop);
    return db.storePacked(ref, listpack);
  }

  /**
   * Inserts `bytes[start, stop)` before or after the element at the cursor, and closes the cursor. Returns the entry,
   * as `pushBytes`.
   */
  insertAt(
    db: Database,
    ref: Ref,
    after: boolean,
    bytes: Uint8Array,
    start: number,
    stop: number,
  ): Ref {
    const { cursor } = this;
    cursor.close();
    const list = this.large(ref);
    if (list !== null) {
      list.insert(cursor.place, cursor.offset, after, bytes, start, stop);
      return ref;
    }
    const listpack = this.packed(ref);
    const at = after ? listpack.next(cursor.position) || listpack.endPosition : cursor.position;
    listpack.insert(at, bytes, start, stop);
    return db.storePacked(ref, listpack);
  }

  /**
   * Removes up to `most` elements equal to `bytes[start, stop)`, searching from one end. Returns the entry, as
   * `pushBytes`.
   */
  removeEqual(
    db: Database,
    ref: Ref,
    end: End,
    most: number,
    bytes: Uint8Array,
    start: number,
    stop: number,
  ): Ref {
    const fromTail = end === End.tail;
    const list = this.large(ref);
    if (list === null) {
      const listpack = this.packed(ref);
      removeFrom(listpack, fromTail, most, bytes, start, stop);
      return db.storePacked(ref, listpack);
    }
    list.removeWhere(fromTail, most, (node, left) => {
      if (node.isPlain) {
        const isEqual = this.nodes.isPlainEqual(node, bytes, start, stop);
        if (isEqual) node.count = 0;
        return isEqual ? 1 : 0;
      }
      const removed = removeFrom(this.nodes.open(node), fromTail, left, bytes, start, stop);
      if (removed > 0) this.nodes.changed(node, -removed);
      return removed;
    });
    return ref;
  }
}

function removeFrom(
  listpack: Listpack,
  fromTail: boolean,
  most: number,
  bytes: Uint8Array,
  start: number,
  stop: number,
): number {
  let removed = 0;
  for (let p = fromTail ? listpack.endPosition : listpack.first(); removed < most; removed++) {
    const found = fromTail
      ? listpack.findBefore(p, bytes, start, stop)
      : listpack.find(p, bytes, start, stop, 0);
    if (found === 0) break;
    const next = listpack.remove(found);
    p = fromTail ? found : next;
  }
  return removed;
}

class ListsHolder {
  /** See `Keyspace.forgetViews`. */
  static readonly isView = true;

  lists: Lists | null = null;
}

export function listsOf(keyspace: Keyspace): Lists {
  const holder = keyspace.singleton(ListsHolder);
  holder.lists ??= new Lists(keyspace);
  return holder.lists;
}

/** Replies with an array of `count` elements from index `first` on, towards the head if `back`. */
export function replyElements(
  call: Call,
  ref: Ref,
  first: number,
  count: number,
  back: boolean,
): void {
  call.reply.array(count);
  const lists = listsOf(call.keyspace);
  if (call.keyspace.entries.encoding(ref) === Encoding.listpack) {
    return replyPacked(call, lists.packed(ref), first, count, back);
  }
  const cursor = lists.open(ref);
  cursor.moveTo(first);
  for (let left = count; left > 0;) {
    if (back || cursor.packedLeft === 0) {
      replyElement(call, cursor);
      if (--left > 0) cursor.step(back);
    } else {
      const run = Math.min(cursor.packedLeft, left);
      cursor.listpack.replyWithMany(cursor.position, run, call.reply);
      left -= run;
      if (left > 0) cursor.nextNode();
    }
  }
  cursor.close();
}

function replyPacked(
  { reply }: Call,
  listpack: Listpack,
  first: number,
  count: number,
  back: boolean,
): void {
  let p = listpack.seek(first);
  if (!back) return listpack.replyWithMany(p, count, reply);
  for (let i = 0; i < count; i++, p = listpack.previous(p)) listpack.replyWith(p, reply);
}

/** Replies with the element at the cursor. */
export function replyElement(call: Call, cursor: ListCursor): void {
  cursor.read();
  const { block, source, start, end } = cursor;
  if (block === 0) call.reply.bulk(source, start, end);
  else call.reply.bulkFrom(block, source, start, end);
}

/** Reports that `count` elements were popped from the list in argument `i`. Deletes the list if it is empty. */
export function elementsPopped(call: Call, i: number, ref: Ref, end: End, count: number): void {
  const lists = listsOf(call.keyspace);
  call.changed(i, EventClass.list, end === End.head ? 'lpop' : 'rpop', count);
  if (lists.shrink(ref) === 0) call.removeEmptied(i);
}
