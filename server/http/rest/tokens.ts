/** The tokens of `rest-token`, each of which stands for an ACL user. */
import { timingSafeEqual } from 'node:crypto';
import type { User } from '../../acl/user.js';
import type { RestToken } from '../../config/parameters/composite.js';
import type { Server } from '../../server.js';

export interface TokenLogin {
  readonly token: string;
  readonly user: User;
}

export function findToken({ context }: Server, given: string): RestToken | undefined {
  // UTF-16 encodes any string losslessly.
  const bytes = Buffer.from(given, 'utf16le');
  const tokens = context.config.values.restToken;
  // Unlike `find`, `filter` takes the same time whichever token matches.
  return tokens.filter(({ token }) => isSame(bytes, Buffer.from(token, 'utf16le')))[0];
}

/** Whether a token would no longer log in as this user. */
export function isWithdrawn(server: Server, { token, user }: TokenLogin): boolean {
  return !user.isOn || findToken(server, token)?.user !== user.name;
}

/** Compares all of `given` even if the lengths differ. Comparing digests instead would cost a third of a request's time. */
function isSame(given: Buffer, secret: Buffer): boolean {
  const hasSameLength = given.length === secret.length;
  return timingSafeEqual(given, hasSameLength ? secret : given) && hasSameLength;
}
