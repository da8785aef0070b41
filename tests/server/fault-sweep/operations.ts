/** The operations that faults interrupt. */
import assert from 'node:assert/strict';
import { MIGRATIONS } from './migrations.js';
import { idOf, isPrimary, type Stage, TIMEOUT_MS } from './stage.js';

type Step = (stage: Stage, named: Stage['named']) => Promise<void>;

export interface Operation {
  readonly isCluster?: boolean;
  readonly config?: object;
  /** It determines the IDs, and so the winner if two epochs are equal. */
  readonly seed?: number;
  /** In a cluster: three primaries, then their replicas. Otherwise: a primary, its replicas, then its Sentinels. */
  readonly names: readonly string[];
  /** The servers that get faults. */
  readonly victims: readonly string[];
  /** Whether its only faults are failovers, because it is a variant for their timing. */
  readonly hasOnlyFailovers?: boolean;
  /** Links that the operation needs. One is cut together with the fault. */
  readonly links: readonly string[];
  /** Links that it does not need. One is cut before it begins, so that a server misses all of it. */
  readonly idleLinks?: readonly string[];
  /** Each step leads to the moment that it is named after, and fails unless that is reached. */
  readonly moments: Readonly<Record<string, Step>>;
  /** The first moment that gets faults, if the earlier ones belong to another operation. */
  readonly from?: string;
  /** Whether it writes files, so that each server needs a directory. */
  readonly needsFiles?: boolean;
  /** What happens right after the fault. */
  readonly sequel?: Step;
  /** What an administrator has to do after healing. */
  readonly repair?: Step;
}

const PAIR = {
  names: ['primary', 'replica'],
  victims: ['primary', 'replica'],
  links: ['primary/replica'],
};
const SHARD = {
  ...PAIR,
  isCluster: true,
  names: ['primary', 'voter', 'other', 'replica', 'voter-replica', 'other-replica'],
};
const SENTINELS = ['sentinel', 'second-sentinel', 'third-sentinel'];

const linkOf = ({ engine }) => engine.primaryLink.handshake.state;
const isLoading = ({ engine }) => engine.context.dataset.phase === 'loading';

const SYNC = {
  snapshot: (stage, { primary }) =>
    stage.until(() => primary.engine.context.keyspace.snapshot !== null),
  transfer: (stage, { replica }) =>
    stage.until(() => replica.engine.fullSync.isReceiving && replica.engine.fullSync.receivedBytes),
  loading: (stage, { primary, replica }) =>
    stage.until(() => isLoading(replica) && primary.engine.context.keyspace.snapshot === null),
  loaded: (stage, { replica }) => stage.until(() => linkOf(replica) === 'connected'),
  streaming: (stage) => stage.work(20),
};

async function requestFullSync(stage, { primary, replica }) {
  await primary.call('DEBUG', 'CHANGE-REPL-ID');
  await replica.call('CLIENT', 'KILL', 'TYPE', 'primary');
  await stage.until(() => linkOf(replica) === 'handshake');
}

/** The link of this replica has never been up. */
async function requestFirstSync(stage, { primary, replica }) {
  await stage.interrupt(replica, 'CRASH-AND-RECOVER', 1);
  await primary.call('DEBUG', 'CHANGE-REPL-ID');
  await stage.until(() => linkOf(replica) === 'handshake');
}

const SYNC_KINDS = {
  'disk sync': { 'repl-diskless-sync': 'no' },
  'diskless sync': {},
  'flush-before-load sync': { 'repl-diskless-load': 'flush-before-load' },
  'swapdb sync': { 'repl-diskless-load': 'swapdb' },
  'dual-channel sync': { 'dual-channel-replication-enabled': 'yes' },
};

const SYNCS = Object.entries(SYNC_KINDS).flatMap(([name, config]) => {
  const sync = { config, moments: { handshake: requestFullSync, ...SYNC } };
  return [
    [`${name} in a cluster`, { ...SHARD, ...sync }],
    [`${name} under Sentinel`, { ...PAIR, ...sync, names: [...PAIR.names, ...SENTINELS] }],
  ];
});

/** The joining replica is the only one of its new shard, and no setting keeps it from an election. */
const joining = (config) => ({
  ...SHARD,
  names: ['primary', 'former-primary', 'other', 'absent', 'replica', 'other-replica'],
  idleLinks: ['replica/former-primary'],
  config: {
    'cluster-allow-replica-migration': 'no',
    'cluster-replica-validity-factor': 0,
    ...config,
  },
  moments: {
    async ordered(stage, { absent, primary, replica }) {
      await stage.interrupt(absent);
      await replica.call('CLUSTER', 'REPLICATE', idOf(primary));
    },
    ...SYNC,
  },
});

