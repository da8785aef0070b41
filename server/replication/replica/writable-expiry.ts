/**
 * Expires the keys to which clients of a writable replica gave a TTL. The primary does not know them, so it will never
 * send a DEL. All other keys are left to the primary. Valkey: expireReplicaKeys.
 */
import type { Database } from '../../../datatypes/keyspace/database.js';
import { KeyTable, TableKey } from '../../../datatypes/keyspace/key-table.js';
import { SLICE_MS, scheduleSlice } from '../../../datatypes/keyspace/slices.js';
import { NONE } from '../../../datatypes/store/arena.js';
import type { Clients } from '../../clients/clients.js';
import type { ServerContext } from '../../context/context.js';
import type { KeyListener } from '../../context/key-changes.js';

/** A tick passes over this many keys that have not expired, and two more for each key added since the last one. */
const KEYS_PER_TICK = 2000;

export class WritableReplicaExpiry implements KeyListener {
  readonly keys = new KeyTable<TableKey>();
  private readonly context: ServerContext;
  private readonly clients: Pick<Clients, 'executing'>;
  private isOn = false;
  /** The keys that the current pass has yet to visit. */
  private unvisited: Iterator<TableKey, undefined> | null = null;
  private addedCount = 0;
  /** How many keys that have not expired may still be passed over before the next tick. */
  private left = 0;
  private isScheduled = false;

  constructor(context: ServerContext, clients: Pick<Clients, 'executing'>) {
    this.context = context;
    this.clients = clients;
    context.config.onChange('replica-read-only', () => this.update());
    context.cron.every('keys of a writable replica', () => this.tick());
  }

  /** To be called when the server's role has changed. */
  update(): undefined {
    const { config, effects, isReplica } = this.context;
    const isOn = isReplica && !config.values.replicaReadOnly;
    if (isOn && !this.isOn) effects.addKeyListener(this);
    // The keys tracked so far stay in the table: no primary will expire them.
    if (!isOn && this.isOn) effects.removeKeyListener(this);
    this.isOn = isOn;
  }

  keyChanged(database: Database, key: Uint8Array, byServer: boolean): void {
    if (byServer || this.clients.executing?.isPrimary) return;
    const { entries, hash: hashOf } = this.context.keyspace;
    const hash = hashOf.hash(key, 0, key.length);
    const ref = database.keys.find(hash, key, 0, key.length);
    const known = this.keys.find(database, hash, key, 0, key.length);
    const expires = ref !== NONE && entries.hasExpiry(ref);
    if (!expires && known !== undefined) this.keys.remove(known);
    else if (expires && known === undefined) {
      this.keys.add(new TableKey(database, Uint8Array.from(key), hash));
      this.addedCount++;
    }
  }

  flushed(databases: readonly Database[]): void {
    for (const database of databases) {
      for (const item of this.keys.itemsIn(database)) this.keys.remove(item);
    }
  }

  swapped(one: Database, other: Database): void {
    const [ofOne, ofOther] = [this.keys.itemsIn(one), this.keys.itemsIn(other)];
    for (const item of [...ofOne, ...ofOther]) this.keys.remove(item);
    for (const { key, hash } of ofOne) this.keys.add(new TableKey(other, key, hash));
    for (const { key, hash } of ofOther) this.keys.add(new TableKey(one, key, hash));
  }

  private tick(): void {
    this.left = KEYS_PER_TICK + 2 * this.addedCount;
    this.addedCount = 0;
    if (!this.isScheduled) this.expire(SLICE_MS);
  }

  private expire(durationMs: number): void {
    const { busy, clock, dataset, isReplica, keyspace } = this.context;
    this.isScheduled = false;
    if (busy !== null) return;
    const isIdle = this.keys.size === 0 || !keyspace.activeExpiry.enabled || dataset.isLoading;
    this.unvisited = isIdle ? null : (this.unvisited ?? this.keys[Symbol.iterator]());
    if (this.unvisited === null) return;
    const untilMs = clock.elapsedMs() + durationMs;
    for (let steps = 0; this.left > 0; steps++) {
      if (steps > 0 && clock.elapsedMs() >= untilMs) {
        this.isScheduled = true;
        scheduleSlice(keyspace, keyspace.activeExpiry.timeShare, (ms) => this.expire(ms));
        break;
      }
      const item = this.unvisited.next().value;
      if (item === undefined) {
        this.unvisited = null;
        break;
      }
      const { database, hash, key } = item;
      // A primary expires all keys, these too.
      if (!isReplica) {
        this.keys.remove(item);
        continue;
      }
      const ref = database.keys.find(hash, key, 0, key.length);
      if (ref !== NONE && !database.hasExpired(ref)) {
        this.left--;
        continue;
      }
      this.keys.remove(item);
      if (ref !== NONE) database.expire(hash, ref);
      keyspace.observer.catchUp?.();
    }
    this.context.effects.endBackgroundUnit();
  }
}
