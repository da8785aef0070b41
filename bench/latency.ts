/** Percentiles of latency under an open load: requests leave at random times, and do not wait for each other's replies. */

import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { medianCell } from './figures.js';
import { fill } from './load.js';
import type { BenchOptions } from './options.js';
import { median, report, shown, title } from './report.js';
import { contestants, MeasuredServer } from './servers.js';

const GENERATOR = fileURLToPath(new URL('../../bench/fixed-rate.py', import.meta.url));
const LOAD = {
  perSecond: 20_000,
  seconds: 4,
  connections: 50,
  keys: 500_000,
  valueBytes: 100,
  percentiles: [50, 99, 99.9],
} as const;

interface Scenario {
  readonly settings: readonly string[];
  /** The share of `SET` among the requests. */
  readonly writes: number;
  /** Half of the written keys expire within this time; 0 if none does. */
  readonly ttlMs: number;
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'a plain cache': { settings: [], writes: 0.2, ttlMs: 0 },
  'expiry and eviction': {
    settings: ['--maxmemory', '50mb', '--maxmemory-policy', 'allkeys-lru'],
    writes: 0.5,
    ttlMs: 1000,
  },
};

/** Returns the percentiles in µs. */
async function runRound(port: number, scenario: Scenario, seed: number): Promise<number[]> {
  const load = JSON.stringify({ ...LOAD, ...scenario, port, seed });
  return JSON.parse((await promisify(execFile)('python3', [GENERATOR, load])).stdout);
}

export async function latency({ figures, rounds, seed }: BenchOptions): Promise<void> {
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    const sides: { server: MeasuredServer; rounds: number[][] }[] = [];
    try {
      for (const contestant of contestants()) {
        const server = await MeasuredServer.start(contestant, () => scenario.settings);
        sides.push({ server, rounds: [] });
        await fill(server.port, LOAD.keys, LOAD.valueBytes);
      }
      // The first round only warms up.
      for (let round = 0; round <= rounds; round++) {
        for (const side of sides) {
          const result = await runRound(side.server.port, scenario, seed + round);
          if (round > 0) side.rounds.push(result);
        }
      }
    } finally {
      for (const { server } of sides) await server.stop();
    }
    title(`${LOAD.perSecond.toLocaleString('en')} requests per second: ${name}`);
    const cells = LOAD.percentiles.map((percent, i) => {
      const [ours = [], real = []] = sides.map((side) =>
        side.rounds.map((one) => one[i] as number),
      );
      report({ name: `${percent} %, µs`, ours, real, digits: 0 });
      return `${medianCell(ours, 0)} (${medianCell(real, 0)}): ${shown(median(real) / median(ours), 2)}`;
    });
    figures.set('latency', name, cells);
  }
}
