/** CLUSTER FAILOVER: a manual failover, started on the replica. */
import type { FailoverMode, FailoverRefusal } from '../../../cluster/manual-failover.js';
import {
  FAILOVER_NEEDS_FORCE,
  FAILOVER_ON_PRIMARY,
  FAILOVER_WITHOUT_PRIMARY,
} from '../../../protocol/refusals/cluster-commands.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import { oneOf, word } from '../../../protocol/spec.js';
import { ADMINISTRATION, inCluster, type NodeCommand } from './in-cluster.js';
import { replyWhenSaved } from './saved-reply.js';

const REFUSALS: Readonly<Record<FailoverRefusal, Refusal>> = {
  'not-a-replica': FAILOVER_ON_PRIMARY,
  'unknown-primary': FAILOVER_WITHOUT_PRIMARY,
  'primary-is-down': FAILOVER_NEEDS_FORCE,
};
const MODES: ReadonlyMap<string, FailoverMode> = new Map([
  ['force', 'force'],
  ['takeover', 'takeover'],
]);

const failOver: NodeCommand = (call, cluster) => {
  const { client, reply, server } = call;
  const { now } = cluster;
  let mode: FailoverMode = 'usual';
  for (let i = 2; i < call.argc; i++) {
    // SHUTDOWN FAILOVER sends this to all replicas, with the ID of the chosen one.
    if (client.isPrimary && call.is(i, 'replicaid') && i + 1 < call.argc) {
      if (call.text(++i) !== now.state.myself.id) return reply.ok();
      continue;
    }
    const named = MODES.get(call.word(i));
    if (named === undefined) throw SYNTAX_ERROR;
    // TAKEOVER includes FORCE.
    if (mode !== 'takeover') mode = named;
  }
  const refused = now.failOver(mode);
  if (refused !== undefined) throw REFUSALS[refused];
  const asker = client.isPrimary ? 'primary' : 'user';
  const accepted =
    mode === 'takeover'
      ? 'Taking over the primary'
      : `${mode === 'force' ? 'Forced' : 'Manual'} failover ${asker} request accepted`;
  const who = server.clients.identify(client);
  server.context.log.notice(`${accepted} (${asker} request from '${who}').`);
  if (mode === 'takeover') replyWhenSaved(call, cluster);
  else reply.ok();
};

export const failover = inCluster(
  {
    ...ADMINISTRATION,
    name: 'cluster|failover',
    since: '3.0.0',
    arity: -2,
    args: [oneOf('options', [word('FORCE'), word('TAKEOVER')], { optional: true })],
    complexity: 'O(1)',
    summary: 'Starts a manual failover that promotes this replica to primary.',
  },
  failOver,
);
