/** COMMAND: descriptions of the server's commands, and the keys of a request. */
import { type Command, command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { HeapBytes } from '../../datatypes/heap.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import {
  INVALID_ARGUMENT_COUNT_FOR_COMMAND,
  INVALID_ARGUMENTS_FOR_COMMAND,
  INVALID_COMMAND,
  NO_KEY_ARGUMENTS,
} from '../../protocol/refusals/commands.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';

import { type CommandSpec, oneOf, pattern, text } from '../../protocol/spec.js';
import { orderedKeyFlags } from '../command-table/facts.js';
import { findKeys, mayHaveKeys } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerCall } from '../server.js';
import { writeDocs, writeInfo, writeWords } from './command-docs.js';

const SHARED = {
  group: 'server',
  since: '2.8.13',
  flags: ['loading', 'stale'],
  acl: ['connection'],
} as const;
const UNORDERED = ['nondeterministic_output_order'] as const;
const NAMES = [text('command-name', { optional: true, multiple: true })];
const FULL_COMMAND = [text('command'), text('arg', { optional: true, multiple: true })];
/** Tips, key specs and subcommands. */
const DETAILS = { since: '7.0.0', reply: ['*.7', '*.8', '*.9'] };

const COMMAND: CommandSpec = {
  ...SHARED,
  name: 'command',
  arity: -1,
  tips: UNORDERED,
  complexity: 'O(N) for all N commands.',
  changes: [DETAILS],
  summary: 'Describes every command that this server supports.',
};

const count = command(
  {
    ...SHARED,
    name: 'command|count',
    arity: 2,
    complexity: 'O(1)',
    summary: 'Counts the commands that this server supports.',
  },
  (call: ServerCall) => call.reply.integer(call.commands.all.length),
);

const docs = command(
  {
    ...SHARED,
    name: 'command|docs',
    since: '7.0.0',
    arity: -2,
    tips: UNORDERED,
    args: NAMES,
    complexity: 'O(N) for N commands in the reply.',
    summary: 'Returns the documentation for the given commands, or for all commands.',
  },
  (call: ServerCall) => {
    const { commands, reply } = call;
    const found: CommandEntry[] = [];
    for (let i = 2; i < call.argc; i++) {
      const entry = commands.named(call.text(i));
      if (entry) found.push(entry);
    }
    const entries = call.argc === 2 ? commands.all : found;
    reply.map(entries.length);
    for (const entry of entries) {
      reply.text(entry.fullName);
      writeDocs(reply, entry);
    }
  },
);

const info = command(
  {
    ...SHARED,
    name: 'command|info',
    arity: -2,
    tips: UNORDERED,
    args: NAMES,
    complexity: 'O(N) for N commands in the reply.',
    changes: [DETAILS],
    summary: 'Returns the arity, flags and key positions of the given commands, or of all.',
  },
  (call: ServerCall) => {
    const { commands, reply } = call;
    const isRedis6 = call.predates(DETAILS);
    if (call.argc === 2 && !isRedis6) return describeAll(call);
    reply.array(call.argc - 2);
    for (let i = 2; i < call.argc; i++) {
      const entry = commands.named(call.text(i));
      if (entry && !(isRedis6 && entry.fullName.includes('|'))) writeInfo(call, entry);
      else reply.nil();
    }
  },
);

function describeAll(call: ServerCall): void {
  const { all } = call.commands;
  call.reply.array(all.length);
  for (const entry of all) writeInfo(call, entry);
}

const list = command(
  {
    ...SHARED,
    name: 'command|list',
    since: '7.0.0',
    arity: -2,
    tips: UNORDERED,
    args: [
      oneOf(
        'filterby',
        [
          text('module-name', { token: 'MODULE' }),
          text('category', { token: 'ACLCAT' }),
          pattern('pattern', { token: 'PATTERN' }),
        ],
        { token: 'FILTERBY', optional: true },
      ),
    ],
    complexity: 'O(N) for all N commands.',
    summary: 'Lists the names of commands.',
  },
  (call: ServerCall) => {
    const keep = readFilter(call);
    const names: string[] = [];
    for (const entry of call.commands.allWithSubcommands) {
      if (keep(entry)) names.push(entry.fullName);
    }
    call.reply.array(names.length);
    for (const name of names) call.reply.text(name);
  },
);

