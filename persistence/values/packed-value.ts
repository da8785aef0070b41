/**
 * A listpack view for reading and writing RDB values. It is separate from the views of commands, since a snapshot may
 * write values while a command is using its own.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Ref } from '../../datatypes/store/arena.js';
import { Listpack } from '../../datatypes/store/encodings/listpack.js';
import { Encoding } from '../../datatypes/store/entry.js';
import { hasBoundaryElement, MIN_BOUNDARY_LISTPACK_BYTES } from '../rdb/back-lengths.js';

/** There is one for each keyspace: `keyspace.singleton(PackedValue)`. */
export class PackedValue {
  /** See `Keyspace.forgetViews`. */
  static readonly isView = true;

  private listpack: Listpack | null = null;

  /** The shared view. It is valid until the next value is read or written. */
  listpackIn({ arena }: Keyspace): Listpack {
    this.listpack ??= new Listpack(arena);
    return this.listpack;
  }

  /** Whether entry `ref` is a listpack that can be written as it is: see back-lengths.ts. */
  isPortable(keyspace: Keyspace, ref: Ref): boolean {
    const { entries } = keyspace;
    if (entries.encoding(ref) !== Encoding.listpack) return false;
    const listpack = entries.openPacked(ref, this.listpackIn(keyspace));
    return (
      listpack.byteLength < MIN_BOUNDARY_LISTPACK_BYTES || !hasBoundaryElement(listpack.contents)
    );
  }

  /** The bytes of the listpack of entry `ref`: a view, valid until anything changes. */
  contentsOf(keyspace: Keyspace, ref: Ref): Uint8Array {
    return keyspace.entries.openPacked(ref, this.listpackIn(keyspace)).contents;
  }
}
