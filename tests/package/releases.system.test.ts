/** Files that earlier releases wrote still open whole. The folders in the fixtures are named by their commits. */
import { once } from 'node:events';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { Cluster, Redis } from 'ioredis';
import t, { type Test } from 'tap';
import { expiring, ManualClock, stream } from 'valkey-ts';
import { kept, startServer } from '../helpers/library.js';
import { ROOT } from '../helpers/packed.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { startProgram, temporaryFolder } from '../helpers/program.js';
import { project, VALKEY_TS } from '../helpers/project.js';

/** Keys expire on the first day of 2100. The clock stands a second before. */
const clock = () => new ManualClock(Date.UTC(2100, 0) - 1000);
const GROUP = { lastDeliveredId: '0-0', entriesRead: null, consumers: [], pending: [] };
const DATA = {
  hash: { f: 'v', g: expiring('w', 1000) },
  intset: new Set(['1', '2']),
  list: ['a', 'b', '3', 'after'],
  number: expiring('42', 1000),
  set: new Set(['x', 'y']),
  stream: stream([{ id: '1-1', fields: { f: 'v' } }], { groups: { group: GROUP } }),
  string: new Uint8Array(Buffer.from('text\xff', 'latin1')),
  zset: new Map([
    ['a', 1.5],
    ['b', 2],
  ]),
};

function copyOf(t: Test, release: string): string {
  const folder = temporaryFolder(t);
  cpSync(join(ROOT, 'tests/fixtures/releases', release), folder, { recursive: true });
  return folder;
}

/** Starts the program with a file of settings, at a free port. */
async function startWith(t: Test, dir: string, file: string, ...args: string[]) {
  const port = await freePort();
  const program = startProgram(t, [join(dir, file), '--dir', dir, '--port', `${port}`, ...args]);
  await program.says(args.includes('--sentinel') ? 'Sentinel ID' : 'Ready to accept');
  return kept(t, new Redis(port, '127.0.0.1', { enableReadyCheck: false, protocol: 2 }));
}

for (const release of ['66b705e0', '24a5ab9a']) {
  t.test(`The RDB file, the AOF, DUMP payloads and valkey.conf of ${release}`, async (t) => {
    for (const appendonly of [false, true]) {
      const config = { appendonly, dir: copyOf(t, release) };
      const { server } = await startServer(t, { clock: clock(), config });
      t.strictSame([server.dump(), server.dump({ db: 1 })], [DATA, { other: 'db' }]);
      await server.close();
    }
    const dir = copyOf(t, release);
    const { call, server } = await startServer(t, { clock: clock() });
    for (const key of ['hash', 'list', 'zset']) {
      await call('RESTORE', key, 0, readFileSync(join(dir, `${key}.dump`)));
    }
    t.strictSame(server.dump(), { hash: DATA.hash, list: DATA.list, zset: DATA.zset });
    const redis = await startWith(t, dir, 'valkey.conf');
    t.match(await redis.info(), /maxmemory:104857600\r.*allkeys-lru.*aof_enabled:1.*db0:keys=8/s);
  });
}

t.test('Streams that 82b526f5 wrote and could not load, and a score of -0', async (t) => {
  for (const appendonly of [false, true]) {
    const config = { appendonly, dir: copyOf(t, '82b526f5/streams') };
    const { call, server } = await startServer(t, { config });
    const range = async (...words) => `${await call('XRANGE', ...words)}`;
    // A node without live entries: alone, and before another node.
    t.equal(await range('emptied', '-', '+'), '');
    t.equal(await call('XADD', 'emptied', '2-*', 'c', 'd'), '2-1');
    t.equal(await range('queue', '-', '+'), appendonly ? '3-0,job,3,4-0,job,4' : '3-0,job,3');
    t.strictSame(await call('XPENDING', 'queue', 'g'), [3, '1-0', '3-0', [['c', '3']]]);
    // After XSETID: two nodes with the same ID, and an entry that follows a deleted one with a higher ID.
    t.equal(await range('repeated', '-', '+'), '1-0,new,1,2-0,new,2');
    t.equal(await range('lowered', '-', '4'), '1-0,old,1,3-0,new,3');
    t.equal(await call('XDEL', 'lowered', '3-0'), 1);
    t.equal(await call('ZSCORE', 'zero', 'a'), '-0');
    await server.close();
  }
});

