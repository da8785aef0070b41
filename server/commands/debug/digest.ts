/** DEBUG DIGEST and DIGEST-VALUE. Databases with the same data have the same digest, whatever the order of their keys. */

import type { Database } from '../../../datatypes/keyspace/database.js';
import type { Keyspace } from '../../../datatypes/keyspace/keyspace.js';
import type { Ref } from '../../../datatypes/store/arena.js';
import { Digest } from '../../../persistence/values/digest.js';
import { formatOf } from '../../../persistence/values/formats.js';
import { ownText } from '../../../protocol/bytes/byte-views.js';

const EXPIRES = ownText('!!expire!!');

/** Adds the type of an entry, its value, and whether it has an expiry. */
export function addValue({ keyspace }: Database, ref: Ref, digest: Digest): void {
  const { entries } = keyspace;
  const format = formatOf(keyspace, ref);
  digest.mixNumber(format.valkeyType);
  format.digest(keyspace, ref, digest);
  if (entries.hasExpiry(ref)) digest.xor(EXPIRES);
}

/** The digest of all databases. */
export function dataDigest(keyspace: Keyspace): Digest {
  const total = new Digest();
  for (const database of keyspace.databases) {
    if (database.keys.size === 0) continue;
    total.mixNumber(database.id);
    database.keys.forEach((ref) => {
      const entryDigest = new Digest();
      entryDigest.mix(keyspace.entries.key(ref));
      addValue(database, ref, entryDigest);
      total.xorDigest(entryDigest);
    });
  }
  return total;
}
