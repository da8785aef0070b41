/** `VALKEY_TS_REPORT` under `valkey-ts exec`: one report of all servers, if the run fails. */
import { basename } from 'node:path';
import { reportFailure } from '../../in-process/report/failures.js';
import { Recording, type Reported } from '../../in-process/report/recording.js';
import { type ReportOptions, writeRecording } from '../../in-process/report/report.js';
import type { ValkeyServer } from '../../index.js';
import type { RunningServer } from './servers.js';

export class RunReport {
  private readonly recording = new Recording();
  private readonly running: readonly RunningServer[];
  private readonly tell: (text: string) => void;
  /** The servers of each worker that is not in `recording` yet, by its number. */
  private readonly workers = new Map<number, readonly ValkeyServer[]>();
  private hadWorkers = false;

  constructor(running: readonly RunningServer[], tell: (text: string) => void) {
    this.running = running;
    this.tell = tell;
    for (const { deployment } of running) deployment.servers.forEach(record);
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

  /** Throws nothing. @param program - The command without its arguments, which may include a password. */
  write(program: string, failure: string): void {
    const { recording } = this;
    for (const number of this.workers.keys()) this.endWorker(number);
    for (const [i, { deployment }] of this.running.entries())
      this.add(this.hadWorkers ? 'shared' : '', i, () => deployment.reported());
    const report = (path: string, options: ReportOptions) =>
      writeRecording(path, recording, options);
    reportFailure({ report }, { title: `exec ${basename(program)}`, error: failure });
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

function record(server: ValkeyServer): void {
  const recorder = server.startRecorder();
  server.lifetime.outageListeners.push((isDown) => isDown && recorder.note('outage began'));
}
