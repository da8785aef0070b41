/** What is propagated is valid, is what happened, and is obeyed whatever the time and the limits of who replays it. */
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { contentsOf, differenceOf } from '../../helpers/contents.js';
import { slowTest } from '../../helpers/slow.js';
import { ask, differenceBetween, Scene } from './scene.js';

const AOF = { appendonly: 'yes' };
const differenceToAof = async (machine) =>
  differenceOf(contentsOf(machine.server), await machine.readFiles('aof'));

const SEQUENCES = {
  'HSETEX with a time in the past': [
    'hsetex h ex 0 fields 1 f v',
    'hset g a 1',
    'hsetex g pxat 1 fields 1 f v',
  ],
  'COPY of a field that is then made persistent': [
    'hset h f v other w',
    'hpexpire h 500 fields 1 f',
    'copy h copy',
    'hpersist copy fields 1 f',
  ],
  'consumers that get no entry': [
    'xgroup create s g $ mkstream',
    'xreadgroup group g one streams s >',
    'xreadgroup group g two streams s 0',
    'xclaim s g three 0 1-1',
    'xautoclaim s g four 0 0',
  ],
  'pending entries whose messages are gone': [
    ...[1, 2, 3, 4, 5].map((id) => `xadd s ${id} f v`),
    'xgroup create s g 0',
    'xreadgroup group g c streams s >',
    'xtrim s maxlen 4',
    'xdel s 3 5',
    'copy s emptied',
    'xtrim emptied maxlen 0',
  ],
};

for (const [name, lines] of Object.entries(SEQUENCES)) {
  t.test(`the AOF gives the same data a day later, also when rewritten: ${name}`, async (t) => {
    const scene = new Scene(t);
    const machine = await scene.server({ ...AOF, 'aof-use-rdb-preamble': 'no' });
    await ask(machine, ...lines);
    t.equal(await differenceToAof(machine), null);
    await ask(machine, 'bgrewriteaof');
    await scene.idle(machine);
    t.equal(await differenceToAof(machine), null);
  });
}

t.test('a rewrite as requests keeps the scores -0 of a large sorted set', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({
    ...AOF,
    'aof-use-rdb-preamble': 'no',
    emulate: 'valkey@9.1',
  });
  const pairs = Array.from({ length: 600 }, (_, i) => `-0 ${i}`).join(' ');
  await ask(machine, `zadd z ${pairs}`, 'bgrewriteaof');
  await scene.idle(machine);
  await scene.crash(machine);
  const scores = (await ask(machine, 'zrange z 0 -1 withscores')).filter((_, i) => i % 2 === 1);
  t.strictSame(scores, Array(600).fill('-0'));
});

t.test('a string that a failed BITFIELD has grown is in the AOF', async (t) => {
  const machine = await new Scene(t).server(AOF);
  t.strictSame(await ask(machine, 'bitfield bits overflow fail incrby i5 100 600'), [null]);
  t.equal(await differenceToAof(machine), null);
});

t.test('an AOF with the empty HDEL of release 0.1.0 loads', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server(AOF);
  machine.kill();
  const lines = ['HDEL h', 'MULTI', 'SET a 1', 'HDEL h', 'EXEC', 'SET b 2'];
  const bytes = Buffer.concat(lines.map((line) => encodeRequest(line.split(' '))));
  appendFileSync(join(machine.folder, 'appendonlydir/appendonly.aof.1.incr.aof'), bytes);
  await scene.start(machine);
  t.strictSame(await ask(machine, 'mget a b'), ['1', '2']);
  t.equal(scene.count('Skipping an HDEL without fields'), 2);
});

t.test('a field of a large hash that is renewed during a rewrite is kept', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server({
    ...AOF,
    'aof-use-rdb-preamble': 'no',
    'rdb-key-save-delay': '400000',
  });
  const pairs = Array.from({ length: 1200 }, (_, i) => i).join(' ');
  for (const key of ['a', 'b', 'c'])
    await ask(machine, `hset ${key} ${pairs}`, `hpexpire ${key} 300 fields 1 0`);
  await ask(machine, 'bgrewriteaof');
  await scene.until(() => scene.count('rewriting started'));
  for (const key of ['a', 'b', 'c'])
    t.strictSame(await ask(machine, `hexpire ${key} 3600 fields 1 0`), [1]);
  await scene.idle(machine);
  await scene.crash(machine);
  for (const key of ['a', 'b', 'c']) t.equal(await ask(machine, `hget ${key} 0`), '1');
});

