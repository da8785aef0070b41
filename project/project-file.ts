/** Reads `valkey-ts.config.json`, which describes the servers of `valkey-ts exec` and `valkey-ts/register`. */

import { dirname, join } from 'node:path';
import type { ClusterOptions, SentinelOptions } from '../api/index.js';
import { readTextFile } from '../persistence/text-file.js';
import {
  type Address,
  addressKey,
  hostKey,
  isHttpUrl,
  localPorts,
  readAddress,
} from '../redirect/address.js';
import { type Env, VARIABLE_NAME, validAddress } from '../redirect/variables.js';
import {
  A_STRING,
  AN_ARRAY,
  AN_OBJECT,
  check,
  isPlainObject,
  oneOf,
  type Requirement,
  TRUE_OR_FALSE,
  wholeNumber,
} from '../runtime/checks.js';
import { orElse } from '../runtime/probes.js';
import { anchorDir } from './data-directory.js';
import { A_CLOCK_NAME, DATA_OPTIONS, TOPOLOGY_OPTIONS } from './data-options.js';
import { mayExist, PROJECT_FILE, projectAt } from './directories.js';
import { interpolate } from './env-syntax.js';
import { resetTextCount } from './small-files.js';
import { SourceReader, type ValuePart } from './value-sources.js';

export interface DescribedSentinel
  extends Pick<SentinelOptions, 'config' | 'downAfterMs' | 'failoverTimeoutMs' | 'quorum'> {
  /** The name of the primary. */
  readonly name: string;
  readonly addresses: readonly Address[];
}

/** One server of the file with its replicas and Sentinels, or one cluster. */
export interface DescribedServer {
  /** Where it is in the file, for errors. */
  readonly origin: string;
  /** What its stored data belongs to. */
  readonly name?: string;
  /** Those of its addresses that name a variable, as the file has them. */
  readonly templates?: readonly string[];
  readonly addresses: readonly Address[];
  /** Set if the file does not list them: see plan.ts. */
  readonly hasUsualAddresses?: true;
  readonly sentinel?: DescribedSentinel;
  readonly options: Omit<ClusterOptions, 'addresses'>;
  readonly isCluster: boolean;
  /** Set if its `dir` does not start at the file. */
  readonly dirWarning?: string | undefined;
}

export interface ProjectFile {
  /** At least one. */
  readonly servers: readonly DescribedServer[];
  /** The addresses that clients may reach, each as `addressKey` returns it, as `host:*`, or as the name of a variable. */
  readonly allow: readonly string[];
  /** Whether `exec` opens real sockets at the local addresses. If false, it also starts beside other servers. */
  readonly listen?: boolean;
  /** Whether `exec` puts `redis-cli` and `redis-server` on `PATH`. */
  readonly programs?: boolean;
}

/** Stands for a file that is missing. */
export const NO_FILE: ProjectFile = {
  servers: [{ origin: '', addresses: [], hasUsualAddresses: true, options: {}, isCluster: false }],
  allow: [],
};

interface FileKeys extends Pick<ProjectFile, 'listen' | 'programs'> {
  readonly defaults?: boolean;
  readonly $schema?: string;
  readonly servers?: unknown[];
  readonly allow?: unknown[];
}

const FILE_KEYS = {
  $schema: A_STRING,
  servers: AN_ARRAY,
  allow: AN_ARRAY,
  listen: TRUE_OR_FALSE,
  programs: TRUE_OR_FALSE,
  // `init` wrote it until 3.0.0.
  defaults: TRUE_OR_FALSE,
};
const SERVER_KEYS = {
  name: {
    what: 'up to 64 letters, digits, dots, hyphens and underscores',
    fits: (value: unknown) => typeof value === 'string' && /^[\w.-]{1,64}$/.test(value),
  },
  addresses: {
    what: 'an address, or an array of at least one',
    fits: (value: unknown) =>
      typeof value === 'string' || (Array.isArray(value) && value.length > 0),
    isSecret: true,
  },
  // `init` wrote it until 1.0.0.
  listenIfFree: TRUE_OR_FALSE,
  ...DATA_OPTIONS,
  modules: {
    what: DATA_OPTIONS.modules.what.replace(/, and .*/, ''),
    fits: (value: unknown) =>
      DATA_OPTIONS.modules.fits(value) && (value as []).every(A_STRING.fits),
  },
  users: {
    ...DATA_OPTIONS.users,
    fits: (value: unknown) =>
      isPlainObject(value) &&
      Object.values(value).every((one) => A_STRING.fits(one) || hasParts(one)),
    isSecret: true,
  },
  clock: A_CLOCK_NAME,
  ...TOPOLOGY_OPTIONS,
  sentinel: AN_OBJECT,
};
const SENTINEL_KEYS = {
  name: {
    what: 'a name without spaces',
    fits: (value: unknown) => typeof value === 'string' && /^\S+$/.test(value),
  },
  addresses: SERVER_KEYS.addresses,
  quorum: wholeNumber(1),
  downAfterMs: wholeNumber(1),
  failoverTimeoutMs: wholeNumber(1),
  config: AN_OBJECT,
};
const A_NAME: Requirement = {
  what: 'a name',
  fits: (value) => typeof value === 'string' && value !== '',
};
const SOURCE_KEYS = {
  env: A_NAME,
  file: A_NAME,
  default: A_STRING,
  directive: A_NAME,
  aclUser: A_STRING,
  match: {
    what: 'a regular expression with a group',
    // With the empty alternative it matches, and the result has an element for each group.
    fits: (value: unknown) =>
      A_NAME.fits(value) && orElse(false, () => new RegExp(`${value}|`).exec('')?.length !== 1),
  },
};
const A_PART: Requirement = {
  what: 'text, or an object with env or file and at most one of directive, aclUser and match',
  fits: (value) =>
    typeof value === 'string' ||
    (isPlainObject(value) &&
      ('env' in value || 'file' in value) &&
      ['directive', 'aclUser', 'match'].filter((key) => key in value).length < 2),
  isSecret: true,
};
const AN_ADDRESS: Requirement = {
  what: 'host, host:port, a redis:// URL or the path of a Unix socket',
  fits(value) {
    try {
      return !isHttpUrl(value) && Boolean(readAddress(value as string));
    } catch {
      return false;
    }
  },
  isSecret: true,
};