t.test('The ACL file and sentinel.conf of 24a5ab9a', async (t) => {
  const dir = copyOf(t, '24a5ab9a');
  const { server } = await startServer(t, { config: { aclfile: join(dir, 'users.acl') } });
  const client = server.client();
  t.equal(await client.call('AUTH', 'app', 'secret'), 'OK');
  t.equal(await client.call('SET', 'log:1', 'v'), 'OK');
  await t.rejects(client.call('SET', 'app:1', 'v'), /^NOPERM/);

  await movePorts(dir, ['sentinel.conf']);
  const sentinel = await startWith(t, dir, 'sentinel.conf', '--sentinel');
  t.equal(await sentinel.call('SENTINEL', 'MYID'), 'e297275264916b55af167d99c8fb5fb2da7e1acd');
  t.match(await sentinel.info('sentinel'), /name=mymaster,.*slaves=1/);
});

t.test('The folders of --shards of 24a5ab9a, with their nodes.conf', async (t) => {
  const dir = join(copyOf(t, '24a5ab9a'), 'shards');
  const port = await movePorts(dir, ['shard-0/nodes.conf', 'shard-1/nodes.conf']);
  const program = startProgram(t, ['--port', `${port}`, '--shards', '2', '--dir', dir]);
  await program.says('Ready: ');
  const cluster = new Cluster([{ host: '127.0.0.1', port }]);
  const values = await Promise.all([cluster.get('a'), cluster.get('b')]);
  cluster.disconnect();
  t.strictSame(values, ['1', '2']);
  program.process.kill('SIGTERM');
  await program.ended();
});

t.test(
  'The search indexes of 6465c617, in RDB files and in the later nodes.conf.search',
  async (t) => {
    const dir = join(copyOf(t, '6465c617'), 'shards');
    const config = { dir: join(dir, 'shard-0'), save: '' };
    const { call } = await startServer(t, { modules: ['search'], config });
    t.strictSame((await call('FT._LIST')).sort(), ['dropped', 'saved']);
    t.strictSame(await call('FT.SEARCH', 'alias', 'walking', 'NOCONTENT'), [1, 'b']);

    const port = await movePorts(dir, ['shard-0/nodes.conf', 'shard-1/nodes.conf']);
    const program = startProgram(t, [
      '--port',
      `${port}`,
      '--shards',
      '2',
      '--bundle',
      '--dir',
      dir,
    ]);
    await program.says('Ready: ');
    const redis = kept(t, new Redis(port, '127.0.0.1', { protocol: 2 }));
    t.strictSame((await redis.call('FT._LIST')).sort(), ['later', 'saved']);
    t.strictSame(await redis.call('FT.SEARCH', 'alias', 'run', 'NOCONTENT'), [1, 'a']);
    t.strictSame(await redis.call('FT.SEARCH', 'later', '@n:[1 2]', 'LIMIT', 0, 0), [2]);
    program.process.kill('SIGTERM');
    await program.ended();
  },
);

t.test('The nodes.conf.search of 642347eb, with fields that are named as keywords', async (t) => {
  const dir = join(copyOf(t, '642347eb'), 'search/cluster');
  const port = await movePorts(dir, ['nodes.conf']);
  const options = ['--cluster-enabled', 'yes', '--bundle', '--dir', dir];
  await startProgram(t, ['--port', `${port}`, ...options]).says('Ready to accept');
  const redis = kept(t, new Redis(port, '127.0.0.1', { protocol: 2 }));
  const fieldsOf = async (name) => (await redis.call('FT.INFO', name))[5].map((field) => field[1]);
  t.strictSame(await fieldsOf('alias'), ['title', 'weight']);
  t.strictSame(await fieldsOf('tags'), ['kind', 'separator', 'sortable', 'nostem']);
});

/** Replaces the ports from 10950 on, and those of their buses, by free ones. @returns The first. */
async function movePorts(dir: string, files: readonly string[]): Promise<number> {
  const first = await freePorts(4);
  for (const path of files.map((file) => join(dir, file))) {
    const moved = (port: string) => `${Number(port) - 10_950 + first}`;
    writeFileSync(path, readFileSync(path, 'utf8').replace(/\b[12]095\d\b/g, moved));
  }
  return first;
}

