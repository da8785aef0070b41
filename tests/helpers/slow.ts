import t, { type Test } from 'tap';

/**
 * Declares a top-level test that belongs to the system tier, although the rest of its file is quick. `npm test` omits
 * it. The system tier and the long run find it in every file that imports this module.
 */
export function slowTest(name: string, body: (t: Test) => unknown): void {
  if (!process.env.QUICK_TIER_ONLY) void t.test(name, { isSlow: true }, body);
}
