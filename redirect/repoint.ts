/** Changes the variables that name a server, so that they lead to a test server. */
import {
  type Address,
  DEFAULT_PORT,
  formatAddress,
  isHttpUrl,
  isIpv6Host,
  isLocalhost,
} from './address.js';
import {
  addressesIn,
  type Env,
  isUsualVariable,
  type NamedAddress,
  PREFIXES,
  validAddress,
} from './variables.js';

/** The login, the path and the query. */
const URL_PARTS = /^(?:[\w+-]+:\/\/)?([^/?]*@)?[^/?]*([^?]*)(?:\?(.*))?/s;

export interface Targets {
  /** Where a variable is to lead; undefined to leave it as it is. */
  targetOf(named: NamedAddress): Address | undefined;
  /** See `addressesIn`. */
  isServer?(address: Address): boolean;
  /** For the usual variables, if their URL has no login. */
  readonly password?: (to: Address) => string;
}

/** Each variable keeps its form, login and database, but not TLS. */
export function repoint(env: Env, { isServer, password: passwordAt, targetOf }: Targets): void {
  // A change would move the later URLs of the same variable.
  for (const named of addressesIn(env, isServer).reverse()) {
    const { address, at = 0, name, portName, url = '' } = named;
    const to = targetOf(named);
    if (to === undefined) continue;
    const password = (isUsualVariable(name) && passwordAt?.(to)) || '';
    if (portName !== undefined) {
      repointPair(env, named, portName, to, password);
      continue;
    }
    const value = String(env[name]);
    // A word alone, such as a placeholder, shows no form that a client could rely on.
    const text =
      address && /[:/]/.test(url) ? inFormOf(url, to, password) : urlAt(to, '', password);
    env[name] = (value.slice(0, at) + text + value.slice(at + url.length)).trim();
  }
}

function repointPair(
  env: Env,
  { address, name }: NamedAddress,
  portName: string,
  to: Address,
  password: string,
): void {
  const [host, port] = [name, portName].map((one) => env[one]?.toString().trim());
  if (host !== undefined || !isLocalhost(to))
    env[name] = address && host && hasPort(host) ? inFormOf(host, to, password) : to.host;
  // The new host with the default port could be a real server.
  if (port !== undefined || !(hasPort(env[name]) || to.port === DEFAULT_PORT))
    env[portName] = port?.includes('://') ? urlAt(to, port) : String(to.port);
}

interface UsualRules {
  /** Whether a variable leads to a real server. */
  isReal(named: NamedAddress): boolean;
  /** The names that are left to the program's own loader. */
  readonly unset: readonly string[];
  readonly password?: (to: Address) => string;
}

/** Adds the usual variables that are missing. They lead where the others do, or else to `first`. */
export function addUsualVariables(
  env: Env,
  first: Address,
  { isReal, password, unset }: UsualRules,
): void {
  const add = (name: string, value: string): void => {
    if (!unset.includes(name)) env[name] ||= value;
  };
  const usual = addressesIn(env).filter(
    ({ name, url }) => isUsualVariable(name) && !isHttpUrl(url),
  );
  const urls = usual.filter((one) => one.url !== undefined && !isReal(one));
  for (const prefix of PREFIXES) {
    const url = urls.find(({ name }) => name === `${prefix}_URL`) ?? urls[0];
    const pair = usual.find(({ name }) => name === `${prefix}_HOST`);
    const isPairReal = pair !== undefined && isReal(pair);
    const to = (url ?? (isPairReal ? undefined : pair))?.address ?? first;
    add(`${prefix}_URL`, urlAt(to, url?.url ?? '', password?.(to)));
    if (isPairReal) continue;
    add(`${prefix}_HOST`, (pair?.address ?? to).host);
    add(`${prefix}_PORT`, String((pair?.address ?? to).port));
  }
}

/** Whether a variable is only for the path of a Unix socket, so that its reader could not use a URL. */
export function isPathOnly({ name, url }: NamedAddress): boolean {
  return url?.startsWith('/') === true && !isUsualVariable(name);
}

/** Whether the value of a `_HOST` variable is a URL or `host:port`. */
function hasPort(host = ''): boolean {
  return host.includes(':') && !isIpv6Host(host) && !host.endsWith(']');
}

/** An application whose variable has no scheme adds one itself, or splits the value at the colon. */
function inFormOf(earlier: string, address: Address, password: string): string {
  if (isHttpUrl(earlier)) return `http://${formatAddress(address)}`;
  if (/^\/|:\//.test(earlier)) return urlAt(address, earlier, password);
  return urlAt(address, earlier).replace(/^\w+:\/\//, '');
}

/** The URL `earlier` at another address, without TLS. The rest keeps its spelling. */
export function urlAt(address: Address, earlier: string, password = ''): string {
  if (address.port === 0) return `unix://${address.host}`;
  const [, given, path = '', query] = URL_PARTS.exec(earlier) ?? [];
  // Without a name, valkey-cli would log in as a user whose name is empty.
  const login = given ?? (password && `default:${encodeURIComponent(password)}@`);
  const options = query?.split('&').filter((one) => !/^(ssl|tls)/i.test(one)) ?? [];
  // A path is the database or the name of a Sentinel's primary, unless it is that of a socket.
  const db = /(?:^|&)(?:db|virtual_host)=(\d+)/.exec(query ?? '')?.[1];
  const place = validAddress(earlier)?.port ? path : db ? `/${db}` : '';
  const end = options.length > 0 ? `?${options.join('&')}` : '';
  return `${plainScheme(earlier)}://${login}${formatAddress(address)}${place}${end}`;
}

/** The scheme of a URL, without what stands for TLS or a Unix socket. */
function plainScheme(url: string): string {
  const scheme = /^([a-z][a-z\d+-]*):\//i.exec(url)?.[1]?.toLowerCase() ?? '';
  const plain = scheme.replace(/\+(socket|ssl|tls|unix)$/, '').replace(/(redis|valkey)s\b/, '$1');
  return /redis|valkey|sentinel|^tcp$/.test(plain) ? plain : plain === 'tls' ? 'tcp' : 'redis';
}
