/** Resolves the options of an in-process test server: that of the preset, the drop-in, `useServer` or `useCluster`. */

import type { ClusterOptions } from '../api/index.js';
import { settingsFor } from '../server/config/given-settings.js';

/** The parameters that make a test server reject what production would. */
export const RESTRICTIONS = [
  'emulate',
  'require-same-slot',
  'require-declared-keys',
  'disabled-commands',
] as const;

type SharedOptions = Pick<ClusterOptions, 'config' | 'emulate' | 'users'>;

/** The version and the rules of an entry of `valkey-ts.config.json`, without its other options. */
export function restrictionsOf({ config, emulate }: SharedOptions = {}): SharedOptions {
  return {
    config: Object.fromEntries(settingsFor(RESTRICTIONS, config)) as NonNullable<
      SharedOptions['config']
    >,
    ...(emulate && { emulate }),
  };
}

/** @param given - These take priority. `config` and `users` are merged by name, and other options are replaced. */
export function resolveOptions<T extends SharedOptions>(
  { emulate, ...defaults }: SharedOptions,
  given: T,
): T {
  const { config, users } = defaults;
  return {
    ...defaults,
    ...(emulate && given.config?.emulate === undefined && { emulate }),
    ...given,
    ...(config && { config: { ...config, ...given.config } }),
    ...(users && { users: { ...users, ...given.users } }),
  };
}
