/** The environment variables through which applications find their server: `REDIS_URL`, `VALKEY_HOST` and so on. */
import { URL } from 'node:url';
import type { UrlLogin } from '../clients/state/transport.js';
import {
  type Address,
  DEFAULT_PORT,
  formatAddress,
  isHttpUrl,
  isIpv6Host,
  isLocalhost,
  readAddress,
} from './address.js';

const PREFIXES = ['REDIS', 'VALKEY'];
export const DEFAULT_ADDRESS: Address = { host: 'localhost', port: DEFAULT_PORT };

/** An address in the environment: a `_URL` variable, or a pair of `_HOST` and `_PORT`. */
export interface NamedAddress {
  readonly prefix: string;
  /** The variable or variables, for messages. Their values may contain a password. */
  readonly name: string;
  /** The value of a `_URL` variable. */
  readonly url?: string;
  /** Undefined if the value is invalid. */
  readonly address: Address | undefined;
  /** The credentials in the URL, and those in the `_USERNAME` and `_PASSWORD` variables. */
  readonly logins: readonly UrlLogin[];
}

export function isAddressVariable(name: string): boolean {
  return /^(REDIS|VALKEY)_(URL|HOST|PORT)$/.test(name);
}

export function addressesIn(env: NodeJS.ProcessEnv): NamedAddress[] {
  return PREFIXES.flatMap((prefix) => {
    const [url, host, port] = ['URL', 'HOST', 'PORT'].map((part) =>
      env[`${prefix}_${part}`]?.trim(),
    );
    const logins = separateLogins(env, prefix);
    const found: NamedAddress[] = [];
    if (url) {
      const [name, address] = [`${prefix}_URL`, validAddress(url)];
      found.push({ prefix, name, url, address, logins: [...loginsIn(url), ...logins] });
    }
    if (host || port) {
      const name = `${prefix}_HOST and ${prefix}_PORT`;
      const address = joinedAddress(host || 'localhost', port);
      found.push({ prefix, name, address, logins: [...loginsIn(host ?? ''), ...logins] });
    }
    return found;
  });
}

/** The addresses that are served by default: `localhost:6379`, and those in the environment except for REST URLs. */
export function usualAddresses(env: NodeJS.ProcessEnv): Address[] {
  const named = addressesIn(env).filter(({ url }) => !isHttpUrl(url));
  return [DEFAULT_ADDRESS, ...named.flatMap(({ address }) => address ?? [])];
}

/** All credentials in the environment, for a server that does not require them. */
export function optionalLogins(env: NodeJS.ProcessEnv): UrlLogin[] {
  const logins = [...addressesIn(env).flatMap(({ logins }) => logins), ...separateLogins(env)];
  return logins.map((login) => ({ ...login, isOptional: true }));
}

/** The credentials of `_USERNAME` and `_PASSWORD`. A client may send the password with or without the username. */
export function separateLogins(env: NodeJS.ProcessEnv, only?: string): UrlLogin[] {
  return (only === undefined ? PREFIXES : [only]).flatMap((prefix) => {
    const [user, password = ''] = [env[`${prefix}_USERNAME`], env[`${prefix}_PASSWORD`]];
    const users = [...(user ? [user] : []), ...(password ? ['default'] : [])];
    return users.map((name) => ({ user: name, password, isOptional: true }));
  });
}

export function invalidVariable({ name, url }: NamedAddress): TypeError {
  const advice =
    url === undefined
      ? 'they must be a host and a port number'
      : 'it must be host:port, the path of a socket, or a URL such as redis://host';
  return new TypeError(`Cannot serve ${name} in tests: ${advice}`);
}

/** Changes the variables of `named` to another address. Each keeps its form, login and database, but not TLS. */
export function repoint(
  env: NodeJS.ProcessEnv,
  named: NamedAddress,
  to: Address,
  password = '',
): void {
  if (named.url !== undefined) {
    env[named.name] = named.address ? inFormOf(named.url, to, password) : urlAt(to, '', password);
    return;
  }
  const host = env[`${named.prefix}_HOST`]?.trim() ?? '';
  const port = env[`${named.prefix}_PORT`]?.trim() ?? '';
  setPair(env, named.prefix, to);
  if (named.address && hasPort(host)) env[`${named.prefix}_HOST`] = inFormOf(host, to, password);
  if (port.includes('://')) env[`${named.prefix}_PORT`] = urlAt(to, port);
}

/** Whether the value of a `_HOST` variable is a URL or `host:port`. */
function hasPort(host = ''): boolean {
  return host.includes(':') && !isIpv6Host(host) && !host.endsWith(']');
}

