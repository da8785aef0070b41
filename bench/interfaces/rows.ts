/** Measures a row of the table of interfaces: one cost, of valkey-ts and of a peer, in alternating rounds. */
import { comparedCells, rangeCell } from '../figures.js';
import type { BenchOptions } from '../options.js';
import { report } from '../report.js';

/** Does a round of work, and returns its cost. */
export type Cost = () => Promise<number>;

export interface InterfaceRow {
  /** Ends with the unit. */
  readonly label: string;
  readonly peer: string;
  readonly costs: readonly [ours: Cost, peer: Cost];
  /** Rounds that are not counted, because V8 compiles the code in them. Default: 2. */
  readonly warmups?: number;
}

export async function measureRow(options: BenchOptions, row: InterfaceRow): Promise<void> {
  const { costs, label, peer, warmups = 2 } = row;
  const rounds = { ours: [] as number[], real: [] as number[] };
  for (let round = -warmups; round < options.rounds; round++) {
    const [ours, real] = [await costs[0](), await costs[1]()];
    if (round < 0) continue;
    rounds.ours.push(ours);
    rounds.real.push(real);
  }
  report({ name: label.replaceAll('`', '').padEnd(72), ...rounds, digits: 2 });
  const cells = [peer, ...comparedCells(rounds, 'lower'), rangeCell(rounds, 'lower')];
  options.figures.set('interfaces', label, cells);
}

export async function elapsedMs(work: () => unknown): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

export function range<T>(length: number, item: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => item(i));
}
