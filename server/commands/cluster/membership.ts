/** CLUSTER MEET, FORGET, REPLICATE and the like: which nodes there are, and what they are. */
import { isIP, SocketAddress } from 'node:net';
import {
  type ForgetRefusal,
  forgetNode,
  type ReplicateRefusal,
  replicate as replicateFrom,
  reset,
  setInitialEpoch,
  stopReplicating,
  bumpEpoch as takeNewestEpoch,
} from '../../../cluster/administration.js';
import type { Command } from '../../../datatypes/command/command.js';
import { emptyDatabases } from '../../../datatypes/keys/databases.js';
import {
  BUS_PORT_OUT_OF_RANGE,
  configNotSaved,
  EPOCH_AMONG_OTHERS,
  FORGET_MYSELF,
  FORGET_PRIMARY,
  HAS_EPOCH,
  invalidAddress,
  invalidBasePort,
  invalidBusPort,
  invalidEpoch,
  PORT_OUT_OF_RANGE,
  REPLICATE_MYSELF,
  REPLICATE_REPLICA,
  REPLICATE_WITH_DATA,
  RESET_WITH_KEYS,
} from '../../../protocol/refusals/cluster-commands.js';
import { SYNTAX_ERROR, wrongSubcommandArity } from '../../../protocol/refusals/common.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import { block, integer, oneOf, text, word } from '../../../protocol/spec.js';
import { BUS_PORT_OFFSET } from '../../cluster/own-settings.js';
import { PEER_BYTES } from '../../keyspace/heap-owner.js';
import type { ServerCall } from '../../server.js';
import {
  ADMINISTRATION,
  hasKeys,
  inCluster,
  type NodeCommand,
  nodeAt,
  requesterOf,
} from './in-cluster.js';
import { replyWhenSaved } from './saved-reply.js';

const MAX_PORT = 65_535;

const FORGET_REFUSALS: Readonly<Record<ForgetRefusal, Refusal>> = {
  myself: FORGET_MYSELF,
  'own-primary': FORGET_PRIMARY,
};
const REPLICATE_REFUSALS: Readonly<Record<ReplicateRefusal, Refusal>> = {
  myself: REPLICATE_MYSELF,
  'is-a-replica': REPLICATE_REPLICA,
  'has-slots': REPLICATE_WITH_DATA,
};

const bumpEpoch: NodeCommand = (call, cluster) => {
  const { now } = cluster;
  const isNew = now.change(takeNewestEpoch);
  const text = `${isNew ? 'BUMPED' : 'STILL'} ${now.state.myself.configEpoch}`;
  replyWhenSaved(call, cluster, (reply) => reply.simple(text));
};

const forget: NodeCommand = (call, cluster) => {
  const { now } = cluster;
  const { nodes, nowMs } = now.state;
  const id = call.text(2);
  // The blacklist of another node may have arrived by gossip first.
  if (nodes.get(id) === undefined && nodes.blacklistAt(nowMs).has(id)) return call.reply.ok();
  const node = nodeAt(call, 2, now.state);
  const refused = now.change((state) => forgetNode(state, node));
  if (refused !== undefined) throw FORGET_REFUSALS[refused];
  call.server.context.log.notice(`Cluster forget ${id} (user ${requesterOf(call)}).`);
  replyWhenSaved(call, cluster);
};

const meet: NodeCommand = (call, { now }) => {
  if (call.argc > 5) throw wrongSubcommandArity(call.text(1), 'CLUSTER');
  const ip = call.text(2);
  const port = call.int(3, invalidBasePort(call.text(3)));
  if (port <= 0 || port > MAX_PORT) throw PORT_OUT_OF_RANGE;
  const bus = call.argc > 4 ? call.int(4, invalidBusPort(call.text(4))) : port + BUS_PORT_OFFSET;
  if (bus <= 0 || bus > MAX_PORT) throw BUS_PORT_OUT_OF_RANGE;
  if (isIP(ip) === 0 || ip.includes('%')) throw invalidAddress(ip, call.text(3));
  const usesTls = call.server.context.config.values.tlsCluster;
  call.heap.retain(PEER_BYTES);
  // If there is a handshake with this address already, that one goes on.
  now.meet(canonicalIp(ip), usesTls ? { tcp: 0, tls: port, bus } : { tcp: port, tls: 0, bus });
  call.server.context.log.notice(`Cluster meet ${ip}:${port} (user ${requesterOf(call)}).`);
  call.reply.ok();
};

/** The form of an IPv6 address that sockets report, so that addresses can be compared as text. */
function canonicalIp(address: string): string {
  return new SocketAddress({ address, family: isIP(address) === 6 ? 'ipv6' : 'ipv4' }).address;
}

