/**
 * What do the loads of applications cost? All run in turn against one server of each kind, so each has seen every
 * command, like a server in service. The first round is shown too: a short-lived server gets no further.
 */
import { Random } from '../datatypes/random.js';
import { type ApplicationLoad, applicationLoads } from './application-loads.js';
import type { BenchOptions } from './options.js';
import { geometricMean, median, ratiosOf, row } from './report.js';
import { type MeasuredServer, withBoth } from './servers.js';

/** The first rounds, in which V8 compiles, are left out of the medians. */
const WARM_UP_ROUNDS = 2;

/** CPU µs per request in each round. */
interface Costs {
  readonly load: ApplicationLoad;
  readonly ours: number[];
  readonly real: number[];
}

export async function applications({ rounds, seed, summary }: BenchOptions): Promise<void> {
  const loads = applicationLoads(new Random(seed));
  const costs = loads.map((load): Costs => ({ load, ours: [], real: [] }));
  await withBoth(async (oursServer, realServer) => {
    for (let round = 0; round < WARM_UP_ROUNDS + rounds; round++) {
      for (const { load, ours, real } of costs) {
        const turns = [
          async () => ours.push(await costOf(load, oursServer)),
          async () => real.push(await costOf(load, realServer)),
        ];
        for (const turn of round % 2 === 0 ? turns : turns.reverse()) await turn();
      }
    }
  });
  summary.addHeadline(print(costs));
}

async function costOf(load: ApplicationLoad, server: MeasuredServer): Promise<number> {
  const before = server.exactCpuMicros();
  const count = await load.run(server.port);
  return (server.exactCpuMicros() - before) / count;
}

/** Prints the table. Returns its means as a line. */
function print(costs: readonly Costs[]): string {
  console.log('\nLoads of applications: CPU µs per request, and Valkey ÷ valkey-ts');
  console.log(row('', ['valkey-ts', 'Valkey', 'ratio', 'first round'], 'spread of the ratio'));
  const lines = costs.map(({ load, ours, real }) => {
    const [first = Number.NaN, ...all] = ratiosOf({ ours, real }).map((ratio) => 1 / ratio);
    const counted = all.slice(WARM_UP_ROUNDS - 1);
    const ratio = median(counted);
    const micros = [ours, real].map((each) => median(each.slice(WARM_UP_ROUNDS)));
    const spread = `${Math.min(...counted).toFixed(2)} to ${Math.max(...counted).toFixed(2)}`;
    console.log(row(load.name, [...micros, ratio, first].map(fixed), spread));
    return { ratio, first };
  });
  const mean = fixed(geometricMean(lines.map(({ ratio }) => ratio)));
  const firstMean = fixed(geometricMean(lines.map(({ first }) => first)));
  console.log(row('geometric mean', ['', '', mean, firstMean], ''));
  return `Loads of applications, CPU time, Valkey ÷ valkey-ts: ${mean}; in the first round ${firstMean}`;
}

const fixed = (value: number) => value.toFixed(2);
