/** After a failed fsync, writes are rejected until the AOF is written anew. The disk sweep checks what a power cut leaves. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { Machine } from '../../simulation/machine.js';
import { ask, Scene } from './scene.js';

const AOF = { appendonly: 'yes', save: '' };
const MISCONF = /^MISCONF Errors writing to the AOF file/;
const REWRITTEN = ['2.base.rdb', '2.incr.aof', 'manifest'];

const filesOf = ({ folder }: Machine) =>
  readdirSync(join(folder, 'appendonlydir')).map((name) => name.replace('appendonly.aof.', ''));

/** A server whose fsync of `k` has just failed. */
async function afterFailure(scene: Scene, settings = {}): Promise<Machine> {
  const machine = await scene.server({ ...AOF, ...settings });
  await ask(machine, 'set k v');
  machine.disk.fail(0, 1);
  await scene.until(() => scene.count('Fail to fsync the AOF file'), 1);
  return machine;
}

t.test('a rewrite ends MISCONF, and only then does WAITAOF confirm the write', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({ ...AOF, 'rdb-key-save-delay': '2000000' });
  let confirmation: unknown;
  void ask(machine, 'set k v', 'waitaof 1 0 0').then((reply) => {
    confirmation = reply;
  });
  await scene.timeline.advance(10);
  machine.disk.fail(0, 1);
  await scene.timeline.advance(2500);
  t.matchStrict(await ask(machine, 'set later v'), MISCONF);
  t.matchStrict(await ask(machine, 'info persistence'), /in_progress:1.*last_write_status:err/s);
  t.equal(confirmation, undefined);
  await scene.until(() => confirmation);
  t.strictSame(confirmation, [1, 0]);
  t.equal(await ask(machine, 'set later v'), 'OK');
  await scene.idle(machine);
  t.strictSame(filesOf(machine), REWRITTEN);
});

t.test('the rewrite is tried every second, however often it has failed', async (t) => {
  const scene = new Scene(t);
  const machine = await afterFailure(scene);
  machine.disk.fail(0, Infinity);
  await scene.timeline.advance(10_000);
  t.matchStrict(await ask(machine, 'info persistence'), /consecutive_failures:(9|10)\r/);
  machine.disk.fail(0, 0);
  await scene.timeline.advance(1200);
  t.equal(await ask(machine, 'set later v'), 'OK');
});

for (const [ending, rewrites] of [
  ['a kill', 1],
  ['shutdown nosave', 1],
  ['shutdown', 0],
] as const) {
  t.test(`after ${ending} during the rewrite, the next server has new files`, async (t) => {
    const scene = new Scene(t);
    const machine = await afterFailure(scene, { 'rdb-key-save-delay': '100000' });
    await scene.until(() => machine.server.aof.rewrite.inProgress);
    if (ending === 'a kill') machine.kill();
    else await scene.awaited(ask(machine, ending));
    t.equal(machine.server, null);
    await scene.start(machine);
    t.equal(scene.count('rewriting it on server start'), rewrites);
    t.strictSame(filesOf(machine), REWRITTEN);
    t.equal(await ask(machine, 'get k'), 'v');
  });
}

t.test('a server that cannot rewrite at startup serves reads, and recovers', async (t) => {
  const scene = new Scene(t);
  const machine = await afterFailure(scene);
  machine.kill();
  await machine.start();
  // The first call syncs the name of the directory.
  machine.disk.fail(1, Infinity);
  await scene.until(() => machine.isReady);
  t.equal(await ask(machine, 'get k'), 'v');
  t.matchStrict(await ask(machine, 'set later v'), MISCONF);
  machine.disk.fail(0, 0);
  await scene.until(async () => (await ask(machine, 'set later v')) === 'OK');
  await scene.idle(machine);
  t.strictSame(filesOf(machine), REWRITTEN);
});

t.test('a replica that may ignore the error keeps the writes of its primary', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const replica = await scene.replicaOf(primary, {
    ...AOF,
    'rdb-key-save-delay': '100000',
    'replica-ignore-disk-write-errors': 'yes',
  });
  await ask(primary, 'incr n');
  await scene.inSync(primary, replica);
  replica.disk.fail(0, 1);
  let count = 1;
  await scene.until(async () => {
    count = await ask(primary, 'incr n');
    return scene.count('AOF write error looks solved');
  }, 500);
  await scene.inSync(primary, replica);
  primary.kill();
  await scene.crash(replica);
  t.equal(await ask(replica, 'get n'), `${count}`);
});
