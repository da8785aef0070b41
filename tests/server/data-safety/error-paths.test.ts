/** An error path does all of its work: every copy of the data is mended, and nothing is retried in a tight loop. */
import t from 'tap';
import { OutOfMemoryError } from '../../../datatypes/store/page-reserve.js';
import { SlotImport } from '../../../server/cluster/slot-migration/import.js';
import { slowTest } from '../../helpers/slow.js';
import { PORT } from '../../simulation/machine.js';
import { ask, differenceBetween, idOf, Scene } from './scene.js';

/** Has a method fail once, after `calls` calls. */
function failOnce(machine, object, method: string, calls = 0): void {
  const original = object[method];
  object[method] = (...args) => {
    if (calls-- > 0) return original.apply(object, args);
    delete object[method];
    machine.hasLackedMemory = true;
    throw new OutOfMemoryError('injected');
  };
}

const FAILURES = {
  'its propagation': (primary) =>
    failOnce(primary, primary.server.context.effects.propagation, 'propagateAlone'),
  'the write itself, halfway': (primary) =>
    failOnce(primary, primary.server.context.keyspace.entries, 'create', 1),
  'the write on the replica, halfway': (_primary, replica) =>
    failOnce(replica, replica.server.context.keyspace.entries, 'create', 1),
};

for (const [name, fail] of Object.entries(FAILURES)) {
  t.test(`replica and AOF agree with the primary when memory lacks for ${name}`, async (t) => {
    const scene = new Scene(t);
    const primary = await scene.server({ appendonly: 'yes' });
    const replica = await scene.replicaOf(primary);
    fail(primary, replica);
    await ask(primary, 'mset a 1 b 2');
    await ask(primary, 'incr later');
    await scene.inSync(primary, replica);
    t.equal(scene.count('Unexpected error'), 1);
    t.equal(differenceBetween(primary, replica), null);
    if (primary.hasLackedMemory)
      await scene.until(() => scene.count('rewrite finished successfully'), 20);
    await scene.crash(primary);
    t.equal(differenceBetween(primary, replica), null);
  });
}

t.test('a dual-channel sync that breaks off leaves the replica in its database', async (t) => {
  const scene = new Scene(t);
  const dual = { 'dual-channel-replication-enabled': 'yes' };
  const primary = await scene.server();
  const other = await scene.server({ ...dual, 'rdb-key-save-delay': '1000000' });
  const replica = await scene.replicaOf(primary, dual);
  await ask(other, 'debug populate 10');
  await ask(primary, 'select 3', 'set before 1');
  await scene.inSync(primary, replica);
  await ask(replica, `replicaof ${other.host} ${PORT}`);
  await scene.until(() => scene.count('m1: Partial resynchronization request'));
  await ask(replica, `replicaof ${primary.host} ${PORT}`);
  await ask(primary, 'select 3', 'set after 1');
  await scene.inSync(primary, replica);
  t.equal(scene.count('m0: Partial resynchronization request'), 1);
  t.equal(await ask(replica, 'select 3', 'exists after'), 1);
});

slowTest('a full sync that cannot be loaded is retried with a backoff', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server({ databases: '8' });
  await ask(primary, 'select 7', 'set k v');
  const replica = await scene.server({ replicaof: `${primary.host} ${PORT}` });
  await scene.timeline.advance(60_000);
  t.equal(scene.count('Full resync from primary'), 7);
  await ask(primary, 'flushall');
  await scene.inSync(primary, replica);
});

for (const lines of [
  ['nope'],
  ['incr k'],
  ['multi', 'incr k', 'exec'],
  ['eval return(server.call("incr","k")) 0'],
]) {
  t.test(`a request of the primary that fails is logged once: ${lines}`, async (t) => {
    const scene = new Scene(t);
    const primary = await scene.server();
    const replica = await scene.replicaOf(primary);
    await ask(primary, 'set k text', ...lines.map((line) => `debug replicate ${line}`));
    await scene.inSync(primary, replica);
    t.equal(scene.faults.splice(0).length, 1);
    t.match(await ask(replica, 'info stats'), /unexpected_error_replies:1\r/);
  });
}

