/** How long a client waits for its replies while a server does something else. */
import { connect } from '../tests/helpers/wire.js';
import { report } from './report.js';
import type { Contestant, MeasuredServer } from './servers.js';

export interface Waits {
  readonly durationMs: number;
  readonly repliesPerSecond: number;
  readonly p99Ms: number;
  readonly longestMs: number;
  /** The 99.9th percentile. */
  readonly usualMs: number;
  /** The longest round of the event loop; NaN if it is unknown. */
  readonly turnMs: number;
}

/** Sends one request after the other while `work` runs. @param request - Returns the next one. */
export async function waitsDuring(
  { isWatched }: Contestant,
  server: MeasuredServer,
  request: () => readonly string[],
  work: () => Promise<unknown>,
): Promise<Waits> {
  const wire = await connect(server.port);
  // Earlier rounds do not count.
  if (isWatched) await server.longestTurnMs();
  const waits: number[] = [];
  let isOver = false;
  const ask = async () => {
    while (!isOver) {
      const sentAtMs = performance.now();
      await wire.send(request());
      waits.push(performance.now() - sentAtMs);
    }
  };
  const end = () => {
    isOver = true;
  };
  const startMs = performance.now();
  await Promise.all([ask(), work().finally(end)]);
  const durationMs = performance.now() - startMs;
  wire.close();
  waits.sort((a, b) => a - b);
  return {
    durationMs,
    repliesPerSecond: (waits.length * 1000) / durationMs,
    p99Ms: waits[Math.floor(waits.length * 0.99)] ?? Number.NaN,
    longestMs: waits.at(-1) ?? Number.NaN,
    usualMs: waits[Math.floor(waits.length * 0.999)] ?? Number.NaN,
    turnMs: isWatched ? await server.longestTurnMs() : Number.NaN,
  };
}

/** Prints the waits of both servers, with one for each round. */
export function reportWaits(ours: readonly Waits[], real: readonly Waits[]): void {
  const show = (name: string, figure: keyof Waits) => {
    const of = (rounds: readonly Waits[]) => rounds.map((round) => round[figure]);
    report({ name, ours: of(ours), real: of(real), digits: 2 });
  };
  show('duration, ms', 'durationMs');
  show('replies a second', 'repliesPerSecond');
  show('99 % wait less than, ms', 'p99Ms');
  show('99.9 % wait less than, ms', 'usualMs');
  show('longest wait, ms', 'longestMs');
  show('longest turn, ms', 'turnMs');
}
