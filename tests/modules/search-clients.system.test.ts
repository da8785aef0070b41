/** The helpers that client libraries have for search: GLIDE, node-redis and LangChain. */
import { createRequire } from 'node:module';
import { FluentRedisVectorStore, Num, RedisVectorStore, Tag, Text } from '@langchain/redis';
import { createClient, createCluster } from 'redis';
import t from 'tap';
import { glide } from '../helpers/glide.js';
import { startCluster, startServer } from '../helpers/library.js';

const options = { modules: ['json', 'search'], clock: 'system' };
const floats = (...numbers) => Buffer.from(Float32Array.from(numbers).buffer);
/** The keys are on three shards. */
const BIKES = [
  ['bike:1', { model: 'fast racing bike', kind: 'road', price: '900', v: floats(0, 0) }],
  ['bike:2', { model: 'folding bike', kind: 'city', price: '400', v: floats(1, 0) }],
  ['bike:3', { model: 'bike for races', kind: 'road', price: '1500', v: floats(3, 0) }],
  ['bike:4', { model: 'cargo trike', kind: 'city', price: '2000', v: floats(6, 0) }],
];
const KNN = '*=>[KNN 2 @v $q AS distance]';

async function startOne(t, isCluster) {
  if (isCluster) return startCluster(t, options);
  return (await startServer(t, { ...options, listen: true })).server;
}

async function useGlide(t, client) {
  const ft = glide.GlideFt;
  const isCluster = client instanceof glide.GlideClusterClient;
  // GLIDE joins the lists of all primaries.
  const listed = (one) => new Array(isCluster ? 3 : 1).fill(one);
  const object = (pairs) => Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
  const keysOf = ([total, hits]) => [total, ...hits.map(({ key }) => key)];
  const attributes = { algorithm: 'HNSW', dimensions: 2, distanceMetric: 'L2', numberOfEdges: 8 };
  const schema = [
    { type: 'TEXT', name: 'model', withsuffixtrie: true },
    { type: 'TAG', name: 'kind', separator: ';', caseSensitive: true },
    { type: 'NUMERIC', name: 'price', sortable: true },
    { type: 'VECTOR', name: 'v', attributes },
  ];
  t.equal(
    await ft.create(client, 'bikes', schema, { dataType: 'HASH', prefixes: ['bike:'] }),
    'OK',
  );
  for (const [key, fields] of BIKES) await client.hset(key, fields);
  t.strictSame(await ft.list(client), listed('bikes'));
  t.matchStrict(await ft.info(client, 'bikes'), { index_name: 'bikes' });
  if (isCluster) {
    t.matchStrict(await ft.info(client, 'bikes', { scope: 'PRIMARY' }), {
      mode: 'PRIMARY',
      num_docs: '4',
    });
    t.matchStrict(await ft.info(client, 'bikes', { scope: 'CLUSTER' }), { mode: 'CLUSTER' });
  }

  const sorted = { sortby: 'price', sortbyOrder: 'DESC', nocontent: true, shardScope: 'ALLSHARDS' };
  t.strictSame(keysOf(await ft.search(client, 'bikes', 'race', sorted)), [2, 'bike:3', 'bike:1']);
  const page = { ...sorted, limit: { offset: 1, count: 1 } };
  t.strictSame(keysOf(await ft.search(client, 'bikes', '*', page)), [4, 'bike:3']);
  const near = {
    params: [{ key: 'q', value: floats(4, 0) }],
    returnFields: [{ fieldIdentifier: 'distance' }],
    timeout: 10_000,
  };
  const nearest = [
    2,
    [
      { key: 'bike:3', value: [{ key: 'distance', value: '1' }] },
      { key: 'bike:4', value: [{ key: 'distance', value: '4' }] },
    ],
  ];
  t.strictSame(await ft.search(client, 'bikes', KNN, near), nearest);
  const [profiled, profile] = await ft.profileSearch(client, 'bikes', KNN, near);
  t.strictSame(profiled, nearest);
  t.ok(Object.keys(profile).length > 0);

  const clauses = [
    { type: 'APPLY', expression: '@price / 100', name: 'hundreds' },
    { type: 'FILTER', expression: '@hundreds < 20' },
    {
      type: 'GROUPBY',
      properties: ['@kind'],
      reducers: [{ function: 'SUM', args: ['hundreds'], name: 'sum' }],
    },
    { type: 'SORTBY', properties: [{ property: '@sum', order: 'DESC' }], max: 5 },
    { type: 'LIMIT', offset: 0, count: 5 },
  ];
  const sums = [
    { kind: 'road', sum: '24' },
    { kind: 'city', sum: '4' },
  ];
  t.strictSame((await ft.aggregate(client, 'bikes', '*', { clauses })).map(object), sums);
  const [rows] = await ft.profileAggregate(client, 'bikes', '*', { clauses, limited: true });
  t.strictSame(rows.map(object), sums);
  t.match(await ft.explain(client, 'bikes', '@price:[0 10]'), /price.*10/s);
  t.match((await ft.explaincli(client, 'bikes', '@price:[0 10]')).join(), /price.*10/);

  await ft.create(client, 'json', [{ type: 'NUMERIC', name: '$.n', alias: 'n' }], {
    dataType: 'JSON',
  });
  await glide.GlideJson.set(client, 'doc', '$', '{"n":7}');
  t.equal(await ft.aliasadd(client, 'bikes', 'shop'), 'OK');
  t.equal(await ft.aliasupdate(client, 'shop', 'json'), 'OK');
  t.strictSame(await ft.aliaslist(client), listed({ key: 'shop', value: 'json' }));
  t.strictSame(await ft.search(client, 'shop', '@n:[7 7]'), [
    1,
    [{ key: 'doc', value: [{ key: '$', value: '{"n":7}' }] }],
  ]);
  t.equal(await ft.aliasdel(client, 'shop'), 'OK');
  t.equal(await ft.dropindex(client, 'bikes'), 'OK');
  await t.rejects(ft.info(client, 'bikes'), /not found in database/);
}

