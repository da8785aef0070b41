/** In the package and the executable, stands in for four of the files that main.ts loads: each is in chunks of its own. */

import { Chunks } from '../runtime/chunks.js';
import type { CompiledScript } from '../runtime/compiled-script.js';
import { startTimer } from '../runtime/true-timers.js';
import type { Server } from '../server/server.js';
import type { Launch } from './serve/launch.js';
import type { Outcome } from './serve/run.js';
import { withStartupFlags } from './serve/v8-flags.js';

/** The chunks that a server never needs. */
const OTHER_PROGRAMS = ['cli', 'init', 'shards', 'usage'];
/** For 30 seconds after startup, the server's uses are watched. */
const [LOOK_MS, LOOKS] = [300, 100];
/** The uses by which the code cache grows: see `CompiledScript.keep`. Each is added once. */
const [STARTUP, TLS] = [2, 4];
const CATEGORY_USES: Readonly<Record<string, number>> = {
  string: 8,
  hash: 16,
  list: 32,
  set: 64,
  sortedset: 64,
  stream: 64,
  scripting: 128,
};

export async function run(args: readonly string[], launch: Launch): Promise<Outcome> {
  let isServing = false;
  const ofStartup: CompiledScript[] = [];
  const chunks = new Chunks((script) => (isServing ? script.keepSoon() : ofStartup.push(script)));
  // An upgrade replaces the files of a server that runs.
  chunks.readAll([...OTHER_PROGRAMS, 'check', 'exec', 'exec-servers']);
  const program = chunks.exportsOf('core')['cli/serve/run.ts'] as typeof import('./serve/run.js');
  let usesNow = (): number => STARTUP;
  const outcome = await program.run(args, launch, (server) => {
    usesNow = () => usesOf(server);
  });
  // Without a server, most of what a start needs has not been compiled.
  if (outcome === 'serving') {
    for (const script of ofStartup) script.keep(STARTUP);
    keepAfterRequests(ofStartup, usesNow);
    // Clients wait while a later chunk compiles. It needs a cache of its own, because main.ts now changes V8's flags.
    chunks.cacheSuffix = '.late.cache';
    isServing = true;
  }
  return outcome;
}

function usesOf({ commands, context }: Server): number {
  const used = commands.all.filter(({ calls }) => calls > 0);
  const first = context.config.values.tlsPort !== 0 && used.length > 0 ? STARTUP | TLS : STARTUP;
  const categories = used.flatMap((entry) => entry.categories);
  return categories.reduce((uses, category) => uses | (CATEGORY_USES[category] ?? 0), first);
}

/** Adds the code of requests to the cache, once no further uses appear. Clients wait for that, so it happens once at most. */
function keepAfterRequests(scripts: readonly CompiledScript[], usesNow: () => number): void {
  const look = (looksLeft: number, before: number): void => {
    const uses = usesNow();
    if (uses === before && scripts.some((script) => script.wants(uses & ~STARTUP))) {
      withStartupFlags(() => {
        for (const script of scripts) script.keep(uses);
      });
    } else if (looksLeft > 0) startTimer(() => look(looksLeft - 1, uses), LOOK_MS, false);
  };
  const possible = [TLS, ...Object.values(CATEGORY_USES)];
  if (scripts.some((script) => possible.some(script.wants)))
    startTimer(() => look(LOOKS, 0), LOOK_MS, false);
}

type Runners = typeof import('./runners.js');

export async function startRunner(...args: Parameters<Runners['startRunner']>): Promise<void> {
  const chunks = new Chunks();
  // The command may replace the package, as `npm ci` does.
  chunks.readAll(OTHER_PROGRAMS);
  await (chunks.exportsOf('exec')['cli/runners.ts'] as Runners).startRunner(...args);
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
