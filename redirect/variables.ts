/** Finds the environment variables that name a Valkey or Redis: `REDIS_URL`, `CELERY_BROKER_URL`, `CACHE_REDIS_HOST` and so on. */
import {
  type Address,
  addressKey,
  DEFAULT_PORT,
  formatAddress,
  hostKey,
  isHttpUrl,
  isIpv6Host,
  isLocalhost,
  readAddress,
} from './address.js';

export type Env = NodeJS.ProcessEnv;

/** Of the usual variables, which a setup adds if they are missing. */
export const PREFIXES = ['REDIS', 'VALKEY'];
export const DEFAULT_ADDRESS: Address = { host: 'localhost', port: DEFAULT_PORT };

/** An entry of `allow` that is not an address. */
export const VARIABLE_NAME = /^[A-Z][A-Z\d]*_[A-Z\d_]*$/;

const NAMES_REDIS = /(^|[^a-z])(redis|valkey)(cloud|togo|host|port|url|[^a-z]|$)/i;
const WEB_PORT = /^(80|443|3000|55\d\d|[89]\d{3})$/;
const HOST_NAME = /^(|.*(?:_|redis|valkey))(host|hostname|addr|address|endpoint|ip|server)$/i;
const PORT_NAME = /^(.*(?:_|redis|valkey))port$/i;
const ADDRESS_NAME =
  /(redis|valkey|ur[li]|dsn|sock(et)?|addr(ess)?|host|node|server|endpoint|sentinel|cluster|connection(_?string)?)(e?s)?$/i;
/** Most variables have neither, and a large project has thousands. */
const MAY_BE_ADDRESS = /:\/|:\d|\.sock/;
const MAY_NAME_ADDRESS = /(host|hostname|addr|address|endpoint|ip|server|port|url)$/i;
const REST_NAME = /(redis_rest|kv_rest_api)_url$/i;
/** Upstash's other products have the same domain. */
const REST_HOST =
  /^(?!qstash[.-])[\w-]+(?<!-vector|-search|-kafka)\.(upstash\.io|kv\.vercel-storage\.com)$/i;

const SCHEME = String.raw`(?<![\w+-])(?:\w{1,16}[+-])?(?:rediss?|valkeys?|sentinel)(?:[+-]\w{1,16})?:\/\/`;
const WHOLE_URL = new RegExp(`^${SCHEME}(?!.*://)`, 'is');
/** A URL among others, or in JSON. It may list several hosts. */
const INNER_URL = new RegExp(
  String.raw`${SCHEME}(?:[^\s/"']*@)?(?:[^\s/?,;"'\\]|,(?![\w+-]*:\/\/))*(?:[/?][^\s,;"'\\]*)?`,
  'gi',
);
/** An element of a list such as `a:7000,b:7000` or `cache:6379,password=secret`. */
const LISTED_ADDRESS =
  /(?<=^|[,;\s])(?:[^\s,;@]{0,256}@)?(?:\[[\da-f:]+\]|[a-z][\w.-]*|\d+(?:\.\d+){3}):\d{2,5}(?:\/\d+)?(?=$|[,;\s])/gi;

/** An address in the environment: a URL in a variable, or a pair of variables for a host and a port. */
export interface NamedAddress {
  /** The variable with the URL or the host. */
  readonly name: string;
  /** Set for a pair, of which one variable may be missing. */
  readonly portName?: string;
  /** Set for a usual variable for a port, without one for its host. */
  readonly hasNoHost?: true;
  /** The URL, `host:port` or path, and where it begins in the value. It may contain a password. */
  readonly url?: string;
  readonly at?: number;
  /** Undefined if the value is invalid. */
  readonly address: Address | undefined;
}

export function isUsualVariable(name: string): boolean {
  return /^(REDIS|VALKEY)_(URL|HOST|PORT)$/.test(name);
}

/** Whether a host serves only the REST API of a hosted Redis. */
export function isRestHost(host: string): boolean {
  return REST_HOST.test(hostKey(host));
}

/** @param isServer - Tells of further addresses that are servers, whatever a variable is called. */
export function addressesIn(given: Env, isServer = (_: Address): boolean => false): NamedAddress[] {
  const env = textsOf(given);
  const found = new Map<string, NamedAddress[]>();
  for (const [name, value = ''] of Object.entries(env)) {
    if (value.trim() === '' || name.startsWith('VALKEY_TS_')) continue;
    if (!MAY_BE_ADDRESS.test(value) && !MAY_NAME_ADDRESS.test(name)) continue;
    const isRedis = (address?: Address): boolean =>
      address !== undefined && (address.port === DEFAULT_PORT || isServer(address));
    const pair = pairAt(env, name, isRedis);
    // Either variable of a pair leads to it.
    found.set(pair?.name ?? name, pair ? [pair] : urlsIn(name, value, isRedis));
  }
  return [...found.values()].flat();
}

/** jest's `process.env`, and the `env` of a child, may have values of any type. */
function textsOf(env: Env): Env {
  return Object.fromEntries(Object.entries(env).map(([name, value]) => [name, value?.toString()]));
}

/** In a name such as `REDIS_X_HOST`, X may be a purpose, or a program that works with Redis. Such a program has the port of a web service. */
function namesRedisAt(name: string, address: Address | undefined): boolean {
  const isOfOther = /(redis|valkey)_+[a-z\d]+_/i.test(name) && WEB_PORT.test(`${address?.port}`);
  return NAMES_REDIS.test(name) && !isOfOther;
}

