import type { Test } from 'tap';

/** Returns a server or connection, which is closed at teardown. */
export function closing<T extends { close(): unknown }>(t: Pick<Test, 'teardown'>, open: T): T {
  t.teardown(() => open.close());
  return open;
}
