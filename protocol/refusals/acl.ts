/** Error replies of ACL, and those to users who lack a right. */
import { MAX_SHOWN, quoted, type Refusal, refusal } from './refusal.js';

export const NO_DATABASE_PERMISSION = refusal('NOPERM', 'No permissions to access database');
export const NO_KEY_PERMISSION = refusal('NOPERM', 'No permissions to access a key');
export const NO_CHANNEL_PERMISSION = refusal('NOPERM', 'No permissions to access a channel');

export function noCommandPermission(user: string, command: string): Refusal {
  return refusal('NOPERM', commandDenied(user, command));
}

function commandDenied(user: string, command: string): string {
  return `User ${user} has no permissions to run the '${command}' command`;
}

/**
 * The reply of ACL DRYRUN when a right is missing.
 *
 * @param object - The command, key, channel or database that is denied.
 */
export function explainDenial(
  user: string,
  reason: 'command' | 'key' | 'channel' | 'database',
  object: string,
): string {
  if (reason === 'command') return commandDenied(user, object);
  const denied = reason === 'database' ? `database ${object}` : `the '${object}' ${reason}`;
  return `User ${user} has no permissions to access ${denied}`;
}

/** A queued request that its user may no longer run at EXEC. @param reason - Which right is missing. */
export function noLongerPermitted(reason: string): Refusal {
  return refusal(
    'NOPERM',
    `ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${reason}`,
  );
}

export const BAD_USER_NAME = refusal('ERR', "Usernames can't contain spaces or null characters");
export const DEFAULT_USER_STAYS = refusal('ERR', "The 'default' user cannot be removed");

/** A rule of ACL SETUSER or SETROLE that is not valid. @param reason - A text of `server/acl/invalid-rule.ts`. */
export function badAclRule(rule: string, reason: string, subcommand = 'SETUSER'): Refusal {
  return refusal('ERR', `Error in ACL ${subcommand} modifier '${quoted(rule)}': ${reason}`);
}

export function unmatchedParenthesis(rule: string): Refusal {
  return refusal('ERR', `Unmatched parenthesis in acl selector starting at '${quoted(rule)}'.`);
}

export function unknownAclCategory(given: string): Refusal {
  return refusal('ERR', `Unknown category '${quoted(given).slice(0, MAX_SHOWN)}'`);
}

export const BAD_PASSWORD_BITS = refusal(
  'ERR',
  'ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096',
);

export function aclUserNotFound(given: string): Refusal {
  return refusal('ERR', `User '${quoted(given)}' not found`);
}

export function aclCommandNotFound(given: string): Refusal {
  return refusal('ERR', `Command '${quoted(given)}' not found`);
}

export const NO_ACL_FILE = refusal(
  'ERR',
  'This instance is not configured to use an ACL file. You may want to specify users via the ACL SETUSER command and then issue a CONFIG REWRITE (assuming you have a configuration file set) in order to store users in the configuration.',
);
export const ACL_SAVE_FAILED = refusal(
  'ERR',
  'There was an error trying to save the ACLs. Please check the server logs for more information',
);

/** @param errors - All that is wrong in the file. */
export function aclLoadFailed(errors: string): Refusal {
  return refusal('ERR', errors);
}

export const NOT_A_USER_OF_PEER = refusal(
  'NOPERM',
  'Another node of the cluster does not have this user, enabled and with the same password',
);

/** @param reason - A text of `faultOfRoleName`. */
export function badRoleName(reason: string): Refusal {
  return refusal('ERR', reason);
}

export function roleInUse(name: string): Refusal {
  return refusal(
    'ERR',
    `Role '${name}' is assigned to one or more users. Remove it from them first.`,
  );
}
