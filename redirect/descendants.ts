/** Passes the routes and the preload to each child process and worker thread, even if it gets its own environment. */

import { createRequire, syncBuiltinESMExports } from 'node:module';
import { resolve, sep } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import type { WorkerOptions } from 'node:worker_threads';
import { codeOf } from '../runtime/thrown.js';
import { optionsOfFiles } from './additions.js';
import { checkCommand, secureVariables } from './child-variables.js';
import { preloadFlag, withPreload } from './node-options.js';
import { ReplacedMethod } from './replaced-method.js';
import { ROUTES_VARIABLE, type Routes } from './routes.js';
import { preferWrapper } from './run-directory.js';
import type { Env } from './variables.js';

type Threads = typeof import('node:worker_threads');

/** The environment of a new process. */
type EnvFor = (
  file: unknown,
  given: Env,
  isBlocking: boolean,
  args?: readonly unknown[],
  cwd?: unknown,
) => Env;

export interface Descendant {
  /** Its command line, or the file of the thread. */
  readonly entry: string;
  readonly cwd: string;
  /** Whether this thread waits for its exit. */
  readonly isBlocking: boolean;
}

/** @param preload - The path of the file that applies the routes. */
export function passToDescendants(preload: string, routesFor: (child: Descendant) => Routes): void {
  // An import would give this bundle's copies of the modules.
  const require = createRequire(preload);
  const processes = require('node:child_process') as typeof import('node:child_process');
  const ownRun = runIn(process.env);
  // In a user's bundle, the path leads below the executable: see embedded-require.ts.
  const hasFile = !preload.startsWith(process.execPath + sep);

  const envFor: EnvFor = (file, given, isBlocking, args = [], directory = '') => {
    // Another run is a nested `valkey-ts exec`. Other routes of the same run are stale: a test runner has copied them.
    if ((runIn(given) ?? ownRun) !== ownRun) return given;
    const cwd = pathOf(directory);
    const routes = routesFor({ cwd, entry: isBlocking ? '' : args.join(' '), isBlocking });
    const env: Env = {};
    // Like Node, this includes inherited properties.
    for (const name in given) env[name] = given[name];
    // Other programs have no preload, so only the variables can lead them to the server.
    const isNode = hasFile && (file === process.execPath || file === 'node');
    if (!isNode) checkCommand(args.join(' '), routes);
    const added = { ...routes.added, ...(!isNode && secureVariables(env, routes)) };
    env[ROUTES_VARIABLE] = JSON.stringify({ ...routes, added });
    const flag = preloadFlag(preload, routes.run?.directory);
    if (hasFile) env.NODE_OPTIONS = withPreload(env.NODE_OPTIONS, flag);
    if (isNode && env.NODE_OPTIONS === flag)
      Object.assign(env, optionsOfFiles(flag, args.map(String), cwd));
    if (routes.run !== undefined) preferWrapper(env, routes.run.directory);
    return env;
  };

  passToProcesses(processes, envFor);
  passToThreads(require('node:worker_threads'), hasFile ? preload : undefined, routesFor);
  syncBuiltinESMExports();
}

function passToProcesses(processes: typeof import('node:child_process'), envFor: EnvFor): void {
  // `spawn`, `fork`, `exec` and `execFile` all call this method.
  new ReplacedMethod(processes.ChildProcess.prototype, 'spawn', (_, [given]) => {
    const options = given as
      | { args?: string[]; cwd?: unknown; file?: string; envPairs?: string[] }
      | undefined;
    if (!Array.isArray(options?.envPairs)) return;
    const pairs = options.envPairs.map(
      (pair) => /^(.[^=]*)=(.*)$/s.exec(pair)?.slice(1) ?? ['', ''],
    );
    const before = Object.fromEntries(pairs);
    const env = envFor(options.file, before, false, options.args, options.cwd);
    if (env !== before) options.envPairs = Object.entries(env).map((pair) => pair.join('='));
  }).install();

  for (const name of ['spawnSync', 'execSync', 'execFileSync']) {
    new ReplacedMethod(processes, name, (_, args) => {
      const isOptions = (arg: unknown) =>
        typeof arg === 'object' && arg !== null && !Array.isArray(arg);
      const at = name !== 'execSync' && !isOptions(args[1]) ? 2 : 1;
      const options = (args[at] ?? {}) as { cwd?: unknown; env?: Env };
      if (!isOptions(options)) return;
      const words = [args[0], ...(Array.isArray(args[1]) ? args[1] : [])];
      args[at] = {
        ...options,
        env: envFor(args[0], options.env ?? process.env, true, words, options.cwd),
      };
    }).install();
  }

  if (process.execve !== undefined)
    new ReplacedMethod(process, 'execve', (_, args) => {
      const [file, words = [], env = process.env] = args as [unknown, unknown[]?, Env?];
      args.splice(1, 2, words, envFor(file, env, true, words));
    }).install();
}

function passToThreads(
  threads: { -readonly [K in keyof Threads]: Threads[K] },
  preload: string | undefined,
  routesFor: (child: Descendant) => Routes,
): void {
  threads.Worker = new Proxy(threads.Worker, {
    construct(Worker, [file, options = {}], Class) {
      const routes = routesFor({ cwd: process.cwd(), entry: String(file), isBlocking: false });
      threads.setEnvironmentData(ROUTES_VARIABLE, JSON.stringify(routes));
      for (const changes of preload ? waysToPreload(options, preload, routes) : []) {
        try {
          return Reflect.construct(Worker, [file, { ...options, ...changes }], Class);
        } catch (error) {
          if (codeOf(error) !== 'ERR_WORKER_INVALID_EXEC_ARGV') throw error;
        }
      }
      return Reflect.construct(Worker, [file, options], Class);
    },
  });
}

const pathOf = (cwd: unknown): string =>
  resolve(cwd instanceof URL ? fileURLToPath(cwd) : String(cwd ?? ''));

/** The run directory in the routes, as JSON. */
function runIn(env: Env): string | undefined {
  return /"directory":("(?:\\.|[^"\\])*")/.exec(env[ROUTES_VARIABLE] ?? '')?.[1];
}

/** Options that make a worker run the preload, best first. Node rejects those that repeat a flag for the whole process. */
function waysToPreload(
  { env, execArgv }: WorkerOptions,
  preload: string,
  { run }: Routes,
): WorkerOptions[] {
  const variables = typeof env === 'object' && env !== null ? env : process.env;
  const flag = preloadFlag(preload, run?.directory);
  if (variables.NODE_OPTIONS?.includes(flag)) return [];
  const NODE_OPTIONS = withPreload(variables.NODE_OPTIONS, flag);
  const flags = ['--require', preload];
  return [
    ...(typeof env === 'symbol' ? [] : [{ env: { ...variables, NODE_OPTIONS } }]),
    { execArgv: [...(execArgv ?? process.execArgv), ...flags] },
    ...(execArgv === undefined ? [{ execArgv: flags }] : []),
  ];
}
