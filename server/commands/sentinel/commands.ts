/** SENTINEL: what a Sentinel knows of the primaries it monitors. Some subcommands have an old and a new name. */
import { type Command, command, container } from '../../../datatypes/command/command.js';
import { replyHelp } from '../../../datatypes/command/help.js';
import { noQuorum, quorumReached } from '../../../protocol/refusals/sentinel.js';
import { type CommandSpec, integer, text } from '../../../protocol/spec.js';
import type { ServerCall } from '../../server.js';
import { config } from './config.js';
import { replyInstance, replyInstances } from './describe.js';
import { debug, infoCache, pendingScripts, simulateFailure } from './inspect.js';
import { failover, monitor, remove, reset } from './monitor.js';
import { set } from './set.js';
import { ADMIN, PRIMARY_NAME, primaryNamed, replyText, saveAndReply, serviceOf } from './shared.js';

const HELP = [
  'CKQUORUM <primary-name>',
  '    Say whether enough Sentinels can be reached for a failover.',
  'CONFIG SET param value [param value ...]',
  '    Change settings of this Sentinel.',
  'CONFIG GET <param> [param param param ...]',
  '    Show settings of this Sentinel.',
  'DEBUG [<param> <value> ...]',
  '    Show or change periods and limits, in milliseconds.',
  'GET-PRIMARY-ADDR-BY-NAME <primary-name>',
  '    Say where the primary is now.',
  'FAILOVER <primary-name> [COORDINATED]',
  '    Replace a primary that is up.',
  'FLUSHCONFIG',
  '    Write the configuration file.',
  'INFO-CACHE <primary-name>',
  '    Show the last INFO of a primary and its replicas.',
  'IS-PRIMARY-DOWN-BY-ADDR <ip> <port> <current-epoch> <runid>',
  '    Say whether a primary is down, and vote. Sentinels ask each other.',
  'PRIMARY <primary-name>',
  '    Show a primary.',
  'PRIMARIES',
  '    Show all primaries.',
  'MONITOR <name> <ip> <port> <quorum>',
  '    Begin to watch a primary.',
  'MYID',
  '    Show the ID of this Sentinel.',
  'PENDING-SCRIPTS',
  '    Show scripts that run or wait.',
  'REMOVE <primary-name>',
  '    End watching a primary.',
  'REPLICAS <primary-name>',
  '    Show the replicas of a primary.',
  'RESET <pattern>',
  '    Forget what was learned of primaries with such names.',
  'SENTINELS <primary-name>',
  '    Show the other Sentinels of a primary.',
  'SET <primary-name> <option> <value> [<option> <value> ...]',
  '    Change how a primary is watched.',
  'SIMULATE-FAILURE (CRASH-AFTER-ELECTION|CRASH-AFTER-PROMOTION|HELP) [...]',
  '    End the process in the middle of the next failover.',
];

const help = command(
  {
    ...ADMIN,
    name: 'sentinel|help',
    since: '6.2.0',
    arity: 2,
    flags: ['loading', 'stale'],
    summary: 'Lists the subcommands of SENTINEL.',
  },
  (call) => replyHelp(call, 'SENTINEL', HELP),
);

type Facts = Pick<CommandSpec, 'arity' | 'summary'> & Partial<CommandSpec>;

/** A subcommand with a new name, and the old one that clients use. */
function renamed(
  [now, before]: readonly [now: string, before: string],
  facts: Facts,
  run: (call: ServerCall) => void,
): readonly Command[] {
  const since = now === 'replicas' ? '5.0.0' : '8.0.0';
  return [
    command({ ...ADMIN, ...facts, name: `sentinel|${now}`, since }, run),
    command(
      {
        ...ADMIN,
        ...facts,
        name: `sentinel|${before}`,
        deprecatedSince: since,
        replacedBy: `\`SENTINEL ${now.toUpperCase()}\``,
      },
      run,
    ),
  ];
}

const listPrimaries = renamed(
  ['primaries', 'masters'],
  {
    arity: 2,
    complexity: 'O(N) for N monitored primaries.',
    summary: 'Describes all monitored primaries.',
  },
  (call) => {
    const { state } = serviceOf(call).sentinel;
    replyInstances(call.reply, state, state.primaries.values());
  },
);

