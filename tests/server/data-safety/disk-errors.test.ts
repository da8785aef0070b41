/** No acknowledged write is lost, whichever disk call of an operation fails. */
import { appendFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { slowTest } from '../../helpers/slow.js';
import { type Machine, PORT } from '../../simulation/machine.js';
import { ask, Scene } from './scene.js';

const AOF = { appendonly: 'yes', save: '' };

/** Returns the machine whose files must contain `k` = `v`. `breakDisk` marks where the operation begins. */
type Operation = (scene: Scene, breakDisk: (machine: Machine) => void) => Promise<Machine>;

/** Returns whether the server exited. */
async function shutDown(scene: Scene, machine: Machine, request = 'shutdown'): Promise<boolean> {
  await scene.awaited(ask(machine, request));
  return machine.server === null;
}

const OPERATIONS: Record<string, Operation> = {
  async 'an AOF rewrite'(scene, breakDisk) {
    const machine = await scene.server(AOF);
    breakDisk(machine);
    await ask(machine, 'bgrewriteaof', 'set k v');
    await scene.idle(machine);
    return machine;
  },
  async 'the migration of an AOF without a manifest'(scene, breakDisk) {
    const machine = scene.add(AOF);
    writeFileSync(join(machine.folder, 'appendonly.aof'), encodeRequest(['append', 'k', 'v']));
    await machine.start();
    breakDisk(machine);
    await scene.until(() => machine.isReady || machine.server === null);
    return machine;
  },
  async 'the repair of a truncated AOF at startup'(scene, breakDisk) {
    const machine = await scene.server(AOF);
    machine.kill();
    appendFileSync(join(machine.folder, 'appendonlydir/appendonly.aof.1.incr.aof'), '*3\r\n$3');
    await machine.start();
    breakDisk(machine);
    await scene.until(() => machine.isReady || machine.server === null);
    const { hasFailed } = machine.disk;
    if (machine.server === null) await scene.start(machine);
    machine.disk.fail(0, 0);
    machine.disk.hasFailed = hasFailed;
    // This write could not be replayed if it followed the incomplete one.
    await ask(machine, 'set k v');
    return machine;
  },
  async 'the shutdown of a replica, which appends its offset to the AOF'(scene, breakDisk) {
    const primary = await scene.server();
    const replica = await scene.replicaOf(primary, AOF);
    await scene.idle(replica);
    await ask(primary, 'set k v');
    await scene.inSync(primary, replica);
    primary.kill();
    breakDisk(replica);
    await shutDown(scene, replica);
    return replica;
  },
  async 'a full sync'(scene, breakDisk) {
    const primary = await scene.server();
    await ask(primary, 'set k v');
    const replica = await scene.server(AOF);
    breakDisk(replica);
    await ask(replica, `replicaof ${primary.host} ${PORT}`);
    await scene.inSync(primary, replica);
    await ask(replica, 'replicaof no one');
    return replica;
  },
  async 'the final save'(scene, breakDisk) {
    const machine = await scene.server();
    await ask(machine, 'set k v');
    breakDisk(machine);
    await shutDown(scene, machine);
    return machine;
  },
  async 'the rewrite of an incomplete AOF at shutdown'(scene, breakDisk) {
    const machine = await scene.server(AOF);
    machine.disk.fail(0, Infinity);
    await ask(machine, 'set k v');
    // The buffered write is dropped, and the rewrite that would restore it cannot start.
    await ask(machine, 'config set appendonly no', 'multi', 'config set appendonly yes', 'exec');
    breakDisk(machine);
    await shutDown(scene, machine);
    return machine;
  },
};

for (const [name, operation] of Object.entries(OPERATIONS)) {
  slowTest(`the data survives a disk error at each step of ${name}`, async (t) => {
    const scene = new Scene(t);
    for (let step = 0, hasFailed = true; hasFailed; step++) {
      const machine = await operation(scene, ({ disk }) => {
        disk.hasFailed = false;
        disk.fail(step, 1);
      });
      hasFailed = machine.disk.hasFailed;
      if (step === 0) t.equal(hasFailed, true, 'the operation uses the disk');
      machine.disk.fail(0, 0);
      await scene.idle(machine);
      t.equal(await shutDown(scene, machine), true);
      await scene.start(machine);
      t.equal(await ask(machine, 'get k'), 'v', `step ${step}`);
      machine.kill();
    }
  });
}

/** A replica that has saved the key `old`, then loads the key `new` from a full sync whose file it cannot rename. */
async function replicaAfterFailedRename(scene: Scene, settings: Record<string, string>) {
  const primary = await scene.server();
  await ask(primary, 'set new 1');
  const replica = await scene.server(settings);
  await ask(replica, 'set old 1', 'save');
  const { disk } = replica;
  const rename = disk.rename.bind(disk);
  let failed = 0;
  disk.rename = (from, to) => {
    if (to.endsWith('.rdb') && failed++ === 0) disk.fail(0, 1);
    rename(from, to);
  };
  await ask(replica, `replicaof ${primary.host} ${PORT}`);
  await scene.inSync(primary, replica);
  disk.rename = rename;
  return { primary, replica };
}

t.test('a replica serves a full sync that it cannot rename, and keeps its old file', async (t) => {
  const scene = new Scene(t);
  const { primary, replica } = await replicaAfterFailedRename(scene, { save: '' });
  t.equal(scene.count('Failed trying to rename the temp DB into dump.rdb'), 1);
  t.strictSame(await ask(replica, 'keys *'), ['new']);
  t.strictSame(readdirSync(replica.folder), ['dump.rdb'], 'the temporary file is deleted');
  t.equal(primary.server.replication.syncs.full, 1);

  await ask(primary, 'config set repl-diskless-sync-delay 5');
  await scene.crash(replica);
  t.strictSame(await ask(replica, 'keys *'), ['old']);
  await scene.inSync(primary, replica);
  t.strictSame(await ask(replica, 'keys *'), ['new']);
});

for (const [name, settings] of Object.entries({
  'an AOF rewrite': AOF,
  'the next save': { save: '60 1' },
})) {
  t.test(`${name} stores a full sync that the replica could not rename`, async (t) => {
    const scene = new Scene(t);
    const { primary, replica } = await replicaAfterFailedRename(scene, settings);
    t.equal(scene.count('Failed trying to rename the temp DB'), settings === AOF ? 0 : 1);
    t.equal(scene.count('Reused RDB file'), 0);
    primary.kill();
    await scene.timeline.advance(62_000);
    await scene.idle(replica);
    await scene.crash(replica);
    t.strictSame(await ask(replica, 'keys *'), ['new']);
  });
}

t.test('with appendfsync always, a failed write is never acknowledged', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({ ...AOF, appendfsync: 'always' });
  await ask(machine, 'set k old');
  machine.disk.fail(0, 1);
  t.equal(await ask(machine, 'set k new'), null, 'there is no reply');
  t.equal(machine.server, null);
  await scene.start(machine);
  t.equal(await ask(machine, 'get k'), 'old');
});

