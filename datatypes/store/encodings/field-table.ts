/**
 * Large hashes: a Dict of arena blocks, each with a field and, if it is short, its value.
 *
 *   word 0   reference count (the arena's)
 *   word 1   length of the field
 *   word 2   bits 0-10 length of an embedded value; 11-29 its ordinal (see `isOrdered`); 30 has an expire time; 31 has an external value
 *   byte 12  the field; behind it, aligned to a word:
 *            if there is an expire time, three words: ms since 1970, low and high half, and its index in `expiries`
 *            if the value is external, two words: its block, and its length
 *            else, not aligned if there is no expire time: the embedded value
 *
 * A value is changed in place if the new one fits, and if its block has no other owner, such as a reply being sent.
 * Expired fields stay until callers remove them; only `duplicate` leaves them out.
 */
import {
  ByteViews,
  copyWords,
  fewNumbers,
  LONG_COPY_BYTES,
} from '../../../protocol/bytes/byte-views.js';
import { copyLong, moveBytes } from '../../../protocol/bytes/native-copy.js';
import type { ReplyValueWriter } from '../../../protocol/reply-values.js';
import type { Ref } from '../arena.js';
import { Collection, type CollectionMemory, filled } from '../collection.js';
import { Dict, type KeyLayout } from '../dict.js';
import { DICT_STATE_WORDS } from '../dict-directory.js';
import type { ElementBatch } from '../dict-segment.js';
import { NEVER, ValueView } from '../entry.js';
import type { FrozenDict } from '../frozen-dict.js';
import { EXPIRIES_STATE_WORDS, FieldExpiries } from './field-expiries.js';

const FIELD_LAYOUT: KeyLayout = { keyOffset: 12, lengthWord: 1 };
const FIELD_BYTE = 12;
const EXPIRES = 1 << 30;
const EXTERNAL = 1 << 31;
const ORDINAL_SHIFT = 11;
const LENGTH = (1 << ORDINAL_SHIFT) - 1;
const ORDINAL = EXPIRES - 1 - LENGTH;
const MAX_ORDINAL = ORDINAL >>> ORDINAL_SHIFT;
const EXPIRY_WORDS = 3;
/** Longer values are external. */
const MAX_EMBEDDED = 1024;
/** A block is not reused for a new value if it would waste more than the value's length and this. */
const ACCEPTED_WASTE_BYTES = 32;
/** Where the bytes of an external value begin in its block. */
const EXTERNAL_VALUE_BYTE = 4;
const TWO_32 = 2 ** 32;
/** Words of the head: see `listId`, and the ordinal of the next field, which is 0 unless the table `isOrdered`. */
const LIST_ID_WORD = 1 + DICT_STATE_WORDS + EXPIRIES_STATE_WORDS;
const ORDER_WORD = LIST_ID_WORD + 1;

/** ms since 1970, or NEVER. A BigInt where a number would not be exact. */
export type FieldExpireTime = number | bigint;

/** What a reply has of each field. */
export const FieldParts = { names: 1, values: 2, both: 3 } as const;
export type FieldParts = (typeof FieldParts)[keyof typeof FieldParts];

export class FieldTable extends Collection {
  readonly fields: Dict;
  /** The fields that have an expire time. */
  readonly expiries: FieldExpiries;
  private readonly memory: CollectionMemory;
  private readonly views = new ByteViews();
  private readonly releaseField = (ref: Ref): void => this.release(ref);

  constructor(memory: CollectionMemory) {
    const { arena } = memory;
    super(arena, ORDER_WORD);
    this.memory = memory;
    this.fields = new Dict(arena, FIELD_LAYOUT, memory.hash);
    this.expiries = new FieldExpiries(arena, {
      timeOf: (ref) => this.expireAtMs(ref),
      setPlace: (ref, place) => {
        arena.words[ref >>> 16]![this.extraWord(ref) + 2] = place;
      },
    });
  }

  protected openState(words: Int32Array, at: number): void {
    this.fields.open(words, at);
    this.expiries.open(words, at + DICT_STATE_WORDS);
  }

  override get table(): Dict {
    return this.fields;
  }

  get size(): number {
    return this.fields.size;
  }

  override get hasVolatileFields(): boolean {
    return this.expiries.size > 0;
  }

