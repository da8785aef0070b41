/** Resolves the options of a test server, for `exec`, the preset, the drop-in, `useServer` and `useCluster`. */
import { Config } from '../config/config.js';
import { parseSettings, settingsFor } from '../config/given-settings.js';
import type { ClusterOptions } from '../in-process/options.js';

/** The parameters that make a test server reject what production would. */
export const RESTRICTIONS = [
  'emulate',
  'require-same-slot',
  'require-declared-keys',
  'disabled-commands',
] as const;

type SharedOptions = Pick<ClusterOptions, 'config' | 'emulate' | 'users'>;

export interface OptionSources {
  /** The entry of `valkey-ts.config.json` that this setup follows. */
  readonly applied?: SharedOptions | undefined;
  /** What the project asks for. A setup that did not follow it in a release cannot begin to, so it only warns. */
  readonly wanted?: SharedOptions | undefined;
}

/**
 * @param given - These take priority. `config` and `users` are merged by name, and other options are replaced.
 * @returns The options, and the wanted restrictions that they neither have nor override.
 */
export function resolveOptions<T extends SharedOptions>(
  { applied = {}, wanted = {} }: OptionSources,
  given: T,
) {
  const { emulate, ...defaults } = applied;
  const { config, users } = defaults;
  const options: T = {
    ...defaults,
    ...(emulate && given.config?.emulate === undefined && { emulate }),
    ...given,
    ...(config && { config: { ...config, ...given.config } }),
    ...(users && { users: { ...users, ...given.users } }),
  };
  const ignored = RESTRICTIONS.filter((name) => {
    const fallback = (name === 'emulate' && process.env.VALKEY_TS_EMULATE) || '';
    const value = restrictionIn(wanted, name);
    return (
      value &&
      restrictionIn(given, name) === undefined &&
      value !== (restrictionIn(options, name) ?? fallback)
    );
  });
  return { options, ignored };
}

/** Undefined if it is not set, and empty if it is turned off. */
function restrictionIn({ config, emulate }: SharedOptions, name: (typeof RESTRICTIONS)[number]) {
  const settings = name === 'emulate' && emulate ? { emulate } : config;
  const given = [...settingsFor([name], settings)];
  if (given.length === 0) return undefined;
  const parsed = new Config();
  try {
    parseSettings(parsed, given);
  } catch (error) {
    // It equals no valid value. The server that is given it fails to start.
    return String(error);
  }
  return parsed.isDefault(name) ? '' : parsed.text(name).toLowerCase();
}
