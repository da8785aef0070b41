/**
 * Keeps what a run adds to the environment from changing a Node process. A variable that is set would beat the program's own
 * `.env` files. And while `NODE_OPTIONS` is set, Node ignores the options in `--env-file` and `node.config.json`.
 */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { orElse } from '../runtime/probes.js';
import { quotedOption } from './node-options.js';
import { type Routes, routedPort } from './routes.js';
import { addressesIn, type Env, isUsualVariable, namesOf, pickVariables } from './variables.js';

/** The part of `NODE_OPTIONS` that stands for a configuration file. The children of the process must not inherit it. */
const CONFIG_OPTIONS = 'VALKEY_TS_CONFIG_OPTIONS';
const CONFIG_FLAG = /^--(?:experimental-(?:default-)?)?config-file(?:=(.*))?$/s;
const ENV_FLAG = /^--env-file(?:-if-exists)?(?:=(.*))?$/s;

/** The variables that `env` has gained, except for one of a pair whose other half was given. */
export function additionsTo(given: Env, env: Env): Env {
  const groups = addressesIn(env, () => true).map(namesOf);
  const needed = groups.filter((names) => names.some((name) => name in given)).flat();
  return pickVariables(env, (name) => !(name in given || needed.includes(name)));
}

/** Call it at the startup of a process. It may start the process again. @param flag - The option that loads the preload. */
export function undoAdditions(
  { added = {}, ports = [], run, variables }: Partial<Routes>,
  flag: string,
): void {
  const { env, execArgv, execPath } = process;
  const options = env.NODE_OPTIONS?.trim() === flag && optionsOfFiles(flag, execArgv, '');
  // The channel to a parent would not survive. Most such parents have added the options themselves.
  if (
    options &&
    (process.platform === 'win32' || !process.execve || process.channel || env.NODE_CHANNEL_FD)
  ) {
    process.emitWarning(
      `valkey-ts: NODE_OPTIONS hides the options in the files of ${execArgv.join(' ')}. Put them into that variable`,
    );
  } else if (options) {
    const { header } = process.report.getReport() as { header: { commandLine: string[] } };
    process.execve?.(execPath, header.commandLine, { ...env, ...options });
  }
  const ofConfig = env[CONFIG_OPTIONS];
  if (ofConfig) env.NODE_OPTIONS = env.NODE_OPTIONS?.replace(` ${ofConfig}`, '') ?? '';
  delete env[CONFIG_OPTIONS];
  const names = Object.keys(added).filter((name) => env[name] === added[name]);
  const ofFiles = names.length > 0 ? variablesOfFiles(execArgv, '') : {};
  for (const name of names) {
    const value = ofFiles[name];
    const [url] = addressesIn({ [name]: value });
    // Under `exec`, a usual variable stays, unless a `.env` file has one, or an `--env-file` has its own URL of a test server.
    const stays =
      run !== undefined &&
      !variables?.hasUsual &&
      isUsualVariable(name) &&
      !(url?.url && url.address && routedPort(ports, url.address));
    if (stays) continue;
    if (value === undefined) delete env[name];
    else env[name] = value;
  }
}

/** The variables with which Node has the options of the files that its arguments name, after `flag`. Undefined without any. */
export function optionsOfFiles(
  flag: string,
  args: readonly string[],
  cwd: string,
): Env | undefined {
  const configs = args.flatMap((arg) => {
    const match = CONFIG_FLAG.exec(arg);
    return match ? (match[1] ?? 'node.config.json') : [];
  });
  // Node itself reports a file that is missing or invalid.
  const ofConfig = configs
    .slice(0, 1)
    .flatMap((path) => orElse([], () => flagsIn(resolve(cwd, path))))
    .join(' ');
  const all = [variablesOfFiles(args, cwd).NODE_OPTIONS, ofConfig].filter(Boolean);
  if (all.length === 0) return undefined;
  return { NODE_OPTIONS: [flag, ...all].join(' '), [CONFIG_OPTIONS]: ofConfig };
}

function flagsIn(path: string): string[] {
  const { nodeOptions = {} } = JSON.parse(readFileSync(path, 'utf8'));
  return Object.entries(nodeOptions).flatMap(([name, given]) =>
    [given]
      .flat()
      .map((value) =>
        typeof value === 'boolean'
          ? `--${value ? '' : 'no-'}${name}`
          : `--${name}=${quotedOption(`${value}`)}`,
      ),
  );
}

/** Later files win. */
function variablesOfFiles(args: readonly string[], cwd: string): Env {
  const files = args.map((arg, i) => {
    const match = ENV_FLAG.exec(arg);
    const read = (path = '') => parseEnv(readFileSync(resolve(cwd, path), 'utf8'));
    return match && orElse({}, () => read(match[1] ?? args[i + 1]));
  });
  return Object.assign({}, ...files);
}
