/** Whatever changes keys, the indexes of a primary and of its replica show what reading the keys shows. */
import assert from 'node:assert/strict';
import t from 'tap';
import { startCluster, startServer } from '../helpers/library.js';
import { runSize } from '../helpers/long-run.js';
import { folder } from '../helpers/replicas.js';
import { floats } from '../helpers/search.js';
import { oneOf, seeded } from '../helpers/seeded.js';

const KEYS = ['d:1', 'd:2', 'd:3', 'd:4', 'outside'];
const NAMES = ['red', 'green', 'blue'];
const VECTOR = 'VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2';
const INDEXES = [
  `hash PREFIX 1 d: SCHEMA n NUMERIC tag TAG text TEXT v ${VECTOR}`,
  'json ON JSON PREFIX 1 d: SCHEMA $.n AS n NUMERIC $.tags AS tag TAG $.text AS text TEXT',
];

function randomWrite(random) {
  const pick = (list) => oneOf(random, list);
  const [key, other, name] = [pick(KEYS), pick(KEYS), pick(NAMES)];
  const [n, ms, db] = [random.int(4), 1 + random.int(300), random.int(2)];
  const pair = () =>
    pick([
      ['n', n],
      ['tag', name],
      ['text', name],
      ['v', floats(n, 1)],
      ['other', 'x'],
    ]);
  const fields = ['FIELDS', 1, pair()[0]];
  const json = JSON.stringify({ n, tags: [name], text: pick(NAMES) });
  const setOrDelete = [
    ['HSET', key, ...pair(), ...pair(), ...pair()],
    ['JSON.SET', key, '$', json],
    ['DEL', key],
  ];
  const others = [
    ['HSETNX', key, ...pair()],
    ['HINCRBY', key, 'n', 1],
    ['HINCRBYFLOAT', key, 'n', 1],
    ['HDEL', key, pair()[0]],
    ['HGETDEL', key, ...fields],
    ['HSETEX', key, ...pick([['PX', ms], ['KEEPTTL'], ['PXAT', 1]]), 'FIELDS', 1, ...pair()],
    ['HGETEX', key, ...pick([['PX', ms], ['PERSIST'], ['PXAT', 1]]), ...fields],
    ['HPEXPIRE', key, pick([0, ms, ms]), ...fields],
    ['HPERSIST', key, ...fields],
    ['PEXPIRE', key, pick([0, ms, ms])],
    ['PERSIST', key],
    ['UNLINK', key, other],
    ['RENAME', key, other],
    ['RENAMENX', key, other],
    ['COPY', key, other, 'DB', db, 'REPLACE'],
    ['MOVE', key, db],
    ['SWAPDB', 0, 1],
    pick([
      ['SET', key, 'x'],
      ['MSET', key, 'x'],
      ['SUNIONSTORE', key, 'none'],
      ['ZUNIONSTORE', key, 1, 'none'],
      ['SORT', 'none', 'STORE', key],
      ['BITOP', 'NOT', key, 'none'],
    ]),
    ['JSON.SET', key, '$.text', `"${name}"`],
    ['JSON.MSET', key, '$.n', n, other, '$', json],
    ['JSON.NUMINCRBY', key, '$.n', 1],
    ['JSON.NUMMULTBY', key, '$.n', 0],
    ['JSON.STRAPPEND', key, '$.text', `" ${name}"`],
    ['JSON.ARRAPPEND', key, '$.tags', `"${name}"`],
    ['JSON.ARRINSERT', key, '$.tags', 0, `"${name}"`],
    ['JSON.ARRPOP', key, '$.tags'],
    ['JSON.ARRTRIM', key, '$.tags', 1, 1],
    [pick(['JSON.CLEAR', 'JSON.DEL']), key, pick(['$', '$.n', '$.tags', '$.text'])],
    ['EVAL', "server.call('HSET', KEYS[1], 'n', ARGV[1]) error('halfway')", 1, key, n],
    [
      'EVAL',
      "server.call('RESTORE', KEYS[2], ARGV[1], server.call('DUMP', KEYS[1]), 'REPLACE')",
    ].concat([2, key, other, pick([0, ms])]),
  ];
  return pick(random.int(3) === 0 ? setOrDelete : others);
}

