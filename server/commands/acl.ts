/** ACL: users and their rights. */

import { createHash } from 'node:crypto';
import { type Command, command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { untilZero } from '../../protocol/bytes/bytes.js';
import {
  ACL_SAVE_FAILED,
  aclCommandNotFound,
  aclLoadFailed,
  aclUserNotFound,
  BAD_PASSWORD_BITS,
  BAD_USER_NAME,
  badAclRule,
  badRoleName,
  DEFAULT_USER_STAYS,
  NO_ACL_FILE,
  roleInUse,
  unknownAclCategory,
  unmatchedParenthesis,
} from '../../protocol/refusals/acl.js';
import { wrongArity, wrongSubcommandArity } from '../../protocol/refusals/common.js';
import { integer, oneOf, text, word } from '../../protocol/spec.js';
import type { Change } from '../../protocol/versions.js';
import { steadyNow } from '../../runtime/clock.js';
import { hasBlanks, RuleFault } from '../acl/invalid-rule.js';
import { heapBytesOf, type Rights } from '../acl/rights.js';
import { faultOfRoleName } from '../acl/role.js';
import { splitIntoRules } from '../acl/rules.js';
import type { Selector } from '../acl/selector.js';
import { DEFAULT_USER, type User } from '../acl/user.js';
import type { ServerCall } from '../server.js';

const SHARED = {
  group: 'server',
  since: '6.0.0',
  flags: ['loading', 'noscript', 'stale'],
} as const;
const ADMIN = { ...SHARED, flags: ['admin', 'loading', 'noscript', 'stale'] } as const;
const ON_ALL_NODES = ['request_policy:all_nodes', 'response_policy:all_succeeded'] as const;
const FOR_EACH_USER = 'O(N) for N users.';

const MAX_PASSWORD_BITS = 4096;
const DEFAULT_PASSWORD_BITS = 256;
const DEFAULT_LOG_ENTRIES = 10;

const latin1Bytes = (text: string) => Buffer.from(text, 'latin1');

const cat = command(
  {
    ...SHARED,
    name: 'acl|cat',
    arity: -2,
    args: [text('category', { optional: true })],
    complexity: 'O(N) for N commands.',
    summary: 'Lists all ACL category names, or the commands in one category.',
  },
  (call: ServerCall) => {
    const { commands, reply } = call;
    if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'ACL');
    if (call.argc === 2) return replyTexts(call, commands.categories);
    const category = untilZero(call.word(2));
    if (!commands.categories.includes(category)) {
      throw unknownAclCategory(call.text(2));
    }
    const entries = [...commands.originals.values()];
    const found = entries.filter(({ categories }) => categories.includes(category));
    reply.array(found.length);
    for (const { fullName } of found) reply.text(fullName);
  },
);

function replyTexts({ reply }: ServerCall, texts: readonly string[]): void {
  reply.array(texts.length);
  for (const one of texts) reply.bulk(latin1Bytes(one));
}

/** The rules of SETUSER or SETROLE. */
function readRules(call: ServerCall): readonly string[] {
  const words = call.textsFrom(3);
  call.heap.retain(heapBytesOf(`${call.text(2)} (${words.join(' ')})`));
  const split = splitIntoRules(words);
  if ('open' in split) throw unmatchedParenthesis(split.open);
  return split.rules;
}

function newRules(since: string, kind: string, pattern: RegExp): Change {
  const error = (rule: string) => badAclRule(rule, RuleFault.syntax);
  return { since, form: { title: `with ${kind}`, matches: [pattern, 'rule'], error } };
}

