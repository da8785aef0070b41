/** Selects the reads of a test from the ledgers of its servers, each with the steps that explain what it has found. */
import type { Deed, KeyName, KeyRead, KeyStep } from '../../console/data/setup.js';
import { NEVER } from '../../datatypes/store/entry.js';
import type { Act, KeyLedger, Read, Step } from './key-ledger.js';

const MAX_READS = 300;
const MAX_WRITTEN = 2000;
/** For how long after a failure a write is still noted. */
const LATE_MS = 1000;

/** Times are those of the `order` of events. */
export interface TestWindow {
  readonly startMs: number;
  /** When its first error was seen. */
  readonly failedMs: number;
  /** Whether a connection belongs to another worker of the runner. */
  readonly isOthers?: (peer: string) => boolean;
}

type Origin = Pick<KeyName, 'server'>;

interface Found {
  readonly read: Read;
  readonly origin: Origin;
  /** The first write after the failure. */
  late: Step | undefined;
}

/** It keeps no reference to a server. */
export class Reads {
  /** The keys that the test has written, and that it may have meant where it found none. */
  written: KeyName[] = [];
  /** When the runner gave its verdict. */
  endedMs = Number.POSITIVE_INFINITY;
  /** Called during a command that writes to a key which the failed test has read. */
  onLateWrite = (): void => {};
  private found: Found[] = [];
  private readonly test: TestWindow | undefined;

  /** @param test - Missing for the report of a run, or one that a program has asked for. */
  constructor(test: TestWindow | undefined) {
    this.test = test;
  }

  /** @param ledgers - Those of the nodes that share a keyspace. */
  add(origin: Origin, ledgers: readonly KeyLedger[]): void {
    const { failedMs = Number.POSITIVE_INFINITY } = this.test ?? {};
    const isLate = (step?: Step) => step && step.order > failedMs && this.isOwn(step.act);
    const found = new Map<string, Found>();
    const written = new Map<string, KeyName>();
    for (const ledger of ledgers) {
      const startMs = this.test?.startMs ?? ledger.startOrder;
      const isOfTest = ({ act, order }: Read | Step) => order >= startMs && this.isOwn(act);
      for (const { db, life, name, reads } of ledger.keys) {
        const [id, read] = [`${db} ${name}`, reads.find(isOfTest)];
        if (written.size < MAX_WRITTEN && life?.last && isOfTest(life.last))
          written.set(id, { ...origin, db, name });
        if (read !== undefined && read.order > (found.get(id)?.read.order ?? -1))
          found.set(id, { read, origin, late: [read.next, life?.last].find(isLate) });
      }
    }
    this.found = [...this.found, ...found.values()]
      .sort((a, b) => b.read.order - a.read.order)
      .slice(0, MAX_READS);
    this.written = [...written.values(), ...this.written].slice(0, MAX_WRITTEN);
    if (this.test === undefined) return;
    const kept = this.found.filter((one) => one.origin === origin);
    const byId = new Map(kept.map((one) => [`${one.read.db} ${one.read.name}`, one]));
    for (const ledger of ledgers) this.watch(ledger, byId, failedMs);
  }

  private watch(ledger: KeyLedger, found: ReadonlyMap<string, Found>, failedMs: number): void {
    ledger.watch((write, db, name, isFlushed) => {
      if (write.order > failedMs + LATE_MS) return false;
      const one = found.get(`${db} ${name}`);
      if (one === undefined || one.late !== undefined || !this.isOwn(write.act)) return true;
      // After a reset, the next test writes the same keys again.
      if (isFlushed && one.read.type !== 'none') return true;
      one.late = write;
      this.onLateWrite();
      return true;
    });
  }

  private isOwn(act: Act | null): boolean {
    return act !== null && (act.peer === undefined || this.test?.isOthers?.(act.peer) !== true);
  }

  /** The latest first. */
  get all(): KeyRead[] {
    return this.found.map(({ late, origin, read }) => {
      const { act, atMs, db, expireAtMs, isUnwritten, name, next, otherDbs, type } = read;
      const shown = (steps: readonly (Step | undefined)[]): KeyStep[] =>
        [...new Set(steps)].flatMap((step) => (step ? this.stepOf(step, read) : []));
      const { failedMs = Number.POSITIVE_INFINITY } = this.test ?? {};
      const isBetween = next !== undefined && next.order <= failedMs;
      return {
        ...{ ...origin, db, name, type, otherDbs, isUnwritten },
        deed: this.deedOf(act),
        ttlMs: expireAtMs === NEVER ? -1 : expireAtMs - atMs,
        earlier: shown(this.explaining(read)),
        later: shown([isBetween ? next : undefined, late?.order === read.order ? undefined : late]),
      };
    });
  }

  private explaining({ life, type }: Read): (Step | undefined)[] {
    if (life === undefined) return [];
    const { before, end, fields, first, last, timed } = life;
    const isEarlier = (step?: Step) => this.test && step && step.order < this.test.startMs;
    // It exists again, although no command has written it.
    if (end && type !== 'none' && end.kind !== 'restarted' && end.kind !== 'swapped')
      return end.kind === 'emptied' ? [end] : [];
    const steps = [
      before?.kind === 'expired' && !isEarlier(before) ? before : undefined,
      isEarlier(first) && !isEarlier(last) ? first : undefined,
      ...[timed, last, fields].sort((a, b) => (a?.order ?? 0) - (b?.order ?? 0)),
    ];
    return [...steps, end];
  }

  private stepOf({ act, atMs, kind, order, ttlMs }: Step, read: Read): KeyStep {
    const { failedMs = Number.POSITIVE_INFINITY, startMs = 0 } = this.test ?? {};
    // The server may notice an expiry much later.
    const isEarlier = order < startMs && kind !== 'expired' && kind !== 'fieldsExpired';
    return {
      kind,
      deed: act && this.deedOf(act),
      offsetMs: atMs - read.atMs,
      ...(ttlMs !== undefined && { ttlMs }),
      ...(isEarlier && { isBeforeTest: true }),
      ...(order > failedMs && { afterFailureMs: order - failedMs }),
      ...(order > this.endedMs && { isAfterTest: true }),
    };
  }

  private deedOf(act: Act): Deed {
    const { peer, ...deed } = act;
    return this.isOwn(act) ? deed : { ...deed, client: 'another worker' };
  }
}
