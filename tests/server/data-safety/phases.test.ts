/** Steps that are one piece in Valkey: nobody else acts on the dataset during them. */

import t from 'tap';
import { detectStall } from '../../../cluster/health.js';
import { PORT } from '../../simulation/machine.js';
import { ask, differenceBetween, Scene } from './scene.js';

t.test('a server that listens but has not loaded shows nothing, and saves nothing', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server();
  await ask(machine, 'set k kept', 'save');
  machine.kill();
  await machine.start();
  for (const line of ['get k', 'set k other', 'psync ? -1', 'bgsave', 'debug reload']) {
    t.match(await ask(machine, line), /^LOADING/, line);
  }
  t.match(await ask(machine, 'info persistence'), /^loading:1/m);
  await ask(machine, 'shutdown save');
  t.equal(machine.server, null);
  await scene.start(machine);
  t.equal(await ask(machine, 'get k'), 'kept');
});

for (const load of ['disabled', 'flush-before-load', 'swapdb']) {
  t.test(`a full sync does not tear the final save: repl-diskless-load ${load}`, async (t) => {
    const scene = new Scene(t);
    const primary = await scene.server({ 'repl-diskless-sync-delay': '1' });
    const replica = await scene.server({
      'repl-diskless-load': load,
      'rdb-key-save-delay': '60000',
    });
    await ask(primary, 'debug populate 100 new');
    await ask(replica, 'debug populate 100 old', `replicaof ${primary.host} ${PORT}`);
    await scene.until(() => scene.count('asks for synchronization'));
    void ask(replica, 'shutdown');
    await scene.until(() => replica.server === null, 50);
    t.equal(scene.count('sync: receiving'), 1, 'the data came meanwhile');
    const keys = [...(await replica.readFiles('rdb')).keys()];
    t.strictSame([keys.length, keys.filter((key) => key.includes('old')).length], [100, 100]);
  });
}

for (const mode of ['', ' force', ' takeover']) {
  t.test(`CLUSTER FAILOVER${mode} during MIGRATE leaves primary and replica equal`, async (t) => {
    const scene = new Scene(t);
    const [old, next] = await scene.cluster(1, 2);
    const target = await scene.server();
    await ask(old, 'set k v');
    await scene.inSync(old, next);
    scene.network.delay(target, old, 1000, { oneWay: true });
    const migrated = ask(old, `migrate ${target.host} ${PORT} k 0 20000`);
    t.equal(await scene.awaited(ask(next, `cluster failover${mode}`)), 'OK');
    await scene.until(() => old.isReplica, 20);
    t.equal(await scene.awaited(migrated), 'OK');
    await scene.inSync(next, old);
    t.equal(differenceBetween(next, old), null);
    if (mode === '') t.equal(await ask(next, 'exists k'), 0, 'the handover has waited for the DEL');
  });
}

t.test('a replica does not win an election while a full sync replaces its data', async (t) => {
  const scene = new Scene(t);
  const slow = { 'key-load-delay': '10000', 'loading-process-events-interval-bytes': '1024' };
  const [old, next] = await scene.cluster(1, 2, slow);
  await ask(old, ...Array.from({ length: 200 }, (_, i) => `set key:${i} ${i}-long-enough`));
  await scene.inSync(old, next);
  await ask(next, 'cluster failover');
  await scene.until(() => scene.count('Starting a failover election'), 0.25);
  // The vote is late, and the stream is not.
  old.disk.latencyMs = 200;
  await ask(next, 'debug change-repl-id', 'client kill type primary');
  await scene.until(() => !next.isReplica, 20);
  t.equal(scene.count('m1: PRIMARY <-> REPLICA sync: Loading DB'), 2);
  t.equal(await ask(next, 'dbsize'), 200);
});

t.test('writes in a transaction with REPLICAOF force a full resync', async (t) => {
  const scene = new Scene(t);
  const old = await scene.server();
  const next = await scene.replicaOf(old);
  await ask(next, 'replicaof no one');
  await ask(old, 'multi', 'set k unreplicated', `replicaof ${next.host} ${PORT}`, 'exec');
  await scene.inSync(next, old);
  t.equal(await ask(old, 'get k'), null);
});

t.test('DEBUG RELOAD does not replace the file that a replica waits for', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server({ 'repl-diskless-sync': 'no' });
  primary.disk.latencyMs = 100;
  const { syncFolderAsync } = primary.disk;
  primary.disk.syncFolderAsync = () => {
    primary.disk.syncFolderAsync = syncFolderAsync;
    void ask(primary, 'incr n', 'debug reload');
    return primary.disk.syncFolderAsync();
  };
  t.equal(await ask(await scene.replicaOf(primary), 'get n'), '1');
});

t.test('SHUTDOWN completes an AOF whose first rewrite has not begun', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({ save: '', 'rdb-key-save-delay': '1000000' });
  await ask(machine, 'set k v', 'bgsave', 'config set appendonly yes', 'set later v', 'shutdown');
  machine.settings.appendonly = 'yes';
  await scene.start(machine);
  t.strictSame(await ask(machine, 'mget k later'), ['v', 'v']);
});

t.test('a primary that has just stood still votes all the same', async (t) => {
  const scene = new Scene(t);
  const [failing, stalled, , replica] = await scene.cluster(3, 4, {
    'cluster-node-timeout': '500',
  });
  failing.kill();
  detectStall(stalled.server.cluster.state, 3000);
  await scene.until(() => !replica.isReplica, 20);
  t.equal(scene.count('Starting a failover election'), 1);
  t.equal(scene.count('not safe to vote'), 0);
});

t.test('what expired while the server was down is gone before the first client', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({ appendonly: 'yes', hz: '1' });
  await ask(machine, 'hset h stays 1', 'hsetex h px 10 fields 1 goes 1', 'set k v px 10');
  machine.kill();
  await scene.timeline.advance(100);
  await scene.start(machine);
  t.strictSame([await ask(machine, 'hlen h'), await ask(machine, 'dbsize')], [1, 1]);
});
