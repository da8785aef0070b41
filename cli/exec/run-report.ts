/** `VALKEY_TS_REPORT` under `valkey-ts exec`: a report for each failed test, or else one of all servers if the run fails. */
import { basename } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { ValkeyServer } from '../../in-process/index.js';
import { reportFolder } from '../../in-process/report/failures.js';
import { Recording, type Reported } from '../../in-process/report/recording.js';
import { ReportFile, type ReportRun } from '../../in-process/report/report-files.js';
import { TestReports } from '../../in-process/report/test-reports.js';
import { addMark, shifted, type TestMark } from '../../redirect/followed-tests.js';
import { appendEvent, readEvents } from '../../redirect/run-directory.js';
import { EarlierReports } from '../../redirect/stale-reports.js';
import {
  TESTS_POLL_MS,
  type TestMessage,
  takeMessages,
  waitingMessages,
} from '../../redirect/test-messages.js';
import { SystemClock } from '../../runtime/clock.js';
import { nextIteration } from '../../runtime/event-loop.js';
import { orElse } from '../../runtime/probes.js';
import { machineOffsetMs } from '../../runtime/true-timers.js';
import type { RunningServer } from './running-server.js';

const NO_TEST = 'no failed test was seen, so this is the report of the whole run';

export class RunReport {
  private readonly recording = new Recording();
  private readonly owner: ReportRun;
  private readonly tests: TestReports;
  private readonly running: readonly RunningServer[];
  private readonly run: string;
  private readonly tell: (text: string) => void;
  /** The servers of each worker that is not in `recording` yet, by its number. */
  private readonly workers = new Map<number, readonly ValkeyServer[]>();
  private hadWorkers = false;
  /** The worker of each connection, and the marks of each worker, as far as the events have been read. */
  private readonly owners = new Map<string, string>();
  private readonly marks = new Map<string, TestMark[]>();
  private readonly cursor = { offset: 0 };

  constructor(running: readonly RunningServer[], run: string, tell: (text: string) => void) {
    this.running = running;
    this.run = run;
    this.tell = tell;
    this.owner = {
      pid: process.pid,
      written: (path) => appendEvent(run, { kind: 'report-written', path }),
    };
    this.tests = new TestReports(this.owner);
    for (const { deployment } of running) deployment.servers.forEach(record);
    new SystemClock({ keepsAlive: false }).every(
      () => TESTS_POLL_MS,
      () => {
        const names = waitingMessages(run);
        // First the requests that a test has sent without waiting for their replies.
        if (names.length > 0) nextIteration(() => this.answer(names));
      },
    );
  }

  /** Call it when the command has ended. */
  finishTests(program: string | undefined): void {
    if (program)
      orElse(undefined, () => new EarlierReports(reportFolder()).retire(titleOf(program)));
    this.answer(waitingMessages(this.run));
    this.tests.flush();
  }

  /** A runner that redraws the terminal may have erased the earlier lines. */
  listTests(): void {
    const events = readEvents(this.run).filter((one) => one.kind === 'report-written');
    const urls = events.map(({ path }) => `\n  ${pathToFileURL(path)}`);
    if (urls.length > 0) this.tell(`the reports of the failed tests:${urls.join('')}`);
  }

  private answer(names: readonly string[]): void {
    takeMessages(this.run, names, (message) => {
      try {
        if (message.kind === 'capture') return this.capture(message);
        this.tests.finish(message.id, message.failure, message.endedMs - machineOffsetMs());
      } catch (error) {
        this.tell(`the report of a test cannot be written: ${(error as Error).message}`);
      }
    });
  }

  private capture({
    env,
    failedMs,
    id,
    port,
    startMs,
    worker,
  }: TestMessage & { kind: 'capture' }): void {
    const copies = [...this.workers.values()].find(([first]) => first?.port === port);
    const servers =
      copies?.map((copy) => [copy.reported('')]) ??
      this.running.map(({ deployment }) => deployment.reported());
    const offsetMs = machineOffsetMs();
    const marksOf = (one: string): TestMark[] => this.marks.get(one) ?? [];
    const workerOf = (peer: string) => this.owners.get(peer);
    const times = { startMs: startMs - offsetMs, failedMs: failedMs - offsetMs };
    const refresh = (): void => this.readMarks();
    refresh();
    this.tests.capture(servers, { id, worker, workerOf, marksOf, refresh, ...times }, env);
  }

  private readMarks(): void {
    const offsetMs = machineOffsetMs();
    for (const event of readEvents(this.run, this.cursor)) {
      if (event.kind === 'worker-connected') this.owners.set(event.address, event.worker);
      if (event.kind !== 'mark') continue;
      const { mark, worker } = event;
      addMark(this.marks.getOrInsert(worker, []), shifted(mark, -offsetMs));
    }
  }

  beginWorker(number: number, copies: readonly ValkeyServer[]): void {
    copies.forEach(record);
    this.workers.set(number, copies);
    this.hadWorkers = true;
  }

  /** Its servers are freed next, before it is known whether the run fails. */
  endWorker(number: number): void {
    for (const [i, copy] of this.workers.get(number)?.entries() ?? [])
      this.add(`worker ${number}`, i, () => [copy.reported('')]);
    this.workers.delete(number);
  }

  /**
   * Reports the run, unless failed tests explain its failure. Throws nothing.
   *
   * @param program - The command without its arguments, which may include a password.
   */
  write(program: string, failure: string, isRejected: boolean): void {
    const { recording } = this;
    const kinds = new Set(isRejected ? [] : readEvents(this.run).map(({ kind }) => kind));
    if (kinds.has('test-failed')) return;
    if (kinds.has('worker-connected')) this.tell(NO_TEST);
    for (const number of this.workers.keys()) this.endWorker(number);
    for (const [i, { deployment }] of this.running.entries())
      this.add(this.hadWorkers ? 'shared' : '', i, () => deployment.reported());
    const failed = { title: titleOf(program), error: failure };
    for (const _ of new ReportFile({ ...this.owner, written: () => {} }, failed).write(recording));
    if (recording.droppedEvents > 0)
      this.tell(`earlier events that were dropped from the report: ${recording.droppedEvents}`);
  }

  /** @param index - The position of the server in `valkey-ts.config.json`. */
  private add(owner: string, index: number, nodes: () => readonly Reported[]): void {
    const name = this.running.length === 1 ? owner : `${owner} server ${index}`.trim();
    try {
      this.recording.add(name, nodes());
    } catch (error) {
      this.tell(
        `the report is incomplete for ${name || 'the server'}: ${(error as Error).message}`,
      );
    }
  }
}

const titleOf = (program: string): string => `exec ${basename(program)}`;

function record(server: ValkeyServer): void {
  const recorder = server.startRecorder();
  server.lifetime.outageListeners.push((isDown) => isDown && recorder.note('outage began'));
}
