/** The functions of test runners that this package uses. The runners are installed by the user. */
declare module 'vitest' {
  export function beforeAll(hook: () => Promise<void>): void;
  export function beforeEach(hook: () => void): void;
  export function afterEach(
    hook: (context: { task: import('./failure-reports.js').VitestTask }) => void,
  ): void;
  export function afterAll(hook: () => Promise<void>): void;
}

declare module 'bun:test' {
  export function beforeAll(hook: () => Promise<void>): void;
  export function beforeEach(hook: () => Promise<void>): void;
  export function afterAll(hook: () => Promise<void>): void;
}
