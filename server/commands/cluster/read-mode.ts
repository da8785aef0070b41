/**
 * READONLY and READWRITE: whether a replica in a cluster answers a client's reads or redirects them to its primary.
 * ASKING: the next request may use a slot that is being imported.
 */
import { type Command, command } from '../../../datatypes/command/command.js';
import { NO_CLUSTER } from '../../../protocol/refusals/cluster.js';
import type { CommandSpec } from '../../../protocol/spec.js';
import type { ServerCall } from '../../server.js';
import { withoutCluster } from './in-cluster.js';

const MODE = {
  group: 'cluster',
  since: '3.0.0',
  arity: 1,
  flags: ['fast', 'loading', 'stale'],
  acl: ['connection'],
  complexity: 'O(1)',
} as const satisfies Partial<CommandSpec>;

const readonly = command(
  {
    ...MODE,
    name: 'readonly',
    changes: [withoutCluster('8.0.0')],
    summary: 'Allows this connection to read from a cluster replica.',
  },
  (call: ServerCall) => {
    call.client.options.readonlyMode = true;
    call.reply.ok();
  },
);

const readwrite = command(
  {
    ...MODE,
    name: 'readwrite',
    changes: [{ ...withoutCluster('8.0.0'), removedIn: '7.0.0' }],
    summary: 'Turns off READONLY mode for this connection.',
  },
  (call: ServerCall) => {
    call.client.options.readonlyMode = false;
    call.reply.ok();
  },
);

const asking = command(
  {
    name: 'asking',
    group: 'cluster',
    since: '3.0.0',
    arity: 1,
    flags: ['fast'],
    acl: ['connection'],
    complexity: 'O(1)',
    summary: 'Allows the next command to access a slot that is being imported.',
  },
  ({ client, reply, server }: ServerCall) => {
    if (server.redirects === null) throw NO_CLUSTER;
    client.options.isAsking = true;
    reply.ok();
  },
);

export const READ_MODE_COMMANDS: readonly Command[] = [readonly, readwrite, asking];
