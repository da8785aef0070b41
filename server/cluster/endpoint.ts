/** How clients reach a node of the cluster. */
import type { ClusterNode } from '../../cluster/node.js';
import type { Client } from '../clients/state/client.js';
import type { ConfigValues } from '../config/parameters/table.js';

/** In place of a host name that is not known. */
const NO_HOSTNAME = '?';

/** The host that a client is told, by `cluster-preferred-endpoint-type`; null: the one that it has connected to. */
export function hostFor(client: Client, node: ClusterNode, values: ConfigValues): string | null {
  const { clusterPreferredEndpointType: type } = values;
  if (type === 'unknown-endpoint') return null;
  return type === 'hostname' ? node.extensions.hostname || NO_HOSTNAME : ipFor(client, node);
}

/** The IP address that a client is told: the one that is announced to clients with such addresses, if any. */
export function ipFor(client: Client, node: ClusterNode): string {
  const { extensions, ip } = node;
  const usesIpv6 = client.transport?.remoteIp.includes(':');
  return (
    client.nodeAddresses?.get(node.ports.tcp)?.host ||
    (usesIpv6 ? extensions.clientIpv6 : extensions.clientIpv4) ||
    ip
  );
}

/** The port that a client is told: the one for TLS if it uses TLS itself. */
export function portFor(client: Client, node: ClusterNode): number {
  const { extensions, ports } = node;
  return client.transport?.isSecure
    ? extensions.clientTlsPort || ports.tls
    : client.nodeAddresses?.get(node.ports.tcp)?.port || extensions.clientPort || ports.tcp;
}

/** The port at which a node serves its replicas. */
export function replicationPortOf({ ports }: ClusterNode, values: ConfigValues): number {
  return values.tlsReplication ? ports.tls : ports.tcp;
}
