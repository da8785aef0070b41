/** The groups of a stream, in the order of their names. */
import { type Arena, NONE, type Ref } from '../store/arena.js';
import { NameIndex } from '../store/records/name-index.js';
import { ConsumerGroup, GROUP_NAME, UNKNOWN_READ } from './group.js';
import { sampledSum } from './sampling.js';

/** Groups freed in one slice at most, even if they are small. */
const GROUPS_PER_SLICE = 20;

export class Groups {
  private readonly arena: Arena;
  private readonly byName: NameIndex;
  /** The group that `find` and `add` return. */
  private readonly named: ConsumerGroup;

  constructor(arena: Arena) {
    this.arena = arena;
    this.byName = new NameIndex(arena, GROUP_NAME);
    this.named = new ConsumerGroup(arena);
  }

  /** Turns to the groups of the stream whose head has them at `words[at]`. */
  open(words: Int32Array, at: number): void {
    this.byName.open(words, at);
  }

  get size(): number {
    return this.byName.size;
  }

  /** The group with this name. The object is valid until the next call of this method or of `add`. */
  find(bytes: Uint8Array, start: number, end: number): ConsumerGroup | undefined {
    const block = this.byName.find(bytes, start, end);
    return block === NONE ? undefined : this.named.open(block);
  }

  /** Adds a group whose name is new. It has read nothing. */
  add(bytes: Uint8Array, start: number, end: number): ConsumerGroup {
    const group = this.named.create(bytes, start, end);
    group.entriesRead = UNKNOWN_READ;
    this.byName.add(group.block);
    return group;
  }

  /** Removes a group. The caller must free it with the object that is returned. */
  take({ block }: ConsumerGroup): ConsumerGroup {
    this.byName.remove(block);
    // Entries that only this group had pending can now be trimmed. One empty list makes the next trim check them all.
    if (this.size > 0) new ConsumerGroup(this.arena).open(this.byName.last).unchecked.clear();
    return new ConsumerGroup(this.arena).open(block);
  }

  /** Shows all groups with the same object. The groups must not be added or removed meanwhile. */
  *[Symbol.iterator](): Generator<ConsumerGroup, void> {
    if (this.size === 0) return;
    const group = new ConsumerGroup(this.arena);
    for (const block of this.byName) yield group.open(block);
  }

  /** Frees some pending entries and groups. Returns whether no group is left. */
  freeSome(): boolean {
    const { arena, byName, named } = this;
    for (let left = GROUPS_PER_SLICE; left > 0; left--) {
      const { last } = byName;
      if (last === NONE) return true;
      // Shared for a moment, as the index needs its name after it is free.
      arena.retain(last);
      const isFree = named.open(last).freeSome();
      if (isFree) byName.remove(last);
      arena.release(last);
      if (!isFree) return false;
    }
    return false;
  }

  /** Moves blocks off pages that are being emptied, some at each step. */
  relocate(): Generator<void> {
    return this.byName.relocate(
      () => {},
      (block: Ref) => new ConsumerGroup(this.arena).open(block).relocate(),
    );
  }

  /** Copies the groups of another stream to this one, which must have none. */
  copyFrom(source: Groups): void {
    for (const group of source) this.add(group.name, 0, group.name.length).copyFrom(group);
  }

  /** Bytes of the groups with all that belongs to them. */
  bytes(samples: number): number {
    return (
      this.byName.sampledBytes(samples) + sampledSum(this, samples, (group) => group.bytes(samples))
    );
  }
}
