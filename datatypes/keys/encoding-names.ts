/** The encodings as clients see them. */
import type { Call } from '../command/call.js';
import type { Ref } from '../store/arena.js';
import { FieldTable } from '../store/encodings/field-table.js';
import { ENCODING_NAMES, Encoding, Type } from '../store/entry.js';

export function encodingNameOf({ isValkey92, keyspace }: Call, ref: Ref): string {
  const encoding = keyspace.entries.encoding(ref);
  if (!isValkey92) return ENCODING_NAMES[encoding];
  if (encoding === Encoding.skiplist) return 'btree';
  const isTable = encoding === Encoding.hashtable && keyspace.entries.type(ref) === Type.hash;
  return isTable && keyspace.collection(ref, FieldTable).isOrdered
    ? 'listpack'
    : ENCODING_NAMES[encoding];
}
