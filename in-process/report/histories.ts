/** Selects the keys that a test has read from the ledgers of its servers, each with the steps that bear on it. */
import type { KeyHistory, KeyState, KeyStep } from '../../console/data/setup.js';
import { NearestNames } from '../../console/data/similar-keys.js';
import { LATE_MS } from '../../redirect/followed-tests.js';
import { type Author, authorsOf, type TestWindow } from './authors.js';
import { idOf, type KeyLedger, type KeyRecord, leavesNothing, type Step } from './key-ledger.js';

const MAX_KEYS = 300;
/** Of one key: before the test first used it, and after its failure. */
const MAX_OUTER_STEPS = 6;
/** Each missing key is compared with all names. */
const MAX_COMPARED = 50;
const MAX_WRITTEN = 2000;

/** The nodes that share a keyspace. */
export interface Origin {
  readonly server: string | undefined;
  readonly ledgers: readonly KeyLedger[];
  /** The `order` at which the test or the timeline began, and the time then. */
  readonly start: { readonly order: number; readonly atMs: number };
}

interface History extends Pick<KeyHistory, 'server' | 'db' | 'name'> {
  readonly startMs: number;
  readonly lastRead: Step;
  readonly authorOf: (step: Step) => Author;
  readonly steps: (readonly [Step, Author])[];
  /** How many more steps may be added. */
  room: number;
  /** The keys of its database, if it was missing although the test had not written it. */
  readonly names: readonly string[];
}

/** It keeps no reference to a server. */
export class Histories {
  /** When the runner gave its verdict. */
  endedMs = Number.POSITIVE_INFINITY;
  /** Called during a command that changes a key which the failed test has read. */
  onLateWrite = (): void => {};
  private kept: History[] = [];
  private readonly test: TestWindow | undefined;

  /** @param test - Missing for the report of a run, or one that a program has asked for. */
  constructor(test: TestWindow | undefined) {
    this.test = test;
  }

  /** @param namesIn - Lists the keys that a database has now. */
  add({ ledgers, server, start }: Origin, namesIn: (db: number) => string[]): void {
    const isDuring = ({ act, order }: Step): boolean => act !== null && order >= start.order;
    const lastReadOf = ({ steps }: KeyRecord): number =>
      steps.findLast((step) => step.isRead && isDuring(step))?.order ?? -1;
    const used = ledgers.flatMap(({ records }) =>
      [...records.values()].filter(({ steps }) => steps.some(isDuring)),
    );
    const lists = new Map<number, string[]>();
    const list = (db: number): string[] => {
      const written = used.filter((one) => one.db === db && one.steps.some(({ left }) => left));
      return [...written.slice(0, MAX_WRITTEN).map(({ name }) => name), ...namesIn(db)];
    };
    const found = new Map<string, History>();
    const read = used.filter((one) => lastReadOf(one) >= 0);
    for (const { db, name, steps } of read.sort((a, b) => lastReadOf(b) - lastReadOf(a))) {
      if (found.size === MAX_KEYS) break;
      const authorOf = authorsOf(name, this.test);
      const all = steps.map((step) => [step, authorOf(step)] as const);
      const own = all.flatMap(([step, { isLeftOver, isOther }]) =>
        isDuring(step) && (!isOther || isLeftOver) ? step : [],
      );
      const lastRead = own.findLast(({ isRead }) => isRead);
      if (lastRead === undefined) continue;
      const isUnwritten = own.slice(0, own.indexOf(lastRead)).every(({ left }) => !left);
      const isMissing = isUnwritten && lastRead.found?.type === 'none';
      found.getOrInsert(idOf(db, name), {
        ...{ server, db, name, lastRead, authorOf, startMs: start.atMs, room: MAX_OUTER_STEPS },
        steps: bearingOn(all, new Set(own)),
        names: isMissing ? lists.getOrInsertComputed(db, list) : [],
      });
    }
    this.kept = [...this.kept, ...found.values()]
      .sort((a, b) => b.lastRead.order - a.lastRead.order)
      .slice(0, MAX_KEYS);
    if (this.test !== undefined) for (const ledger of ledgers) this.follow(ledger, found);
  }

  private follow({ watchers }: KeyLedger, histories: ReadonlyMap<string, History>): void {
    const watcher = (id: string, step: Step): void => {
      const history = histories.get(id);
      if (step.order > this.endedMs + LATE_MS) return void watchers.delete(watcher);
      if (!history?.room || step.kind === 'read') return;
      this.test?.refresh?.();
      const author = history.authorOf(step);
      if (author.isOther || this.isOfNextTest([step, author])) return;
      history.steps.push([step, author]);
      history.room--;
      this.onLateWrite();
    };
    watchers.add(watcher);
  }

  private isOfNextTest([{ order }, { isSetup }]: readonly [Step, Author]): boolean {
    return isSetup && order > this.endedMs;
  }

  /** The last read first. */
  *all(): Generator<KeyHistory> {
    const indexes = new Map<readonly string[], NearestNames>();
    let compared = 0;
    for (const { db, lastRead, name, names, server, startMs, steps } of this.kept) {
      const index = indexes.getOrInsertComputed(names, () => new NearestNames(names));
      const similar = names.length > 0 && compared++ < MAX_COMPARED ? index.to(name) : [];
      // `exec` may learn of the end of a test after the first commands of the next.
      const shown = steps
        .filter((one) => !this.isOfNextTest(one))
        .map(
          ([{ act, atMs, found, gap, kind, left, order }, { text }]): KeyStep => ({
            ...{ kind, found, left, gap, deed: act, author: text, atMs: atMs - startMs },
            isLate: order > (this.test?.failedMs ?? order),
          }),
        );
      yield { server, db, name, similar, found: lastRead.found as KeyState, steps: shown };
    }
  }
}

/**
 * The test's own steps, and the changes since the key last disappeared before them. If the test has found it missing, that
 * includes the last write.
 */
function bearingOn(all: History['steps'], own: ReadonlySet<Step>): History['steps'] {
  const steps = all.filter(([step]) => step.kind !== 'read' || step.gap || own.has(step));
  const first = steps.findIndex(([step]) => own.has(step));
  const gone = steps.slice(0, first).findLastIndex(([step]) => leavesNothing(step));
  const from = Math.max(0, gone === first - 1 ? gone - 1 : gone);
  const skipped = steps.slice(from, Math.max(from, first - MAX_OUTER_STEPS));
  const [[step, author], ...rest] = steps.slice(from + skipped.length) as [[Step, Author]];
  const gap = skipped.reduce((sum, [one]) => sum + 1 + (one.gap ?? 0), step.gap ?? 0);
  return [[{ ...step, gap }, author], ...rest];
}
