/** The functions of test runners that this package uses. The runners are installed by the user. */
declare module 'vitest' {
  export const { afterAll, beforeAll, beforeEach }: import('../watchers/boundaries.js').Hooks;
}

declare module 'bun:test' {
  export const {
    afterAll,
    afterEach,
    beforeAll,
    beforeEach,
  }: Required<import('../watchers/boundaries.js').Hooks>;
  /** Older versions of Bun lack it. */
  export const onTestFinished: ((hook: () => void) => void) | undefined;
}
