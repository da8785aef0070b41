/** Holds what was captured at the errors of running tests, until their runner has decided whether they have failed. */
import { LRUCache } from 'lru-cache';
import type { FailedTest } from '../../redirect/followed-tests.js';
import { nextIteration } from '../../runtime/event-loop.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import type { TestWindow } from './authors.js';
import { excerptOf, hasEventsSince } from './excerpt.js';
import { Recording, type Reported } from './recording.js';
import { ReportFile, type ReportRun } from './report-files.js';

/** Only concurrent tests, and those of a worker that was killed, leave several. */
const MAX_WAITING = 100;
/** The work on reports between two turns of the event loop. */
const SLICE_MS = 2;

interface Captured {
  readonly failedMs: number;
  readonly recording: Recording;
  readonly environments: readonly NodeJS.ProcessEnv[];
}

export class TestReports {
  private readonly run: ReportRun;
  private readonly waiting = new LRUCache<string, Captured>({ max: MAX_WAITING });
  /** The files that are being written, the oldest first. */
  private readonly writes: Iterator<void>[] = [];

  constructor(run: ReportRun) {
    this.run = run;
  }

  /** @param servers - The nodes of each. The first one is shown if the test has used none. */
  capture(
    servers: readonly (readonly Reported[])[],
    test: TestWindow,
    env: NodeJS.ProcessEnv,
  ): void {
    const earlier = this.waiting.get(test.id);
    const { failedMs } = earlier ?? test;
    const window = { ...test, failedMs };
    this.finish(test.id, null, Number.NEGATIVE_INFINITY);
    const used = servers.filter((nodes) => hasEventsSince(nodes, window.startMs));
    const recording = new Recording(window, earlier?.recording);
    for (const nodes of used.length > 0 ? used : servers.slice(0, 1))
      recording.add(
        used.length > 1 ? `server ${servers.indexOf(nodes)}` : '',
        excerptOf(nodes, window),
      );
    const environments = [...(earlier?.environments ?? []), env];
    this.waiting.set(test.id, { failedMs, recording, environments });
  }

  /** The report is written beside other work, unless `flush` follows. */
  finish(id: string, failure: FailedTest | null, endedMs: number): void {
    const captured = this.waiting.get(id);
    this.waiting.delete(id);
    if (captured === undefined) return;
    const { environments, recording } = captured;
    recording.histories.endedMs = endedMs;
    if (failure === null) return;
    const file = new ReportFile(this.run, failure);
    let isQueued = false;
    function* steps(): Generator<void> {
      isQueued = false;
      yield* file.write(recording, environments);
    }
    const write = (): void => {
      if (!isQueued) this.enqueue(steps());
      isQueued = true;
    };
    recording.histories.onLateWrite = write;
    write();
  }

  /** Finishes all files now. */
  flush(): void {
    this.work(Number.POSITIVE_INFINITY);
  }

  private enqueue(write: Iterator<void>): void {
    if (this.writes.push(write) === 1) nextIteration(this.slice);
  }

  private readonly slice = (): void => {
    // Each holds its data, so a flood of failures must not pile up.
    this.work(SLICE_MS * this.writes.length);
    if (this.writes.length > 0) nextIteration(this.slice);
  };

  private work(ms: number): void {
    const { writes } = this;
    for (const endMs = elapsedNow() + ms; writes.length > 0 && elapsedNow() < endMs;)
      if (writes[0]?.next().done) writes.shift();
  }
}
