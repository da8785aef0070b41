/** Makes the engine of an in-process server from its options: at the start, and again at each restart. */

import { mkdirSync } from 'node:fs';
import type { Clock } from '../../datatypes/clock.js';
import type { Command } from '../../datatypes/command/command.js';
import type { Disk } from '../../persistence/disk.js';
import { systemErrorText } from '../../persistence/strerror.js';
import { byteString } from '../../protocol/bytes/bytes.js';
import { check, type Requirement } from '../../protocol/checks.js';
import { traceOf } from '../../protocol/thrown.js';
import { splitIntoRules } from '../acl/rules.js';
import { CommandTable } from '../command-table/table.js';
import { Config, type Settings } from '../config/config.js';
import { productOf } from '../config/parameters/emulate.js';
import { InvalidSetting } from '../config/parameters/parameter.js';
import { PARAMETERS, type ParameterName, parameterNamed } from '../config/parameters/table.js';
import { MODULE_ALIASES } from '../config/redis-settings.js';
import { SystemNetwork } from '../context/network.js';
import type { LogWriter } from '../log/log.js';
import { builtInModule } from '../modules/code.js';
import { unusedSetting } from '../modules/modules.js';
import type { AnyModule, BuiltInModuleName } from '../modules/names.js';
import { Server } from '../server.js';
import { Tls } from '../tls/tls.js';
import type { LocalNetwork } from './network/local-network.js';
import type { NetworkMember } from './network/member.js';
import { ServerNetwork } from './network/server-network.js';
import type { Warnings } from './warnings.js';

export type GivenConfig = Readonly<Record<string, string | number | boolean>>;

type GivenModule = BuiltInModuleName | AnyModule;

