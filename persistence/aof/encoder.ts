/**
 * Writes a snapshot as requests: the base of an AOF without RDB preamble.
 *
 * Large collections take several requests of 64 elements each.
 */

import type { Keyspace } from '../../datatypes/keyspace/keyspace.js';
import type { Ref } from '../../datatypes/store/arena.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import type { RdbWriter } from '../rdb/writer.js';
import type { FileMetadata, SnapshotEncoder } from '../rdb-encoder.js';
import { AofRequests } from '../values/aof-requests.js';
import { formatOf } from '../values/formats.js';
import type { FrozenValue } from '../values/frozen-value.js';
import { ModuleFormats } from '../values/module.js';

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
    for (const { database, words } of this.keyspace.singleton(ModuleFormats).auxiliaryRequests()) {
      if (database !== this.database) this.select(database);
      this.begin(words.length);
      for (const word of words) this.word(word);
    }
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
    const { keyspace } = this;
    const key = keyspace.entries.key(ref);
    formatOf(keyspace, ref).aof.write(keyspace, ref, key, this);
    const expiry = this.expiryOf(ref);
    if (expiry !== null) this.request('PEXPIREAT', key, expiry);
  }

  freeze(ref: Ref): FrozenValue | null {
    const { keyspace } = this;
    const frozen = formatOf(keyspace, ref).aof.freeze(keyspace, ref);
    if (frozen === null) return null;
    const key = copied(keyspace.entries.key(ref));
    const expiry = this.expiryOf(ref);
    const parts = frozen.parts(key, this);
    return {
      writeSome: () => {
        if (!parts.next().done) return false;
        if (expiry !== null) this.request('PEXPIREAT', key, expiry);
        return true;
      },
      release: () => frozen.release(),
    };
  }

  /** The expire time of a key in ms since 1970; null for none. */
  private expiryOf(ref: Ref): string | null {
    const { entries } = this.keyspace;
    if (!entries.hasExpiry(ref)) return null;
    const atMs = entries.expireAtMs(ref);
    return String(atMs <= Number.MAX_SAFE_INTEGER ? atMs : entries.exactExpireAtMs(ref));
  }
}
