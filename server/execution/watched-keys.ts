/**
 * WATCH: a client's transaction fails when a key that it watches changes before EXEC.
 *
 * A key that had expired when it was watched counts as absent: its deletion is no change. A key that expires later has
 * changed. Perhaps no command meets it before EXEC, so EXEC looks for expired keys itself.
 */

import type { Database } from '../../datatypes/keyspace/database.js';
import { KeyTable } from '../../datatypes/keyspace/key-table.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import type { Clients } from '../clients/clients.js';
import type { Client } from '../clients/state/client.js';
import { Transaction, WatchedKey } from '../clients/state/transaction.js';
import type { ServerContext } from '../context/context.js';
import type { KeyListener } from '../context/key-changes.js';

export class WatchedKeys implements KeyListener {
  /** Clients that watch any key. */
  clientCount = 0;

  private readonly context: ServerContext;
  private readonly table = new KeyTable<WatchedKey>();

  constructor(context: ServerContext, clients: Clients) {
    this.context = context;
    clients.whenGone((client) => this.unwatchAll(client));
  }

  /** Different keys that are watched. */
  get keyCount(): number {
    return this.table.size;
  }

  /** Has `client` watch the key `bytes[start, end)` of its database. */
  watch(client: Client, bytes: Uint8Array, start = 0, end = bytes.length): void {
    const { db } = client;
    client.transaction ??= new Transaction(this.context);
    const { transaction } = client;
    if (transaction.watchedKeyChanged) return;
    const hash = this.context.keyspace.keyHash(bytes, start, end);
    let item = this.table.find(db, hash, bytes, start, end);
    if (item === undefined) {
      item = new WatchedKey(db, copied(bytes, start, end), hash);
      this.table.add(item);
      if (this.table.size === 1) this.context.effects.addKeyListener(this);
    }
    if (item.watchers.has(client)) return;
    item.watchers.set(client, this.hasExpired(item));
    if (this.context.emulation.isValkey92) client.sharedNameBytes += end - start;
    if (transaction.watched.push(item) === 1) this.clientCount++;
  }

  /** Ends a client's transaction, if it has one, and what it watches. */
  endTransaction(client: Client): void {
    this.unwatchAll(client);
    client.transaction?.close();
  }

  /** Has `client` watch nothing any more. */
  unwatchAll(client: Client): void {
    const watched = client.transaction?.watched;
    if (watched === undefined || watched.length === 0) return;
    for (const item of watched) {
      item.watchers.delete(client);
      if (this.context.emulation.isValkey92) client.sharedNameBytes -= item.key.length;
      if (item.watchers.size === 0) this.table.remove(item);
    }
    watched.length = 0;
    this.clientCount--;
    if (this.table.size === 0) this.context.effects.removeKeyListener(this);
  }

  /** Whether a key has expired since `client` watched it. */
  hasExpiredSince(client: Client): boolean {
    const watched = client.transaction?.watched;
    if (watched === undefined || watched.length === 0) return false;
    return watched.some((item) => !item.watchers.get(client) && this.hasExpired(item));
  }

  keyChanged(database: Database, key: Uint8Array): void {
    const hash = this.context.keyspace.keyHash(key, 0, key.length);
    const item = this.table.find(database, hash, key, 0, key.length);
    if (item === undefined) return;
    const isAbsent = this.entryOf(item) === NONE || this.hasExpired(item);
    for (const [client, wasExpired] of item.watchers) {
      if (wasExpired && isAbsent) item.watchers.set(client, false);
      else this.touch(client);
    }
  }

  flushed(databases: readonly Database[]): void {
    for (const database of databases) {
      for (const item of this.table.itemsIn(database)) {
        if (this.entryOf(item) === NONE) continue;
        for (const [client, wasExpired] of item.watchers) {
          if (wasExpired) item.watchers.set(client, false);
          else markDirty(client);
        }
      }
    }
  }

  swapped(one: Database, other: Database): void {
    for (const item of this.table.itemsIn(one)) this.exchanged(item, other);
    for (const item of this.table.itemsIn(other)) this.exchanged(item, one);
  }

  /** SWAPDB has changed the contents of the key's database; `former` now has the old ones. */
  private exchanged(item: WatchedKey, former: Database): void {
    const wasThere = this.entryOf(item, former) !== NONE;
    const isThere = this.entryOf(item) !== NONE;
    if (!wasThere && !isThere) return;
    const isExpired = this.hasExpired(item);
    for (const [client, wasExpired] of item.watchers) {
      const wasAbsent = wasExpired || !wasThere;
      if (wasAbsent && (isExpired || !isThere)) item.watchers.set(client, isExpired);
      else markDirty(client);
    }
  }

  /** A watched key has changed: EXEC will fail, so the client need not watch any more. Valkey: touchWatchedKey. */
  private touch(client: Client): void {
    markDirty(client);
    this.unwatchAll(client);
  }

  private hasExpired({ hash, key, database }: WatchedKey): boolean {
    const ref = database.expires.find(hash, key, 0, key.length);
    return ref !== NONE && database.hasExpired(ref);
  }

  private entryOf({ hash, key, database }: WatchedKey, among = database): Ref {
    return among.keys.find(hash, key, 0, key.length);
  }
}

/** The client's transaction will fail. */
function markDirty({ transaction }: Client): void {
  if (transaction !== null) transaction.watchedKeyChanged = true;
}