  /**
   * Identifies the list of live fields that `FieldSampler` has made. It becomes 0 when a field is added, changed or moved.
   */
  get listId(): number {
    return this.arena.words[this.head >>> 16]![((this.head & 0xffff) << 2) + LIST_ID_WORD]!;
  }

  set listId(id: number) {
    this.arena.words[this.head >>> 16]![((this.head & 0xffff) << 2) + LIST_ID_WORD] = id;
  }

  /** Whether it remembers in which order its fields came. It then stands for a listpack, which has no place for expire times. */
  get isOrdered(): boolean {
    return this.nextOrdinal !== 0;
  }

  /** Can be turned on only while it is empty. */
  set isOrdered(isOrdered: boolean) {
    this.nextOrdinal = Number(isOrdered);
  }

  private get nextOrdinal(): number {
    return this.arena.words[this.head >>> 16]![((this.head & 0xffff) << 2) + ORDER_WORD]!;
  }

  private set nextOrdinal(ordinal: number) {
    this.arena.words[this.head >>> 16]![((this.head & 0xffff) << 2) + ORDER_WORD] = ordinal;
  }

  /** Visits the blocks of all fields, in their order if they have one. The visitor must not add or remove any. */
  forEach(visit: (ref: Ref) => void): void {
    if (!this.isOrdered) return void this.fields.forEach(visit);
    const refs = this.inOrder();
    for (let i = 0; i < refs.length; i++) visit(refs[i]!);
  }

  /** Replies with all fields that have not expired before `nowMs`, in the order of `forEach`. */
  replyAll(reply: ReplyValueWriter, parts: FieldParts, nowMs: number, batch: ElementBatch): void {
    const hasExpired = this.expiries.earliestMs < nowMs;
    const replyEach = (refs: Uint32Array, count: number): void => {
      for (let i = 0; i < count; i++)
        if (!(hasExpired && this.isExpired(refs[i]!, nowMs)))
          this.replyField(refs[i]!, reply, parts);
    };
    if (this.isOrdered) return replyEach(this.inOrder(), this.size);
    this.fields.forEachBatch(batch, () => {
      for (let i = 0; i < batch.count; i++) this.arena.readAhead(batch.refs[i]!);
      replyEach(batch.refs, batch.count);
    });
  }

  replyField(ref: Ref, reply: ReplyValueWriter, parts: FieldParts): void {
    const page = this.arena.bytes[ref >>> 16]!;
    if (parts !== FieldParts.values) {
      const start = this.fieldStart(ref);
      reply.bulkFrom(ref, page, start, start + this.fieldLength(ref));
    }
    if (parts === FieldParts.names) return;
    const kind = this.kind(ref);
    if ((kind & EXTERNAL) === 0) {
      const start = ((ref & 0xffff) << 4) + this.valueOffset(ref);
      return reply.bulkFrom(ref, page, start, start + (kind & LENGTH));
    }
    const { block, bytes, end, start } = this.viewValue(ref, new ValueView());
    reply.bulkFrom(block, bytes, start, end);
  }

  private inOrder(): Uint32Array {
    const { size } = this;
    const ordinalOf = (ref: Ref): number => (this.kind(ref) & ORDINAL) >>> ORDINAL_SHIFT;
    const refs = fewNumbers(Uint32Array, size);
    // Unless a field has been removed, each one's place is known.
    const isDense = this.nextOrdinal === size + 1;
    let count = 0;
    this.fields.forEach((ref) => {
      refs[isDense ? ordinalOf(ref) - 1 : count++] = ref;
    });
    if (isDense) return refs;
    refs.sort((one, other) => ordinalOf(one) - ordinalOf(other));
    this.nextOrdinal = 1;
    for (const ref of refs) this.number(ref);
    return refs;
  }

  /** Gives a field the next ordinal. No other reader of its block looks at those bits. */
  private number(ref: Ref): void {
    this.setOrdinal(ref, this.nextOrdinal++ << ORDINAL_SHIFT);
  }

