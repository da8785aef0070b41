/** Loads the users at startup: those of the ACL file or of the configuration file, and those of the option `users`. */
import { byteString } from '../../protocol/bytes/bytes.js';
import { StartupFailure } from '../../runtime/failures.js';
import { DeclaredUsers } from '../acl/declared-users.js';
import { splitIntoRules } from '../acl/rules.js';
import { DEFAULT_USER } from '../acl/user.js';
import { keepPassword, userSettings } from '../acl/users.js';
import type { Directives } from '../config/file.js';
import type { Server } from '../server.js';

interface PlannedUsers {
  readonly directives?: Pick<Directives, 'role' | 'user'>;
  readonly users: Readonly<Record<string, string>>;
}

const FAILED = 'Cannot start server: its users failed to load';
const TWO_SOURCES =
  'Configuring Valkey with users defined in valkey.conf and at the same setting an ACL file path is invalid. This setup is very likely to lead to configuration errors and security holes, please define either an ACL file or declare users directly in your valkey.conf, but not both.';

/** @throws {StartupFailure | RangeError} */
export function loadUsers(server: Server, { directives, users }: PlannedUsers): void {
  const { accounts, acl, commands, context } = server;
  const declared = new DeclaredUsers(userSettings(commands, context.config));
  const [fault] = [
    ...(directives?.role ?? []).map((words) => declared.addRole(words)),
    ...(directives?.user ?? []).map((words) => declared.add(words)),
  ].filter(Boolean);
  if (fault !== undefined) throw new RangeError(`Cannot start server: ${fault}`);
  if (acl.file.isSet) {
    if (!declared.isEmpty) throw new StartupFailure(FAILED, [TWO_SOURCES]);
    const contents = acl.file.read();
    if ('errors' in contents) {
      const message = `Cannot start server: ${contents.errors}`;
      const line = `Aborting Valkey startup because of ACL errors: ${contents.errors}`;
      throw new StartupFailure(message, [line], new RangeError(message));
    }
    accounts.replaceAll(contents);
  }
  for (const [name, rules] of Object.entries(users)) setUser(server, name, rules);
  putDeclared(server, declared);
  server.authentication.hasOwnLogins =
    !server.authentication.needsNoPassword ||
    acl.file.isSet ||
    !declared.isEmpty ||
    Object.keys(users).length > 0;
}

/** As in a file, `default` has only what its rules give it. Without a rule on passwords, `requirepass` stays in force. */
function setUser({ accounts, context }: Server, name: string, rules: string): void {
  const words = byteString(rules).split(' ');
  if (name === DEFAULT_USER) {
    const { requirepass } = context.config.values;
    if (requirepass !== '' && !words.some((word) => /^[>#]/.test(word)))
      words.unshift(`>${requirepass}`);
    words.unshift('reset');
  }
  const split = splitIntoRules(words);
  const faulty =
    'open' in split
      ? { rule: split.open, fault: 'it is never closed' }
      : accounts.set(byteString(name), split.rules);
  if (faulty === undefined) return;
  throw new RangeError(
    `Cannot start server: the rule '${faulty.rule}' of user ${name} is invalid: ${faulty.fault}`,
  );
}

function putDeclared({ accounts, acl, context }: Server, declared: DeclaredUsers): void {
  const { config, log } = context;
  const made = declared.make(log);
  if (made === null) throw new StartupFailure(FAILED, []);
  for (const role of made.roles) acl.users.roles.set(role.name, role);
  const user = made.users.find(({ name }) => name === DEFAULT_USER);
  const warning = user && keepPassword(config.values.requirepass, user, 'the configuration file');
  if (warning !== undefined) log.warning(warning);
  for (const one of made.users) accounts.put(one);
}
