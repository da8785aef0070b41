/** Reactions to events of the keyspace: propagation, keyspace events, latency events, and waking blocked clients. */
import { EventClass } from '../../datatypes/command/call.js';
import { ActiveFieldExpiry } from '../../datatypes/hash/active-expiry.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import type { KeyspaceObserver } from '../../datatypes/keyspace/observer.js';
import { RemovalReason } from '../../datatypes/keyspace/removal-reason.js';
import type { Ref } from '../../datatypes/store/arena.js';
import type { ServerContext } from '../context/context.js';
import { OrderedExpiry } from './ordered-expiry.js';

/** With fewer, most of the short slices of expiry would have no request between them. */
const BUSY_READS_PER_SECOND = 1000;

/** The parts that react to events of the keyspace. They are made later than this. */
export interface KeyspaceHooksParts {
  readonly blockedClients: {
    keyAppeared(database: Database, ref: Ref): void;
    keyRemoved(database: Database, ref: Ref): void;
    streamChanged(database: Database, bytes: Uint8Array, start: number, end: number): void;
  };
  readonly clients: { readonly size: number };
  readonly rdbSave: { flushedAll(): void };
  readonly modules: { reportKeyChanges(): void };
}

export class KeyspaceHooks implements KeyspaceObserver {
  private readonly context: ServerContext;
  private readonly parts: KeyspaceHooksParts;
  private readonly fieldExpiry: ActiveFieldExpiry;
  private readonly ordered: OrderedExpiry;
  private hasLostIdempotence = false;
  /** `Stats.readsProcessed` when the last cycle of expiry began. */
  private readsBefore = 0;

  constructor(context: ServerContext, parts: KeyspaceHooksParts) {
    this.context = context;
    this.parts = parts;
    const { config, cron, keyspace } = context;
    keyspace.observer = this;
    this.applyPolicy();
    config.onChange(['maxmemory-policy', 'lfu-log-factor', 'lfu-decay-time'], () =>
      this.applyPolicy(),
    );
    this.fieldExpiry = new ActiveFieldExpiry(keyspace);
    this.ordered = new OrderedExpiry(context, this.fieldExpiry, () => parts.clients.size > 0);
    context.clock.deadlines?.add(this.ordered);
    cron.every('expiry', () => this.expireSome());
  }

  /** A cycle of active expiry, for keys and for hash fields. */
  expireSome(): void {
    const { clock, cron, keyspace, stats } = this.context;
    // Fake timers jump without a stop at each time.
    if (clock.isMovedByHand && clock.deadlines === undefined) this.expireAll();
    const reads = stats.readsProcessed - this.readsBefore;
    this.readsBefore = stats.readsProcessed;
    keyspace.activeExpiry.startCycle(cron.hz, reads * cron.hz >= BUSY_READS_PER_SECOND);
    this.fieldExpiry.run();
  }

  /** Deletes all expired hash fields and keys now, unless active expiry is off. */
  expireAll(): void {
    this.ordered.expireAll();
  }

  /** Called when the server closes. */
  stop(): void {
    this.context.clock.deadlines?.delete(this.ordered);
  }

  created(database: Database, ref: Ref): void {
    const { config, effects, keyspace } = this.context;
    if ((config.values.notifyKeyspaceEvents & EventClass.newKey) !== 0) {
      effects.notify(database, EventClass.newKey, 'new', keyspace.entries.key(ref));
    }
    this.parts.blockedClients.keyAppeared(database, ref);
  }

  typeChanged(database: Database, ref: Ref): void {
    // Valkey does not wake a BLPOP when SORT replaces a string by a list.
    this.parts.blockedClients.keyAppeared(database, ref);
  }

  streamChanged(database: Database, bytes: Uint8Array, start: number, end: number): void {
    this.parts.blockedClients.streamChanged(database, bytes, start, end);
  }

  removed(database: Database, ref: Ref): void {
    this.parts.blockedClients.keyRemoved(database, ref);
  }

  expired(database: Database, ref: Ref, isActive: boolean): void {
    const { effects, emulation, keyspace } = this.context;
    if (isActive && emulation.isValkey92) effects.dirty++;
    const key = keyspace.entries.key(ref);
    this.propagateDeletion(database, key);
    effects.changedByServer(database, key);
    effects.notify(database, EventClass.expired, 'expired', key);
  }

  fieldsExpired(database: Database, ref: Ref, fields: readonly Uint8Array[]): void {
    const { effects, emulation, keyspace } = this.context;
    if (emulation.isValkey92) effects.dirty += fields.length;
    const key = keyspace.entries.key(ref);
    effects.propagateBefore(database, ['HDEL', key, ...fields]);
    effects.changedByServer(database, key);
    effects.notify(database, EventClass.hash, 'hexpired', key);
  }

  emptied(database: Database, ref: Ref): void {
    const { effects, keyspace } = this.context;
    const key = keyspace.entries.key(ref);
    this.propagateDeletion(database, key);
    effects.notify(database, EventClass.generic, 'del', key);
  }

  missed(database: Database, bytes: Uint8Array, start: number, end: number): void {
    const { config, effects } = this.context;
    if ((config.values.notifyKeyspaceEvents & EventClass.keyMiss) === 0) return;
    effects.notify(database, EventClass.keyMiss, 'keymiss', bytes.subarray(start, end));
  }

  skippedExpired(): void {
    this.context.effects.propagatesResults = true;
  }

  flushedAll(): void {
    this.parts.rdbSave.flushedAll();
  }

  freed(removal: RemovalReason, ms: number): void {
    const { latency } = this.context;
    if (removal === RemovalReason.expired) latency.note('expire-del', ms);
    else if (removal === RemovalReason.evicted) latency.note('eviction-del', ms);
  }

  catchUp(): void {
    this.parts.modules.reportKeyChanges();
  }

  expiryCycleRan(ms: number): void {
    this.context.latency.note('expire-cycle', ms);
  }

  payloadRefused(message: string): void {
    this.context.log.verbose(message);
  }

  idempotenceLost(): void {
    if (this.hasLostIdempotence) return;
    this.hasLostIdempotence = true;
    this.context.log.warning(
      "Redis' idempotent XADD is not supported: the entries of its streams are kept, but not the IDs by which it detects a repeated XADD",
    );
  }

  private propagateDeletion(database: Database, key: Uint8Array): void {
    const { config, effects } = this.context;
    effects.propagateBefore(database, [config.values.lazyfreeLazyExpire ? 'UNLINK' : 'DEL', key]);
  }

  /** Applies the settings for LRU and LFU data of keys. */
  private applyPolicy(): undefined {
    const { config, keyspace } = this.context;
    const { accessClock } = keyspace;
    accessClock.isLfu = config.values.maxmemoryPolicy.endsWith('-lfu');
    accessClock.logFactor = config.values.lfuLogFactor;
    accessClock.decayMinutes = config.values.lfuDecayTime;
  }
}