export interface EngineOptions {
  readonly clock: Clock;
  readonly network: LocalNetwork;
  readonly commands: readonly Command[];
  readonly config?: GivenConfig | undefined;
  readonly modules?: readonly (BuiltInModuleName | object)[] | undefined;
  readonly emulate?: string | undefined;
  readonly users?: Readonly<Record<string, string>> | undefined;
  /** Whether other servers have the same `dir`, although it is given. @internal */
  readonly sharesDir?: boolean;
  readonly owner?: EngineOwner | undefined;
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** A program that runs in-process servers with the settings of the standalone server: `valkey-ts exec`. */
export interface EngineOwner {
  /** The ports of the nodes and of the Sentinels, in order. Unless the list is empty, the remaining ones get free ports. @internal */
  readonly nodePorts: readonly number[];
  /** @internal */
  readonly sentinelPorts: readonly number[];
  /** These override the option `config`. @internal */
  readonly settings: Settings;
  logFor(config: Config): LogWriter;
  /** Loads the modules and creates the users, before the server starts. The options for those then do not apply. */
  prepare(engine: Server): Promise<void>;
}

/** What the `ValkeyServer` gives each of its engines. */
interface EngineParts {
  readonly member: NetworkMember;
  readonly log: Warnings;
  readonly disk: Disk;
  readonly seed: number | undefined;
  /** Called for SHUTDOWN, and after an error that would end the standalone server. */
  readonly exit: (code: number) => void;
}

/** @throws {TypeError | RangeError} When a parameter, a module or a rule is invalid. */
export function makeEngine(options: EngineOptions, parts: EngineParts): Server {
  const { clock, commands, network } = options;
  const { disk, exit, member, seed } = parts;
  const config = configOf(options.config ?? {}, options.emulate);
  if (options.emulate !== undefined) apply(config, 'emulate', options.emulate);
  if (options.owner !== undefined) config.merge(options.owner.settings);
  if (options.sharesDir || givenValue(options.config, 'dir') === undefined) {
    config.sharedDir = config.values.dir;
  }
  const { log } = parts;
  if (options.owner !== undefined) log.output = options.owner.logFor(config);
  const system = new SystemNetwork(new Tls(config, clock, log), config.values);
  const engine = new Server({
    config,
    clock,
    disk,
    seed,
    log,
    process: { exit, roleChanged() {} },
    network: new ServerNetwork(network, member, system),
    commands: new CommandTable(commands),
  });
  try {
    // The public type leaves out that of a module, which names parts of the engine. Loading checks its contents.
    if (options.owner === undefined) {
      loadModules(engine, (options.modules ?? []) as readonly GivenModule[]);
      makeUsers(engine, options.users ?? {});
    }
  } catch (error) {
    void engine.close();
    throw error;
  }
  member.engine = engine;
  return engine;
}

/** The value that the option `config` gives a parameter, under any of its names. */
export function givenValue(
  config: GivenConfig | undefined,
  name: ParameterName,
): GivenConfig[string] | undefined {
  return Object.entries(config ?? {}).findLast(([given]) => parameterNamed(given) === name)?.[1];
}

/** The TLS and HTTP ports of one of several nodes. They follow those of the first. @internal */
export function portsOfNode(config: GivenConfig, index: number): GivenConfig {
  const ports = (['tls-port', 'http-port'] as const).flatMap((name) => {
    const first = Number(givenValue(config, name));
    return first > 0 ? [[name, first + index]] : [];
  });
  return Object.fromEntries(ports);
}

/** The text of a setting, which the engine holds as a byte string. */
export function textOfSetting(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

function configOf(settings: GivenConfig, emulate: unknown = settings.emulate): Config {
  const config = new Config();
  config.override('save', '');
  for (const [written, value] of Object.entries(settings)) {
    const given = (productOf(emulate) === 'redis' && MODULE_ALIASES.get(written)) || written;
    const name = parameterNamed(given);
    if (name === undefined && !given.includes('.')) throw unknownParameter(given);
    check('start server', name ?? given, { ...A_SETTING, isSecret: isSecret(name) }, value);
    const text = typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value);
    if (name === 'dir' && text !== '') makeDirectory(text);
    if (name !== undefined) apply(config, name, text);
    else config.moduleSettings.set(given.toLowerCase(), [byteString(text)]);
  }
  return config;
}

function makeDirectory(path: string): void {
  try {
    mkdirSync(path, { recursive: true });
  } catch (cause) {
    const message = `Cannot start server: dir: ${systemErrorText(cause)}: value given is ${JSON.stringify(path)}`;
    throw Object.assign(new RangeError(message, { cause }), { code: 'ERR_VALKEY_START' });
  }
}

function unknownParameter(name: string): RangeError {
  const hint = /^(loadmodule|bundle)$|\./.test(name)
    ? '. Modules are loaded by the option `modules`'
    : '';
  return new RangeError(
    `Cannot start server: no parameter is called ${JSON.stringify(name)}${hint}`,
  );
}

function loadModules({ context, modules, sentinel }: Server, given: readonly GivenModule[]): void {
  const settings = context.config.moduleSettings;
  modules.onFault = (name, error) =>
    process.stderr.write(`valkey-ts: module '${name}' failed: ${traceOf(error)}\n`);
  for (const one of new Set(given)) {
    const source =
      typeof one === 'string'
        ? { module: builtInModule(one), path: one }
        : { module: one, path: null };
    modules.load({ ...source, args: [] }, settings);
  }
  if (sentinel === null) modules.loadImplied(settings);
  const unused = unusedSetting(
    settings,
    modules.loaded.map(({ module }) => module),
    context.emulation.name,
  );
  if (unused !== undefined) throw unknownParameter(unused);
}

const A_SETTING: Requirement = {
  what: 'text, a number, true or false',
  fits: (value) => ['string', 'number', 'boolean'].includes(typeof value),
};

function isSecret(name: ParameterName | undefined): boolean {
  return name !== undefined && PARAMETERS.get(name)?.sensitive === true;
}

function apply(config: Config, name: ParameterName, value: string): void {
  try {
    config.override(name, byteString(value));
  } catch (error) {
    if (!(error instanceof InvalidSetting)) throw error;
    const given = isSecret(name) ? '' : `: value given is ${JSON.stringify(value)}`;
    throw new RangeError(`Cannot start server: ${name}: ${error.message}${given}`);
  }
}

export function makeUsers(
  { accounts, acl }: Server,
  users: Readonly<Record<string, string>>,
): void {
  if (acl.file.isSet) {
    const contents = acl.file.read();
    if ('errors' in contents) throw new RangeError(`Cannot start server: ${contents.errors}`);
    accounts.replaceAll(contents);
  }
  for (const [name, rules] of Object.entries(users)) {
    const split = splitIntoRules(byteString(rules).split(' '));
    const faulty =
      'open' in split
        ? { rule: split.open, fault: 'it is never closed' }
        : accounts.set(byteString(name), split.rules);
    if (faulty === undefined) continue;
    throw new RangeError(
      `Cannot start server: the rule '${faulty.rule}' of user ${name} is invalid: ${faulty.fault}`,
    );
  }
}
