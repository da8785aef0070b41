/**
 * The values that Redis has written since 7.4, in RDB versions 12 to 14. Valkey has other meanings for their type bytes.
 * They are only read: what was loaded is saved in Valkey's formats.
 */
import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { checkListpack } from '../../datatypes/store/encodings/listpack-format.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { Request } from '../../protocol/request.js';
import { Corruption } from '../rdb/corruption.js';
import type { RdbReader } from '../rdb/reader.js';
import type { KeyMetadata, ValueReader } from './format.js';
import { HashBuilder } from './hash.js';
import { PackedValue } from './packed-value.js';
import { RDB_REDIS_STREAM_4, RDB_REDIS_STREAM_5, streamReader } from './stream.js';

/** The names of Redis' features that this server lacks, by their type byte or opcode in a file or payload. */
export const LACKED_TYPES: ReadonlyMap<number, string> = new Map([
  [28, 'type array'],
  [243, 'key metadata of modules'],
]);

/** Collects the fields of a hash, each with a time in ms since 1970, or 0 for none. */
class ExpiringFields {
  private readonly builder: HashBuilder;
  private readonly reader: RdbReader;
  private readonly dropBeforeMs: number;

  constructor(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata) {
    this.builder = new HashBuilder(keyspace, metadata);
    this.builder.hash.leaveListpack();
    this.reader = reader;
    this.dropBeforeMs = metadata.dropFieldsBeforeMs ?? 0;
  }

  /** Returns false if the field or its time is invalid. */
  add(field: Uint8Array, value: Uint8Array, atMs: number): boolean {
    const { hash } = this.builder;
    if (!Number.isSafeInteger(atMs) || atMs < 0) return false;
    if (atMs !== 0 && atMs < this.dropBeforeMs) {
      this.reader.expiredFields.push(Request.of([field]));
      return true;
    }
    const expireAt = atMs === 0 ? NEVER : atMs;
    const isNew = hash.put(field, 0, field.length, value, 0, value.length, expireAt);
    return isNew && hash.overwrittenExpired === 0;
  }

  finish(isValid: boolean, count: number): Ref {
    const { reader } = this;
    if (!isValid && !reader.failed) reader.refuse(Corruption.fieldsOfRedis);
    reader.isExpiredValue = isValid && reader.expiredFields.length === count;
    return this.builder.finish(isValid);
  }
}

/** @param hasBase - Whether the least time comes first, and the others count from 1 before it. */
function tableReader(hasBase: boolean): ValueReader {
  return (keyspace, reader, metadata) => {
    const baseMs = hasBase ? reader.timestamp() - 1 : 0;
    const count = reader.length();
    if (reader.failed || count === 0) return reader.empty();
    const fields = new ExpiringFields(keyspace, reader, metadata);
    let isValid = true;
    for (let i = 0; i < count && isValid; i++) {
      const [time, field, value] = [reader.length(), reader.string(), reader.string()];
      isValid = field !== null && value !== null && fields.add(field, value, time && baseMs + time);
    }
    return fields.finish(isValid, count);
  };
}

/** A listpack with a field, its value and its time in turn. @param hasBase - Whether the least time comes first. */
function listpackReader(hasBase: boolean): ValueReader {
  return (keyspace, reader, metadata) => {
    if (hasBase) reader.timestamp();
    const bytes = reader.listpack();
    if (bytes === null) return NONE;
    const count = checkListpack(bytes, 0, bytes.length);
    if (count === 0) return reader.empty();
    if (count < 0 || count % 3 !== 0) return reader.refuse(Corruption.fieldsOfRedis);
    const pack = keyspace.singleton(PackedValue).listpackIn(keyspace).load(bytes, 0, bytes.length);
    try {
      const fields = new ExpiringFields(keyspace, reader, metadata);
      let isValid = true;
      for (let p = pack.first(); p !== 0 && isValid; p = pack.next(p)) {
        const [field, value] = [pack.copyOf(p), pack.copyOf(pack.next(p))];
        p = pack.next(pack.next(p));
        pack.read(p);
        isValid = pack.isInteger && fields.add(field, value, pack.integer);
      }
      return fields.finish(isValid, count / 3);
    } finally {
      keyspace.arena.release(pack.block);
    }
  };
}

/** Returns undefined for a type that this server lacks. */
export function redisReader(type: number): ValueReader | undefined {
  // The release candidates of 7.4 wrote 22 and 23.
  if (type === 22 || type === 24) return tableReader(type === 24);
  if (type === 23 || type === 25) return listpackReader(type === 25);
  return type === RDB_REDIS_STREAM_4 || type === RDB_REDIS_STREAM_5
    ? streamReader(type)
    : undefined;
}
