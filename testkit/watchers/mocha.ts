/**
 * Where the tests of mocha begin and end. It runs one test at a time: `beforeEach` from the root inward, the test, and
 * `afterEach` outward. A retry is a new test, and a hook that fails counts as a failure of its own.
 */
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import {
  type Hooks,
  loadingFile,
  type SuiteSteps,
  type TestListener,
  type TestRun,
} from './boundaries.js';

/** A test or a hook. */
interface Runnable {
  readonly type: string;
  readonly title: string;
  readonly file?: string;
  readonly pending?: boolean;
  readonly parent: Block;
  readonly ctx?: MochaContext;
  titlePath(): string[];
  currentRetry(): number;
  retries(): number;
  timeout(ms: number): unknown;
}

interface Block extends Required<Hooks> {
  readonly parent?: Block;
  getHooks(type: 'beforeEach' | 'afterEach' | 'afterAll'): Runnable[];
  timeout(): number;
}

/** The `this` of a hook. */
export interface MochaContext {
  /** The hook itself. */
  readonly test: Runnable;
  readonly currentTest?: Runnable;
}

/** Call it once, in a `before` hook. */
export function watchMocha(context: MochaContext, tests: TestListener): void {
  let current: Runnable | undefined;
  const begin = (runnable: Runnable): void => {
    const isOfTest = runnable.type === 'test' || /^"(before|after) each"/.test(runnable.title);
    const test = runnable.type === 'hook' && isOfTest ? runnable.ctx?.currentTest : runnable;
    if (test === current) return;
    if (current?.type === 'test') tests.end(current);
    current = test ?? runnable;
    if (isOfTest) tests.begin(current);
  };
  const finish = (runnable: Runnable, error: unknown): void => {
    const isRetried = runnable.type === 'test' && runnable.currentRetry() < runnable.retries();
    if (!error || runnable.pending || isRetried) return;
    const title = runnable.titlePath().join(' ');
    tests.end(current as Runnable, { title, errors: [error], place: runnable.file });
  };
  const ofRunnables = Object.getPrototypeOf(Object.getPrototypeOf(context.test));
  if (typeof ofRunnables.run !== 'function') throw new TypeError('a hook of mocha has no run');
  new ReplacedMethod(ofRunnables, 'run', (self, [done], original) => {
    const runnable = self as Runnable;
    tests.safely(() => {
      begin(runnable);
      tests.enter(runnable.titlePath().join(' '), runnable.type === 'test' ? runnable : undefined);
    });
    const finished = (error: unknown): void => {
      tests.safely(() => finish(runnable, error));
      (done as (error: unknown) => void)(error);
    };
    return Reflect.apply(original, self, [finished]) ?? true;
  }).install();
}

/** Calls back before each test and hook, with its file. Call it in a `before` hook. */
export function onMochaFile({ test }: MochaContext, note: (file: string) => unknown): void {
  new ReplacedMethod(Object.getPrototypeOf(Object.getPrototypeOf(test)), 'run', (self) => {
    const { file } = self as Runnable;
    if (file) note(file);
  }).install();
}

const moveLastToFront = (hooks: Runnable[]): number => hooks.unshift(hooks.pop() as Runnable);

/** @param entered - Called in the suite's first hook. */
export function addMochaHooks(
  suite: SuiteSteps,
  hooks: Hooks,
  entered: (context: MochaContext) => void,
): void {
  const file = loadingFile();
  let current: TestRun | null = null;
  let started: Promise<void> | undefined;
  /** Other runners have mocha's globals, but not its objects. */
  let isImitation = false;
  hooks.beforeAll(function (this: MochaContext) {
    isImitation = this?.test?.parent === undefined;
    if (isImitation) return suite.enter();
    entered(this);
    const block = this.test.parent;
    if (block.parent === undefined) suite.sharedTopLevel = file;
    let root = block;
    while (root.parent !== undefined) root = root.parent;
    // While the block runs, these two surround all other hooks.
    root.beforeEach(function (this: MochaContext) {
      current = { group: this.currentTest?.parent, isOver: () => true };
      started = suite.startTest(current);
      // An error here would end the whole run, so the block's own hook throws it.
      return started.catch(() => {});
    });
    root.afterEach(() => current && suite.endTest(current).catch(() => {}));
    const [before, after] = [root.getHooks('beforeEach'), root.getHooks('afterEach')];
    const [first, last] = [before.at(-1), after.at(-1)] as [Runnable, Runnable];
    moveLastToFront(before);
    for (const hook of [first, last]) hook.timeout(block.timeout());
    block.afterAll(() => {
      before.splice(before.indexOf(first), 1);
      after.splice(after.indexOf(last), 1);
    });
    // mocha skips the rest of a block's hooks after one has failed.
    moveLastToFront(block.getHooks('afterAll'));
    // A hook that is added now runs after all those of the block.
    block.afterAll(() => suite.end());
    return suite.enter();
  });
  hooks.beforeEach(() => (isImitation ? suite.startTest({ isOver: () => true }) : started));
  hooks.afterAll(() => {
    suite.leave();
    return isImitation ? suite.end() : undefined;
  });
}
