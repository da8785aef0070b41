/**
 * Loads an RDB file or stream into the databases. The bytes arrive in pieces.
 *
 * Only a window of the file is in memory. A part (a key with its value, an auxiliary field, an opcode) is read once
 * it is complete, except that collections and long strings are read as their bytes arrive: see `rdb/reading.ts`. The
 * window grows beyond its usual size only for a single element that does not fit.
 */

import type { Database } from '../datatypes/keyspace/database.js';
import type { Keyspace } from '../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../datatypes/store/arena.js';
import { Dict } from '../datatypes/store/dict.js';
import { NEVER } from '../datatypes/store/entry.js';
import { copied, NO_BYTES, withView } from '../protocol/bytes/byte-views.js';
import { toLatin1 } from '../protocol/bytes/bytes.js';
import { INT64_MAX } from '../protocol/bytes/numbers.js';
import { corruptionOf, typeText } from './rdb/corruption.js';
import { Crc64 } from './rdb/crc64.js';
import {
  canReadRdbVersion,
  isForeignType,
  isForeignVersion,
  NEWEST_RDB_VERSION,
} from './rdb/dump-payload.js';
import { RDB_MODULE_1 } from './rdb/modules.js';
import { CHECKSUM_SINCE, HEAD_BYTES, MAGIC, OLD_MAGIC, Opcode } from './rdb/opcodes.js';
import { RdbReader } from './rdb/reader.js';
import type { Reading } from './rdb/reading.js';
import { Reservation } from './rdb/reservation.js';
import type { ImportedSlots } from './rdb-encoder.js';
import type { KeyMetadata } from './values/format.js';
import { readerFor } from './values/formats.js';
import { type AuxiliaryLoad, HINT_PREFIX, ModuleFormats } from './values/module.js';
import { LACKED_TYPES } from './values/redis.js';

/** The file cannot be loaded. */
export class RdbFailure extends Error {
  /** Whether the file has a version or content that this server cannot read, rather than being damaged. */
  readonly isIncompatible: boolean;
  /** Whether the file ends too early. */
  readonly isTruncated: boolean;
  /** Where the key or other part begins that cannot be loaded. In a compressed file, an offset in its contents. */
  offset = 0;

  constructor(message: string, { isIncompatible = false, isTruncated = false } = {}) {
    super(message);
    this.isIncompatible = isIncompatible;
    this.isTruncated = isTruncated;
  }
}

const JOB_NAME_BYTES = 40;
const FIELDS_PER_REPORT = 1024;
const MAX_VIEWED_BYTES = 32 * 1024 * 1024;

/** Receives the events of a load. */
export interface LoadListener {
  /** The file's version is supported: from now on the old data may be deleted. */
  started(isOfRedis: boolean): void;
  /** An auxiliary field of the file. */
  auxField(name: string, value: Uint8Array): void;
  /** A function library. Returns why it cannot be loaded, or null. */
  functionLibrary(code: Uint8Array): string | null;
  /** The server that wrote the file was importing these slots. */
  importedSlots?(slots: ImportedSlots): void;
  /** An expired key was skipped. It is valid during the call. */
  expiredKey?(database: Database, key: Uint8Array): void;
  /** Expired fields of a hash were skipped. The key is valid during the call. */
  expiredFields?(database: Database, key: Uint8Array, fields: readonly Uint8Array[]): void;
  /** A key with an empty collection was skipped. */
  emptyKey(key: Uint8Array): void;
  /** The file has no checksum. */
  noChecksum(): void;
}

/** Looks at a file that is being checked. */
export interface LoadInspector {
  /** @param offset - Where the field ends. */
  auxField(name: Uint8Array, value: Uint8Array, offset: number): void;
  /** With this, each key is freed once it is read. Returns false if the key has occurred before. */
  passKey?: (database: Database, ref: Ref) => boolean;
}

