/** The tokens of `rest-token`, each of which stands for an ACL user. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { User } from '../../acl/user.js';
import type { RestToken } from '../../config/parameters/composite.js';
import type { Server } from '../../server.js';

export interface TokenLogin {
  readonly token: string;
  readonly user: User;
}

export function findToken({ context }: Server, given: string): RestToken | undefined {
  const digest = digestOf(given);
  const tokens = context.config.values.restToken;
  // Unlike `find`, `filter` takes the same time whichever token matches.
  return tokens.filter(({ token }) => timingSafeEqual(digest, digestOf(token)))[0];
}

/** Whether a token would no longer log in as this user. */
export function isWithdrawn(server: Server, { token, user }: TokenLogin): boolean {
  return !user.isOn || findToken(server, token)?.user !== user.name;
}

/** Digests all have the same length, so they can be compared in constant time. UTF-16 encodes any string losslessly. */
function digestOf(token: string): Buffer {
  return createHash('sha256').update(token, 'utf16le').digest();
}
