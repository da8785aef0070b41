/** SCRIPT: the cache of scripts, SCRIPT KILL and SCRIPT DEBUG. */
import { command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { wrongSubcommandArity } from '../../protocol/refusals/common.js';
import {
  NO_SCRIPT,
  noSuchEngineToDebug,
  SCRIPT_DEBUG_IN_PIPELINE,
  SCRIPT_DEBUG_MODE,
  SCRIPT_FLUSH_MODE,
} from '../../protocol/refusals/scripts.js';
import { many, oneOf, text, word } from '../../protocol/spec.js';
import type { DebugMode } from '../clients/state/client.js';
import { SHEBANGS } from '../scripting/shebang.js';
import type { ServerCall } from '../server.js';

const SHARED = { group: 'scripting' } as const;

const load = command(
  {
    ...SHARED,
    name: 'script|load',
    since: '2.6.0',
    arity: 3,
    flags: ['denyoom', 'noscript', 'stale'],
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    args: [text('script')],
    complexity: 'O(N) to compile N bytes.',
    changes: [SHEBANGS],
    summary: 'Adds a script to the cache and returns its SHA-1.',
  },
  (call: ServerCall) => {
    const { scripts } = call.server;
    const script = scripts.findOrCompile(scripts.args.text(call.request, 2), true, call.isRest);
    call.reply.text(script.sha);
  },
);

const exists = command(
  {
    ...SHARED,
    name: 'script|exists',
    since: '2.6.0',
    arity: -3,
    flags: ['noscript', 'stale'],
    tips: ['request_policy:all_shards', 'response_policy:agg_logical_and'],
    args: [many(text('sha1'))],
    complexity: 'O(N) for N digests.',
    summary: 'Checks which of the given SHA-1 digests are in the script cache.',
  },
  (call: ServerCall) => {
    const { reply, server } = call;
    reply.array(call.argc - 2);
    for (let i = 2; i < call.argc; i++) {
      const sha = call.word(i);
      reply.integer(server.scripts.cache.peek(sha) === undefined ? 0 : 1);
    }
  },
);

const flush = command(
  {
    ...SHARED,
    name: 'script|flush',
    since: '2.6.0',
    arity: -2,
    flags: ['noscript', 'stale'],
    tips: ['request_policy:all_nodes', 'response_policy:all_succeeded'],
    args: [oneOf('flush-type', [word('ASYNC'), word('SYNC')], { since: '6.2.0', optional: true })],
    complexity: 'O(N) for N cached scripts.',
    changes: [{ since: '6.2.0', arity: 2 }],
    summary: 'Clears the script cache.',
  },
  (call: ServerCall) => {
    const isValid = call.argc === 2 || (call.argc === 3 && isFlushMode(call, 2));
    if (!isValid) throw SCRIPT_FLUSH_MODE;
    call.server.scripts.flushScripts();
    call.reply.ok();
  },
);

/** Whether argument `i` is SYNC or ASYNC. Both do the same here: the garbage collector frees the memory. */
export function isFlushMode(call: ServerCall, i: number): boolean {
  return call.is(i, 'sync') || call.is(i, 'async');
}

const kill = command(
  {
    ...SHARED,
    name: 'script|kill',
    since: '2.6.0',
    arity: 2,
    flags: ['allow_busy', 'noscript'],
    tips: ['request_policy:all_shards', 'response_policy:one_succeeded'],
    complexity: 'O(1)',
    summary: 'Stops the running script, unless it has already written data.',
  },
  (call: ServerCall) => {
    call.server.scripts.kill('eval');
    call.reply.ok();
  },
);

const show = command(
  {
    ...SHARED,
    name: 'script|show',
    since: '8.0.0',
    arity: 3,
    flags: ['noscript', 'stale'],
    args: [text('sha1')],
    complexity: 'O(1)',
    summary: 'Returns the source code of a cached script.',
  },
  (call: ServerCall) => {
    const script = call.server.scripts.cache.peek(call.word(2));
    if (script === undefined) throw NO_SCRIPT;
    call.reply.latin1(script.body);
  },
);

function readDebugMode(call: ServerCall): DebugMode | null {
  if (call.is(2, 'yes')) return 'copy';
  if (call.is(2, 'sync')) return 'sync';
  if (call.is(2, 'no')) return null;
  throw SCRIPT_DEBUG_MODE;
}

const debug = command(
  {
    ...SHARED,
    name: 'script|debug',
    since: '3.2.0',
    arity: -3,
    flags: ['noscript'],
    args: [
      oneOf('mode', [word('YES'), word('SYNC'), word('NO')]),
      text('engine', { since: '9.1.0', optional: true }),
    ],
    complexity: 'O(1)',
    changes: [{ since: '9.1.0', arity: 3 }],
    summary: "Sets whether this connection's scripts run in the Lua debugger.",
  },
  (call: ServerCall) => {
    if (call.argc > 4) throw wrongSubcommandArity(call.text(1), 'SCRIPT');
    if (call.reply.pendingBytes > 0) throw SCRIPT_DEBUG_IN_PIPELINE;
    const engine = call.argc > 3 ? call.text(3) : 'lua';
    if (engine.toLowerCase() !== 'lua') throw noSuchEngineToDebug(engine);
    call.client.debugMode = readDebugMode(call);
    call.reply.ok();
  },
);

const help = command(
  {
    ...SHARED,
    name: 'script|help',
    since: '5.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of SCRIPT.',
  },
  (call) =>
    replyHelp(call, 'SCRIPT', [
      'DEBUG (YES|SYNC|NO) [<engine_name>]',
      "    Run this connection's next EVAL in the debugger: on a copy of the data, or",
      '    with SYNC on the data itself. The only engine is lua.',
      'EXISTS <sha1> [<sha1> ...]',
      '    Tell for each digest whether its script is cached.',
      'FLUSH [ASYNC|SYNC]',
      '    Empty the script cache: EVALSHA fails until a script is loaded again.',
      '    The mode, by default that of lazyfree-lazy-user-flush, says when memory is freed:',
      '    * ASYNC: in the background.',
      '    * SYNC: before the reply.',
      'KILL',
      '    End the running script, unless it has written.',
      'LOAD <script>',
      '    Compile and cache a script, and return its digest for EVALSHA.',
      'SHOW <sha1>',
      '    Return the source of a cached script.',
    ]),
);

export const script = container(
  {
    name: 'script',
    group: 'scripting',
    since: '2.6.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage scripts.',
  },
  [load, exists, flush, kill, show, debug, help],
);
