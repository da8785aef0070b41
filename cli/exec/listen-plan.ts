/** Decides which addresses get real sockets under `valkey-ts exec --listen`, and which node has which port. */

import { DEFAULT_SHARDS } from '../../project/data-options.js';
import { addressesOf } from '../../project/project-file.js';
import { type Address, distinct, localPorts } from '../../redirect/address.js';
import { isLocal } from '../../redirect/local-servers.js';
import type { ServedAddress } from '../../redirect/routes.js';
import type { ListenPlan, ServerSettings } from './setup.js';

/** @param needed - The addresses that get sockets even without `--listen`. */
export function listenPlanFor(
  setup: ServerSettings,
  listens: boolean,
  needed: readonly Address[],
): ListenPlan {
  if (!listens) return { sockets: needed, nodePorts: [], sentinelPorts: [] };
  const { described, options, plan } = setup;
  const { port } = options;
  const { tlsPort } = plan.config.values;
  const path = plan.config.path('unixsocket');
  const listed = localPorts(described.addresses).filter((one) => one !== tlsPort);
  const nodePorts = nodePortsOf(setup, listed);
  const sockets = [
    ...(path ? [{ host: path, port: 0 }] : []),
    ...[...nodePorts, port, tlsPort].flatMap((one) =>
      one ? { host: 'localhost', port: one } : [],
    ),
    // `port` moves the server away from the default address, unless the file or a variable names that too.
    ...addressesOf(described).filter(
      (one) => port === undefined || (one as Partial<ServedAddress>).source !== 'default',
    ),
    ...needed,
  ];
  return {
    sockets: distinct(sockets.filter(isLocal)),
    nodePorts,
    sentinelPorts: localPorts(described.sentinel?.addresses ?? []),
  };
}

function nodePortsOf(
  { described, options }: ServerSettings,
  listed: readonly number[],
): readonly number[] {
  const { port, replicas, shards } = options;
  const hasNodes = (shards ?? replicas) !== undefined;
  if (hasNodes && !described.hasUsualAddresses && listed.length > 0) return listed;
  if (!hasNodes || described.sentinel) return port === undefined ? listed.slice(0, 1) : [port];
  const length = (shards ?? DEFAULT_SHARDS) * (1 + (replicas ?? 0));
  return port === undefined ? listed : Array.from({ length }, (_, i) => port + i);
}
