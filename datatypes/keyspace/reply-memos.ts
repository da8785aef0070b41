/**
 * The stored replies of heavy reads that repeat. datatypes/command/memoized.ts decides what is stored, and uses it.
 *
 * Nothing is invalidated. `Database` advances the version of an entry when it adds the entry, and before the entry changes. So a
 * key with the same entry and version has the same value, in whichever database. Entries share their counters, which costs a
 * miss at worst.
 */
import { NO_BYTES } from '../../protocol/bytes/byte-views.js';
import type { Request } from '../../protocol/request.js';
import type { Ref } from '../store/arena.js';

const SLOTS = 1024;
const VERSION_BITS = 12;
/** Memory of the tables below, and of a memo's objects apart from its request and reply. */
const TABLE_BYTES = 12 * SLOTS + 4 * 2 ** VERSION_BITS;
const MEMO_BYTES = 600;

/** A key of a memo's request, as it was when the reply was stored. */
export interface MemoKey {
  /** The index of its argument. */
  readonly at: number;
  ref: Ref;
  version: number;
}

export class Memo {
  readonly fingerprint: number;
  /** The function of the command. */
  readonly source: object;
  /** Equal for calls that get the same bytes for the same request. */
  readonly variant: number;
  readonly request: Request;
  readonly keys: readonly MemoKey[];
  /** The start of `room`. */
  reply = NO_BYTES;
  room = NO_BYTES;
  /** How often this reply was used. */
  uses = 0;
  /** Whether the memo was neither stored nor used since the last sweep. */
  isIdle = false;

  constructor(
    fingerprint: number,
    source: object,
    variant: number,
    request: Request,
    keys: readonly MemoKey[],
  ) {
    this.fingerprint = fingerprint;
    this.source = source;
    this.variant = variant;
    this.request = request;
    this.keys = keys;
  }

  get bytes(): number {
    return MEMO_BYTES + this.request.memoryBytes + this.room.length;
  }
}

const counterOf = (ref: Ref): number => Math.imul(ref, 0x9e3779b1) >>> (32 - VERSION_BITS);

/** Each request has one slot, by its fingerprint. Of two that share a slot, the later one stays. */
export class ReplyMemos {
  count = 0;
  bytes = TABLE_BYTES;

  private readonly slots = new Array<Memo | null>(SLOTS).fill(null);
  /** For each slot, a digest of the last request that `repeats` was asked about. */
  private readonly marks = new Int32Array(SLOTS);
  private readonly versions = new Int32Array(2 ** VERSION_BITS);

  versionOf(ref: Ref): number {
    return this.versions[counterOf(ref)] as number;
  }

  advance(ref: Ref): void {
    this.versions[counterOf(ref)] = this.versionOf(ref) + 1;
  }

  /** The memo with this fingerprint, which may still be that of another request. */
  get(fingerprint: number): Memo | null {
    const memo = this.slots[fingerprint & (SLOTS - 1)] as Memo | null;
    return memo !== null && memo.fingerprint === fingerprint ? memo : null;
  }

  /** Whether the last request of this slot was probably the same, and had the same version of its keys. */
  repeats(fingerprint: number, version: number): boolean {
    const slot = fingerprint & (SLOTS - 1);
    const previous = this.marks[slot];
    this.marks[slot] = fingerprint + version;
    return previous === this.marks[slot];
  }

  add(memo: Memo): void {
    this.remove(memo.fingerprint);
    this.slots[memo.fingerprint & (SLOTS - 1)] = memo;
    this.count++;
    this.bytes += memo.bytes;
  }

  /** Empties the slot of this fingerprint. */
  remove(fingerprint: number): void {
    const slot = fingerprint & (SLOTS - 1);
    const memo = this.slots[slot] as Memo | null;
    if (memo === null) return;
    this.slots[slot] = null;
    this.count--;
    this.bytes -= memo.bytes;
  }

  /** Removes the memos that were idle since the last call. */
  sweep(): void {
    for (const memo of this.slots) {
      if (memo?.isIdle) this.remove(memo.fingerprint);
      else if (memo !== null) memo.isIdle = true;
    }
  }
}
