/** A copy of all data of a server, kept in memory. */
import type { AuxiliaryRequest } from '../../persistence/values/module.js';
import type { InternalClient } from './internal-client.js';

interface SavedKey {
  readonly db: number;
  readonly key: Uint8Array;
  /** The reply of DUMP. */
  readonly payload: Uint8Array;
  /** ms since 1970; 0 for never. */
  readonly expireAtMs: number;
}

/** A snapshot can be restored any number of times, into any server. */
export class Snapshot {
  private readonly keys: readonly SavedKey[];
  /** The reply of FUNCTION DUMP; null when the server does not have this command. */
  private readonly functions: Uint8Array | null;
  private readonly auxiliaryRequests: readonly AuxiliaryRequest[];

  private constructor(
    keys: readonly SavedKey[],
    functions: Uint8Array | null,
    auxiliaryRequests: readonly AuxiliaryRequest[],
  ) {
    this.auxiliaryRequests = auxiliaryRequests;
    this.keys = keys;
    this.functions = functions;
  }

  /** Copies the current data. @param databases - Number of databases. @internal */
  static take(client: InternalClient, databases: number): Snapshot {
    const keys: SavedKey[] = [];
    for (let db = 0; db < databases && client.hasCommand('keys'); db++) {
      client.select(db);
      for (const key of client.list('KEYS', '*')) {
        const payload = client.run('DUMP', key) as Uint8Array;
        const expireAtMs = Math.max(0, Number(client.run('PEXPIRETIME', key)));
        keys.push({ db, key, payload, expireAtMs });
      }
    }
    client.select(0);
    const functions = client.hasCommand('function|dump') ? client.run('FUNCTION', 'DUMP') : null;
    return new Snapshot(keys, functions as Uint8Array | null, client.auxiliaryRequests);
  }

  /** Number of keys. */
  get size(): number {
    return this.keys.length;
  }

  /** Replaces all data of a server. Keys that have expired since the snapshot are not restored. @internal */
  restoreTo(client: InternalClient): void {
    if (client.hasCommand('flushall')) client.run('FLUSHALL', 'SYNC');
    if (this.functions !== null) client.run('FUNCTION', 'FLUSH', 'SYNC');
    this.addTo(client, 0);
  }

  /** Adds the data to that of a server. @param laterMs - How much later the keys are to expire. @internal */
  addTo(client: InternalClient, laterMs: number): void {
    if (this.functions !== null) client.run('FUNCTION', 'RESTORE', this.functions, 'REPLACE');
    let selected = 0;
    for (const { database, words } of this.auxiliaryRequests) {
      client.select(database);
      selected = database;
      client.unchecked(() => client.runAll(words));
    }
    for (const { db, key, payload, expireAtMs } of this.keys) {
      if (db !== selected) client.select(db);
      selected = db;
      client.run('RESTORE', key, expireAtMs && expireAtMs + laterMs, payload, 'REPLACE', 'ABSTTL');
    }
    if (selected !== 0) client.select(0);
  }
}
