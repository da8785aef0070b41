/**
 * Stores the option `data`, at startup and after each reset. Commands create the keys once. A snapshot of the result is
 * kept, because restoring it is several times as fast.
 */
import { NONE } from '../../datatypes/store/arena.js';
import type { Server } from '../server.js';
import type { InternalClient } from './internal-client.js';
import { load } from './load.js';
import type { PlainData } from './plain-values.js';
import { restoreQuietly } from './restore.js';
import { needsOf, Snapshot } from './snapshot.js';

/** @internal */
export class InitialData {
  private readonly snapshots = new WeakMap<PlainData, Snapshot>();

  /** @param keepsKeys - Whether keys that exist keep their values. */
  store(server: Server, client: InternalClient, data: PlainData, keepsKeys = false): void {
    const { keyspace } = server.context;
    // A restore would rewrite the AOF, which takes longer than loading the usual few keys.
    if (server.aof.state !== 'off' || !holdsNothing(server)) {
      const exists = (key: Buffer) => keyspace.databases[0]?.peek(key, 0, key.length) !== NONE;
      return load(client, data, (key) => keepsKeys && exists(Buffer.from(key)));
    }
    let snapshot = this.snapshots.get(data);
    if (snapshot === undefined) {
      load(client, data);
      if (keyspace.size === 0) return;
      snapshot = Snapshot.take(server);
      this.snapshots.set(data, snapshot);
    }
    // Also the first time, so that every test finds the same encodings, and the same order of keys.
    restoreQuietly(server, snapshot, { expiry: 'ttls' });
  }
}

function holdsNothing(server: Server): boolean {
  const { databases, formats } = needsOf(server);
  return databases + formats.length + server.scripts.functions.sources.length === 0;
}