export interface LoadOptions {
  readonly keyspace: Keyspace;
  /** Where the keys go. Default: the databases of the keyspace. */
  readonly databases?: readonly Database[];
  /** Gets the auxiliary sections of modules, to be loaded later. Default: they are loaded at once. */
  readonly auxiliaryLoads?: AuxiliaryLoad[];
  readonly listener: LoadListener;
  readonly inspector?: LoadInspector | undefined;
  /** See `canReadRdbVersion`. */
  readonly relaxed: boolean;
  /** Whether a wrong checksum is an error. */
  readonly verifiesChecksum: boolean;
  /** Whether expired keys and hash fields are skipped. */
  readonly dropsExpired: boolean;
  /** For a copy in memory: by how much keys expire later, and before which time they count as expired. Default: now. */
  readonly expiry?: { readonly laterMs: number; readonly beforeMs: number } | undefined;
  /** Whether error messages may contain the key's name. */
  readonly namesKeys: boolean;
  /** Whether an existing key is replaced. If not, a duplicate key is an error. */
  readonly replaces: boolean;
}

/** The window starts small, as most files of tests are. It grows with the file to its usual size, and for long elements. */
const FIRST_WINDOW_BYTES = 32 * 1024;
const USUAL_WINDOW_BYTES = 1024 * 1024;
/** The least size of a key with its value in a file, approximately. */
const MIN_BYTES_PER_KEY = 8;

const newWindow = (bytes: number): Uint8Array => withView(Buffer.allocUnsafeSlow(bytes));

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

/** A part that has begun, and waits for more bytes. */
interface SuspendedPart {
  readonly reading: Reading<void>;
  /** Where it begins in the file. */
  readonly offset: number;
}

export class RdbLoader {
  keysLoaded = 0;
  keysExpired = 0;
  emptyKeys = 0;
  /** Number of hashes whose fields had all expired. */
  expiredHashes = 0;
  /** Number of bytes received. */
  bytesTaken = 0;
  /** Number of bytes still to come, if it is known. A length beyond it is an error at once. */
  bytesLeft = Infinity;
  isDone = false;

  private readonly options: LoadOptions;
  private readonly reader = new RdbReader();
  private readonly crc: Crc64 | null;
  private window = newWindow(FIRST_WINDOW_BYTES);
  /** The unread bytes are `window[from, to)`; the checksum covers `window[0, checksummed)`. */
  private from = 0;
  private to = 0;
  private checksummed = 0;
  /** Offset of the window in the file. */
  private offset = 0;
  private version = 0;
  private readonly databases: readonly Database[];
  private database: Database;
  private suspended: SuspendedPart | null = null;
  /** The number of bytes that must arrive before reading can continue. */
  private missingBytes = 0;
  private isAbandoned = false;
  private reservation: Reservation | null = null;

  /** Expire time and access data for the next key. */
  private expireAtMs = NO_EXPIRY;
  private idleSeconds = -1;
  private frequency = -1;

  constructor(options: LoadOptions) {
    this.options = options;
    this.crc = options.verifiesChecksum ? new Crc64() : null;
    this.databases = options.databases ?? options.keyspace.databases;
    this.database = this.databases[0] as Database;
  }

  /** Returns memory for the next bytes of the file. After writing to it, call `take`. */
  room(): Uint8Array {
    if (this.from > 0) this.compact();
    const { length } = this.window;
    const needed = this.to + this.missingBytes;
    if (this.to === length) {
      // A length is trusted only if the rest of the file is known to be that long.
      this.resize(this.bytesLeft === Infinity ? 2 * length : Math.max(2 * length, needed + length));
    } else if (length < USUAL_WINDOW_BYTES && length <= this.bytesTaken) this.resize(2 * length);
    return this.window.subarray(this.to, this.to + USUAL_WINDOW_BYTES);
  }

  /** Reads all parts that are complete, after `count` bytes were written to `room()`. @throws {RdbFailure} */
  take(count: number): void {
    this.to += count;
    this.bytesTaken += count;
    this.bytesLeft -= count;
    this.missingBytes -= count;
    if (this.missingBytes > 0) return;
    const { arena } = this.options.keyspace;
    arena.isLoading = true;
    try {
      this.readParts();
    } finally {
      arena.isLoading = false;
    }
  }

  /** Like `room` and `take`, for bytes that are in memory. @returns How many it took before the RDB ended. */
  takeFrom(bytes: Uint8Array): number {
    let at = 0;
    while (at < bytes.length && !this.isDone) {
      const room = this.room();
      const part = bytes.subarray(at, at + room.length);
      room.set(part);
      at += part.length;
      this.take(part.length);
      this.reserveSome();
    }
    return at;
  }

  /** Takes a step that makes room for the keys to come. Returns false if none is needed. */
  reserveSome(): boolean {
    return !this.isDone && this.reservation?.step() === true;
  }

