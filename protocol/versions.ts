/** The version data in command specs. A server whose `emulate` parameter has a version applies it: see server/versions/. */
import type { Refusal } from './refusals/refusal.js';

/** When a feature was added. Without any version, it is as old as the command that it belongs to. */
export interface Versioned {
  /** The Valkey version. Up to 7.2, it is also the Redis version. */
  readonly since?: string;
  /** Overrides `since` where Valkey's COMMAND DOCS, which ours follows, has no version or a wrong one. */
  readonly actualSince?: string;
  /** The Redis version, if it is after 7.2. Without it, Redis lacks what Valkey added after 7.2. */
  readonly redisSince?: string;
}

/** A change to a command, other than a new argument. */
export interface Change extends Versioned {
  /** For a change that restores an earlier behavior: the version that had removed it. */
  readonly removedIn?: string;
  /** The arity before the change. */
  readonly arity?: number;
  /** The requests that were rejected before the change. */
  readonly form?: RequestForm;
  /**
   * The reply elements that the change added, as paths such as `groups.*.lag`. Each segment is a field name, an array
   * index, or `*` for every index.
   */
  readonly reply?: readonly string[];
  /** Before the change, the command did not notice an unknown option unless its key existed with this type. */
  readonly needsKeyOfType?: 'string' | 'hash' | 'zset' | 'stream';
}

/** The requests that meet all of these conditions. Arguments are identified by their names in the spec. */
export interface RequestForm {
  /** Follows the command's name in the log, as in `with an exclusive range`. */
  readonly title: string;
  /** All of these arguments are present. */
  readonly has?: readonly string[];
  readonly omits?: string;
  /** This argument has more than one value. */
  readonly repeats?: string;
  /** The request continues after this argument. */
  readonly continuesAfter?: string;
  /** A value of one of these arguments matches the pattern. */
  readonly matches?: readonly [pattern: RegExp, ...names: string[]];
  readonly onlyIn?: 'script' | 'cluster' | 'standalone';
  /** A function gets the value that matched. Default: the command's `optionError`. */
  readonly error?: Refusal | ((value: string) => Refusal);
}

/** The last release that Redis and Valkey have in common. */
const FORK = '7.2.4';

/** Converts a version `a.b.c` to a number with one byte for each part. */
export function versionNumber(version: string): number {
  return version.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
}

/** The first Valkey without the bugs that docs/valkey-faults.md lists as fixed. */
export const FIXED_VERSION = versionNumber('9.1.3');

/** The first Valkey that keeps large sorted sets in a B+ tree, and has the other changes of `Emulation.isValkey92`. */
export const VALKEY_9_2 = versionNumber('9.2.0');

/** The first version of a product that has a feature; null if none has it. */
export function firstVersion(feature: Versioned, product: 'valkey' | 'redis'): string | null {
  const { redisSince, since, actualSince = since } = feature;
  if (product === 'redis' && redisSince !== undefined) return redisSince;
  if (actualSince === undefined) return redisSince === undefined ? '1.0.0' : null;
  const isShared = versionNumber(actualSince) <= versionNumber(FORK);
  return product === 'valkey' || isShared ? actualSince : null;
}
