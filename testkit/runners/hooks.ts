/** The hooks for runners that have `beforeAll`, `beforeEach`, `afterEach` and `afterAll`. */

import type { Suite } from '../suite.js';
import type { Hooks, TestRun } from '../watchers/boundaries.js';

type Names = readonly [beforeAll: string, beforeEach: string, afterAll: string];

/**
 * The hooks that a test runner provides as globals.
 *
 * @param advice - Ends the error message if the runner provides none.
 */
export function globalHooks(
  advice = '',
  names: Names = ['beforeAll', 'beforeEach', 'afterAll'],
): Hooks {
  const [beforeAll, beforeEach, afterAll] = names.map((name) => Reflect.get(globalThis, name));
  if (!beforeAll || !beforeEach || !afterAll) {
    throw new Error(
      `Cannot use a server: there are no global ${names[0]}, ${names[1]} and ${names[2]}${advice}`,
    );
  }
  return { beforeAll, beforeEach, afterEach: Reflect.get(globalThis, 'afterEach'), afterAll };
}

/**
 * For a runner that tells its hooks nothing about a test. They can only count the tests that overlap.
 *
 * @param runsAlone - Called in `beforeEach`. Returns false for a concurrent test.
 */
export function addPlainHooks(suite: Suite, hooks: Hooks, runsAlone = () => true): void {
  let overlapping: TestRun[] = [];
  hooks.beforeAll(() => suite.enter());
  hooks.afterAll(() => {
    suite.leave();
    return suite.end();
  });
  hooks.beforeEach(() => {
    const test: TestRun = { isOver: () => !overlapping.includes(test) };
    overlapping = runsAlone() ? [] : [...overlapping, test];
    return suite.startTest(test);
  });
  hooks.afterEach?.(() => void overlapping.shift());
}