/**
 * Reads the file of the project that a directory belongs to; `NO_FILE` if it has none.
 *
 * @param env - The environment and the `.env` files, whose variables a value may name.
 * @param dataNames - The names of data files that the command line sets.
 * @throws {Error} When the file is invalid, or the source of a value is missing. The message names the file and the key.
 */
export function findProjectFile(
  directory: string,
  env: Env,
  dataNames: readonly string[] = [],
): ProjectFile {
  const path = join(projectAt(directory).root, PROJECT_FILE);
  return mayExist(path) ? readProjectFile(path, env, dataNames) : NO_FILE;
}

export function listsAddresses({ servers }: ProjectFile): boolean {
  return servers.some((one) => addressesOf(one).length > 0);
}

/** Whether the file or the environment gives all tests the clock `skip`. */
export function asksToSkip({ servers }: ProjectFile): boolean {
  const clocks = servers.map(({ options }) => options.clock);
  return clocks.includes('skip') || (clocks[0] ?? process.env.VALKEY_TS_CLOCK) === 'skip';
}

/** Including those of its Sentinels. */
export function addressesOf({ addresses, sentinel }: DescribedServer): Address[] {
  return [...addresses, ...(sentinel?.addresses ?? [])];
}

/** There is a Sentinel for each port on localhost. */
export function sentinelCount(addresses: readonly Address[]): number {
  return Math.max(1, localPorts(addresses).length);
}

/** The error for an option that only the engine can check, such as a parameter in `config`. */
export function invalidServer({ origin }: DescribedServer, cause: unknown): Error {
  const reason = (cause as Error).message.replace(
    /^Cannot start (server|a cluster|a Sentinel): /,
    '',
  );
  return new Error(`Cannot use ${origin}: ${reason}`, { cause });
}

function readProjectFile(path: string, env: Env, dataNames: readonly string[]): ProjectFile {
  const action = `use ${path}`;
  const checkKeys = (name: string, value: unknown, rules: Record<string, Requirement>) =>
    checkedKeys(action, name, value, rules);
  const owners = new Map<string, string>();
  const addressAt = (name: string, given: unknown, owner: string) => {
    const text = withVariables(action, name, given, env);
    check(action, name, AN_ADDRESS, text);
    const address = readAddress(text as string);
    const key = addressKey(address);
    if ((owners.get(key) ?? owner) !== owner) {
      throw new RangeError(`Cannot ${action}: ${name} repeats ${key} from ${owners.get(key)}`);
    }
    owners.set(key, owner);
    return address;
  };
  const addressesAt = (owner: string, texts: unknown) =>
    [texts].flat().map((text, i) => addressAt(`${owner}.addresses[${i}]`, text, owner));
  const sources = new SourceReader(dirname(path), env);
  const withValues = (name: string, options: Record<string, unknown>) =>
    resolveSources(action, name, options, sources);
  const sentinelAt = (name: string, value: unknown) => {
    const given = withValues(name, checkKeys(name, value, SENTINEL_KEYS));
    const addresses = addressesAt(name, given.addresses ?? 'localhost:26379');
    check(action, `${name}.name`, SENTINEL_KEYS.name, given.name);
    check(action, `${name}.quorum`, wholeNumber(1, sentinelCount(addresses)), given.quorum ?? 1);
    return { ...given, name: given.name as string, addresses };
  };
  const file: FileKeys = checkKeys('', parseJson(path), FILE_KEYS);
  const servers = (file.servers?.length ? file.servers : [{}]).map((server, i) => {
    const name = `servers[${i}]`;
    const {
      addresses,
      listenIfFree: _,
      name: ownName,
      sentinel,
      ...options
    } = withValues(name, checkKeys(name, server, SERVER_KEYS));
    if (sentinel !== undefined && 'shards' in options)
      throw new RangeError(`Cannot ${action}: ${name} cannot have both shards and sentinel`);
    const templates = [addresses].flat().filter(isTemplate);
    const dirWarning = anchorDir(
      (options.config ?? {}) as Record<string, unknown>,
      path,
      dataNames,
    );
    return {
      ...(dirWarning && { dirWarning }),
      origin: `${path}: ${name}`,
      ...(ownName !== undefined && { name: ownName as string }),
      ...(templates.length > 0 && { templates }),
      addresses: addressesAt(name, addresses ?? []),
      ...(addresses === undefined && { hasUsualAddresses: true as const }),
      ...(sentinel !== undefined && { sentinel: sentinelAt(`${name}.sentinel`, sentinel) }),
      options,
      isCluster: sentinel === undefined && ('shards' in options || 'replicas' in options),
    };
  });
  const allow = (file.allow ?? []).map((text, i) =>
    allowEntry(text, (one) => addressAt(`allow[${i}]`, one, 'allow')),
  );
  checkServers(action, servers);
  const { $schema: _, defaults: __, ...others } = file;
  return { ...others, servers, allow };
}

