/**
 * Writes a snapshot as requests: the base of an AOF without RDB preamble.
 *
 * Large collections take several requests of 64 elements each.
 */

import { HashValue } from '../../datatypes/hash/value.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { listsOf } from '../../datatypes/list/value.js';
import { SetValue } from '../../datatypes/set/value.js';
import { openSortedSet } from '../../datatypes/sorted-set/value.js';
import type { Ref } from '../../datatypes/store/arena.js';
import type { FieldTable } from '../../datatypes/store/encodings/field-table.js';
import { NEVER, Type, ValueView } from '../../datatypes/store/entry.js';
import { Stream } from '../../datatypes/stream/value.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { formatShortest } from '../../protocol/bytes/doubles.js';
import type { RdbWriter } from '../rdb/writer.js';
import type { FileMetadata, SnapshotEncoder } from '../rdb-encoder.js';
import type { FrozenValue } from '../values/frozen-value.js';
import { freezeAsRequests } from './frozen-values.js';
import { AofRequests, Batch } from './requests.js';
import { streamRequests } from './streams.js';

export class AofEncoder extends AofRequests implements SnapshotEncoder {
  private readonly keyspace: Keyspace;
  private readonly annotates: boolean;
  private database = -1;

  /** @param annotates - Whether to begin with a timestamp: `aof-timestamp-enabled`. */
  constructor(keyspace: Keyspace, out: RdbWriter, annotates: boolean) {
    super(out);
    this.keyspace = keyspace;
    this.annotates = annotates;
  }

  head(facts: FileMetadata): void {
    if (this.annotates) this.out.raw(latin1(`#TS:${facts.createdAtSeconds}\r\n`));
    for (const library of facts.functionLibraries) this.request('FUNCTION', 'LOAD', library);
    for (const { name, ranges } of facts.importedSlots) {
      const slots = ranges.flat().map(String);
      this.request('CLUSTER', 'SYNCSLOTS', 'ESTABLISH', 'NAME', name, 'SLOTSRANGE', ...slots);
    }
  }

  beginDatabase(): void {}

  deselectDatabase(): void {
    this.database = -1;
  }

  end(): void {}

  select(database: number): void {
    this.database = database;
    this.request('SELECT', String(database));
  }

  /** Writes a key with its value. */
  entry(database: number, ref: Ref): void {
    if (database !== this.database) this.select(database);
    const { entries } = this.keyspace;
    const key = entries.key(ref);
    this.value(key, ref);
    const expiry = this.expiryOf(ref);
    if (expiry !== null) this.request('PEXPIREAT', key, expiry);
  }

  freeze(ref: Ref): FrozenValue | null {
    return freezeAsRequests(this.keyspace, this, ref, this.expiryOf(ref));
  }

  /** The expire time of a key in ms since 1970; null for none. */
  private expiryOf(ref: Ref): string | null {
    const { entries } = this.keyspace;
    if (!entries.hasExpiry(ref)) return null;
    const atMs = entries.expireAtMs(ref);
    return String(atMs <= Number.MAX_SAFE_INTEGER ? atMs : entries.exactExpireAtMs(ref));
  }

  private value(key: Uint8Array, ref: Ref): void {
    const { keyspace } = this;
    switch (keyspace.entries.type(ref)) {
      case Type.string:
        return this.string(key, ref);
      case Type.list:
        return this.list(key, ref);
      case Type.set:
        return this.set(key, ref);
      case Type.zset:
        return this.sortedSet(key, ref);
      case Type.hash:
        return this.hash(key, ref);
      default:
        return this.stream(key, keyspace.peek(ref, Stream));
    }
  }

  private string(key: Uint8Array, ref: Ref): void {
    const { bytes, start, end } = (this.keyspace.databases[0] as Database).stringAt(ref);
    this.begin(3);
    this.word('SET');
    this.word(key);
    this.wordOf(bytes, start, end);
  }

  private list(key: Uint8Array, ref: Ref): void {
    const lists = listsOf(this.keyspace);
    const batch = new Batch(this, 'RPUSH', key, lists.length(ref), 1);
    const cursor = lists.open(ref);
    for (let at = cursor.moveTo(0); at; at = cursor.next()) {
      cursor.read();
      batch.next();
      this.wordOf(cursor.source, cursor.start, cursor.end);
    }
    cursor.close();
  }

  private set(key: Uint8Array, ref: Ref): void {
    const set = new SetValue(this.keyspace).open(ref);
    const batch = new Batch(this, 'SADD', key, set.size, 1);
    set.forEach((bytes, start, end) => {
      batch.next();
      this.wordOf(bytes, start, end);
    });
  }

  private sortedSet(key: Uint8Array, ref: Ref): void {
    const set = openSortedSet(this.keyspace, ref);
    const batch = new Batch(this, 'ZADD', key, set.size, 2);
    set.walk(0, set.size, false, (bytes, start, end, score) => {
      batch.next();
      this.word(formatShortest(score));
      this.wordOf(bytes, start, end);
    });
  }

  private hash(key: Uint8Array, ref: Ref): void {
    const { keyspace } = this;
    const hash = keyspace.singleton(HashValue).open(keyspace, ref);
    if (hash.table?.hasVolatileFields) return this.hashWithExpiry(key, hash.table);
    const batch = new Batch(this, 'HMSET', key, hash.size, 2);
    hash.forEach((field, value) => {
      batch.next();
      this.wordOf(field.bytes, field.start, field.end);
      this.wordOf(value.bytes, value.start, value.end);
    });
  }

  /** Writes the fields that will expire, each with a request of its own, then those that never do. */
  private hashWithExpiry(key: Uint8Array, table: FieldTable): void {
    const field = new ValueView();
    const value = new ValueView();
    const persistent: Ref[] = [];
    const bytesOf = ({ bytes, start, end }: ValueView) => bytes.subarray(start, end);
    const view = (ref: Ref) => {
      table.viewField(ref, field);
      table.viewValue(ref, value);
    };
    table.fields.forEach((ref) => {
      const expireAt = table.expireTimeOf(ref);
      if (expireAt === NEVER) {
        persistent.push(ref);
        return;
      }
      if (table.hasExpired(ref)) return;
      view(ref);
      const words = [bytesOf(field), bytesOf(value)];
      this.request('HSETEX', key, 'PXAT', String(expireAt), 'FIELDS', '1', ...words);
    });
    const batch = new Batch(this, 'HMSET', key, persistent.length, 2);
    for (const ref of persistent) {
      view(ref);
      batch.next();
      this.word(bytesOf(field));
      this.word(bytesOf(value));
    }
  }

  private stream(key: Uint8Array, stream: Stream): void {
    const parts = streamRequests(this, key, stream);
    while (!parts.next().done);
  }
}
