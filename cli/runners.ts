/** The subcommands that run the servers of a project. The program loads them without the engine: see scripts/chunks.mjs. */
import { exec } from './exec/exec.js';
import { Run } from './exec/run.js';
import { down, status } from './up/background.js';
import { up } from './up/up.js';

const RUNNERS = { down, exec, status, up };

/** @param given - The arguments after the subcommand. */
export function startRunner(name: keyof typeof RUNNERS, given: readonly string[]): Promise<void> {
  return Run.guard((run) => RUNNERS[name](given, run));
}