/** The documents of an index, read from their keys: each with the queries that must find it. */
async function readDocuments(client, index: string) {
  const documents = new Map<string, string[]>();
  for (const key of KEYS.filter((one) => one.startsWith('d:'))) {
    if ((await client.call('TYPE', key)) !== (index === 'hash' ? 'hash' : 'ReJSON-RL')) continue;
    let { n, tags, text, v } =
      index === 'json' ? JSON.parse(await client.call('JSON.GET', key)) : {};
    if (index === 'hash')
      [n, tags, text, v] = await client.call('HMGET', key, 'n', 'tag', 'text', 'v');
    documents.set(key, [
      '*',
      `@n:[${n} ${n}]`,
      ...[tags ?? []].flat().map((tag) => `@tag:{${tag}}`),
      ...(text?.split(' ') ?? []),
      ...(v ? ['*=>[KNN 9 @v $q]'] : []),
    ]);
  }
  return documents;
}

/** Returns how many documents there are. */
async function checkIndexes(client, history: unknown[]) {
  let documentCount = 0;
  const queries = ['*', '@n:[0 0]', '@n:[1 1]', '@n:[2 2]', '@tag:{red}', '@tag:{blue}', ...NAMES];
  for (const index of ['hash', 'json']) {
    const found = [];
    for (const query of index === 'hash' ? [...queries, '*=>[KNN 9 @v $q]'] : queries) {
      const options = query.includes('$q') ? ['PARAMS', 2, 'q', floats(0, 0)] : [];
      const [count, ...keys] = await client.call(
        'FT.SEARCH',
        index,
        query,
        'NOCONTENT',
        ...options,
      );
      found.push([query, count, keys.sort()]);
    }
    // After the queries, as a read deletes an expired key.
    const documents = [...(await readDocuments(client, index))];
    for (const [query, count, keys] of found) {
      const wanted = documents.flatMap(([key, own]) => (own.includes(query) ? key : []));
      const context = `${index} ${query} after ${history.slice(-8).join(' | ')}`;
      assert.deepEqual([count, keys], [wanted.length, wanted], context);
    }
    documentCount += documents.length;
  }
  return documentCount;
}

t.test('indexes agree with the keys through writes, expiry, flushes and reloads', async (t) => {
  const random = seeded(t);
  const options = () => ({
    modules: ['json', 'search'],
    config: { dir: folder(t), 'enable-debug-command': 'yes' },
  });
  const { clock, server } = await startServer(t, options());
  const replica = (await startServer(t, { ...options(), replicaOf: server })).server;
  const writer = server.client();
  let reader = replica.client();
  const history: unknown[] = [];
  const write = (...request) => {
    history.push(request.join(' '));
    return writer.call(...request).catch(() => {});
  };
  const select = (db) => Promise.all([write('SELECT', db), reader.call('SELECT', db)]);
  const createIndexes = async () => {
    for (const db of [0, 1]) {
      await select(db);
      for (const words of INDEXES) await write('FT.CREATE', ...words.split(' '));
    }
  };
  const rarely = [
    () => write('DEBUG', 'RELOAD'),
    () => write('DEBUG', 'SET-ACTIVE-EXPIRE', random.int(2)),
    () => write('FLUSHDB', oneOf(random, ['SYNC', 'ASYNC'])).then(createIndexes),
    () => write('CLIENT', 'KILL', 'TYPE', 'replica').then(() => clock.advance(1100)),
    async () => {
      await replica.restart({ keepData: false });
      reader = replica.client();
    },
  ];
  await createIndexes();
  let documentCount = 0;
  for (let round = 0; round < runSize(200, 1500); round++) {
    const isTransaction = random.int(3) === 0;
    if (isTransaction) await write('MULTI');
    for (let left = 1 + random.int(6); left > 0; left--) await write(...randomWrite(random));
    if (isTransaction) await write('EXEC');
    if (random.int(3) === 0) await clock.advance(random.int(150));
    if (random.int(15) === 0) await oneOf(random, rarely)();
    await replica.inSync();
    await select(random.int(2));
    for (const client of [reader, writer]) documentCount += await checkIndexes(client, history);
  }
  t.ok(documentCount > 0);
});

