/** Reads the failure of a test from vitest, for its report. */
import type { Failure } from '../in-process/report/failures.js';

/** A test or suite of vitest. @internal */
export interface VitestTask {
  readonly name: string;
  readonly suite?: VitestTask;
  /** Whether it is expected to fail. */
  readonly fails?: boolean;
  readonly result?: {
    readonly state: string;
    readonly errors?: readonly unknown[];
    /** Set when the test and its hooks have ended. */
    readonly duration?: number;
  };
}

/** Reports a test of vitest, if it has failed. @internal */
export function failureInVitest(task: VitestTask, report: (failure: Failure) => void): void {
  if (task.result?.state !== 'fail' || task.fails) return;
  const names = (one?: VitestTask): string[] => (one?.name ? [...names(one.suite), one.name] : []);
  report({ title: names(task).join(' > '), error: task.result.errors?.at(-1) });
}
