/** What an application learns from a server with files. start-and-stop.system.test.ts compares it with the standalone server. */
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { createCluster, createServer } from '../../in-process/index.js';
import { dataFilesIn } from '../helpers/disk.js';
import { temporaryFolder } from '../helpers/program.js';
import { slowTest } from '../helpers/slow.js';
import { until } from '../helpers/until.js';

const RDB = { save: '3600 1' };
const AOF = { appendonly: true };

function application(t: Test) {
  const dir = join(temporaryFolder(t), 'not/yet');
  const warnings: string[] = [];
  const open = async (config, options = {}) => {
    const server = await createServer({
      listen: false,
      onWarning: (line) => warnings.push(line),
      config: { save: '', dir, ...config },
      ...options,
    });
    t.teardown(() => server.close({ save: false }));
    return server;
  };
  const aof = (suffix: string) => join(dir, 'appendonlydir', `appendonly.aof.${suffix}`);
  return { aof, dir, open, warnings };
}

slowTest('close() saves every write that has resolved, with any clock', async (t) => {
  for (const clock of ['system', 'manual']) {
    const { open, warnings } = application(t);
    const server = await open({ ...RDB, 'enable-debug-command': 'yes' }, { clock });
    await server.call('DEBUG', 'POPULATE', 30_000);
    await server.call('BGSAVE');
    const closed = Promise.all([server.close(), server.close()]);
    const writes = await Promise.allSettled([
      server.call('SET', 'late', 1),
      server.client().call('SET', 'later', 1),
    ]);
    await closed;
    t.strictSame(
      writes.map(({ reason }) => reason?.code),
      ['ERR_VALKEY_CLOSED', 'ERR_VALKEY_CLOSED'],
    );
    t.strictSame(await server.stopped, { reason: 'close' });
    t.equal(await (await open(RDB)).call('DBSIZE'), 30_000);
    t.strictSame(warnings, []);
  }
});

t.test('close() completes an AOF that was just turned on, and saves a cluster', async (t) => {
  const { dir, open } = application(t);
  const server = await open({}, { data: { a: 1 } });
  await server.call('CONFIG', 'SET', 'appendonly', 'yes');
  await server.call('SET', 'b', 2);
  await server.close();
  t.strictSame((await open(AOF)).dump(), { a: '1', b: '2' });
  for (const count of [1, 2]) {
    const cluster = await createCluster({
      shards: 2,
      config: { save: '', dir: join(dir, '../cluster'), ...RDB },
    });
    t.equal(await cluster.call('INCR', 'n'), count);
    await cluster.close();
  }
});

t.test('a close() that cannot save rejects, and the server keeps its data', async (t) => {
  const { dir, open } = application(t);
  const server = await open({ ...RDB, 'busy-reply-threshold': 1 }, { data: { a: 1 } });
  rmSync(dir, { recursive: true });
  await t.rejects(server.close(), {
    code: 'ERR_VALKEY_SAVE',
    message: /No such file.*keeps running/,
    cause: { code: 'ENOENT' },
  });
  mkdirSync(dir);
  const script = server
    .client()
    .call('EVAL', 'while true do end', 0)
    .catch(() => 'killed');
  await t.rejects(server.close(), { code: 'ERR_VALKEY_BUSY' });
  await server.client().call('SCRIPT', 'KILL');
  t.equal(await script, 'killed');
  await server.call('SET', 'b', 2);
  await server.close();
  const next = await open(RDB);
  await next.call('SET', 'discarded', 3);
  await next.close({ save: false });
  t.strictSame((await open(RDB)).dump(), { a: '1', b: '2' });
});

