/**
 * The consumers of a group. Each is a block of the arena:
 *
 *   word 0  reference count (the arena's)
 *   word 1  its number, which the records of pending entries name
 *   word 2  when it last asked for entries, an int64
 *   word 4  when it last got an entry, an int64
 *   word 6  the IDs of its pending entries: an `IdIndex`
 *   word 7  length of its name; then the name
 */
import { readInt64, writeInt64 } from '../../protocol/bytes/int64.js';
import { type Arena, NONE, type Ref } from '../store/arena.js';
import { IdIndex } from '../store/records/id-index.js';
import { NameIndex } from '../store/records/name-index.js';
import { NamedBlock, nameLayout } from '../store/records/named-block.js';
import { NumberedBlocks } from '../store/records/numbered-blocks.js';
import { sampledSum } from './sampling.js';

/** The value of `activeAtMs` for a consumer that never got an entry. */
export const NEVER_ACTIVE = -1;

const NUMBER = 1;
const SEEN = 2;
const ACTIVE = 4;
const PENDING = 6;
const NAME = nameLayout(7);

/** Shows one consumer after the other. */
export class Consumer extends NamedBlock {
  /** The IDs of its pending entries. */
  readonly pending: IdIndex;

  constructor(arena: Arena) {
    super(arena, NAME);
    this.pending = new IdIndex(arena, 0);
  }

  override open(block: Ref): this {
    super.open(block);
    this.pending.open(this.words, this.at + PENDING);
    return this;
  }

  /** Identifies the consumer in the records of its group. */
  get number(): number {
    return this.words[this.at + NUMBER] as number;
  }

  set number(number: number) {
    this.words[this.at + NUMBER] = number;
  }

  /** When the consumer last asked for entries, ms since 1970. */
  get seenAtMs(): number {
    return Number(readInt64(this.words, this.at + SEEN));
  }

  set seenAtMs(atMs: number) {
    writeInt64(this.words, this.at + SEEN, atMs);
  }

  /** When the consumer last got an entry, ms since 1970, or NEVER_ACTIVE. */
  get activeAtMs(): number {
    return Number(readInt64(this.words, this.at + ACTIVE));
  }

  set activeAtMs(atMs: number) {
    writeInt64(this.words, this.at + ACTIVE, atMs);
  }
}

/** Two words in the block of a group: its consumers by name and by number. */
export class Consumers {
  private readonly arena: Arena;
  private readonly byName: NameIndex;
  private readonly byNumber: NumberedBlocks;

  constructor(arena: Arena) {
    this.arena = arena;
    this.byName = new NameIndex(arena, NAME);
    this.byNumber = new NumberedBlocks(arena);
  }

  /** Turns to the consumers of a group, whose words begin at `words[at]`. */
  open(words: Int32Array, at: number): void {
    this.byName.open(words, at);
    this.byNumber.open(words, at + 1);
  }

  get size(): number {
    return this.byName.size;
  }

  /** The block of the consumer with this name, or NONE. */
  find(bytes: Uint8Array, start: number, end: number): Ref {
    return this.byName.find(bytes, start, end);
  }

  /** The block of the consumer with this number. */
  at(number: number): Ref {
    return this.byNumber.get(number);
  }

  /** Adds a new consumer. When there is no memory, it is freed. */
  add(consumer: Consumer): void {
    consumer.number = this.byNumber.add(consumer.block);
    this.byName.add(consumer.block);
  }

  /** Removes a consumer without pending entries. */
  remove({ block, number }: Consumer): void {
    this.byName.remove(block);
    this.byNumber.remove(number);
    this.arena.release(block);
  }

  /** Shows the consumers in the order of their names, all with the same object. They must not change meanwhile. */
  *[Symbol.iterator](): Generator<Consumer, void> {
    const consumer = new Consumer(this.arena);
    for (const block of this.byName) yield consumer.open(block);
  }

  /** Frees up to `chunks` chunks of pending entries. Returns whether no consumer is left. */
  freeSome(chunks: number): boolean {
    const consumer = new Consumer(this.arena);
    for (let left = chunks; left > 0; left--) {
      const { last } = this.byName;
      if (last === NONE) {
        this.byNumber.clear();
        return true;
      }
      if (consumer.open(last).pending.dropLastChunk()) this.remove(consumer);
    }
    return false;
  }

  /** Moves blocks off pages that are being emptied, some at each step. */
  relocate(): Generator<void> {
    this.byNumber.relocate();
    const consumer = new Consumer(this.arena);
    return this.byName.relocate(
      (_, next) => this.byNumber.set(consumer.open(next).number, next),
      (block) => new Consumer(this.arena).open(block).pending.relocate(false),
    );
  }

  /** Copies the consumers of another group to this one, which must have none. They keep their numbers. */
  copyFrom(source: Consumers): void {
    this.byNumber.copyFrom(source.byNumber);
    const copy = new Consumer(this.arena);
    for (const one of source) {
      copy.create(one.name, 0, one.name.length);
      copy.number = one.number;
      copy.seenAtMs = one.seenAtMs;
      copy.activeAtMs = one.activeAtMs;
      this.byNumber.set(copy.number, copy.block);
      this.byName.add(copy.block);
      copy.pending.copyFrom(one.pending, false);
    }
  }

  /** Bytes of the consumers and their tables. */
  bytes(samples: number): number {
    const bytesOf = ({ block, pending }: Consumer) =>
      this.arena.capacity(block) + pending.sampledBytes(samples);
    return (
      this.byName.sampledBytes(samples) + this.byNumber.bytes + sampledSum(this, samples, bytesOf)
    );
  }
}