const showPrimary = renamed(
  ['primary', 'master'],
  { arity: 3, args: [PRIMARY_NAME], summary: 'Describes one monitored primary.' },
  (call) => replyInstance(call.reply, serviceOf(call).sentinel.state, primaryNamed(call, 2)),
);

const replyMembers = (call: ServerCall, kind: 'peers' | 'replicas') => {
  const primary = primaryNamed(call, 2);
  replyInstances(call.reply, serviceOf(call).sentinel.state, primary[kind].values());
};

const listReplicas = renamed(
  ['replicas', 'slaves'],
  {
    arity: 3,
    args: [PRIMARY_NAME],
    complexity: 'O(N) for N replicas.',
    summary: 'Describes the replicas of a primary.',
  },
  (call) => replyMembers(call, 'replicas'),
);

const listSentinels = command(
  {
    ...ADMIN,
    name: 'sentinel|sentinels',
    arity: 3,
    args: [PRIMARY_NAME],
    complexity: 'O(N) for N other Sentinels.',
    summary: 'Describes the other Sentinels that monitor a primary.',
  },
  (call: ServerCall) => replyMembers(call, 'peers'),
);

const findPrimary = renamed(
  ['get-primary-addr-by-name', 'get-master-addr-by-name'],
  { arity: 3, args: [PRIMARY_NAME], summary: 'Returns the current address of a primary.' },
  (call) => {
    const { state } = serviceOf(call).sentinel;
    const address = state.primaries.get(call.text(2))?.currentAddress;
    if (address === undefined) return call.reply.nilArray();
    call.reply.array(2);
    replyText(call.reply, state.nameOf(address));
    call.reply.text(String(address.port));
  },
);

const isPrimaryDownByAddr = renamed(
  ['is-primary-down-by-addr', 'is-master-down-by-addr'],
  {
    arity: 6,
    args: [text('ip'), integer('port'), integer('current-epoch'), text('runid')],
    summary: 'Reports whether a primary is SDOWN, and votes for a failover leader.',
  },
  (call) => {
    const { sentinel } = serviceOf(call);
    const [port, epoch] = [call.int(3), call.int(4)];
    const answer = sentinel.isPrimaryDownByAddr(call.text(2), port, epoch, call.text(5));
    call.reply.array(3);
    call.reply.integer(Number(answer.isDown));
    replyText(call.reply, answer.leader || '*');
    call.reply.integer(answer.epoch);
  },
);

const myId = command(
  {
    ...ADMIN,
    name: 'sentinel|myid',
    since: '6.2.0',
    arity: 2,
    summary: "Returns this Sentinel's permanent ID.",
  },
  (call: ServerCall) => call.reply.text(serviceOf(call).sentinel.state.id),
);

const flushConfig = command(
  {
    ...ADMIN,
    name: 'sentinel|flushconfig',
    arity: 2,
    summary: 'Saves the configuration file, recreating it if it was deleted.',
  },
  saveAndReply,
);

const checkQuorum = command(
  {
    ...ADMIN,
    name: 'sentinel|ckquorum',
    arity: 3,
    args: [PRIMARY_NAME],
    complexity: '',
    summary: 'Checks whether enough Sentinels are reachable for a failover.',
  },
  (call: ServerCall) => {
    const quorum = serviceOf(call).sentinel.quorumOf(primaryNamed(call, 2));
    const { hasMajority, hasQuorum, usable } = quorum;
    if (!hasMajority || !hasQuorum) throw noQuorum(usable, hasQuorum, hasMajority);
    call.reply.simple(quorumReached(usable));
  },
);

export const sentinel = container(
  {
    ...ADMIN,
    name: 'sentinel',
    arity: -2,
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands of Sentinel mode.',
  },
  [
    checkQuorum,
    config,
    debug,
    failover,
    ...findPrimary,
    flushConfig,
    help,
    infoCache,
    ...isPrimaryDownByAddr,
    ...listPrimaries,
    ...listReplicas,
    listSentinels,
    monitor,
    myId,
    pendingScripts,
    remove,
    reset,
    set,
    ...showPrimary,
    simulateFailure,
  ],
);
