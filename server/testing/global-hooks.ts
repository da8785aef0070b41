/** The hooks that a test runner provides as globals. They are looked up at their first use. */
import type { Hooks } from './helpers.js';

/** @param advice - Ends the error message if the runner provides none. */
export function globalHooks(advice = ''): Hooks {
  const found = (): Hooks => {
    const hooks = globalThis as unknown as Partial<Hooks>;
    if (hooks.beforeAll && hooks.beforeEach && hooks.afterAll) return hooks as Hooks;
    throw new Error(
      `Cannot use a server: there are no global beforeAll, beforeEach and afterAll${advice}`,
    );
  };
  return {
    beforeAll: (hook) => found().beforeAll(hook),
    beforeEach: (hook) => found().beforeEach(hook),
    afterAll: (hook) => found().afterAll(hook),
  };
}
