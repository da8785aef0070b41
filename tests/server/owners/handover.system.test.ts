/** A primary and its replicas in one directory: the RDB file follows the primary. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from 'valkey-ts';
import { closing } from '../../helpers/closing.js';
import { freePort } from '../../helpers/ports.js';
import { temporaryFolder } from '../../helpers/program.js';
import { until, untilReply } from '../../helpers/until.js';
import { start } from './tenant.js';

const follows = (replica, { port }) =>
  untilReply(() => replica.ask('INFO'), RegExp(`master_port:${port}\r\nmaster_link_status:up`));

async function startIn(t, dir, config = {}) {
  const port = await freePort();
  return { ...(await start(t, dir, { config, port })), port };
}

async function group(t, replicas = 1, config = {}) {
  const dir = temporaryFolder(t);
  const primary = await startIn(t, dir, config);
  await primary.ask('SET', 'old', '1');
  const all = [primary];
  while (all.length <= replicas) {
    all.push(await startIn(t, dir, { ...config, replicaof: `127.0.0.1 ${primary.port}` }));
    await follows(all.at(-1), primary);
  }
  return { all, dir };
}

const storedIn = async (t, dir) => (await (await startIn(t, dir, { save: '' })).keys()).sort();

t.jobs = 3;

t.test('each new primary saves immediately, also after a failover back', async (t) => {
  const { all, dir } = await group(t);
  const keys = ['old'];
  for (const [from, to] of [all, all.toReversed(), all]) {
    await untilReply(() => from.ask('FAILOVER'), /^\+OK/);
    await follows(from, to);
    keys.push(`k${keys.length}`);
    await to.ask('SET', keys.at(-1), '1');
    t.equal(await to.ask('SAVE'), '+OK');
    t.match(await from.ask('SAVE'), 'belongs to another server');
  }
  await all[1].ask('SET', 'last', '1');
  for (const server of all.toReversed()) await server.end('SIGTERM');
  t.strictSame(readdirSync(dir), ['dump.rdb']);
  t.strictSame(await storedIn(t, dir), [...keys, 'last'].sort());
});

t.test('a promoted replica accepts writes until the old primary follows it', async (t) => {
  const {
    all: [old, next],
    dir,
  } = await group(t, 1, { save: '1 1' });
  await next.ask('REPLICAOF', 'NO', 'ONE');
  // The file gets a write that the new primary never sees.
  await old.ask('SET', 'lost', '1');
  await untilReply(() => old.ask('SAVE'), /^\+OK/);
  await next.ask('SET', 'first', '1');
  await untilReply(() => next.ask('INFO'), /rdb_last_bgsave_status:err/);
  t.equal(await next.ask('SET', 'second', '1'), '+OK');
  t.match(next.log(), 'will give it up if it becomes a replica of this one');
  t.strictSame(await storedIn(t, dir), ['lost', 'old'], 'a primary keeps its file');
  await old.ask('REPLICAOF', '127.0.0.1', `${next.port}`);
  await until(() => next.log().includes('This primary has taken over'));
  t.equal(await next.ask('SET', 'third', '1'), '+OK');
  await next.end('SIGTERM');
  t.strictSame(await storedIn(t, dir), ['first', 'old', 'second', 'third']);
});

t.test('another replica gives up the file that it took after a crash', async (t) => {
  const {
    all: [old, next, other],
    dir,
  } = await group(t, 2);
  await old.end('SIGKILL');
  t.equal(await other.ask('SAVE'), '+OK');
  await next.ask('REPLICAOF', 'NO', 'ONE');
  await next.ask('SET', 'new', '1');
  await next.end('SIGTERM');
  t.strictSame(await storedIn(t, dir), ['new', 'old']);
});

t.test('a replica keeps its file from a primary that it does not follow', async (t) => {
  const {
    all: [primary],
  } = await group(t, 0);
  const dir = temporaryFolder(t);
  const replica = await startIn(t, dir, { replicaof: `127.0.0.1 ${primary.port}` });
  await follows(replica, primary);
  const before = statSync(join(dir, 'dump.rdb')).ino;
  const stranger = await startIn(t, dir, { save: '' });
  await follows(
    await startIn(t, temporaryFolder(t), { replicaof: `127.0.0.1 ${stranger.port}` }),
    stranger,
  );
  t.match(await stranger.ask('SAVE'), 'belongs to another server');
  t.equal(statSync(join(dir, 'dump.rdb')).ino, before);
  t.equal(await replica.ask('SAVE'), '+OK');
});

t.test('the request of a primary that was killed ends with it', async (t) => {
  const {
    all: [old, next],
    dir,
  } = await group(t);
  await next.ask('REPLICAOF', 'NO', 'ONE');
  await next.end('SIGKILL');
  await old.ask('REPLICAOF', '127.0.0.1', `${next.port}`);
  t.equal(await old.ask('SAVE'), '+OK');
  await old.end('SIGTERM');
  await (await startIn(t, dir)).end('SIGTERM');
  t.strictSame(readdirSync(dir), ['dump.rdb']);
});

t.test('servers of one process hand the file over too', async (t) => {
  const config = { dir: temporaryFolder(t), save: '3600 1' };
  const old = closing(t, await createServer({ config, data: { old: 1 }, onWarning() {} }));
  const next = await createServer({ config, onWarning() {}, replicaOf: old });
  await untilReply(() => old.call('FAILOVER').catch(String), /^OK/);
  await untilReply(() => old.call('INFO'), /master_link_status:up/);
  await next.call('SET', 'new', 1);
  await next.close();
  t.strictSame(await storedIn(t, config.dir), ['new', 'old']);
});

t.test('a primary saves over a file from several changes of role ago', async (t) => {
  const dir = temporaryFolder(t);
  const first = await startIn(t, dir, { save: '' });
  const second = await startIn(t, dir, { save: '', replicaof: `127.0.0.1 ${first.port}` });
  await follows(second, first);
  await first.ask('SET', 'old', '1');
  await first.ask('SAVE');
  await first.end('SIGKILL');
  await second.ask('REPLICAOF', 'NO', 'ONE');
  const third = await startIn(t, temporaryFolder(t), { replicaof: `127.0.0.1 ${second.port}` });
  await follows(third, second);
  for (const [from, to] of [
    [second, third],
    [third, second],
  ]) {
    await untilReply(() => from.ask('FAILOVER'), /^\+OK/);
    await follows(from, to);
  }
  await second.ask('SET', 'new', '1');
  t.equal(await second.ask('SAVE'), '+OK');
  t.strictSame(await storedIn(t, dir), ['new', 'old']);
});

for (const how of ['SIGKILL', 'SIGTERM'])
  t.test(`a replica saves over the file from which its primary restarted: ${how}`, async (t) => {
    const {
      all: [old, next],
      dir,
    } = await group(t);
    await old.ask('SAVE');
    await old.ask('SET', 'later', '1');
    await old.end(how);
    const restarted = await start(t, dir, { port: old.port });
    await restarted.ask('SET', 'restarted', '1');
    await untilReply(() => next.ask('GET', 'restarted'), /^\$1/);
    await restarted.end('SIGKILL');
    await next.ask('REPLICAOF', 'NO', 'ONE');
    await next.ask('SET', 'new', '1');
    t.equal(await next.ask('SAVE'), '+OK');
  });

t.test('a replica saves over what its primary had saved before they met', async (t) => {
  const dir = temporaryFolder(t);
  const [next, old] = [await startIn(t, dir, { save: '' }), await startIn(t, dir)];
  await old.ask('SET', 'old', '1');
  await old.ask('SAVE');
  await next.ask('REPLICAOF', '127.0.0.1', `${old.port}`);
  await follows(next, old);
  await old.end('SIGKILL');
  await next.ask('REPLICAOF', 'NO', 'ONE');
  t.equal(await next.ask('SAVE'), '+OK');
  t.strictSame(await storedIn(t, dir), ['old']);
});

t.test('a replica does not save over the file of a server that it never followed', async (t) => {
  const dir = temporaryFolder(t);
  const [next, old] = [await startIn(t, dir, { save: '' }), await startIn(t, dir, { save: '' })];
  const stranger = await startIn(t, dir);
  await stranger.ask('SET', 'foreign', '1');
  await stranger.ask('SAVE');
  await next.ask('REPLICAOF', '127.0.0.1', `${old.port}`);
  await follows(next, old);
  await stranger.end('SIGKILL');
  await next.ask('REPLICAOF', 'NO', 'ONE');
  t.match(await next.ask('SAVE'), 'belongs to another server');
  t.strictSame(await storedIn(t, dir), ['foreign']);
});
