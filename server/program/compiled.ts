/** In the package and the executable, stands in for four of the files that main.ts loads: each is in chunks of its own. */
import { Chunks } from './chunks.js';
import type { Launch } from './launch.js';
import type { Outcome } from './run.js';

/** The chunks that a server never needs. */
const OTHER_PROGRAMS = ['cli', 'init', 'shards', 'usage'];

export async function run(args: readonly string[], launch: Launch): Promise<Outcome> {
  let isServing = false;
  const chunks = new Chunks((script) => isServing && script.keepSoon());
  // An upgrade replaces the files of a server that runs.
  chunks.readAll(OTHER_PROGRAMS);
  const program = chunks.exportsOf('core')['server/program/run.ts'] as typeof import('./run.js');
  const outcome = await program.run(args, launch);
  // Without a server, most of what a start needs has not been compiled.
  if (outcome === 'serving') {
    chunks.keep();
    // Clients wait while a later chunk compiles. It needs a cache of its own, because main.ts now changes V8's flags.
    chunks.cacheSuffix = '.late.cache';
    isServing = true;
  }
  return outcome;
}

export async function exec(args: readonly string[]): Promise<void> {
  const chunks = new Chunks();
  // The command may replace the package, as `npm ci` does.
  chunks.readAll(OTHER_PROGRAMS);
  const program = chunks.exportsOf('exec')['server/program/exec/exec.ts'];
  await (program as typeof import('./exec/exec.js')).exec(args);
  // By then it includes the commands that the tests use, and Lua.
  process.once('exit', () => chunks.keep());
}

export function runShards(args: readonly string[], launch: Launch): Promise<void> {
  return (new Chunks().exportsOf('shards') as typeof import('./shards/shards.js')).runShards(
    args,
    launch,
  );
}

export function answerSwitch(args: readonly string[]): void {
  (new Chunks().exportsOf('usage') as typeof import('./usage.js')).answerSwitch(args);
}
