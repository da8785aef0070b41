/** The real sockets of `valkey-ts exec --listen`, and the check whether another process has a local address. */
import { lookup } from 'node:dns';
import { once } from 'node:events';
import net from 'node:net';
import { dirname } from 'node:path';
import { isLocked, takeLock } from '../../persistence/system-lock.js';
import { sharedDirectory, upAt } from '../../project/development.js';
import { projectAt } from '../../project/directories.js';
import { invocationAt, shellWord } from '../../project/invocation.js';
import {
  type Address,
  addressKey,
  distinct,
  formatAddress,
  isIpHost,
  localPorts,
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
import { orElse } from '../../runtime/probes.js';
import { codeOf } from '../../runtime/thrown.js';
import { UNAVAILABLE_ADDRESS_CODES } from '../../server/network/bind-addresses.js';

const PROBE_TIMEOUT_MS = 1000;
const OTHER_PORT =
  '  Choose another port: with --port for the first server, or in the variable or the project file that names this one.';

/** Stands for the directory of an owner that is no `up`. */
const OTHER_RUN = 'exec';

const lockOf = (port: number): string => `exec-${port}`;

/** Lets other runs name this one in their messages, until the process exits. */
export function claimPorts(sockets: readonly Address[]): void {
  for (const port of localPorts(sockets)) {
    const lock = orElse(null, () => takeLock(sharedDirectory(), lockOf(port)));
    if (lock !== null) process.once('exit', lock.release);
  }
}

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
  const [cwd, own] = [process.cwd(), projectAt(process.cwd()).data];
  const ownerAt = (port: number): string | undefined =>
    upAt(port, cwd) ??
    (orElse(false, () => isLocked(sharedDirectory(), lockOf(port))) ? OTHER_RUN : undefined);
  const byOwner = Map.groupBy(found, (one) => (isLocal(one) ? ownerAt(one.port) : undefined));
  const nameOf = (owner: string | undefined): string => {
    if (owner === undefined) return 'another process';
    if (owner === OTHER_RUN) return 'another run of valkey-ts exec';
    return owner === own
      ? "this project's own development server, valkey-ts up,"
      : `the valkey-ts up of ${dirname(owner)}`;
  };
  const causes = [...byOwner]
    .map(([owner, all]) => `${nameOf(owner)} listens at ${all.map(formatAddress).join(', ')}`)
    .join(', and ');
  // No command is suggested for a stranger: a server without persistence, or a container, could lose its data.
  const otherwise = [...byOwner.keys()].map((owner) => {
    if (owner === undefined) return '  Otherwise, stop that process once its data is safe.';
    if (owner === OTHER_RUN) return '  Otherwise, wait until that run has ended.';
    const there = owner === own ? '' : `cd ${shellWord(dirname(owner))} && `;
    return `  Otherwise, stop it, which keeps its data:\n    ${there}${invocationAt(owner === own ? cwd : dirname(owner))} down`;
  });
  if (given === null) throw new Error([`${causes}.`, OTHER_PORT, ...otherwise].join('\n'));
  const end = given.includes('--') ? given.indexOf('--') : given.length;
  const words = given.filter((word, i) => i > end || word !== '--listen');
  // A configuration file must stay the first argument.
  const at = given.includes('--') ? words.indexOf('--') : 0;
  const command = words.toSpliced(at, 0, '--no-listen').map(shellWord);
  throw new Error(
    [
      `${causes}. The command was not started, because it could change that server's data.`,
      '  If all clients run in Node, where exec redirects them, that server can keep running:',
      `    ${invocationAt(cwd)} exec ${command.join(' ')}`,
      '  To make that the default, put this into valkey-ts.config.json:',
      '    { "listen": false }',
      ...otherwise,
    ].join('\n'),
  );
}
