/** Local clients, for settings such as `enable-debug-command local`. */
import type { Client } from './state/client.js';

/** Whether the client has a loopback address, uses a Unix socket, or is inside this process. A page never is: it may come by a proxy. */
export function isLocal({ transport }: Client): boolean {
  if (transport === null || transport.isUnixSocket) return true;
  return !transport.isWebSocket && isLoopback(transport.remoteIp);
}

export function isLoopback(ip: string): boolean {
  return ip.startsWith('127.') || ip === '::1' || ip.startsWith('::ffff:127.');
}
