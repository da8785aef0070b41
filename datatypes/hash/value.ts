/**
 * A hash as commands see it, whether it is a small one in a listpack or a large one in a hash table.
 *
 * The settings say which hashes have the encoding `listpack`. The others are a `hashtable` for clients. But a few long
 * fields take less memory and time in a listpack too, so they stay in one until they exceed the limits below: see
 * `Encoding.packedTable`. A hash never becomes more compact again. In turn, a small hash whose fields expire is a
 * `listpack` for clients, but needs a table: see `FieldTable.isOrdered`.
 *
 * `open` points a `HashValue` at an entry. After changes, `writeBack` updates the entry, as the value may have moved. A
 * keyspace has one such object, so a call allocates nothing.
 *
 * Expired fields are invisible to readers. They still take memory, and HLEN counts them, until a command overwrites
 * them or active expiry deletes them.
 */

import type { ReplyValueWriter } from '../../protocol/reply-values.js';
import { expiredBefore } from '../../runtime/clock.js';
import { type Call, EventClass } from '../command/call.js';
import { HeapBytes } from '../heap.js';
import type { Database } from '../keyspace/database.js';
import { OnExpiry } from '../keyspace/expired-keys.js';
import type { Keyspace } from '../keyspace/keyspace.js';
import { NONE, type Ref } from '../store/arena.js';
import { filled } from '../store/collection.js';
import { ElementBatch } from '../store/dict-segment.js';
import { type FieldExpireTime, FieldParts, FieldTable } from '../store/encodings/field-table.js';
import { Listpack } from '../store/encodings/listpack.js';
import { textBytes } from '../store/encodings/listpack-format.js';
import { Replacements } from '../store/encodings/listpack-replacements.js';
import { Encoding, NEVER, Type, ValueView } from '../store/entry.js';
import { FieldSampler } from './field-sampler.js';

/** The most that a listpack adds to the bytes of a field and its value. */
const PAIR_BYTES = 20;
/** Limits of a `packedTable`: up to them searching and moving its bytes costs no more than a hash table does. */
const MAX_PACKED_FIELDS = 16;
const MAX_PACKED_BYTES = 2048;
/** As the expire time in `put`: the field keeps the one it has. */
export const KEEP_TTL = -2;

/** Visits a field and its value. Both views are valid during the call only. */
export type PairVisitor = (field: ValueView, value: ValueView) => void;

export class HashValue {
  /** See `Keyspace.forgetViews`. */
  static readonly isView = true;

  /** The value of the field that `find` found. */
  readonly value = new ValueView();
  /** The entry; NONE when the key is missing. */
  ref: Ref = NONE;
  /** The hash table of a large hash; null for a listpack. */
  table: FieldTable | null = null;
  /** Whether the encoding is `packedTable`. */
  private isPackedTable = false;
  /** The position behind the pair that `put` has last overwritten: often the next field to be set is there. */
  private nextPacked = 0;
  /** See `expectPuts`. */
  private replacements: Replacements | null = null;
  /** Whether the listpack was made with room for fields to come. */
  private hasRoom = false;
  /** See `expectExpiries`. */
  private expiriesToCome = 0;
  /** Whether `find` found its field. */
  found = false;
  /** How many expired fields `put` has overwritten. */
  overwrittenExpired = 0;

  private keyspace!: Keyspace;
  private listpack!: Listpack;
  /** Shows the hash table of any large hash: then `table` is this object. */
  private tables!: FieldTable;
  /** Fields that expire before this time are expired. */
  private nowMs = NaN;
  /** The hash and the block of the last field that was looked up in a table. */
  private hash = 0;
  private at: Ref = NONE;
  private readonly field = new ValueView();

  open(keyspace: Keyspace, ref: Ref): this {
    if (this.keyspace !== keyspace) {
      this.keyspace = keyspace;
      this.listpack = new Listpack(keyspace.arena);
      this.tables = keyspace.collections.viewer(Type.hash, FieldTable);
    }
    this.ref = ref;
    this.table = null;
    this.isPackedTable = false;
    this.nextPacked = 0;
    this.replacements = null;
    this.hasRoom = false;
    this.expiriesToCome = 0;
    this.overwrittenExpired = 0;
    this.nowMs = keyspace.onExpiry === OnExpiry.ignore ? 0 : expiredBefore(keyspace.clock);
    if (ref === NONE) return this;
    const encoding = keyspace.entries.encoding(ref);
    if (encoding === Encoding.hashtable) {
      this.table = this.tables.open(keyspace.entries.value(ref));
    } else {
      keyspace.entries.openPacked(ref, this.listpack);
      this.isPackedTable = encoding === Encoding.packedTable;
    }
    return this;
  }

