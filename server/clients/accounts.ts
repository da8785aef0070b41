/** Changes ACL users and roles, and disconnects clients that have lost their user or a subscribed channel. */

import { allowsChannel } from '../acl/patterns.js';
import type { FaultyRule } from '../acl/rights.js';
import { DEFAULT_USER, type User } from '../acl/user.js';
import type { Users, UsersAndRoles } from '../acl/users.js';
import type { Authentication } from './authentication.js';
import type { Clients } from './clients.js';
import type { Replies } from './replies.js';
import type { Client } from './state/client.js';
import { TOPIC_KINDS } from './state/subscriptions.js';

export interface AccountsParts {
  readonly acl: { readonly users: Users };
  readonly authentication: Pick<Authentication, 'defaultUserChanged'>;
  readonly clients: Clients;
  readonly replies: Pick<Replies, 'closeAfter'>;
}

export class Accounts {
  private readonly parts: AccountsParts;
  private readonly users: Users;

  constructor(parts: AccountsParts) {
    this.parts = parts;
    this.users = parts.acl.users;
  }

  /**
   * Makes or changes a user. Subscribers that lose one of their channels are closed.
   *
   * @returns The first rule that is not valid: nothing has changed then.
   */
  set(name: string, rules: readonly string[]): FaultyRule | undefined {
    const known = this.users.get(name);
    const user = known?.copy() ?? this.users.make(name);
    const faulty = user.change(rules, this.users.roles);
    if (faulty !== undefined) return faulty;
    this.put(user);
    return undefined;
  }

  /** As `set`, for a role. The change holds for its users at once. */
  setRole(name: string, rules: readonly string[]): FaultyRule | undefined {
    const { users } = this;
    const role = users.roles.get(name)?.copy() ?? users.makeRole(name);
    const [faulty] = role.changeEach(rules);
    if (faulty !== undefined) return faulty;
    users.roles.set(name, role);
    for (const user of users.membersOf(name)) this.put(user.withChangedRole(role));
    return undefined;
  }

  /** Adds a user, or replaces the one of the same name. */
  put(user: User): void {
    const known = this.users.get(user.name);
    if (known === undefined) this.users.add(user);
    else this.replace(known, user);
    this.parts.authentication.defaultUserChanged();
    if (known !== undefined) this.closeWithdrawn();
  }

  /** Closes the clients of the console and the REST API whose login is no longer valid. The running request gets its answer. */
  closeWithdrawn(): undefined {
    const { clients } = this.parts;
    for (const client of clients.values()) {
      if (client !== clients.serving && client.transport?.isWithdrawn) clients.closeNow(client);
    }
  }

  /** Removes a user and closes its clients. Returns false when there is no such user. */
  remove(name: string): boolean {
    const user = this.users.remove(name);
    if (user === undefined) return false;
    for (const client of this.clientsOf(user)) this.close(client);
    return true;
  }

  /** Replaces all users and roles. Without a user `default` in the list, that one gets all rights and needs no password. */
  replaceAll({ roles, users }: UsersAndRoles): void {
    this.users.roles.clear();
    for (const role of roles) this.users.roles.set(role.name, role);
    const names = new Set(users.map(({ name }) => name));
    for (const { name } of this.users.all) {
      if (names.has(name)) continue;
      if (name === DEFAULT_USER) this.put(this.users.newDefault());
      else this.remove(name);
    }
    for (const user of users) this.put(user);
  }

  private replace(user: User, by: User): void {
    const allowed = by.selectors.some(({ channels }) => channels.allowsAll)
      ? null
      : by.selectors.flatMap(({ channels }) => channels.patterns);
    if (allowed !== null && losesChannels(user, allowed)) {
      for (const client of this.clientsOf(user)) {
        if (!mayKeepSubscriptions(client, allowed)) this.close(client);
      }
    }
    user.become(by);
  }

  private clientsOf(user: User): readonly Client[] {
    return [...this.parts.clients.values()].filter(({ login }) => login.user === user);
  }

  /** The client that is being served gets its reply first. */
  private close(client: Client): void {
    const { clients, replies } = this.parts;
    client.login.user = this.users.default;
    client.login.isAuthenticated = false;
    if (client === clients.serving) replies.closeAfter(client);
    else clients.closeNow(client);
  }
}

/** Whether a user has patterns of channels that are not among these. */
function losesChannels(user: User, allowed: readonly string[]): boolean {
  return user.selectors.some(
    ({ channels }) =>
      channels.allowsAll || channels.patterns.some((pattern) => !allowed.includes(pattern)),
  );
}

function mayKeepSubscriptions({ subscriptions }: Client, allowed: readonly string[]): boolean {
  if (subscriptions === null) return true;
  return TOPIC_KINDS.every((kind) =>
    [...subscriptions[kind].values()].every(({ name }) =>
      allowsChannel(allowed, name, kind === 'pattern'),
    ),
  );
}
