/**
 * Stores the option `data`, at startup and after each reset. Commands create the keys once. A snapshot of the result is
 * kept, because restoring it is several times as fast.
 */

import type { PlainData } from '../api/index.js';
import type { Server } from '../server/server.js';
import type { InternalClient } from './internal-client.js';
import { load } from './load.js';
import { restoreQuietly } from './restore.js';
import { needsOf, Snapshot } from './snapshot.js';
import { unreadable } from './storage.js';

export class InitialData {
  private readonly snapshots = new WeakMap<PlainData, Snapshot>();

  /** @param hasFiles - Whether the server stores its data. */
  store(server: Server, client: InternalClient, data: PlainData, hasFiles: boolean): void {
    const { keyspace } = server.context;
    // A restore begins with a flush, and rewrites files.
    if (hasFiles || server.aof.state !== 'off' || !holdsNothing(server)) return load(client, data);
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

/**
 * Whether a server that has just started has found data, even if all of its keys were deleted. An AOF that never had a write
 * does not count, because a startup that fails may leave one.
 */
export function hasStoredData({ aof, context, rdbSave }: Server): boolean {
  const hasWrites = aof.totalBytes > aof.baseBytes || aof.files.manifest.baseSequence > 1;
  try {
    return context.keyspace.size > 0 || hasWrites || context.disk.stat(rdbSave.path) !== null;
  } catch (error) {
    throw unreadable(error);
  }
}

export function holdsNothing(server: Server): boolean {
  const { databases, formats } = needsOf(server);
  return databases + formats.length + server.scripts.functions.sources.length === 0;
}
