import { NONE } from '../../datatypes/store/arena.js';
import { checkListpack } from '../../datatypes/store/encodings/listpack-format.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { Corruption } from '../rdb/corruption.js';
import type { ValueReader } from './format.js';
import { HashBuilder } from './hash.js';
import { PackedValue } from './packed-value.js';
import { RDB_REDIS_STREAM_4, RDB_REDIS_STREAM_5, streamReader } from './stream-reader.js';

/** The names of Redis' features that this server lacks, by their type byte or opcode in a file or payload. */
export const LACKED_TYPES: ReadonlyMap<number, string> = new Map([
  [28, 'type array'],
  [243, 'key metadata of modules'],
]);

/** Adds a field with a time in ms since 1970, or 0 for none. Returns false if the field or its time is invalid. */
function addField(
  builder: HashBuilder,
  field: Uint8Array,
  value: Uint8Array,
  atMs: number,
): boolean {
  return Number.isSafeInteger(atMs) && atMs >= 0 && builder.add(field, value, atMs || NEVER);
}

/** @param hasBase - Whether the least time comes first, and the others count from 1 before it. */
function tableReader(hasBase: boolean): ValueReader {
  return (keyspace, reader, metadata) => {
    const baseMs = hasBase ? reader.timestamp() - 1 : 0;
    const count = reader.length();
    if (reader.failed || count === 0) return reader.empty();
    const builder = new HashBuilder(keyspace, reader, metadata);
    builder.hash.leaveListpack();
    return builder.readPairs(count, () => {
      const time = reader.length();
      const field = reader.string();
      const value = reader.string();
      if (field === null || value === null) return false;
      const isValid = addField(builder, field, value, time && baseMs + time);
      return isValid || reader.reject(Corruption.fieldsOfRedis);
    });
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
      const builder = new HashBuilder(keyspace, reader, metadata);
      builder.hash.leaveListpack();
      let isValid = true;
      for (let p = pack.first(); p !== 0 && isValid; p = pack.next(p)) {
        const [field, value] = [pack.copyOf(p), pack.copyOf(pack.next(p))];
        p = pack.next(pack.next(p));
        pack.read(p);
        isValid = pack.isInteger && addField(builder, field, value, pack.integer);
      }
      return builder.finish(isValid || reader.reject(Corruption.fieldsOfRedis));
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