t.test('after a failed fsync under appendfsync no, writes are taken again', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({ appendonly: 'yes', appendfsync: 'no' });
  await ask(machine, 'set k v');
  machine.disk.fail(0, 1);
  t.equal(machine.server.aof.writer.seal(), false);
  t.match(await ask(machine, 'set k w'), /^MISCONF/);
  await scene.until(async () => (await ask(machine, 'set k w')) === 'OK', 100);
});

t.test('with propagation-error-behavior panic, a replica exits on a failed write', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const replica = await scene.replicaOf(primary, { 'propagation-error-behavior': 'panic' });
  await ask(primary, 'set k text', 'debug replicate incr k');
  await scene.until(() => replica.server === null);
  t.equal(scene.faults.splice(0).length, 1);
  t.equal(scene.count('This replica panicked'), 1);
});

t.test('a writable replica expires its own keys after SWAPDB', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const replica = await scene.replicaOf(primary, { 'replica-read-only': 'no' });
  await ask(replica, 'set a 1 px 100', 'select 1', 'set b 1 px 100', 'swapdb 0 1');
  await scene.timeline.advance(1000);
  t.strictSame([await ask(replica, 'dbsize'), await ask(replica, 'select 1', 'dbsize')], [0, 0]);
});

slowTest(
  "the target's replica keeps the keys of an import that outlasts repl-timeout",
  async (t) => {
    const scene = new Scene(t);
    const settings = { 'repl-timeout': '3', 'repl-ping-replica-period': '1' };
    const [target, source, replica] = await scene.cluster(2, 3, settings);
    const slot = await ask(source, 'set a 1', 'cluster keyslot a');
    await ask(source, 'debug slotmigration prevent-pause 1');
    await ask(source, `cluster migrateslots slotsrange ${slot} ${slot} node ${idOf(0)}`);
    await scene.timeline.advance(5000);
    t.match(`${await ask(replica, 'cluster getslotmigrations')}`, /occurring-on-primary/);
    await ask(source, 'debug slotmigration prevent-pause 0');
    await scene.until(async () => (await ask(target, 'get a')) === '1');
    await scene.inSync(target, replica);
    t.equal(differenceBetween(target, replica), null);
  },
);

slowTest(
  'a slot migration ends if the target sends ACKs but never confirms the snapshot',
  async (t) => {
    const scene = new Scene(t);
    const [source, target] = await scene.cluster(2, 2);
    t.capture(SlotImport.prototype, 'received');
    await ask(
      source,
      `cluster migrateslots slotsrange 0 9 node ${await ask(target, 'cluster myid')}`,
    );
    const jobOf = async (node) => JSON.stringify(await ask(node, 'cluster getslotmigrations'));
    await scene.timeline.advance(55_000);
    t.match(await jobOf(source), /replicating/);
    await scene.timeline.advance(10_000);
    t.match(
      await jobOf(source),
      /failed.*Timed out waiting for the target to confirm the snapshot/,
    );
    t.match(await jobOf(target), /failed/);
  },
);

slowTest('CLUSTER INFO counts the links that replace broken ones', async (t) => {
  const scene = new Scene(t);
  const [node, other] = await scene.cluster(2, 2);
  const id = await ask(other, 'cluster myid');
  await scene.timeline.advance(10_000);
  t.match(await ask(node, 'config resetstat', 'cluster info'), /inbound:0\r\n.*outbound:0\r/);
  await ask(node, `debug clusterlink kill to ${id}`);
  await scene.timeline.advance(10_000);
  t.match(await ask(node, 'cluster info'), /inbound:0\r\n.*outbound:1\r/);
  await ask(node, `debug clusterlink kill from ${id}`);
  await scene.timeline.advance(10_000);
  t.match(await ask(node, 'cluster info'), /links_established_inbound:1\r\n.*outbound:1\r/);
});