t.test('a replica obeys beyond its own limits', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server();
  const limits = { 'proto-max-bulk-len': '1mb', maxmemory: '1', 'replica-ignore-maxmemory': 'no' };
  const replica = await scene.replicaOf(primary, limits);
  await ask(primary, 'setbit a 20000000 1', 'bitfield b set u8 20000000 7', 'setrange c 2000000 x');
  await scene.inSync(primary, replica);
  t.equal(differenceBetween(primary, replica), null);
});

t.test('writes to a database that a server lacks never land in another', async (t) => {
  const scene = new Scene(t);
  const primary = await scene.server({ ...AOF, databases: '8' });
  const replica = await scene.replicaOf(primary);
  await ask(primary, 'select 7', 'set k v');
  await scene.until(() => scene.count('more than 4 databases'), 50);
  t.equal(await ask(replica, 'exists k'), 0);
  t.match(await ask(replica, 'info replication'), /master_link_status:down/);
  t.equal(await primary.readFiles('aof'), null);
  t.matchStrict(scene.faults.splice(0), [/DB index is out of range/, /more than 4 databases/]);
});

t.test('appendonly yes beside a dump.rdb starts with its data, and writes the AOF', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server();
  await ask(machine, 'set k kept', 'save');
  machine.kill();
  machine.settings.appendonly = 'yes';
  await scene.start(machine);
  t.equal(scene.count('it is created from the data of dump.rdb'), 1);
  rmSync(join(machine.folder, 'dump.rdb'));
  await scene.crash(machine);
  t.equal(await ask(machine, 'get k'), 'kept');
});

slowTest(
  'everysec: a kill loses no confirmed write, however slow the disk and frequent the rewrites',
  async (t) => {
    const scene = new Scene(t);
    const machine = await scene.server(AOF);
    for (let round = 1; round <= 10; round++) {
      machine.disk.latencyMs = 300;
      let confirmed = 0;
      for (let i = 0; i < 10 + 3 * round; i++) {
        confirmed = await ask(machine, 'bgrewriteaof', 'incr n');
        await scene.timeline.advance(70);
      }
      await scene.crash(machine);
      t.equal(await ask(machine, 'get n'), `${confirmed}`);
    }
  },
);

for (const role of ['a writable replica', 'import mode']) {
  t.test(`${role} replays a write that has read an expired key to the same data`, async (t) => {
    const scene = new Scene(t);
    const primary = await scene.server(
      role === 'import mode' ? { ...AOF, 'import-mode': 'yes' } : {},
    );
    const writable = { ...AOF, 'replica-read-only': 'no' };
    const machine = role === 'import mode' ? primary : await scene.replicaOf(primary, writable);
    await scene.idle(machine);
    await ask(primary, 'debug set-active-expire 0', 'sadd users ada', 'sadd blocked ada');
    await ask(primary, 'pexpire blocked 1000');
    await scene.timeline.advance(2000);
    t.equal(await ask(machine, 'sdiffstore next users blocked', 'rename next allowed'), 'OK');
    t.equal(await ask(machine, 'dbsize'), 3, 'the expired key is only hidden');
    t.equal(await differenceToAof(machine), null);
  });
}

t.test('a writable replica deletes no key while its AOF loads', async (t) => {
  const scene = new Scene(t);
  const machine = await scene.server(AOF);
  await ask(machine, 'set k v px 1000', ...Array(20).fill('incr n'), 'persist k');
  machine.kill();
  await scene.timeline.advance(2000);
  const replica = { replicaof: '127.1.255.255 1', 'replica-read-only': 'no' };
  Object.assign(machine.settings, replica, { 'key-load-delay': '100000' });
  await machine.start();
  await scene.until(async () => /loading:1/.test(`${await ask(machine, 'info persistence')}`));
  await ask(machine, 'config set replica-read-only yes', 'config set replica-read-only no');
  await scene.until(() => machine.isReady);
  t.equal(await ask(machine, 'get k'), 'v');
});
