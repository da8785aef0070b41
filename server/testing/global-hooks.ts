/** The hooks that a test runner provides as globals. They are looked up at their first use. */
import type { Hooks } from './helpers.js';

type Names = readonly [beforeAll: string, beforeEach: string, afterAll: string];

/** @param advice - Ends the error message if the runner provides none. */
export function globalHooks(
  advice = '',
  names: Names = ['beforeAll', 'beforeEach', 'afterAll'],
): Hooks {
  const [beforeAll, beforeEach, afterAll] = names;
  const named = (name: string) => (hook: () => Promise<void>) => {
    if (names.every((one) => Reflect.get(globalThis, one))) Reflect.get(globalThis, name)(hook);
    else {
      throw new Error(
        `Cannot use a server: there are no global ${beforeAll}, ${beforeEach} and ${afterAll}${advice}`,
      );
    }
  };
  return { beforeAll: named(beforeAll), beforeEach: named(beforeEach), afterAll: named(afterAll) };
}
