/** FUNCTION: libraries of functions. */

import { command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { LzfCompressor } from '../../datatypes/store/encodings/lzf.js';
import {
  RDB_VERSION,
  versionOfPayload,
  withOlderFooter,
} from '../../persistence/rdb/dump-payload.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import { wrongSubcommandArity } from '../../protocol/refusals/common.js';
import {
  FUNCTION_FLUSH_MODE,
  NO_LIBRARY_PATTERN,
  unknownFunctionOption,
  unknownListArgument,
  WRONG_RESTORE_POLICY,
} from '../../protocol/refusals/functions.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import { oneOf, optional, text, word } from '../../protocol/spec.js';
import type { Library } from '../scripting/function-library.js';
import { dumpLibraries, readLibraries } from '../scripting/function-payload.js';
import type { RestorePolicy } from '../scripting/functions.js';
import { scriptFlagNames } from '../scripting/script-flags.js';
import type { ServerCall } from '../server.js';
import { isFlushMode } from './script.js';

const SHARED = { group: 'scripting', since: '7.0.0' } as const;
const ON_ALL_SHARDS = ['request_policy:all_shards', 'response_policy:all_succeeded'];
const ENGINE = 'LUA';

const load = command(
  {
    ...SHARED,
    name: 'function|load',
    arity: -3,
    flags: ['denyoom', 'noscript', 'write'],
    tips: ON_ALL_SHARDS,
    args: [optional(word('REPLACE')), text('function-code')],
    complexity: "O(N) to compile N bytes, plus the library's top-level code.",
    summary: 'Loads a function library from source code.',
  },
  (call: ServerCall) => {
    const last = call.argc - 1;
    for (let i = 2; i < last; i++) {
      if (!call.is(i, 'replace')) throw unknownFunctionOption(call.text(i));
    }
    const { scripts } = call.server;
    const code = scripts.args.text(call.request, last);
    const name = scripts.functions.load(code, last > 2, !call.mustObey, call.isValkey92);
    call.effects.dirty++;
    call.reply.latin1(name);
  },
);

const remove = command(
  {
    ...SHARED,
    name: 'function|delete',
    arity: 3,
    flags: ['noscript', 'write'],
    tips: ON_ALL_SHARDS,
    args: [text('library-name')],
    complexity: 'O(1)',
    summary: 'Removes a library with its functions.',
  },
  (call: ServerCall) => {
    const { scripts } = call.server;
    scripts.functions.delete(scripts.args.text(call.request, 2));
    call.effects.dirty++;
    call.reply.ok();
  },
);

interface ListOptions {
  readonly pattern: Uint8Array | null;
  readonly withCode: boolean;
}

function readListOptions(call: ServerCall): ListOptions {
  let pattern: Uint8Array | null = null;
  let withCode = false;
  for (let i = 2; i < call.argc; i++) {
    if (!withCode && call.is(i, 'withcode')) withCode = true;
    else if (pattern === null && call.is(i, 'libraryname')) {
      i++;
      if (i >= call.argc) throw NO_LIBRARY_PATTERN;
      pattern = call.bytes(i);
    } else throw unknownListArgument(call.text(i));
  }
  return { pattern, withCode };
}

function matches({ name }: Library, pattern: Uint8Array): boolean {
  const bytes = Buffer.from(name, 'latin1');
  return globMatch(pattern, 0, pattern.length, bytes, 0, bytes.length, true);
}

function replyLibrary(reply: ReplyWriter, library: Library, withCode: boolean): void {
  reply.map(withCode ? 4 : 3);
  reply.text('library_name');
  reply.latin1(library.name);
  reply.text('engine');
  reply.text(ENGINE);
  reply.text('functions');
  reply.array(library.functions.length);
  for (const { name, description, flags } of library.functions) {
    reply.map(3);
    reply.text('name');
    reply.latin1(name);
    reply.text('description');
    if (description === null) reply.nil();
    else reply.latin1(description);
    reply.text('flags');
    const flagNames = scriptFlagNames(flags);
    reply.set(flagNames.length);
    for (const flagName of flagNames) reply.simple(flagName);
  }
  if (!withCode) return;
  reply.text('library_code');
  reply.latin1(library.source);
}

const list = command(
  {
    ...SHARED,
    name: 'function|list',
    arity: -2,
    flags: ['noscript'],
    tips: ['nondeterministic_output_order'],
    args: [
      optional(text('library-name-pattern', { token: 'LIBRARYNAME' })),
      optional(word('WITHCODE')),
    ],
    complexity: 'O(N) for N functions.',
    summary: 'Lists libraries and their functions.',
  },
  (call: ServerCall) => {
    const { pattern, withCode } = readListOptions(call);
    const { reply, server } = call;
    const libraries = [...server.scripts.functions.libraries];
    const found = libraries.filter((library) => pattern === null || matches(library, pattern));
    reply.array(found.length);
    for (const library of found) replyLibrary(reply, library, withCode);
  },
);

const flush = command(
  {
    ...SHARED,
    name: 'function|flush',
    arity: -2,
    flags: ['noscript', 'write'],
    tips: ON_ALL_SHARDS,
    args: [oneOf('flush-type', [word('ASYNC'), word('SYNC')], { optional: true })],
    complexity: 'O(N) for N functions.',
    summary: 'Deletes every library with its functions.',
  },
  (call: ServerCall) => {
    if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'FUNCTION');
    if (call.argc === 3 && !isFlushMode(call, 2)) throw FUNCTION_FLUSH_MODE;
    call.server.scripts.flushFunctions();
    call.effects.dirty++;
    call.reply.ok();
  },
);

