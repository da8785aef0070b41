/** Parses the options of an in-process server into its plan. Only this file and plan-settings.ts read `config`, `emulate`, `modules` and `users`. */

import type { ServerOptions } from '../api/index.js';
import type { Command } from '../datatypes/command/command.js';
import { isHttpUrl } from '../redirect/address.js';
import { addressGuard } from '../redirect/address-guard.js';
import { workerId } from '../redirect/routes.js';
import { checkOptions, type Requirement } from '../runtime/checks.js';
import { SystemRandom } from '../runtime/random.js';
import { COMMANDS } from '../server/commands/index.js';
import { persists } from '../server/config/config.js';
import type { Directives } from '../server/config/file.js';
import type { AnyModule, BuiltInModuleName } from '../server/config/module-names.js';
import { impliesModules } from '../server/config/parameters/emulate.js';
import { builtInModule } from '../server/modules/code.js';
import type { ModuleSource } from '../server/modules/modules.js';
import { importModules } from '../server/modules/startup.js';
import { portsOfNode } from '../server/startup/nodes.js';
import type { StartupPlan } from '../server/startup/plan.js';
import { SERVER_OPTIONS } from './options.js';
import { type PlannedSettings, planIn, planWith, settingsOf } from './plan-settings.js';
import type { ValkeyServer } from './valkey-server.js';
import type { RestSetup } from './web-ports.js';

export type { StartupPlan };

type PlannedOptions = Pick<ServerOptions, 'config' | 'emulate' | 'modules' | 'replicaOf' | 'users'>;

const A_TOKEN: Requirement = {
  what: 'a string without blanks',
  fits: (value) => typeof value === 'string' && /^\S+$/.test(value),
  type: 'string',
  isSecret: true,
};

/** @throws {TypeError | RangeError} When a parameter is unknown, or its value is invalid. */
export function planOf(
  options: PlannedOptions,
  settings: PlannedSettings = settingsOf(options),
  commands: readonly Command[] = COMMANDS,
): StartupPlan {
  const { users = {} } = options;
  const replicaOf = options.replicaOf as ValkeyServer | undefined;
  // A replica also gets the modules that its primary's `emulate` implies, as it may have another.
  const modules = options.modules?.map(sourceOf) ?? [
    ...(replicaOf?.plan.modules ?? []),
    ...(replicaOf?.engine.context.emulation.profile.modules ?? []).map(sourceOf),
  ];
  return { ...settings, commands, modules, users };
}

/**
 * As `planOf`, for a server that a program asks for. Without `dir`, its files end with it, which only a test can want.
 *
 * @throws {RangeError} When a program asks for persistence and does not say where, or the reverse.
 */
export function checkedPlan(
  action: string,
  options: PlannedOptions,
  commands: readonly Command[],
): StartupPlan {
  const plan = planOf(options, settingsOf(options), commands);
  const isKept = persists(plan.config.values);
  if (!plan.isTemporary && !isKept && !plan.parameters.includes('save')) {
    throw new RangeError(
      `Cannot ${action}: dir alone keeps no data. Add appendonly: true or save points, such as save: '3600 1', to config. To only load its files, add save: ''`,
    );
  }
  const isInTest = addressGuard.outside !== null || workerId(process.env) !== '';
  // Unless `enable-debug-command` counts as set, local clients may crash the server.
  if (!plan.isTemporary && !hasTestRunner())
    return { ...plan, parameters: [...plan.parameters, 'enable-debug-command'] };
  if (isInTest || !plan.isTemporary || !isKept) return plan;
  const name = plan.config.values.appendonly ? 'appendonly' : 'save';
  throw new RangeError(
    `Cannot ${action}: ${name} needs dir. Add it to config, such as dir: '.' for the working directory`,
  );
}

/** As `planOf`, for settings that were read from a configuration file, with its users and the modules that it loads. */
export async function planOfFile(
  options: PlannedOptions,
  settings: PlannedSettings,
  directives: Directives,
): Promise<StartupPlan> {
  const plan = planOf(options, settings);
  const loaded = await importModules(settings.config, directives.loadmodule);
  return { ...plan, directives, modules: [...loaded, ...plan.modules] };
}

/** One node of a primary with replicas. @param directory - 0 for `dir` itself. */
export function planOfNode(plan: StartupPlan, index: number, directory: number): StartupPlan {
  const own = directory === 0 ? plan : planIn(plan, `replica-${directory}`);
  return index === 0
    ? own
    : planWith(own, portsOfNode(plan.config, index, ['tls-port', 'http-port']));
}

/** Loading checks the contents of a module. */
function sourceOf(given: BuiltInModuleName | object): ModuleSource {
  if (typeof given === 'string') return { module: builtInModule(given), path: given, args: [] };
  return { module: given as AnyModule, path: null, args: [] };
}

/**
 * Expands the option `rest` into the settings of its port, the parameters with its token among them, and JSON, which
 * Upstash has. Any page may use the port, as happy-dom's `fetch` acts for one.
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
  if (!parameters.includes('rest-origins')) settings.set('rest-origins', '*');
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

/** The preload alone does not show that, because an application may import the drop-in. */
function hasTestRunner(): boolean {
  const { env } = process;
  const isWorker = workerId(env) !== '' || addressGuard.preset !== null;
  // Bun's runner sets that variable, and mocha that global.
  return isWorker || env.NODE_ENV === 'test' || 'describe' in globalThis;
}
