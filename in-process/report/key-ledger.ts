/**
 * Remembers what has last happened to each key, and what each client has last found there.
 *
 * It asks the keyspace, and interprets no reply. So it also knows what transactions and scripts have done, and what came
 * before the timeline.
 */
import { LRUCache } from 'lru-cache';
import type { Deed, KeyStep } from '../../console/data/setup.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { NONE } from '../../datatypes/store/arena.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { scratchBytes } from '../../protocol/bytes/byte-views.js';
import { toLatin1, writeLatin1 } from '../../protocol/bytes/bytes.js';
import type { KeyFlag } from '../../protocol/spec.js';
import type { KeyListener } from '../../server/context/key-changes.js';
import { MAX_PART_BYTES } from './reply-tap.js';

const MAX_BYTES = 32_000_000;
/** About what is kept for a key, without its name. */
const BYTES_PER_KEY = 1500;
/** The connections whose last read of a key is kept. */
const MAX_READERS = 4;

export interface Moment {
  /** In real time, as that of an event. */
  readonly order: number;
  /** By the server's clock. */
  readonly atMs: number;
}

export interface Act extends Deed {
  /** The remote address of the client. */
  readonly peer: string | undefined;
}

export interface Step extends Moment, Pick<KeyStep, 'kind' | 'ttlMs'> {
  readonly act: Act | null;
}

/** The time for which a database keeps its keys. One step ends it for all of them. */
interface Epoch {
  end?: Step;
}

/** The steps of a key that tell most, since it was created or overwritten. Each is missing if it is not known. */
export interface Life {
  readonly epoch: Epoch;
  readonly expireAtMs: number;
  /** The end of the life before. */
  readonly before?: Step | undefined;
  readonly first?: Step | undefined;
  /** The latest change of the expire time. */
  readonly timed?: Step | undefined;
  readonly last?: Step | undefined;
  readonly fields?: Step | undefined;
  readonly end?: Step | undefined;
}

export interface Read extends Moment {
  readonly db: number;
  readonly name: string;
  readonly act: Act;
  readonly type: string;
  readonly expireAtMs: number;
  readonly otherDbs: readonly number[];
  readonly life: Life | undefined;
  /** Whether the ledger has certainly seen no earlier write. */
  readonly isUnwritten: boolean;
  /** The first write after it. */
  next?: Step;
}

export interface KeyRecord {
  readonly db: number;
  readonly name: string;
  life?: Life | undefined;
  reads: readonly Read[];
}

/** A key of a running command, as it was before. */
interface Named extends Pick<Read, 'name' | 'type' | 'expireAtMs' | 'otherDbs'> {
  readonly flags: readonly KeyFlag[];
}

/** A command that runs. */
export interface LedgerFrame {
  readonly database: Database;
  /** Null for a command of the server itself. */
  readonly act: () => Act | null;
  readonly named: Named[];
  readonly changed: Map<string, { database: Database; name: string; isRetimed: boolean }>;
}

/** @returns False when it wants no more. */
export type WriteWatcher = (write: Step, db: number, name: string, isFlushed: boolean) => boolean;

const NO_DBS: readonly number[] = [];
const nameOf = (key: Uint8Array): string => toLatin1(key, 0, key.length);
const idOf = (db: number, name: string): string => `${db} ${name}`;

export class KeyLedger implements KeyListener {
  /** The running commands, the outermost first. */
  readonly frames: LedgerFrame[] = [];
  /** Reads and writes before this `order` belong to the time before a reset. */
  startOrder = 0;
  private readonly now: () => Moment;
  private readonly epochs = new Map<number, Epoch>();
  /** Each with whether a database was emptied since it was added. */
  private readonly watchers = new Map<WriteWatcher, boolean>();
  private readonly scratch = scratchBytes(MAX_PART_BYTES);
  private isComplete = true;
  /** The change that the server announces next is known already. */
  private isExplained = false;
  private readonly records = new LRUCache<string, KeyRecord>({
    maxSize: MAX_BYTES,
    sizeCalculation: ({ name }) => BYTES_PER_KEY + 2 * name.length,
    dispose: () => {
      this.isComplete = false;
    },
  });

  constructor(now: () => Moment) {
    this.now = now;
  }

  /** The most recently used first. */
  get keys(): Iterable<KeyRecord> {
    return this.records.values();
  }

  watch(watcher: WriteWatcher): void {
    this.watchers.set(watcher, false);
  }

