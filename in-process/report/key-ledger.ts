/**
 * Remembers the last steps of each key: who has read or changed it, and the state that each has found and left.
 *
 * It asks the keyspace, and interprets no reply. So it also knows what transactions and scripts have done, and what came
 * before the timeline.
 */
import { LRUCache } from 'lru-cache';
import type { Deed, KeyState, KeyStep } from '../../console/data/setup.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { NONE } from '../../datatypes/store/arena.js';
import { NEVER, ValueView } from '../../datatypes/store/entry.js';
import { scratchBytes } from '../../protocol/bytes/byte-views.js';
import { toLatin1, writeLatin1 } from '../../protocol/bytes/bytes.js';
import type { KeyFlag } from '../../protocol/spec.js';
import type { KeyListener } from '../../server/context/key-changes.js';
import { MAX_PART_BYTES } from './reply-tap.js';
import type { Moment } from './timescale.js';

const MAX_BYTES = 32_000_000;
/** About what is kept for a step, and again for its key without the name. */
const BYTES_PER_STEP = 700;
/** Of one key. Those in the middle are dropped. */
const MAX_STEPS = 40;
const MAX_VALUE_BYTES = 200;

export interface Act extends Deed {
  readonly client: string;
  /** The remote address of the client. */
  readonly peer: string | undefined;
}

export interface Step extends Moment, Pick<KeyStep, 'kind' | 'found' | 'left' | 'gap'> {
  readonly act: Act | null;
  /** Whether the command has used the key without simply overwriting it. */
  readonly isRead?: boolean;
}

/** The time for which a database keeps its keys. One step ends it for all of them. */
interface Epoch {
  end?: Step;
}

export interface KeyRecord {
  readonly db: number;
  readonly name: string;
  readonly steps: readonly Step[];
  /** That of the last step. */
  readonly epoch: Epoch;
}

/** A command that runs. */
interface Frame {
  readonly database: Database;
  /** Null for a command of the server itself. */
  readonly act: () => Act | null;
  /** Its keys, as they were before. */
  readonly named: Map<string, { found: KeyState; flags: readonly KeyFlag[] }>;
  readonly changed: Map<string, { database: Database; name: string }>;
}

const MISSING: KeyState = { type: 'none', ttlMs: -1 };
const nameOf = (key: Uint8Array): string => toLatin1(key, 0, key.length);
export const idOf = (db: number, name: string): string => `${db} ${name}`;
export const leavesNothing = ({ found, left = found }: Step): boolean => left?.type === 'none';

export class KeyLedger implements KeyListener {
  /** The running commands, the outermost first. */
  readonly frames: Frame[] = [];
  /** They get each new step. */
  readonly watchers = new Set<(id: string, step: Step) => void>();
  private readonly now: () => Moment;
  private readonly epochs = new Map<number, Epoch>();
  private readonly scratch = scratchBytes(MAX_PART_BYTES);
  /** Whether a key without a record has certainly not been written. */
  private isComplete = true;
  /** The change that the server announces next is known already. */
  private isExplained = false;
  readonly records = new LRUCache<string, KeyRecord>({
    maxSize: MAX_BYTES,
    sizeCalculation: ({ name, steps }) => BYTES_PER_STEP * (1 + steps.length) + 2 * name.length,
    dispose: (_record, _id, reason) => {
      this.isComplete &&= reason === 'set';
    },
  });

  constructor(now: () => Moment) {
    this.now = now;
  }

  begin(database: Database, act: Frame['act']): void {
    this.frames.push({ database, act, named: new Map(), changed: new Map() });
  }

  /** Call it for the keys of a command, before that runs. */
  name(bytes: Uint8Array, start: number, end: number, flags: readonly KeyFlag[]): void {
    const { database, named } = this.frames.at(-1) as Frame;
    if (end - start >= MAX_PART_BYTES) return;
    const found = stateOf(database, bytes, start, end);
    const otherDbs: number[] = [];
    for (const other of found === MISSING ? database.keyspace.databases : []) {
      const mayHaveIt = other !== database && other.keys.size > 0;
      if (mayHaveIt && stateOf(other, bytes, start, end) !== MISSING) otherDbs.push(other.id);
    }
    named.set(toLatin1(bytes, start, end), {
      flags,
      found: otherDbs.length > 0 ? { ...found, otherDbs } : found,
    });
  }

  /** @param keepsReads - False for a client that is not part of a test. */
  end(keepsReads: boolean): void {
    const { act: actOf, changed, database, named } = this.frames.pop() as Frame;
    if (named.size + changed.size === 0) return;
    const act = actOf();
    // A spread would take longer than the command.
    const { atMs, dateMs, order } = this.now();
    const canRead = keepsReads && act !== null;
    for (const [name, { found }] of canRead ? named : [])
      if (!changed.has(idOf(database.id, name)))
        this.add(database.id, name, {
          atMs,
          dateMs,
          order,
          kind: 'read',
          act,
          found,
          isRead: true,
        });
    for (const { database: own, name } of changed.values()) {
      const { flags = [], found } = (own === database && named.get(name)) || {};
      writeLatin1(name, this.scratch, 0);
      const left = stateOf(own, this.scratch, 0, name.length);
      const isRead = canRead && flags.includes('access');
      this.add(own.id, name, { atMs, dateMs, order, kind: 'written', act, found, left, isRead });
    }
  }

