/**
 * Where the tests of jest begin and end. It runs `beforeEach` from the outermost block inward and `afterEach` outward, each
 * block's in the order of declaration, and tells a hook nothing about its test. So this uses the private state of jest-circus.
 */
import { queueMicrotask } from '../../runtime/event-loop.js';
import {
  type Hooks,
  onSet,
  type SuiteSteps,
  type TestListener,
  type TestRun,
  type Verdict,
} from './boundaries.js';

/** A test or `describe` block. */
interface Entry {
  readonly name: string;
  readonly parent?: Entry;
  readonly children?: readonly Entry[];
  readonly hooks?: Hook[];
  readonly concurrent?: boolean;
  readonly invocations?: number;
  /** Has the stack of its declaration. */
  readonly asyncError?: Error;
  fn?: () => unknown;
  status?: string | null;
  /** Assigned before its function runs. */
  seenDone?: boolean;
  /** Each is an error, or a pair of what was thrown and an `asyncError`. */
  readonly errors?: readonly unknown[];
}

interface Hook {
  readonly fn: unknown;
  readonly type: string;
  readonly parent: Entry;
  /** Assigned before each run. */
  seenDone?: boolean;
}

export interface CircusState {
  readonly rootDescribeBlock: Entry;
  readonly currentDescribeBlock: Entry;
  currentlyRunningTest: Entry | null;
  hasStarted: boolean;
  /** Those of `afterAll` hooks, and others outside any test. Read once more after the last hook. */
  readonly unhandledErrors: readonly unknown[];
  readonly describeRetryOptions?: WeakMap<Entry, { readonly numRetries: number }>;
}

/** jest has kept its state under this symbol since version 27. Undefined in other runners. */
export function circusState(realm: object = globalThis): CircusState | undefined {
  const key = Object.getOwnPropertySymbols(realm).find(
    ({ description }) => description === 'JEST_STATE_SYMBOL',
  );
  return key && Reflect.get(realm, key);
}

const entriesIn = (entry: Entry): Entry[] => [entry, ...(entry.children?.flatMap(entriesIn) ?? [])];
const pathTo = (entry: Entry): Entry[] => (entry.parent ? [...pathTo(entry.parent), entry] : []);
const titleOf = (entry: Entry): string =>
  pathTo(entry)
    .map(({ name }) => name)
    .join(' > ');

const titleOfHook = ({ parent, type }: Hook): string => `${titleOf(parent)} ${type}`.trim();
const matchersOf = (realm: object) =>
  Reflect.get(realm, Symbol.for('$$jest-matchers-object'))?.state;
export const jestFile = (realm: object): string | undefined => matchersOf(realm)?.testPath;

export function watchJest(state: CircusState, realm: object, tests: TestListener): void {
  if (!('currentlyRunningTest' in state)) throw new TypeError('jest has no current test');
  const { unhandledErrors } = state;
  const run = new CircusRun(state, realm, tests);
  onSet(tests, state, 'hasStarted', () => run.start());
  onSet(tests, state, 'currentlyRunningTest', (test) => test && run.begin(test));
  const get = (): readonly unknown[] => {
    tests.safely(() => run.look());
    return unhandledErrors;
  };
  Object.defineProperty(state, 'unhandledErrors', { get });
}

/** The tests of one file. jest announces no error, so this looks for new ones between any two steps. */
class CircusRun {
  private readonly state: CircusState;
  private readonly realm: object;
  private readonly tests: TestListener;
  private readonly unhandledErrors: readonly unknown[];
  /** The attempts that no retry can follow, with the number of errors that `tests` knows of. */
  private readonly running = new Map<Entry, number>();
  private readonly done = new Set<Entry>();
  /** The tests that have begun with the run, with the number of their errors. */
  private readonly early = new Map<Entry, number>();
  private knownUnhandled = 0;
  /** When the `beforeAll` hooks began that have failed the last test. */
  private setupMs: number | undefined;
  private lastHook: Hook | undefined;

  constructor(state: CircusState, realm: object, tests: TestListener) {
    this.state = state;
    this.realm = realm;
    this.tests = tests;
    this.unhandledErrors = state.unhandledErrors;
  }

  start(): void {
    for (const entry of entriesIn(this.state.rootDescribeBlock)) {
      this.followHooks(entry);
      if (entry.concurrent && !(Symbol.for('EVENT_HANDLERS') in this.realm))
        this.followEarly(entry);
    }
  }

  /** Before version 30, all concurrent tests begin with the run, and jest looks at their results in their turn. */
  private followEarly(test: Entry): void {
    const { early, tests } = this;
    const { fn } = test;
    if (fn === undefined || fn.length > 0) return;
    const failed = (): void => {
      early.set(test, 1);
      tests.safely(() => tests.fail(test));
    };
    test.fn = () => {
      early.set(test, 0);
      tests.safely(() => {
        tests.begin(test);
        tests.enter(titleOf(test), test);
      });
      const result = fn();
      Promise.resolve(result).catch(failed);
      return result;
    };
  }

