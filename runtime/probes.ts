/** Questions to the operating system, whose failure is an answer too. */
import fs from 'node:fs';

/** A test's spies must not see these calls. */
const { existsSync } = fs;

/** The result of `ask`, or `fallback` if it throws. */
export function orElse<T>(fallback: T, ask: () => T): T {
  try {
    return ask();
  } catch {
    return fallback;
  }
}

/** Under Node's permission model, `existsSync` can throw. */
export const isThere = (path: string): boolean => orElse(false, () => existsSync(path));
