/** Parses the options of an in-process server into its plan. Nothing else reads `config`, `emulate`, `modules` or `users`. */
import type { Command } from '../../datatypes/command/command.js';
import { SystemRandom } from '../../datatypes/random.js';
import { check, checkOptions, type Requirement } from '../../protocol/checks.js';
import { withOwnErrors } from '../../protocol/own-error.js';
import { Config, type Settings } from '../config/config.js';
import { parseSettings, type SettingPairs, settingsFor } from '../config/given-settings.js';
import { impliesModules } from '../config/parameters/emulate.js';
import type { ParameterName } from '../config/parameters/table.js';
import { builtInModule } from '../modules/code.js';
import type { ModuleSource } from '../modules/modules.js';
import type { AnyModule, BuiltInModuleName } from '../modules/names.js';
import { isHttpUrl } from '../redirect/address.js';
import type { StartupPlan } from '../startup/plan.js';
import { SERVER_OPTIONS, type ServerOptions } from './options.js';
import type { RestSetup } from './web-ports.js';

type PlannedOptions = Pick<ServerOptions, 'config' | 'emulate' | 'modules' | 'replicaOf' | 'users'>;

const A_TOKEN: Requirement = {
  what: 'a string without blanks',
  fits: (value) => typeof value === 'string' && /^\S+$/.test(value),
  type: 'string',
  isSecret: true,
};

/**
 * @param overrides - Settings that are parsed already, and take priority: those of a command line.
 * @throws {TypeError | RangeError} When a parameter is unknown, or its value is invalid.
 * @internal
 */
export function planOf(
  options: PlannedOptions,
  commands: readonly Command[],
  overrides: Settings = new Map(),
): StartupPlan {
  const { config: given = {}, replicaOf, users = {} } = options;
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
  // A replica also gets the modules that its primary's `emulate` implies, as it may have another.
  const modules = options.modules?.map(sourceOf) ?? [
    ...(replicaOf?.plan.modules ?? []),
    ...(replicaOf?.engine.context.emulation.profile.modules ?? []).map(sourceOf),
  ];
  return { commands, config, modules, parameters, users };
}

/** The plan of one of several servers that share most settings. @internal */
export function planWith(plan: StartupPlan, settings: SettingPairs): StartupPlan {
  const config = plan.config.copy();
  const added = withOwnErrors(() => parseSettings(config, settings, [], plan.isTemporary));
  return { ...plan, config, parameters: [...plan.parameters, ...added] };
}

function defaultEmulate({ replicaOf }: PlannedOptions): string {
  if (replicaOf !== undefined) return replicaOf.engine.context.config.values.emulate;
  const emulate = process.env.VALKEY_TS_EMULATE || 'valkey';
  check('start server', 'VALKEY_TS_EMULATE', SERVER_OPTIONS.emulate, emulate);
  return emulate;
}

/** The public type leaves out that of a module, which names parts of the engine. Loading checks its contents. */
function sourceOf(given: BuiltInModuleName | object): ModuleSource {
  if (typeof given === 'string') return { module: builtInModule(given), path: given, args: [] };
  return { module: given as AnyModule, path: null, args: [] };
}

/**
 * Expands the option `rest` into the settings of its port, the parameters with its token among them, and JSON, which
 * Upstash has. Any page may use the port, as happy-dom's `fetch` acts for one.
 *
 * @internal
 */
export function withRest(
  plan: StartupPlan,
  { addresses, rest = [addresses].flat().some(isHttpUrl) }: ServerOptions,
): { readonly plan: StartupPlan; readonly rest: RestSetup | undefined } {
  if (!rest) return { plan, rest: undefined };
  const given = rest === true ? {} : rest;
  checkOptions('start server', given, { port: SERVER_OPTIONS.port, token: A_TOKEN });
  const { port = 0, token = new SystemRandom().hex(32) } = given;
  const { config, modules, parameters } = plan;
  const others = config.text('rest-token');
  const settings = new Map([['rest-token', `${token} default ${others}`.trim()]]);
  if (!parameters.some((name) => name === 'http-origins' || name === 'rest-origins'))
    settings.set('rest-origins', '*');
  const hasJson =
    impliesModules(config.values.emulate) ||
    modules.some((one) => 'module' in one && one.module.name === 'json');
  return {
    plan: planWith(
      { ...plan, modules: hasJson ? modules : [...modules, sourceOf('json')] },
      settings,
    ),
    rest: { port, token, takesAnyToken: given.token === undefined && others === '' },
  };
}
