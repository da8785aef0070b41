/**
 * A snapshot: all data as it was at one moment, written in slices while commands change it.
 *
 * The snapshot scans the databases' tables in the order of hashes, a few keys at a time, and writes each entry.
 * Before a command changes or deletes a key, its value or its expiry, it calls the snapshot (`SnapshotGuard`): an
 * entry not yet written is then written at once, out of order. A bitmap marks the entries that are written or
 * newer than the snapshot, so each key is written once. It belongs to the snapshot: one that is aborted, or covers only
 * some slots, leaves nothing to clean up. Without a snapshot this costs a comparison with null.
 *
 * Values too large to be written at once are frozen (`FrozenValue`) when the scan reaches them or a command is about
 * to change them, and written in parts. Entries that must be written meanwhile go to a second buffer, as values
 * cannot be interleaved in the file. Tables emptied by FLUSHALL or FLUSHDB are taken over, and freed when they are
 * written. A blocking snapshot, such as SAVE, freezes nothing: it passes each full buffer to its sink, even within a value.
 *
 * Frozen values and flushed tables occupy the arena, and evicting keys does not free them. When `maxmemory` is reached,
 * `releaseSome` therefore writes them even if the sink is full, as happens to a small entry that is about to change.
 * Such bytes wait in `SnapshotOverflow`. Each key is written once, so that never holds more than one copy of the data.
 *
 * A snapshot knows how many keys it owes. If it has written another number from a table, or cannot encode an entry,
 * `step` throws before the end of the file is written, so that the result replaces nothing.
 */

import type { Database } from '../datatypes/keyspace/database.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { countKeysInSlot } from '../datatypes/keyspace/slot-keys.js';
import type { SnapshotGuard } from '../datatypes/keyspace/snapshot-guard.js';
import { NONE, type Ref } from '../datatypes/store/arena.js';
import type { KeyDict } from '../datatypes/store/slots/key-dict.js';
import { copied } from '../protocol/bytes/byte-views.js';
import { SLOT_COUNT } from '../protocol/slots.js';
import { invariant } from '../runtime/invariant.js';
import { BlockSet } from './block-set.js';
import { CODECS, fileWriter } from './compressed/envelope.js';
import { Crc64 } from './rdb/crc64.js';
import { RdbWriter } from './rdb/writer.js';
import { type FileMetadata, RdbEncoder, type SnapshotEncoder } from './rdb-encoder.js';
import { type OverflowRoom, SnapshotOverflow } from './snapshot-overflow.js';
import { compressorOf, valueWriterOf } from './values/formats.js';
import type { FrozenValue } from './values/frozen-value.js';

/** Receives the bytes of a snapshot. */
export interface SnapshotSink {
  /** Takes ownership of `bytes`. */
  write(bytes: Uint8Array): void;
  /** Whether much is queued. A background snapshot then gives it nothing. */
  readonly isFull: boolean;
  /** Calls `task` once, as soon as the sink is no longer full. A sink without this is asked again and again. */
  whenReady?(task: () => void): void;
  /** A written buffer to reuse: allocating new ones makes V8 collect garbage more often. */
  takeSpare?(): Uint8Array | undefined;
}

export interface SnapshotParts {
  readonly keyspace: Keyspace;
  readonly sink: SnapshotSink;
  readonly facts: FileMetadata;
  /** Whether the file ends with its checksum rather than with zeros. */
  readonly checksum: boolean;
  /** Whether it may be compressed as a whole, as `rdbcompression` says. Not every replica can read that. */
  readonly isFile?: boolean;
  /** Makes an encoder for a format other than RDB. Such files have no checksum. */
  readonly encoder?: (keyspace: Keyspace, out: RdbWriter) => SnapshotEncoder;
  /** `rdb-key-save-delay`: a pause after each key in µs, so that tests can have slow snapshots. */
  readonly keyDelayUsec: () => number;
  /** The hash slots whose keys are written. Default: all. */
  readonly slots?: SlotSet;
  /** Default: unlimited memory. */
  readonly room?: OverflowRoom;
}

/** Some hash slots. */
export interface SlotSet {
  has(slot: number): boolean;
  /** The first slot from `slot` on that is one of these, or `SLOT_COUNT`. */
  from(slot: number): number;
}

