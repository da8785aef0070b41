/** Does the advised `maxmemory` hold? A full cache under churn, as the image runs it, in a limit that a kernel enforces. */
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Outcome, Trial } from './container-load.js';
import { runInGuest } from './guest.js';
import type { BenchOptions } from './options.js';
import { printMarkdown } from './report.js';

const LIMITS_MIB = [128, 256, 512];

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

async function* runTrials(trials: readonly Trial[]): AsyncGenerator<Outcome> {
  const programs = ['dash', 'find', 'setpriv', ...new Set(trials.map(({ node }) => node))];
  yield* runInGuest(new URL('container-load.js', import.meta.url), trials, programs, {
    '/app': pathOf('../bundle'),
    '/app/docker-entrypoint.sh': pathOf('../../docs/deploy/docker-entrypoint.sh'),
  });
}

export async function container({ figures }: BenchOptions): Promise<void> {
  if (!process.env.GUEST_KERNEL) return console.log('\ncontainer: skipped without GUEST_KERNEL');
  const nodes = [process.execPath, ...(process.env.NEWEST_NODE ? [process.env.NEWEST_NODE] : [])];
  const trials = nodes.flatMap((node) => LIMITS_MIB.map((limitMib) => ({ limitMib, node })));
  let count = 0;
  for await (const outcome of runTrials(trials)) {
    const { failedChecks, isSaved, kills, limitMib, maxmemory, node, peakMib, readMb } = outcome;
    const major = /\d+/.exec(`${execFileSync(node, ['--version'])}`)?.[0] ?? '';
    const failures = kills + failedChecks + Number(!isSaved);
    const cells = [maxmemory, `${peakMib}`, `${readMb}`, `${failures}`];
    figures.set('container', [`${limitMib}`, major], cells);
    count++;
  }
  if (count < trials.length) throw new Error(`The guest has ended after ${count} trials`);
  const [heading = [], ...rows] = figures.tables.container ?? [];
  printMarkdown(heading, rows);
}