async function useNodeRedis(t, client) {
  const { ft } = client;
  const idsOf = ({ documents, total }) => [total, ...documents.map((one) => one.id ?? one)];
  const schema = {
    model: { type: 'TEXT' },
    kind: { type: 'TAG' },
    price: { type: 'NUMERIC', SORTABLE: true },
    v: { type: 'VECTOR', ALGORITHM: 'FLAT', TYPE: 'FLOAT32', DIM: 2, DISTANCE_METRIC: 'L2' },
  };
  t.equal(await ft.create('bikes', schema, { ON: 'HASH', PREFIX: 'bike:' }), 'OK');
  for (const [key, fields] of BIKES) await client.hSet(key, fields);
  t.strictSame(await ft._list(), ['bikes']);
  t.matchStrict(await ft.info('bikes'), {
    index_name: 'bikes',
    num_docs: 4,
    index_definition: { key_type: 'HASH' },
    attributes: { length: 4, 0: { attribute: 'kind' } },
  });
  const SORTBY = { BY: 'price', DIRECTION: 'DESC' };
  t.strictSame(idsOf(await ft.search('bikes', '@kind:{road}', { SORTBY })), [
    2,
    'bike:3',
    'bike:1',
  ]);
  t.strictSame(
    idsOf(await ft.searchNoContent('bikes', '*', { SORTBY, LIMIT: { from: 0, size: 1 } })),
    [4, 'bike:4'],
  );
  const near = { PARAMS: { q: floats(4, 0) }, RETURN: ['distance'] };
  t.matchStrict(await ft.search('bikes', KNN, near), {
    total: 2,
    documents: [
      { id: 'bike:3', value: { distance: '1' } },
      { id: 'bike:4', value: { distance: '4' } },
    ],
  });
  const STEPS = [
    {
      type: 'GROUPBY',
      properties: '@kind',
      REDUCE: { type: 'AVG', property: '@price', AS: 'mean' },
    },
    { type: 'SORTBY', BY: { BY: '@kind', DIRECTION: 'ASC' } },
  ];
  const means = [
    { kind: 'city', mean: '1200' },
    { kind: 'road', mean: '1200' },
  ];
  t.matchStrict(await ft.aggregate('bikes', '*', { STEPS }), { results: means });
  const first = await ft.aggregateWithCursor('bikes', '*', { STEPS, COUNT: 1 });
  t.matchStrict(
    [first, await ft.cursorRead('bikes', first.cursor)],
    means.map((one) => ({ results: [one] })),
  );
  const VSIM = { field: '@v', vector: '$q' };
  const fused = await ft.hybrid('bikes', {
    SEARCH: { query: 'trike' },
    VSIM,
    PARAMS: { q: floats(6, 0) },
  });
  t.matchStrict(fused.results, { length: 4, 0: { __key: 'bike:4' } });
  t.matchStrict(await ft.profileAggregate('bikes', '*', { STEPS }), {
    results: { results: means },
  });
  t.matchStrict(await ft.profileSearch('bikes', 'trike'), { results: { total: 1 } });
  t.match(await ft.explain('bikes', '@price:[0 10]'), 'price');
  t.match((await ft.explainCli('bikes', '@price:[0 10]')).join(), 'price');
  t.equal(await ft.aliasAdd('shop', 'bikes'), 'OK');
  t.equal(await ft.aliasUpdate('store', 'bikes'), 'OK');
  t.equal(await ft.aliasDel('shop'), 'OK');
  t.equal((await ft.search('store', 'bike')).total, 3);
  t.equal(await ft.dropIndex('bikes', { DD: true }), 'OK');
  for (const [key] of BIKES) t.equal(await client.exists(key), 0);
}