function checkServers(action: string, servers: readonly DescribedServer[]): void {
  for (const [i, { addresses, name }] of servers.entries()) {
    if (i > 0) check(action, `servers[${i}].addresses`, SERVER_KEYS.addresses, addresses);
    const first = servers.findIndex((one) => one.name === name);
    if (name !== undefined && first < i)
      throw new RangeError(
        `Cannot ${action}: servers[${i}].name repeats ${name} from servers[${first}]`,
      );
  }
}

const isTemplate = (text: unknown): text is string =>
  typeof text === 'string' && text.includes('${');

/** Replaces `${NAME}` and `${NAME:-default}` in an address, as Compose does. */
function withVariables(action: string, place: string, text: unknown, env: Env): unknown {
  if (!isTemplate(text)) return text;
  resetTextCount();
  const reject = (name: string): never => {
    throw new Error(
      `Cannot ${action}: ${place}: the variable ${name} is not set in the environment or in .env`,
    );
  };
  return interpolate(text, (name) => env[name], reject);
}

function checkedKeys(
  action: string,
  name: string,
  value: unknown,
  rules: Record<string, Requirement>,
): Record<string, unknown> {
  check(action, name || 'the file', AN_OBJECT, value);
  for (const [key, given] of Object.entries(value as object)) {
    check(action, name ? `a key of ${name}` : 'a key', oneOf(...Object.keys(rules)), key);
    check(action, name ? `${name}.${key}` : key, rules[key] as Requirement, given);
  }
  return value as Record<string, unknown>;
}

/** Replaces the sources in `config` and `users` with their values. */
function resolveSources(
  action: string,
  owner: string,
  options: Record<string, unknown>,
  sources: SourceReader,
): Record<string, unknown> {
  for (const key of ['config', 'users']) {
    const values = (options[key] ?? {}) as Record<string, unknown>;
    for (const [name, value] of Object.entries(values).filter(([, one]) => hasParts(one))) {
      const place = `${owner}.${key}.${name}`;
      const parts = [value].flat() as ValuePart[];
      for (const part of parts) {
        if (isPlainObject(part)) checkedKeys(action, place, part, SOURCE_KEYS);
        check(action, place, A_PART, part);
      }
      try {
        values[name] = key === 'users' ? sources.rules(parts) : sources.text(parts);
      } catch (error) {
        throw new Error(`Cannot ${action}: ${place}: ${(error as Error).message}`);
      }
    }
  }
  return options;
}

/** Whether a value is a source, or an array with one. */
function hasParts(value: unknown): boolean {
  return [value].flat().some(isPlainObject);
}

/** As in `ProjectFile`. @param read - Checks an address. */
function allowEntry(text: unknown, read: (text: unknown) => Address): string {
  if (typeof text === 'string' && VARIABLE_NAME.test(text)) return text;
  const rest = isHttpUrl(text) && validAddress(text as string);
  const host = /^(.+):\*$/.exec(String(text))?.[1];
  if (host !== undefined) return `${hostKey(read(`${host}:1`).host)}:*`;
  return addressKey(rest || read(text));
}

function parseJson(path: string): unknown {
  try {
    return JSON.parse(Buffer.from(readTextFile(path), 'latin1').toString());
  } catch (error) {
    const { message, name } = error as Error;
    // Some messages quote the text, which may contain a password.
    const reason =
      name === 'SyntaxError'
        ? `it is not valid JSON: ${message.replace(/, (\.\.\.)?".*/s, '')}`
        : message;
    throw new Error(`Cannot use ${path}: ${reason}`);
  }
}
