/** The values of the `emulate` parameter: a product, optionally pinned to one of its versions. */

import type { Emulate } from '../../../api/index.js';
import { VERSION } from '../../../runtime/version.js';

export type { Emulate } from '../../../api/index.js';

/**
 * Each version that can be pinned, with the patch release that the server then reports. Redis 7.1 and Valkey 8.2 exist
 * only at AWS, and stand for the releases that they are compatible with.
 */
const RELEASES = {
  'redis@6.0': '6.0.16',
  'redis@6.2': '6.2.6',
  'redis@7.0': '7.0.12',
  'redis@7.1': '7.0.12',
  'redis@7.2': '7.2.11',
  'redis@7.4': '7.4.7',
  'redis@8.0': '8.0.2',
  'redis@8.2': '8.2.0',
  'redis@8.4': '8.4.0',
  'redis@8.6': '8.6.2',
  'redis@8.8': '8.8.0',
  'valkey@7.2': '7.2.7',
  'valkey@8.0': '8.0.1',
  'valkey@8.1': '8.1.1',
  'valkey@8.2': '8.1.1',
  'valkey@9.0': '9.0.3',
  'valkey@9.1': '9.1.2',
  'valkey@9.2': VERSION,
} satisfies Record<Exclude<Emulate, 'valkey' | 'redis'>, string>;

export const EMULATE_VALUES = ['valkey', 'redis', ...Object.keys(RELEASES)] as readonly Emulate[];

export function productOf(emulate: unknown): 'valkey' | 'redis' {
  return /^redis/i.test(String(emulate)) ? 'redis' : 'valkey';
}

/** The pinned release, such as `6.2.6`; null if the value has no version. */
export function releaseOf(emulate: Emulate): string | null {
  return emulate === 'valkey' || emulate === 'redis' ? null : RELEASES[emulate];
}

/** The values that name a released version, oldest first for each product. */
export const RELEASED_VERSIONS = EMULATE_VALUES.filter((value) =>
  `${productOf(value)}@${releaseOf(value)}`.startsWith(`${value}.`),
);

/** Whether the built-in modules are loaded without being asked for, as they are part of Redis since 8.0. */
export function impliesModules(emulate: unknown): boolean {
  return /^redis(?!@[67])/i.test(String(emulate));
}