  /** Ends the input. @throws {RdbFailure} When the file is incomplete. */
  finish(): void {
    this.bytesLeft = 0;
    if (!this.isDone) this.readParts();
  }

  /** Frees the value that was being read. Must be called if a load stops before it is done or has failed. */
  abandon(): void {
    this.isAbandoned = true;
    this.suspended?.reading.return();
  }

  /** Whether the version of the file is supported. */
  get hasStarted(): boolean {
    return this.version !== 0;
  }

  /** The offset in the file of the part that is read next. */
  get partOffset(): number {
    return this.suspended?.offset ?? this.offset + this.from;
  }

  /** Bytes received after the end of the RDB contents. */
  get rest(): Uint8Array {
    return this.window.subarray(this.from, this.to);
  }

  private readParts(): void {
    const { reader } = this;
    // The rest of a value must not be taken for further parts.
    if (this.isAbandoned) throw this.truncated();
    reader.bytesToCome = Math.max(0, this.bytesLeft);
    while (!this.isDone) {
      reader.point(this.window, this.from, this.to);
      if (this.suspended !== null) this.advance(this.suspended.reading);
      else if (this.version === 0) this.readHead();
      else this.readPart();
      if (reader.failed) return this.awaitBytes();
      this.from = reader.at;
    }
  }

  /** Called when the reader has failed. @throws {RdbFailure} Unless more bytes may help. */
  private awaitBytes(): void {
    const { missingBytes, reason } = this.reader;
    this.missingBytes = missingBytes;
    if (missingBytes > 0 && missingBytes <= this.bytesLeft) return;
    this.abandon();
    if (missingBytes === 0 && reason !== null) throw this.damaged(reason);
    throw this.truncated();
  }

  /** Runs a reading as far as the bytes allow. */
  private advance(reading: Reading<void>): void {
    const step = reading.next();
    this.suspended = step.done ? null : { reading, offset: this.partOffset };
    if (!step.done) this.from = step.value;
  }

  /** Moves the unread bytes to the start of the window. */
  private compact(): void {
    this.updateChecksum(this.from);
    this.window.copyWithin(0, this.from, this.to);
    this.offset += this.from;
    this.to -= this.from;
    this.from = 0;
    this.checksummed = 0;
  }

  private resize(bytes: number): void {
    const next = newWindow(bytes);
    next.set(this.window.subarray(0, this.to));
    this.window = next;
  }

  /** Adds the window up to `end` to the checksum. */
  private updateChecksum(end: number): void {
    if (end > this.checksummed) this.crc?.update(this.window, this.checksummed, end);
    this.checksummed = end;
  }

  private damaged(reason: string, isTruncated = false): RdbFailure {
    const message = `Internal error in RDB reading offset ${this.partOffset} -> ${reason}`;
    return new RdbFailure(message, { isTruncated });
  }

  private truncated(): RdbFailure {
    return this.damaged('Unexpected EOF reading RDB file', true);
  }

  /** The error for a damaged value. Its offset is that of the type byte. */
  private damagedValue(type: number, key: Uint8Array): RdbFailure {
    const { message } = this.damaged(corruptionOf(type, this.reader) ?? 'value of no known form');
    const details = [
      '--- RDB ERROR DETECTED ---',
      `[offset ${this.offset + this.reader.at}] ${message}`,
      ...(this.options.namesKeys
        ? [`[additional info] Reading key '${toLatin1(key, 0, key.length)}'`]
        : []),
      `[additional info] Reading type ${typeText(type)}`,
      `[info] ${this.keysLoaded} keys read`,
    ];
    return new RdbFailure([message, ...details].join('\n'));
  }

  private readHead(): void {
    const at = this.reader.take(HEAD_BYTES);
    if (this.reader.failed) return;
    const head = toLatin1(this.window, at, at + HEAD_BYTES);
    const isNew = head.startsWith(MAGIC);
    if (!isNew && !head.startsWith(OLD_MAGIC)) {
      throw new RdbFailure(`Wrong signature trying to load DB from file: ${head}`, {
        isIncompatible: true,
      });
    }
    const version = Number.parseInt(head.slice(isNew ? MAGIC.length : OLD_MAGIC.length), 10) || 0;
    const isOwn = version > 0 && isNew === version >= FIRST_VALKEY_VERSION;
    if (!isOwn || !canReadRdbVersion(version, this.options.relaxed)) {
      throw new RdbFailure(`Can't handle RDB format version ${version}`, { isIncompatible: true });
    }
    this.version = version;
    this.options.listener.started(isForeignVersion(version));
  }

