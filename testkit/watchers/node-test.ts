/**
 * Where the tests of `node:test` begin and end. It runs `beforeEach` from the outermost block inward, the test, `afterEach`
 * outward, and then the test's own `after` hooks. A hook that fails skips the rest of its kind.
 *
 * No public hook comes before all others, or between a failure and the cleanup. But each test, block and hook is an
 * `AsyncResource`, so `async_hooks` leads to the private objects.
 */
import { AsyncResource, createHook, executionAsyncResource } from 'node:async_hooks';
import type { TestContext } from 'node:test';
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import { queueMicrotask } from '../../runtime/event-loop.js';
import {
  type Hooks,
  onSet,
  type SuiteSteps,
  type TestListener,
  type TestRun,
} from './boundaries.js';

/** A test, a block or a hook. */
interface Test {
  readonly name: string;
  /** Null for the root, and for a hook. */
  readonly parent: Test | null;
  readonly reportedType?: string;
  readonly hookType?: string;
  /** The owner of a hook. */
  readonly parentTest?: Test;
  readonly fn: object;
  readonly hooks: Record<string, Test[]>;
  readonly loc?: { readonly file: string; readonly line: number };
  readonly passed: boolean;
  readonly isTodo: boolean;
  error: { readonly cause?: unknown; readonly failureType?: string } | null;
  startTime: bigint | null;
  postRun(...args: unknown[]): void;
  runInAsyncScope(fn: () => unknown, ...args: unknown[]): unknown;
  runHook?(type: string, args: unknown): Promise<void>;
}

/**
 * Calls back when the first test or hook is declared. The sign of that is the listener with which the harness waits for the
 * end of the process.
 *
 * @param module - What the process must have loaded. One that only starts workers does not load `test`.
 */
export function whenNodeTestsBegin(
  task: () => void,
  module = 'internal/test_runner/harness',
): void {
  const { moduleLoadList = [] } = process as { moduleLoadList?: string[] };
  const look = (event: string, { name }: { name: string }): void => {
    if (event !== 'beforeExit' || name !== 'exitHandler') return;
    if (!moduleLoadList.includes(`NativeModule ${module}`)) return;
    process.off('newListener', look);
    task();
  };
  process.on('newListener', look);
  for (const listener of process.listeners('beforeExit')) look('beforeExit', listener);
}

/** Adds a top-level `after` hook, but only once a test is declared: it would make `node:test` print its report in any process. */
export function afterNodeTests(task: () => void): void {
  const topLevel = new AsyncResource('valkey-ts');
  whenNodeTestsBegin(() => {
    const { after } = require('node:test') as typeof import('node:test');
    queueMicrotask(() => topLevel.runInAsyncScope(() => after(task)));
  }, 'test');
}

/** Call it from `whenNodeTestsBegin`. */
export function watchNodeTests(tests: TestListener): void {
  const init = (_id: number, type: string, _trigger: number, resource: object): void => {
    // A `FileTest` stands for another process.
    if (type !== 'Test' || resource.constructor.name === 'FileTest') return;
    if ('postRun' in resource) tests.safely(() => watchTest(resource as Test, tests));
  };
  createHook({ init }).enable();
}

/** Its constructor has not run yet. */
function watchTest(test: Test, tests: TestListener): void {
  const { postRun, runInAsyncScope } = test;
  let isOpen = false;
  onSet(tests, test, 'startTime', (time) => {
    // `postRun` gives a time to a test that was cancelled before it began.
    if (time === null || test.error) return;
    isOpen = true;
    if (test.parent !== null && test.reportedType !== 'suite') tests.begin(test);
  });
  onSet(tests, test, 'error', (error) => {
    if (error === null || !isOpen) return;
    // A block learns of its hook's error only after its cleanup.
    if (isHookOfBlock(test)) tests.fail(test.parentTest as Test);
    else if (isReported(test) && test.reportedType !== 'suite') tests.fail(test);
  });
  test.runInAsyncScope = (fn, self, ...args) =>
    runInAsyncScope.call(test, () => {
      const isTest = test.parent !== null && test.reportedType !== 'suite';
      if (isOpen)
        tests.safely(() =>
          tests.enter(titleOf(test.parentTest ?? test), isTest ? test : undefined),
        );
      return Reflect.apply(fn, self, args);
    });
  test.postRun = (...args) => {
    if (isOpen && isReported(test)) tests.safely(() => end(test, tests));
    isOpen = false;
    postRun.apply(test, args);
  };
}

const isHookOfBlock = ({ hookType, parentTest }: Test): boolean =>
  (hookType === 'before' || hookType === 'after') && parentTest?.reportedType === 'suite';

/** Every hook but the root's `after` passes its error to a test or a block. */
const isReported = ({ hookType, parent, parentTest }: Test): boolean =>
  parent !== null || (hookType === 'after' && parentTest?.parent === null);

const namesOf = ({ name, parent }: Test): string[] => (parent ? [...namesOf(parent), name] : []);
const titleOf = (test: Test): string => namesOf(test).join(' > ') || 'after';

function end(test: Test, tests: TestListener): void {
  const { error, isTodo, loc, passed } = test;
  if (error === null || passed || isTodo) return tests.end(test);
  tests.end(test, {
    title: titleOf(test),
    errors: [error.cause ?? error],
    place: loc && `${loc.file}:${loc.line}`,
  });
}

/** Our hooks that must run before all others of their kind, or after them. */
const outermost = new WeakSet<object>();
const extended = new WeakSet<object>();

function asOutermost<T extends object>(hook: T): T {
  outermost.add(hook);
  return hook;
}

/** Call it in a hook. @returns False if this version of Node differs. */
function orderHooks(): boolean {
  let owner = executionAsyncResource() as object | null;
  while (owner !== null && !Object.hasOwn(owner, 'runHook')) owner = Object.getPrototypeOf(owner);
  if (owner === null || extended.has(owner)) return owner !== null;
  extended.add(owner);
  new ReplacedMethod(owner, 'runHook', (self, args, original) => {
    const hooks = (self as Test).hooks[args[0] as string] ?? [];
    const isOurs = ({ fn }: Test): boolean => outermost.has(fn);
    if (!hooks.some(isOurs)) return undefined;
    hooks.sort((a, b) => Number(isOurs(b)) - Number(isOurs(a)));
    if (args[0] !== 'after') return undefined;
    const last = hooks.splice(0, hooks.filter(isOurs).length);
    return (Reflect.apply(original, self, args) as Promise<void>).finally(async () => {
      for (const { fn } of last) await (fn as () => unknown)();
    });
  }).install();
  return true;
}

function runOf({ fullName, name, signal }: TestContext): TestRun {
  // `fullName` begins with the names of the enclosing blocks. Other runtimes may not have it.
  const group = (fullName as string | undefined)?.slice(0, fullName.length - name.length);
  return { id: signal, group, isOver: () => signal.aborted };
}

export function addNodeHooks(suite: SuiteSteps, hooks: Hooks, warn: (text: string) => void): void {
  hooks.beforeAll(() => {
    if (!orderHooks())
      warn('cannot order the hooks of this runner: the reset comes after earlier ones');
    return suite.enter();
  });
  hooks.beforeEach(
    asOutermost((given: object) => {
      const context = given as TestContext;
      const test = runOf(context);
      context.after(asOutermost(() => suite.endTest(test)));
      return suite.startTest(test);
    }),
  );
  hooks.afterAll(() => suite.leave());
  // A hook that is added after the block's function has returned runs after all those of the block.
  void Promise.resolve().then(() => hooks.afterAll(() => suite.end()));
}