const setuser = command(
  {
    ...ADMIN,
    name: 'acl|setuser',
    arity: -3,
    tips: ON_ALL_NODES,
    args: [text('username'), text('rule', { optional: true, multiple: true })],
    complexity: 'O(N) for N rules.',
    changes: [
      newRules('6.2.0', 'channel rules', /^(&|(all|reset)channels$)/i),
      newRules('6.2.0', 'sanitize-payload', /^(skip-)?sanitize-payload$/i),
      newRules('7.0.0', 'selectors', /^(\(|clearselectors$)/i),
      newRules('7.0.0', 'read or write key patterns', /^%/),
      newRules('9.1.0', 'database rules', /^(\((.* )?)?(db=|(all|reset)dbs\b)/i),
      newRules('9.2.0', 'roles', /^(role=|resetroles$)/i),
    ],
    summary: 'Applies ACL rules to a user, creating the user if necessary.',
    history: [
      ['6.2.0', 'Rules for channels of Pub/Sub.'],
      ['7.0.0', 'Selectors, and patterns for keys that may only be read or written.'],
      ['9.2.0', 'The rules `role=` and `resetroles`.'],
    ],
  },
  (call: ServerCall) => {
    const name = call.text(2);
    if (hasBlanks(name)) throw BAD_USER_NAME;
    const rules = readRules(call);
    call.server.dialectCommands.pinnedFor(call.client)?.checkAclRules(rules);
    const faulty = call.server.accounts.set(name, rules);
    if (faulty !== undefined) throw badAclRule(faulty.rule, faulty.fault);
    call.reply.ok();
  },
);

const deluser = command(
  {
    ...ADMIN,
    name: 'acl|deluser',
    arity: -3,
    tips: ON_ALL_NODES,
    args: [text('username', { multiple: true })],
    complexity: 'O(N) for N connected clients.',
    summary: 'Removes users, and closes their connections.',
  },
  (call: ServerCall) => {
    const names = call.textsFrom(2);
    if (names.includes(DEFAULT_USER)) throw DEFAULT_USER_STAYS;
    const removed = names.filter((name) => call.server.accounts.remove(name));
    call.reply.integer(removed.length);
  },
);

const getuser = command(
  {
    ...ADMIN,
    name: 'acl|getuser',
    arity: 3,
    args: [text('username')],
    complexity: 'O(N) for N passwords and rules of the user.',
    changes: [{ since: '9.1.0', reply: ['databases', 'selectors.*.databases'] }],
    summary: "Returns a user's password hashes and permissions.",
    history: [
      ['6.2.0', 'The reply has the patterns of channels.'],
      ['7.0.0', 'The reply has the selectors, and keys and channels as rules.'],
    ],
  },
  (call: ServerCall) => {
    const { reply, server } = call;
    const user = server.acl.users.get(call.text(2));
    if (user === undefined) return reply.nil();
    if (call.predates({ since: '7.0.0' })) return replyRedis6User(call, user);
    const showsRoles = call.isValkey92 || user.roles.length > 0;
    reply.map(fieldsOf(call, user.ownSelectors[0]).length + (showsRoles ? 4 : 3));
    reply.text('flags');
    reply.set(user.flags.length);
    for (const flag of user.flags) reply.text(flag);
    reply.text('passwords');
    replyTexts(call, user.passwords);
    replyRights(call, user);
    if (!showsRoles) return;
    reply.text('roles');
    replyNames(call, user.roles);
  },
);

/** Redis 6 has lists of patterns instead of rules, and flags for unrestricted access. */
function replyRedis6User(call: ServerCall, user: User): void {
  const { reply } = call;
  const [{ channels, commands, keys }] = user.ownSelectors;
  const hasChannels = !call.predates({ since: '6.2.0' });
  const flags = [
    ...user.flags.slice(0, 1),
    ...(keys.rules.includes('~*') ? ['allkeys'] : []),
    ...(hasChannels && channels.rules.includes('&*') ? ['allchannels'] : []),
    ...(`${commands}` === '+@all' ? ['allcommands'] : []),
    ...user.flags.slice(1),
  ];
  const lists = Object.entries(hasChannels ? { keys, channels } : { keys });
  reply.map(3 + lists.length);
  reply.text('flags');
  reply.set(flags.length);
  for (const flag of flags) reply.text(flag);
  reply.text('passwords');
  replyTexts(call, user.passwords);
  reply.text('commands');
  reply.bulk(latin1Bytes(`${commands}`));
  for (const [name, { rules }] of lists) {
    reply.text(name);
    replyTexts(
      call,
      rules.map((rule) => rule.replace(/^.*?[~&]/, '')),
    );
  }
}

function replyNames(call: ServerCall, all: readonly Rights[]): void {
  replyTexts(
    call,
    all.map(({ name }) => name),
  );
}

/** Writes the fields of the first selector, and the field `selectors`. */
function replyRights(call: ServerCall, { ownSelectors: [first, ...others] }: Rights): void {
  const { reply } = call;
  replySelector(call, first);
  reply.text('selectors');
  reply.array(others.length);
  for (const selector of others) {
    reply.map(fieldsOf(call, selector).length);
    replySelector(call, selector);
  }
}

/** Redis has no rules for databases, so its clients are told only of one that restricts. */
function fieldsOf(call: ServerCall, selector: Selector): [name: string, value: string][] {
  const { databaseRule } = selector;
  const fields: [string, string][] = [
    ['commands', `${selector.commands}`],
    ['keys', selector.keys.rules.join(' ')],
    ['channels', selector.channels.rules.join(' ')],
  ];
  if (!call.speaksRedis || databaseRule !== 'alldbs') fields.push(['databases', databaseRule]);
  return fields;
}

function replySelector(call: ServerCall, selector: Selector): void {
  for (const [name, value] of fieldsOf(call, selector)) {
    call.reply.text(name);
    call.reply.bulk(latin1Bytes(value));
  }
}

const list = command(
  {
    ...ADMIN,
    name: 'acl|list',
    arity: 2,
    complexity: FOR_EACH_USER,
    summary: 'Lists all roles and users as they would appear in an ACL file.',
  },
  (call: ServerCall) => replyTexts(call, call.server.acl.users.lines),
);

const users = command(
  {
    ...ADMIN,
    name: 'acl|users',
    arity: 2,
    complexity: FOR_EACH_USER,
    summary: 'Lists the names of all users.',
  },
  (call: ServerCall) => replyNames(call, call.server.acl.users.all),
);

const digest = command(
  {
    ...ADMIN,
    name: 'acl|digest',
    since: '9.2.0',
    arity: 2,
    complexity: FOR_EACH_USER,
    summary: 'Returns a digest of all roles and users, for comparing the ACLs of servers.',
  },
  ({ reply, server }: ServerCall) => {
    const hashOf = (line: string) => createHash('sha256').update(line, 'latin1').digest('hex');
    const sum = server.acl.users.lines.reduce(
      (bits, line) => bits ^ BigInt(`0x${hashOf(line)}`),
      0n,
    );
    reply.text(sum.toString(16).padStart(64, '0'));
  },
);

const OF_ROLES = { ...ADMIN, since: '9.2.0' } as const;

const setrole = command(
  {
    ...OF_ROLES,
    name: 'acl|setrole',
    arity: -3,
    tips: ON_ALL_NODES,
    args: [text('rolename'), text('rule', { optional: true, multiple: true })],
    complexity: 'O(N + M) for N rules and M users.',
    summary: 'Applies ACL rules to a role, creating the role if necessary.',
  },
  (call: ServerCall) => {
    const fault = faultOfRoleName(call.text(2));
    if (fault !== undefined) throw badRoleName(fault);
    const faulty = call.server.accounts.setRole(call.text(2), readRules(call));
    if (faulty !== undefined) throw badAclRule(faulty.rule, faulty.fault, 'SETROLE');
    call.reply.ok();
  },
);

const delrole = command(
  {
    ...OF_ROLES,
    name: 'acl|delrole',
    arity: -3,
    tips: ON_ALL_NODES,
    args: [text('rolename', { multiple: true })],
    complexity: FOR_EACH_USER,
    summary: 'Deletes roles that are not assigned to any user.',
  },
  (call: ServerCall) => {
    const { users } = call.server.acl;
    const names = call.textsFrom(2);
    const used = names.find((name) => users.roles.has(name) && users.membersOf(name).length > 0);
    if (used !== undefined) throw roleInUse(used);
    call.reply.integer(names.filter((name) => users.roles.delete(name)).length);
  },
);

const getrole = command(
  {
    ...OF_ROLES,
    name: 'acl|getrole',
    arity: 3,
    args: [text('rolename')],
    complexity: FOR_EACH_USER,
    summary: 'Shows the rules and users of a role.',
  },
  (call: ServerCall) => {
    const { reply, server } = call;
    const role = server.acl.users.roles.get(call.text(2));
    if (role === undefined) return reply.nil();
    reply.map(fieldsOf(call, role.ownSelectors[0]).length + 2);
    replyRights(call, role);
    reply.text('users');
    replyNames(call, server.acl.users.membersOf(role.name));
  },
);

const roles = command(
  {
    ...OF_ROLES,
    name: 'acl|roles',
    arity: 2,
    complexity: 'O(N) for N roles.',
    summary: 'Lists the names of all roles.',
  },
  (call: ServerCall) => replyNames(call, call.server.acl.users.allRoles),
);

const whoami = command(
  {
    ...SHARED,
    name: 'acl|whoami',
    arity: 2,
    complexity: 'O(1)',
    summary: "Returns this connection's username.",
  },
  (call: ServerCall) => call.reply.bulk(latin1Bytes(call.client.login.name)),
);

const load = command(
  {
    ...ADMIN,
    name: 'acl|load',
    arity: 2,
    complexity: FOR_EACH_USER,
    summary: 'Replaces all users with the users in the ACL file.',
  },
  ({ reply, server }: ServerCall) => {
    const { accounts, acl } = server;
    if (!acl.file.isSet) throw NO_ACL_FILE;
    const contents = acl.file.read();
    if ('errors' in contents) throw aclLoadFailed(contents.errors);
    accounts.replaceAll(contents);
    reply.ok();
  },
);

const save = command(
  {
    ...ADMIN,
    name: 'acl|save',
    arity: 2,
    tips: ON_ALL_NODES,
    complexity: FOR_EACH_USER,
    summary: 'Writes all users to the ACL file.',
  },
  ({ reply, server }: ServerCall) => {
    const { file } = server.acl;
    if (!file.isSet) throw NO_ACL_FILE;
    if (!file.write()) throw ACL_SAVE_FAILED;
    reply.ok();
  },
);

const genpass = command(
  {
    ...SHARED,
    name: 'acl|genpass',
    arity: -2,
    args: [integer('bits', { optional: true })],
    complexity: 'O(1)',
    summary: 'Generates a cryptographically random password.',
  },
  (call: ServerCall) => {
    if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'ACL');
    const bits = call.argc === 2 ? DEFAULT_PASSWORD_BITS : call.int(2);
    if (bits <= 0 || bits > MAX_PASSWORD_BITS) throw BAD_PASSWORD_BITS;
    call.reply.text(call.server.context.secrets.hex(Math.ceil(bits / 4)));
  },
);

const log = command(
  {
    ...ADMIN,
    name: 'acl|log',
    arity: -2,
    args: [oneOf('operation', [integer('count'), word('RESET')], { optional: true })],
    complexity: 'O(N) for N entries in the reply.',
    changes: [
      { since: '7.2.0', reply: ['*.entry-id', '*.timestamp-created', '*.timestamp-last-updated'] },
    ],
    summary: 'Returns or clears the log of denied commands and failed logins.',
    history: [['7.2.0', 'Entries have an ID, and the times of their first and last denial.']],
  },
  (call: ServerCall) => {
    const { log } = call.server.acl;
    if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'ACL');
    if (call.argc === 3 && call.is(2, 'reset')) {
      log.clear();
      return call.reply.ok();
    }
    const count = call.argc === 2 ? DEFAULT_LOG_ENTRIES : Math.max(0, call.int(2));
    replyLog(call, count);
  },
);

