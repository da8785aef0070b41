/**
 * A large set: a Dict of its members, each an arena block with its reference count, its length and its bytes.
 *
 * Members never change, so a temporary set, such as a union for a reply, can share their blocks. Callers that know a
 * member's hash can pass it, which saves working it out again.
 */
import { ByteViews, copyWords, LONG_COPY_BYTES } from '../../../protocol/bytes/byte-views.js';
import { copyLong } from '../../../protocol/bytes/native-copy.js';
import type { Random } from '../../../runtime/random.js';
import { NONE, type Ref } from '../arena.js';
import { Collection, type CollectionMemory, filled } from '../collection.js';
import { Dict, type KeyLayout } from '../dict.js';
import { DICT_STATE_WORDS } from '../dict-directory.js';
import type { ElementBatch } from '../dict-segment.js';
import type { FrozenDict } from '../frozen-dict.js';
import type { HashFunction } from '../hash-function.js';

const KEY_BYTE = 8;
const MEMBER_LAYOUT: KeyLayout = { keyOffset: KEY_BYTE, lengthWord: 1 };

/** Stands for a hash that the caller does not know. */
export const UNKNOWN_HASH = -1;

/**
 * Called with a member: `bytes[start, end)`, valid until the visitor returns; its block, or NONE if it has none of its
 * own; its hash, or UNKNOWN_HASH.
 */
export type MemberVisitor = (
  bytes: Uint8Array,
  start: number,
  end: number,
  block: Ref,
  hash: number,
) => void;

export class MemberTable extends Collection {
  /** The members. The state of the collection is that of this table. */
  private readonly members: Dict;
  private readonly memory: CollectionMemory;
  private readonly hash: HashFunction;
  private readonly views = new ByteViews();

  constructor(memory: CollectionMemory) {
    super(memory.arena, DICT_STATE_WORDS);
    this.memory = memory;
    this.hash = memory.hash;
    this.members = new Dict(memory.arena, MEMBER_LAYOUT, memory.hash);
  }

  protected openState(words: Int32Array, at: number): void {
    this.members.open(words, at);
  }

  override get table(): Dict {
    return this.members;
  }

  /** Members. */
  get size(): number {
    return this.members.size;
  }

  /** Makes room for `count` members in an empty set. */
  reserve(count: number): void {
    this.members.reserve(count);
  }

  has(bytes: Uint8Array, start: number, end: number, hash = UNKNOWN_HASH): boolean {
    return (
      this.members.find(this.hashUnlessKnown(hash, bytes, start, end), bytes, start, end) !== NONE
    );
  }

  /** Adds a member. False when the set had it. */
  add(bytes: Uint8Array, start: number, end: number, hash = UNKNOWN_HASH): boolean {
    const memberHash = this.hashUnlessKnown(hash, bytes, start, end);
    if (this.members.find(memberHash, bytes, start, end) !== NONE) return false;
    this.insert(memberHash, this.newBlock(bytes, start, end));
    return true;
  }

  /** Adds the member in `block`, which gets one more owner. False when the set had it. */
  share(block: Ref, hash: number): boolean {
    const bytes = this.bytesOf(block);
    const start = this.startOf(block);
    const end = start + this.lengthOf(block);
    const memberHash = this.hashUnlessKnown(hash, bytes, start, end);
    if (this.members.find(memberHash, bytes, start, end) !== NONE) return false;
    this.arena.retain(block);
    this.insert(memberHash, block);
    return true;
  }

  /** Inserts a block that is already retained for this set, or releases it when there is no memory. */
  private insert(hash: number, block: Ref): void {
    try {
      this.members.insert(hash, block);
    } catch (error) {
      this.arena.release(block);
      throw error;
    }
  }

  /** Removes a member. False when the set did not have it. */
  remove(bytes: Uint8Array, start: number, end: number, hash = UNKNOWN_HASH): boolean {
    const memberHash = this.hashUnlessKnown(hash, bytes, start, end);
    const block = this.members.find(memberHash, bytes, start, end);
    if (block === NONE) return false;
    this.members.remove(memberHash, block);
    this.arena.release(block);
    return true;
  }

