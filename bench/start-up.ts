/** How long does a server take from the command line to its first connection, and how large is it then? */
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

const FIGURES = ['ms', 'CPU ms', 'resident MB'] as const;
type Start = Readonly<Record<(typeof FIGURES)[number], number>>;

async function start(contestant: Contestant): Promise<Start> {
  const beganAtMs = performance.now();
  const server = await MeasuredServer.start(contestant);
  const figures = {
    ms: performance.now() - beganAtMs,
    'CPU ms': server.cpuMicros() / 1000,
    'resident MB': server.residentBytes() / 2 ** 20,
  };
  await server.stop();
  return figures;
}

export async function startUp({ rounds }: BenchOptions): Promise<void> {
  const [first, second] = contestants();
  const ours: Start[] = [];
  const real: Start[] = [];
  for (let round = 0; round < rounds; round++) {
    ours.push(await start(first));
    real.push(await start(second));
  }
  title('Start, until connections are accepted');
  for (const name of FIGURES) {
    const of = (starts: readonly Start[]) => starts.map((one) => one[name]);
    report({ name, ours: of(ours), real: of(real), digits: 0 });
  }
}
