/** In the package and the executable, stands in for three of the files that main.ts loads: each is in chunks of its own. */
import { Chunks } from './chunks.js';
import type { Launch } from './launch.js';
import type { Outcome } from './run.js';

export async function run(args: readonly string[], launch: Launch): Promise<Outcome> {
  let isServing = false;
  const chunks = new Chunks((script) => isServing && script.keepSoon());
  // An upgrade replaces the files of a server that runs. It never needs the chunks of other programs.
  chunks.readAll(['cli', 'init', 'shards', 'usage']);
  const program = chunks.exportsOf('core')['server/program/run.ts'] as typeof import('./run.js');
  const outcome = await program.run(args, launch);
  // Without a server, most of what a start needs has not been compiled.
  if (outcome === 'serving') {
    chunks.keep();
    // Clients wait while a later chunk compiles. It needs a cache of its own, because main.ts now changes V8's flags.
    chunks.cacheSuffix = '.late.cache';
    isServing = true;
  }
  // By then it includes the commands that the tests use, and Lua.
  if (outcome === 'executing') process.once('exit', () => chunks.keep());
  return outcome;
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
