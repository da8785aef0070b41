/** Translates Upstash's proxy, serverless-redis-http, into the REST settings of the servers behind it. */
import { unescape as decodeUrl } from 'node:querystring';
import { UNKNOWN } from '../../project/env-syntax.js';
import { DEFAULT_PORT, hostKey } from '../../redirect/address.js';
import { REST_WORD } from '../../server/config/parameters/composite.js';
import type { ServiceContainer } from './container.js';
import type { ServerEntry } from './entries.js';
import { fixedPort, localAddresses } from './ports.js';
import type { ComposeService } from './service.js';
import type { NodeGroup } from './topology.js';
import { asMap } from './yaml-file.js';

const TOKEN_FILE = '/app/srh-config/tokens.json';
/** The port that projects usually publish. The proxy's own, 80, would need privileges. */
const USUAL_PORT = 8079;
/** The user, host, port and database. Unlike in a valid URL, the password may have any character. */
const CONNECTION = /^(?:\w+:\/\/)?(?:(?:([^:]*):)?.*@)?([^:/?]*):?(\d*)\/?0*(\d*)/s;
const DOCKER_HOST = /^(host\.docker\.internal|172\.17\.0\.1)$/;

export function isRestProxy({ image, service }: ServiceContainer): boolean {
  return /serverless-redis-http[^/]*$/.test(image || (service.buildContext() ?? ''));
}

/** @param published - The addresses on the host that any service has. */
export function addRestProxies(
  proxies: readonly ServiceContainer[],
  networkOf: (proxy: ServiceContainer) => ComposeService,
  entries: ReadonlyMap<NodeGroup, ServerEntry>,
  published: ReadonlySet<string>,
): void {
  const servers = [...entries];
  const isUsed = (port: number) => servers.some(([, one]) => one.config['http-port'] === `${port}`);
  const freePort = (port: number): number =>
    isUsed(port) || published.has(`localhost:${port}`) ? freePort(port + 1) : port;
  const addressesOf = (proxy: ServiceContainer) =>
    localAddresses(networkOf(proxy), Number(proxy.variables.get('SRH_PORT') || 80));
  // A server has one REST port, which should be a published one.
  for (const proxy of proxies.toSorted((a, b) => addressesOf(b).length - addressesOf(a).length)) {
    const { notes } = proxy.service;
    const [wanted, network] = [addressesOf(proxy), networkOf(proxy)];
    for (const [token, connection] of tokensOf(proxy)) {
      const [, user = '', given = '', port, database] = CONNECTION.exec(connection) ?? [];
      const isShared = hostKey(given) === 'localhost' && network !== proxy.service;
      const host = hostKey(isShared ? network.name : given.replace(DOCKER_HOST, 'localhost'));
      const named = servers.find(([, one]) =>
        one.addresses.includes(`${host}:${port || DEFAULT_PORT}`),
      );
      const [group, entry] = named ?? (servers.length === 1 ? servers[0] : undefined) ?? [];
      if (group === undefined || entry === undefined) {
        notes.add(
          'its server is not among the services, so set "http-port" and "rest-token" in "config"',
        );
        continue;
      }
      const { name } = group.nodes[0].service;
      if (named === undefined) notes.add(`its server is assumed to be ${name}`);
      if (database) notes.add('its database, so REST requests use database 0');
      const own = Number(wanted[0]?.split(':')[1]);
      entry.config['http-port'] ??= `${own && !isUsed(own) ? own : freePort(USUAL_PORT)}`;
      const served = `localhost:${entry.config['http-port']}`;
      const reason = own ? 'each server has one REST port' : 'its port is not published';
      if (!own || wanted.some((one) => one !== served))
        notes.add(`use http://${served} for ${name}, as ${reason}`);
      if (
        own &&
        network.ports().some(({ text, written }) => text.includes(`${own}:`) && /\$/.test(written))
      )
        notes.add(fixedPort(entry.config['http-port'], '"http-port" takes no reference'));
      if (entry.shards || entry.replicas)
        notes.add(`the other nodes of ${name} take the ports after ${entry.config['http-port']}`);
      addToken(entry, token, decodeUrl(user) || 'default', notes);
    }
  }
}

function addToken(
  { config, users }: ServerEntry,
  token: string,
  user: string,
  notes: Set<string>,
): void {
  const login = Object.hasOwn(users, user) && REST_WORD.test(user) ? user : 'default';
  if (login !== user) notes.add('its user is unknown, so REST requests use the default user');
  if (!REST_WORD.test(token) || token.includes(UNKNOWN))
    notes.add('a token is missing, unknown or invalid, so set "rest-token" in "config"');
  else if (!restTokensIn(config).includes(token))
    config['rest-token'] = `${config['rest-token'] ?? ''} ${token} ${login}`.trim();
}

/** Without their users. */
function restTokensIn(config: ServerEntry['config']): string[] {
  return config['rest-token']?.split(' ').filter((_, i) => i % 2 === 0) ?? [];
}

/** Each token with its connection string. At least one, whose parts are empty if they cannot be read. */
function tokensOf(proxy: ServiceContainer): [string, string][] {
  const variable = (name: string) => proxy.variables.get(`SRH_${name}`) ?? '';
  const text = variable('MODE') === 'env' ? undefined : proxy.read(TOKEN_FILE);
  if (text === undefined && variable('MODE') !== 'file')
    return [[variable('TOKEN'), variable('CONNECTION_STRING')]];
  try {
    const tokens = Object.entries(asMap(JSON.parse(text ?? '')));
    if (tokens.length > 0)
      return tokens.map(([token, one]) => [token, `${asMap(one).connection_string}`]);
  } catch {
    // The parser's message would quote a token.
  }
  proxy.service.notes.add(`its file ${TOKEN_FILE} is not in the project, or is invalid`);
  return [['', '']];
}
