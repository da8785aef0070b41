/** What the settings of this server mean to the cluster. */

import { isPlainText } from '../../cluster/format/texts.js';
import type { Extensions, NodePorts } from '../../cluster/packet.js';
import type { ClusterSettings } from '../../cluster/state.js';
import type { Config } from '../config/config.js';
import type { ConfigValues } from '../config/parameters/table.js';

/** Without `cluster-port`, the bus port is the client port plus this. */
export const BUS_PORT_OFFSET = 10_000;

export function settingsOf(values: ConfigValues): ClusterSettings {
  return {
    nodeTimeoutMs: values.clusterNodeTimeout,
    pingIntervalMs: values.clusterPingInterval,
    replicaValidityFactor: values.clusterReplicaValidityFactor,
    migrationBarrier: values.clusterMigrationBarrier,
    allowReplicaMigration: values.clusterAllowReplicaMigration,
    replicaNoFailover: values.clusterReplicaNoFailover,
    requireFullCoverage: values.clusterRequireFullCoverage,
    allowReadsWhenDown: values.clusterAllowReadsWhenDown,
    allowPubsubshardWhenDown: values.clusterAllowPubsubshardWhenDown,
    manualFailoverTimeoutMs: values.clusterManualFailoverTimeout,
    blacklistTtlMs: values.clusterBlacklistTtl * 1000,
    messageGossipPerc: values.clusterMessageGossipPerc,
    announceIp: values.clusterAnnounceIp,
    replicationPingPeriodMs: values.replPingReplicaPeriod * 1000,
  };
}

/** The port of the bus, for listening. */
export function busPort(values: ConfigValues, clientPorts: Omit<NodePorts, 'bus'>): number {
  const port = values.tlsCluster ? clientPorts.tls : clientPorts.tcp;
  return values.clusterPort || port + BUS_PORT_OFFSET;
}

/** The ports at which others reach this server. */
export function ownPorts(values: ConfigValues, clientPorts: Omit<NodePorts, 'bus'>): NodePorts {
  return {
    tcp: values.clusterAnnouncePort || clientPorts.tcp,
    tls: values.clusterAnnounceTlsPort || clientPorts.tls,
    bus: values.clusterAnnounceBusPort || busPort(values, clientPorts),
  };
}

/** The texts in `ownExtensions` whose parameters accept more than nodes.conf can hold. */
const FREE_TEXTS = ['availability-zone', 'cluster-announce-client-ipv6'] as const;

/** Rejects a CONFIG SET of such a text. One in the configuration only gets a warning, because earlier versions stored it there. */
export function guardOwnTexts(config: Config, warn: (message: string) => void): void {
  for (const name of FREE_TEXTS) {
    const reason = 'nodes.conf cannot hold spaces, or ASCII punctuation other than -./:_`';
    const isFit = () => isPlainText(config.text(name));
    if (!isFit()) warn(`Other nodes are not told this node's ${name}, because ${reason}.`);
    config.onChange(name, () => (isFit() ? undefined : reason));
  }
}

export function ownExtensions(values: ConfigValues): Extensions {
  return {
    hostname: values.clusterAnnounceHostname,
    nodename: values.clusterAnnounceHumanNodename,
    availabilityZone: values.availabilityZone,
    clientIpv4: values.clusterAnnounceClientIpv4,
    clientIpv6: values.clusterAnnounceClientIpv6,
    clientPort: values.clusterAnnounceClientPort,
    clientTlsPort: values.clusterAnnounceClientTlsPort,
    replicaPriority: values.clusterReplicaPriority,
    // The cluster's logic adds these.
    shardId: '',
    forgotten: [],
  };
}
