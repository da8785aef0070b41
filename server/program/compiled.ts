/** In the package, stands in for run.ts: there, the whole program is one file, whose compiled code is kept. */
import { fileURLToPath } from 'node:url';
import { runCompiled } from './compiled-script.js';
import type { Invocation } from './run.js';

/** The name of the program's file beside this one. The bundler sets it. */
declare const PROGRAM_FILE: string;

interface Program {
  run(invocation: Invocation): Promise<boolean>;
}

export async function run(invocation: Invocation): Promise<boolean> {
  const path = fileURLToPath(new URL(PROGRAM_FILE, import.meta.url));
  const program = runCompiled<Program>(path);
  const isServing = await program.exports.run(invocation);
  // Without a server, most of what a start needs has not been compiled.
  if (isServing) program.keep();
  return isServing;
}
