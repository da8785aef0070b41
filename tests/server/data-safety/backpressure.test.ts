/** Syncs and slot migrations wait for a slow receiver, and deliver every write exactly once. */
import { slowTest } from '../../helpers/slow.js';
import { PORT } from '../../simulation/machine.js';
import { slotOf } from '../../simulation/world.js';
import { ask, differenceBetween, idOf, Scene } from './scene.js';

const DUAL_CHANNEL = { 'dual-channel-replication-enabled': 'yes' };

for (const load of ['disabled', 'swapdb']) {
  slowTest(
    `a replica pauses the stream at its buffer limit, with repl-diskless-load ${load}`,
    async (t) => {
      const scene = new Scene(t);
      const primary = await scene.server({ ...DUAL_CHANNEL, 'rdb-key-save-delay': '100000' });
      await ask(primary, 'debug populate 20');
      const replica = await scene.server({
        ...DUAL_CHANNEL,
        'repl-diskless-load': load,
        'client-output-buffer-limit': 'replica 4096 0 0',
        replicaof: `${primary.host} ${PORT}`,
      });
      const write = () => ask(primary, `append log ${'x'.repeat(1000)}`);
      await scene.until(async () => {
        await write();
        return scene.count('Replication buffer limit reached');
      });
      const bufferedBytes = async () =>
        /replicas_repl_buffer_size:(\d+)/.exec(`${await ask(replica, 'info replication')}`)[1];
      const atLimit = await bufferedBytes();
      await write();
      await scene.timeline.advance(100);
      t.equal(await bufferedBytes(), atLimit);
      await scene.inSync(primary, replica);
      t.equal(differenceBetween(primary, replica), null);
      t.matchStrict(await ask(primary, 'info stats'), /sync_full:1\r/);
    },
  );
}

slowTest('a slot that exceeds the output buffer limit migrates over a slow link', async (t) => {
  const scene = new Scene(t);
  const [source, target] = await scene.cluster(2, 2, {
    'client-output-buffer-limit': 'replica 2mb 0 0',
  });
  await ask(source, 'debug populate 800 {b} 10000');
  scene.network.delay(source, target, 50);
  const slot = slotOf('{b}');
  await ask(source, `cluster migrateslots slotsrange ${slot} ${slot} node ${idOf(1)}`);
  let count = 0;
  await scene.until(async () => {
    const [, sent] = /slot_export_bytes:(\d+)/.exec(`${await ask(source, 'info stats')}`);
    count = await ask(source, 'incr {b}count');
    return Number(sent) > 4_000_000 || scene.count('beyond the output limit');
  });
  const state = async () =>
    /state,([\w-]+)/.exec(`${await ask(source, 'cluster getslotmigrations')}`)[1];
  await scene.until(async () => ['success', 'failed'].includes(await state()), 20);
  t.equal(await state(), 'success');
  t.equal(await ask(target, 'dbsize'), 801);
  t.equal(await ask(target, 'get {b}count'), `${count}`);
});
