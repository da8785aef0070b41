/** The real sockets of `valkey-ts exec --listen`, and the check whether another process has a local address. */
import { lookup } from 'node:dns';
import { once } from 'node:events';
import net from 'node:net';
import { dirname } from 'node:path';
import { developmentDirectory, upAt } from '../../project/development.js';
import {
  type Address,
  addressKey,
  distinct,
  formatAddress,
  isIpHost,
  realPath,
} from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';
import {
  IPV6_LOOPBACK,
  ipsOf,
  isBound,
  isLocal,
  probesFor,
  WILDCARDS,
} from '../../redirect/local-servers.js';
import { SystemClock } from '../../runtime/clock.js';
import { isOwnAddress } from '../../runtime/listen.js';
import { codeOf } from '../../runtime/thrown.js';
import { UNAVAILABLE_ADDRESS_CODES } from '../../server/network/bind-addresses.js';
import { shellQuoted } from './node-wrapper.js';

const PROBE_TIMEOUT_MS = 1000;
const OTHER_PORT =
  '  Choose another port: with --port for the first server, or in the variable or the project file that names this one.';

/** The paths by which clients may know the Unix sockets among these addresses. */
export function socketPaths(addresses: readonly Address[]): string[] {
  return addresses.flatMap(({ host, port }) => (port === 0 ? [host, realPath(host)] : []));
}

/** Whether a failure to listen at one of `ipsOf` only means that the system has no IPv6. */
export function isWithoutIpv6(host: string, error: unknown): boolean {
  return host === IPV6_LOOPBACK && UNAVAILABLE_ADDRESS_CODES.includes(codeOf(error));
}

/** Whether another process of this machine listens at an address. Nothing is sent to it. */
async function isTaken(address: Address): Promise<boolean> {
  const { host, port } = address;
  if (port === 0) return acceptsConnection({ path: host });
  if (isLocal(address)) {
    for (const one of probesFor(address))
      if (isBound(one) ?? (await acceptsConnection(one))) return true;
    return false;
  }
  // A name may lead here too, as through /etc/hosts. That is worth a lookup only if something has the port.
  const anywhere = [...WILDCARDS, ...ipsOf({ host: 'localhost', port })];
  if (!anywhere.some((one) => isBound({ host: one, port }))) return false;
  const ips = isIpHost(host) ? [host] : await ipsOfName(host);
  return ips.filter(isOwnAddress).some((ip) => probesFor({ host: ip, port }).some(isBound));
}

function ipsOfName(host: string): Promise<string[]> {
  return new Promise((resolve) => {
    new SystemClock({ keepsAlive: false }).after(PROBE_TIMEOUT_MS, () => resolve([]));
    lookup(host, { all: true }, (error, found) =>
      resolve(error ? [] : found.map(({ address }) => address)),
    );
  });
}

async function acceptsConnection(target: net.NetConnectOpts): Promise<boolean> {
  const socket = net.connect(target);
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) });
    return true;
  } catch (error) {
    // A Unix socket of another user, or one with a full backlog.
    return ['EACCES', 'EAGAIN'].includes(codeOf(error));
  } finally {
    socket.destroy();
  }
}

/**
 * @param served - The addresses that the run stands for. A program that is not redirected would reach a server there.
 * @param sockets - Those at which its servers are to listen.
 * @param given - The arguments after `exec`; null for `up`.
 * @throws {Error} When another process has one of them.
 */
export async function checkAddresses(
  served: readonly Address[],
  sockets: readonly Address[],
  given: readonly string[] | null,
): Promise<void> {
  const { outside } = addressGuard;
  const isOfOuterRun = (address: Address): boolean =>
    outside !== null &&
    !outside.routes?.run?.isUp &&
    (outside.isOwn(address) ||
      outside.routes?.listening?.includes(addressKey(address)) === true ||
      (isLocal(address) && outside.routes?.ports.some(({ to }) => to === address.port) === true));
  const addresses = distinct([...sockets, ...served.filter((one) => !isOfOuterRun(one))]);
  const taken = await Promise.all(addresses.map(isTaken));
  const found = addresses.filter((_, i) => taken[i]);
  if (found.length === 0) return;
  const [cwd, own] = [process.cwd(), developmentDirectory(process.cwd())];
  const byOwner = Map.groupBy(found, (one) => (isLocal(one) ? upAt(one.port, cwd) : undefined));
  const nameOf = (directory: string | undefined): string =>
    directory === undefined
      ? 'another process'
      : directory === own
        ? "this project's own development server, valkey-ts up,"
        : `the valkey-ts up of ${dirname(directory)}`;
  const causes = [...byOwner]
    .map(([owner, all]) => `${nameOf(owner)} listens at ${all.map(formatAddress).join(', ')}`)
    .join(', and ');
  // No command is suggested for a stranger: a server without persistence, or a container, could lose its data.
  const remedies = [...byOwner.keys()].map((directory) =>
    directory === undefined
      ? '  Stop that process once its data is safe.'
      : `  Stop it, which keeps its data:\n    ${directory === own ? '' : `cd ${shellQuoted(dirname(directory))} && `}npx valkey-ts down`,
  );
  const otherwise = remedies.map((text) => text.replace('Stop', 'Otherwise, stop'));
  if (given === null) throw new Error([`${causes}.`, OTHER_PORT, ...otherwise].join('\n'));
  const end = given.includes('--') ? given.indexOf('--') : given.length;
  const words = given.filter((word, i) => i > end || word !== '--listen');
  // A configuration file must stay the first argument.
  const at = given.includes('--') ? words.indexOf('--') : 0;
  const command = words
    .toSpliced(at, 0, '--no-listen')
    .map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : shellQuoted(word)));
  throw new Error(
    [
      `${causes}. The command was not started, because it could change that server's data.`,
      '  If all clients run in Node, where exec redirects them, that server can keep running:',
      `    npx valkey-ts exec ${command.join(' ')}`,
      '  To make that the default, put this into valkey-ts.config.json:',
      '    { "listen": false }',
      ...otherwise,
    ].join('\n'),
  );
}