const CHUNK_BYTES = 256 * 1024;
/** Extra room in a chunk for the entry that exceeds its size. */
const CHUNK_SLACK_BYTES = 64 * 1024;
const KEYS_AT_ONCE = 8;
const CHECKSUM_BYTES = 8;
const NOTHING = new Uint8Array(0);
/** Delays add up to at least this before there is a pause, in ms. */
const MIN_PAUSE_MS = 1;
/** See `Snapshot.hugeKeys`. */
const HUGE_SHARE_OF_LIMIT = 1 / 8;
const SIZE_SAMPLES = 16;

/** The scan of one database's table, as it was at the start. */
interface TableWalk {
  readonly database: number;
  readonly keys: KeyDict;
  readonly size: number;
  readonly expires: number;
  /** How many of its keys belong in the snapshot, and how many were written or frozen. */
  readonly owed: number;
  written: number;
  cursor: number;
  begun: boolean;
  /** Whether the database was flushed, so that the snapshot must free the table. */
  isOwned: boolean;
  /** The position up to which `releaseSome` has emptied the flushed table. */
  releaseCursor: number;
}

/** A large value that is frozen and not completely written. */
interface LargeValue {
  readonly database: number;
  /** The encoded bytes before the value: expiry, type, key. */
  readonly head: Uint8Array;
  readonly value: FrozenValue;
  /** The hash of its key. */
  readonly hash: number;
}

export class Snapshot implements SnapshotGuard {
  readonly keysTotal: number;
  /** Number of keys written or frozen. */
  keysDone = 0;
  /**
   * Size of the entries that were written out of order because a command was about to change them, as the arena
   * counts it.
   */
  copyOnWriteBytes = 0;
  /** Pause before the next step, in ms. */
  pauseMs = 0;
  /** Its `SnapshotRun` sets this. */
  fail: (error: unknown) => void = () => {};
  /** For how many of `keysDone` there was a pause. */
  private keysDelayed = 0;

  readonly sink: SnapshotSink;
  private readonly keyspace: Keyspace;
  private readonly tables: TableWalk[];
  private readonly keyDelayUsec: () => number;
  private readonly slots: SlotSet | null;
  private readonly crc: Crc64 | null;
  /** Set if the file is compressed as a whole. Its frame then has the checksum, and its strings are plain. */
  private readonly compress: ReturnType<typeof fileWriter> | null;
  private readonly encoder: SnapshotEncoder;
  private readonly isRdb: boolean;
  private readonly out: RdbWriter;
  /** Encodes entries that must be written while a large value is only partly written. */
  private readonly sideEncoder: SnapshotEncoder;
  private readonly headEncoder: RdbEncoder;
  private readonly overflow: SnapshotOverflow;
  private readonly largeValues: LargeValue[] = [];
  private current: LargeValue | null = null;
  /**
   * The hashes of keys that still share their memory with a huge frozen value. To write such a value early would free
   * little, and could put all of it in the sink's queue.
   */
  private readonly hugeKeys = new Set<number>();
  private tableIndex = 0;
  /** The entries that are written, or newer than the snapshot. */
  private marked: BlockSet;
  private readonly isInBackground: boolean;
  private done = false;
  /** The error of `beforeChange` or `drain`, for `step` to throw. */
  private failure: { readonly error: unknown } | null = null;

  /**
   * @param isInBackground - Whether commands run before everything is written. If not, `finish` must be called at
   *   once.
   */
  constructor(parts: SnapshotParts, isInBackground: boolean) {
    const { keyspace, sink, facts, checksum } = parts;
    this.keyspace = keyspace;
    this.sink = sink;
    this.overflow = new SnapshotOverflow(keyspace.arena.pool, parts.room);
    this.marked = new BlockSet(keyspace.arena);
    this.keyDelayUsec = parts.keyDelayUsec;
    this.slots = parts.slots ?? null;
    this.isInBackground = isInBackground;
    this.isRdb = parts.encoder === undefined;
    const codec =
      parts.isFile && this.isRdb ? CODECS.get(keyspace.settings.rdbcompression) : undefined;
    this.compress = codec ? fileWriter(codec, checksum) : null;
    this.crc = checksum && this.isRdb && !codec ? new Crc64() : null;
    const compressor = codec ? null : compressorOf(keyspace);
    const { padsBackLengths } = facts.contents;
    this.out = new RdbWriter(compressor, padsBackLengths);
    this.encoder =
      parts.encoder?.(keyspace, this.out) ?? new RdbEncoder(keyspace, this.out, facts.access);
    const sideWriter = new RdbWriter(compressor, padsBackLengths);
    this.sideEncoder =
      parts.encoder?.(keyspace, sideWriter) ?? new RdbEncoder(keyspace, sideWriter, facts.access);
    this.headEncoder = new RdbEncoder(keyspace, new RdbWriter(compressor), facts.access);
    const databases = facts.contents.parts === 'all' ? keyspace.databases : [];
    this.tables = databases
      .filter(({ keys }) => keys.size > 0)
      .map((database) => ({
        database: database.id,
        keys: database.keys,
        size: database.keys.size,
        expires: database.expires.size,
        owed: this.slots === null ? database.keys.size : countKeysIn(database, this.slots),
        written: 0,
        cursor: this.slots?.from(0) ?? 0,
        begun: false,
        isOwned: false,
        releaseCursor: 0,
      }));
    this.keysTotal = this.tables.reduce((sum, { owed }) => sum + owed, 0);
    this.encoder.head(facts);
    if (isInBackground) this.installGuard();
    else this.out.drain = () => this.drain();
  }

