/** `VALKEY_TS_REPORT` under `valkey-ts exec`: one report of all servers, if the run fails. */
import { basename } from 'node:path';
import { lineOf, reportFailure } from '../../in-process/report/failures.js';
import { Recording, type Reported } from '../../in-process/report/recording.js';
import { type ReportOptions, writeRecording } from '../../in-process/report/report.js';
import type { ValkeyServer } from '../../index.js';
import type { OutputStream } from './output-relay.js';
import { joinRecords } from './output-tail.js';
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
  async write(program: string, failure: string, output: readonly OutputStream[]): Promise<void> {
    const { recording } = this;
    for (const number of this.workers.keys()) this.endWorker(number);
    for (const [i, { deployment }] of this.running.entries())
      this.add(this.hadWorkers ? 'shared' : '', i, () => deployment.reported());
    const lines: string[] = [];
    const report = (path: string, options: ReportOptions) => {
      const { masked, reasons, tail } = contentsOf(output);
      const error = [failure.trim(), ...reasons].join('\n');
      return writeRecording(path, recording, { ...options, error }, tail, masked);
    };
    reportFailure({ report }, { title: `exec ${basename(program)}`, error: failure }, (line) =>
      lines.push(line),
    );
    if (recording.droppedEvents > 0)
      lines.push(`earlier events that were dropped from the report: ${recording.droppedEvents}`);
    // These lines must not change the run either, as by waiting for a full pipe.
    await output
      .at(-1)
      ?.flush(lines.map(lineOf).join(''), () => true)
      .catch(() => {});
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

function contentsOf(output: readonly OutputStream[]) {
  const names = output.length === 1 ? ['The output'] : ['Standard output', 'Standard error'];
  const streams = output.map((stream) => stream.read());
  const records = streams.filter((one) => typeof one !== 'string');
  const reasons = streams.flatMap((one, i) =>
    typeof one === 'string' ? `${names[i]} is not recorded: ${one}.` : [],
  );
  const masked = records.flatMap((one) => {
    if (one.masked === null) throw new Error('the output asks its CI to mask too many values');
    return one.masked;
  });
  // A stream that was lost may have masked what the other one shows.
  const isLost = output.some(
    ({ input }, i) => input !== undefined && typeof streams[i] === 'string',
  );
  return { masked, reasons, tail: isLost ? null : joinRecords(records) };
}
