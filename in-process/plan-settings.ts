/** The settings in the plan of an in-process server. `exec` checks them before it loads the engine, so this file must not import that. */

import { join } from 'node:path';
import type { ServerOptions } from '../api/index.js';
import { DATA_OPTIONS } from '../project/data-options.js';
import { check } from '../runtime/checks.js';
import { withOwnErrors } from '../runtime/own-error.js';
import { Config, type Settings } from '../server/config/config.js';
import { parseSettings, type SettingPairs, settingsFor } from '../server/config/given-settings.js';
import type { ParameterName } from '../server/config/parameters/table.js';
import type { StartupPlan } from '../server/startup/plan.js';
import type { ValkeyServer } from './valkey-server.js';

export type PlannedSettings = Pick<
  StartupPlan,
  'config' | 'isTemporary' | 'parameters' | 'sourceDir'
>;

type SettingOptions = Pick<ServerOptions, 'config' | 'emulate' | 'replicaOf'>;

/**
 * @param overrides - Settings that are parsed already, and take priority: those of a command line.
 * @throws {TypeError | RangeError} When a parameter is unknown, or its value is invalid.
 */
export function settingsOf(
  options: SettingOptions,
  overrides: Settings = new Map(),
): PlannedSettings {
  const { config: given = {} } = options;
  const config = new Config();
  config.override('save', '');
  config.merge(overrides);
  const parameters = [...overrides.keys()] as ParameterName[];
  const parse = (settings: SettingPairs, kept: readonly ParameterName[]) =>
    parameters.push(...withOwnErrors(() => parseSettings(config, settings, kept)));
  // It comes first, because it decides on the names of other parameters.
  parse(settingsFor(['emulate'], given), parameters.slice());
  if (!overrides.has('emulate') && (options.emulate || !parameters.includes('emulate')))
    parse([['emulate', options.emulate ?? defaultEmulate(options)]], []);
  parse(Object.entries(given), [...overrides.keys(), 'emulate'] as ParameterName[]);
  return { config, parameters, isTemporary: !parameters.includes('dir') };
}

/** The plan of one of several servers that share most settings. */
export function planWith<Plan extends PlannedSettings>(plan: Plan, settings: SettingPairs): Plan {
  const config = plan.config.copy();
  const added = withOwnErrors(() => parseSettings(config, settings));
  return { ...plan, config, parameters: [...plan.parameters, ...added] };
}

/** The plan of one of several servers that share `dir`, with its data in a subdirectory. */
export function planIn<Plan extends PlannedSettings>(plan: Plan, name: string): Plan {
  if (plan.isTemporary) return { ...plan, sourceDir: plan.sourceDir && join(plan.sourceDir, name) };
  const config = plan.config.copy();
  config.moveData(join(config.path('dir'), name));
  return { ...plan, config };
}

function defaultEmulate({ replicaOf }: SettingOptions): string {
  if (replicaOf !== undefined)
    return (replicaOf as ValkeyServer).engine.context.config.values.emulate;
  const emulate = process.env.VALKEY_TS_EMULATE || 'valkey';
  check('start server', 'VALKEY_TS_EMULATE', DATA_OPTIONS.emulate, emulate);
  return emulate;
}