  begin(database: Database, act: LedgerFrame['act']): void {
    this.frames.push({ database, act, named: [], changed: new Map() });
  }

  /** Call it for the keys of a command, before that runs. */
  name(bytes: Uint8Array, start: number, end: number, flags: readonly KeyFlag[]): void {
    const { database, named } = this.frames.at(-1) as LedgerFrame;
    if (end - start >= MAX_PART_BYTES) return;
    const { expireAtMs, type } = stateOf(database, bytes, start, end);
    let otherDbs = NO_DBS;
    if (type === 'none')
      for (const other of database.keyspace.databases)
        if (
          other !== database &&
          other.keys.size > 0 &&
          stateOf(other, bytes, start, end).type !== 'none'
        )
          otherDbs = [...otherDbs, other.id];
    named.push({ name: toLatin1(bytes, start, end), flags, otherDbs, expireAtMs, type });
  }

  /**
   * @param keepsReads - False for a client that is not part of a test.
   * @returns Whether the command has not found a key, and changed none.
   */
  end(keepsReads: boolean): boolean {
    const { act: actOf, changed, database, named } = this.frames.pop() as LedgerFrame;
    if (named.length + changed.size === 0) return false;
    const act = actOf();
    const moment = this.now();
    const known = named.length > 1 ? new Map(named.map((one) => [one.name, one])) : null;
    const reads = named.filter(
      ({ flags, name }) => flags.includes('access') || !changed.has(idOf(database.id, name)),
    );
    const kept = keepsReads && act !== null ? reads : [];
    const added = kept.map((one) => this.read(database.id, one, act as Act, moment));
    for (const { database: own, isRetimed, name } of changed.values()) {
      const found = known?.get(name) ?? named[0];
      const before = own === database && found?.name === name ? found : undefined;
      const kind = isRetimed ? 'retimed' : 'written';
      this.change(own, name, { order: moment.order, atMs: moment.atMs, act, kind }, before);
    }
    // Only now, so that a command's own write does not count as a later one.
    for (const [record, read] of added) {
      const others = record.reads.filter((one) => one.act.peer !== read.act.peer);
      record.reads = [read, ...others.slice(0, MAX_READERS - 1)];
    }
    return changed.size === 0 && reads.some(({ type }) => type === 'none');
  }

  private read(db: number, named: Named, act: Act, moment: Moment): [KeyRecord, Read] {
    const { expireAtMs, name, otherDbs, type } = named;
    const record = this.recordOf(db, name);
    const life = lifeOf(record, moment, type !== 'none');
    const isUnwritten = this.isComplete && record.life === undefined;
    return [
      record,
      {
        order: moment.order,
        atMs: moment.atMs,
        db,
        name,
        act,
        type,
        expireAtMs,
        otherDbs,
        life,
        isUnwritten,
      },
    ];
  }

  private change(database: Database, name: string, step: Step, before?: Named): void {
    const record = this.recordOf(database.id, name);
    writeLatin1(name, this.scratch, 0);
    const { expireAtMs, type } = stateOf(database, this.scratch, 0, name.length);
    const old = lifeOf(record, step, before && before.type !== 'none');
    const life = this.continued(database.id, old);
    if (type === 'none') {
      const end: Step = { ...step, kind: 'deleted' };
      record.life = old?.end && before?.type === 'none' ? old : { ...life, end };
      return;
    }
    const ttlMs = expireAtMs === NEVER ? -1 : expireAtMs - step.atMs;
    const isTimed = expireAtMs !== (before?.expireAtMs ?? life.expireAtMs);
    const write = isTimed ? { ...step, ttlMs } : step;
    const isNew = before?.type === 'none' || before?.flags.includes('OW') === true;
    const goesOn = !isNew && before !== undefined;
    record.life = {
      epoch: life.epoch,
      expireAtMs,
      before: isNew ? old?.end : life.before,
      first: isNew ? write : goesOn ? life.first : undefined,
      timed: isTimed ? write : life.timed,
      last: step.kind === 'written' ? write : life.last,
      fields: goesOn ? life.fields : undefined,
    };
    if (step.kind !== 'written' || step.act === null) return;
    for (const read of record.reads) read.next ??= write;
    for (const [watcher, isFlushed] of this.watchers)
      if (!watcher(write, database.id, name, isFlushed)) this.watchers.delete(watcher);
  }