/** About the most that each release could write and load with a heap of 64 MB, a request, and its reply. */
const AT_THE_EDGE = [
  ['642347eb', 'wide-hsetex.aof', ['HLEN', 'h'], 250_000],
  ['642347eb', 'json-matches.aof', ['JSON.GET', 'j', '$[125000]'], '[1]'],
  ['642347eb', 'long-function.aof', ['FUNCTION', 'DELETE', 'l'], 'OK'],
  ['e912e399', 'json-matches.aof', ['JSON.GET', 'j', '$[137500]'], '[[1]]'],
  ['e912e399', 'many-functions.rdb', ['FCALL', 'f6249', 0], 6249],
  ['e912e399', 'many-indexes.rdb', ['FT.SEARCH', 'i975', 'word'], [0]],
] as const;

for (const [release, name, request, reply] of AT_THE_EDGE) {
  t.test(`${name} of ${release} loads with the heap that it was written with`, async (t) => {
    const [dir, port, isAof] = [temporaryFolder(t), await freePort(), name.endsWith('.aof')];
    const packed = readFileSync(
      join(ROOT, 'tests/fixtures/releases', release, 'small-heap', `${name}.br`),
    );
    writeFileSync(join(dir, isAof ? 'appendonly.aof' : 'dump.rdb'), brotliDecompressSync(packed));
    const args = [
      '--dir',
      dir,
      '--port',
      `${port}`,
      '--bundle',
      '--appendonly',
      isAof ? 'yes' : 'no',
    ];
    await startProgram(t, args, '', ['--max-old-space-size=64']).says('Ready to accept');
    const redis = kept(t, new Redis(port, '127.0.0.1', { protocol: 2 }));
    t.strictSame(await redis.call(...request), reply);
  });
}

t.test('valkey-ts.config.json of 0.5.0', async (t) => {
  const name = 'valkey-ts.config.json';
  const { run } = project(t, { [name]: readFileSync(join(copyOf(t, '0.5.0'), name), 'utf8') });
  const program = `const { ask } = require('./ask.cjs');
    const cache = { host: 'cache', port: 6380 };
    Promise.all([
      ask(cache, 'GET', 'greeting'), ask(cache, 'JSON.SET', 'j', '$', '1'), ask(cache, 'AUTH', 'reader', 'secret'),
      ask(cache, 'CONFIG', 'GET', 'emulate'), ask(cache, 'MGET', 'a', 'b'), ask({ port: 7000 }, 'CLUSTER', 'COUNTKEYSINSLOT', '0'),
    ]).then((replies) => console.log(replies.map((reply) => reply.split(' ')[0]).join(' ')));`;
  for (const start of [
    [...VALKEY_TS, 'exec', '--', process.execPath],
    [process.execPath, '-r', 'valkey-ts/register'],
  ]) {
    t.matchStrict(await run([...start, '-e', program]), {
      code: 0,
      stdout: /^hello \+OK \+OK valkey@8.1 -CROSSSLOT :0\n$/,
    });
  }
});

t.test('the project file of 0.6.0, and its cluster with a moved slot', async (t) => {
  const { cwd, run } = project(t);
  cpSync(copyOf(t, '0.6.0'), cwd, { recursive: true });
  const port = await movePorts(cwd, ['valkey-ts.config.json']);
  const requests = [`${port + 1} GET a`, `${port + 1} GET b`, `${port + 2} ROLE`];
  const { stdout } = await run([...VALKEY_TS, 'exec', 'node', 'requests.cjs', ...requests]);
  t.strictSame(JSON.parse(stdout), ['stayed', 'moved', 'main']);
});

t.test('the project file that init of 0.7.0 wrote, with its port free and taken', async (t) => {
  const { cwd, run } = project(t);
  cpSync(copyOf(t, '0.7.0'), cwd, { recursive: true });
  const port = await movePorts(cwd, ['valkey-ts.config.json']);
  const script = 'redis-cli -u "$REDIS_URL" config get maxmemory-policy';
  const command = [...VALKEY_TS, 'exec', '--', 'sh', '-c', script];
  const expected = { code: 0, stdout: /^maxmemory-policy\nallkeys-lru\n$/ };
  t.matchStrict(await run(command), expected);
  const other = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  t.teardown(() => void other.close());
  await once(other, 'listening');
  t.matchStrict(await run(command), { code: 1, stderr: /another process listens/ });
  t.matchStrict(await run(command.toSpliced(VALKEY_TS.length + 1, 0, '--no-listen')), expected);
});

