/** Descriptions of damaged values, for the log. */

/** Reasons that a reader may give in `RdbReader.reason`. Without one, the encoding as a whole is invalid. */
export const Corruption = {
  lzf: 'Invalid LZF compressed string',
  duplicateMembers: 'Duplicate set members detected',
  duplicateScores: 'Duplicate zset fields detected',
  notANumber: 'Zset with NAN score detected',
  duplicateFields: 'Hash with dup elements',
  duplicateFieldsWithExpiry: 'Duplicate hash fields detected',
  fieldsOfRedis: 'Hash with field TTLs integrity check failed.',
  duplicatePaths: 'Duplicate paths detected in a path hash',
  emptyPath: 'Path without fields detected in a path hash',
  duplicateConsumer: 'Duplicate stream consumer detected.',
  missingConsumer: 'Stream CG PEL entry without consumer',
  duplicatePending: 'Duplicated consumer PEL entry  loading a stream consumer group',
  streamLength: 'Stream length inconsistent with the number of valid entries',
  container: 'Quicklist integrity check failed.',
  lengthForm: 'Unknown length encoding 2 in rdbLoadLen()',
} as const;

/** The reason for an unknown string encoding. `kind` is the lower six bits of the string's first byte. */
export const unknownStringForm = (kind: number) => `Unknown RDB string encoding type ${kind}`;

/** Names of the packed encodings, by type byte. Each is validated as a whole. */
const PACKED_FORMS: ReadonlyMap<number, readonly [form: string, name: string]> = new Map([
  [9, ['Zipmap', 'hash-zipmap']],
  [10, ['List ziplist', 'list-ziplist']],
  [11, ['Intset', 'set-intset']],
  [12, ['Zset ziplist', 'zset-ziplist']],
  [13, ['Hash ziplist', 'hash-ziplist']],
  [14, ['Ziplist', 'quicklist']],
  [15, ['Stream listpack', 'stream']],
  [16, ['Hash listpack', 'hash-listpack']],
  [17, ['Zset listpack', 'zset-listpack']],
  [18, ['Listpack', 'quicklist-v2']],
  [19, ['Stream listpack', 'stream-v2']],
  [20, ['Set listpack', 'set-listpack']],
  [21, ['Stream listpack', 'stream-v3']],
]);

/** Why `reader` could not read a value of this type. Null when the bytes just end, or when the type is unknown. */
export function corruptionOf(
  type: number,
  reader: { readonly reason: string | null; readonly failed: boolean },
): string | null {
  if (reader.reason !== null) return reader.reason;
  const form = PACKED_FORMS.get(type)?.[0];
  return reader.failed || form === undefined ? null : `${form} integrity check failed.`;
}

/** A type byte with the name of its encoding. */
export function typeText(type: number): string {
  const name = PACKED_FORMS.get(type)?.[1];
  return name === undefined ? String(type) : `${type} (${name})`;
}
