/** A snapshot writes each key that it owes, or fails and replaces nothing. */
import t from 'tap';
import { slowTest } from '../../helpers/slow.js';
import { slotOf } from '../../simulation/world.js';
import { ask, idOf, Scene } from './scene.js';

/** Snapshots that visit no keys. */
const PARTIAL = {
  'of the functions alone': async (scene, machine) => {
    const sent = scene.count('RDB transfer completed');
    // A client inside the process would take the data for replies.
    const socket = scene.network.connect(scene.network.join(), { host: machine.host, port: 6379 });
    socket.on('data', () => {});
    socket.write('REPLCONF capa eof rdb-only 1 rdb-filter-only functions\r\n');
    await scene.timeline.advance(1);
    socket.write('SYNC\r\n');
    await scene.until(() => scene.count('RDB transfer completed') > sent);
  },
  cancelled: (_scene, machine) => ask(machine, 'bgsave', 'bgsave cancel'),
  'cancelled, with SAVE in between': (_scene, machine) =>
    ask(machine, 'bgsave', 'bgsave cancel', 'save'),
};

for (const [name, partial] of Object.entries(PARTIAL)) {
  slowTest(`BGSAVE writes all keys after 30 to 33 snapshots ${name}`, async (t) => {
    const scene = new Scene(t);
    const machine = await scene.server();
    for (const count of [31, 30, 32, 33]) {
      await ask(machine, `debug populate 10 ${count}`);
      for (let i = 0; i < count; i++) await partial(scene, machine);
      await ask(machine, 'bgsave');
      await scene.idle(machine);
      t.equal((await machine.readFiles('rdb')).size, await ask(machine, 'dbsize'));
    }
  });
}

slowTest('34 slots move with all their keys, with a SAVE in between', async (t) => {
  const scene = new Scene(t);
  const [source, target] = await scene.cluster(2, 2);
  const tags = Array.from({ length: 200 }, (_, i) => `{${i}}`)
    .filter((tag) => slotOf(tag) < 8000)
    .slice(0, 34);
  for (const tag of tags) await ask(source, `mset ${tag}a 1 ${tag}b 2`);
  for (const [i, tag] of tags.entries()) {
    if (i === 10) await ask(source, 'save');
    await ask(
      source,
      `cluster migrateslots slotsrange ${slotOf(tag)} ${slotOf(tag)} node ${idOf(1)}`,
    );
    await scene.until(async () => /^MOVED/.test(`${await ask(source, `get ${tag}a`)}`), 20);
  }
  t.strictSame([await ask(source, 'dbsize'), await ask(target, 'dbsize')], [0, 68]);
});

const SABOTAGE = {
  'skips a key': ({ keyspace }) => {
    const key = Buffer.from('key:5');
    const ref = keyspace.databases[0].entryOf(key, 0, key.length);
    keyspace.snapshot.marked.set(ref, true);
  },
  'cannot encode a key': ({ keyspace }) => {
    keyspace.snapshot.encoder.entry = () => {
      throw new RangeError('no memory');
    };
  },
};

for (const [name, sabotage] of Object.entries(SABOTAGE)) {
  t.test(`a save that ${name} fails loudly, and keeps the old file`, async (t) => {
    const scene = new Scene(t);
    const machine = await scene.server();
    await ask(machine, 'set old v', 'save', 'debug populate 10', 'bgsave');
    sabotage(machine.server.context);
    t.equal(await ask(machine, 'set key:1 changed'), 'OK');
    await scene.idle(machine);
    t.match(await ask(machine, 'info persistence'), /rdb_last_bgsave_status:err/);
    t.matchStrict(scene.faults.splice(0), [
      /Cannot save the DB: .*(10 keys of database 0, not 11|no memory)/,
    ]);
    t.strictSame([...(await machine.readFiles('rdb')).keys()], ['0 old']);
  });
}
