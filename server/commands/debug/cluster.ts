/** DEBUG in a cluster: has the node ignore packets and lose connections. Without a cluster most of it does nothing. */

import { closeLink } from '../../../cluster/handshake.js';
import type { ClusterSettings } from '../../../cluster/state.js';
import { unknownNode } from '../../../protocol/refusals/cluster-commands.js';
import { wrongSubcommandArity } from '../../../protocol/refusals/common.js';
import {
  DEBUG_WITHOUT_CLUSTER,
  LINK_TO_MYSELF,
  unknownDirection,
} from '../../../protocol/refusals/server.js';
import type { ServerCall } from '../../server.js';
import { replyWhenSaved } from '../cluster/saved-reply.js';
import { isOn } from './switch.js';

/** DROP-CLUSTER-PACKET-FILTER. */
export function setDropFilter(call: ServerCall): void {
  const type = call.int(2);
  const { cluster } = call.server;
  if (cluster !== null) cluster.bus.dropFilter = type;
  call.reply.ok();
}

/** CLOSE-CLUSTER-LINK-ON-PACKET-DROP. */
export function setCloseOnDrop(call: ServerCall): void {
  const { cluster } = call.server;
  if (cluster !== null) cluster.bus.closesOnDrop = isOn(call);
  call.reply.ok();
}

function setting(name: 'skipsRandomPings' | 'skipsReconnects') {
  return (call: ServerCall) => {
    const settings: ClusterSettings | undefined = call.server.cluster?.state.settings;
    if (settings !== undefined) settings[name] = isOn(call);
    call.reply.ok();
  };
}

/** DISABLE-CLUSTER-RANDOM-PING. */
export const skipRandomPings = setting('skipsRandomPings');
/** DISABLE-CLUSTER-RECONNECTION. */
export const skipReconnects = setting('skipsReconnects');

/** CLUSTER-FAILOVER-DELAY and CLUSTER-FAILOVER-EPOCH. */
export function electionSetting(name: 'failoverDelayMs' | 'failoverEpoch') {
  return (call: ServerCall) => {
    const value = call.int(2);
    const settings: ClusterSettings | undefined = call.server.cluster?.state.settings;
    if (settings !== undefined) settings[name] = value < 0 ? undefined : value;
    call.reply.ok();
  };
}

/** BIO-DRAIN: replies when no save of nodes.conf is under way. */
export function awaitSaves(call: ServerCall): void {
  const { cluster } = call.server;
  if (!call.is(2, 'bio_cluster_save')) throw wrongSubcommandArity(call.text(1), 'DEBUG');
  if (cluster === null) return call.reply.ok();
  cluster.file.saveAgain();
  replyWhenSaved(call, cluster);
}

/** CLUSTER-REPLICA-PRIORITY: what this node has heard of another's priority. */
export function replicaPriority(call: ServerCall): void {
  const { cluster } = call.server;
  if (cluster === null) throw DEBUG_WITHOUT_CLUSTER;
  const node = cluster.state.nodes.get(call.text(2));
  if (node === undefined) throw unknownNode(call.text(2));
  call.reply.integer(node.extensions.replicaPriority);
}

/**
 * CLUSTERLINK KILL: closes the connection that another node has opened (`from`), the own one (`to`), or both (`all`).
 */
export function closeLinks(call: ServerCall): void {
  if (!call.is(2, 'kill')) throw wrongSubcommandArity(call.text(1), 'DEBUG');
  const { cluster } = call.server;
  if (cluster === null) throw DEBUG_WITHOUT_CLUSTER;
  const [direction, id] = [call.word(3), call.text(4)];
  const node = cluster.state.nodes.get(id);
  if (node === undefined) throw unknownNode(id);
  if (node.isMyself) throw LINK_TO_MYSELF;
  const { inbound, outbound } = node.contact;
  const links = { from: [inbound], to: [outbound], all: [outbound, inbound] };
  if (direction !== 'from' && direction !== 'to' && direction !== 'all') {
    throw unknownDirection(call.text(3));
  }
  for (const link of links[direction]) if (link !== null) closeLink(cluster.now.state, link);
  call.reply.ok();
}