  private readPart(): void {
    const { reader } = this;
    const opcode = reader.byte();
    if (reader.failed) return;
    switch (opcode) {
      case Opcode.expireAtSeconds:
        this.expireAtMs = BigInt(reader.word() | 0) * 1000n;
        return;
      case Opcode.expireAtMs:
        this.expireAtMs = reader.exactTimestamp();
        if (this.options.expiry?.laterMs) this.postpone(this.options.expiry.laterMs);
        return;
      case Opcode.frequency:
        this.frequency = reader.byte();
        return;
      case Opcode.idle:
        this.idleSeconds = reader.length();
        return;
      case Opcode.selectDatabase:
        return this.selectDatabase();
      case Opcode.resizeDatabase:
        return this.makeRoom();
      case Opcode.slotInfo:
        return this.skipLengths(3);
      case Opcode.slotImport:
        if (isForeignVersion(this.version)) throw this.foreign(opcode);
        return this.readImportedSlots();
      case Opcode.aux:
        return this.readAuxField();
      case Opcode.function2:
        return this.readFunctions();
      case Opcode.functionPreview:
        throw this.damaged('Pre-release function format not supported.');
      case Opcode.moduleAux:
        return this.advance(this.readModuleAux());
      case Opcode.end:
        return this.readEnd();
      default:
        return this.readKey(opcode);
    }
  }

  private postpone(laterMs: number): void {
    const atMs = this.expireAtMs + BigInt(Math.round(laterMs));
    this.expireAtMs = atMs > INT64_MAX ? INT64_MAX : atMs;
  }

  private get expiredBeforeMs(): number {
    return this.options.expiry?.beforeMs ?? this.options.keyspace.clock.now();
  }

  private selectDatabase(): void {
    const id = this.reader.length();
    if (this.reader.failed) return;
    const database = this.databases[id];
    if (database === undefined) {
      const most = this.databases.length;
      throw new RdbFailure(
        `FATAL: Data file was created with a Valkey server configured to handle more than ${most} databases. Exiting`,
      );
    }
    database.wasUsed = true;
    this.database = database;
  }

  /** Plans memory for the number of keys that the file announces, but not for more than its size allows. */
  private makeRoom(): void {
    const keys = this.reader.length();
    this.skipLengths(1);
    const most = this.bytesLeft === Infinity ? 0 : this.bytesLeft / MIN_BYTES_PER_KEY;
    if (this.reader.failed) return;
    this.reservation?.end();
    this.reservation = new Reservation(this.database, Math.min(keys, most));
  }

  private skipLengths(count: number): void {
    for (let i = 0; i < count; i++) this.reader.length();
  }

  /** Skips the state of a slot import, which ended with the process that wrote the file. */
  private readImportedSlots(): void {
    const { reader } = this;
    const name = reader.string();
    const count = reader.length();
    const ranges: [number, number][] = [];
    for (let i = 0; i < count && !reader.failed; i++) {
      ranges.push([reader.length(), reader.length()]);
    }
    if (name === null || reader.failed) return;
    if (name.length !== JOB_NAME_BYTES) throw this.damaged('Invalid slot import job name length');
    this.options.listener.importedSlots?.({ name: toLatin1(name, 0, name.length), ranges });
  }

  private readAuxField(): void {
    const { reader } = this;
    const name = reader.string();
    const value = reader.string();
    if (name === null || value === null) return;
    const { inspector, listener } = this.options;
    const text = toLatin1(name, 0, name.length);
    // Hints cannot keep a file from loading, so a check has no use for them.
    if (inspector !== undefined && text.startsWith(HINT_PREFIX)) return;
    inspector?.auxField(name, value, this.offset + reader.at);
    listener.auxField(text, value);
  }

  private readFunctions(): void {
    const code = this.reader.string();
    if (code === null) return;
    const refusal = this.options.listener.functionLibrary(code);
    if (refusal !== null)
      throw new RdbFailure(`Failed loading library, ${refusal}`, { isIncompatible: true });
  }

