/** The commands of a cluster. */
import { type Command, container } from '../../../datatypes/command/command.js';
import { replyHelp } from '../../../datatypes/command/help.js';
import { failover } from './failover.js';
import { CLUSTER_HELP } from './help.js';
import { inCluster } from './in-cluster.js';
import { INFO_COMMANDS } from './info.js';
import { MEMBERSHIP_COMMANDS } from './membership.js';
import { MIGRATION_COMMANDS } from './migration.js';
import { READ_MODE_COMMANDS } from './read-mode.js';
import { clusterscan } from './scan.js';
import { SLOTS_COMMANDS } from './slots.js';

const help = inCluster(
  {
    name: 'cluster|help',
    group: 'cluster',
    since: '5.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of CLUSTER.',
  },
  (call) => replyHelp(call, 'CLUSTER', CLUSTER_HELP),
);

const cluster = container(
  {
    name: 'cluster',
    group: 'cluster',
    since: '3.0.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that manage a cluster and its nodes.',
  },
  [
    ...INFO_COMMANDS,
    ...SLOTS_COMMANDS,
    ...MEMBERSHIP_COMMANDS,
    ...MIGRATION_COMMANDS,
    failover,
    help,
  ],
);

export const CLUSTER_COMMANDS: readonly Command[] = [...READ_MODE_COMMANDS, cluster, clusterscan];
