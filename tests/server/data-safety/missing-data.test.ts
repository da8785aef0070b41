/** A replica that lacks data never passes for one that has it. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { whyNotReady } from '../../../server/http/readiness.js';
import { slowTest } from '../../helpers/slow.js';
import { PORT } from '../../simulation/machine.js';
import { ask, differenceBetween, Scene } from './scene.js';

const infoOf = async (machine) => `${await ask(machine, 'info replication')}`;
const AS_SENTINEL = 'client setname sentinel-0123abcd-cmd';

/** A replica that has confirmed a key, and is then sent a database that it lacks. */
async function emptiedReplica(scene: Scene, settings: Record<string, string>) {
  const primary = await scene.server({ databases: '8' });
  await ask(primary, 'set confirmed 1');
  const replica = await scene.replicaOf(primary, { save: '1 1', ...settings });
  await scene.idle(replica);
  await ask(replica, 'save');
  await ask(primary, 'debug change-repl-id', 'client kill type replica', 'select 7', 'set k v');
  await scene.until(() => scene.count('This replica lacks data: it dropped'), 50);
  primary.kill();
  return replica;
}

for (const load of ['disabled', 'flush-before-load']) {
  t.test(`after a failed load (${load}) it is unfit, and keeps its files`, async (t) => {
    const scene = new Scene(t);
    const replica = await emptiedReplica(scene, { 'repl-diskless-load': load, appendonly: 'yes' });
    const dump = () => readFileSync(join(replica.folder, 'dump.rdb'));
    const before = dump();
    t.match(
      await infoOf(replica),
      /replica_lacks_data:it dropped its dataset.*\r\nslave_priority:0/,
    );
    t.match(whyNotReady(replica.server), /lacks data: it dropped/);
    t.match(await ask(replica, AS_SENTINEL, 'replicaof no one'), /only an operator/);
    for (const line of ['save', 'bgsave', 'bgrewriteaof', 'debug reload'])
      t.match(await ask(replica, line), /dropped its dataset/, line);
    await ask(replica, 'config set appendonly no', 'config set appendonly yes');
    await scene.timeline.advance(3000);
    void ask(replica, 'shutdown save');
    await scene.until(() => replica.server === null);
    t.ok(dump().equals(before));
    for (const kind of ['rdb', 'aof'] as const)
      t.equal((await replica.readFiles(kind)).size, 1, kind);
  });
}

t.test('an operator can promote it, and it then saves again', async (t) => {
  const scene = new Scene(t);
  const replica = await emptiedReplica(scene, {});
  t.equal(await ask(replica, 'replicaof no one'), 'OK');
  t.equal(scene.count('Promoted although this replica lacks data'), 1);
  t.equal(await ask(replica, 'save'), 'OK');
  t.equal(whyNotReady(replica.server), null);
});

t.test('with swapdb a failed load leaves the replica fit, with its old data', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server({ databases: '8' });
  await ask(primary, 'set confirmed 1');
  const replica = await scene.replicaOf(primary, { 'repl-diskless-load': 'swapdb' });
  await ask(primary, 'debug change-repl-id', 'client kill type replica', 'select 7', 'set k v');
  await scene.until(() => scene.count('Discarding temporary DB'), 50);
  t.match(await infoOf(replica), /slave_priority:100/);
  t.equal(await ask(replica, 'get confirmed'), '1');
});

t.test('an empty replica is unfit until its first sync', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server({ 'repl-diskless-sync-delay': '5' });
  const replica = await scene.server({ replicaof: `${primary.host} ${PORT}` });
  t.match(await infoOf(replica), /slave_priority:0/);
  await scene.inSync(primary, replica);
  t.match(await infoOf(replica), /slave_priority:100/);
});

const FAILING = {
  'a command that it lacks': [['sadd s a'], /sadd is unknown/],
  'one in a transaction': [['multi', 'set a 1', 'sadd s a', 'exec'], /sadd is unknown/],
  'a write that is refused': [['debug replicate incrby a x'], /incrby failed with ERR/],
} as const;

