/** What a node tells of the cluster: the replies of CLUSTER NODES, SLOTS, SHARDS and LINKS. */

import { describeNode } from '../../../cluster/format/nodes-conf.js';
import type { ClusterNode, Link } from '../../../cluster/node.js';
import { savedNode, savedState } from '../../../cluster/saved-state.js';
import type { ClusterState } from '../../../cluster/state.js';
import { slotRanges } from '../../../datatypes/keyspace/slot-set.js';
import { copied } from '../../../protocol/bytes/byte-views.js';
import { ReplyWriter } from '../../../protocol/reply.js';
import type { ServerCluster } from '../../cluster/cluster.js';
import { hostFor, ipFor, portFor } from '../../cluster/endpoint.js';
import { EMPTY_QUEUE_BYTES } from '../../cluster/link.js';
import type { ServerCall } from '../../server.js';

const ENDPOINTS_BYTES = 1024;

/** Nodes as in CLUSTER NODES, each in a line that ends with a line feed. */
export function nodeLines(
  { client }: ServerCall,
  state: ClusterState,
  nodes: Iterable<ClusterNode>,
): string[] {
  const open = savedState(state);
  return Array.from(nodes, (node) =>
    describeNode(savedNode(state, node), open, `${ipFor(client, node)}:${portFor(client, node)}`),
  );
}

/** Writes the reply of CLUSTER SLOTS. */
export function replySlots(call: ServerCall, state: ClusterState): void {
  const { reply } = call;
  const ranges = state.nodes.list
    .filter(({ isPrimary }) => isPrimary)
    .flatMap((owner) => {
      const ranges = slotRanges(owner.slots);
      if (ranges.length === 0) return [];
      const replicas = [...owner.replicas].filter(
        (replica) => !replica.isFailed && offsetOf(state, replica) > 0,
      );
      // There can be thousands of ranges: what is the same for all of an owner is encoded once.
      const endpoints = endpointsOf(call, [owner, ...replicas]);
      const length = 3 + replicas.length;
      return ranges.map(([first, last]) => ({ first, last, length, endpoints }));
    })
    .sort((a, b) => a.first - b.first);
  reply.array(ranges.length);
  for (const { endpoints, first, last, length } of ranges) {
    reply.array(length);
    reply.integer(first);
    reply.integer(last);
    reply.raw(endpoints);
  }
}

/** The encoded endpoints of nodes. */
function endpointsOf(call: ServerCall, nodes: readonly ClusterNode[]): Uint8Array {
  const reply = new ReplyWriter(call.server.context.arena, ENDPOINTS_BYTES);
  reply.resp = call.reply.resp;
  for (const node of nodes) replyEndpoint(call, reply, node);
  return reply.consume(copied);
}

/** Writes a node's endpoint, ID and networking metadata. */
function replyEndpoint(
  { client, server }: ServerCall,
  reply: ReplyWriter,
  node: ClusterNode,
): void {
  const { values } = server.context.config;
  const { clusterPreferredEndpointType: type } = values;
  const { availabilityZone, hostname } = node.extensions;
  const more = {
    ip: type === 'ip' ? '' : ipFor(client, node),
    hostname: type === 'hostname' ? '' : hostname,
    'availability-zone': availabilityZone,
  };
  const host = hostFor(client, node, values);
  reply.array(4);
  if (host === null) reply.nil();
  else reply.text(host);
  reply.integer(portFor(client, node));
  reply.text(node.id);
  const present = Object.entries(more).filter(([, value]) => value !== '');
  reply.map(present.length);
  for (const [name, value] of present) {
    reply.text(name);
    reply.text(value);
  }
}

function offsetOf({ host }: ClusterState, node: ClusterNode): number {
  return node.isMyself ? host.replicationOffset() : node.replicationOffset;
}

/** Writes the reply of CLUSTER SHARDS. */
export function replyShards(call: ServerCall, state: ClusterState): void {
  const { reply } = call;
  const shards = new Map<string, ClusterNode[]>();
  for (const node of state.nodes) {
    if (!node.isInHandshake) shards.getOrInsert(node.shardId, []).push(node);
  }
  reply.array(shards.size);
  for (const [id, nodes] of shards) {
    const ranges = nodes.flatMap((node) => slotRanges(node.slots));
    reply.map(3);
    reply.text('slots');
    reply.array(ranges.length * 2);
    for (const [first, last] of ranges) {
      reply.integer(first);
      reply.integer(last);
    }
    reply.text('nodes');
    reply.array(nodes.length);
    for (const node of nodes) replyFields(call, shardFields(call, state, node));
    reply.text('id');
    reply.text(id);
  }
}

type Fields = Readonly<Record<string, string | number | null>>;

function shardFields({ client, server }: ServerCall, state: ClusterState, node: ClusterNode) {
  const { extensions, ports } = node;
  const offset = offsetOf(state, node);
  const health = node.isReplica && offset === 0 ? 'loading' : 'online';
  return {
    id: node.id,
    ...(ports.tcp > 0 && {
      port: client.nodeAddresses?.get(ports.tcp)?.port || extensions.clientPort || ports.tcp,
    }),
    ...(ports.tls > 0 && { 'tls-port': extensions.clientTlsPort || ports.tls }),
    ip: ipFor(client, node),
    endpoint: hostFor(client, node, server.context.config.values) ?? '',
    ...(extensions.hostname !== '' && { hostname: extensions.hostname }),
    role: node.isReplica ? 'replica' : 'master',
    'replication-offset': offset,
    health: node.isFailed ? 'fail' : health,
    ...(extensions.availabilityZone !== '' && {
      'availability-zone': extensions.availabilityZone,
    }),
  };
}

/** Writes the reply of CLUSTER LINKS. */
export function replyLinks(call: ServerCall, { bus, now }: ServerCluster): void {
  const { state } = now;
  const links = state.nodes.list.flatMap(({ contact: { inbound, outbound } }) =>
    [outbound, inbound].filter((link): link is Link => link !== null),
  );
  call.reply.array(links.length);
  for (const link of links) {
    const size = bus.queueBytes(link);
    replyFields(call, {
      direction: link.isInbound ? 'from' : 'to',
      node: link.node?.id ?? '',
      'create-time': state.dateOf(link.createdAtMs),
      events: size > EMPTY_QUEUE_BYTES ? 'rw' : 'r',
      'send-buffer-allocated': size,
      'send-buffer-used': size,
    });
  }
}

/** Writes a map. */
export function replyFields({ reply }: ServerCall, fields: Fields): void {
  const entries = Object.entries(fields);
  reply.map(entries.length);
  for (const [name, value] of entries) {
    reply.text(name);
    if (value === null) reply.nil();
    else if (typeof value === 'number') reply.integer(value);
    else reply.text(value);
  }
}