/** How a setup changes the variables. @param hasDefaults - Whether it adds the missing ones although it listens. */
export function pointerFor(listens: boolean, hasDefaults: boolean): typeof pointAll {
  if (!listens) return pointAll;
  return (env, ...rest) => {
    const all = { ...env };
    if (hasDefaults) pointAll(all, ...rest);
    pointExisting(env, ...rest);
    for (const name of Object.keys(all).filter(isAddressVariable)) env[name] ||= all[name];
  };
}

/** As `pointAll`, but adds no variables, and leaves those alone for which `served` returns their own address. */
export function pointExisting(
  ...[env, first, served, password = '']: Parameters<typeof pointAll>
): void {
  for (const named of addressesIn(env)) {
    const to = (named.address && served(named.address)) ?? first;
    if (to === named.address) continue;
    const hostName = `${named.prefix}_HOST`;
    const portName = `${named.prefix}_PORT`;
    const needsHost = env[hostName] !== undefined || !isLocalhost(to);
    // The new host with the default port could be a real server.
    const needsPort =
      env[portName] !== undefined || !(hasPort(env[hostName]) || to.port === DEFAULT_PORT);
    repoint(env, named, to, String(password));
    if (!needsHost) delete env[hostName];
    if (!needsPort) delete env[portName];
  }
}

/**
 * Sets all the variables, so that they lead to `first`.
 *
 * @param served - For the address that a variable had: where the server is that has it; undefined if none does.
 * @param password - For URLs that have no login.
 */
export function pointAll(
  env: NodeJS.ProcessEnv,
  first: Address,
  served: (earlier: Address) => Address | undefined,
  password: unknown = '',
): void {
  const found = addressesIn(env).filter(({ url }) => !isHttpUrl(url));
  const urls = found.filter(({ url }) => url !== undefined);
  const target = (named?: NamedAddress) => (named?.address && served(named.address)) ?? first;
  for (const prefix of PREFIXES) {
    const url = urls.find((one) => one.prefix === prefix) ?? urls[0];
    const pair = found.find((one) => one.prefix === prefix && one.url === undefined);
    if (url?.prefix === prefix) repoint(env, url, target(url), String(password));
    else env[`${prefix}_URL`] = urlAt(target(url ?? pair), url?.url ?? '', String(password));
    if (pair !== undefined) repoint(env, pair, target(pair), String(password));
    else setPair(env, prefix, target(url));
  }
}

function setPair(env: NodeJS.ProcessEnv, prefix: string, { host, port }: Address): void {
  env[`${prefix}_HOST`] = host;
  env[`${prefix}_PORT`] = String(port);
}

/** An application whose variable has no scheme adds one itself, or splits the value at the colon. */
function inFormOf(earlier: string, address: Address, password: string): string {
  if (/^\/|:\//.test(earlier)) return urlAt(address, earlier, password);
  return urlAt(address, earlier).replace(/^\w+:\/\//, '');
}

function urlAt(address: Address, earlier: string, password = ''): string {
  if (address.port === 0) return `unix://${address.host}`;
  const before = isHttpUrl(earlier) ? undefined : parseUrl(earlier);
  const scheme = /^(valkey|tcp)(?=s?:\/)|^(\w+[+-])?sentinel(?=:\/)/i.exec(earlier)?.[0] ?? 'redis';
  const url = new URL(`${scheme}://${formatAddress(address)}`);
  url.username = before?.username ?? '';
  url.password = before?.password || (url.username ? '' : encodeURIComponent(password));
  // Without a name, valkey-cli would log in as a user whose name is empty.
  if (url.password && !before?.password) url.username = 'default';
  const query = [...(before?.searchParams ?? [])].filter(([name]) => !/^(ssl|tls)/i.test(name));
  for (const [name, value] of query) url.searchParams.append(name, value);
  // The path is the database, or the name of a Sentinel's primary.
  if (validAddress(earlier)?.port) url.pathname = before?.pathname ?? '';
  if (url.pathname.length <= 1 && url.searchParams.get('db'))
    url.pathname = `/${url.searchParams.get('db')}`;
  return url.href;
}

function validAddress(text: string): Address | undefined {
  try {
    return readAddress(text);
  } catch {
    return undefined;
  }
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

function parseUrl(text: string): URL | undefined {
  // The URL of a Unix socket has no host, which the parser requires after credentials.
  const url = (text.includes('://') ? text : `redis://${text}`).replace('@/', '@localhost/');
  return URL.canParse(url) ? new URL(url) : undefined;
}

function loginsIn(text: string): UrlLogin[] {
  const url = parseUrl(text);
  if (url === undefined) return [];
  const user = decoded(url.username) || url.searchParams.get('username') || '';
  const password = decoded(url.password) || url.searchParams.get('password') || '';
  // Some clients ignore the login in an address that is not a URL.
  const isOptional = !text.includes('://');
  return user || password ? [{ user: user || 'default', password, isOptional }] : [];
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