for (const [name, [lines, reason]] of Object.entries(FAILING)) {
  t.test(`it confirms no failed write, and is unfit until a full sync: ${name}`, async (t) => {
    const scene = new Scene(t);
    const primary = await scene.server();
    const replica = await scene.replicaOf(primary);
    replica.handicap = 'command';
    replica.server.commands.rename('sadd', '');
    await ask(primary, 'config set repl-diskless-sync-delay 5');
    t.equal(await scene.awaited(ask(primary, ...lines, 'set b 1', 'wait 1 500')), 0);
    t.match(await infoOf(replica), /slave_priority:0/);
    t.matchStrict(await infoOf(replica), reason);
    t.matchStrict(whyNotReady(replica.server), reason);
    await scene.inSync(primary, replica);
    t.equal(differenceBetween(primary, replica), null);
    t.match(await infoOf(replica), /slave_priority:100/);
    t.match(await ask(primary, 'info stats'), /sync_full:2/);
  });
}

t.test('it remembers a failed write across a restart', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  await ask(primary, 'set confirmed 1');
  const replica = await scene.replicaOf(primary, { save: '3600 1' });
  const marker = join(replica.folder, 'dump.rdb.incomplete');
  replica.handicap = 'command';
  await ask(primary, 'config set repl-diskless-sync-delay 5', 'debug replicate unknown');
  await scene.until(() => existsSync(marker));
  await scene.crash(replica);
  t.match(await infoOf(replica), /before its restart\r\nslave_priority:0/);
  await scene.inSync(primary, replica);
  t.match(await ask(primary, 'info stats'), /sync_partial_ok:0/);
  t.notOk(existsSync(marker));
});

t.test('writes that keep failing cost the primary few snapshots', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const replica = await scene.replicaOf(primary);
  replica.handicap = 'command';
  for (let i = 0; i < 300; i++) {
    await ask(primary, 'debug replicate unknown');
    await scene.timeline.advance(200);
  }
  t.ok(primary.server.replication.syncs.full <= 8, `${primary.server.replication.syncs.full}`);
});

t.test('a writable replica may differ by what its own clients wrote', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const replica = await scene.replicaOf(primary, { 'replica-read-only': 'no' });
  replica.handicap = 'command';
  await ask(replica, 'set n text');
  t.equal(await scene.awaited(ask(primary, 'incr n', 'wait 1 500')), 1);
  t.equal(await ask(replica, 'get n'), 'text');
});

t.test('in a cluster it holds no election, but CLUSTER FAILOVER FORCE promotes it', async (t) => {
  const scene = new Scene(t);
  const [primary, other, , replica] = await scene.cluster(3, 4, { 'cluster-node-timeout': '1000' });
  replica.handicap = 'command';
  await ask(primary, 'config set repl-diskless-sync-delay 60', 'debug replicate unknown');
  await scene.until(() => scene.count('This replica lacks data'));
  primary.kill();
  await scene.until(async () => /master,fail /.test(`${await ask(other, 'cluster nodes')}`), 50);
  await scene.timeline.advance(5000);
  t.match(await ask(other, 'cluster nodes'), /slave,nofailover/);
  t.match(await infoOf(replica), /role:slave/);
  await ask(replica, 'cluster failover force');
  await scene.until(async () => /role:master/.test(await infoOf(replica)), 50);
  t.notMatch(await infoOf(replica), /lacks_data/);
});

const WITHOUT_SHARD_DATA = {
  'is empty after a restart': async (scene: Scene, [primary, , , replica]) => {
    await ask(primary, 'config set repl-diskless-sync-delay 60');
    replica.kill();
    rmSync(join(replica.folder, 'dump.rdb'), { force: true });
    await scene.start(replica);
    return primary;
  },
  'has only the keys of its former shard': async (scene: Scene, [, primary, , replica]) => {
    const id = await ask(primary, 'config set repl-diskless-sync-delay 60', 'cluster myid');
    await scene.awaited(ask(replica, `cluster replicate ${id}`));
    return primary;
  },
  'has restarted with the keys of its former shard': async (scene: Scene, nodes) => {
    const primary = await WITHOUT_SHARD_DATA['has only the keys of its former shard'](scene, nodes);
    await ask(nodes[3], 'save');
    await scene.crash(nodes[3]);
    return primary;
  },
  "has loaded its former shard's file after a diskless sync": async (
    scene: Scene,
    [, primary, , replica],
  ) => {
    await ask(replica, 'save', 'config set repl-diskless-load swapdb');
    await scene.awaited(ask(replica, `cluster replicate ${await ask(primary, 'cluster myid')}`));
    await scene.inSync(primary, replica);
    await ask(primary, 'config set repl-diskless-sync-delay 60');
    await scene.crash(replica);
    return primary;
  },
};

