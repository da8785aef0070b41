/** What the start scripts of Bitnami's images and of Redis Stack add to the arguments of their server. */

import { UNKNOWN } from '../../project/env-syntax.js';
import { imageParts } from '../../project/images.js';
import type { ServiceContainer } from './container.js';
import { plainWords } from './shell.js';

/** A line of configuration. The name is in lower case, and is not an alias. */
export type ConfigLine = readonly [name: string, ...values: string[]];

/** Gives a variable by its name without `REDIS_` or `VALKEY_`. */
type ImageVariable = (name: string) => string | undefined;

const BITNAMI_SERVER = {
  PASSWORD: 'requirepass',
  PORT_NUMBER: 'port',
  PRIMARY_PASSWORD: 'primaryauth',
  AOF_ENABLED: 'appendonly',
  ACLFILE: 'aclfile',
};
const BITNAMI_SENTINEL = {
  SENTINEL_PASSWORD: 'requirepass',
  SENTINEL_PORT_NUMBER: 'port',
  PRIMARY_PASSWORD: 'sentinel auth-pass NAME',
  SENTINEL_DOWN_AFTER_MILLISECONDS: 'sentinel down-after-milliseconds NAME',
  SENTINEL_FAILOVER_TIMEOUT: 'sentinel failover-timeout NAME',
};

/**
 * The configuration and the arguments with which the image's own script starts the server.
 *
 * @param args - Those of the script.
 * @param used - Gets the names of the variables that the script reads.
 */
export function imageSettings(
  container: ServiceContainer,
  args: readonly string[],
  used: Set<string>,
): { lines: ConfigLine[]; args: string[] } {
  const { entered, image, variables } = container;
  const { name } = imageParts(image);
  const variable = variableIn(container, variables, used);
  const included = (...paths: string[]) =>
    paths.flatMap((path): ConfigLine[] =>
      container.read(path) === undefined ? [] : [['include', path]],
    );
  if (name.startsWith('redis-stack'))
    return { lines: included('/redis-stack.conf'), args: plainWords(variable('ARGS')) };
  if (!image.includes('bitnami')) return { lines: [], args: [...args] };
  const directory = name.replace('-cluster', '');
  const base = `/opt/bitnami/${directory}`;
  const file = `${directory.replace(/.*-/, '')}.conf`;
  let lines = included(`${base}/etc/${file}`);
  // The entrypoint writes the variables to that file if the command mentions run.sh, before a script can change them.
  const setUpWith = container.commands.some(([path]) => path?.endsWith('/setup.sh'))
    ? variables
    : entered?.words.join().includes('/run.sh') && entered.variables;
  if (setUpWith) {
    const atSetup = variableIn(container, setUpWith, used);
    const whole = included(`${base}/mounted-etc/${file}`, `/bitnami/${directory}/conf/${file}`);
    const overrides = included(atSetup('OVERRIDES_FILE') ?? `${base}/mounted-etc/overrides.conf`);
    if (lines.length > 0 && whole.length === 0)
      container.service.notes.add(
        `its image edits etc/${file} if that is writable, so check requirepass and port`,
      );
    lines = whole.length > 0 ? whole : [...lines, ...bitnamiLines(name, atSetup), ...overrides];
  }
  // A cluster's run.sh reads two variables itself.
  if (name.endsWith('-cluster')) {
    lines.unshift(['port', variable('PORT_NUMBER') ?? '6379']);
    const password =
      !/^(1|yes|true)$/i.test(`${variables.get('ALLOW_EMPTY_PASSWORD')}`) && variable('PASSWORD');
    if (password) lines.push(['requirepass', password]);
  }
  const flags = name.endsWith('-sentinel') ? [] : plainWords(variable('EXTRA_FLAGS'));
  return { lines, args: [...flags, ...args] };
}

/** Bitnami's scripts prefer the file that a variable with `_FILE` names. */
function variableIn(
  container: ServiceContainer,
  variables: ReadonlyMap<string, string>,
  used: Set<string>,
): ImageVariable {
  const isValkey = imageParts(container.image).name.startsWith('valkey');
  return (name) => {
    const older = name.replace('PRIMARY', 'MASTER');
    const values = (isValkey ? [`VALKEY_${name}`, `VALKEY_${older}`] : [`REDIS_${older}`]).map(
      (one) => {
        const file = container.image.includes('bitnami') && variables.get(`${one}_FILE`);
        used.add(file ? `${one}_FILE` : one);
        return file ? (container.read(file)?.trim() ?? UNKNOWN) : variables.get(one);
      },
    );
    return values.find(Boolean);
  };
}

function bitnamiLines(image: string, variable: ImageVariable): ConfigLine[] {
  const isSentinel = image.endsWith('-sentinel');
  const name = variable('PRIMARY_SET') ?? (image.startsWith('valkey') ? 'myprimary' : 'mymaster');
  const primary = [
    variable('PRIMARY_HOST') ?? image.replace(/-.*/, ''),
    variable('PRIMARY_PORT_NUMBER') ?? '6379',
  ];
  const lines: ConfigLine[] = [];
  if (isSentinel)
    lines.push(['sentinel', 'monitor', name, ...primary, variable('SENTINEL_QUORUM') ?? '2']);
  else if (/^(slave|replica)$/.test(variable('REPLICATION_MODE') ?? ''))
    lines.push(['replicaof', ...primary]);
  for (const [key, start] of Object.entries(isSentinel ? BITNAMI_SENTINEL : BITNAMI_SERVER)) {
    const value = variable(key);
    const [directive = '', ...words] = start.replace('NAME', name).split(' ');
    if (value) lines.push([directive, ...words, value]);
  }
  for (const command of plainWords(variable('DISABLE_COMMANDS')?.replaceAll(',', ' ')))
    lines.push(['rename-command', command, '']);
  return lines;
}