function replyLog({ clock, reply, server }: ServerCall, count: number): void {
  const entries = server.acl.log.entries.slice(0, count);
  reply.array(entries.length);
  for (const entry of entries) {
    reply.map(10);
    reply.text('count');
    reply.integer(entry.count);
    reply.text('reason');
    reply.text(entry.reason);
    reply.text('context');
    reply.text(entry.context);
    reply.text('object');
    reply.bulk(entry.object);
    reply.text('username');
    reply.bulk(latin1Bytes(entry.username));
    reply.text('age-seconds');
    reply.double((steadyNow(clock) - entry.seenAtMs) / 1000);
    reply.text('client-info');
    reply.bulk(entry.clientInfo);
    reply.text('entry-id');
    reply.integer(entry.id);
    reply.text('timestamp-created');
    reply.integer(entry.createdAtMs);
    reply.text('timestamp-last-updated');
    reply.integer(entry.updatedAtMs);
  }
}

const dryrun = command(
  {
    ...ADMIN,
    name: 'acl|dryrun',
    since: '7.0.0',
    arity: -4,
    args: [text('username'), text('command'), text('arg', { optional: true, multiple: true })],
    complexity: 'O(1)',
    summary: 'Checks whether a user has permission to run a command, without running it.',
  },
  (call: ServerCall) => {
    const { client, reply, server } = call;
    const user = server.acl.users.get(call.text(2));
    if (user === undefined) throw aclUserNotFound(call.text(2));
    const request = call.request.from(3);
    const entry = call.commands.resolve(request);
    if (entry === undefined || (entry.subcommands !== null && request.argc > 1)) {
      throw aclCommandNotFound(call.text(3));
    }
    if (!entry.arityFits(request.argc)) throw wrongArity(entry.fullName);
    const reason = server.access.explain(user, entry, request, client);
    if (reason === null) reply.ok();
    else reply.bulk(latin1Bytes(reason));
  },
);