for (const [name, loseData] of Object.entries(WITHOUT_SHARD_DATA)) {
  slowTest(`a cluster replica that ${name} is only promoted manually`, async (t) => {
    const scene = new Scene(t);
    const nodes = await scene.cluster(3, 4, {
      'cluster-node-timeout': '1000',
      'cluster-replica-validity-factor': '0',
      appendonly: 'no',
    });
    const [first, , other, replica] = nodes;
    const view = async () => `${await ask(other, 'cluster nodes')}`;
    await ask(first, 'set b 1');
    await scene.inSync(first, replica);
    await scene.until(async () => / slave /.test(await view()), 50);
    t.match(await infoOf(replica), /last_successful_sync_duration_ms:\d+\r/);
    const primary = await loseData(scene, nodes);
    await scene.timeline.advance(2000);
    primary.kill();
    await scene.until(async () => /master,fail /.test(await view()), 50);
    await scene.timeline.advance(5000);
    t.match(await view(), /slave,nofailover/);
    t.match(await infoOf(replica), /role:slave[\s\S]*slave_priority:0/);
    await ask(replica, 'cluster failover force');
    await scene.until(async () => !/slave|nofailover/.test(await view()), 50);
    t.match(await infoOf(replica), /role:master/);
  });
}

for (const [load, appendonly, needsSave] of [
  ['disabled', 'no', false],
  ['disabled', 'yes', false],
  ['swapdb', 'no', true],
  ['swapdb', 'yes', false],
]) {
  slowTest(
    `the mark of another shard goes with its files: ${load}, AOF ${appendonly}`,
    async (t) => {
      const scene = new Scene(t);
      const [, primary, replica] = await scene.cluster(2, 3, {
        appendonly,
        'repl-diskless-load': load,
      });
      const isMarked = () => existsSync(join(replica.folder, 'dump.rdb.incomplete'));
      const id = await ask(primary, 'config set repl-diskless-sync-delay 1', 'cluster myid');
      await scene.idle(replica);
      await scene.awaited(ask(replica, 'save', `cluster replicate ${id}`));
      t.equal(isMarked(), true);
      await scene.inSync(primary, replica);
      await scene.idle(replica);
      t.equal(isMarked(), needsSave);
      await ask(replica, 'save');
      t.equal(isMarked(), false);
    },
  );
}

slowTest('a replica is elected if its primary dies while it loads its first sync', async (t) => {
  const scene = new Scene(t);
  const [primary, , , replica] = await scene.cluster(3, 4, {
    'cluster-node-timeout': '1000',
    'key-load-delay': '5000',
    'loading-process-events-interval-bytes': '1024',
  });
  replica.kill();
  await ask(
    primary,
    ...Array.from({ length: 200 }, (_, i) => `set {b}${i} long-enough`),
    'debug change-repl-id',
  );
  await scene.start(replica);
  await scene.until(() => replica.server.context.dataset.isLoading);
  primary.kill();
  // A real socket is reset even while it is paused, unlike one of the in-process network.
  replica.server.primaryLink.socket.destroy();
  await scene.until(() => !replica.isReplica, 50);
  t.equal(await ask(replica, 'dbsize'), 200);
});

t.test('a replica that evicts stays fit when a write meets an evicted key', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const evicting = {
    'replica-ignore-maxmemory': 'no',
    maxmemory: '1',
    'maxmemory-policy': 'allkeys-random',
  };
  const replica = await scene.replicaOf(primary, evicting);
  await ask(primary, 'set a 1', 'set b 1', 'rename a c');
  await scene.inSync(primary, replica);
  t.matchStrict(scene.faults.splice(0), [/CRITICAL.*no such key/]);
  t.match(await infoOf(replica), /slave_priority:100/);
  t.match(await ask(primary, 'info stats'), /sync_full:1/);

  await ask(replica, 'config set maxmemory 0');
  await ask(primary, 'config set repl-diskless-sync-delay 5', 'rename b d');
  await scene.until(() => scene.faults.splice(0).length > 0);
  t.match(await infoOf(replica), /slave_priority:0/, 'without a limit it is meant to be a copy');
});
