/** The functions of test runners that this package uses. The runners are installed by the user. */
declare module 'vitest' {
  type Context = { task: import('./vitest-failures.js').VitestTask };
  export function beforeAll(hook: () => unknown): void;
  export function beforeEach(hook: (context: Context) => unknown): void;
  export function afterEach(hook: (context: Context) => unknown): void;
  export function afterAll(hook: () => unknown): void;
}

declare module 'bun:test' {
  export const { afterAll, afterEach, beforeAll, beforeEach }: Required<import('./hooks.js').Hooks>;
  /** Older versions of Bun lack it. */
  export const onTestFinished: ((hook: () => void) => void) | undefined;
}
