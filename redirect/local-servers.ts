/** Finds out whether another process listens at an address of this machine. Nothing is sent to it, and no port is held. */
import { existsSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { LOOPBACK_ADDRESS } from '../protocol/connection.js';
import { bindHandle } from '../runtime/listen.js';
import { codeOf } from '../runtime/thrown.js';
import { type Address, isLocalhost } from './address.js';

export const IPV6_LOOPBACK = '::1';
export const WILDCARDS = ['0.0.0.0', '::'];

interface BunSockets {
  listen(options: object): { stop(): void };
}

/** Whether the address is a Unix socket, or on the loopback interface. */
export function isLocal(address: Address): boolean {
  return address.port === 0 || isLocalhost(address) || /^127(\.\d+){3}$/.test(address.host);
}

export function ipsOf(address: Address): string[] {
  return isLocalhost(address) ? [LOOPBACK_ADDRESS, IPV6_LOOPBACK] : [address.host];
}

/** The addresses to try for a local one. Outside Linux, a loopback address can be bound beside a wildcard listener. */
export function probesFor(address: Address): Address[] {
  const hosts = [...ipsOf(address), ...(process.platform === 'linux' ? [] : WILDCARDS)];
  return hosts.map((host) => ({ host, port: address.port }));
}

/** For a local address, and a caller that cannot wait. A Unix socket counts if its file exists. */
export function mayBeTaken(address: Address): boolean {
  if (address.port === 0) return existsSync(address.host);
  return probesFor(address).some((one) => isBound(one) ?? true);
}

/** Binds without listening, which other processes do not notice. Undefined if the runtime or the user cannot. */
export function isBound(address: Address): boolean | undefined {
  const code = process.versions.deno ? 'EACCES' : errorOfBinding(address);
  return code === 'EACCES' ? undefined : code === 'EADDRINUSE';
}

function errorOfBinding(address: Address): string {
  const handle = bindHandle(address);
  if (handle === undefined) return errorOfListening(address);
  // libuv postpones EADDRINUSE until the next use of the handle.
  const status = typeof handle === 'number' ? handle : handle.getsockname({});
  if (typeof handle !== 'number') handle.close();
  return status === 0 ? '' : getSystemErrorName(status);
}

/** Bun can only bind by listening. */
function errorOfListening({ host, port }: Address): string {
  const bun: BunSockets | undefined = Reflect.get(globalThis, 'Bun');
  if (bun === undefined) return 'EACCES';
  try {
    bun.listen({ hostname: host, port, exclusive: true, socket: { data() {} } }).stop();
    return '';
  } catch (error) {
    return codeOf(error);
  }
}
