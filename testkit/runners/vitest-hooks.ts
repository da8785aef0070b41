/** The hooks for vitest. Each entry point has a copy, because only there does `import()` find the user's vitest. */

import { warnOnce } from '../described-servers.js';
import type { Suite } from '../suite.js';
import type { Hooks } from '../watchers/boundaries.js';
import { addVitestHooks } from '../watchers/vitest.js';

export function hookIntoVitest(suite: Suite, hooks: Hooks): void {
  // Version 5 has no such entry point, so no bundler may try to resolve it.
  const runners = ['vitest', 'runners'].join('/');
  addVitestHooks(suite, hooks, () => import(/* @vite-ignore */ runners), warnOnce);
}
