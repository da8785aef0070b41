/**
 * What persistence knows about a data type, in one record: its forms in RDB and in an AOF, and its digest.
 *
 * What is written depends on the value alone, never on the clock: a command that follows the snapshot in the AOF or the
 * replication stream may renew a hash field whose time has passed by now.
 *
 * A command that is about to change a key can make a snapshot write it. So writers use views of their own where a
 * command may be in the middle of using the shared one.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Ref } from '../../datatypes/store/arena.js';
import type { Type } from '../../datatypes/store/entry.js';
import type { RdbReader } from '../rdb/reader.js';
import type { Reading } from '../rdb/reading.js';
import type { RdbWriter } from '../rdb/writer.js';
import type { AofRequests } from './aof-requests.js';
import type { Digest } from './digest.js';
import type { FrozenRequests, FrozenValue } from './frozen-value.js';

/** The key of a new entry, and its metadata. */
export interface KeyMetadata {
  /** The key is `key[keyStart, keyEnd)`. These fields change while a reading is suspended. */
  readonly key: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  /** ms since 1970, or NEVER. */
  readonly expireAtMs: number;
  readonly access: number;
  /** Hash fields that expired before this time are skipped. ms since 1970. */
  readonly dropFieldsBeforeMs?: number;
}

/** Writes the values of a type in RDB files and DUMP payloads. */
export interface ValueWriter {
  /** The type byte for the value of `ref`, which also tells its encoding. */
  typeOf(keyspace: Keyspace, ref: Ref): number;
  /** Writes the value of `ref`. */
  write(keyspace: Keyspace, ref: Ref, out: RdbWriter): void;
  /** Freezes a value that is too large to be written at once; null for others. */
  freeze?(keyspace: Keyspace, ref: Ref): FrozenValue | null;
}

/**
 * Reads a value into a new entry, which is not in a database yet. NONE when the value is invalid or empty.
 *
 * A value that can be large is read by a `Reading`. If the result is NONE because bytes are missing, as in a header or a
 * single listpack, the function is called again when they have arrived.
 */
export type ValueReader = (
  keyspace: Keyspace,
  reader: RdbReader,
  facts: KeyMetadata,
) => Ref | Reading<Ref>;

/** Writes the values of a type as requests: for an AOF without RDB preamble, and for slot migration. */
export interface ValueRewriter {
  /** Writes the requests that create `key` with the value of `ref`. */
  write(keyspace: Keyspace, ref: Ref, key: Uint8Array, out: AofRequests): void;
  /** Freezes a value that is too large to be written at once; null for others. */
  freeze(keyspace: Keyspace, ref: Ref): FrozenRequests | null;
}

export interface ValueFormat {
  readonly type: Type;
  /** The number of the type in Valkey (`OBJ_STRING` and so on), which is part of a digest. */
  readonly valkeyType: number;
  /** The first RDB version that has the type, if that is after `RDB_VERSION`. */
  readonly rdbVersion?: number;
  readonly rdb: ValueWriter;
  /** A reader for each type byte of RDB that stands for this type. */
  readonly readers: readonly (readonly [typeByte: number, read: ValueReader])[];
  readonly aof: ValueRewriter;
  /** Adds the value of `ref` to a digest, as Valkey's DEBUG DIGEST does. */
  digest(keyspace: Keyspace, ref: Ref, into: Digest): void;
}
