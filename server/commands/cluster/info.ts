/** CLUSTER INFO, NODES, SLOTS and the like: what this node knows of the cluster. */
import { reportersOf } from '../../../cluster/failure-detection.js';
import type { Command } from '../../../datatypes/command/command.js';
import { NOT_A_PRIMARY } from '../../../protocol/refusals/cluster-commands.js';
import { block, integer, oneOf, text, word } from '../../../protocol/spec.js';
import { clusterInfo } from '../../cluster/info.js';
import { inCluster, type NodeCommand, nodeAt } from './in-cluster.js';
import { nodeLines, replyLinks, replyShards, replySlots } from './reports.js';
import { slotStats } from './slot-stats.js';

const countReports: NodeCommand = (call, { now }) => {
  call.reply.integer(reportersOf(now.state, nodeAt(call, 2, now.state)).length);
};

const info: NodeCommand = ({ reply }, cluster) => reply.verbatim('txt', clusterInfo(cluster));

const myId: NodeCommand = ({ reply }, { now }) => reply.text(now.state.myself.id);

const myShardId: NodeCommand = ({ reply }, { now }) => reply.text(now.state.myself.shardId);

const nodes: NodeCommand = (call, { now }) => {
  const { state } = now;
  call.reply.verbatim('txt', nodeLines(call, state, state.nodes).join(''));
};

const replicas: NodeCommand = (call, { now }) => {
  const { state } = now;
  const primary = nodeAt(call, 2, state);
  if (primary.isReplica) throw NOT_A_PRIMARY;
  const lines = nodeLines(call, state, primary.replicas);
  call.reply.array(lines.length);
  for (const line of lines) call.reply.text(line.trimEnd());
};

const shards: NodeCommand = (call, { now }) => replyShards(call, now.state);

const slots: NodeCommand = (call, { now }) => replySlots(call, now.state);

export const INFO_COMMANDS: readonly Command[] = [
  inCluster(
    {
      name: 'cluster|count-failure-reports',
      group: 'cluster',
      since: '3.0.0',
      arity: 3,
      flags: ['admin', 'stale'],
      acl: ['dangerous'],
      tips: ['nondeterministic_output'],
      args: [text('node-id')],
      complexity: 'O(N) for N reports.',
      summary: 'Counts the nodes that report a node as failed.',
    },
    countReports,
  ),
  inCluster(
    {
      name: 'cluster|info',
      group: 'cluster',
      since: '3.0.0',
      arity: 2,
      flags: ['loading', 'stale'],
      tips: ['nondeterministic_output'],
      complexity: 'O(1)',
      summary: 'Returns the state of the cluster as this node sees it.',
    },
    info,
  ),
  inCluster(
    {
      name: 'cluster|links',
      group: 'cluster',
      since: '7.0.0',
      arity: 2,
      flags: ['stale'],
      tips: ['nondeterministic_output'],
      complexity: 'O(N) for N known nodes.',
      summary: "Lists this node's cluster bus connections.",
    },
    replyLinks,
  ),
  inCluster(
    {
      name: 'cluster|myid',
      group: 'cluster',
      since: '3.0.0',
      arity: 2,
      flags: ['loading', 'stale'],
      complexity: 'O(1)',
      summary: 'Returns the ID of this node.',
    },
    myId,
  ),
  inCluster(
    {
      name: 'cluster|myshardid',
      group: 'cluster',
      since: '7.2.0',
      arity: 2,
      flags: ['loading', 'stale'],
      tips: ['nondeterministic_output'],
      complexity: 'O(1)',
      summary: "Returns this node's shard ID.",
    },
    myShardId,
  ),
  inCluster(
    {
      name: 'cluster|nodes',
      group: 'cluster',
      since: '3.0.0',
      arity: 2,
      flags: ['loading', 'stale'],
      tips: ['nondeterministic_output'],
      complexity: 'O(N) for N known nodes.',
      summary: 'Describes the known nodes, one per line.',
    },
    nodes,
  ),
  inCluster(
    {
      name: 'cluster|replicas',
      group: 'cluster',
      since: '5.0.0',
      arity: 3,
      flags: ['admin', 'stale'],
      acl: ['dangerous'],
      tips: ['nondeterministic_output'],
      args: [text('node-id')],
      complexity: 'O(N) for N replicas.',
      summary: 'Lists the replicas of a primary.',
    },
    replicas,
  ),
  inCluster(
    {
      name: 'cluster|shards',
      group: 'cluster',
      since: '7.0.0',
      arity: 2,
      flags: ['loading', 'stale'],
      tips: ['nondeterministic_output'],
      complexity: 'O(N) for N known nodes.',
      changes: [{ since: '9.1.0', reply: ['*.id', '*.nodes.*.availability-zone'] }],
      summary: 'Lists the shards with their slots and nodes.',
    },
    shards,
  ),
  inCluster(
    {
      name: 'cluster|slaves',
      group: 'cluster',
      since: '3.0.0',
      arity: 3,
      flags: ['admin', 'stale'],
      acl: ['dangerous'],
      tips: ['nondeterministic_output'],
      args: [text('node-id')],
      complexity: 'O(N) for N replicas.',
      deprecatedSince: '5.0.0',
      replacedBy: '`CLUSTER REPLICAS`',
      summary: 'Lists the replicas of a primary.',
    },
    replicas,
  ),
  inCluster(
    {
      name: 'cluster|slot-stats',
      group: 'cluster',
      since: '8.0.0',
      redisSince: '8.2.0',
      arity: -4,
      flags: ['loading', 'stale'],
      tips: ['nondeterministic_output', 'request_policy:all_shards'],
      args: [
        oneOf('filter', [
          block('slotsrange', [integer('start-slot'), integer('end-slot')], {
            token: 'SLOTSRANGE',
          }),
          block(
            'orderby',
            [
              text('metric'),
              integer('limit', { token: 'LIMIT', optional: true }),
              oneOf('order', [word('ASC'), word('DESC')], { optional: true }),
            ],
            { token: 'ORDERBY' },
          ),
        ]),
      ],
      complexity: 'O(N) for N slots; O(N log N) with ORDERBY.',
      summary: 'Returns per-slot usage statistics.',
    },
    slotStats,
  ),
  inCluster(
    {
      name: 'cluster|slots',
      group: 'cluster',
      since: '3.0.0',
      arity: 2,
      flags: ['loading', 'stale'],
      tips: ['nondeterministic_output'],
      complexity: 'O(N) for N known nodes.',
      changes: [
        { since: '7.0.0', reply: ['*.*.3'] },
        { since: '9.1.0', reply: ['*.*.3.availability-zone'] },
      ],
      summary: 'Lists slot ranges and the nodes that serve them.',
    },
    slots,
  ),
];
