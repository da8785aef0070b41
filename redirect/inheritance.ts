/** How a process or thread finds the routes of its ancestor, and the `valkey-ts exec` that it runs under. */
import { getEnvironmentData, isMainThread } from 'node:worker_threads';
import { undoAdditions } from './additions.js';
import { addressGuard } from './address-guard.js';
import { preloadFlag, runNamedIn, withPreload } from './node-options.js';
import { NO_SERVER_PORT, ROUTES_VARIABLE, type Routes } from './routes.js';
import { hideWrapper, readVariables } from './run-directory.js';
import { DEFAULT_ADDRESS } from './variables.js';

/** For a process that has the preload but not its routes: it may reach no server but its own. */
export const LOST_ROUTES: Routes = {
  ports: [{ ...DEFAULT_ADDRESS, to: NO_SERVER_PORT }],
  rules: { allow: [], own: [] },
  variables: { values: {}, disputed: [] },
};

/** Also restores the variables that a parent has removed. Null if a test has loaded the preload, without an ancestor. */
export function inheritRoutes(preload: string): Routes | null {
  const { env } = process;
  const run = runNamedIn(env.NODE_OPTIONS);
  if (run !== undefined) hideWrapper(env, run);
  const given = () => getEnvironmentData(ROUTES_VARIABLE) ?? env[ROUTES_VARIABLE];
  if (run !== undefined && !given()) {
    for (const [name, value] of Object.entries(readVariables(run))) env[name] ||= value;
  }
  if (!given()) {
    const flags = [env.NODE_OPTIONS, ...process.execArgv].join(' ').replaceAll('\\\\', '\\');
    return run !== undefined || flags.includes(preload) ? LOST_ROUTES : null;
  }
  const routes: Routes | null = JSON.parse(String(given()));
  const flag = preloadFlag(preload, routes?.run?.directory);
  if (isMainThread) undoAdditions(routes ?? {}, flag);
  // A script may have put its own options first.
  if (isMainThread && env.NODE_OPTIONS?.includes(flag))
    env.NODE_OPTIONS = withPreload(env.NODE_OPTIONS, flag);
  return routes;
}

/** The run directory; undefined outside `valkey-ts exec`. Bun and Deno have the flag, but do not load the preload. */
export function currentRun(): string | undefined {
  return addressGuard.outside?.routes?.run?.directory ?? runNamedIn(process.env.NODE_OPTIONS);
}
