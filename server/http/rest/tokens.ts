/** The tokens of `rest-token`, each of which stands for an ACL user. */
import type { User } from '../../acl/user.js';
import type { RestToken } from '../../config/parameters/composite.js';
import type { Server } from '../../server.js';

export interface TokenLogin {
  readonly token: string;
  readonly user: User;
}

export function findToken({ context }: Server, given: string): RestToken | undefined {
  return context.config.values.restToken.filter(({ token }) => isSame(given, token))[0];
}

/** Whether a token would no longer log in as this user. */
export function isWithdrawn(server: Server, { token, user }: TokenLogin): boolean {
  return !user.isOn || findToken(server, token)?.user !== user.name;
}

/** Takes a time that depends on the length of `given` alone. */
function isSame(given: string, secret: string): boolean {
  let difference = given.length ^ secret.length;
  for (let i = 0; i < given.length; i++)
    difference |= given.charCodeAt(i) ^ secret.charCodeAt(i % secret.length);
  return difference === 0;
}
