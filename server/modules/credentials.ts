/**
 * Lets a module's request to another node run as its caller.
 *
 * Nobody logs in on the cluster bus, so a request proves that its node knows the hash of one of the user's passwords.
 * The proof covers the request and its receiver: whoever reads it can use it for nothing else.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { NOT_A_USER_OF_PEER } from '../../protocol/refusals/acl.js';
import type { Acl } from '../acl/acl.js';
import { DEFAULT_USER, type User } from '../acl/user.js';

export interface Credentials {
  readonly user: string;
  /** The caller is the server itself: `server.call` in a test. Where the bus is not trusted, it is the default user. */
  readonly isServer: boolean;
  readonly proofs: readonly string[];
}

/** How far the bus vouches for the other end: not at all, by a certificate, or because it is in this process. */
export type BusTrust = 'none' | 'tls' | 'process';

/** @param subject - The receiver's ID and the request. */
export function credentialsOf(acl: Acl, user: User | null, subject: string): Credentials {
  const { name = DEFAULT_USER, passwords = [] } = user ?? acl.users.get(DEFAULT_USER) ?? {};
  const proofs = passwords.map((hash) => proofOf(hash, name, subject));
  return { user: name, isServer: user === null, proofs };
}

/** Null for the server itself. @throws {Refusal} When the user could not log in at this node. */
export function userOf(
  acl: Acl,
  credentials: Credentials | undefined,
  subject: string,
  trust: BusTrust,
): User | null {
  if (credentials === undefined) throw NOT_A_USER_OF_PEER;
  if (credentials.isServer && trust === 'process') return null;
  const user = acl.users.get(credentials.user);
  if (user === undefined || !isProven(user, credentials, subject, trust)) throw NOT_A_USER_OF_PEER;
  return user;
}

function isProven(user: User, { proofs }: Credentials, subject: string, trust: BusTrust): boolean {
  if (!user.isOn) return false;
  if (user.needsNoPassword) return true;
  // A user without passwords logs in by a certificate.
  if (user.passwords.length === 0) return trust !== 'none';
  return user.passwords.some((hash) => {
    const wanted = Buffer.from(proofOf(hash, user.name, subject));
    const given = proofs.map((proof) => Buffer.from(proof));
    return given.some((one) => one.length === wanted.length && timingSafeEqual(one, wanted));
  });
}

function proofOf(passwordHash: string, user: string, subject: string): string {
  return createHmac('sha256', passwordHash).update(`${user} `).update(subject).digest('base64');
}
