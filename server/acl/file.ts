/** The ACL file: a line `user NAME RULE ...` for each user, `role NAME RULE ...` for each role, and comment lines. It has no quoting. */
import { basename } from 'node:path';
import { FileFailure, type FileStep } from '../../persistence/durable-file.js';
import { replaceFile } from '../../persistence/replace-file.js';
import {
  aclLineWords,
  contentLines,
  isComment,
  lookalikeIn,
  presentText,
  readTextFile,
  TRAILING_COMMENT,
  trimmed,
} from '../../persistence/text-file.js';
import { TextMap } from '../../protocol/bytes/text-map.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { filePath, inputPath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import { hasBlanks, RuleFault } from './invalid-rule.js';
import type { FaultyRule } from './rights.js';
import { faultOfRoleName, type Role } from './role.js';
import { splitIntoRules } from './rules.js';
import { DEFAULT_USER, type User } from './user.js';
import { keepPassword, type Users, type UsersAndRoles } from './users.js';

/** What an ACL file holds: its users and roles, or all errors in one text. */
export type AclFileContents = UsersAndRoles | { readonly errors: string };

const NOTHING_CHANGED =
  'WARNING: ACL errors detected, no change to the previously active ACL rules was performed';

/** Words for the step in which a file operation failed, for the log. */
const STEPS: Readonly<Record<FileStep, string>> = {
  open: 'Opening temp ACL file',
  write: 'Writing ACL file',
  rename: 'Renaming ACL file',
  directory: 'Syncing ACL directory',
};

/** The file that the setting `aclfile` names. */
export class AclFile {
  private readonly context: ServerContext;
  private readonly users: Users;

  constructor(context: ServerContext, users: Users) {
    this.context = context;
    this.users = users;
  }

  /** Whether there is one. */
  get isSet(): boolean {
    return this.context.config.values.aclfile !== '';
  }

  read(): AclFileContents {
    const { config, disk, log } = this.context;
    const { aclfile, requirepass } = config.values;
    let text: string;
    try {
      text = readTextFile(this.path, disk);
    } catch (error) {
      const reason = systemErrorText(error);
      return { errors: `Error loading ACLs, opening file '${aclfile}': ${reason}` };
    }
    const contents = readAclFile(text, aclfile, this.users, (warning) => log.warning(warning));
    if ('errors' in contents) return contents;
    const given = contents.users.find(({ name }) => name === DEFAULT_USER);
    if (requirepass === '') return contents;
    const user = given ?? this.users.newDefault();
    const warning = keepPassword(requirepass, user, `the ACL file ${aclfile}`);
    if (given === undefined) return { ...contents, users: [...contents.users, user] };
    if (warning !== undefined) log.warning(warning);
    return contents;
  }

  /**
   * Replaces the file by one with the present users and roles, and keeps its mode and comments. Returns whether it worked; else
   * the log has the reason.
   */
  write(): boolean {
    const { disk, log } = this.context;
    try {
      const { above, atEnd } = commentsIn(presentText(disk, this.path));
      const withComments = (line: string) => [...(above.get(subjectOf(line)) ?? []), line];
      const lines = [...this.users.lines.flatMap(withComments), ...atEnd];
      replaceFile(disk, this.savedPath, `${lines.join('\n')}\n`);
      return true;
    } catch (error) {
      const [step, cause] =
        error instanceof FileFailure
          ? [STEPS[error.step], error.cause]
          : ['Reading ACL file', error];
      log.warning(`${step} for ACL SAVE: ${systemErrorText(cause)}`);
      return false;
    }
  }

  private get path(): string {
    const { config, disk } = this.context;
    const isSaved = config.isPrivate && disk.stat(this.savedPath) !== null;
    return isSaved ? this.savedPath : inputPath(config, config.values.aclfile);
  }

  /** A server with a private directory saves a copy there. */
  private get savedPath(): string {
    const { config } = this.context;
    const { aclfile } = config.values;
    return config.isPrivate ? filePath(config.values, basename(aclfile)) : this.path;
  }
}

