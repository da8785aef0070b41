/** Regular expressions that take time linear in their input. The library is large, so this is loaded for the first one. */
import { RE2JS } from 're2js';

export interface Regex {
  /** The number of its instructions: matching takes at most so many steps for a byte. */
  readonly size: number;
  /** @param text - UTF-8. */
  test(text: Uint8Array, isWhole: boolean): boolean;
}

/** Returns null for an invalid pattern. */
export function compileRegex(pattern: string): Regex | null {
  try {
    const regex = RE2JS.compile(pattern);
    return {
      size: regex.programSize(),
      test: (text, isWhole) => (isWhole ? regex.testExact(text) : regex.test(text)),
    };
  } catch {
    return null;
  }
}
