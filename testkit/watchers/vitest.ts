/**
 * Where the tests of vitest begin and end. Each attempt runs in this order:
 *
 *     aroundEach and its fixtures (4.1), onBeforeTryTask, automatic fixtures, beforeEach, the test, afterEach,
 *     the results of beforeEach, fixtures, onTestFinished, onTestFailed, the rest of aroundEach
 *
 * `sequence.hooks` reorders the hooks of a block, or runs them together. So no hook is certain to be the first or the
 * last, and resets use the methods of the runner's class instead. Reports follow the worker's private state.
 */
import {
  type Hooks,
  onSet,
  type SuiteSteps,
  type TestListener,
  type TestRun,
  type Verdict,
} from './boundaries.js';

/** A test, a block or a file. */
interface Task {
  /** That of a file differs between projects. */
  readonly id?: string;
  readonly name: string;
  readonly type: string;
  readonly suite?: Task;
  readonly file?: Task;
  readonly filepath?: string;
  /** Whether it is expected to fail. */
  readonly fails?: boolean;
  result?: Result;
}

interface Result {
  state: string;
  errors?: readonly unknown[];
  /** The state of each kind of hook. */
  hooks?: Record<string, string | undefined>;
  retryCount?: number;
  repeatCount?: number;
  /** Set after the last cleanup of the last attempt. */
  readonly duration?: number;
}

export interface VitestWorker {
  /** Assigned before and after each task. */
  current?: Task;
  /** Since 3.2. */
  onCleanup?(listener: () => void): void;
}

export const VITEST_WORKER = '__vitest_worker__';

/** Undefined in other runners. */
export function vitestWorker(realm: object = globalThis): VitestWorker | undefined {
  return Reflect.get(realm, VITEST_WORKER);
}

/** Calls back after the tests of a worker. vitest kills it then, so there is no `exit`. */
export function atWorkerEnd(worker: VitestWorker, task: () => void): void {
  if (worker.onCleanup) worker.onCleanup(task);
  else
    Object.defineProperty(worker, 'environmentTeardownRun', {
      configurable: true,
      set(value) {
        Object.defineProperty(worker, 'environmentTeardownRun', { value, writable: true });
        task();
      },
    });
}

const hasEnded = ({ result }: Task): boolean =>
  result?.duration !== undefined || result?.state === 'skip';

export function watchVitest(worker: VitestWorker, tests: TestListener): void {
  const seen = new WeakSet<Task>();
  /** For each running task, the number of errors that its earlier attempts have left. */
  const running = new Map<Task, number>();
  const start = (task: Task, result: Result | undefined): void => {
    if (result?.state !== 'run') return;
    running.set(task, 0);
    // The state of a block also changes when one of its tests fails.
    if (task.type === 'suite') onSet(tests, result, 'errors', () => tests.fail(task));
    else watchAttempts(task, result, tests, () => running.set(task, result.errors?.length ?? 0));
    const enter = (state?: string): void =>
      tests.enter(titleOf(task), task.type === 'suite' ? undefined : task, state === 'run');
    result.hooks ??= {};
    for (const kind of task.type === 'suite'
      ? ['beforeAll', 'afterAll']
      : ['beforeEach', 'afterEach'])
      onSet(tests, result.hooks, kind, enter);
    enter();
  };
  const follow = (current: Task | undefined): void => {
    for (const [task, earlier] of running) {
      if (!hasEnded(task)) continue;
      running.delete(task);
      tests.end(task, verdictOf(task, earlier));
    }
    if (current === undefined || seen.has(current)) return;
    seen.add(current);
    onSet(tests, current, 'result', (result) => start(current, result));
    start(current, current.result);
  };
  onSet(tests, worker, 'current', follow);
  follow(worker.current);
}

function watchAttempts(task: Task, result: Result, tests: TestListener, retried: () => void): void {
  let hasFailed = false;
  /** The first repetition that fails is the one to show. */
  let isSettled = false;
  tests.begin(task);
  onSet(tests, result, 'state', (state) => {
    if (state !== 'fail' || task.fails || isSettled) return;
    hasFailed = true;
    tests.fail(task);
  });
  onSet(tests, result, 'retryCount', () => {
    if (isSettled) return;
    hasFailed = false;
    retried();
    tests.begin(task);
  });
  onSet(tests, result, 'repeatCount', () => {
    isSettled = hasFailed;
  });
}

const namesOf = (one?: Task): string[] => (one?.name ? [...namesOf(one.suite), one.name] : []);
const titleOf = (task: Task): string => namesOf(task).join(' > ');

function verdictOf(task: Task, earlier: number): Verdict | undefined {
  const { errors = [], state } = task.result as Result;
  if (state !== 'fail' || errors.length === 0) return undefined;
  return {
    title: titleOf(task),
    errors: errors.length > earlier ? errors.slice(earlier) : errors,
    place: (task.file ?? task).filepath,
  };
}