  /** The life to which a step is added: a new one if `old` has ended. */
  private continued(db: number, old: Life | undefined): Life {
    if (old !== undefined && old.end === undefined) return old;
    return { epoch: this.epochs.getOrInsertComputed(db, () => ({})), expireAtMs: NEVER };
  }

  private recordOf(db: number, name: string): KeyRecord {
    const id = idOf(db, name);
    const found = this.records.get(id);
    if (found !== undefined) return found;
    const record = { db, name, reads: [] };
    this.records.set(id, record);
    return record;
  }

  keyChanged(database: Database, key: Uint8Array, byServer: boolean, isRetimed = false): void {
    const { isExplained } = this;
    this.isExplained = false;
    if (key.length >= MAX_PART_BYTES || (byServer && isExplained)) return;
    const frame = this.frames.at(-1);
    if (byServer) this.add(database, key, 'end', { ...this.now(), kind: 'evicted', act: null });
    else if (frame !== undefined) {
      const name = nameOf(key);
      const id = idOf(database.id, name);
      if (!isRetimed || !frame.changed.has(id))
        frame.changed.set(id, { database, name, isRetimed });
    } else if (this.epochs.has(database.id))
      // A reset may restore any number of keys, but has ended the epoch before.
      this.change(database, nameOf(key), { ...this.now(), kind: 'written', act: null });
  }

  keyRetimed(database: Database, key: Uint8Array): void {
    this.keyChanged(database, key, false, true);
  }

  /** Call it before the server announces the change. @param atMs - Missing if only fields have expired. */
  expired(database: Database, key: Uint8Array, atMs?: number): void {
    const step = { ...this.now(), act: null };
    if (atMs === undefined) this.add(database, key, 'fields', { ...step, kind: 'fieldsExpired' });
    // A command has given it a time in the past.
    else if (atMs === NEVER || atMs >= step.atMs) this.keyChanged(database, key, false);
    else this.add(database, key, 'end', { ...step, atMs, kind: 'expired' });
    this.isExplained = true;
  }

  private add({ id }: Database, key: Uint8Array, part: 'end' | 'fields', step: Step): void {
    if (key.length >= MAX_PART_BYTES) return;
    const record = this.recordOf(id, nameOf(key));
    const { life } = record;
    record.life = { ...this.continued(id, life?.epoch.end ? undefined : life), [part]: step };
  }

  flushed(databases: readonly Database[]): void {
    this.endEpochs(
      'emptied',
      databases.map(({ id }) => id),
    );
  }

  swapped(one: Database, other: Database): void {
    this.endEpochs('swapped', [one.id, other.id]);
    // Their keys were written under the other number.
    this.isComplete = false;
  }

  restarted(): void {
    this.frames.length = 0;
    this.endEpochs('restarted', [...this.epochs.keys()]);
  }

  private endEpochs(kind: Step['kind'], dbs: readonly number[]): void {
    const end = { ...this.now(), kind, act: this.frames.at(-1)?.act() ?? null };
    for (const db of dbs) {
      const epoch = this.epochs.get(db);
      if (epoch !== undefined) epoch.end = end;
      this.epochs.delete(db);
    }
    for (const watcher of this.watchers.keys()) this.watchers.set(watcher, true);
  }
}

function stateOf(
  database: Database,
  bytes: Uint8Array,
  start: number,
  end: number,
): Pick<Read, 'type' | 'expireAtMs'> {
  const { entries, typeNames } = database.keyspace;
  const ref = database.entryOf(bytes, start, end);
  if (ref === NONE || database.isExpired(ref)) return { type: 'none', expireAtMs: NEVER };
  return { type: typeNames[entries.type(ref)] as string, expireAtMs: entries.expireAtMs(ref) };
}

/**
 * Adds the end that no step of its own has told: that of its epoch, or an expiry that the server has not acted on.
 *
 * @param exists - Undefined if that is not known.
 */
function lifeOf({ life }: KeyRecord, now: Moment, exists: boolean | undefined): Life | undefined {
  if (life === undefined) return undefined;
  const { end = life.epoch.end, expireAtMs, last, timed } = life;
  const hasExpired = expireAtMs !== NEVER && expireAtMs < (end ?? now).atMs;
  if (life.end !== undefined || exists === true || !hasExpired)
    return end === life.end ? life : { ...life, end };
  // When it has expired in real time is not known, only that it was after the last write.
  const order = Math.max(last?.order ?? 0, timed?.order ?? 0);
  return { ...life, end: { kind: 'expired', order, atMs: expireAtMs, act: null } };
}
