/**
 * What the file of each test runner supplies: where a test begins and ends. A test lasts from before its first fixture or
 * hook until after its last cleanup.
 *
 * A reset has to hold the test up, so it needs hooks, which only `useServer` can add. A report only listens, so it also
 * works from the preload.
 */

import { getCallSites } from 'node:util';

const MAX_FRAMES = 200;

/** One attempt of a test, for a reset. */
export interface TestRun {
  /** Stands for the test in all suites around it. Only runners with concurrent suites have to tell. */
  readonly id?: object;
  /** Stands for the `describe` block around the test; undefined if the runner does not tell. */
  readonly group?: unknown;
  /** Whether the runner skips `beforeEach` for it, so that it expects the data of `beforeAll`. */
  readonly hasNoHooks?: boolean;
  /** Whether it has ended. A runner may skip the hook that reports the end, for example after another has failed. */
  isOver(): boolean;
}

/** One call of `useServer` or `useCluster`, as testkit/suite.ts implements it. */
export interface SuiteSteps {
  /** The file that has declared it at its top level, if the runner has one top level for all files. */
  sharedTopLevel: string | undefined;
  enter(): Promise<void>;
  startTest(test: TestRun): Promise<void>;
  endTest(test: TestRun): Promise<void>;
  leave(): void;
  end(): Promise<void>;
}

/** The file whose top level is being evaluated. */
export function loadingFile(): string | undefined {
  const names = getCallSites(MAX_FRAMES).map(({ scriptName }) => scriptName);
  const end = names.findIndex((name) => name.startsWith('node:internal/modules'));
  return names.slice(0, end < 0 ? undefined : end).findLast((name) => !name.startsWith('node:'));
}

export interface Hooks {
  beforeAll(hook: () => unknown): unknown;
  beforeEach(hook: (context: object) => unknown): unknown;
  afterEach?(hook: () => unknown): unknown;
  afterAll(hook: () => unknown): unknown;
}

/** The runner's final verdict on a test, or on a block whose own hook has failed. */
export interface Verdict {
  readonly title: string;
  readonly errors: readonly unknown[];
  /** Where it is declared, as a path or a stack. For errors without a place, such as a timeout. */
  readonly place?: string | undefined;
}

/** Any object of the runner may stand for a test. Times are those of `elapsedNow`. */
export interface TestListener {
  /** When the last test ended. */
  readonly idleSinceMs: number;
  /** Also for a retry, which forgets the earlier attempt. */
  begin(test: object, startMs?: number): void;
  /**
   * Before a hook, and before the code of a test. Call it in the asynchronous context that will run that code.
   *
   * @param title - As its verdict would have it.
   * @param test - Missing for a hook, unless the test will inherit the hook's context.
   */
  enter(title: string, test?: object, isHook?: boolean): void;
  /** At each error, before any cleanup. What has not begun, such as a block, counts from `idleSinceMs`. */
  fail(test: object): void;
  /** @param verdict - Only if it has failed for good. */
  end(test: object, verdict?: Verdict): void;
  /** Runs code that reads the runner's private state. An error must not reach the runner. */
  safely(work: () => void): void;
}

/** Calls `changed` after each assignment to a field, which otherwise behaves as before. */
export function onSet<T extends object, Name extends keyof T>(
  tests: TestListener,
  owner: T,
  name: Name,
  changed: (value: T[Name]) => void,
): void {
  let value = owner[name];
  const set = (next: T[Name]): void => {
    value = next;
    tests.safely(() => changed(next));
  };
  Object.defineProperty(owner, name, {
    get: () => value,
    set,
    configurable: true,
    enumerable: true,
  });
}