const count = async (server, ...options) =>
  (await server.call('FT.SEARCH', 'i', '*', 'LIMIT', 0, 0, ...options))[0];

t.test('keys that DEBUG RELOAD merges into the dataset are indexed', async (t) => {
  const config = { dir: folder(t), 'enable-debug-command': 'yes' };
  const data = { a: { n: '1' }, b: { n: '1' } };
  const { call } = await startServer(t, { modules: ['search'], config, data });
  await call('SAVE');
  await call('FT.CREATE', 'i', 'SCHEMA', 'n', 'NUMERIC');
  await call('DEL', 'a');
  await call('HSET', 'b', 'n', 2);
  await call('FT.INFO', 'i');
  await call('DEBUG', 'RELOAD', 'NOSAVE', 'NOFLUSH', 'MERGE');
  t.strictSame(await call('FT.SEARCH', 'i', '@n:[1 1]', 'LIMIT', 0, 0), [2]);
});

t.test('what had expired, and was not deleted, is found when the clock is set back', async (t) => {
  const { call, clock } = await startServer(t, { modules: ['search'] });
  // As in real time, nothing is deleted at the instant of its expiry.
  clock.deadlines.clear();
  const start = clock.now();
  await call('FT.CREATE', 'i', 'SCHEMA', 'n', 'NUMERIC');
  await call('HSETEX', 'field', 'PX', 10, 'FIELDS', 1, 'n', 1);
  await call('HSET', 'key', 'n', 1);
  await call('PEXPIRE', 'key', 10);
  const found = () => call('FT.SEARCH', 'i', '@n:[1 1]', 'LIMIT', 0, 0);
  await clock.advance(20);
  t.strictSame(await found(), [0]);
  await clock.set(start);
  t.strictSame([await found(), await call('DBSIZE')], [[2], 2]);
});

t.test('eviction counts what a key frees in the index, and so stops in time', async (t) => {
  const { call, server } = await startServer(t, { modules: ['search'] });
  const usedBytes = async () => Number(/used_memory:(\d+)/.exec(await call('INFO', 'memory'))[1]);
  await call('FT.CREATE', 'i', 'SCHEMA', 'text', 'TEXT');
  const empty = await usedBytes();
  for (let i = 0; i < 500; i++) {
    await call('HSET', i, 'text', Array.from({ length: 30 }, (_, j) => `w${i}x${j}`).join(' '));
  }
  const half = Math.round((empty + (await usedBytes())) / 2);
  await call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', half);
  const left = await call('DBSIZE');
  t.ok(left > 100 && left < 300, `${left} keys are left`);
  await call('CONFIG', 'SET', 'maxmemory', 0);
  t.equal(await count(server), await call('DBSIZE'));
});

t.test('in a cluster, SKIPINITIALSCAN does not skip what is written after a flush', async (t) => {
  const cluster = await startCluster(t, { modules: ['search'], shards: 1, replicas: 1 });
  const counts = async () => {
    await cluster.settled();
    await cluster.nodes[1].inSync();
    return Promise.all(cluster.nodes.map((node) => count(node, 'LOCALONLY')));
  };
  const client = cluster.nodes[0].client();
  const create = ['FT.CREATE', 'i', 'SKIPINITIALSCAN', 'SCHEMA', 'n', 'NUMERIC'];
  await client.call(...create);
  const requests = [['MULTI'], ['FLUSHALL'], ['HSET', 'a', 'n', 1], ['EXEC']];
  await Promise.all(requests.map((request) => client.call(...request)));
  t.strictSame(await counts(), [1, 1]);
  await client.call('FT.DROPINDEX', 'i');
  await client.call(...create);
  t.strictSame(await counts(), [0, 0]);
});
