/** Records in ACL LOG that an HTTP request was refused before it became a client. */
import type { Socket } from 'node:net';
import type { DenialReason } from '../metrics/stats.js';
import { addressText } from '../network/socket-transport.js';
import type { Server } from '../server.js';

export interface HttpDenial {
  /** Stands for the name of the client. */
  readonly via: '/metrics' | 'rest';
  readonly reason: DenialReason;
  readonly username: string;
}

export function noteDenial(
  server: Server,
  socket: Socket,
  { reason, username, via }: HttpDenial,
): void {
  const address = addressText(socket.remoteAddress, socket.remotePort);
  server.context.stats.countDenial(reason);
  server.acl.log.add({
    reason,
    username,
    context: 'toplevel',
    object: Buffer.from(reason === 'auth' ? 'AUTH' : 'info'),
    clientInfo: Buffer.from(`addr=${address} name=${via}`),
  });
}
