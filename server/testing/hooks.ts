/** The hooks for runners that have `beforeAll`, `beforeEach`, `afterEach` and `afterAll`. */
import type { Suite, TestRun } from './suite.js';
import type { VitestTask } from './vitest-failures.js';

/** @internal */
export interface Hooks {
  beforeAll(hook: () => unknown): unknown;
  beforeEach(hook: (context: { task: VitestTask }) => unknown): unknown;
  afterEach?(hook: () => unknown): unknown;
  afterAll(hook: () => unknown): unknown;
}

type Names = readonly [beforeAll: string, beforeEach: string, afterAll: string];

/**
 * The hooks that a test runner provides as globals.
 *
 * @param advice - Ends the error message if the runner provides none.
 * @internal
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
 * @internal
 */
export function addPlainHooks(suite: Suite, hooks: Hooks, runsAlone = () => true): void {
  let overlapping: TestRun[] = [];
  addOuterHooks(suite, hooks);
  hooks.beforeEach(() => {
    const test: TestRun = { isOver: () => !overlapping.includes(test) };
    overlapping = runsAlone() ? [] : [...overlapping, test];
    return suite.startTest(test);
  });
  hooks.afterEach?.(() => void overlapping.shift());
}

function addOuterHooks(suite: Suite, hooks: Hooks): void {
  hooks.beforeAll(() => suite.enter());
  hooks.afterAll(() => {
    suite.leave();
    return suite.end();
  });
}

/** vitest runs `afterAll` hooks in reverse order, and the function that `beforeEach` returns after `afterEach`. @internal */
export function addVitestHooks(suite: Suite, hooks: Hooks): void {
  addOuterHooks(suite, hooks);
  hooks.beforeEach(async ({ task }) => {
    const isOver = () => task.result?.duration !== undefined || task.result?.state === 'skip';
    const test = { id: task, group: task.suite ?? null, isOver };
    await suite.startTest(test);
    return () => suite.endTest(test);
  });
}
