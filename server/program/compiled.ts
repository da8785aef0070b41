/** In the package, stands in for run.ts: there, the whole program is one file, whose compiled code is kept. */
import { fileURLToPath } from 'node:url';
import { runCompiled } from './compiled-script.js';
import type { Invocation, Outcome } from './run.js';

/** The name of the program's file beside this one. The bundler sets it. */
declare const PROGRAM_FILE: string;

interface Program {
  run(invocation: Invocation): Promise<Outcome>;
}

export async function run(invocation: Invocation): Promise<Outcome> {
  const path = fileURLToPath(new URL(PROGRAM_FILE, import.meta.url));
  const program = runCompiled<Program>(path);
  const outcome = await program.exports.run(invocation);
  // Without a server, most of what a start needs has not been compiled.
  if (outcome === 'serving') program.keep();
  return outcome;
}
