/** The table of data types that can be saved, loaded and digested. Modules add theirs to `ModuleFormats`. */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Ref } from '../../datatypes/store/arena.js';
import { LzfCompressor } from '../../datatypes/store/encodings/lzf.js';
import { isForeignType, isForeignVersion, RDB_VERSION } from '../rdb/dump-payload.js';
import { RDB_MODULE_2 } from '../rdb/modules.js';
import type { ValueFormat, ValueReader, ValueWriter } from './format.js';
import { HASH_FORMAT } from './hash.js';
import { LIST_FORMAT } from './list.js';
import { ModuleFormats } from './module.js';
import { PATH_HASH_FORMAT } from './path-hash.js';
import { redisReader } from './redis.js';
import { SET_FORMAT } from './set.js';
import { SORTED_SET_FORMAT } from './sorted-set.js';
import { STREAM_FORMAT } from './stream.js';
import { STRING_FORMAT } from './string.js';

const FORMATS: readonly ValueFormat[] = [
  STRING_FORMAT,
  LIST_FORMAT,
  SET_FORMAT,
  SORTED_SET_FORMAT,
  HASH_FORMAT,
  STREAM_FORMAT,
  PATH_HASH_FORMAT,
];

const BY_TYPE = new Map(FORMATS.map((format) => [format.type, format]));

/** By type byte. */
const VALUE_READERS: ReadonlyMap<number, ValueReader> = new Map([
  ...FORMATS.flatMap(({ readers }) => readers),
  [RDB_MODULE_2, (keyspace, ...rest) => keyspace.singleton(ModuleFormats).read(keyspace, ...rest)],
]);

/** The reader for a type byte in a file or payload of an RDB version; undefined if there is none. */
export function readerFor(type: number, version: number): ValueReader | undefined {
  if (!isForeignType(type, version)) return VALUE_READERS.get(type);
  return isForeignVersion(version) ? redisReader(type) : undefined;
}

/** The format for the type of `ref`. @throws {Error} When its type has none. */
export function formatOf(keyspace: Keyspace, ref: Ref): ValueFormat {
  const type = keyspace.entries.type(ref);
  const format = BY_TYPE.get(type) ?? keyspace.singleton(ModuleFormats).formatOf(type);
  if (format === undefined) throw new Error(`Cannot write values of type ${type}`);
  return format;
}

/** The RDB version that the data needs: `RDB_VERSION`, unless a key has a type that came later. */
export function rdbVersionFor({ databases }: Keyspace): number {
  const needed = FORMATS.map(({ type, rdbVersion = RDB_VERSION }) =>
    databases.some(({ keysOfType }) => keysOfType[type] !== 0) ? rdbVersion : RDB_VERSION,
  );
  return Math.max(...needed);
}

/** The RDB writer for the type of `ref`. */
export function valueWriterOf(keyspace: Keyspace, ref: Ref): ValueWriter {
  return formatOf(keyspace, ref).rdb;
}

/** The compressor for strings; null under `rdbcompression no`. */
export function compressorOf(keyspace: Keyspace): LzfCompressor | null {
  return keyspace.settings.rdbcompression === 'no' ? null : keyspace.singleton(LzfCompressor);
}
