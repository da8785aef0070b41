/** The helpers that client libraries have for the modules, on a server and on a cluster. */
import { Queue, QueueEvents, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import redis4 from 'redis4';
import redis5 from 'redis5';
import t, { type Test } from 'tap';
import { glide } from '../helpers/glide.js';
import { startCluster, startServer } from '../helpers/library.js';

const options = { modules: ['json', 'bloom'], clock: 'system' };
const DOCUMENT = { name: 'Ada', age: 36, admin: false, tags: ['a'], address: { city: 'Köln' } };
/** One for each of three shards. */
const KEYS = ['b', 'c', 'a'];

async function useNodeRedis(t: Test, client) {
  await client.connect();
  const { bf, json } = client;
  for (const key of KEYS) {
    const [other, filter] = [`{${key}}other`, `{${key}}filter`];
    t.equal(await json.set(key, '$', DOCUMENT), 'OK');
    t.equal(await json.set(key, '$', 1, { NX: true }), null);
    t.strictSame(await json.get(key), DOCUMENT);
    t.strictSame(await json.get(key, { path: '$..city' }), ['Köln']);
    t.strictSame(await json.arrAppend(key, '$.tags', 'b', 'c'), [3]);
    t.strictSame(await json.arrInsert(key, '$.tags', 0, 'z'), [4]);
    t.strictSame(await json.arrIndex(key, '$.tags', 'b'), [2]);
    t.strictSame(await json.arrPop(key, { path: '$.tags' }), ['c']);
    t.strictSame(await json.arrTrim(key, '$.tags', 1, 1), [1]);
    t.strictSame(await json.arrLen(key, { path: '$.tags' }), [1]);
    t.strictSame(await json.numIncrBy(key, '$.age', 1), [37]);
    t.strictSame(await json.numMultBy(key, '$.age', 2), [74]);
    t.strictSame(await json.strAppend(key, ' L', { path: '$.name' }), [5]);
    t.strictSame(await json.strLen(key, { path: '$.name' }), [5]);
    t.strictSame(await json.toggle(key, '$.admin'), [1]);
    t.equal(await json.merge(key, '$', { admin: null, age: 1 }), 'OK');
    t.strictSame(await json.objKeys(key), ['name', 'age', 'tags', 'address']);
    t.equal(await json.objLen(key), 4);
    t.equal(await json.type(key), 'object');
    t.equal(await json.mSet([{ key: other, path: '$', value: { age: 2 } }]), 'OK');
    t.strictSame(await json.mGet([key, other], '$.age'), [[1], [2]]);
    t.equal(await json.clear(key, { path: '$.tags' }), 1);
    t.ok((await json.debugMemory(key)) > 0);
    t.equal(await json.del(key), 1);

    t.equal(await bf.reserve(filter, 0.001, 50, { EXPANSION: 3 }), 'OK');
    t.equal(await bf.add(filter, 'x'), true);
    t.strictSame(await bf.mAdd(filter, ['x', 'y']), [false, true]);
    t.strictSame(await bf.insert(filter, ['z'], { NOCREATE: true }), [true]);
    t.equal(await bf.exists(filter, 'z'), true);
    t.strictSame(await bf.mExists(filter, ['y', 'no']), [true, false]);
    t.equal(await bf.card(filter), 3);
    t.matchStrict(await bf.info(filter), { Capacity: 50, 'Number of items inserted': 3 });
  }
  await client.close();
}

async function useGlide(t: Test, Client, url: string) {
  const addresses = [{ host: '127.0.0.1', port: Number(new URL(url).port) }];
  const client = await Client.createClient({ addresses, requestTimeout: 60_000 });
  const json = glide.GlideJson;
  for (const key of KEYS) {
    t.equal(await json.set(client, key, '$', JSON.stringify(DOCUMENT)), 'OK');
    t.equal(await json.get(client, key, { path: '$..city', indent: ' ' }), '[ "Köln"]');
    t.strictSame(await json.arrappend(client, key, '$.tags', ['"b"']), [2]);
    t.strictSame(await json.arrinsert(client, key, '$.tags', 0, ['"z"']), [3]);
    t.strictSame(await json.arrindex(client, key, '$.tags', '"b"'), [2]);
    t.equal(await json.arrpop(client, key, { path: '.tags' }), '"b"');
    t.strictSame(await json.arrtrim(client, key, '$.tags', 0, 0), [1]);
    t.equal(await json.arrlen(client, key, { path: '.tags' }), 1);
    t.equal(await json.numincrby(client, key, '$.age', 1), '[37]');
    t.equal(await json.nummultby(client, key, '.age', 2), '74');
    t.strictSame(await json.strappend(client, key, '"!"', { path: '$.name' }), [4]);
    t.strictSame(await json.strlen(client, key, { path: '$.name' }), [4]);
    t.strictSame(await json.toggle(client, key, { path: '$.admin' }), [true]);
    t.equal(await json.toggle(client, key, { path: '.admin' }), false);
    t.strictSame(await json.objkeys(client, key, { path: '.address' }), ['city']);
    t.equal(await json.objlen(client, key), 5);
    t.strictSame(await json.type(client, key, { path: '$.age' }), ['integer']);
    t.strictSame(await json.resp(client, key, { path: '.tags' }), ['[', 'z']);
    t.equal(await json.debugFields(client, key), 7);
    t.ok((await json.debugMemory(client, key)) > 0);
    t.equal(await json.clear(client, key, { path: '$.tags' }), 1);
    t.equal(await json.forget(client, key, { path: '$.name' }), 1);
  }
  t.strictSame(await json.mget(client, [...KEYS, 'missing'], '.age'), ['74', '74', '74', null]);
  client.close();
}

const NEEDS_GLIDE = { skip: glide === null && 'GLIDE has no build for this system' };

// In RESP3, node-redis expects the replies of Redis's modules, some of which have other types than Valkey's.
t.test('node-redis, on a server', async (t) => {
  const { server } = await startServer(t, { ...options, listen: true });
  await useNodeRedis(t, createClient({ url: server.url, RESP: 2 }));
});

t.test('node-redis, on a cluster', async (t) => {
  const { url } = await startCluster(t, options);
  await useNodeRedis(t, createCluster({ rootNodes: [{ url }], RESP: 2 }));
});

const AS_REDIS = { emulate: 'redis', clock: 'system' };

for (const [version, library] of Object.entries({
  5: redis5,
  6: { createClient, createCluster },
})) {
  t.test(`node-redis ${version} at its default settings, under emulate redis`, async (t) => {
    const { server } = await startServer(t, { ...AS_REDIS, listen: true });
    await useNodeRedis(t, library.createClient({ url: server.url }));
    const { url } = await startCluster(t, AS_REDIS);
    await useNodeRedis(t, library.createCluster({ rootNodes: [{ url }] }));
  });
}

t.test('node-redis 4 at its default settings, under emulate redis', async (t) => {
  const { server } = await startServer(t, { ...AS_REDIS, listen: true });
  const client = await redis4.createClient({ url: server.url }).connect();
  const { bf, json } = client;
  t.equal(await json.set('k', '$', DOCUMENT), 'OK');
  t.strictSame(await json.get('k', { path: '$[?@.city =~ "^K"]' }), [DOCUMENT.address]);
  t.strictSame(await json.numIncrBy('k', '$.age', 0.5), [36.5]);
  t.strictSame(await json.arrAppend('k', '$.tags', 'b'), [2]);
  t.strictSame(await json.arrPop('k', '$.tags'), ['b']);
  t.strictSame(await json.type('k', '$.age'), ['number']);
  t.strictSame(await json.mGet(['k', 'none'], '$.name'), [['Ada'], null]);
  t.equal(await bf.reserve('f', 0.01, 50, { EXPANSION: 3 }), 'OK');
  t.strictSame(await bf.mAdd('f', ['x', 'x']), [true, false]);
  t.matchStrict(await bf.info('f'), { capacity: 50, numberOfInsertedItems: 1, expansionRate: 3 });
  await client.quit();
});

t.test('ioredis, under emulate redis', async (t) => {
  const { server } = await startServer(t, { ...AS_REDIS, listen: true });
  const client = new Redis(server.url);
  client.defineCommand('release', {
    numberOfKeys: 1,
    lua: "return redis.call('DELEX', KEYS[1], 'IFDEQ', ARGV[1])",
  });
  const [, [, digest]] = await client.multi().set('lock', 'mine').call('DIGEST', 'lock').exec();
  t.strictSame(
    [await client.release('lock', '0'.repeat(16)), await client.release('lock', digest)],
    [0, 1],
  );
  await client.call('JSON.SET', 'k', '$', JSON.stringify(DOCUMENT));
  t.equal(await client.call('JSON.GET', 'k', '$[?length(@) == 3]'), '["Ada"]');
  await client.quit();
});

t.test('BullMQ, under emulate redis', async (t) => {
  const { server } = await startServer(t, { ...AS_REDIS, listen: true });
  const connection = { host: '127.0.0.1', port: server.port };
  const [queue, events] = [
    new Queue('jobs', { connection }),
    new QueueEvents('jobs', { connection }),
  ];
  await events.waitUntilReady();
  const retried = async (job) =>
    job.attemptsMade === 0 ? Promise.reject(new Error('again')) : job.data.n + 1;
  const worker = new Worker('jobs', retried, { connection });
  const job = await queue.add('add', { n: 1 }, { attempts: 2, delay: 10 });
  t.equal(await job.waitUntilFinished(events), 2);
  await Promise.all([worker.close(), events.close(), queue.close()]);
});

t.test('GLIDE, on a server', NEEDS_GLIDE, async (t) => {
  const { server } = await startServer(t, { ...options, listen: true });
  await useGlide(t, glide.GlideClient, server.url);
});

t.test('GLIDE, on a cluster', NEEDS_GLIDE, async (t) => {
  await useGlide(t, glide.GlideClusterClient, (await startCluster(t, options)).url);
});

for (const [name, make, RESP] of [
  ['4', redis4.createClient],
  ['5', redis5.createClient],
  ['6 in RESP2', createClient, 2],
  ['6', createClient, 3],
]) {
  t.test(`node-redis ${name} has time series and sketches`, async (t) => {
    const { server } = await startServer(t, { emulate: 'redis', listen: true });
    const client = await make({ url: server.url, RESP }).connect();
    const { cf, cms, tDigest, topK, ts } = client;
    await ts.create('s', {
      LABELS: { room: 'hall' },
      IGNORE: { maxTimeDiff: 1, maxValDiff: 1, MAX_TIME_DIFF: 1, MAX_VAL_DIFF: 1 },
    });
    await ts.create('d');
    await ts.createRule('s', 'd', 'AVG', 10);
    await ts.mAdd([1, 2, 11].map((timestamp) => ({ key: 's', timestamp, value: timestamp })));
    t.strictSame(await ts.range('d', '-', '+'), [{ timestamp: 0, value: 1.5 }]);
    const { labels, rules } = await ts.info('s');
    t.strictSame(
      [labels, rules],
      [[{ name: 'room', value: 'hall' }], [{ key: 'd', timeBucket: 10, aggregationType: 'AVG' }]],
    );
    t.matchStrict(Object.values(await ts.mGetWithLabels('room=hall')), [
      { labels: { room: 'hall' }, sample: { value: 11 } },
    ]);
    t.strictSame(
      [await cf.add('f', 'a'), await cf.del('f', 'a'), await cf.exists('f', 'a')],
      [true, true, false],
    );
    await Promise.all([cms.initByProb('c', 0.01, 0.01), topK.reserve('k', 1), tDigest.create('t')]);
    t.strictSame(await cms.incrBy('c', { item: 'a', incrementBy: 3 }), [3]);
    await Promise.all([topK.add('k', ['a', 'b', 'b']), tDigest.add('t', [1, 2, 3])]);
    t.strictSame(await topK.listWithCount('k'), [{ item: 'b', count: 2 }]);
    t.strictSame(await tDigest.byRank('t', [1, 3]), [2, Infinity]);
    await client.quit();
  });
}
