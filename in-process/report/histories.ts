/** Selects the keys that a test has read from the ledgers of its servers, each with the steps that bear on it. */
import type { KeyHistory, KeyStep } from '../../console/data/setup.js';
import { NearestNames } from '../../console/data/similar-keys.js';
import { LATE_MS } from '../../redirect/followed-tests.js';
import { type Author, authorsOf, type TestWindow } from './authors.js';
import { idOf, type KeyLedger, type KeyRecord, leavesNothing, type Step } from './key-ledger.js';

const MAX_KEYS = 300;
/** Of one key: before the test first used it, and after its failure. */
const MAX_OUTER_STEPS = 6;
/** Each missing key is compared with all names. */
const MAX_COMPARED = 50;

/** The nodes that share a keyspace. */
export interface Origin {
  readonly server: string | undefined;
  readonly ledgers: readonly KeyLedger[];
  /** The `order` at which the test or the timeline began, and the time then. */
  readonly start: { readonly order: number; readonly atMs: number };
}

interface History extends Pick<KeyHistory, 'server' | 'db' | 'name'> {
  readonly lastRead: Step;
  readonly steps: readonly KeyStep[];
  /** Those of hooks and resets have their `order`, because they count only until the test ends. */
  readonly late: [step: KeyStep, order: number][];
  /** The keys of its database, which a key that was missing may resemble. */
  readonly names: Set<string>;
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
    const { test } = this;
    const isDuring = ({ act, order }: Step): boolean => act !== null && order >= start.order;
    const records = ledgers.flatMap(({ records }) => [...records.values()]);
    const used = records.filter(({ steps }) => steps.some(isDuring));
    const lastReadOf = ({ steps }: KeyRecord): number =>
      steps.findLast((step) => step.isRead && isDuring(step))?.order ?? -1;
    const names = new Map<number, Set<string>>();
    const followers = new Map<string, (step: Step) => void>();
    for (const record of used.toSorted((a, b) => lastReadOf(b) - lastReadOf(a))) {
      const { db, name, steps } = record;
      if (followers.size === MAX_KEYS || lastReadOf(record) < 0) break;
      const authorOf = authorsOf(name, test);
      const authors = new Map(steps.map((step) => [step, authorOf(step)]));
      const isOwn = (step: Step): boolean => isDuring(step) && !authors.get(step)?.isBeside;
      const lastRead = steps.findLast((step) => step.isRead && isOwn(step));
      if (lastRead === undefined || followers.has(idOf(db, name))) continue;
      const shown = (step: Step, { text }: Author): KeyStep => {
        const { act, atMs, dateMs, isRead, order, ...rest } = step;
        const { peer, ...deed } = act ?? {};
        const isLate = order > (test?.failedMs ?? order);
        return {
          ...rest,
          deed: act && (deed as KeyStep['deed']),
          author: text,
          atMs: atMs - start.atMs,
          isLate,
        };
      };
      const relevant = bearingOn(steps, isOwn).map(
        ([step, gap]): KeyStep => ({
          ...shown(step, authors.get(step) as Author),
          gap,
        }),
      );
      const isWritten = (step: Step) =>
        step.kind === 'written' && isOwn(step) && step.order < lastRead.order;
      const isMissing = lastRead.found?.type === 'none' && !steps.some(isWritten);
      const listed = (): Set<string> => {
        const written = used.filter((one) => one.db === db && one.steps.some(({ left }) => left));
        return new Set([...written.slice(0, 2000).map((one) => one.name), ...namesIn(db)]);
      };
      const others = isMissing ? names.getOrInsertComputed(db, listed) : new Set<string>();
      const late: History['late'] = [];
      this.kept.push({ server, db, name, lastRead, steps: relevant, late, names: others });
      followers.set(idOf(db, name), (step) => {
        if (late.length === MAX_OUTER_STEPS) return;
        test?.refresh?.();
        const author = authorOf(step);
        const isOfCleanup = step.act === null || author.owner === 'hook';
        const order = isOfCleanup ? step.order : 0;
        if (author.owner === 'other' || order > this.endedMs) return;
        late.push([shown(step, author), order]);
        this.onLateWrite();
      });
    }
    this.kept = this.kept.sort((a, b) => b.lastRead.order - a.lastRead.order).slice(0, MAX_KEYS);
    for (const { watchers } of test ? ledgers : []) {
      const watcher = (id: string, step: Step): void => {
        if (step.order > this.endedMs + LATE_MS) watchers.delete(watcher);
        else if (step.kind !== 'read') followers.get(id)?.(step);
      };
      watchers.add(watcher);
    }
  }

  /** The last read first. */
  *all(): Generator<KeyHistory> {
    const indexes = new Map<Set<string>, NearestNames>();
    let compared = 0;
    for (const { lastRead, late, names, ...key } of this.kept) {
      const index = indexes.getOrInsertComputed(names, () => new NearestNames([...names]));
      const isCompared = names.size > 0 && compared++ < MAX_COMPARED;
      const found = lastRead.found as KeyHistory['found'];
      const steps = [
        ...key.steps,
        ...late.flatMap(([step, order]) => (order > this.endedMs ? [] : step)),
      ];
      yield { ...key, found, steps, similar: isCompared ? index.to(key.name) : [] };
    }
  }
}

/**
 * The test's own steps, and the changes since the key last disappeared before them. If the test has found it missing, that
 * includes the last write.
 *
 * @returns Each step with the number of those that are left out before it.
 */
function bearingOn(all: readonly Step[], isOwn: (step: Step) => boolean): [Step, number][] {
  const steps = all.filter((step) => step.kind !== 'read' || step.gap || isOwn(step));
  const first = steps.findIndex(isOwn);
  const gone = steps.slice(0, first).findLastIndex(leavesNothing);
  const from = Math.max(0, gone === first - 1 ? gone - 1 : gone);
  const skipped = steps.slice(from, Math.max(from, first - MAX_OUTER_STEPS));
  const gap = skipped.reduce((sum, step) => sum + 1 + (step.gap ?? 0), 0);
  return steps
    .slice(from + skipped.length)
    .map((step, i) => [step, (step.gap ?? 0) + (i === 0 ? gap : 0)]);
}
