/** In the package, stands in for run.ts: there, the program is in parts, whose compiled code is kept. */
import { Parts } from './parts.js';
import type { Invocation, Outcome } from './run.js';

export async function run(invocation: Invocation): Promise<Outcome> {
  const parts = new Parts();
  // An upgrade replaces the files of a server that runs.
  parts.readAll();
  const program = parts.exportsOf('core')['server/program/run.ts'] as typeof import('./run.js');
  const outcome = await program.run(invocation);
  // Without a server, most of what a start needs has not been compiled.
  if (outcome === 'serving') parts.keep();
  return outcome;
}
