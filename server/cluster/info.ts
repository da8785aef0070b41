/** CLUSTER INFO: the state of the cluster, as counts. */
import { packetName } from '../../cluster/format/packet-layout.js';
import type { ClusterNode } from '../../cluster/node.js';
import { NodeFlag } from '../../cluster/packet.js';
import type { ServerCluster } from './cluster.js';
import type { Traffic } from './traffic.js';

/** The lines of CLUSTER INFO, which INFO has too. */
export function clusterInfo({ bus, file, now }: ServerCluster): string {
  const { currentEpoch, isOk, nodes, myself } = now.state;
  const count = (flag: number, onlyVoters = false) =>
    nodes.list.filter((node) => node.has(flag) && (!onlyVoters || node.isVotingPrimary)).length;
  const slots = (holds: (node: ClusterNode) => boolean) =>
    nodes.list.filter(holds).reduce((sum, { slotCount }) => sum + slotCount, 0);
  const { fail, pfail } = NodeFlag;
  const fields = {
    state: isOk ? 'ok' : 'fail',
    slots_assigned: slots(() => true),
    slots_ok: slots(({ isPfailOrFail }) => !isPfailOrFail),
    slots_pfail: slots((node) => node.has(pfail)),
    slots_fail: slots((node) => node.isFailed),
    nodes_pfail: count(pfail),
    nodes_fail: count(fail),
    voting_nodes_pfail: count(pfail, true),
    voting_nodes_fail: count(fail, true),
    known_nodes: nodes.size,
    size: nodes.voters.length,
    current_epoch: currentEpoch,
    my_epoch: myself.epoch,
    config_save_status: file.lastSave.isOk ? 'ok' : 'err',
    config_last_save_time: Math.floor(file.lastSave.atMs / 1000),
    ...packetFields(bus.sent, 'sent'),
    ...packetFields(bus.received, 'received'),
    stats_bytes_sent: bus.sent.bytes,
    stats_bytes_received: bus.received.bytes,
    stats_pubsub_bytes_sent: bus.sent.pubsubBytes,
    stats_pubsub_bytes_received: bus.received.pubsubBytes,
    stats_module_bytes_sent: bus.sent.moduleBytes,
    stats_module_bytes_received: bus.received.moduleBytes,
  };
  const lines = Object.entries(fields).map(([name, value]) => `cluster_${name}:${value}\r\n`);
  return `${lines.join('')}total_cluster_links_buffer_limit_exceeded:${bus.closedByLimit}\r
total_cluster_links_established_inbound:${bus.established.inbound}\r
total_cluster_links_established_outbound:${bus.established.outbound}\r
cluster_io_threaded_reads_processed:0\r
cluster_io_threaded_writes_processed:0\r
cluster_io_threaded_accepts_processed:0\r
cluster_io_main_thread_fallbacks:0\r
`;
}

function packetFields({ packets }: Traffic, direction: string): Record<string, number> {
  const named = packets.flatMap((count, type) => {
    const field = `stats_messages_${packetName(type)}_${direction}`;
    return count === 0 ? [] : [[field, count] as const];
  });
  const all = packets.reduce((sum, count) => sum + count, 0);
  return Object.fromEntries([...named, [`stats_messages_${direction}`, all]]);
}
