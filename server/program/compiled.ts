/** In the package and the executable, stands in for the three files that main.ts loads: each is in parts of its own. */
import { Parts } from './parts.js';
import type { Outcome } from './run.js';

export async function run(args: readonly string[]): Promise<Outcome> {
  const parts = new Parts();
  // An upgrade replaces the files of a server that runs.
  parts.readAll();
  const program = parts.exportsOf('core')['server/program/run.ts'] as typeof import('./run.js');
  const outcome = await program.run(args);
  // Without a server, most of what a start needs has not been compiled.
  if (outcome === 'serving') parts.keep();
  return outcome;
}

export function runShards(args: readonly string[]): Promise<void> {
  return (new Parts().exportsOf('shards') as typeof import('./shards/shards.js')).runShards(args);
}

export function answerSwitch(args: readonly string[]): void {
  (new Parts().exportsOf('usage') as typeof import('./usage.js')).answerSwitch(args);
}