type Step = (task: Task) => unknown;
type Runner = Partial<
  Record<`on${'Before' | 'After'}Run${'Task' | 'Suite'}` | 'onBeforeTryTask', Step>
>;
type AroundHook = (run: () => Promise<void>, context: { task: Task }) => Promise<void>;

interface RunnerClass {
  readonly prototype: Runner;
  /** Since 4.1. Unlike those of `aroundEach()`, a hook in this list sets up no fixtures. */
  getSuiteHooks?(block: Task): { aroundEach?: AroundHook[] };
}

/** The suites of each running block. Test files may share this module, and so may copies of the runner. */
const suitesOf = new WeakMap<Task, SuiteSteps[]>();
const attempts = new WeakMap<Task, TestRun>();
/** The classes and the runners that call us, and the files that have our `aroundEach`. */
const extended = new WeakSet<object>();
/** The tests for which a runner that calls us is at work. */
const announced = new WeakSet<Task>();

/**
 * @param importRunners - Imports `vitest/runners`, which has the class before version 4.1.
 * @param warn - Called if the runner does not call us, as one of the user's own may not.
 */
export function addVitestHooks(
  suite: SuiteSteps,
  hooks: Hooks,
  importRunners: () => Promise<{ VitestTestRunner?: unknown }>,
  warn: (text: string) => void,
): void {
  const extend = async (): Promise<void> => {
    const found =
      Reflect.get(globalThis, '__vitest_index__')?.TestRunner ??
      (await importRunners().catch(() => undefined))?.VitestTestRunner;
    if (found !== undefined) extendClass(found);
  };
  let isFollowed = false;
  const enter = async (...args: unknown[]): Promise<void> => {
    const block = args.at(-1) as Task;
    const entered = suite.enter();
    suitesOf.set(block, [...(suitesOf.get(block) ?? []), suite]);
    await Promise.all([entered, extend()]);
  };
  // vitest looks for fixtures in the source of a hook's parameters, which a bound function hides.
  hooks.beforeAll(enter.bind(null));
  hooks.beforeEach(async ({ task }: { task?: Task }) => {
    isFollowed = announced.has(task as Task);
    if (isFollowed) return undefined;
    warn('cannot follow this runner of vitest: the reset comes after automatic fixtures');
    const test = runOf(task as Task);
    await suite.startTest(test);
    return () => suite.endTest(test);
  });
  hooks.afterAll(() => (isFollowed ? undefined : leave(suite)));
}

/** vitest has copied some methods to the runner itself, which these calls reveal. */
function extendClass(found: RunnerClass): void {
  if (extended.has(found)) return;
  extended.add(found);
  const { prototype } = found;
  const original = prototype.onBeforeRunTask;
  prototype.onBeforeRunTask = function (this: Runner, task) {
    const file = task.file as Task;
    if (!extended.has(this)) extendRunner(this);
    const around = extended.has(file) ? undefined : found.getSuiteHooks?.(file).aroundEach;
    around?.unshift(async (run, context) => {
      await startAttempt(context.task);
      await run();
    });
    if (around !== undefined) extended.add(file);
    announced.add(task);
    return original?.call(this, task);
  };
}

function extendRunner(runner: Runner): void {
  extended.add(runner);
  const precede = (name: keyof Runner, step: Step): void => {
    const original = runner[name];
    runner[name] = async (...args) => {
      await step(args[0]);
      return original?.apply(runner, args);
    };
  };
  precede('onBeforeTryTask', (task) => extended.has(task.file as Task) || startAttempt(task));
  // An error here would end the whole file. The next reset meets it again.
  precede('onAfterRunTask', (task) => endAttempt(task).catch(() => {}));
  precede('onAfterRunSuite', async (block) => {
    for (const suite of suitesOf.get(block)?.toReversed() ?? []) await leave(suite);
  });
}

function runOf(task: Task): TestRun {
  return { id: task, group: task.suite ?? null, isOver: () => hasEnded(task) };
}

/** The outermost first. */
function suitesAround(task: Task): SuiteSteps[] {
  const blocks = (one?: Task): Task[] => (one ? [...blocks(one.suite), one] : []);
  return [...new Set([task.file as Task, ...blocks(task.suite)])].flatMap(
    (block) => suitesOf.get(block) ?? [],
  );
}

async function startAttempt(task: Task): Promise<void> {
  const test = runOf(task);
  attempts.set(task, test);
  for (const suite of suitesAround(task)) await suite.startTest(test);
}

async function endAttempt(task: Task): Promise<void> {
  const test = attempts.get(task);
  if (test === undefined) return;
  for (const suite of suitesAround(task).reverse()) await suite.endTest(test);
}

function leave(suite: SuiteSteps): Promise<void> {
  suite.leave();
  return suite.end();
}