const help = command(
  {
    ...SHARED,
    flags: ['loading', 'stale'],
    name: 'acl|help',
    arity: 2,
    complexity: 'O(1)',
    summary: 'Lists the subcommands of ACL.',
  },
  (call: ServerCall) => replyHelp(call, 'ACL', HELP),
);

const HELP = [
  'CAT [<category>]',
  '    List the categories of commands, or the commands of one category.',
  'DELROLE <rolename> [<rolename> ...]',
  '    Remove roles that no user has.',
  'DELUSER <username> [<username> ...]',
  '    Remove users and close their connections.',
  'DIGEST',
  '    Show a digest of all roles and users.',
  'DRYRUN <username> <command> [<arg> ...]',
  '    Tell whether a user may run a request, without running it.',
  'GETROLE <rolename>',
  '    Show the rules and users of a role.',
  'GETUSER <username>',
  '    Show the passwords and rules of a user.',
  'GENPASS [<bits>]',
  '    Make up a password of 256 bits, or of as many as given.',
  'LIST',
  '    Show all roles and users as lines of an ACL file.',
  'LOAD',
  '    Replace all users by those of the ACL file.',
  'LOG [<count> | RESET]',
  '    Show what was denied last, or forget it.',
  'ROLES',
  '    List the names of all roles.',
  'SAVE',
  '    Write all users to the ACL file.',
  'SETROLE <rolename> <rule> [<rule> ...]',
  '    Make a role, or change one, by rules.',
  'SETUSER <username> <rule> [<rule> ...]',
  '    Make a user, or change one, by rules.',
  'USERS',
  '    List the names of all users.',
  'WHOAMI',
  '    Tell the user of this connection.',
];

export const acl: Command = container(
  {
    ...SHARED,
    name: 'acl',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage users and permissions.',
  },
  [
    cat,
    delrole,
    deluser,
    digest,
    dryrun,
    genpass,
    getrole,
    getuser,
    help,
    list,
    load,
    log,
    roles,
    save,
    setrole,
    setuser,
    users,
    whoami,
  ],
);