for (const isCluster of [false, true]) {
  for (const resp of [2, 3]) {
    const where = `on a ${isCluster ? 'cluster' : 'server'}, with RESP${resp}`;

    t.test(`GlideFt ${where}`, { skip: glide === null && 'no GLIDE' }, async (t) => {
      const { url } = await startOne(t, isCluster);
      const client = await (isCluster ? glide.GlideClusterClient : glide.GlideClient).createClient({
        addresses: [{ host: '127.0.0.1', port: Number(new URL(url).port) }],
        protocol: glide.ProtocolVersion[`RESP${resp}`],
        requestTimeout: 60_000,
        advancedConfiguration: { connectionTimeout: 60_000 },
      });
      await useGlide(t, client).finally(() => client.close());
    });

    t.test(`node-redis ${where}`, async (t) => {
      const { url } = await startOne(t, isCluster);
      const client = isCluster
        ? createCluster({ rootNodes: [{ url }], RESP: resp })
        : createClient({ url, RESP: resp });
      await client.connect();
      await useNodeRedis(t, client).finally(() => client.close());
    });
  }
}

/** Counts three letters. */
const embed = (text) => ['a', 'e', 'o'].map((letter) => text.split(letter).length - 1);
const embeddings = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};
const DOCUMENTS = [
  { pageContent: 'banana salad', metadata: { kind: 'sweet', year: 2020, title: 'A yellow fruit' } },
  { pageContent: 'green beets', metadata: { kind: 'side-dish', year: 2022, title: 'Red roots' } },
  {
    pageContent: 'good old broth',
    metadata: { kind: 'soup', year: 2024, title: 'Just hot water' },
  },
];

/** The node-redis that is installed with LangChain. */
const nodeRedis4 = createRequire(import.meta.resolve('@langchain/redis'))('redis');

/** Runs a test with each client that a user may pass to a store. */
function testStore(name, work) {
  for (const [version, create] of [
    ['node-redis 4', (url) => nodeRedis4.createClient({ url })],
    ['the latest node-redis', (url) => createClient({ url })],
    ['the latest node-redis in RESP2', (url) => createClient({ url, RESP: 2 })],
  ]) {
    t.test(`${name} with ${version}`, async (t) => {
      const client = await create((await startOne(t, false)).url).connect();
      await work(t, client).finally(() => client.quit());
    });
  }
}

