/** Who may read /metrics: whoever could connect, log in and run INFO. */

import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { RequestWriter } from '../../protocol/request-writer.js';
import { DEFAULT_USER, type User } from '../acl/user.js';
import { isLoopback } from '../clients/is-local.js';
import type { Server } from '../server.js';
import { userNamesIn } from '../tls/user-names.js';
import { UNKNOWN_HOST } from './console-routes.js';
import { noteDenial } from './denials.js';
import { type HttpResponse, plain } from './response.js';

const LOG_IN = plain(401, 'A user and password are needed', {
  'WWW-Authenticate': 'Basic realm="valkey-ts", charset="UTF-8"',
});

/**
 * Returns the refusal, or null. Wrong passwords and missing rights go to ACL LOG.
 *
 * @param isKnownHost - See origins.ts. Under any other name it takes a secret, which a stranger's page does not have.
 */
export function refuseScraper(
  server: Server,
  { headers, socket }: IncomingMessage,
  isKnownHost: boolean,
): HttpResponse | null {
  const { acl, authentication, commands, context } = server;
  const isProtected = context.config.values.protectedMode && authentication.needsNoPassword;
  if (isProtected && !isLoopback(socket.remoteAddress ?? '')) {
    return plain(403, 'In protected mode, only this machine may read the metrics: set a password');
  }
  const given = credentialsIn(headers.authorization ?? '');
  const user = given === null ? implicitUser(server, socket) : acl.users.get(given.name);
  if (given !== null && !user?.accepts(given.password)) {
    noteDenial(server, socket, { via: '/metrics', reason: 'auth', username: given.name });
    return LOG_IN;
  }
  if (user === undefined) return LOG_IN;
  const hasSecret = given === null ? user !== acl.users.default : !user.needsNoPassword;
  if (!isKnownHost && !hasSecret) return UNKNOWN_HOST;
  const info = commands.originals.get('info');
  const request = new RequestWriter().write(['info']);
  if (info && acl.permissions.findDenial(user, info, request, 0) === null) return null;
  noteDenial(server, socket, { via: '/metrics', reason: 'command', username: user.name });
  return plain(403, 'This user may not run INFO');
}

/** The byte strings of Basic authentication. */
function credentialsIn(header: string): { name: string; password: string } | null {
  const encoded = /^basic +(\S+)$/i.exec(header)?.[1];
  if (encoded === undefined) return null;
  const [name, ...password] = Buffer.from(encoded, 'base64').toString('latin1').split(':');
  return { name: name || DEFAULT_USER, password: password.join(':') };
}

/** The user that a connection is without AUTH: that of its certificate, or a default user without a password. */
function implicitUser({ acl: { users }, context }: Server, socket: Socket): User | undefined {
  const field = context.config.values.tlsAuthClientsUser;
  const hasNames = field !== 'off' && 'encrypted' in socket;
  const names = hasNames ? userNamesIn((socket as TLSSocket).getPeerCertificate(), field) : [];
  const named = names.map((name) => users.get(name)).find((user) => user?.isOn);
  return named ?? (users.default.isOn && users.default.needsNoPassword ? users.default : undefined);
}