/** Reads `[FILTERBY MODULE|ACLCAT|PATTERN value]`. @throws {Refusal} SYNTAX_ERROR. */
function readFilter(call: ServerCall): (entry: CommandEntry) => boolean {
  if (call.argc === 2) return () => true;
  if (call.argc !== 5 || !call.is(2, 'filterby')) throw SYNTAX_ERROR;
  const value = call.word(4);
  if (call.is(3, 'module')) return ({ command }) => command.spec.module === value;
  if (call.is(3, 'aclcat')) return ({ categories }) => categories.includes(value);
  if (call.is(3, 'pattern')) return ({ fullName }) => matches(value, fullName);
  throw SYNTAX_ERROR;
}

function matches(glob: string, name: string): boolean {
  return globMatch(latin1(glob), 0, glob.length, latin1(name), 0, name.length, true);
}

/** A call for the request in the arguments from 2 on, e.g. `SET k v` in `COMMAND GETKEYS SET k v`. */
function innerCall(call: ServerCall): ServerCall {
  const inner = call.server.makeCall(call.client);
  inner.request = call.request.from(2);
  return inner;
}

/** Finds the keys of the inner request. @throws {Refusal} If it is invalid or has no keys. */
function keysOfArguments(call: ServerCall, inner: ServerCall) {
  const entry = call.commands.resolve(inner.request);
  if (!entry || (entry.subcommands && inner.argc > 1)) throw INVALID_COMMAND;
  // Channels and cursors have a key spec only for their slot.
  const onlyRoutes = entry.command.spec.keys?.every(({ flags }) => flags.includes('not_key'));
  if (!mayHaveKeys(entry.command) || onlyRoutes) throw NO_KEY_ARGUMENTS;
  if (!entry.arityFits(inner.argc)) throw INVALID_ARGUMENT_COUNT_FOR_COMMAND;
  call.heap.reserve(inner.argc * HeapBytes.setEntry);
  const keys = [...(findKeys(entry.command, inner) ?? [])];
  if (keys.length === 0 && !entry.command.spec.flags.includes('no_mandatory_keys')) {
    throw INVALID_ARGUMENTS_FOR_COMMAND;
  }
  return keys;
}

const getkeys = command(
  {
    ...SHARED,
    name: 'command|getkeys',
    arity: -3,
    args: FULL_COMMAND,
    complexity: 'O(N) for a request of N arguments.',
    changes: [{ since: '7.2.0', arity: -4 }],
    summary: 'Returns the arguments of a command that are keys.',
  },
  (call: ServerCall) => {
    const inner = innerCall(call);
    const keys = keysOfArguments(call, inner);
    call.reply.array(keys.length);
    for (const { index } of keys) call.reply.bulk(inner.bytes(index));
  },
);

const getkeysandflags = command(
  {
    ...SHARED,
    name: 'command|getkeysandflags',
    since: '7.0.0',
    arity: -3,
    args: FULL_COMMAND,
    complexity: 'O(N) for a request of N arguments.',
    changes: [{ since: '7.2.0', arity: -4 }],
    summary: 'Returns the arguments of a command that are keys, and how each is accessed.',
  },
  (call: ServerCall) => {
    const inner = innerCall(call);
    const keys = keysOfArguments(call, inner);
    call.reply.array(keys.length);
    for (const { index, flags } of keys) {
      call.reply.array(2);
      call.reply.bulk(inner.bytes(index));
      writeWords(call.reply, orderedKeyFlags(flags));
    }
  },
);

const HELP = [
  '(no subcommand)',
  '    The same as INFO for every command.',
  'COUNT',
  '    Show how many commands there are.',
  'LIST',
  '    List the names of the commands.',
  'INFO [<command-name> ...]',
  '    Show the arity, flags, keys and ACL categories of commands.',
  '    Without names: of every command.',
  'DOCS [<command-name> ...]',
  '    Show the summary, history and arguments of commands.',
  '    Without names: of every command.',
  'GETKEYS <full-command>',
  '    Pick out the keys of a request.',
  'GETKEYSANDFLAGS <full-command>',
  '    Pick out the keys of a request, each with how it is used.',
];

const help = command(
  {
    ...SHARED,
    name: 'command|help',
    since: '5.0.0',
    arity: 2,
    complexity: 'O(1)',
    summary: 'Lists the subcommands of COMMAND.',
  },
  (call) => replyHelp(call, 'COMMAND', HELP),
);

/** Unlike other containers, COMMAND may be called without a subcommand. */
const commandCommand: Command = {
  ...container(COMMAND, [count, docs, getkeys, getkeysandflags, help, info, list]),
  run(call: ServerCall) {
    describeAll(call);
  },
};

export const COMMAND_COMMANDS: readonly Command[] = [commandCommand];