  private *readModuleAux(): Reading<void> {
    const { auxiliaryLoads, keyspace } = this.options;
    const reason = yield* keyspace
      .singleton(ModuleFormats)
      .readAuxiliarySection(this.reader, keyspace.heap, auxiliaryLoads);
    if (reason !== null) throw new RdbFailure(reason);
  }

  private readEnd(): void {
    const { reader } = this;
    const end = reader.at;
    if (this.version >= CHECKSUM_SINCE) {
      const at = reader.take(8);
      if (reader.failed) return;
      this.verifyChecksum(end, at);
    }
    this.reservation?.end();
    this.isDone = true;
  }

  private verifyChecksum(end: number, at: number): void {
    const { crc, window } = this;
    if (crc === null) return;
    this.updateChecksum(end);
    if (window.subarray(at, at + 8).every((byte) => byte === 0)) {
      this.options.listener.noChecksum();
    } else if (!crc.equals(window, at)) {
      const found = this.reader.view.getBigUint64(at, true).toString(16);
      const expected = crc.toString().replace(/^0+(?=.)/, '');
      throw new RdbFailure(
        `Wrong RDB checksum expected: (${expected}) but got (${found}). Aborting now.\n${this.damaged('RDB CRC error').message}`,
      );
    }
  }

  /** Reads a key and its value. `type` is the byte before them. */
  private readKey(type: number): void {
    const { reader } = this;
    const read = readerFor(type, this.version);
    if (read === undefined && isForeignType(type, this.version)) return this.refuseForeignKey(type);
    if (type === RDB_MODULE_1) throw this.damaged('Pre-release module format not supported');
    if (read === undefined) throw this.unknown(type);
    if (!reader.text()) return;
    const { textBytes, textStart, textEnd } = reader;
    // A key that is not a view of the window is in the reader's scratch memory, which the value will overwrite.
    const isView = textBytes === this.window;
    const key = isView ? textBytes : copied(textBytes, textStart, textEnd);
    const keyStart = isView ? textStart : 0;
    const keyEnd = isView ? textEnd : key.length;
    const { keyspace, dropsExpired } = this.options;
    const facts: KeyMetadata = {
      key,
      keyStart,
      keyEnd,
      expireAtMs: this.expireAtMs === NO_EXPIRY ? NEVER : Math.max(0, Number(this.expireAtMs)),
      access: this.access(),
      dropFieldsBeforeMs: dropsExpired ? this.expiredBeforeMs : 0,
    };
    const value = read(keyspace, reader, facts);
    if (typeof value === 'number') this.endKey(type, facts, value);
    else this.advance(this.readValue(type, facts, value));
  }

  private *readValue(
    type: number,
    facts: Mutable<KeyMetadata>,
    value: Reading<Ref>,
  ): Reading<void> {
    let step = value.next();
    try {
      for (; !step.done && this.reader.missingBytes > 0; step = value.next()) {
        if (facts.key === this.window) {
          facts.key = copied(facts.key, facts.keyStart, facts.keyEnd);
          facts.keyStart = 0;
          facts.keyEnd = facts.key.length;
        }
        this.reportExpiredFields(facts.key);
        yield step.value;
      }
    } finally {
      if (!step.done) value.return(NONE);
    }
    this.endKey(type, facts, step.done ? step.value : NONE);
  }

  /** Adds the entry to the database, or deals with the reason why there is none. */
  private endKey(type: number, facts: KeyMetadata, ref: Ref): void {
    const { reader } = this;
    const { keyspace, dropsExpired, inspector, listener } = this.options;
    const { key, keyStart, keyEnd } = facts;
    if (reader.expiredFields.length > 0 && (ref !== NONE || reader.isExpiredValue)) {
      this.reportExpiredFields(key.subarray(keyStart, keyEnd));
    }
    if (ref === NONE && reader.isExpiredValue) this.expiredHashes++;
    else if (ref === NONE && reader.isEmptyValue) {
      this.emptyKeys++;
      listener.emptyKey(key.subarray(keyStart, keyEnd));
    } else if (ref === NONE) {
      if (reader.missingBytes > 0) return;
      // Like Valkey, reports a value that fails for no known reason as a truncated file.
      if (reader.failed && reader.reason === null) throw this.truncated();
      throw this.damagedValue(type, key.subarray(keyStart, keyEnd));
    } else if (
      dropsExpired &&
      facts.expireAtMs !== NEVER &&
      facts.expireAtMs < this.expiredBeforeMs
    ) {
      keyspace.releaseEntry(ref);
      this.keysExpired++;
      listener.expiredKey?.(this.database, key.subarray(keyStart, keyEnd));
    } else {
      if (facts.expireAtMs > Number.MAX_SAFE_INTEGER) {
        keyspace.entries.setExactExpireAtMs(ref, this.expireAtMs);
      }
      if (inspector?.passKey === undefined) this.add(key, keyStart, keyEnd, ref);
      else this.drop(ref, inspector.passKey(this.database, ref));
      this.keysLoaded++;
    }
    if (this.reservation !== null) this.reservation.keysRead++;
    this.expireAtMs = NO_EXPIRY;
    this.idleSeconds = -1;
    this.frequency = -1;
  }