t.test('the indexes of 0.8.0, with a filter, document scores and each vector type', async (t) => {
  const elementBytes = { FLOAT16: 2, BFLOAT16: 2, FLOAT64: 8, INT8: 1, UINT8: 1 };
  for (const appendonly of [false, true]) {
    const config = { appendonly, dir: copyOf(t, '0.8.0'), emulate: 'redis' };
    const { call, server } = await startServer(t, { config });
    const scored = 'FT.SEARCH filtered word SCORER DOCSCORE WITHSCORES NOCONTENT'.split(' ');
    t.strictSame(await call(...scored), [2, 'b', '0.5', 'c', '0.25']);
    for (const [type, bytes] of Object.entries(elementBytes)) {
      const options = ['PARAMS', 2, 'q', Buffer.alloc(2 * bytes), 'RETURN', 1, 'd', 'DIALECT', 2];
      const nearest = await call('FT.SEARCH', type, '*=>[KNN 1 @v $q AS d]', ...options);
      t.strictSame(nearest, [1, 'vectors', ['d', '25']], type);
    }
    await server.close();
  }
});

t.test('the saved HNSW graph of 0.9.0', async (t) => {
  for (const appendonly of ['no', 'yes']) {
    const [dir, port] = [copyOf(t, '0.9.0'), await freePort()];
    const args = ['--dir', dir, '--port', `${port}`, '--appendonly', appendonly];
    const program = startProgram(t, [...args, '--emulate', 'redis']);
    await program.says('Restored 100 of 100 vectors from the saved graph');
    const redis = kept(t, new Redis(port, '127.0.0.1', { protocol: 2 }));
    const point = Buffer.from(Float32Array.of(3.1, 6.8).buffer);
    const query = ['*=>[KNN 1 @v $q]', 'PARAMS', 2, 'q', point, 'NOCONTENT', 'DIALECT', 2];
    t.strictSame(await redis.call('FT.SEARCH', 'points', ...query), [1, '3,7']);
  }
});

t.test('the project file of 2.0.0 with secrets, and the data of up after a failover', async (t) => {
  const { cwd, run } = project(t);
  cpSync(copyOf(t, '2.0.0'), cwd, { recursive: true });
  const port = await movePorts(cwd, ['valkey-ts.config.json']);
  const requests = ['GET order', 'AUTH reader pear', 'CONFIG GET maxmemory-policy'];
  const send = ['node', 'requests.cjs', ...requests.map((request) => `${port} ${request}`)];
  const { stdout } = await run([...VALKEY_TS, 'up', '--', ...send], { READER_PASSWORD: 'pear' });
  t.strictSame(JSON.parse(stdout), ['late', '+OK', 'allkeys-lfu']);
});

t.test('the data of up in 3.0.0 follows its names and roles, in another order', async (t) => {
  const { cwd, run } = project(t);
  cpSync(copyOf(t, '3.0.0'), cwd, { recursive: true });
  const port = await movePorts(cwd, ['valkey-ts.config.json']);
  const file = join(cwd, 'valkey-ts.config.json');
  writeFileSync(
    file,
    JSON.stringify({ servers: JSON.parse(readFileSync(file, 'utf8')).servers.reverse() }),
  );
  const requests = [`${port} GET page`, `${port + 2} GET order`, `${port + 2} SET order last`];
  const { stdout } = await run([...VALKEY_TS, 'up', '--', 'node', 'requests.cjs', ...requests]);
  t.strictSame(JSON.parse(stdout), ['cached', 'late', '+OK']);
});

t.test('the compressed data of up in 4.0.0 follows a server back to its former name', async (t) => {
  const { cwd, run } = project(t);
  cpSync(copyOf(t, '4.0.0'), cwd, { recursive: true });
  const port = await movePorts(cwd, ['valkey-ts.config.json']);
  const file = join(cwd, 'valkey-ts.config.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace('"cache"', '"pages"'));
  const up = [...VALKEY_TS, 'up', '--', ...VALKEY_TS, 'cli', '--no-auth-warning', '-p'];
  t.equal((await run([...up, `${port}`, 'GET', 'page'])).stdout, 'cached\n');
  t.equal((await run([...up, `${port + 1}`, '-a', 'pear', 'GET', 'order'])).stdout, 'early,late\n');
});
