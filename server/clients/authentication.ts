/** Authentication: which clients are logged in, and as whom. */

import { byteString } from '../../protocol/bytes/bytes.js';
import type { UrlLogin } from '../../protocol/connection.js';
import { WRONG_PASSWORD } from '../../protocol/refusals/clients.js';
import { DEFAULT_USER, type User } from '../acl/user.js';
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
  /** The logins that every connection accepts besides those of the users. `valkey-ts exec` sets them. */
  logins: readonly UrlLogin[] = [];
  /** Set if the server has started with a password or users. It then accepts no other login. */
  hasOwnLogins = false;
  /** Called for each failed login. */
  onRejected: (client: Client) => void = () => {};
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
    const known = acl.users.get(name);
    const ofUrl = this.userOfUrl(client, name);
    // A user that needs no password must not give a token more permissions, nor hide a wrong password in a test.
    const isTooLax = known?.needsNoPassword && (client.isRest || ofUrl !== undefined);
    const user = known ?? ofUrl;
    if (user && (ofUrl?.accepts(password) || (known?.accepts(password) && !isTooLax))) {
      this.logIn(client, user);
      client.transport?.loggedIn?.(name, password);
      return;
    }
    denials.note(client, { reason: 'auth', object: command, username: name });
    this.onRejected(client);
    throw WRONG_PASSWORD;
  }

  /** The user that the logins of a test's environment describe; undefined if they have none of this name. */
  userOfUrl({ transport }: Client, name: string, isRequired = false): User | undefined {
    const logins = transport?.logins ?? this.logins;
    const hasPassword = () => this.parts.acl.users.get(name)?.needsNoPassword === false;
    if (logins.length === 0 || this.hasOwnLogins || hasPassword()) return undefined;
    const rules =
      logins === 'any'
        ? ['nopass']
        : logins
            .filter(
              ({ isOptional, user }) => byteString(user) === name && !(isRequired && isOptional),
            )
            .map(({ password }) => (password === '' ? 'nopass' : `>${byteString(password)}`));
    if (rules.length === 0) return undefined;
    const user = this.parts.acl.users.make(name);
    user.change([...EVERYTHING, ...rules]);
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
    login.isAuthenticated = this.admits(client);
    limits.authenticated = login.isAuthenticated;
  }

  /** Authenticated clients stay so. Whether the others need AUTH depends on the default user. */
  defaultUserChanged(): void {
    for (const client of this.parts.clients.values()) {
      client.limits.authenticated = client.login.isAuthenticated || this.admits(client);
    }
  }

  /** Whether a client may run commands without AUTH. */
  private admits(client: Client): boolean {
    const { isOn, needsNoPassword } = this.parts.acl.users.default;
    return (
      isOn &&
      needsNoPassword &&
      this.userOfUrl(client, DEFAULT_USER, true)?.needsNoPassword !== false
    );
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
