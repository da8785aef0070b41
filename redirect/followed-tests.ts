/** The interfaces between the watcher of a test runner (`testkit/watchers/`), the redirector, and those who write reports. */

/** For how long after a test its writes are still noted, and for how long a command may be on its way. */
export const LATE_MS = 1000;

export interface FailedTest {
  readonly title: string;
  readonly error: string;
  /** Stands for its file. */
  readonly source?: string | undefined;
}

/** From `atMs` on, a worker runs a test, a hook (which has only a title) or neither. */
export interface TestMark {
  readonly atMs: number;
  readonly title?: string;
  /** The `id` of an attempt, and when that began. */
  readonly test?: string;
  readonly startMs?: number;
  /** Such a mark only says that the code of this test has sent these bytes while something else ran. */
  readonly sent?: string;
  /** Whether the test had ended by then. */
  readonly isLate?: boolean;
}

const MAX_MARKS = 20_000;

export function addMark(marks: TestMark[], mark: TestMark): void {
  if (marks.push(mark) > MAX_MARKS) marks.splice(0, MAX_MARKS / 2);
}

/** For another process, whose `elapsedNow` differs. */
export const shifted = (mark: TestMark, ms: number): TestMark => ({
  ...mark,
  atMs: mark.atMs + ms,
  startMs: (mark.startMs ?? 0) + ms,
});

export interface Attempted {
  readonly id: string;
  readonly startMs: number;
  /** Those of this thread. More are added later. */
  readonly marks: readonly TestMark[];
}

/** Writes the reports of the tests that use some servers. Times are those of `elapsedNow`. */
export interface TestReporter {
  /** Whether the test that began then is one of those. */
  servesTest(startMs: number): boolean;
  /** At each error of an attempt. The report has the data of the first, and the timeline up to the last. */
  capture(attempt: Attempted, env: NodeJS.ProcessEnv): void;
  /** @param failure - Null to forget what was captured. */
  finish(id: string, failure: FailedTest | null): void;
}

/** The tests of this thread, if they get reports. */
export interface FollowedTests {
  /** Stands for this thread if it runs tests, or else for the ancestor that does. */
  readonly worker: string | undefined;
  /** Adds a realm that may have servers of its own. */
  addRealm(realm: object, reporter: () => TestReporter): void;
  /** Call it when a client writes to something other than a socket of Node. */
  sends(bytes: unknown): void;
  /** Looks for a runner that has started since the last call. */
  look(): void;
  /** @param context - The `this` of a `before` hook. */
  watchMocha(context: object): void;
  /** Call it during a test. Tells the user if the runner is not understood. */
  confirm(): void;
  /** The same, for a caller that knows of no test. */
  confirmAtEnd(): void;
}