type IsRedis = (address?: Address) => boolean;

function pairAt(env: Env, given: string, isRedis: IsRedis): NamedAddress | undefined {
  const stem = (HOST_NAME.exec(given) ?? PORT_NAME.exec(given))?.[1];
  if (stem === undefined) return undefined;
  const inCase = (word: string): string => {
    const model = given.slice(stem.length);
    if (!/[a-z]/.test(model)) return stem + word.toUpperCase();
    return stem + (/^[A-Z]/.test(model) ? word : word.toLowerCase());
  };
  const isPort = PORT_NAME.test(given);
  const [name, portName] = [isPort ? inCase('Host') : given, inCase('Port')];
  const [host = '', port] = [env[name]?.trim(), env[portName]?.trim()];
  const address = joinedAddress(host || 'localhost', port);
  const pair = { name, portName, address };
  if (isUsualVariable(name)) return host ? pair : { ...pair, hasNoHost: true };
  // A port alone may be that of any program that works with Redis.
  if (!host) return isRedis(address) && port ? pair : undefined;
  // `REDIS_SERVER` may be a program, and `REDIS_ADDR` a list.
  const isHost =
    /host(name)?$/i.test(name) || (/^[\w.-]+$/.test(host) && (port || host.includes('.')));
  const isNamed = namesRedisAt(name, address) || (port && isRedis(address));
  return address && isHost && isNamed && !/,|:\/\//.test(host) ? pair : undefined;
}

function urlsIn(name: string, value: string, isRedis: IsRedis): NamedAddress[] {
  const named = (url: string, at: number) => ({ name, url, at, address: validAddress(url) });
  const text = value.trim();
  const whole = () => named(text, value.indexOf(text));
  const all = (pattern: RegExp) =>
    [...value.matchAll(pattern)].map((one) => named(one[0], one.index));
  if (WHOLE_URL.test(text) || (isUsualVariable(name) && !/:\/\/.*:\/\//.test(text)))
    return [whole()];
  if (isHttpUrl(text)) {
    const { address } = whole();
    return address && (REST_NAME.test(name) || isRestHost(address.host)) ? [whole()] : [];
  }
  const isNamed = NAMES_REDIS.test(name) && ADDRESS_NAME.test(name);
  if (/^(tcp|tls|unix):\/|^\/[^:]*\.sock(et)?$/.test(text))
    return isNamed || (/:\d/.test(text) && isRedis(validAddress(text))) ? [whole()] : [];
  if (text.includes('://')) return all(INNER_URL);
  if (text.search(LISTED_ADDRESS) !== 0) return [];
  return all(LISTED_ADDRESS).filter(
    ({ address }) => (isNamed && namesRedisAt(name, address)) || isRedis(address),
  );
}

export function pickVariables(env: Env, isWanted: (name: string) => boolean): Env {
  return Object.fromEntries(Object.entries(env).filter(([name]) => isWanted(name)));
}

/** The variables that a client reads together with this one. */
export function namesOf({ name, portName }: NamedAddress): string[] {
  return portName ? [name, portName] : [name];
}

/**
 * Whether `allow` lists a variable or its address.
 *
 * `localhost:*` is meant for the containers that tests start, so it does not lead `REDIS_URL` to a developer's own server.
 */
export function isAllowedVariable(
  { address, name, portName }: NamedAddress,
  allow: readonly string[],
): boolean {
  if (allow.includes(name) || allow.includes(portName ?? name)) return true;
  if (address === undefined) return false;
  const mayMatchHost = !(
    isLocalhost(address) &&
    (isUsualVariable(name) || address.port === DEFAULT_PORT)
  );
  return (
    allow.includes(addressKey(address)) ||
    (mayMatchHost && allow.includes(`${hostKey(address.host)}:*`))
  );
}

export function invalidVariable({ name, portName }: NamedAddress): TypeError {
  return new TypeError(
    portName
      ? `Cannot serve ${name} and ${portName} in tests: they must be a host and a port number`
      : `Cannot serve ${name} in tests: it must be host:port, the path of a socket, or a URL such as redis://host`,
  );
}

export function validAddress(text: string): Address | undefined {
  // The parser would take the start of such a password for a port.
  if (/^(?!http)[\w+-]+:\/\/[^/?@]+[#/][^?]*@/i.test(text)) return undefined;
  try {
    return readAddress(withOneHost(text).replace(/^\w+\+socket:/, 'unix:'));
  } catch {
    return undefined;
  }
}

/** The URL of a cluster or of Sentinels may list several hosts. */
function withOneHost(text: string): string {
  return text.replace(/^([^/]*\/\/(?:[^/]*@)?[^/?,@]*),[^/?@]*(?=[/?]|$)/, '$1');
}

/** The host may include a port. Docker and Kubernetes set `REDIS_PORT` to a URL, such as `tcp://10.0.0.1:6379`. */
function joinedAddress(host: string, port: string | undefined): Address | undefined {
  if (port?.includes('://')) return validAddress(port);
  const address = validAddress(isIpv6Host(host) ? `[${host}]` : host);
  if (address === undefined || !port || address.port === 0) return address;
  return /^\d+$/.test(port)
    ? validAddress(formatAddress({ ...address, port: Number(port) }))
    : undefined;
}