  /** The block of a random member, each with the same probability, or NONE if the set is empty. */
  random(random: Random): Ref {
    return this.members.random(random);
  }

  /** Removes the member in `block`. */
  removeBlock(block: Ref): void {
    const start = this.startOf(block);
    const hash = this.hash.hash(this.bytesOf(block), start, start + this.lengthOf(block));
    this.members.remove(hash, block);
    this.arena.release(block);
  }

  /** Calls `visit` with the member in `block`. */
  visitBlock(block: Ref, visit: MemberVisitor, hash = UNKNOWN_HASH): void {
    const start = this.startOf(block);
    visit(this.bytesOf(block), start, start + this.lengthOf(block), block, hash);
  }

  /** Visits all members, in the order of their hashes. The visitor must not change the set. */
  forEach(visit: MemberVisitor): void {
    this.members.forEach((block, hash) => {
      this.visitBlock(block, visit, hash);
    });
  }

  /** Visits the members that are in a batch from `table`. */
  visitBatch({ count, hashes, refs }: ElementBatch, visit: MemberVisitor): void {
    for (let i = 0; i < count; i++) this.arena.readAhead(refs[i]!);
    for (let i = 0; i < count; i++) this.visitBlock(refs[i]!, visit, hashes[i]!);
  }

  /** Visits about `count` members from `cursor` on: see `Dict.scan`. Returns the next cursor, or 0 at the end. */
  scan(cursor: number, count: number, visit: MemberVisitor): number {
    return this.members.scan(cursor, count, (block, hash) => this.visitBlock(block, visit, hash));
  }

  /** A view of the members as they are now, whatever changes later: their blocks, for `visitBlock`. */
  freeze(): FrozenDict {
    return this.members.freeze((block) => this.arena.release(block));
  }

  protected freeElements(): boolean {
    return this.members.takeSegment((block) => this.arena.release(block));
  }

  *relocate(count: number): Generator<void> {
    const { arena, members } = this;
    let cursor = 0;
    do {
      cursor = members.relocateSome(cursor, count, (block, hash) => {
        const next = arena.relocate(block);
        if (next === block) return;
        members.replace(hash, block, next);
        arena.release(block);
      });
      yield;
    } while (cursor !== 0);
  }

  duplicate(): MemberTable {
    return filled(new MemberTable(this.memory).create(), (copy) => {
      copy.reserve(this.size);
      this.members.forEach((block, hash) => {
        copy.insert(hash, this.arena.clone(block));
      });
    });
  }

  bytes(samples: number): number {
    let seen = 0;
    let sum = 0;
    const count = samples === 0 ? this.size : samples;
    this.members.scan(0, count, (block) => {
      seen++;
      sum += this.arena.capacity(block);
    });
    const members = seen === 0 ? 0 : Math.round((sum / seen) * this.size);
    return this.members.overheadBytes + members;
  }

  /** Throws when the table is not consistent. For tests. */
  check(): void {
    this.members.check();
  }

  private hashUnlessKnown(hash: number, bytes: Uint8Array, start: number, end: number): number {
    return hash === UNKNOWN_HASH ? this.hash.hash(bytes, start, end) : hash;
  }

  private newBlock(bytes: Uint8Array, start: number, end: number): Ref {
    const length = end - start;
    const block = this.arena.allocate(KEY_BYTE + length);
    this.arena.words[block >>> 16]![((block & 0xffff) << 2) + 1] = length;
    const target = this.bytesOf(block);
    const at = this.startOf(block);
    if (length < LONG_COPY_BYTES) {
      copyWords(this.views.of(bytes), start, this.arena.views[block >>> 16]!, at, length);
    } else copyLong(bytes, start, end, target, at);
    return block;
  }

  private bytesOf(block: Ref): Uint8Array {
    return this.arena.bytes[block >>> 16]!;
  }

  private startOf(block: Ref): number {
    return ((block & 0xffff) << 4) + KEY_BYTE;
  }

  private lengthOf(block: Ref): number {
    return this.arena.words[block >>> 16]![((block & 0xffff) << 2) + 1]!;
  }
}
