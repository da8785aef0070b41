/** COMMANDLOG, and SLOWLOG for its log of slow calls. */
import { type Command, command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { wrongSubcommandArity } from '../../protocol/refusals/common.js';
import { LOG_COUNT_TOO_LOW, UNKNOWN_LOG_KIND } from '../../protocol/refusals/server.js';
import { integer, oneOf, word } from '../../protocol/spec.js';
import { LOG_KINDS, type LogKind } from '../metrics/command-log.js';
import type { ServerCall } from '../server.js';

const SHARED = { group: 'server', since: '8.1.0', flags: ['loading', 'stale'] } as const;
const SLOWLOG = { ...SHARED, since: '2.2.12' } as const;
const ADMIN = { flags: ['admin', 'loading', 'stale'], acl: ['dangerous'] } as const;
const GET_TIPS = ['request_policy:all_nodes', 'nondeterministic_output'] as const;
const LEN_TIPS = [
  'request_policy:all_nodes',
  'response_policy:agg_sum',
  'nondeterministic_output',
] as const;
const RESET_TIPS = ['request_policy:all_nodes', 'response_policy:all_succeeded'] as const;
const KIND_ARGUMENT = oneOf(
  'type',
  LOG_KINDS.map((kind) => word(kind.toUpperCase())),
);

/** Number of entries that SLOWLOG GET returns by default. */
const DEFAULT_COUNT = 10;

/** Reads the kind of log in argument `i`. @throws {Refusal} UNKNOWN_LOG_KIND. */
function readKind(call: ServerCall, i: number): LogKind {
  const kind = LOG_KINDS.find((one) => call.is(i, one));
  if (kind === undefined) throw UNKNOWN_LOG_KIND;
  return kind;
}

/** Reads the number of entries to return; -1 stands for all. @throws {Refusal} LOG_COUNT_TOO_LOW. */
function readCount(call: ServerCall, i: number): number {
  const count = call.bigint(i, LOG_COUNT_TOO_LOW);
  if (count < -1n) throw LOG_COUNT_TOO_LOW;
  return count === -1n ? Number.POSITIVE_INFINITY : Number(count);
}

function replyEntries(call: ServerCall, kind: LogKind, count: number): void {
  const { reply } = call;
  const entries = call.server.commandLog.latest(kind, count);
  reply.array(entries.length);
  for (const { id, atSeconds, amount, args, address, clientName } of entries) {
    reply.array(6);
    reply.integer(id);
    reply.integer(atSeconds);
    reply.integer(amount);
    reply.array(args.length);
    for (const argument of args) reply.bulk(argument);
    reply.text(address);
    reply.bulk(Buffer.from(clientName, 'latin1'));
  }
}

const commandlog = container(
  {
    ...SHARED,
    name: 'commandlog',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary:
      'Groups the subcommands for the logs of slow commands, large requests and large replies.',
  },
  [
    command(
      {
        ...SHARED,
        ...ADMIN,
        name: 'commandlog|get',
        arity: 4,
        tips: GET_TIPS,
        args: [integer('count'), KIND_ARGUMENT],
        complexity: 'O(N) for N entries in the reply.',
        summary: 'Returns the newest entries in a command log.',
      },
      (call: ServerCall) => {
        const count = readCount(call, 2);
        replyEntries(call, readKind(call, 3), count);
      },
    ),
    command(
      {
        ...SHARED,
        ...ADMIN,
        name: 'commandlog|len',
        arity: 3,
        tips: LEN_TIPS,
        args: [KIND_ARGUMENT],
        complexity: 'O(1)',
        summary: 'Counts the entries in a command log.',
      },
      (call: ServerCall) => call.reply.integer(call.server.commandLog.length(readKind(call, 2))),
    ),
    command(
      {
        ...SHARED,
        ...ADMIN,
        name: 'commandlog|reset',
        arity: 3,
        tips: RESET_TIPS,
        args: [KIND_ARGUMENT],
        complexity: 'O(N) for a log of N entries.',
        summary: 'Clears a command log.',
      },
      (call: ServerCall) => {
        call.server.commandLog.reset(readKind(call, 2));
        call.reply.ok();
      },
    ),
    command(
      {
        ...SHARED,
        name: 'commandlog|help',
        arity: 2,
        complexity: 'O(1)',
        summary: 'Lists the subcommands of COMMANDLOG.',
      },
      (call) =>
        replyHelp(call, 'COMMANDLOG', [
          'GET <count> <type>',
          '    Show the latest <count> entries of a log, or all for -1.',
          '    Each has:',
          '    its ID and Unix time,',
          '        for slow: the duration in microseconds,',
          '        for large-request: the size of the request,',
          '        for large-reply: the size of the reply,',
          "    the arguments, the client's address,",
          "    and the client's name.",
          'LEN <type>',
          '    Count the entries of a log.',
          'RESET <type>',
          '    Empty a log.',
        ]),
    ),
  ],
);

const slowlog = container(
  {
    ...SLOWLOG,
    name: 'slowlog',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands for the slow log.',
  },
  [
    command(
      {
        ...SLOWLOG,
        ...ADMIN,
        name: 'slowlog|get',
        arity: -2,
        tips: GET_TIPS,
        args: [integer('count', { optional: true })],
        complexity: 'O(N) for N entries in the reply.',
        summary: 'Returns the newest entries in the slow log.',
      },
      (call: ServerCall) => {
        if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'SLOWLOG');
        replyEntries(call, 'slow', call.argc === 3 ? readCount(call, 2) : DEFAULT_COUNT);
      },
    ),
    command(
      {
        ...SLOWLOG,
        ...ADMIN,
        name: 'slowlog|len',
        arity: 2,
        tips: LEN_TIPS,
        complexity: 'O(1)',
        summary: 'Counts the entries in the slow log.',
      },
      (call: ServerCall) => call.reply.integer(call.server.commandLog.length('slow')),
    ),
    command(
      {
        ...SLOWLOG,
        ...ADMIN,
        name: 'slowlog|reset',
        arity: 2,
        tips: RESET_TIPS,
        complexity: 'O(N) for a log of N entries.',
        summary: 'Clears the slow log.',
      },
      (call: ServerCall) => {
        call.server.commandLog.reset('slow');
        call.reply.ok();
      },
    ),
    command(
      {
        ...SLOWLOG,
        name: 'slowlog|help',
        since: '6.2.0',
        actualSince: '6.0.0',
        arity: 2,
        complexity: 'O(1)',
        summary: 'Lists the subcommands of SLOWLOG.',
      },
      (call) =>
        replyHelp(call, 'SLOWLOG', [
          'GET [<count>]',
          '    Show the latest <count> slow calls: 10 by default, all for -1.',
          '    Each has:',
          "    its ID, Unix time, duration in microseconds, arguments, the client's address,",
          "    and the client's name.",
          'LEN',
          '    Count the entries.',
          'RESET',
          '    Delete all entries.',
        ]),
    ),
  ],
);

export const COMMANDLOG_COMMANDS: readonly Command[] = [commandlog, slowlog];