  /** Empties the buffer within a value. An error is thrown by the next `handOver`, not into the value's writer. */
  private drain(): void {
    try {
      this.handOver();
    } catch (error) {
      this.failure = { error };
      this.out.rewind();
    }
  }

  /** Registers the snapshot with the keyspace, which reports changes from now on. */
  private installGuard(): void {
    const { keyspace } = this;
    invariant(keyspace.snapshot === null, 'only one snapshot runs in the background');
    keyspace.snapshot = this;
  }

  /** Whether a delay after each key is still set. */
  get hasKeyDelay(): boolean {
    return this.keyDelayUsec() > 0;
  }

  /** Percentage of the keys written. */
  get percent(): number {
    return this.keysTotal === 0 ? 0 : (this.keysDone / this.keysTotal) * 100;
  }

  /** Writes the whole snapshot at once. */
  finish(): void {
    while (!this.step(() => false));
  }

  /**
   * Continues until `isOver` returns true or the sink is full.
   *
   * @returns True when everything is written and passed to the sink.
   * @throws {Error} When the result would be incomplete. The caller must `abandon` the snapshot.
   */
  step(isOver: () => boolean): boolean {
    if (this.failure !== null) throw this.failure.error;
    this.pauseMs = 0;
    while (!this.done) {
      if (this.isInBackground && this.sink.isFull) return false;
      this.delayKeys();
      if (this.pauseMs >= MIN_PAUSE_MS) return false;
      if (this.overflow.isReady) this.deliver(this.overflow.take(this.emptyChunk()));
      else if (this.frozenCount > 0) this.continueLargeValue();
      else if (this.tableIndex < this.tables.length)
        this.walk(this.tables[this.tableIndex] as TableWalk);
      else if (!this.encoder.continueTail?.()) this.end();
      if (this.out.size >= CHUNK_BYTES) this.handOver();
      if (isOver()) return this.done;
    }
    return true;
  }

  /** `rdb-key-save-delay` counts for keys that commands have forced out, too: as if a child process wrote them. */
  private delayKeys(): void {
    this.pauseMs += ((this.keysDone - this.keysDelayed) * this.keyDelayUsec()) / 1000;
    this.keysDelayed = this.keysDone;
  }

  /** Aborts the snapshot. The bytes written so far are useless. */
  abandon(): void {
    if (!this.done) this.cleanUp();
  }

  /** An error fails the snapshot, not the command that is about to change the entry. */
  beforeChange(database: Database, ref: Ref): void {
    if (this.marked.has(ref) || this.failure !== null || !this.includes(ref)) return;
    const part = this.tables.find(({ keys }) => keys === database.keys);
    if (part === undefined) return;
    try {
      this.marked.set(ref, true);
      this.copyOnWriteBytes += this.keyspace.entryBytes(ref, 1);
      this.write(part, ref);
    } catch (error) {
      this.failure = { error };
    }
  }

  get overflowBytes(): number {
    return this.overflow.bytes;
  }

  fitOverflow(): void {
    try {
      if (this.failure === null) this.overflow.fit();
    } catch (error) {
      this.failure = { error };
    }
    // No `step` runs while the sink is stalled.
    if (this.failure !== null) this.fail(this.failure.error);
  }

  /** An error fails the snapshot, as in `beforeChange`. */
  beforeInsert(ref: Ref, original: Ref): void {
    try {
      this.marked.set(ref, original === NONE || this.marked.has(original));
    } catch (error) {
      this.failure ??= { error };
    }
  }