  /** Sets the key in argument `i` to an empty hash if it is missing, with room for `room` bytes. */
  create(call: Call, i: number, room = 0): void {
    if (this.ref !== NONE) return;
    this.hasRoom = room > 0;
    const start = call.start(i);
    const end = call.end(i);
    this.ref = call.db.addPacked(call.buffer, start, end, Type.hash, this.listpack, room);
  }

  /** Whether any field has an expiry. */
  get isVolatile(): boolean {
    return this.table?.hasVolatileFields ?? false;
  }

  /** The number of fields, including expired ones. */
  get size(): number {
    if (this.ref === NONE) return 0;
    return this.table === null ? this.listpack.count >>> 1 : this.table.size;
  }

  /** The number of fields that are not expired. */
  get visibleSize(): number {
    const { table } = this;
    if (table === null || table.expiries.size === 0) return this.size;
    return table.size - table.expiries.countBefore(this.nowMs);
  }

  /** Looks up field `bytes[start, end)`. If it exists, `value` is then its value. */
  find(bytes: Uint8Array, start: number, end: number): boolean {
    this.found = this.lookUp(bytes, start, end);
    return this.found;
  }

  private lookUp(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.ref === NONE) return false;
    if (this.table !== null) return this.findInTable(this.table, bytes, start, end);
    const { listpack } = this;
    const p = listpack.find(listpack.first(), bytes, start, end, 1);
    if (p === 0) return false;
    this.viewPacked(listpack.next(p), this.value);
    return true;
  }

  private findInTable(table: FieldTable, bytes: Uint8Array, start: number, end: number): boolean {
    this.hash = this.keyspace.hash.hash(bytes, start, end);
    this.at = table.find(this.hash, bytes, start, end);
    if (this.at === NONE || table.isExpired(this.at, this.nowMs)) return false;
    table.viewValue(this.at, this.value);
    return true;
  }

  private viewPacked(p: number, view: ValueView): void {
    const { listpack } = this;
    listpack.readText(p);
    view.bytes = listpack.source;
    view.start = listpack.start;
    view.end = listpack.end;
    view.block = NONE;
  }

  /** Whether the field that `find` has not found is stored, but has expired. */
  get foundExpired(): boolean {
    return !this.found && this.table !== null && this.at !== NONE;
  }

  /** The expire time of the field that `find` found. */
  get foundExpireTime(): FieldExpireTime {
    return this.table === null ? NEVER : this.table.expireTimeOf(this.at);
  }

  /** Sets the expire time of the field that `find` found, `bytes[start, end)`. NEVER removes it. */
  setFoundExpireTime(
    bytes: Uint8Array,
    start: number,
    end: number,
    expireTime: FieldExpireTime,
  ): void {
    if (this.table === null) {
      if (expireTime === NEVER) return;
      this.findInTable(this.unpack(!this.isPackedTable), bytes, start, end);
    }
    this.table?.setExpireTime(this.hash, this.at, expireTime);
  }

  /**
   * Sets field `bytes[start, end)`. Returns whether it is new.
   *
   * @param expireTime - May be NEVER or KEEP_TTL.
   */
  put(
    bytes: Uint8Array,
    start: number,
    end: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    expireTime: FieldExpireTime = NEVER,
  ): boolean {
    const expires = expireTime !== NEVER && expireTime !== KEEP_TTL;
    if (this.table === null && !expires && this.mayPack(end - start, valueEnd - valueStart)) {
      return this.putPacked(bytes, start, end, value, valueStart, valueEnd);
    }
    const table = this.table ?? this.unpack(!this.isPackedTable);
    const { hashMaxListpackEntries, hashMaxListpackValue } = this.keyspace.settings;
    if (Math.max(end - start, valueEnd - valueStart) > hashMaxListpackValue)
      table.isOrdered = false;
    const exists = this.findInTable(table, bytes, start, end);
    if (this.at === NONE) {
      const atMs = expireTime === KEEP_TTL ? NEVER : expireTime;
      table.add(this.hash, bytes, start, end, value, valueStart, valueEnd, atMs);
      if (table.size > hashMaxListpackEntries) table.isOrdered = false;
      return true;
    }
    if (!exists) this.overwrittenExpired++;
    const kept = exists ? table.expireTimeOf(this.at) : NEVER;
    const atMs = expireTime === KEEP_TTL ? kept : expireTime;
    table.change(this.hash, this.at, value, valueStart, valueEnd, atMs);
    return !exists;
  }

  /** Whether a field and a value of these lengths can be added to the listpack. */
  private mayPack(fieldLength: number, valueLength: number): boolean {
    if (!this.isPackedTable) {
      const longest = this.keyspace.settings.hashMaxListpackValue;
      if (fieldLength <= longest && valueLength <= longest) return true;
      this.leaveListpack();
    }
    return this.table === null && fieldLength + valueLength <= MAX_PACKED_BYTES;
  }

  private putPacked(
    bytes: Uint8Array,
    start: number,
    end: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
  ): boolean {
    const { listpack } = this;
    const { nextPacked } = this;
    const isNext = nextPacked !== 0 && listpack.equals(nextPacked, bytes, start, end);
    const p = isNext ? nextPacked : listpack.find(listpack.first(), bytes, start, end, 1);
    this.nextPacked = 0;
    if (p !== 0) {
      const at = listpack.next(p);
      if (this.replacements === null) listpack.replace(at, value, valueStart, valueEnd);
      else this.replacements.add(at, value, valueStart, valueEnd);
      this.nextPacked = listpack.next(at);
      if (this.isPackedTable) this.unpackIfLarge();
      return false;
    }
    listpack.reserve(end - start + valueEnd - valueStart + PAIR_BYTES);
    listpack.append(bytes, start, end);
    listpack.append(value, valueStart, valueEnd);
    if (this.isPackedTable) this.unpackIfLarge();
    else if (listpack.count >>> 1 > this.keyspace.settings.hashMaxListpackEntries) {
      this.leaveListpack();
    }
    return true;
  }

  /** Called before `count` calls of `put`. Their values must stay where they are, and cannot be read, until `writeBack`. */
  expectPuts(count: number): void {
    if (count > 1 && this.table === null && !this.isPackedTable)
      this.replacements = new Replacements(this.listpack);
  }

  private applyReplacements(): void {
    this.replacements?.apply();
    this.replacements = null;
    this.nextPacked = 0;
  }

  /** Removes a field. Returns false when it does not exist. */
  remove(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.ref === NONE) return false;
    const { table, listpack } = this;
    if (table !== null) {
      if (!this.findInTable(table, bytes, start, end)) return false;
      table.remove(this.hash, this.at);
      return true;
    }
    const p = listpack.find(listpack.first(), bytes, start, end, 1);
    if (p === 0) return false;
    this.nextPacked = 0;
    listpack.remove(p, 2);
    return true;
  }

  /** As `remove`, but also removes a field that is expired. */
  removeEvenExpired(bytes: Uint8Array, start: number, end: number): boolean {
    const { nowMs } = this;
    this.nowMs = 0;
    const removed = this.remove(bytes, start, end);
    this.nowMs = nowMs;
    return removed;
  }

  /**
   * Gets ready for the fields and values from argument `from` on. Creates the hash if the key in argument `i` is
   * missing, and gives up the encoding `listpack` if they exceed its limits. Like Valkey's HSET, which checks
   * all of them before it sets the first.
   */
  prepare(call: Call, i: number, from: number): void {
    const { hashMaxListpackEntries, hashMaxListpackValue } = this.keyspace.settings;
    let fits = (call.argc - from) >>> 1 <= hashMaxListpackEntries;
    if (this.table !== null) {
      if (!fits) this.table.isOrdered = false;
      return;
    }
    let bytes = 0;
    for (let at = from; at < call.argc; at++) {
      const length = call.length(at);
      if (length > hashMaxListpackValue) fits = false;
      bytes += textBytes(length);
    }
    const isLarge = !fits && bytes > MAX_PACKED_BYTES;
    this.create(call, i, isLarge ? 0 : bytes);
    if (isLarge) this.unpack();
    else if (!fits) this.leaveListpack();
  }

  /** Gives up the encoding `listpack`, whatever the size. */
  leaveListpack(): void {
    if (this.table !== null || this.isPackedTable) return;
    this.applyReplacements();
    this.isPackedTable = true;
    this.keyspace.entries.setEncoding(this.ref, Encoding.packedTable);
    this.unpackIfLarge();
  }

  /** Makes room for `count` fields in an empty hash that has left the encoding `listpack`. */
  reserve(count: number): void {
    if (count > MAX_PACKED_FIELDS) this.unpack().fields.reserve(count);
  }

  private unpackIfLarge(): void {
    const { listpack } = this;
    const isSmall =
      listpack.count <= MAX_PACKED_FIELDS * 2 && listpack.byteLength <= MAX_PACKED_BYTES;
    if (!isSmall) this.unpack();
  }

  /** Called before `count` fields get an expire time, for which a listpack has no place. */
  expectExpiries(count: number): void {
    this.expiriesToCome = count;
  }

  /** Converts a listpack to a hash table. */
  private unpack(keepsOrder = false): FieldTable {
    this.applyReplacements();
    const { keyspace, listpack, ref } = this;
    const { entries } = keyspace;
    // The listpack may have moved since the entry was last updated. There may be no memory for the table.
    listpack.leaveEntry();
    entries.setValue(ref, listpack.block);
    const table = filled(this.tables.create(), (next) => {
      const { size } = this;
      const hasRoom = 2 * this.expiriesToCome > size;
      if (size > 0) next.fields.reserve(size);
      next.isOrdered = keepsOrder;
      const add: PairVisitor = (field, value) => {
        const hash = keyspace.hash.hash(field.bytes, field.start, field.end);
        const { bytes, start, end } = value;
        next.add(hash, field.bytes, field.start, field.end, bytes, start, end, NEVER, hasRoom);
      };
      for (let p = listpack.first(); p !== 0;) p = this.visitPacked(p, add);
    });
    listpack.free();
    entries.setValue(ref, table.head);
    entries.setEncoding(ref, Encoding.hashtable);
    this.table = table;
    return table;
  }

  /** Updates the entry. To be called after changes, before the key is used in any other way. `ref` may change. */
  writeBack(db: Database): void {
    if (this.ref === NONE) return;
    if (this.table !== null) {
      this.ref = db.trimEntry(this.ref);
      db.setHasVolatileFields(this.ref, this.table.hasVolatileFields);
      return;
    }
    this.applyReplacements();
    if (this.hasRoom) this.listpack.trim();
    this.ref = db.storePacked(this.ref, this.listpack);
  }

  /** As `writeBack`, for an entry that is in no database yet. */
  store(): void {
    const { table, listpack } = this;
    const { arena, entries } = this.keyspace;
    const next = table ? entries.trimmed(this.ref) : entries.storePacked(this.ref, listpack);
    if (next !== this.ref) arena.release(this.ref);
    this.ref = next;
    if (table) entries.setHasVolatileFields(next, table.hasVolatileFields);
  }

  /** Counts the expired fields that `put` has overwritten, and sends their keyspace event for key argument `i`. */
  notifyOverwritten(call: Call, i: number): void {
    if (this.overwrittenExpired === 0) return;
    call.keyspace.stats.expiredFields += this.overwrittenExpired;
    call.effects.notify(call.db, EventClass.hash, 'hexpired', call.bytes(i));
  }

  /** Visits every field that is not expired. The visitor must not change the hash. */
  forEach(visit: PairVisitor): void {
    if (this.ref === NONE) return;
    const { table } = this;
    if (table !== null) {
      table.forEach((ref) => {
        if (!table.isExpired(ref, this.nowMs)) this.visitField(table, ref, visit);
      });
      return;
    }
    const { listpack } = this;
    for (let p = listpack.first(); p !== 0;) p = this.visitPacked(p, visit);
  }

  /** Replies with the names or values, or both, of all fields that are not expired. */
  replyAll(reply: ReplyValueWriter, parts: FieldParts): void {
    if (this.ref === NONE) return;
    const { listpack, table } = this;
    if (table !== null) {
      const batch = this.keyspace.singleton(ElementBatch);
      return table.replyAll(reply, parts, this.nowMs, batch);
    }
    const p = parts === FieldParts.values ? listpack.seek(1) : listpack.first();
    if (parts === FieldParts.both) listpack.replyWithMany(p, listpack.count, reply);
    else listpack.replyWithMany(p, listpack.count >>> 1, reply, 2);
  }

  /** As `replyAll`, for the wanted ones among about `count` fields from `cursor` on. Returns the next cursor; 0 at the end. */
  replySome(
    reply: ReplyValueWriter,
    parts: typeof FieldParts.names | typeof FieldParts.both,
    cursor: number,
    count: number,
    isWanted: (name: Uint8Array, start: number, end: number) => boolean,
  ): number {
    const { listpack, table } = this;
    if (table === null) {
      for (let p = listpack.first(); p !== 0; p = listpack.next(listpack.next(p))) {
        listpack.readText(p);
        if (isWanted(listpack.source, listpack.start, listpack.end))
          listpack.replyWithMany(p, parts === FieldParts.both ? 2 : 1, reply);
      }
      return 0;
    }
    const pages = this.keyspace.arena.bytes;
    const hasExpired = table.expiries.earliestMs < this.nowMs;
    const visit = (ref: Ref): void => {
      if (hasExpired && table.isExpired(ref, this.nowMs)) return;
      const start = table.fieldStart(ref);
      if (isWanted(pages[ref >>> 16] as Uint8Array, start, start + table.fieldLength(ref)))
        table.replyField(ref, reply, parts);
    };
    if (!table.isOrdered) return table.fields.scan(cursor, count, visit);
    table.forEach(visit);
    return 0;
  }

  /** Returns a function that visits a random field at each call, or null if all fields have expired. */
  randomVisitor(visit: PairVisitor): (() => void) | null {
    const { table, listpack, size } = this;
    const { random } = this.keyspace;
    if (size === 0) return null;
    if (table === null) return () => this.visitPacked(listpack.seek(random.int(size) * 2), visit);
    const sampler = new FieldSampler(this.keyspace, table, this.nowMs);
    if (table.expiries.earliestMs < this.nowMs && sampler.one() === NONE) return null;
    return () => this.visitField(table, sampler.one(), visit);
  }

  /** Returns up to `count` different random fields, which must be much fewer than the table has. */
  drawFew(table: FieldTable, count: number): Ref[] | Uint32Array {
    this.keyspace.heap.reserve(count * HeapBytes.setEntry);
    return new FieldSampler(this.keyspace, table, this.nowMs).different(count);
  }

  visitField(table: FieldTable, ref: Ref, visit: PairVisitor): void {
    visit(table.viewField(ref, this.field), table.viewValue(ref, this.value));
  }

  /** Visits the pair at `p` and returns the position of the next. */
  private visitPacked(p: number, visit: PairVisitor): number {
    const { listpack, field, value } = this;
    const at = listpack.next(p);
    this.viewPacked(p, field);
    if (listpack.isInteger) {
      // Reading the value may overwrite the digits.
      field.bytes = listpack.copyOf(p);
      field.start = 0;
      field.end = field.bytes.length;
    }
    this.viewPacked(at, value);
    visit(field, value);
    return listpack.next(at);
  }
}

/** The hash of entry `ref`, valid until the next call. */
function hashAt(call: Call, ref: Ref): HashValue {
  return call.keyspace.singleton(HashValue).open(call.keyspace, ref);
}

/** The hash of the key in argument `i`, for reading. @throws {Refusal} WRONG_TYPE. */
export function readHash(call: Call, i: number): HashValue {
  return hashAt(call, call.readAs(i, Type.hash));
}

/** As `readHash`, for a command that writes. */
export function writeHash(call: Call, i: number): HashValue {
  return hashAt(call, call.writeAs(i, Type.hash));
}

/** Replies with a field or value as a bulk string. */
export function replyView(call: Call, view: ValueView): void {
  if (view.block === NONE) call.reply.bulk(view.bytes, view.start, view.end);
  else call.reply.bulkFrom(view.block, view.bytes, view.start, view.end);
}

/** Replies with the value of the field in argument `i`, or with nil. */
export function replyValue(call: Call, hash: HashValue, i: number): void {
  if (hash.find(call.buffer, call.start(i), call.end(i))) replyView(call, hash.value);
  else call.reply.nil();
}