t.test('no kind of call succeeds when appendfsync always has failed', async (t) => {
  const calls = {
    call: (server) => server.call('SET', 'lost', 1),
    client: (server) => server.client().call('SET', 'lost', 1),
    load: async (server) => server.load({ lost: 1 }),
    stream: async (server) =>
      (await text(server.connect().end('SET lost 1\r\n'))) || Promise.reject(new Error('no reply')),
    async blocked(server) {
      const popped = server.client().call('BLPOP', 'queue', 0);
      await Promise.any([server.call('RPUSH', 'queue', 1), popped]);
    },
  };
  for (const [name, call] of Object.entries(calls)) {
    const server = await application(t).open({ ...AOF, appendfsync: 'always' });
    server.engine.aof.writer.file.sync = () => {
      throw Object.assign(new Error('EIO'), { code: 'EIO' });
    };
    await t.rejects(call(server), Error, name);
    t.matchStrict(await server.stopped, {
      reason: 'error',
      error: {
        code: 'ERR_VALKEY_STOPPED',
        message: /fsync error.*Input\/output error/,
        cause: { cause: { code: 'EIO' } },
      },
    });
    await t.rejects(server.call('PING'), {
      code: 'ERR_VALKEY_CLOSED',
      cause: { cause: { code: 'EIO' } },
    });
  }
});

t.test('stopped tells why, once for each start', async (t) => {
  const counts = () => ['exit', 'SIGTERM'].map((event) => process.listenerCount(event));
  const listeners = counts();
  const server = await application(t).open(RDB);
  const first = server.stopped;
  await server.restart();
  await server.call('SHUTDOWN').catch(() => {});
  t.strictSame(
    [await first, await server.stopped],
    [{ reason: 'restart' }, { reason: 'shutdown' }],
  );
  t.strictSame(counts(), listeners);
});

t.test('a failed start has a code and a cause, and saves nothing', async (t) => {
  const { dir, open } = application(t);
  const first = await open(AOF);
  await t.rejects(open(AOF), { code: 'ERR_VALKEY_LOCKED', message: /another server uses it/ });
  await first.close();
  writeFileSync(join(dir, 'dump.rdb'), 'damaged file');
  await t.rejects(open(RDB), {
    code: 'ERR_VALKEY_LOAD',
    message: /Wrong signature/,
    cause: { message: /Wrong signature/ },
  });
  t.equal(readFileSync(join(dir, 'dump.rdb'), 'utf8'), 'damaged file');
  await t.rejects(open({ dir: join(dir, 'dump.rdb/sub') }), {
    code: 'ERR_VALKEY_START',
    cause: { code: 'ENOTDIR' },
  });
});

t.test('settings without an effect cause a warning, by default one of the process', async (t) => {
  const { dir, open, warnings } = application(t);
  await open({ logfile: 'log', unixsocket: 'socket' });
  t.strictSame(
    warnings.map((line) => /'(\w+)' has no effect/.exec(line)?.[1]),
    ['logfile', 'unixsocket'],
  );
  const warned = once(process, 'warning');
  const server = await createServer({
    listen: false,
    config: { logfile: 'never-written.log' },
  });
  await server.close();
  t.matchStrict((await warned)[0], {
    name: 'ValkeyWarning',
    message: /'logfile' has no effect/,
  });
  t.strictSame(
    [readdirSync(dir), statSync('never-written.log', { throwIfNoEntry: false })],
    [[], undefined],
  );
});

t.test('no rewrite replaces a file that the manifest does not list', async (t) => {
  const { aof, dir, open, warnings } = application(t);
  const server = await open(AOF, { data: { a: 1 } });
  const rewritten = () =>
    until(async () => /aof_rewrite_in_progress:0/.test(await server.call('INFO', 'persistence')));
  const strays = ['2.base.rdb', '2.incr.aof', '3.base.rdb', '3.incr.aof'];
  for (const suffix of strays) writeFileSync(aof(suffix), suffix);
  await server.call('BGREWRITEAOF');
  await rewritten();
  for (const value of ['no', 'yes']) await server.call('CONFIG', 'SET', 'appendonly', value);
  await rewritten();
  await server.close();
  t.strictSame(
    strays.map((suffix) => readFileSync(aof(`${suffix}.unlisted`), 'utf8')),
    strays,
  );
  t.equal(warnings.filter((line) => line.includes('.unlisted')).length, strays.length);
  // The same process ID, as after a restart in a container.
  writeFileSync(join(dir, `temp-${process.pid}.0123abcd.rdb`), '');
  t.strictSame((await open(AOF)).dump(), { a: '1' });
  t.strictSame(dataFilesIn(dir), ['appendonlydir']);
});
