/** The users and roles of a server, by name. */

import { NameMap } from '../../protocol/bytes/name-map.js';
import type { CommandTable } from '../command-table/table.js';
import type { Config } from '../config/config.js';
import type { UserSettings } from './rights.js';
import { Role } from './role.js';
import { DEFAULT_USER, User } from './user.js';

/** Users with the roles that they may have, as a file declares them. */
export interface UsersAndRoles {
  readonly roles: readonly Role[];
  readonly users: readonly User[];
}

const byName = (a: { name: string }, b: { name: string }) => (a.name < b.name ? -1 : 1);

/** The rules of the user `default` before anything is set: new connections may do everything. */
export const EVERYTHING = ['on', 'nopass', '+@all', '~*', '&*'];

/** What users of a server with these commands and settings have in common. */
export function userSettings(commands: CommandTable, config: Config): UserSettings {
  return { commands, allChannels: () => config.values.aclPubsubDefault === 'allchannels' };
}

/**
 * Gives a new user `default` the password of `requirepass`, if it would otherwise need none.
 *
 * @returns A warning if `source` disagrees with `requirepass`.
 */
export function keepPassword(requirepass: string, user: User, source: string): string | undefined {
  if (requirepass === '' || (!user.needsNoPassword && user.accepts(requirepass))) return undefined;
  if (!user.needsNoPassword || !user.isOn)
    return `WARNING: requirepass is overridden by ${source}: that password is not accepted. Set the password there, in a line 'user default on >password ...'.`;
  user.change([`>${requirepass}`]);
  return `WARNING: ${source} gives the user default no password, but requirepass is set: clients need that password.`;
}

export class Users {
  /** The user of clients that have not logged in. It is never replaced or removed. */
  readonly default: User;
  readonly roles = new NameMap<string, Role>();
  private readonly settings: UserSettings;
  private readonly byName = new NameMap<string, User>();

  constructor(commands: CommandTable, config: Config) {
    this.settings = userSettings(commands, config);
    this.default = this.newDefault();
    this.byName.set(DEFAULT_USER, this.default);
    commands.onAdded = () => {
      for (const one of [...this.roles.values(), ...this.byName.values()]) one.commandsChanged();
    };
  }

  get(name: string): User | undefined {
    return this.byName.get(name);
  }

  /** All users, in the order of their names' bytes. */
  get all(): readonly User[] {
    return [...this.byName.values()].sort(byName);
  }

  get allRoles(): readonly Role[] {
    return [...this.roles.values()].sort(byName);
  }

  /** What all users and roles take of V8's heap. */
  get heapBytes(): number {
    const all = [...this.roles.values(), ...this.byName.values()];
    return all.reduce((sum, one) => sum + one.heapBytes, 0);
  }

  /** The lines of an ACL file that declare all roles and users. */
  get lines(): readonly string[] {
    return [
      ...this.allRoles.map((role) => `role ${role.name} ${role}`),
      ...this.all.map((user) => `user ${user.name} ${user}`),
    ];
  }

  /** The users that have a role. */
  membersOf(role: string): readonly User[] {
    return this.all.filter((user) => user.hasRole(role));
  }

  /** Makes a role that is not among the others yet. */
  makeRole(name: string): Role {
    return new Role(name, this.settings);
  }

  /** Makes a user who is not among the others yet. */
  make(name: string): User {
    return new User(name, this.settings);
  }

  /** Makes a user `default` as it is before anything is set. */
  newDefault(): User {
    const user = this.make(DEFAULT_USER);
    user.change(EVERYTHING);
    return user;
  }

  add(user: User): void {
    this.byName.set(user.name, user);
  }

  remove(name: string): User | undefined {
    const user = this.byName.get(name);
    if (user !== undefined) this.byName.delete(name);
    return user;
  }
}