const joiningInVain = (config) => ({
  ...joining(config),
  victims: ['replica'],
  idleLinks: [],
  sequel: (stage, { primary }) => stage.interrupt(primary),
});

const viewOf = ({ engine }) => engine.cluster.state;

const CLUSTER_FAILOVER = { ...SHARD, links: ['primary/replica', 'replica/voter', 'primary/voter'] };
const ELECTION = {
  election: (stage, { replica }) => stage.until(() => viewOf(replica).election?.epoch > 0),
  voted: (stage, { voter }) => stage.until(() => viewOf(voter).lastVoteEpoch > 0),
  promoted: (stage, { replica }) => stage.until(() => isPrimary(replica)),
};

async function stopPrimary(stage, { primary }) {
  await stage.work(10);
  await stage.interrupt(primary);
  await stage.clock.advance(TIMEOUT_MS / 2);
}

const logged = (text: string) => (stage) => {
  let read = 0;
  return stage.until(() => {
    const lines = stage.log.slice(read);
    read += lines.length;
    return lines.some((line) => line.includes(text));
  });
};

const REWRITE = {
  async 'half written'(stage, { primary }) {
    await stage.work(50);
    assert.ok(primary.engine.aof.rewrite.inProgress);
  },
  written: (stage, { primary }) =>
    stage.until(() => primary.engine.context.keyspace.snapshot === null),
  done: (stage) =>
    stage.until(() => stage.nodes.every(({ engine }) => !engine.aof.rewrite.inProgress)),
};

async function tellAll(stage, ...words) {
  for (const node of stage.nodes) await node.call(...words);
}

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  ...MIGRATIONS,
  ...Object.fromEntries(SYNCS),
  'first sync in a cluster': { ...SHARD, moments: { handshake: requestFirstSync, ...SYNC } },
  'change of shard': joining({}),
  'change to a failing shard': joiningInVain({}),
  'swapdb change to a failing shard': joiningInVain(SYNC_KINDS['swapdb sync']),
  'manual cluster failover': {
    ...CLUSTER_FAILOVER,
    victims: ['primary', 'replica', 'voter'],
    moments: {
      async paused(stage, { primary, replica }) {
        await replica.call('CLUSTER', 'FAILOVER');
        await stage.until(() => primary.engine.cluster.isHandingOver);
      },
      ...ELECTION,
      demoted: (stage, { primary }) => stage.until(() => !isPrimary(primary)),
    },
  },
  'automatic cluster failover': {
    ...CLUSTER_FAILOVER,
    victims: ['replica', 'voter'],
    moments: {
      silent: stopPrimary,
      ...ELECTION,
      async returned(stage, { primary }) {
        await stage.work(100);
        await stage.resume(primary);
        assert.ok(isPrimary(primary));
      },
    },
  },
  'Sentinel failover': {
    names: ['primary', 'replica', 'second-replica', ...SENTINELS],
    victims: ['replica', 'second-replica', 'sentinel'],
    links: ['replica/second-replica', 'replica/sentinel', 'sentinel/second-sentinel'],
    moments: {
      silent: stopPrimary,
      election: logged('+try-failover'),
      selected: logged('+selected-slave'),
      promoted: (stage) => stage.until(() => stage.nodes.some(isPrimary)),
      reconfiguring: logged('+slave-reconf-sent'),
      ended: logged('+failover-end'),
      returned: (stage, { primary }) => stage.resume(primary),
    },
  },
  'turning the AOF on': {
    ...PAIR,
    needsFiles: true,
    moments: {
      async off(stage) {
        await tellAll(stage, 'CONFIG', 'SET', 'appendonly', 'no');
        await stage.work(20);
      },
      async scheduled(stage, { primary }) {
        await tellAll(stage, 'BGSAVE');
        await tellAll(stage, 'CONFIG', 'SET', 'appendonly', 'yes');
        assert.ok(primary.engine.aof.rewrite.isScheduled);
      },
      begun: (stage, { primary }) => stage.until(() => primary.engine.aof.rewrite.inProgress),
      ...REWRITE,
    },
  },
  'AOF rewrite': {
    ...PAIR,
    needsFiles: true,
    moments: { begun: (stage) => tellAll(stage, 'BGREWRITEAOF'), ...REWRITE },
  },
};
