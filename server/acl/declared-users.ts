/** The users that `user` lines of the configuration file declare. */
import type { LogWriter } from '../log/log.js';
import { hasBlanks, RuleFault } from './invalid-rule.js';
import { splitIntoRules } from './rules.js';
import { User, type UserSettings } from './user.js';

export class DeclaredUsers {
  private readonly settings: UserSettings;
  private readonly rulesByName = new Map<string, readonly string[]>();

  constructor(settings: UserSettings) {
    this.settings = settings;
  }

  get isEmpty(): boolean {
    return this.rulesByName.size === 0;
  }

  /**
   * Adds the user of one line.
   *
   * @param words - What follows `user`: the name and the rules.
   * @returns What is wrong with the line; undefined if it is valid. Unknown commands are found by `make` only.
   */
  add([name = '', ...words]: readonly string[]): string | undefined {
    if (this.rulesByName.has(name)) return faultIn(name, RuleFault.duplicateUser);
    const split = splitIntoRules(words);
    if ('open' in split) return faultIn(split.open, 'Wrong format');
    const faulty = new User(name, this.settings)
      .changeEach(split.rules)
      .find(({ fault }) => fault !== RuleFault.unknownCommand);
    if (faulty !== undefined) return faultIn(faulty.rule, faulty.fault);
    this.rulesByName.set(name, split.rules);
    return undefined;
  }

  /** Makes the users. Returns null when a name or rule is not valid; the log then has the reason. */
  make(log: LogWriter): readonly User[] | null {
    const users: User[] = [];
    for (const [name, rules] of this.rulesByName) {
      const user = new User(name, this.settings);
      const faulty = user.change(rules);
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
      log.warning('Critical error while loading ACLs. Exiting.');
      return null;
    }
    return users;
  }
}

function faultIn(word: string, fault: string): string {
  return `Error in user declaration '${word}': ${fault}`;
}