  beforeRelease(hash: number): void {
    if (this.hugeKeys.size > 0) this.hugeKeys.delete(hash);
  }

  takesTable(keys: KeyDict): boolean {
    this.hugeKeys.clear();
    const part = this.tables.find((candidate) => candidate.keys === keys);
    if (part === undefined || this.tables.indexOf(part) < this.tableIndex) return false;
    part.isOwned = true;
    return true;
  }

  /** An error fails the snapshot, as in `beforeChange`. */
  releaseSome(includesHuge = false): boolean {
    if (this.failure !== null) return false;
    try {
      if (this.frozenCount > (includesHuge ? 0 : this.hugeKeys.size)) this.continueLargeValue();
      else if (!this.releaseFlushedKeys()) return false;
      if (this.out.size >= CHUNK_BYTES) this.handOver();
    } catch (error) {
      this.failure = { error };
    }
    return true;
  }

  /** Writes and frees some keys of a flushed table. Returns false if there are none. */
  private releaseFlushedKeys(): boolean {
    const part = this.tables.find(
      ({ isOwned, keys }, i) => isOwned && i >= this.tableIndex && keys.size > 0,
    );
    if (part === undefined) return false;
    const found: { readonly ref: Ref; readonly hash: number }[] = [];
    part.releaseCursor = part.keys.scan(part.releaseCursor, KEYS_AT_ONCE, (ref, hash) => {
      found.push({ ref, hash });
    });
    for (const { ref, hash } of found) {
      this.writeOnce(part, ref);
      // A failure of the sink abandons the snapshot, which gives the table away.
      if (this.done) break;
      part.keys.remove(hash, ref);
      this.beforeRelease(hash);
      this.keyspace.releaseEntry(ref);
    }
    return true;
  }

  /** The number of large values that are not completely written. */
  private get frozenCount(): number {
    return this.largeValues.length + (this.current === null ? 0 : 1);
  }

  /** Writes an entry, unless it is already written or does not belong in the snapshot. */
  private writeOnce(part: TableWalk, ref: Ref): void {
    if (!this.includes(ref)) return;
    if (this.isInBackground) {
      if (this.marked.has(ref)) return;
      this.marked.set(ref, true);
    }
    this.write(part, ref);
  }

  /** Writes an entry, or freezes it if its value is large. */
  private write(part: TableWalk, ref: Ref): void {
    const { database } = part;
    invariant(part.written < part.owed, 'a snapshot has each key once, and no newer keys');
    part.written++;
    this.keysDone++;
    const waiting = this.isInBackground ? this.freeze(database, ref) : null;
    if (waiting !== null) this.largeValues.push(waiting);
    else if (this.current !== null) {
      this.sideEncoder.entry(database, ref);
      if (this.sideEncoder.out.size >= CHUNK_BYTES) this.putAside();
    } else {
      this.encoder.entry(database, ref);
      if (this.out.size >= CHUNK_BYTES) this.handOver();
    }
  }

  private putAside(): void {
    const { out } = this.sideEncoder;
    this.overflow.add(out.finish(), true);
    out.rewind();
  }

  /** Freezes the entry if its value is large; otherwise returns null. */
  private freeze(database: number, ref: Ref): LargeValue | null {
    const { keyspace, headEncoder } = this;
    const usedBefore = keyspace.arena.usedBytes;
    const writer = this.isRdb ? valueWriterOf(keyspace, ref) : null;
    const value = writer === null ? this.encoder.freeze?.(ref) : writer.freeze?.(keyspace, ref);
    if (!value) return null;
    const hash = (keyspace.databases[database] as Database).hashOf(ref);
    if (this.sharesHugeValue(ref, keyspace.arena.usedBytes - usedBefore)) this.hugeKeys.add(hash);
    if (writer === null) return { database, head: NOTHING, value, hash };
    headEncoder.out.rewind();
    headEncoder.keyHeader(ref, writer);
    return { database, head: copied(headEncoder.out.finish()), value, hash };
  }

  /** @param copiedBytes - The memory that freezing the value took: a module may freeze a value by copying it. */
  private sharesHugeValue(ref: Ref, copiedBytes: number): boolean {
    const { keyspace } = this;
    const { maxmemory } = keyspace.settings;
    if (maxmemory === 0) return false;
    return keyspace.entryBytes(ref, SIZE_SAMPLES) - copiedBytes > maxmemory * HUGE_SHARE_OF_LIMIT;
  }

