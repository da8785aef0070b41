/** The part of a recording that belongs to one test. */
import type { TestWindow } from './authors.js';
import { ErrorCounts } from './error-counts.js';
import type { Recorded } from './event-log.js';
import type { Observed, Reported } from './recording.js';

const CHANGES_ALL_KEYS = /^(flush|swapdb)/;

export function hasEventsSince(nodes: readonly Reported[], startMs: number): boolean {
  return nodes.some(({ recorder }) =>
    recorder?.events.byImportance.some(({ lastOrder }) => lastOrder >= startMs),
  );
}

/** @param nodes - Those that share a keyspace. */
export function excerptOf(nodes: readonly Reported[], window: TestWindow): Reported[] {
  return nodes.map((node) => ({
    ...node,
    recorder: node.recorder && partOf(node.recorder, window),
  }));
}

function partOf(all: Observed, { startMs, worker, workerOf }: TestWindow): Observed {
  const ranked = all.events.byImportance;
  const inOrder = ranked.toSorted((a, b) => a.index - b.index);
  const isForeign = ({ peer }: Recorded): boolean =>
    ((peer && workerOf?.(peer)) || worker) !== worker;
  const during = inOrder.filter(({ lastOrder }) => lastOrder >= startMs);
  const isOwn = (one: Recorded): boolean => one.event.kind !== 'note' && !isForeign(one);
  const keys = new Set(during.filter(isOwn).flatMap(keysOf));
  const hasForeign = during.some(isForeign);
  /** What another worker does to the keys of this test is a likely cause of its failure. */
  const matters = (one: Recorded): boolean => {
    const { event } = one;
    if (isOwn(one) || keysOf(one).some((key) => keys.has(key))) return true;
    if (event.kind === 'note') return event.keys.length === 0 || !hasForeign;
    return event.kind === 'command' && event.names.some((name) => CHANGES_ALL_KEYS.test(name));
  };
  const errors = new ErrorCounts();
  const shown = new Map<Recorded, Recorded>();
  let [count, nextIndex] = [0, 0];
  for (const one of inOrder) {
    // A dropped event has no time, so all that may belong to the test are counted.
    if (one.order >= startMs) count += one.index - nextIndex;
    nextIndex = one.index + 1;
    if (one.lastOrder < startMs || !matters(one)) continue;
    countErrors(one, errors, false);
    shown.set(one, { ...(isForeign(one) ? ofAnotherWorker(one) : one), index: count++ });
  }
  return {
    events: { byImportance: ranked.flatMap((one) => shown.get(one) ?? []), count },
    errors,
    passwords: all.passwords,
    startOrder: startMs,
    timescale: all.timescale,
    nowMs: all.nowMs,
    ledger: all.ledger,
  };
}

/** The groups of the whole run have the texts of other tests, and may have no room for those of this one. */
function countErrors({ calls, event }: Recorded, errors: ErrorCounts, isCall: boolean): void {
  for (const call of calls?.byImportance.toSorted((a, b) => a.index - b.index) ?? [])
    countErrors(call, errors, true);
  if (event.kind === 'command' && event.errorKey !== null) errors.count(event, event.reply, isCall);
}

function keysOf({ calls, event }: Recorded): string[] {
  const own = event.keys.map((key) => `${event.db} ${key}`);
  return calls === null ? own : [...own, ...calls.byImportance.flatMap(keysOf)];
}

function ofAnotherWorker(one: Recorded): Recorded {
  const { event } = one;
  return event.kind === 'note' ? one : { ...one, event: { ...event, client: 'another worker' } };
}
