/**
 * The format of path hashes. In RDB: the number of paths; then each path, the number of its fields, and each field and
 * its value.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { FieldVisitor, StoredPath } from '../../datatypes/path-hash/path.js';
import { NO_PREFIX, PathHash } from '../../datatypes/path-hash/value.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { Encoding, Type } from '../../datatypes/store/entry.js';
import { copied, NO_BYTES } from '../../protocol/bytes/byte-views.js';
import { Corruption } from '../rdb/corruption.js';
import { NEWEST_RDB_VERSION } from '../rdb/dump-payload.js';
import type { RdbReader } from '../rdb/reader.js';
import { filling, type Reading, readEach, readWhole } from '../rdb/reading.js';
import type { RdbWriter } from '../rdb/writer.js';
import type { AofRequests } from './aof-requests.js';
import type { KeyMetadata, ValueFormat } from './format.js';
import {
  FROZEN_FROM_ELEMENTS,
  isCollectionFrom,
  PART_BYTES,
  SIZE_SAMPLES,
} from './frozen-value.js';

const RDB_PATH_HASH = 23;
/** About how many fields one part of a frozen value has. */
const FIELDS_PER_PART = 256;

/** Visits all fields, and yields after each part. `begin` is called for each path, and returns what takes its fields. */
function* inParts(
  value: PathHash,
  begin: (path: StoredPath) => FieldVisitor,
): Generator<void, void> {
  let visited = 0;
  for (const path of value.withPrefix(NO_PREFIX)) {
    const visit = begin(path);
    // A long field counts as several.
    const weight = Math.ceil((path.bytes(SIZE_SAMPLES) / path.size / PART_BYTES) * FIELDS_PER_PART);
    const count = Math.ceil(FIELDS_PER_PART / weight);
    let cursor = 0;
    do {
      cursor = path.scan(cursor, count, visit);
      visited += Math.min(path.size, count) * weight;
      if (visited < FIELDS_PER_PART) continue;
      visited = 0;
      yield;
    } while (cursor !== 0);
  }
}

function* rdbParts(value: PathHash, out: RdbWriter): Generator<void, void> {
  out.length(value.pathCount);
  yield* inParts(value, ({ name, size }) => {
    out.string(name);
    out.length(size);
    return (field, text) => {
      out.string(field);
      out.string(text);
    };
  });
}

function aofParts(value: PathHash, key: Uint8Array, out: AofRequests): Generator<void, void> {
  return inParts(value, ({ name }) => (field, text) => {
    out.request('PHSET', key, name, 'FIELDS', '1', field, text);
  });
}

function writeAll(parts: Iterator<void>): void {
  while (parts.next().done === false);
}

/** A copy of a large value, which shares its paths; null for a small one. */
function frozen(keyspace: Keyspace, ref: Ref): PathHash | null {
  if (!isCollectionFrom(keyspace, ref, FROZEN_FROM_ELEMENTS)) return null;
  return keyspace.collection(ref, PathHash).duplicate();
}

function* readPaths(reader: RdbReader, value: PathHash, count: number): Reading<boolean> {
  for (let i = 0; i < count; i++) {
    const { name, fields } = yield* readWhole(reader, () => ({
      name: copied(reader.string() ?? NO_BYTES),
      fields: reader.length(),
    }));
    if (fields === 0) return reader.reject(Corruption.emptyPath);
    if (value.find(name) !== null) return reader.reject(Corruption.duplicatePaths);
    const isValid = yield* readEach(reader, fields, () => {
      const field = reader.string();
      const text = reader.string();
      if (field === null || text === null) return false;
      return value.set(name, field, text) || reader.reject(Corruption.duplicateFields);
    });
    if (!isValid) return false;
  }
  return true;
}

function* read(keyspace: Keyspace, reader: RdbReader, metadata: KeyMetadata): Reading<Ref> {
  const count = reader.length();
  if (reader.failed || count === 0) return reader.empty();
  const value = keyspace.collections.viewer(Type.pathHash, PathHash).create();
  if (!(yield* filling(value, readPaths(reader, value, count)))) return NONE;
  const { key, keyStart, keyEnd, expireAtMs, access } = metadata;
  const shape = { type: Type.pathHash, encoding: Encoding.pathHash, expireAtMs, access };
  return keyspace.entries.createCollection(key, keyStart, keyEnd, shape, value.head);
}

export const PATH_HASH_FORMAT: ValueFormat = {
  type: Type.pathHash,
  valkeyType: 7,
  rdbVersion: NEWEST_RDB_VERSION,
  rdb: {
    typeOf: () => RDB_PATH_HASH,
    write: (keyspace, ref, out) => writeAll(rdbParts(keyspace.collection(ref, PathHash), out)),
    freeze(keyspace, ref) {
      const copy = frozen(keyspace, ref);
      if (copy === null) return null;
      let parts: Iterator<void> | undefined;
      return {
        writeSome(out) {
          parts ??= rdbParts(copy, out);
          return parts.next().done === true;
        },
        release: () => copy.free(),
      };
    },
  },
  readers: [[RDB_PATH_HASH, read]],
  aof: {
    write: (keyspace, ref, key, out) =>
      writeAll(aofParts(keyspace.collection(ref, PathHash), key, out)),
    freeze(keyspace, ref) {
      const copy = frozen(keyspace, ref);
      return copy && { parts: (key, out) => aofParts(copy, key, out), release: () => copy.free() };
    },
  },
  digest(keyspace, ref, into) {
    for (const path of keyspace.collection(ref, PathHash).withPrefix(NO_PREFIX)) {
      path.forEach((field, text) => {
        into.xorTuple(path.name, field, text);
      });
    }
  },
};
