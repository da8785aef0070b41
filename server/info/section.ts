/** A section of INFO, and the formats of its numbers. */

import { toFixed } from '../../protocol/bytes/doubles.js';
import type { Server } from '../server.js';

export interface InfoSection {
  /** The name in requests, in lower case. */
  readonly name: string;
  /** The name in the section's heading. */
  readonly title: string;
  /** Whether the section appears in INFO without arguments, in INFO ALL, or only if it is named. */
  readonly shown: 'default' | 'all' | 'never';
  /**
   * Returns the lines of the section, each `name:value\r\n`. Long templates of the default sections are
   * tagged with `server.infoLines`, which caches them.
   */
  lines(server: Server): string;
}

/** Concatenates the parts of a section. With direct calls, V8 would compile each part again as part of the section. */
export function joined<Args extends unknown[]>(
  ...parts: readonly ((...args: Args) => string)[]
): (...args: Args) => string {
  return (...args) => {
    let text = '';
    for (const part of parts) text += part(...args);
    return text;
  };
}

/** Microseconds as seconds with six decimals. */
export function seconds(usec: number): string {
  return toFixed(usec / 1_000_000, 6);
}

/** `part` as a percentage of `whole`; 0 if `whole` is 0. */
export function percent(part: number, whole: number): string {
  return `${toFixed(whole === 0 ? 0 : (part / whole) * 100, 2)}%`;
}

/** `amount` divided by `base`; 1 if `base` is 0. */
export function ratio(amount: number, base: number): string {
  return toFixed(base === 0 ? 1 : amount / base, 2);
}
