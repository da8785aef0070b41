/** The users and roles that `user` and `role` lines of the configuration file declare. */

import { TextMap } from '../../protocol/bytes/text-map.js';
import type { LogWriter } from '../log/log.js';
import { hasBlanks, RuleFault } from './invalid-rule.js';
import type { UserSettings } from './rights.js';
import { faultOfRoleName, Role, type Roles } from './role.js';
import { splitIntoRules } from './rules.js';
import { User } from './user.js';
import type { UsersAndRoles } from './users.js';

export class DeclaredUsers {
  private readonly settings: UserSettings;
  private readonly rulesByName = new TextMap<string, readonly string[]>();

  private readonly rulesOfRoles = new TextMap<string, readonly string[]>();

  constructor(settings: UserSettings) {
    this.settings = settings;
  }

  get isEmpty(): boolean {
    return this.rulesByName.size === 0 && this.rulesOfRoles.size === 0;
  }

  /**
   * Adds the user of one line.
   *
   * @param words - What follows `user`: the name and the rules.
   * @returns What is wrong with the line; undefined if it is valid. Unknown commands and roles are found by `make` only.
   */
  add([name = '', ...words]: readonly string[]): string | undefined {
    if (this.rulesByName.has(name)) return faultIn(name, RuleFault.duplicateUser);
    const split = splitIntoRules(words);
    if ('open' in split) return faultIn(split.open, 'Wrong format');
    const faulty = new User(name, this.settings)
      .changeEach(split.rules)
      .find(({ fault }) => fault !== RuleFault.unknownCommand && fault !== RuleFault.unknownRole);
    if (faulty !== undefined) return faultIn(faulty.rule, faulty.fault);
    this.rulesByName.set(name, split.rules);
    return undefined;
  }

  /** As `add`, for a `role` line. */
  addRole([name = '', ...words]: readonly string[]): string | undefined {
    const fault = this.rulesOfRoles.has(name) ? RuleFault.duplicateRole : faultOfRoleName(name);
    if (fault !== undefined) return faultIn(name, fault, 'role');
    const split = splitIntoRules(words);
    if ('open' in split) return faultIn(split.open, 'Wrong format', 'role');
    const faulty = new Role(name, this.settings)
      .changeEach(split.rules)
      .find(({ fault }) => fault !== RuleFault.unknownCommand);
    if (faulty !== undefined) return faultIn(faulty.rule, faulty.fault, 'role');
    this.rulesOfRoles.set(name, split.rules);
    return undefined;
  }

  /** Returns null when a name or rule is not valid; the log then has the reason. */
  make(log: LogWriter): UsersAndRoles | null {
    const roles = this.makeRoles(log);
    const users = roles && this.makeUsers(roles, log);
    if (roles !== null && users !== null) return { roles: [...roles.values()], users };
    log.warning('Critical error while loading ACLs. Exiting.');
    return null;
  }

  private makeRoles(log: LogWriter): Map<string, Role> | null {
    const roles = new TextMap<string, Role>();
    for (const [name, rules] of this.rulesOfRoles) {
      const role = new Role(name, this.settings);
      const [faulty] = role.changeEach(rules);
      roles.set(name, role);
      if (faulty === undefined) continue;
      log.warning(
        `Error loading ACL rule '${faulty.rule}' for the role named '${name}': ${faulty.fault}`,
      );
      return null;
    }
    return roles;
  }

  private makeUsers(roles: Roles, log: LogWriter): readonly User[] | null {
    const users: User[] = [];
    for (const [name, rules] of this.rulesByName) {
      const user = new User(name, this.settings);
      const faulty = user.change(rules, roles);
      if (hasBlanks(name)) log.warning('Spaces not allowed in ACL usernames');
      else if (faulty !== undefined) {
        log.warning(
          `Error loading ACL rule '${faulty.rule}' for the user named '${name}': ${faulty.fault}`,
        );
      } else {
        if (!user.isOn) {
          log.notice(
            `The user '${name}' is disabled (there is no 'on' modifier in the user description). Make sure this is not a configuration error.`,
          );
        }
        users.push(user);
        continue;
      }
      return null;
    }
    return users;
  }
}

function faultIn(word: string, fault: string, kind = 'user'): string {
  return `Error in ${kind} declaration '${word}': ${fault}`;
}
