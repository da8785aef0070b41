/** Features of Valkey 9.2 that need more than one request to show. Replies alone are in differential/valkey-9.2.system.test.ts. */

import { realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { makeSentinel } from '../../../cli/serve/sentinel.js';
import { createCluster } from '../../../in-process/index.js';
import { closing } from '../../helpers/closing.js';
import { startForLines } from '../../helpers/lines.js';
import { fieldOf, folder, startPrimary, startReplica } from '../../helpers/replicas.js';
import { seeded } from '../../helpers/seeded.js';
import { refusalOf, startServer } from '../../helpers/server.js';
import { encodeRequest } from '../../helpers/wire.js';

const DEBUG = { 'enable-debug-command': 'yes' };

t.test('a small hash keeps the order of its fields while some expire', async (t) => {
  const { call } = await startServer(t, { config: DEBUG });
  const random = seeded(t);
  const model = new Set<string>();
  for (let step = 0; step < 600; step++) {
    const field = `f${random.int(12)}`;
    const value = 'v'.repeat(random.int(60));
    const choice = random.int(20);
    if (choice < 5) await call('HSET', 'h', field, value);
    else if (choice < 10) await call('HSETEX', 'h', 'EX', 99, 'FIELDS', 1, field, value);
    else if (choice < 14) await call('HDEL', 'h', field);
    else if (choice < 16) await call('HEXPIRE', 'h', 99, 'FIELDS', 1, field);
    else if (choice < 18) await call('HPERSIST', 'h', 'FIELDS', 1, field);
    else if (choice < 19) await call('DEBUG', 'RELOAD');
    else if (await call('COPY', 'h', 'copy')) await call('RENAME', 'copy', 'h');
    if (choice < 10) model.add(field);
    else if (choice < 14) model.delete(field);
    const found = [await call('HKEYS', 'h'), await call('OBJECT', 'ENCODING', 'h')];
    if (!t.strictSame(found, [[...model], model.size > 0 ? 'listpack' : null])) return;
  }
  await call('HSETEX', 'h', 'EX', 99, 'FIELDS', 1, 'long', 'v'.repeat(65));
  t.equal(await call('OBJECT', 'ENCODING', 'h'), 'hashtable');
});

t.test('what only one version accepts reaches replicas in a form that all accept', async (t) => {
  const older = await startForLines(t, { emulate: 'valkey@9.1' });
  await older.say('ZADD z 1 a');
  await older.say('ZREMRANGEBYSCORE z ( 1');
  t.equal(older.propagated().at(-1), 'ZREMRANGEBYSCORE z (0 1');
  const { call, propagated } = await startForLines(t, { 'zset-max-listpack-entries': '0' });
  await call('ZADD', 'z', '-0', 'a');
  await call('ZREMRANGEBYSCORE', 'z', ' 0', '\t1');
  t.strictSame(propagated(), ['ZADD z 0 a', 'ZREMRANGEBYSCORE z 0 1']);
});

t.test('an AOF of an older version keeps what this one rejects', async (t) => {
  const dir = folder(t);
  const register = (name: string) => `server.register_function('${name}', function() return 1 end)`;
  const requests = [
    ['ZADD', 'z', '0', 'a', '2', 'b'],
    ['ZREMRANGEBYSCORE', 'z', '', '1'],
    ['FUNCTION', 'LOAD', `#!lua name=a\n${register('f')} ${register('F')}`],
  ];
  writeFileSync(
    join(dir, 'appendonly.aof'),
    Buffer.concat(requests.map((one) => encodeRequest(one))),
  );
  const { call } = await startServer(t, { config: { ...DEBUG, dir, appendonly: 'yes' } });
  await call('DEBUG', 'RELOAD');
  t.strictSame(await call('ZRANGE', 'z', 0, -1), ['b']);
  t.equal(await call('FCALL', 'F', 0), 1);
});

for (const emulate of ['valkey', 'valkey@9.1', 'redis']) {
  t.test(`an AOF restores the pending entry of a deleted message: ${emulate}`, async (t) => {
    const dir = folder(t);
    const claim = 'XCLAIM jobs workers ada 0 1-1 TIME 1700000000000 RETRYCOUNT 3 JUSTID FORCE';
    const lines = ['XADD jobs MAXLEN 0 1-1 x y', 'XGROUP CREATE jobs workers 1-1', claim];
    const requests = lines.map((line) => encodeRequest(line.split(' ')));
    writeFileSync(join(dir, 'appendonly.aof'), Buffer.concat(requests));
    const { call } = await startServer(t, { config: { dir, emulate, appendonly: 'yes' } });
    t.matchStrict(await call('XPENDING', 'jobs', 'workers', '-', '+', 9), [
      ['1-1', 'ada', /^\d+$/, 3],
    ]);
    await call('XACK', 'jobs', 'workers', '1-1');
    t.strictSame(await call(...claim.split(' ')), [], 'a client cannot');
  });
}

t.test('maxmemory-scripts evicts the oldest scripts of EVAL, and no loaded one', async (t) => {
  const started = await startServer(t, { config: { 'maxmemory-scripts': '50kb' } });
  const { call } = started;
  const script = (n: number) => `return ${n} --${'x'.repeat(10_000)}`;
  const loaded = await call('SCRIPT', 'LOAD', script(-1));
  for (let i = 0; i < 20; i++) t.equal(await call('EVAL', script(i), 0), i);
  const cached = async () => Number(await fieldOf(started, 'number_of_cached_scripts'));
  t.ok((await cached()) > 1 && (await cached()) < 8);
  await call('CONFIG', 'SET', 'maxmemory-scripts', '1%');
  await call('CONFIG', 'SET', 'maxmemory', '100kb');
  t.equal(await cached(), 1);
  await call('CONFIG', 'SET', 'maxmemory', 0);
  t.equal(await call('EVALSHA', loaded, 0), -1);
});

t.test('the link of a replica has priority', async (t) => {
  const primary = await startPrimary(t);
  const replica = await startReplica(t, primary);
  t.match(await primary.call('CLIENT', 'LIST', 'FLAGS', 'H'), /^[^\n]* flags=SH [^\n]*\n$/);
  t.match(await replica.call('CLIENT', 'LIST', 'TYPE', 'primary'), / flags=MH /);
  await replica.call('REPLICAOF', 'NO', 'ONE');
  await replica.call('REPLICAOF', '127.0.0.1', 1);
  t.equal(await fieldOf(replica, 'last_successful_sync_duration_ms'), '-1');
});

t.test('MOVE with REPLACE announces no new key', async (t) => {
  const { events, say } = await startForLines(t, { 'notify-keyspace-events': 'EAn' });
  for (const line of ['SET k 1', 'COPY k k DB 1']) await say(line);
  await events();
  await say('MOVE k 1 REPLACE');
  t.strictSame(await events(), ['move_from', 'move_to']);
});

t.test('a Sentinel needs a directory in which it can replace its file', async (t) => {
  const dir = realpathSync(folder(t));
  const file = join(dir, 'sentinel.conf');
  writeFileSync(file, '');
  const start = async (emulate: string) => {
    const { engine } = (await startServer(t, { config: { dir, emulate }, replays: false })).server;
    engine.context.config.file = file;
    engine.context.disk.checkWritable = (path) => {
      if (path === dir) throw new Error('read-only');
    };
    makeSentinel(engine, []);
  };
  await t.rejects(start('valkey'), { message: /config directory .* is not writable/ });
  await t.resolves(start('valkey@9.1'));
});

t.test('in a cluster', async (t) => {
  const cluster = closing(t, await createCluster({ clock: 'manual', shards: 2, replicas: 1 }));
  const [primary, other, replica] = cluster.nodes;
  const slotOf = async (key: string) => Number(await primary.call('CLUSTER', 'KEYSLOT', key));

  await t.test('a replica owns no slots', async (t) => {
    for (const request of ['ADDSLOTS 1', 'DELSLOTSRANGE 1 2', 'FLUSHSLOTS'])
      t.match(
        await refusalOf(replica.call('CLUSTER', ...request.split(' '))),
        'only with primaries',
      );
  });

  await t.test('a replica redirects a read without keys, if the client can follow', async (t) => {
    const client = replica.client();
    t.equal(await client.call('DBSIZE'), 0);
    await client.call('CLIENT', 'CAPA', 'redirect');
    t.match(await refusalOf(client.call('DBSIZE')), /^REDIRECT /);
    await client.call('READONLY');
    t.equal(await client.call('DBSIZE'), 0);
  });

  await t.test('an aborted transaction is not redirected for its condition', async (t) => {
    t.ok((await slotOf('a')) > 8191);
    const client = primary.client();
    await client.call('MULTI');
    t.match(await refusalOf(client.call('SET', 'a', 1)), /^MOVED/);
    t.match(await refusalOf(client.call('EXEC', 'NX', 'a')), /^EXECABORT .* previous errors/);
  });

  await t.test('the cursor of CLUSTERSCAN is not tracked', async (t) => {
    const client = other.client();
    await client.call('CLIENT', 'TRACKING', 'on');
    await client.call('CLUSTERSCAN', '0-{a}-0');
    t.match(await other.call('INFO', 'stats'), 'tracking_total_keys:0');
  });

  await t.test('RESET and a pause do not disturb an import', async (t) => {
    const source = other.client();
    const [name, slot] = ['a'.repeat(40), await slotOf('b')];
    const id = await primary.call('CLUSTER', 'MYID');
    await source.call(
      'CLUSTER',
      'SYNCSLOTS',
      'ESTABLISH',
      'SOURCE',
      id,
      'NAME',
      name,
      'SLOTSRANGE',
      slot,
      slot,
    );
    await other.call('CLIENT', 'PAUSE', 100_000, 'WRITE');
    await t.rejects(source.call('RESET'), { message: /can only reset|closed/ });
    t.match(`${await other.call('CLUSTER', 'GETSLOTMIGRATIONS')}`, 'state,failed');
  });

  await t.test('cluster-require-full-coverage applies immediately', async (t) => {
    await primary.call('CLUSTER', 'DELSLOTS', 0);
    t.match(await primary.call('CLUSTER', 'INFO'), 'cluster_state:fail');
    await primary.call('CONFIG', 'SET', 'cluster-require-full-coverage', 'no');
    t.match(await primary.call('CLUSTER', 'INFO'), /cluster_state:ok.*config_save_status:ok/s);
  });
});

t.test('XACKDEL deletes an entry that its group has read before XGROUP SETID', async (t) => {
  const { expect, say } = await startForLines(t);
  for (const line of ['XADD s 1 f v', 'XADD s 2 f v', 'XGROUP CREATE s g 0']) await say(line);
  await say('XREADGROUP GROUP g c STREAMS s >');
  await expect([
    ['XGROUP SETID s g 0', 'OK'],
    ['XACKDEL s g ACKED IDS 1 2', [1]],
    ['XGROUP CREATE s behind 0', 'OK'],
    ['XACKDEL s g ACKED IDS 1 1', [2]],
    ['XLEN s', 1],
  ]);
});
