/** Authentication: which clients are logged in, and as whom. */

import { WRONG_PASSWORD } from '../../protocol/refusals/clients.js';
import type { User } from '../acl/user.js';
import { EVERYTHING, type Users } from '../acl/users.js';
import type { Config } from '../config/config.js';
import type { Clients } from './clients.js';
import type { Denials } from './denials.js';
import { type Client, INTERNAL_CLIENT_ID } from './state/client.js';

const NO_BYTES = new Uint8Array(0);

export interface AuthenticationParts {
  readonly clients: Clients;
  readonly acl: { readonly users: Users };
  readonly denials: Pick<Denials, 'note'>;
  readonly accounts: { closeWithdrawn(): undefined };
}

export class Authentication {
  /** Whether any login succeeds while there is no password and no other user, so that a test can use its production URL. */
  acceptsAnyLogin = false;
  /** Set if the server has started with a password or users. It then accepts no other login. */
  hasOwnLogins = false;
  private readonly config: Config;
  private readonly parts: AuthenticationParts;

  constructor(config: Config, parts: AuthenticationParts) {
    this.config = config;
    this.parts = parts;
    parts.clients.whenConnected((client) => this.welcome(client));
    config.onChange('requirepass', () => {
      this.passwordChanged();
      return parts.accounts.closeWithdrawn();
    });
    if (config.values.requirepass !== '') this.passwordChanged();
  }

  /** Whether the default user needs no password: any client may connect and work. */
  get needsNoPassword(): boolean {
    return this.parts.acl.users.default.needsNoPassword;
  }

  /**
   * Logs a client in. Both names and passwords are byte strings.
   *
   * @param command - The name of the command, as the client wrote it, for ACL LOG.
   * @throws {Refusal} WRONG_PASSWORD
   */
  authenticate(client: Client, name: string, password: string, command: Uint8Array): void {
    const { acl, denials } = this.parts;
    const isLenient = this.isLenientTo(client);
    const user = acl.users.get(name) ?? (isLenient ? this.guestNamed(name) : undefined);
    // A user that needs no password must not give a token more permissions.
    if (user?.accepts(password) && !(user.needsNoPassword && client.isRest)) {
      this.logIn(client, user);
      client.transport?.loggedIn?.(name, password);
      return;
    }
    denials.note(client, { reason: 'auth', object: command, username: name });
    throw WRONG_PASSWORD;
  }

  /** Whether any login of this client succeeds now. */
  isLenientTo({ transport }: Client): boolean {
    const isWanted = this.acceptsAnyLogin || transport?.acceptsAnyLogin === true;
    return (
      isWanted && !this.hasOwnLogins && this.admitsAll && this.parts.acl.users.all.length === 1
    );
  }

  private guestNamed(name: string): User {
    const user = this.parts.acl.users.make(name);
    user.change([...EVERYTHING, 'nopass']);
    return user;
  }

  /** Makes a client this user, without a password. */
  logIn({ limits, login }: Client, user: User): void {
    login.user = user;
    login.isAuthenticated = true;
    login.wasAuthenticated = true;
    limits.authenticated = true;
  }

  private welcome(client: Client): void {
    this.reset(client);
    client.login.wasAuthenticated = client.login.isAuthenticated;
  }

  /**
   * Logs in a client with a valid certificate, without a password.
   *
   * @param names - The users that the certificate names. The first that exists and is on is taken.
   * @returns Whether there is one. If not, ACL LOG has the last name.
   */
  logInByCertificate(client: Client, names: readonly string[]): boolean {
    const { acl, denials } = this.parts;
    const user = names.map((name) => acl.users.get(name)).find((found) => found?.isOn);
    if (user !== undefined) this.logIn(client, user);
    else
      denials.note(client, { reason: 'tls-cert', object: NO_BYTES, username: names.at(-1) ?? '' });
    return user !== undefined;
  }

  /** RESET: the client is the default user, and logged in if that needs no password. */
  reset(client: Client): void {
    const { login, limits } = client;
    // The server's own clients have no user.
    if (client.id === INTERNAL_CLIENT_ID) return;
    login.user = this.parts.acl.users.default;
    login.isAuthenticated = this.admitsAll;
    limits.authenticated = login.isAuthenticated;
  }

  /** Authenticated clients stay so. Whether the others need AUTH depends on the default user. */
  defaultUserChanged(): void {
    for (const client of this.parts.clients.values()) {
      client.limits.authenticated = client.login.isAuthenticated || this.admitsAll;
    }
  }

  /** Whether a client may run commands without AUTH. */
  private get admitsAll(): boolean {
    const { isOn, needsNoPassword } = this.parts.acl.users.default;
    return isOn && needsNoPassword;
  }

  /** `requirepass` is the only password of the default user. */
  private passwordChanged(): void {
    const { requirepass } = this.config.values;
    this.parts.acl.users.default.change(
      requirepass === '' ? ['nopass'] : ['resetpass', `>${requirepass}`],
    );
    this.defaultUserChanged();
  }
}
