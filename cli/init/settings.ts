/** Turns the configuration of a node into the options of a server, without what `exec` would reject. */

import type { ServerOptions } from '../../api/index.js';
import { createServer } from '../../in-process/index.js';
import { UNKNOWN } from '../../project/env-syntax.js';
import { asOneWord } from '../../project/value-sources.js';
import { byteString, fromByteString } from '../../protocol/bytes/bytes.js';
import { Config } from '../../server/config/config.js';
import { parameterWords } from '../../server/config/file.js';
import { type BuiltInModuleName, builtInNamed } from '../../server/config/module-names.js';
import { InvalidSetting } from '../../server/config/parameters/parameter.js';
import {
  PARAMETERS,
  type ParameterName,
  parameterNamed,
} from '../../server/config/parameters/table.js';
import { OF_REDIS, translated } from '../../server/config/redis-settings.js';
import type { ComposeNode } from './nodes.js';

export interface NodeSettings {
  readonly modules: readonly BuiltInModuleName[];
  readonly config: Record<string, string>;
  /** The rules of each user. A password may have spaces. */
  readonly users: Record<string, readonly string[]>;
}

/** These become addresses, modules and the topology. */
const STRUCTURE = /^(port|cluster-enabled|replicaof|sentinel|loadmodule)$/;
const CONTAINER_ONLY = [
  /^(dir|dbfilename|append(file|dir)name|cluster-config-file|pidfile)$/,
  /^(bind|protected-mode|unixsocket|tcp-backlog|cluster-port|cluster-preferred-|\w+-announce-)/,
  /^(daemonize|supervised|io-threads|oom-score-|log|syslog-|always-show-logo|(set-)?proc-title)/,
];
const DIRECTIVE = /^(user|role|rename-command|(json|bf|search|timeseries|sketches)\.[a-z-]+)$/;
const INVALID = 'invalid or unsupported settings';

export async function settingsOf(node: ComposeNode): Promise<NodeSettings> {
  const settings: NodeSettings = { modules: modulesOf(node), config: {}, users: {} };
  const { notes } = node.service;
  const omitted = new Map<string, Set<string>>();
  for (const line of node.lines.filter(([name]) => !STRUCTURE.test(name))) {
    const translation = translated(line);
    if (translation !== undefined) notes.add(translation.warning);
    const [name, ...values] = translation?.words ?? line;
    if (name === undefined) continue;
    const reason =
      reasonToOmit(name, values) ??
      ((await add(node, settings, name, values)) ? undefined : INVALID);
    if (reason === undefined) continue;
    omitted.set(reason, (omitted.get(reason) ?? new Set<string>()).add(shownName(name)));
    // Without its line, this user could do everything.
    if (name === 'user' && values[0] === 'default') {
      settings.users.default = ['off'];
      notes.add('the rules of its user default, which is therefore off');
    }
  }
  for (const [reason, names] of omitted) notes.add(`${reason}: ${[...names].join(', ')}`);
  return settings;
}

/** Any other word may be a password that has ended up on a line of its own. */
function shownName(given: string): string {
  // In `--requirepass=secret`, the value is part of the name.
  const name = given.replace(/[^\w.-].*/s, '');
  const isKnown = parameterNamed(name) || OF_REDIS.includes(name) || DIRECTIVE.test(name);
  return isKnown ? name : 'an unknown name';
}

function reasonToOmit(name: string, values: readonly string[]): string | undefined {
  if (CONTAINER_ONLY.some((pattern) => pattern.test(name)))
    return 'settings that concern only the container';
  if (name.startsWith('tls-')) return 'TLS, so it accepts only plain connections';
  if (PARAMETERS.get(name as ParameterName)?.effect === 'none')
    return 'settings that have no effect here';
  return values.some((value) => value.includes(UNKNOWN))
    ? 'values that are known only in the container'
    : undefined;
}

/** @returns Whether the line is valid. */
async function add(
  { image }: ComposeNode,
  { config, modules, users }: NodeSettings,
  name: string,
  values: readonly string[],
): Promise<boolean> {
  const parameter = parameterNamed(name);
  if (parameter !== undefined) return addParameter(config, parameter, values);
  const [first = '', ...rest] = values;
  let added: ServerOptions;
  if (name === 'user') added = { users: { [first]: rest.map(asOneWord).join(' ') } };
  else if (name.includes('.')) added = { config: { [name]: values.join(' ') } };
  else if (name === 'rename-command' && rest[0] === '') {
    added = {
      config: {
        'disabled-commands': `${config['disabled-commands'] ?? ''} ${first.toLowerCase()}`.trim(),
      },
    };
  } else return false;
  // Only a server knows its commands, and the parameters of its modules.
  const server = await createServer({
    ...added,
    emulate: image.emulate,
    modules,
    listen: false,
  }).catch(() => null);
  if (server === null) return false;
  await server.close();
  Object.assign(config, added.config);
  if (name === 'user') users[first] = rest;
  return true;
}

function addParameter(
  config: NodeSettings['config'],
  name: ParameterName,
  values: readonly string[],
): boolean {
  const trial = new Config();
  const { manyWords, since } = trial.parameterOf(name);
  const earlier = config[name] ?? '';
  const words = parameterWords(name, values.map(byteString), () => byteString(earlier));
  if (since === 'valkey-ts' || words === null || (!manyWords && words.length !== 1)) return false;
  const given = fromByteString(words.join(' '));
  // Each line has the limits of some classes only.
  const text = name === 'client-output-buffer-limit' ? `${earlier} ${given}`.trim() : given;
  try {
    trial.override(name, byteString(text));
  } catch (error) {
    if (error instanceof InvalidSetting) return false;
    throw error;
  }
  config[name] = text;
  return true;
}

function modulesOf({ image, lines, service }: ComposeNode): BuiltInModuleName[] {
  const modules = new Set(image.modules);
  for (const [, path = '', ...args] of lines.filter(([name]) => name === 'loadmodule')) {
    const module = builtInNamed(path);
    if (module === undefined) service.notes.add(`the module ${path}`);
    else modules.add(module);
    if (path.includes('redisbloom')) modules.add('sketches');
    if (module && args.length > 0) service.notes.add(`the arguments of the module ${path}`);
  }
  return [...modules];
}