  begin(test: Entry): void {
    const { realm, state, tests } = this;
    this.look();
    // `useServer` adds hooks there while the tests run.
    this.followHooks(state.rootDescribeBlock);
    this.setupMs = test.errors?.length ? (this.setupMs ?? tests.idleSinceMs) : undefined;
    const retries = [
      this.setupMs === undefined ? Reflect.get(realm, Symbol.for('RETRY_TIMES')) : 0,
      ...[state.rootDescribeBlock, ...pathTo(test)].map(
        (one) => state.describeRetryOptions?.get(one)?.numRetries,
      ),
    ];
    const isFinal = !retries.some((count) => (test.invocations ?? 0) < Number(count));
    if (!this.early.has(test)) tests.begin(test, this.setupMs);
    if (isFinal) this.running.set(test, this.early.get(test) ?? 0);
    onSet(tests, test, 'seenDone', (isDone) => isDone || tests.enter(titleOf(test), test));
    onSet(tests, test, 'status', () => {
      this.look(true);
      // jest adds some errors only after this.
      if (isFinal) this.done.add(test);
      else tests.end(test);
    });
  }

  look(isBodyOver = false): void {
    const { lastHook, realm, running, tests } = this;
    for (const test of this.done) {
      this.done.delete(test);
      running.delete(test);
      tests.end(test, verdictOf(test));
    }
    for (const [test, known] of running) {
      const count = (test.errors?.length ?? 0) + (isBodyOver ? lateErrorsIn(realm, test) : 0);
      if (count <= known) continue;
      running.set(test, count);
      tests.fail(test);
    }
    const errors = this.unhandledErrors.slice(this.knownUnhandled).map(thrownIn);
    this.knownUnhandled += errors.length;
    if (errors.length > 0 && lastHook?.type === 'afterAll')
      tests.end(lastHook, { title: titleOfHook(lastHook), errors });
  }

  private followHooks({ hooks = [] }: Entry): void {
    for (const hook of hooks)
      onSet(this.tests, hook, 'seenDone', (isDone) => {
        if (isDone) return;
        this.look(hook.type === 'afterEach');
        this.lastHook = hook;
        this.tests.enter(titleOfHook(hook));
      });
  }
}

function verdictOf(test: Entry): Verdict | undefined {
  const { asyncError, errors = [], status } = test;
  if (status !== 'done' || errors.length === 0) return undefined;
  return { title: titleOf(test), errors: errors.map(thrownIn), place: asyncError?.stack };
}

/** jest gives a test the errors of its snapshots and of `expect.assertions` only after its `afterEach` hooks. */
function lateErrorsIn(realm: object, test: Entry): number {
  const { assertionCalls, expectedAssertionsNumber, isExpectingAssertions, suppressedErrors } =
    matchersOf(realm) ?? {};
  if (test.concurrent) return 0;
  const isMiscounted = isExpectingAssertions
    ? assertionCalls === 0
    : (expectedAssertionsNumber ?? assertionCalls) !== assertionCalls;
  return (suppressedErrors?.length ?? 0) + Number(isMiscounted);
}

const thrownIn = (error: unknown): unknown => (Array.isArray(error) ? error[0] : error);

export function addJestHooks(suite: SuiteSteps, hooks: Hooks, state: CircusState): void {
  const block = state.currentDescribeBlock;
  const [own, outermost] = [block.hooks as Hook[], state.rootDescribeBlock.hooks as Hook[]];
  const wrapped = new WeakSet<Entry>();
  let current: TestRun | null = null;
  hooks.beforeEach(() => {
    current = { group: groupOf(state.currentlyRunningTest), isOver: () => true };
    return suite.startTest(current);
  });
  hooks.afterEach?.(async () => {
    if (current !== null) await suite.endTest(current);
    current = null;
  });
  // While the block runs, these two surround all other hooks of the file.
  const [first, last] = own.splice(-2) as [Hook, Hook];
  const end = (): Promise<void> => {
    for (const hook of [first, last]) outermost.splice(outermost.indexOf(hook), 1);
    return suite.end();
  };
  const arrange = (): void => {
    own.sort((a, b) => Number(a.fn === end) - Number(b.fn === end));
    for (const test of entriesIn(block).filter(({ concurrent }) => concurrent)) {
      if (!wrapped.has(test)) wrap(test, suite);
      wrapped.add(test);
    }
  };
  // The block is complete when its function has returned. After a setup file, it is complete only at the first hook.
  queueMicrotask(arrange);
  hooks.beforeAll(() => {
    arrange();
    if (!outermost.includes(first)) {
      outermost.unshift(first);
      outermost.push(last);
    }
    return suite.enter();
  });
  hooks.afterAll(() => suite.leave());
  // The suite of a whole file has no successor. In a setup file, this hook would come before those of the test file.
  if (block.parent !== undefined) hooks.afterAll(end);
}

/** A retry is a group of its own, because its block may have run its `beforeAll` hooks again. */
const groupOf = (test: Entry | null | undefined): unknown =>
  (test?.invocations ?? 0) > 1 ? Symbol() : test?.parent;

/** jest runs no `beforeEach` for a concurrent test, and jest 29 runs it alongside the other tests of the file. */
function wrap(entry: Entry, suite: SuiteSteps): void {
  const { fn } = entry;
  // Such a test takes a callback, which jest would not pass to the wrapper.
  if (fn === undefined || fn.length > 0) return;
  entry.fn = async () => {
    const test = { id: entry, group: groupOf(entry), hasNoHooks: true, isOver: () => false };
    try {
      await suite.startTest(test);
      await fn();
    } finally {
      await suite.endTest(test);
    }
  };
}
