/** How long does a server take from the command line to its first connection, and how large is it then and once idle? */
import { comparedCells } from './figures.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

const FIGURES = ['ms', 'CPU ms', 'resident MB', 'idle MB'] as const;
type Start = Readonly<Record<(typeof FIGURES)[number], number>>;

async function start(contestant: Contestant): Promise<Start> {
  const beganAtMs = performance.now();
  const server = await MeasuredServer.start(contestant);
  const figures = {
    ms: performance.now() - beganAtMs,
    'CPU ms': server.cpuMicros() / 1000,
    'resident MB': server.residentBytes() / 2 ** 20,
  };
  try {
    await server.untilIdle();
    return { ...figures, 'idle MB': server.residentBytes() / 2 ** 20 };
  } finally {
    await server.stop();
  }
}

export async function startUp({ figures, rounds }: BenchOptions): Promise<void> {
  const [first, second] = contestants();
  const ours: Start[] = [];
  const real: Start[] = [];
  for (let round = 0; round < rounds; round++) {
    ours.push(await start(first));
    real.push(await start(second));
  }
  title('Start, until connections are accepted');
  const both = (name: keyof Start) => ({
    ours: ours.map((one) => one[name]),
    real: real.map((one) => one[name]),
  });
  for (const name of FIGURES) report({ name, ...both(name), digits: 0 });
  const cells = (name: keyof Start): string[] => comparedCells(both(name), 'lower', 0);
  figures.set('memory', 'an empty server, MB', cells('resident MB'));
  figures.set('memory', "the same with the log's thread, MB", cells('idle MB'));
  figures.set('memory', 'startup time until connections are accepted, ms', cells('ms'));
}