  private reportExpiredFields(key: Uint8Array): void {
    const { expiredFields } = this.reader;
    while (expiredFields.length > 0) {
      const length = Math.min(expiredFields.length, FIELDS_PER_REPORT);
      const fields = Array.from(
        { length },
        () => expiredFields.shift()?.request.argument(0) ?? NO_BYTES,
      );
      this.options.listener.expiredFields?.(this.database, key, fields);
    }
  }

  private add(key: Uint8Array, start: number, end: number, ref: Ref): void {
    const { keyspace, replaces } = this.options;
    const { database } = this;
    const hash = keyspace.hash.hash(key, start, end);
    if (database.keys instanceof Dict) database.keys.readAhead(hash);
    if (keyspace.entries.hasExpiry(ref)) database.expires.readAhead(hash);
    const previous = database.keys.find(hash, key, start, end);
    if (previous !== NONE) {
      if (!replaces) {
        keyspace.releaseEntry(ref);
        throw this.duplicate();
      }
      database.removeEntry(hash, previous);
    }
    database.putEntry(hash, NONE, ref);
  }

  /** Frees a key that is only checked. */
  private drop(ref: Ref, isNew: boolean): void {
    const { keyspace } = this.options;
    keyspace.releaseEntry(ref);
    if (!isNew) throw this.duplicate();
    keyspace.lazyFree.drain();
    // A view would keep a large value's page until the next one is loaded.
    if (keyspace.arena.pool.spareBytes > MAX_VIEWED_BYTES) keyspace.forgetViews();
  }

  private duplicate(): RdbFailure {
    return new RdbFailure(
      `RDB has duplicated key in DB ${this.database.id}\nDuplicated key found in RDB file`,
    );
  }

  /** The LRU or LFU data of the key. */
  private access(): number {
    const { accessClock } = this.options.keyspace;
    if (accessClock.isLfu && this.frequency >= 0) return accessClock.fromFrequency(this.frequency);
    if (!accessClock.isLfu && this.idleSeconds >= 0) return accessClock.fromIdle(this.idleSeconds);
    return this.options.keyspace.accessClock.initial();
  }

  private refuseForeignKey(type: number): void {
    const key = LACKED_TYPES.has(type) && this.options.namesKeys ? this.reader.string() : null;
    if (this.reader.missingBytes > 0) return;
    throw this.foreign(type, key === null ? '' : ` of key '${toLatin1(key, 0, key.length)}'`);
  }

  private foreign(type: number, whose = ''): RdbFailure {
    const name = isForeignVersion(this.version) ? LACKED_TYPES.get(type) : undefined;
    const what = name === undefined ? '' : `: valkey-ts does not support Redis' ${name}${whose}`;
    return new RdbFailure(
      `Can't handle foreign type or opcode ${type} in RDB with version ${this.version}${what}`,
      { isIncompatible: true },
    );
  }

  /** In a file of a newer version, an unknown type is not damage. */
  private unknown(type: number): RdbFailure {
    if (this.version <= NEWEST_RDB_VERSION)
      return this.damaged(`Unknown RDB encoding type ${type}`);
    return new RdbFailure(
      'Unknown type or opcode when loading DB. Unrecoverable error, aborting now.',
      { isIncompatible: true },
    );
  }
}

const NO_EXPIRY = -1n;

/** The first version whose files begin with VALKEY. */
const FIRST_VALKEY_VERSION = 80;