/** Writes the name, the request and the run time of the function in progress; nil if there is none. */
function replyRunning({ reply, server }: ServerCall): void {
  const { running } = server.scripts;
  if (running === null) return reply.nil();
  const { request } = running;
  reply.map(3);
  reply.text('name');
  reply.latin1(running.name);
  reply.text('command');
  reply.array(request.argc);
  for (let i = 0; i < request.argc; i++) reply.bulk(request.argument(i));
  reply.text('duration_ms');
  reply.integer(Math.floor(server.scripts.elapsedMs - running.startMs));
}

const stats = command(
  {
    ...SHARED,
    name: 'function|stats',
    arity: 2,
    flags: ['allow_busy', 'noscript'],
    tips: ['nondeterministic_output', 'request_policy:all_shards', 'response_policy:special'],
    complexity: 'O(1)',
    summary: 'Reports the running function and the number of libraries and functions.',
  },
  (call: ServerCall) => {
    const { reply, server } = call;
    const { functions, running } = server.scripts;
    const { busy } = server.context;
    if (running?.kind === 'eval' && busy !== null) throw busy;
    reply.map(2);
    reply.text('running_script');
    replyRunning(call);
    reply.text('engines');
    reply.map(1);
    reply.text(ENGINE);
    reply.map(2);
    reply.text('libraries_count');
    reply.integer(functions.libraryCount);
    reply.text('functions_count');
    reply.integer(functions.functionCount);
  },
);

const dump = command(
  {
    ...SHARED,
    name: 'function|dump',
    arity: 2,
    flags: ['noscript'],
    complexity: 'O(N) for N functions.',
    summary: 'Serializes all libraries into a payload for FUNCTION RESTORE.',
  },
  (call: ServerCall) => {
    const sources = [...call.server.scripts.functions.libraries].map(({ source }) => source);
    call.reply.bulk(dumpLibraries(sources, call.keyspace.singleton(LzfCompressor)));
  },
);

function readPolicy(call: ServerCall): RestorePolicy {
  if (call.argc === 3 || call.is(3, 'append')) return 'append';
  if (call.is(3, 'flush')) return 'flush';
  if (call.is(3, 'replace')) return 'replace';
  throw WRONG_RESTORE_POLICY;
}

const restore = command(
  {
    ...SHARED,
    name: 'function|restore',
    arity: -3,
    flags: ['denyoom', 'noscript', 'write'],
    tips: ON_ALL_SHARDS,
    args: [
      text('serialized-value'),
      oneOf('policy', [word('FLUSH'), word('APPEND'), word('REPLACE')], { optional: true }),
    ],
    complexity: 'The cost of FUNCTION LOAD for each library.',
    summary: 'Loads libraries from a FUNCTION DUMP payload.',
  },
  (call: ServerCall) => {
    if (call.argc > 4) throw wrongSubcommandArity(call.text(1), 'FUNCTION');
    const policy = readPolicy(call);
    const relaxed = call.server.context.config.values.rdbVersionCheck === 'relaxed';
    const skipsChecksum = call.keyspace.skipsChecksums;
    const sources = readLibraries(call.bytes(2), { relaxed, skipsChecksum });
    call.server.scripts.functions.restore(sources, policy, !call.mustObey);
    call.effects.dirty++;
    if (versionOfPayload(call.bytes(2)) > RDB_VERSION) {
      call.effects.usedNewerSyntax('translated');
      call.effects.propagateAs(['FUNCTION', 'RESTORE', withOlderFooter(call.bytes(2)), policy]);
    }
    call.reply.ok();
  },
);

const kill = command(
  {
    ...SHARED,
    name: 'function|kill',
    arity: 2,
    flags: ['allow_busy', 'noscript'],
    tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
    complexity: 'O(1)',
    summary: 'Stops the running function, unless it has already written data.',
  },
  (call: ServerCall) => {
    call.server.scripts.kill('function');
    call.reply.ok();
  },
);

const help = command(
  {
    ...SHARED,
    name: 'function|help',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of FUNCTION.',
  },
  (call) => replyHelp(call, 'FUNCTION', HELP),
);

const HELP = [
  'LOAD [REPLACE] <FUNCTION CODE>',
  "    Run a library's code, and register its functions.",
  'DELETE <LIBRARY NAME>',
  '    Remove a library with its functions.',
  'LIST [LIBRARYNAME PATTERN] [WITHCODE]',
  '    Describe each library by:',
  '    * its name',
  '    * its engine',
  '    * its functions',
  '    * its source, with WITHCODE',
  '    LIBRARYNAME selects libraries by a glob.',
  'STATS',
  '    Describe the running function by:',
  '    * its name',
  '    * the request that called it',
  '    * how many ms it has run',
  '    That part is nil while none runs.',
  '    Also count the libraries and functions of each engine.',
  'KILL',
  '    End the running function, unless it has written.',
  'FLUSH [ASYNC|SYNC]',
  '    Remove every library.',
  '    The mode, by default that of lazyfree-lazy-user-flush, says when memory is freed:',
  '    * ASYNC: in the background.',
  '    * SYNC: before the reply.',
  'DUMP',
  '    Serialize all libraries for FUNCTION RESTORE.',
  'RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]',
  '    Load the libraries of FUNCTION DUMP, all or none.',
  '    The policy says what happens to those that exist:',
  '    * FLUSH: they are removed first.',
  '    * APPEND: they stay, and a library of the same name is an error. The default.',
  '    * REPLACE: they stay, unless the payload has one of the same name. A function',
  '      that another library has too is still an error.',
];

export const functionCommand = container(
  {
    name: 'function',
    group: 'scripting',
    since: '7.0.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage function libraries.',
  },
  [load, remove, list, flush, stats, dump, restore, kill, help],
);