t.test('SHUTDOWN needs FORCE when the final save fails', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server();
  await ask(machine, 'set k old', 'save', 'set k new');
  machine.disk.fail(1, Infinity);
  t.equal(await shutDown(scene, machine), false);
  t.equal(await ask(machine, 'get k'), 'new');
  t.equal(await shutDown(scene, machine, 'shutdown force'), true);
  await scene.start(machine);
  t.equal(await ask(machine, 'get k'), 'old');
});

t.test('SHUTDOWN needs FORCE while the first AOF is being written', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({ save: '', 'rdb-key-save-delay': '1000000' });
  await ask(machine, 'debug populate 10', 'config set appendonly yes');
  t.equal(await shutDown(scene, machine), false);
  t.equal(scene.count("Writing initial AOF, can't exit."), 1);
  t.equal(await shutDown(scene, machine, 'shutdown force'), true);
});

slowTest('failing AOF rewrites are retried with a delay that doubles', async (t) => {
  const scene = new Scene(t);
  const settings = { appendfsync: 'always', hz: '1', 'auto-aof-rewrite-min-size': '1' };
  const machine = await scene.server({ ...AOF, ...settings });
  await ask(machine, `set padding ${'x'.repeat(1000)}`);
  machine.disk.fail(0, Infinity);
  const failures = async () =>
    /consecutive_failures:(\d+)/.exec(`${await ask(machine, 'info persistence')}`)[1];
  await scene.until(() => scene.count('will retry in 1 minutes'), 1000);
  t.equal(await failures(), '3');
  await scene.until(() => scene.count('will retry in 2 minutes'), 1000);
  machine.disk.fail(0, 0);
  await scene.timeline.advance(110_000);
  t.equal(await failures(), '4');
  await scene.until(() => scene.count('rewrite finished successfully'), 1000);
  t.equal(await failures(), '0');
});
