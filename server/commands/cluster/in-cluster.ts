/** Commands that only a node of a cluster can carry out. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { ClusterState } from '../../../cluster/state.js';
import { type Command, type CommandExtras, command } from '../../../datatypes/command/command.js';
import { countVisibleKeys } from '../../../datatypes/keyspace/slot-keys.js';
import { NO_CLUSTER } from '../../../protocol/refusals/cluster.js';
import { unknownNode } from '../../../protocol/refusals/cluster-commands.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import type { CommandSpec } from '../../../protocol/spec.js';
import type { Change } from '../../../protocol/versions.js';
import type { ServerCluster } from '../../cluster/cluster.js';
import type { ServerCall } from '../../server.js';

/** The part of the spec that administrative subcommands share. */
export const ADMINISTRATION = {
  group: 'cluster',
  flags: ['admin', 'stale', 'no_async_loading'],
  acl: ['dangerous'],
} as const satisfies Partial<CommandSpec>;

/** The change that made a command work on a standalone server too. */
export function withoutCluster(since: string): Change {
  return { since, form: { title: 'outside a cluster', onlyIn: 'standalone', error: NO_CLUSTER } };
}

/** Runs a command on a node. */
export type NodeCommand = (call: ServerCall, cluster: ServerCluster) => void;

/** Declares a command that is refused without a cluster. */
export function inCluster(
  spec: CommandSpec,
  run: NodeCommand,
  extras: CommandExtras = {},
): Command {
  const runInCluster = (call: ServerCall) => {
    const { cluster } = call.server;
    if (cluster === null) throw NO_CLUSTER;
    run(call, cluster);
  };
  return command(spec, runInCluster, extras);
}

/** The calling client, for the log. */
export function requesterOf({ client, server }: ServerCall): string {
  return `request from '${server.clients.identify(client)}'`;
}

/** Whether any database has keys. Keys that are being deleted or imported do not count. */
export function hasKeys({ keyspace }: ServerCall): boolean {
  return keyspace.databases.some((database) => countVisibleKeys(database) > 0);
}

/** The node whose ID is argument `i`. @throws {Refusal} `otherwise`, when there is none. */
export function nodeAt(
  call: ServerCall,
  i: number,
  { nodes }: ClusterState,
  otherwise: (id: string) => Refusal = unknownNode,
): ClusterNode {
  const id = call.text(i);
  const node = nodes.get(id);
  if (node === undefined) throw otherwise(id);
  return node;
}
