/** The real sockets of `valkey-ts exec --listen`, and the check whether another process has a local address. */
import { once } from 'node:events';
import net from 'node:net';
import { getSystemErrorName } from 'node:util';
import { systemErrorText } from '../../../persistence/strerror.js';
import { codeOf } from '../../../protocol/thrown.js';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import { bindHandle } from '../../context/listen.js';
import type { ValkeyServer } from '../../index.js';
import { UNAVAILABLE_ADDRESS_CODES } from '../../network/bind-addresses.js';
import { openUnixSocket } from '../../network/open-ports.js';
import { type Address, addressKey, isLocalhost, realPath } from '../../redirect/address.js';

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

function ipsOf(address: Address): string[] {
  return isLocalhost(address) ? [LOOPBACK_ADDRESS, IPV6_LOOPBACK] : [address.host];
}

/** Whether another process listens at a local address. Nothing is sent to it. */
export async function isTaken(address: Address): Promise<boolean> {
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

/** Opens those sockets of a local address that the server does not have yet. @throws {Error} When it cannot. */
export async function listenAt({ engine, tlsPort }: ValkeyServer, address: Address): Promise<void> {
  const { context, listener } = engine;
  const { port } = address;
  try {
    if (port === 0) return await openUnixSocket(context, listener, address.host);
    for (const host of ipsOf(address)) {
      if (listener.tcpSockets.some((one) => one.host === host && one.port === port)) continue;
      await listener.bindSoon({ host, port, isSecure: port === tlsPort }).catch((error) => {
        if (host !== IPV6_LOOPBACK || !UNAVAILABLE_ADDRESS_CODES.includes(codeOf(error)))
          throw error;
      });
    }
  } catch (cause) {
    const reason = codeOf(cause) ? systemErrorText(cause) : (cause as Error).message;
    throw new Error(`cannot listen at ${addressKey(address)}: ${reason}`, { cause });
  }
}
