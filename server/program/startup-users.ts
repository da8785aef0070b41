/** Loads the users at the start: those of the configuration file, or those of the ACL file. */
import type { DeclaredUsers } from '../acl/declared-users.js';
import { DEFAULT_USER } from '../acl/user.js';
import { overriddenPassword } from '../acl/users.js';
import type { Server } from '../server.js';

/** Returns false when the server must not start; the log then has the reason. */
export function loadUsers({ accounts, acl, context }: Server, declared: DeclaredUsers): boolean {
  const { log } = context;
  if (acl.file.isSet && !declared.isEmpty) {
    log.warning(
      'Configuring Valkey with users defined in valkey.conf and at the same setting an ACL file path is invalid. This setup is very likely to lead to configuration errors and security holes, please define either an ACL file or declare users directly in your valkey.conf, but not both.',
    );
    return false;
  }
  const made = declared.make(log);
  if (made === null) return false;
  const { roles, users } = made;
  for (const role of roles) acl.users.roles.set(role.name, role);
  for (const user of users) accounts.put(user);
  const user = users.find(({ name }) => name === DEFAULT_USER);
  const { requirepass } = context.config.values;
  const warning = user && overriddenPassword(requirepass, user, 'the configuration file');
  if (warning !== undefined) log.warning(warning);
  if (!acl.file.isSet) return true;
  const contents = acl.file.read();
  if ('errors' in contents) {
    log.warning(`Aborting Valkey startup because of ACL errors: ${contents.errors}`);
    return false;
  }
  accounts.replaceAll(contents);
  return true;
}