  private setOrdinal(ref: Ref, bits: number): void {
    this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 2] = (this.kind(ref) & ~ORDINAL) | bits;
  }

  /** Returns the block of the field `bytes[start, end)`, whose hash is `hash`, or NONE. It may have expired. */
  find(hash: number, bytes: Uint8Array, start: number, end: number): Ref {
    return this.fields.find(hash, bytes, start, end);
  }

  fieldLength(ref: Ref): number {
    return this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 1]!;
  }

  /** The index in `arena.bytes[ref >>> 16]` at which the field begins. */
  fieldStart(ref: Ref): number {
    return ((ref & 0xffff) << 4) + FIELD_BYTE;
  }

  /** Points `view` at a field's name. */
  viewField(ref: Ref, view: ValueView): ValueView {
    view.bytes = this.arena.bytes[ref >>> 16]!;
    view.start = this.fieldStart(ref);
    view.end = view.start + this.fieldLength(ref);
    view.block = ref;
    return view;
  }

  /** Points `view` at a field's value. */
  viewValue(ref: Ref, view: ValueView): ValueView {
    const words = this.arena.words[ref >>> 16]!;
    const kind = this.kind(ref);
    if ((kind & EXTERNAL) === 0) {
      view.bytes = this.arena.bytes[ref >>> 16]!;
      view.start = ((ref & 0xffff) << 4) + this.valueOffset(ref);
      view.end = view.start + (kind & LENGTH);
      view.block = ref;
      return view;
    }
    const word = this.externalWord(ref);
    const block = words[word]! >>> 0;
    view.bytes = this.arena.bytes[block >>> 16]!;
    view.start = ((block & 0xffff) << 4) + EXTERNAL_VALUE_BYTE;
    view.end = view.start + words[word + 1]!;
    view.block = block;
    return view;
  }

  /** ms since 1970, or NEVER. Rounded beyond 2^53: see `expireTimeOf`. */
  expireAtMs(ref: Ref): number {
    if ((this.kind(ref) & EXPIRES) === 0) return NEVER;
    const words = this.arena.words[ref >>> 16]!;
    const at = this.extraWord(ref);
    return words[at + 1]! * TWO_32 + (words[at]! >>> 0);
  }

  /** Whether the field expires before `nowMs`. */
  isExpired(ref: Ref, nowMs: number): boolean {
    if (this.expiries.size === 0) return false;
    const ms = this.expireAtMs(ref);
    return ms !== NEVER && ms < nowMs;
  }

  /** The exact expire time. */
  expireTimeOf(ref: Ref): FieldExpireTime {
    const ms = this.expireAtMs(ref);
    if (ms <= Number.MAX_SAFE_INTEGER) return ms;
    const words = this.arena.words[ref >>> 16]!;
    const at = this.extraWord(ref);
    return (BigInt(words[at + 1]!) << 32n) | BigInt(words[at]! >>> 0);
  }

  /** Adds the field `bytes[start, end)`, which must be new. @param expiresSoon - Leaves room for an expire time. */
  add(
    hash: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    expireTime: FieldExpireTime,
    expiresSoon = false,
  ): Ref {
    this.listId = 0;
    if (this.nextOrdinal > MAX_ORDINAL) this.inOrder();
    if (this.nextOrdinal > MAX_ORDINAL) this.isOrdered = false;
    const spare = expiresSoon ? (-(end - start) & 3) + EXPIRY_WORDS * 4 : 0;
    const ref = this.newField(bytes, start, end, value, valueStart, valueEnd, expireTime, spare);
    try {
      this.fields.insert(hash, ref);
      if (expireTime !== NEVER) this.expiries.add(ref);
    } catch (error) {
      this.fields.remove(hash, ref);
      this.release(ref);
      throw error;
    }
    if (this.isOrdered) this.number(ref);
    return ref;
  }

  /** Changes a field's value and expire time. The field may get a new block. */
  change(
    hash: number,
    ref: Ref,
    value: Uint8Array,
    start: number,
    end: number,
    expireTime: FieldExpireTime,
  ): void {
    this.listId = 0;
    this.fields.unshare(hash, ref);
    if (this.overwrite(ref, value, start, end, expireTime)) return;
    const name = this.arena.bytes[ref >>> 16]!;
    const from = this.fieldStart(ref);
    const next = this.newField(
      name,
      from,
      from + this.fieldLength(ref),
      value,
      start,
      end,
      expireTime,
    );
    this.exchange(hash, ref, next);
  }

  /** Changes or, by NEVER, removes a field's expire time. The field may get a new block. */
  setExpireTime(hash: number, ref: Ref, expireTime: FieldExpireTime): void {
    this.listId = 0;
    this.fields.unshare(hash, ref);
    const hasExpiry = (this.kind(ref) & EXPIRES) !== 0;
    if (hasExpiry && expireTime !== NEVER && this.arena.references(ref) === 1) {
      this.writeExpireTime(ref, expireTime);
      this.expiries.replace(this.placeOf(ref), ref);
      return;
    }
    if (!hasExpiry && (expireTime === NEVER || this.insertExpireTime(ref, expireTime))) return;
    const { arena } = this;
    const words = arena.words[ref >>> 16]!;
    const name = arena.bytes[ref >>> 16]!;
    const from = this.fieldStart(ref);
    const to = from + this.fieldLength(ref);
    if ((this.kind(ref) & EXTERNAL) !== 0) {
      // The new block takes over the external value.
      const word = this.externalWord(ref);
      const next = this.allocate(name, from, to, 0, expireTime, true);
      const nextWords = arena.words[next >>> 16]!;
      const nextWord = this.externalWord(next);
      nextWords[nextWord] = words[word]!;
      nextWords[nextWord + 1] = words[word + 1]!;
      arena.retain(words[word]! >>> 0);
      this.exchange(hash, ref, next);
      return;
    }
    const start = ((ref & 0xffff) << 4) + this.valueOffset(ref);
    const end = start + (this.kind(ref) & LENGTH);
    this.exchange(hash, ref, this.newField(name, from, to, name, start, end, expireTime));
  }

  /** Gives a field its first expire time in place. False, with nothing done, if its block cannot take it. */
  private insertExpireTime(ref: Ref, expireTime: FieldExpireTime): boolean {
    const { arena } = this;
    const kind = this.kind(ref);
    const base = (ref & 0xffff) << 4;
    const from = base + this.valueOffset(ref);
    const to = (this.extraWord(ref) + EXPIRY_WORDS) * 4;
    if ((kind & EXTERNAL) !== 0 || to + (kind & LENGTH) > base + arena.capacity(ref)) return false;
    if (arena.references(ref) !== 1) return false;
    this.expiries.makeRoom();
    moveBytes(arena.bytes[ref >>> 16]!, to, from, from + (kind & LENGTH));
    arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 2] = kind | EXPIRES;
    this.writeExpireTime(ref, expireTime);
    this.expiries.add(ref);
    return true;
  }

  remove(hash: number, ref: Ref): void {
    if ((this.kind(ref) & EXPIRES) !== 0) this.expiries.remove(this.placeOf(ref));
    this.fields.remove(hash, ref);
    this.release(ref);
  }

  /** A view of the fields as they are now, whatever changes later: their blocks, for `viewField` and the like. */
  freeze(): FrozenDict {
    return this.fields.freeze(this.releaseField);
  }

  protected freeElements(): boolean {
    if (this.expiries.size > 0) this.expiries.clear();
    return this.fields.takeSegment(this.releaseField);
  }

  *relocate(count: number): Generator<void> {
    this.expiries.relocate();
    let cursor = 0;
    do {
      cursor = this.fields.relocateSome(cursor, count, (ref, hash) =>
        this.relocateField(ref, hash),
      );
      yield;
    } while (cursor !== 0);
  }

  private relocateField(ref: Ref, hash: number): void {
    const { arena, expiries, fields } = this;
    const next = arena.relocate(ref);
    if (next !== ref) {
      this.listId = 0;
      fields.replace(hash, ref, next);
      if ((this.kind(next) & EXPIRES) !== 0) expiries.replace(this.placeOf(next), next);
      arena.release(ref);
    }
    if ((this.kind(next) & EXTERNAL) !== 0) {
      arena.relocateRefAt(arena.words[next >>> 16]!, this.externalWord(next));
    }
  }

  /** A copy of all fields. Expired ones are copied too: a replay of COPY comes later, and must give the same. */
  duplicate(): FieldTable {
    const { fields, memory } = this;
    return filled(new FieldTable(memory).create(), (copy) => {
      copy.fields.reserve(fields.size);
      fields.forEach((ref, hash) => {
        copy.setOrdinal(copy.addCopy(hash, this, ref), this.kind(ref) & ORDINAL);
      });
      copy.nextOrdinal = this.nextOrdinal;
    });
  }

  bytes(samples: number): number {
    const { fields, expiries } = this;
    let sampled = 0;
    let sum = 0;
    fields.scan(0, samples === 0 ? fields.size : samples, (ref) => {
      sum += this.blockBytes(ref);
      sampled++;
    });
    const elements = sampled === 0 ? 0 : Math.round((sum / sampled) * fields.size);
    return fields.overheadBytes + expiries.bytes + elements;
  }

  /** Throws when the table is not consistent. For tests. */
  check(): void {
    this.fields.check();
    this.expiries.check((ref) => this.placeOf(ref));
    let expiring = 0;
    this.fields.forEach((ref) => {
      if (this.expireAtMs(ref) !== NEVER) expiring++;
    });
    if (expiring !== this.expiries.size) throw new Error('a field is not among the expiries');
  }

  private blockBytes(ref: Ref): number {
    const { arena } = this;
    const own = arena.capacity(ref);
    if ((this.kind(ref) & EXTERNAL) === 0) return own;
    return own + arena.capacity(arena.words[ref >>> 16]![this.externalWord(ref)]! >>> 0);
  }

  private addCopy(hash: number, from: FieldTable, ref: Ref): Ref {
    const { arena } = this;
    const page = arena.bytes[ref >>> 16]!;
    const words = arena.words[ref >>> 16]!;
    const start = from.fieldStart(ref);
    const end = start + from.fieldLength(ref);
    const expireTime = from.expireTimeOf(ref);
    if ((from.kind(ref) & EXTERNAL) === 0) {
      const value = ((ref & 0xffff) << 4) + from.valueOffset(ref);
      return this.add(
        hash,
        page,
        start,
        end,
        page,
        value,
        value + (from.kind(ref) & LENGTH),
        expireTime,
      );
    }
    const word = from.externalWord(ref);
    const block = words[word]! >>> 0;
    const value = arena.bytes[block >>> 16]!;
    const at = ((block & 0xffff) << 4) + EXTERNAL_VALUE_BYTE;
    return this.add(hash, page, start, end, value, at, at + words[word + 1]!, expireTime);
  }

  private kind(ref: Ref): number {
    return this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 2]!;
  }

  /** The first word behind the field, where an expire time is, if there is one. */
  private extraWord(ref: Ref): number {
    return ((ref & 0xffff) << 2) + ((FIELD_BYTE + this.fieldLength(ref) + 3) >>> 2);
  }

  private externalWord(ref: Ref): number {
    return this.extraWord(ref) + ((this.kind(ref) & EXPIRES) === 0 ? 0 : EXPIRY_WORDS);
  }

  /** The offset of an embedded value, in bytes from the start of the block. */
  private valueOffset(ref: Ref): number {
    const fieldEnd = FIELD_BYTE + this.fieldLength(ref);
    if ((this.kind(ref) & EXPIRES) === 0) return fieldEnd;
    return ((fieldEnd + 3) & ~3) + EXPIRY_WORDS * 4;
  }

  private placeOf(ref: Ref): number {
    return this.arena.words[ref >>> 16]![this.extraWord(ref) + 2]!;
  }

  private writeExpireTime(ref: Ref, expireTime: FieldExpireTime): void {
    const words = this.arena.words[ref >>> 16]!;
    const at = this.extraWord(ref);
    if (typeof expireTime === 'bigint') {
      words[at] = Number(BigInt.asIntN(32, expireTime));
      words[at + 1] = Number(expireTime >> 32n);
      return;
    }
    words[at] = expireTime | 0;
    words[at + 1] = Math.floor(expireTime / TWO_32);
  }

  private newField(
    bytes: Uint8Array,
    start: number,
    end: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    expireTime: FieldExpireTime,
    spareBytes = 0,
  ): Ref {
    const { arena } = this;
    const length = valueEnd - valueStart;
    const isExternal = length > MAX_EMBEDDED;
    const ref = this.allocate(bytes, start, end, length, expireTime, isExternal, spareBytes);
    if (!isExternal) {
      this.write(ref, ((ref & 0xffff) << 4) + this.valueOffset(ref), value, valueStart, length);
      return ref;
    }
    const block = arena.allocateFor(ref, EXTERNAL_VALUE_BYTE + length);
    const words = arena.words[ref >>> 16]!;
    const word = this.externalWord(ref);
    words[word] = block;
    words[word + 1] = length;
    this.write(block, ((block & 0xffff) << 4) + EXTERNAL_VALUE_BYTE, value, valueStart, length);
    return ref;
  }

  /** Makes a block with the field and its expire time. The value is undefined. */
  private allocate(
    bytes: Uint8Array,
    start: number,
    end: number,
    length: number,
    expireTime: FieldExpireTime,
    isExternal: boolean,
    spareBytes = 0,
  ): Ref {
    const fieldLength = end - start;
    const hasExpiry = expireTime !== NEVER;
    let size = FIELD_BYTE + fieldLength;
    if (hasExpiry || isExternal) {
      size = ((size + 3) & ~3) + (hasExpiry ? EXPIRY_WORDS * 4 : 0) + (isExternal ? 8 : 0);
    }
    const ref = this.arena.allocate(isExternal ? size : size + length + spareBytes);
    const words = this.arena.words[ref >>> 16]!;
    const word = (ref & 0xffff) << 2;
    words[word + 1] = fieldLength;
    words[word + 2] = (hasExpiry ? EXPIRES : 0) | (isExternal ? EXTERNAL : length);
    this.write(ref, this.fieldStart(ref), bytes, start, fieldLength);
    if (hasExpiry) this.writeExpireTime(ref, expireTime);
    return ref;
  }

  private write(ref: Ref, at: number, from: Uint8Array, start: number, length: number): void {
    const page = ref >>> 16;
    if (length < LONG_COPY_BYTES) {
      copyWords(this.views.of(from), start, this.arena.views[page]!, at, length);
    } else {
      copyLong(from, start, start + length, this.arena.bytes[page]!, at);
    }
  }

  /**
   * Replaces an embedded value in place. False, with nothing done, when that is not possible, or would waste memory.
   */
  private overwrite(
    ref: Ref,
    value: Uint8Array,
    start: number,
    end: number,
    expireTime: FieldExpireTime,
  ): boolean {
    const kind = this.kind(ref);
    const length = end - start;
    const hasExpiry = (kind & EXPIRES) !== 0;
    if ((kind & EXTERNAL) !== 0 || length > MAX_EMBEDDED || hasExpiry !== (expireTime !== NEVER)) {
      return false;
    }
    const offset = this.valueOffset(ref);
    const spare = this.arena.capacity(ref) - offset - length;
    if (spare < 0 || spare > length + ACCEPTED_WASTE_BYTES) return false;
    if (this.arena.references(ref) !== 1) return false;
    this.arena.words[ref >>> 16]![((ref & 0xffff) << 2) + 2] = (kind & ~LENGTH) | length;
    this.write(ref, ((ref & 0xffff) << 4) + offset, value, start, length);
    if (hasExpiry) {
      this.writeExpireTime(ref, expireTime);
      this.expiries.replace(this.placeOf(ref), ref);
    }
    return true;
  }

  /** Replaces a field's block by `next`, and releases the old one; `next` instead when there is no memory. */
  private exchange(hash: number, ref: Ref, next: Ref): void {
    const was = (this.kind(ref) & EXPIRES) !== 0;
    const is = (this.kind(next) & EXPIRES) !== 0;
    if (!was && is) this.addExpiry(next);
    this.setOrdinal(next, this.kind(ref) & ORDINAL);
    this.fields.replace(hash, ref, next);
    if (was && is) this.expiries.replace(this.placeOf(ref), next);
    else if (was) this.expiries.remove(this.placeOf(ref));
    this.release(ref);
  }

  private addExpiry(ref: Ref): void {
    try {
      this.expiries.add(ref);
    } catch (error) {
      this.release(ref);
      throw error;
    }
  }

  /** Releases a field's block, and with its last owner the external value. */
  private release(ref: Ref): void {
    const { arena } = this;
    if ((this.kind(ref) & EXTERNAL) !== 0 && arena.references(ref) === 1) {
      arena.release(arena.words[ref >>> 16]![this.externalWord(ref)]! >>> 0);
    }
    arena.release(ref);
  }
}
