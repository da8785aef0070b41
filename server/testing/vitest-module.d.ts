/** The functions of vitest that this package uses. vitest itself is installed by the user. */
declare module 'vitest' {
  export function beforeAll(hook: () => Promise<void>): void;
  export function beforeEach(hook: () => void): void;
  export function afterEach(
    hook: (context: { task: import('./failure-reports.js').VitestTask }) => void,
  ): void;
  export function afterAll(hook: () => Promise<void>): void;
}
