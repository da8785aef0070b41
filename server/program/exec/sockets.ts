/** The real sockets of `valkey-ts exec --listen`, and the check whether another process has a local address. */
import { once } from 'node:events';
import net from 'node:net';
import { getSystemErrorName } from 'node:util';
import { codeOf } from '../../../protocol/thrown.js';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import { bindHandle } from '../../context/listen.js';
import { UNAVAILABLE_ADDRESS_CODES } from '../../network/bind-addresses.js';
import {
  type Address,
  addressKey,
  distinct,
  formatAddress,
  isLocalhost,
  realPath,
} from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';

const IPV6_LOOPBACK = '::1';
const PROBE_TIMEOUT_MS = 1000;

/** Whether the address is a Unix socket, or on the loopback interface. */
export function isLocal(address: Address): boolean {
  return address.port === 0 || isLocalhost(address) || /^127(\.\d+){3}$/.test(address.host);
}

/** The paths by which clients may know the Unix sockets among these addresses. */
export function socketPaths(addresses: readonly Address[]): string[] {
  return addresses.flatMap(({ host, port }) => (port === 0 ? [host, realPath(host)] : []));
}

export function ipsOf(address: Address): string[] {
  return isLocalhost(address) ? [LOOPBACK_ADDRESS, IPV6_LOOPBACK] : [address.host];
}

/** Whether a failure to listen at one of `ipsOf` only means that the system has no IPv6. */
export function isWithoutIpv6(host: string, error: unknown): boolean {
  return host === IPV6_LOOPBACK && UNAVAILABLE_ADDRESS_CODES.includes(codeOf(error));
}

/** Whether another process listens at a local address. Nothing is sent to it. */
async function isTaken(address: Address): Promise<boolean> {
  const { port } = address;
  if (port === 0) return acceptsConnection({ path: address.host });
  // Other systems allow binding a loopback address beside a wildcard listener.
  const wildcards = process.platform === 'linux' ? [] : ['0.0.0.0', '::'];
  for (const host of [...ipsOf(address), ...wildcards]) {
    if (isBound({ host, port }) ?? (await acceptsConnection({ host, port }))) return true;
  }
  return false;
}

/** Binds without listening, which other processes do not notice. Undefined if the runtime or the user cannot. */
function isBound(address: Address): boolean | undefined {
  const handle = process.versions.deno ? undefined : bindHandle(address);
  if (handle === undefined) return undefined;
  // libuv postpones EADDRINUSE until the next use of the handle.
  const status = typeof handle === 'number' ? handle : handle.getsockname({});
  if (typeof handle !== 'number') handle.close();
  const code = status === 0 ? '' : getSystemErrorName(status);
  return code === 'EACCES' ? undefined : code === 'EADDRINUSE';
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
 * @param served - All addresses that Node processes are redirected from.
 * @param sockets - Those at which the servers are to listen.
 * @returns The other addresses that are taken, by `addressKey`.
 * @throws {Error} When one of `sockets` is taken.
 */
export async function checkAddresses(
  served: readonly Address[],
  sockets: readonly Address[],
  tell: (text: string) => void,
): Promise<string[]> {
  const required = sockets.map(addressKey);
  const taken: string[] = [];
  for (const address of distinct([...served, ...sockets]).filter(isLocal)) {
    const text = formatAddress(address);
    const isOfOuterRun = addressGuard.outside?.portAt(address) === address.port;
    if (!(await isTaken(address))) continue;
    if (required.includes(addressKey(address))) {
      throw new Error(
        `cannot listen at ${text}: another process is using it. Stop that server or container, give the tests another address in valkey-ts.config.json, or use --no-listen if all clients run in Node`,
      );
    }
    taken.push(addressKey(address));
    if (isOfOuterRun) continue;
    tell(
      `another process listens at ${text}. A client that is not redirected, such as one outside Node or in an nx task that sets NODE_OPTIONS, would use its data. Only --listen rules this out: stop that process and add the option`,
    );
  }
  return taken;
}
