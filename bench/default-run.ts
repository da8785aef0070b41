/** What does valkey-benchmark report without options? Each round starts new servers, as a first try does. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { comparedCells, rangeCell } from './figures.js';
import type { BenchOptions } from './options.js';
import { geometricMean, median, report, title } from './report.js';
import { reference, withBoth } from './servers.js';

/** A line of the CSV output, by the names of its columns. */
type Result = Readonly<Record<string, string | undefined>>;

const FIGURES = [
  { heading: 'requests per second', column: 'rps', digits: 0, better: 'higher' },
  { heading: 'p99 latency, ms', column: 'p99_latency_ms', digits: 2, better: 'lower' },
] as const;

async function resultsOf(port: number): Promise<Result[]> {
  const { stdout } = await promisify(execFile)(reference().benchmark, ['-p', `${port}`, '--csv']);
  const [columns = [], ...lines] = stdout
    .trim()
    .split('\n')
    .map((line): string[] => JSON.parse(`[${line}]`));
  return lines.map((cells) => Object.fromEntries(columns.map((column, i) => [column, cells[i]])));
}

export async function defaultRun({ figures, rounds }: BenchOptions): Promise<void> {
  const ours: Result[][] = [];
  const real: Result[][] = [];
  for (let round = 0; round < rounds; round++) {
    await withBoth(async (oursServer, realServer) => {
      ours.push(await resultsOf(oursServer.port));
      real.push(await resultsOf(realServer.port));
    });
  }
  for (const { heading, column, digits, better } of FIGURES) {
    const print = (name: string, figureOf: (results: Result[]) => number): void =>
      report({ name, ours: ours.map(figureOf), real: real.map(figureOf), digits });
    title(`The default run of valkey-benchmark: ${heading}`);
    for (const [i, { test = '' }] of (real[0] ?? []).entries())
      print(test.replace(/ \(.*/, ''), (results) => Number(results[i]?.[column]));
    const meanOf = (results: Result[]): number =>
      geometricMean(results.map((result) => Number(result[column])));
    print('geometric mean', meanOf);
    const byTest = (all: Result[][]): number[] =>
      (all[0] ?? []).map((_, i) => median(all.map((results) => Number(results[i]?.[column]))));
    figures.set('default-run', heading, [
      ...comparedCells({ ours: ours.map(meanOf), real: real.map(meanOf) }, better),
      rangeCell({ ours: byTest(ours), real: byTest(real) }, better),
    ]);
  }
}
