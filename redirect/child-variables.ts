/** Gives a child process that has no preload the variables that lead it to the test servers. */
import { orElse } from '../runtime/probes.js';
import { additionsTo } from './additions.js';
import { type Address, addressKey, loopbackAt, readAddress } from './address.js';
import { isLocal, mayBeTaken } from './local-servers.js';
import { addUsualVariables, isPathOnly, repoint } from './repoint.js';
import { NO_SERVER_PORT, type Routes, routedPort } from './routes.js';
import { howToAllow, isAllowed } from './routing.js';
import { DEFAULT_ADDRESS, type Env, isAllowedVariable, type NamedAddress } from './variables.js';

/** Changes the variables whose address has a route. @param unrouted - Returns the port for another, if it is to change too. */
export function followRoutes(
  env: Env,
  { listening, ports, rules: { allow } }: Routes,
  unrouted: (named: NamedAddress, address: Address) => number | undefined = () => undefined,
): void {
  repoint(env, {
    isServer: (address) => routedPort(ports, address) !== undefined,
    targetOf(named) {
      const { address } = named;
      if (!address || listening?.includes(addressKey(address)) || allow.includes(named.name))
        return undefined;
      if (isPathOnly(named) && !mayBeTaken(address)) return undefined;
      const port = routedPort(ports, address) ?? unrouted(named, address);
      return port === undefined ? undefined : loopbackAt(port);
    },
  });
}

/** The client as a command of a shell, with its arguments. It reads no address from variables. */
const CLIENT =
  /(?:^|[;&|(]| -c) *(?:\S*\/)?((?:redis|valkey)-(?:cli|benchmark))(?![\w-])([^;&|]*)/g;
const WITHOUT_ADDRESS = / (-[sv]|--cluster|--help|--version)(?= |$)/;

/**
 * Rejects a command whose client would reach a real server at an address that the test server stands for. `exec` has other means:
 * it can replace the client, and does not start beside such a server.
 */
export function checkCommand(commandLine: string, routes: Routes): void {
  if (routes.run !== undefined) return;
  for (const [, client, args = ''] of commandLine.matchAll(CLIENT)) {
    const address = WITHOUT_ADDRESS.test(args) ? undefined : addressOfClient(args);
    if (address === undefined || routes.listening?.includes(addressKey(address))) continue;
    const key = addressKey(address);
    const isServed = key === addressKey(DEFAULT_ADDRESS) || routedPort(routes.ports, address);
    if (!isServed || !isHarmful(address, routes)) continue;
    throw new Error(
      `valkey-ts: ${client} would reach the real server at ${key}. Let its shell expand -u "$REDIS_URL", which leads to the test's server, or ${howToAllow(address)}.`,
    );
  }
}

/** An address that the shell has yet to expand matches no server. */
function addressOfClient(args: string): Address | undefined {
  const option = (name: string): string | undefined =>
    new RegExp(`.* -${name} +['"]?([^\\s'"]+)`).exec(args)?.[1];
  const url = option('u');
  if (url !== undefined) return orElse(undefined, () => readAddress(url));
  return { host: option('h') ?? 'localhost', port: Number(option('p') ?? DEFAULT_ADDRESS.port) };
}

/** A local address without a server may be that of one which the child is to start. */
function isHarmful(address: Address, routes: Routes): boolean {
  return !isAllowed(address, [], routes.rules) && (!isLocal(address) || mayBeTaken(address));
}

/** @returns The variables that it has added, and that a Node process removes again. */
export function secureVariables(env: Env, routes: Routes): Env {
  const given = { ...env };
  const { disputed, values } = routes.variables;
  const isReal = (named: NamedAddress): boolean => isAllowedVariable(named, routes.rules.allow);
  for (const [name, value] of Object.entries(values)) env[name] ??= value;
  followRoutes(env, routes, (named, address) =>
    isReal(named) || !isHarmful(address, routes) ? undefined : NO_SERVER_PORT,
  );
  if (
    !routes.listening?.includes(addressKey(DEFAULT_ADDRESS)) &&
    isHarmful(DEFAULT_ADDRESS, routes)
  ) {
    const port = routedPort(routes.ports, DEFAULT_ADDRESS) ?? routes.ports[0]?.to;
    addUsualVariables(env, loopbackAt(port ?? NO_SERVER_PORT), { isReal, unset: disputed });
  }
  return additionsTo(given, env);
}
