/**
 * What do the loads of applications cost? All run in turn against one server of each kind, so each has seen every
 * command, like a server in service. The first round is shown too: a short-lived server gets no further.
 */

import { Random } from '../runtime/random.js';
import { applicationLoads } from './application-loads.js';
import { comparedCells, rangeCell } from './figures.js';
import type { BenchOptions } from './options.js';
import { type ApplicationLoad, encodePipeline, sendAll, type Words } from './pipelines.js';
import { realisticData, realisticLoads } from './realistic.js';
import { geometricMean, median, ratiosOf, row } from './report.js';
import { contestants, type MeasuredServer, withBoth } from './servers.js';
import { microData, microLoads, workloadData, workloads } from './workloads.js';

/** The first rounds, in which V8 compiles, are left out of the medians. */
export const WARM_UP_ROUNDS = 2;

/** CPU µs per request in each round. */
interface Costs {
  readonly load: ApplicationLoad;
  readonly ours: number[];
  readonly real: number[];
}

export async function applications(options: BenchOptions): Promise<void> {
  const loads = applicationLoads(new Random(options.seed));
  publish(options, 'applications', await compareLoads('Application workloads', options, loads));
}

export async function variedWorkloads(options: BenchOptions): Promise<void> {
  const random = new Random(options.seed);
  const [loads, data] = [workloads(random), workloadData(random)];
  publish(options, 'workloads', await compareLoads('Varied workloads', options, loads, data));
  await compareLoads('Microbenchmarks', options, microLoads(random), microData());
}

export async function realistic(options: BenchOptions): Promise<void> {
  const [loads, data] = [realisticLoads(new Random(options.seed)), realisticData()];
  publish(options, 'realistic', await compareLoads('Realistic data', options, loads, data));
}

function publish({ figures }: BenchOptions, table: string, costs: readonly Costs[]): void {
  for (const { load, ours, real } of costs) {
    const [first = Number.NaN] = ratiosOf({ ours, real });
    const warm = { ours: ours.slice(WARM_UP_ROUNDS), real: real.slice(WARM_UP_ROUNDS) };
    const cells = [...comparedCells(warm, 'lower'), rangeCell(warm, 'lower'), fixed(1 / first)];
    figures.set(table, load.name, cells);
  }
}

/** @param data - Requests that fill each server first. */
export async function compareLoads(
  title: string,
  { rounds, summary }: BenchOptions,
  loads: readonly ApplicationLoad[],
  data: readonly Words[] = [],
  pair = contestants(),
): Promise<Costs[]> {
  const costs = loads.map((load): Costs => ({ load, ours: [], real: [] }));
  await withBoth(
    async (oursServer, realServer) => {
      for (const { port } of [oursServer, realServer])
        await sendAll(port, [encodePipeline(data)].values());
      for (let round = 0; round < WARM_UP_ROUNDS + rounds; round++) {
        for (const { load, ours, real } of costs) {
          const turns = [
            async () => ours.push(await costOf(load, oursServer)),
            async () => real.push(await costOf(load, realServer)),
          ];
          for (const turn of round % 2 === 0 ? turns : turns.reverse()) await turn();
        }
      }
    },
    undefined,
    pair,
  );
  summary.addHeadline(print(title, costs));
  return costs;
}

async function costOf(load: ApplicationLoad, server: MeasuredServer): Promise<number> {
  const before = server.exactCpuMicros();
  const count = await load.run(server.port);
  return (server.exactCpuMicros() - before) / count;
}

/** Prints the table. Returns its means as a line. */
function print(title: string, costs: readonly Costs[]): string {
  console.log(`\n${title}: CPU µs per request, and Valkey ÷ valkey-ts`);
  console.log(row('', ['valkey-ts', 'Valkey', 'ratio', 'first round'], 'spread of the ratio'));
  const lines = costs.map(({ load, ours, real }) => {
    const [first = Number.NaN, ...all] = ratiosOf({ ours, real }).map((ratio) => 1 / ratio);
    const counted = all.slice(WARM_UP_ROUNDS - 1);
    const ratio = median(counted);
    const micros = [ours, real].map((each) => median(each.slice(WARM_UP_ROUNDS)));
    const spread = `${Math.min(...counted).toFixed(2)} to ${Math.max(...counted).toFixed(2)}`;
    console.log(row(load.name, [...micros, ratio, first].map(fixed), spread));
    return { name: load.name, ratio, first };
  });
  const mean = fixed(geometricMean(lines.map(({ ratio }) => ratio)));
  const firstMean = fixed(geometricMean(lines.map(({ first }) => first)));
  console.log(row('geometric mean', ['', '', mean, firstMean], ''));
  const worst = lines.reduce((one, other) => (other.ratio < one.ratio ? other : one));
  console.log(row('worst', ['', '', fixed(worst.ratio), ''], worst.name));
  return `${title}, CPU time, Valkey ÷ valkey-ts: ${mean}; worst ${fixed(worst.ratio)} (${worst.name}); in the first round ${firstMean}`;
}

const fixed = (value: number) => value.toFixed(2);