/** The comment lines above each user and role, by `subjectOf`, and those after the last one. */
function commentsIn(text: string) {
  const above = new TextMap<string, readonly string[]>();
  const pending: string[] = [];
  for (const line of text.split('\n').map(trimmed)) {
    if (isComment(line)) pending.push(line);
    else if (line !== '') above.set(subjectOf(line), pending.splice(0));
  }
  return { above, atEnd: pending };
}

/** The user or role that a line declares, such as `user ada`. */
function subjectOf(line: string): string {
  const [keyword = '', name = ''] = aclLineWords(line);
  return `${keyword.toLowerCase()} ${name}`;
}

/** Describes the likely mistake in a line, for its error. */
function suspicionOf(line: string, words: readonly string[]): string | undefined {
  const rules = words.slice(2);
  if (rules.some((word) => isComment(word) && !/^#[0-9a-f]{16}/i.test(word)))
    return TRAILING_COMMENT;
  if (words.some((word) => /^[>~&]?(["']).*\1$/.test(word))) {
    return 'quotes are read as part of the word, as an ACL file has no quoting';
  }
  return lookalikeIn(line);
}

/**
 * Reads the text of an ACL file. The users in it are not among those of the server yet.
 *
 * @param path - For the error texts.
 * @param warn - Is told of valid lines that may not mean what their author meant.
 */
function readAclFile(
  text: string,
  path: string,
  users: Users,
  warn: (warning: string) => void,
): AclFileContents {
  const found = new TextMap<string, User>();
  const roles = new TextMap<string, Role>();
  const lines = [...contentLines(text)];
  const isRole = (line: { readonly text: string }) => /^role\s+\S/i.test(line.text);
  let errors = '';
  // Roles come first, as a user may name one from a later line.
  for (const line of [...lines.filter(isRole), ...lines.filter((one) => !isRole(one))]) {
    const words = aclLineWords(line.text);
    const [keyword = '', name, ...rules] = words;
    const place = `${path}:${line.number}`;
    let error: string;
    if (isRole(line) && name !== undefined) {
      const role = users.makeRole(name);
      const fault = faultOfRoleName(name);
      if (fault !== undefined) error = `${place}: invalid role name '${name}': ${fault}. `;
      else if (roles.has(name))
        error = `WARNING: Duplicate role '${name}' found on line ${line.number}. `;
      else
        error = applyRules(
          (all) => role.changeEach(all),
          rules,
          `${place}: Error in role '${name}'`,
        );
      roles.set(name, role);
    } else if (keyword.toLowerCase() === 'role') {
      error = `${place}: role line requires a role name. `;
    } else if (keyword.toLowerCase() !== 'user' || name === undefined) {
      error = `${place} should start with user keyword followed by the username. `;
    } else if (hasBlanks(name)) {
      error = `'${place}: username '${name}' contains invalid characters. `;
    } else if (found.has(name)) {
      error = `WARNING: Duplicate user '${name}' found on line ${line.number}. `;
    } else {
      const user = users.make(name);
      found.set(name, user);
      error = applyRules((all) => user.changeEach(all, roles), rules, place);
    }
    const suspicion = suspicionOf(line.text, words);
    if (suspicion !== undefined && error === '') warn(`${place}: ${suspicion}.`);
    else if (suspicion !== undefined) error += `${place}: ${suspicion}. `;
    errors += error;
  }
  if (errors !== '') return { errors: errors + NOTHING_CHANGED };
  return { roles: [...roles.values()], users: [...found.values()] };
}

/** Applies the rules of one line. Returns what is wrong with them. */
function applyRules(
  changeEach: (rules: readonly string[]) => FaultyRule[],
  words: readonly string[],
  place: string,
): string {
  const split = splitIntoRules(words);
  if ('open' in split) return `${place}: Unmatched parenthesis in selector definition.`;
  let errors = '';
  let hasOtherFault = false;
  for (const { rule, fault } of changeEach(split.rules)) {
    // Rules may hold passwords: only those with an unknown command or role are shown.
    if (fault === RuleFault.unknownCommand || fault === RuleFault.unknownRole) {
      errors += `${place}: Error in applying operation '${rule}': ${fault}. `;
    } else if (!hasOtherFault) {
      errors += `${place}: ${fault}. `;
      hasOtherFault = true;
    }
  }
  return errors;
}