  private add(db: number, name: string, step: Step): void {
    const id = idOf(db, name);
    const old = this.records.get(id);
    const steps = old === undefined ? [] : stepsUntil(old, step);
    const last = steps.at(-1);
    const { found } = step;
    // A reset restores its keys without a word, and a server may have started with them.
    if (found && found.type !== 'none' && (last ? leavesNothing(last) : this.isComplete))
      steps.push({ ...momentOf(last ?? step), kind: 'seeded', act: null });
    if (step.kind === 'read') {
      const repeated = steps.findLastIndex(
        ({ act, gap, kind }) => kind !== 'read' || gap || act?.peer === step.act?.peer,
      );
      if (steps[repeated]?.kind === 'read' && !steps[repeated].gap) steps.splice(repeated, 1);
    }
    steps.push(step);
    while (steps.length > MAX_STEPS) {
      const [dropped, next] = steps.slice(MAX_STEPS / 2) as [Step, Step];
      steps.splice(MAX_STEPS / 2, 2, { ...next, gap: (dropped.gap ?? 0) + 1 + (next.gap ?? 0) });
    }
    const epoch = this.epochs.getOrInsertComputed(db, () => ({}));
    this.records.set(id, { db, name, steps, epoch });
    for (const watcher of this.watchers) watcher(id, step);
  }

  keyChanged(database: Database, key: Uint8Array, byServer: boolean): void {
    const { frames, isExplained } = this;
    this.isExplained = false;
    if (key.length >= MAX_PART_BYTES || (byServer && isExplained)) return;
    const name = nameOf(key);
    if (!byServer && frames.length > 0)
      frames.at(-1)?.changed.set(idOf(database.id, name), { database, name });
    // A reset may restore any number of keys, but has ended the epoch before.
    else if (byServer || this.epochs.has(database.id)) {
      const left = byServer ? MISSING : stateOf(database, key, 0, key.length);
      const kind = byServer ? 'evicted' : left === MISSING ? 'emptied' : 'seeded';
      this.add(database.id, name, { ...this.now(), kind, act: null, left });
    }
  }

  keyRetimed(database: Database, key: Uint8Array): void {
    this.keyChanged(database, key, false);
  }

  /** Call it before the server announces the change. @param dateMs - Missing if only fields have expired. */
  expired(database: Database, key: Uint8Array, dateMs?: number): void {
    const now = this.now();
    // A command has given it a time in the past.
    if (dateMs !== undefined && (dateMs === NEVER || dateMs >= now.dateMs) && this.isWriting(key))
      this.keyChanged(database, key, false);
    else if (key.length < MAX_PART_BYTES) {
      const ofFields: Step = { ...now, kind: 'fieldsExpired', act: null };
      this.add(database.id, nameOf(key), dateMs === undefined ? ofFields : expiry(dateMs, now));
    }
    this.isExplained = true;
  }

  /** Whether the running command has found the key alive. */
  private isWriting(key: Uint8Array): boolean {
    const frame = this.frames.at(-1);
    return frame !== undefined && frame.named.get(nameOf(key))?.found.type !== 'none';
  }

  flushed(databases: readonly Database[]): void {
    for (const { id } of databases) this.endEpoch(id, 'emptied', MISSING);
  }

  swapped(one: Database, other: Database): void {
    for (const { id } of [one, other]) this.endEpoch(id, 'swapped');
    // Their keys were written under the other number.
    this.isComplete = false;
  }

  restarted(): void {
    this.frames.length = 0;
    for (const db of this.epochs.keys()) this.endEpoch(db, 'restarted');
  }

  private endEpoch(db: number, kind: Step['kind'], left?: KeyState): void {
    const epoch = this.epochs.get(db);
    if (epoch !== undefined)
      epoch.end = { ...this.now(), kind, act: this.frames.at(-1)?.act() ?? null, left };
    this.epochs.delete(db);
  }
}

function stateOf(database: Database, bytes: Uint8Array, start: number, end: number): KeyState {
  const { clock, entries, typeNames } = database.keyspace;
  const ref = database.entryOf(bytes, start, end);
  if (ref === NONE || database.isExpired(ref)) return MISSING;
  const [type, expireAtMs] = [typeNames[entries.type(ref)] as string, entries.expireAtMs(ref)];
  const view = type === 'string' ? entries.view(ref, new ValueView()) : null;
  const ttlMs = expireAtMs === NEVER ? -1 : Math.max(0, expireAtMs - clock.now());
  if (view === null || view.length > MAX_VALUE_BYTES) return { type, ttlMs };
  return { type, ttlMs, value: toLatin1(view.bytes, view.start, view.end) };
}

const momentOf = ({ atMs, dateMs, order }: Moment): Moment => ({ atMs, dateMs, order });

/** The server may notice an expiry much later. */
function expiry(dateMs: number, noticed: Moment): Step {
  const atMs = noticed.atMs - Math.max(0, noticed.dateMs - dateMs);
  return { order: noticed.order, atMs, dateMs, kind: 'expired', act: null, left: MISSING };
}

/** Adds what no step of its own has told: an expiry that the server has not acted on, and the end of the epoch. */
function stepsUntil({ epoch: { end }, steps }: KeyRecord, next: Step): Step[] {
  const last = steps.at(-1) as Step;
  const { ttlMs = -1 } = last.left ?? last.found ?? {};
  const dueMs = last.dateMs + ttlMs;
  const hasExpired =
    ttlMs >= 0 && (end ? dueMs < end.dateMs : next.found?.type === 'none' && dueMs <= next.dateMs);
  const all = hasExpired ? [...steps, expiry(dueMs, end ?? next)] : [...steps];
  if (end && !(end.left && leavesNothing(all.at(-1) as Step))) all.push(end);
  return all;
}