  private walk(part: TableWalk): void {
    if (!part.begun) {
      part.begun = true;
      this.encoder.beginDatabase(part.database, part.size, part.expires);
    }
    const count = this.keyDelayUsec() > 0 ? 1 : KEYS_AT_ONCE;
    const next = part.keys.scan(part.cursor, count, (ref) => this.writeOnce(part, ref));
    part.cursor = this.slots === null ? next : skipTo(this.slots, next);
    if (part.cursor !== 0) return;
    this.tableIndex++;
    if (part.isOwned) this.keyspace.lazyFree.addDict(part.keys);
  }

  /** Whether the key of an entry is in one of the wanted slots. */
  private includes(ref: Ref): boolean {
    const { keyspace, slots } = this;
    return slots === null || slots.has(keyspace.slotOf(ref));
  }

  private beginLargeValue(waiting: LargeValue): void {
    this.encoder.select(waiting.database);
    this.out.raw(waiting.head);
    this.current = waiting;
  }

  /** Begins the next large value, or writes a part of the current one. */
  private continueLargeValue(): void {
    const { current } = this;
    if (current === null) return this.beginLargeValue(this.largeValues.shift() as LargeValue);
    if (!current.value.writeSome(this.out)) return;
    current.value.release();
    this.hugeKeys.delete(current.hash);
    this.current = null;
    const { overflow, sideEncoder } = this;
    if (overflow.hasAside) {
      this.handOver();
      overflow.joinAside();
    } else if (sideEncoder.out.size === 0) return;
    this.out.raw(sideEncoder.out.finish());
    sideEncoder.out.rewind();
    sideEncoder.deselectDatabase();
    this.encoder.deselectDatabase();
  }

  private end(): void {
    for (const { database, owed, written } of this.tables) {
      const counts = `${written} keys of database ${database}, not ${owed}`;
      invariant(written === owed, `a snapshot has every key (it has ${counts})`);
    }
    const postponedBytes = this.sideEncoder.out.size + this.overflow.bytes;
    invariant(postponedBytes === 0, 'a snapshot ends after its postponed entries');
    this.encoder.end();
    this.deliver(this.out.takeAll(NOTHING));
    if (this.isRdb) this.writeChecksum();
    this.cleanUp();
  }

  private writeChecksum(): void {
    const footer = new Uint8Array(CHECKSUM_BYTES);
    this.crc?.writeTo(footer, 0);
    this.sink.write(this.compress?.(footer, true) ?? footer);
  }

  /** Gives what was written to the sink, or to the overflow if it must wait. */
  private handOver(): void {
    const { out, overflow } = this;
    if (overflow.isReady || (this.isInBackground && this.sink.isFull)) {
      overflow.add(out.finish());
      out.rewind();
    } else this.deliver(out.takeAll(this.emptyChunk()));
  }

  private deliver(bytes: Uint8Array): void {
    if (this.failure !== null) throw this.failure.error;
    this.crc?.update(bytes);
    this.sink.write(this.compress?.(bytes, false) ?? bytes);
  }

  private emptyChunk(): Uint8Array {
    return this.sink.takeSpare?.() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES + CHUNK_SLACK_BYTES);
  }

  private cleanUp(): void {
    const { keyspace } = this;
    this.done = true;
    this.overflow.close();
    // The owner may keep this object for its statistics.
    this.marked = new BlockSet(keyspace.arena);
    if (keyspace.snapshot === this) keyspace.snapshot = null;
    this.current?.value.release();
    for (const { value } of this.largeValues.splice(0)) value.release();
    for (const part of this.tables.slice(this.tableIndex)) {
      if (part.isOwned) keyspace.lazyFree.addDict(part.keys);
    }
    this.tableIndex = this.tables.length;
  }
}

function countKeysIn(database: Database, slots: SlotSet): number {
  let count = 0;
  for (let slot = slots.from(0); slot < SLOT_COUNT; slot = slots.from(slot + 1)) {
    count += countKeysInSlot(database, slot);
  }
  return count;
}

/** The next cursor of a table by slot that leads to one of these slots; 0 when there are no more. */
function skipTo(slots: SlotSet, cursor: number): number {
  const slot = cursor % SLOT_COUNT;
  if (cursor === 0 || slots.has(slot)) return cursor;
  return slots.from(slot) % SLOT_COUNT;
}