const replicate: NodeCommand = (call, cluster) => {
  const { now } = cluster;
  if (call.argc > 4) throw wrongSubcommandArity(call.text(1), 'CLUSTER');
  if (call.argc === 4) {
    if (!call.is(2, 'no') || !call.is(3, 'one')) {
      throw wrongSubcommandArity(call.text(1), 'CLUSTER');
    }
    if (now.state.myself.isReplica) leaveShard(call, cluster);
    return replyWhenSaved(call, cluster);
  }
  const primary = nodeAt(call, 2, now.state);
  const { myself } = now.state;
  const mayFollow = primary !== myself && !primary.isReplica;
  if (mayFollow && myself.isPrimary && hasKeys(call)) throw REPLICATE_WITH_DATA;
  const refused = now.change((state) => replicateFrom(state, primary));
  if (refused !== undefined) throw REPLICATE_REFUSALS[refused];
  replyWhenSaved(call, cluster);
};

const leaveShard: NodeCommand = (call, { now }) => {
  const { config, log } = call.server.context;
  log.notice(`Stop replication and turning myself into empty primary (${requesterOf(call)}).`);
  now.change(stopReplicating);
  deleteAll(call, config.values.replicaLazyFlush);
};

const resetNode: NodeCommand = (call, cluster) => {
  const { now } = cluster;
  if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'CLUSTER');
  const isHard = call.argc === 3 && call.is(2, 'hard');
  if (call.argc === 3 && !isHard && !call.is(2, 'soft')) throw SYNTAX_ERROR;
  const { isReplica } = now.state.myself;
  if (!isReplica && hasKeys(call)) throw RESET_WITH_KEYS;
  call.server.context.log.notice(`Cluster reset (user ${requesterOf(call)}).`);
  now.change((state) => reset(state, isHard));
  if (isReplica) deleteAll(call, call.keyspace.settings.lazyfreeLazyUserFlush);
  replyWhenSaved(call, cluster);
};

/** Deletes the data that a former replica has from its primary, so that a restart does not bring it back either. */
function deleteAll({ effects, keyspace }: ServerCall, isAsync: boolean): void {
  emptyDatabases(effects, keyspace.databases, isAsync);
  keyspace.observer.flushedAll();
  effects.propagateAs(['FLUSHALL']);
}

const saveConfig: NodeCommand = (call, cluster) => {
  let failure: Refusal | null = null;
  cluster.file.saveAgain((reason) => {
    failure = configNotSaved(reason);
  });
  replyWhenSaved(call, cluster, (reply) => (failure === null ? reply.ok() : reply.error(failure)));
};

const setConfigEpoch: NodeCommand = (call, cluster) => {
  const { now } = cluster;
  const epoch = call.int(2);
  const { nodes, myself } = now.state;
  if (epoch < 0) throw invalidEpoch(epoch);
  if (nodes.size > 1) throw EPOCH_AMONG_OTHERS;
  if (myself.configEpoch !== 0) throw HAS_EPOCH;
  now.change((state) => setInitialEpoch(state, epoch));
  replyWhenSaved(call, cluster);
};

export const MEMBERSHIP_COMMANDS: readonly Command[] = [
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|bumpepoch',
      since: '3.0.0',
      arity: 2,
      tips: ['nondeterministic_output'],
      complexity: 'O(1)',
      summary: 'Gives this node the highest config epoch, so that its slot claims take precedence.',
    },
    bumpEpoch,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|forget',
      since: '3.0.0',
      arity: 3,
      args: [text('node-id')],
      complexity: 'O(1)',
      summary: 'Makes this node forget another node.',
    },
    forget,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|meet',
      since: '3.0.0',
      arity: -4,
      args: [
        text('ip'),
        integer('port'),
        integer('cluster-bus-port', { since: '4.0.0', optional: true }),
      ],
      complexity: 'O(1)',
      summary: 'Connects to another node so that both join the same cluster.',
    },
    meet,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|replicate',
      since: '3.0.0',
      arity: -3,
      // `NO ONE` deletes all data, and the functions with it.
      flags: [...ADMINISTRATION.flags, 'noscript'],
      args: [
        oneOf('args', [
          text('node-id'),
          block('no-one', [word('NO'), word('ONE')], { since: '9.0.0' }),
        ]),
      ],
      complexity: 'O(1)',
      changes: [{ since: '9.0.0', arity: 3 }],
      summary: 'Makes this node a replica of another node, or turns it into an empty primary.',
    },
    replicate,
  ),
  inCluster(
    {
      name: 'cluster|reset',
      group: 'cluster',
      since: '3.0.0',
      arity: -2,
      flags: ['admin', 'noscript', 'stale'],
      acl: ['dangerous'],
      args: [oneOf('reset-type', [word('HARD'), word('SOFT')], { optional: true })],
      complexity: 'O(N) for N known nodes. A replica also deletes all its keys.',
      summary:
        'Forgets all other nodes and slot assignments. HARD also resets the node ID and epochs.',
    },
    resetNode,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|saveconfig',
      since: '3.0.0',
      arity: 2,
      complexity: 'O(1)',
      summary: 'Writes the cluster configuration file.',
    },
    saveConfig,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|set-config-epoch',
      since: '3.0.0',
      arity: 3,
      args: [integer('config-epoch')],
      complexity: 'O(1)',
      summary: 'Sets the config epoch of a new node.',
    },
    setConfigEpoch,
  ),
];