t.test('node-redis 4 finds the figures of FT.INFO in their places', async (t) => {
  const client = await nodeRedis4.createClient({ url: (await startOne(t, false)).url }).connect();
  await client.ft.create('bikes', { model: 'TEXT', kind: 'NUMERIC' }, { SKIPINITIALSCAN: true });
  for (const [key, fields] of BIKES) await client.hSet(key, fields);
  const [info, raw] = await Promise.all([
    client.ft.info('bikes'),
    client.sendCommand(['FT.INFO', 'bikes']),
  ]).finally(() => client.quit());
  t.equal(raw[raw.indexOf('state') + 1], 'ready');
  t.matchStrict(info, {
    indexName: 'bikes',
    indexDefinition: { key_type: 'HASH' },
    attributes: { length: 2 },
    numDocs: 4,
    numTerms: 7,
    hashIndexingFailures: /^4$/,
    indexing: /^0$/,
    percentIndexed: '1.000000',
    stopWords: { length: 33 },
  });
});

const kindsOf = (found) => found.map((one) => (one[0] ?? one).metadata.kind);

testStore("LangChain's RedisVectorStore", async (t, redisClient) => {
  const customSchema = {
    kind: { type: 'TAG' },
    year: { type: 'NUMERIC', SORTABLE: true },
    title: { type: 'TEXT' },
  };
  const config = { redisClient, indexName: 'food', customSchema };
  const store = await RedisVectorStore.fromDocuments(DOCUMENTS, embeddings, config);
  const [[nearest, distance]] = await store.similaritySearchWithScore('aaa', 1);
  t.matchStrict(nearest, DOCUMENTS[0]);
  t.equal(distance, 0);
  t.strictSame(kindsOf(await store.similaritySearch('ooeea o', 3)), ['soup', 'side-dish', 'sweet']);
  t.strictSame(kindsOf(await store.similaritySearch('aao', 3, ['yellow', 'hot'])), [
    'sweet',
    'soup',
  ]);
  const filtered = async (filter) =>
    kindsOf(await store.similaritySearchVectorWithScoreAndMetadata([3, 2, 1], 3, filter));
  t.strictSame(await filtered({ kind: ['soup', 'side-dish'] }), ['side-dish', 'soup']);
  t.strictSame(await filtered({ year: { min: 2021 }, title: 'hot water' }), ['soup']);
  await store.addDocuments([{ pageContent: 'tea', metadata: { kind: 'drink', year: 2030 } }]);
  t.equal(await redisClient.dbSize(), 4);
  await store.delete({ ids: ['0'] });
  t.strictSame(await filtered({ year: { max: 2022 } }), ['side-dish']);
  await store.delete({ deleteAll: true });
  t.strictSame([await store.checkIndexExists(), await redisClient.dbSize()], [false, 0]);
});

testStore("LangChain's FluentRedisVectorStore", async (t, redisClient) => {
  const customSchema = [
    { name: 'kind', type: 'tag' },
    { name: 'year', type: 'numeric' },
    { name: 'title', type: 'text' },
  ];
  const config = { redisClient, indexName: 'food', customSchema };
  const store = await FluentRedisVectorStore.fromDocuments(DOCUMENTS, embeddings, config);
  const filtered = async (filter) => kindsOf(await store.similaritySearch('aaaeeo', 3, filter));
  t.strictSame(await filtered(Tag('kind').ne('soup').and(Num('year').gt(2020))), ['side-dish']);
  t.strictSame(await filtered(Text('title').eq('hot water').or(Num('year').eq(2020))), [
    'sweet',
    'soup',
  ]);
  t.strictSame(await filtered(Text('title').fuzzy('yelow')), ['sweet']);
  t.strictSame(await filtered(Text('title').wildcard('roo*')), ['side-dish']);
  await store.addDocuments([DOCUMENTS[2]]);
  t.strictSame(await filtered(Tag('kind').eq(['soup'])), ['soup', 'soup']);
});
