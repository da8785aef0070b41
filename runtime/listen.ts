/** Binds a TCP port synchronously. */

import net from 'node:net';
import { getSystemErrorName } from 'node:util';
import { loadFfi } from './ffi.js';
import { orElse } from './probes.js';

/** Flag of libuv: an IPv6 socket does not accept IPv4 connections. */
const IPV6_ONLY = 1;

interface BoundHandle {
  readonly fd: number;
  close(): void;
  getsockname(result: object): number;
}

/**
 * A private function of Node that binds a socket synchronously. It returns a handle, or a negative error number.
 * Other runtimes may lack it. The public API reports errors only in a later turn.
 */
interface WithBind {
  _createServerHandle?(
    host: string,
    port: number,
    family: 4 | 6,
    fd: undefined,
    flags: number,
  ): BoundHandle | number;
}

export interface Endpoint {
  /** For listening: an IP address. */
  readonly host: string;
  /** For listening: 0 for any free port. */
  readonly port: number;
}

/**
 * Binds before it returns, in a runtime that can. Otherwise `server` emits `listening` or `error` later.
 *
 * @throws {Error} With the `code` of the system's error.
 */
export function listenAtOnce(server: net.Server, { host, port }: Endpoint, backlog: number): void {
  const handle = bindHandle({ host, port });
  if (typeof handle === 'number') throw systemError(getSystemErrorName(handle));
  if (handle) server.listen(handle, backlog);
  else server.listen({ port, host, backlog, ipv6Only: true, exclusive: true });
}

/** See `Network.listen`. */
export function listenPaused(
  address: Endpoint,
  backlog: number,
  accept: (accepted: net.Socket) => void,
): net.Server {
  const server = net.createServer({ pauseOnConnect: true, noDelay: true });
  server.on('connection', accept);
  // The caller sees whether it listens.
  server.on('error', () => {});
  listenAtOnce(server, address, backlog);
  return server;
}

/** Binds without listening: see `WithBind`. */
export function bindHandle({ host, port }: Endpoint): BoundHandle | number | undefined {
  const family = host.includes(':') ? 6 : 4;
  const flags = family === 6 ? IPV6_ONLY : 0;
  return (net as unknown as WithBind)._createServerHandle?.(host, port, family, undefined, flags);
}

/** Keeps other sockets from a port that refuses connections. @returns A function that frees it. */
export function reservePort(address: Endpoint): () => void {
  const handle = process.versions.deno ? undefined : bindHandle(address);
  if (typeof handle !== 'object') return () => {};
  if (process.platform === 'linux') orElse(undefined, () => forbidReuse(handle.fd));
  return () => handle.close();
}

const [SOL_SOCKET, SO_REUSEADDR] = [1, 2];

/**
 * Node sets SO_REUSEADDR on each socket that it binds, a `net.BoundSocket` too. Linux then lets another program take the port, as
 * long as nobody listens there.
 */
function forbidReuse(descriptor: number): void {
  const ffi = loadFfi();
  if (ffi === undefined) return;
  const { functions, lib } = ffi.dlopen(null, {
    setsockopt: { arguments: ['i32', 'i32', 'i32', 'pointer', 'u32'], return: 'i32' },
  });
  const off = Buffer.alloc(4);
  functions.setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, off, off.length);
  lib.close();
}

/** Whether this machine has an IP address. True if the runtime cannot tell. */
export function isOwnAddress(host: string): boolean {
  const handle = bindHandle({ host, port: 0 });
  if (typeof handle === 'number') return false;
  handle?.close();
  return true;
}

export function systemError(code: string): Error {
  return Object.assign(new Error(`Cannot listen: ${code}`), { code });
}
