/** How clients reach a node of the cluster. */
import type { ClusterNode } from '../../cluster/node.js';
import type { Client } from '../clients/state/client.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { Endpoint } from '../context/listen.js';

/** In place of a host name that is not known. */
const NO_HOSTNAME = '?';

/** By the local address of a connection, and then by the port of a node. Only `valkey-ts exec` has any. */
const otherEndpoints = new Map<string, ReadonlyMap<number, Endpoint>>();

/** Tells the clients of one listening socket other addresses of the nodes, by their ports. @internal */
export function announceAt(localAddress: string, endpoints: ReadonlyMap<number, Endpoint>): void {
  otherEndpoints.set(localAddress, endpoints);
}

/** @internal */
export function otherEndpoint({ transport }: Client, { ports }: ClusterNode): Endpoint | undefined {
  if (otherEndpoints.size === 0 || transport === null) return undefined;
  return otherEndpoints.get(transport.localAddress)?.get(ports.tcp);
}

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
    otherEndpoint(client, node)?.host ||
    (usesIpv6 ? extensions.clientIpv6 : extensions.clientIpv4) ||
    ip
  );
}

/** The port that a client is told: the one for TLS if it uses TLS itself. */
export function portFor(client: Client, node: ClusterNode): number {
  const { extensions, ports } = node;
  return client.transport?.isSecure
    ? extensions.clientTlsPort || ports.tls
    : otherEndpoint(client, node)?.port || extensions.clientPort || ports.tcp;
}

/** The port at which a node serves its replicas. */
export function replicationPortOf({ ports }: ClusterNode, values: ConfigValues): number {
  return values.tlsReplication ? ports.tls : ports.tcp;
}
