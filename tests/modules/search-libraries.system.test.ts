/** Libraries that were written for Redis, with their default settings, under `emulate redis`. */
import { emptyCheckpoint } from '@langchain/langgraph-checkpoint';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';
import { ShallowRedisSaver } from '@langchain/langgraph-checkpoint-redis/shallow';
import { RedisStore } from '@langchain/langgraph-checkpoint-redis/store';
import { FluentRedisVectorStore, Geo, RedisVectorStore, Tag, Text } from '@langchain/redis';
import * as redis6 from 'redis';
import { Repository, Schema } from 'redis-om';
import * as redis4 from 'redis4';
import * as redis5 from 'redis5';
import t from 'tap';
import { startServer } from '../helpers/library.js';

/** Runs a test on a new server. Libraries report some failures only on the console. */
function test(name, work) {
  t.test(name, async (t) => {
    const { server } = await startServer(t, { emulate: 'redis', clock: 'system', listen: true });
    const logged = t.capture(console, 'error');
    await work(t, server.url);
    t.strictSame(logged.args(), []);
  });
}

function testWithClient(name, { createClient }, work) {
  test(name, async (t, url) => {
    const client = await createClient({ url }).connect();
    await work(t, client).finally(() => client.quit());
  });
}

const embed = (text) => ['a', 'e', 'o'].map((letter) => text.split(letter).length - 1);
const embeddings = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};

for (const [version, redis] of Object.entries({ 4: redis4, 5: redis5, 6: redis6 })) {
  testWithClient(`ft of node-redis ${version}`, redis, async (t, client) => {
    const { ft } = client;
    const schema = {
      '$.name': { type: 'TEXT', SORTABLE: true, WEIGHT: 2 },
      '$.age': { type: 'NUMERIC', AS: 'age' },
      '$.home': { type: 'GEO', AS: 'home' },
    };
    await ft.create('users', schema, { ON: 'JSON', PREFIX: 'user:' });
    await t.rejects(ft.create('users', schema), /Index already exists/);
    const alice = { name: 'Alice Smith', age: 32, home: '13.4,52.5', team: 'red' };
    await client.json.set('user:1', '$', alice);
    await client.json.set('user:2', '$', {
      name: 'Bob Smithson',
      age: 23,
      home: '2.3,48.9',
      team: 'blue',
    });
    await ft.alter('users', { '$.team': { type: 'TAG', AS: 'team' } });
    t.strictSame([...(await ft.tagVals('users', 'team'))].sort(), ['blue', 'red']);
    t.strictSame(await ft._list(), ['users']);
    const info = await ft.info('users');
    t.matchStrict(
      [Number(info.numDocs ?? info.num_docs), info.attributes[1]],
      [2, { attribute: 'age' }],
    );

    const found = await ft.search('users', '*mith @home:[13 52 99 km]', { SORTBY: 'age' });
    t.equal(found.total, 1);
    t.strictSame({ ...found.documents[0].value }, alice);
    const marked = await ft.search('users', 'alice', { RETURN: '$.name', HIGHLIGHT: true });
    t.equal(marked.documents[0].value['$.name'], '<b>Alice</b> Smith');
    t.strictSame((await ft.searchNoContent('users', '@team:{blue}')).documents, ['user:2']);

    const REDUCE = [
      { type: 'AVG', property: 'age', AS: 'mean' },
      { type: 'TOLIST', property: 'team', AS: 'teams' },
    ];
    const { results } = await ft.aggregate('users', '*', { STEPS: [{ type: 'GROUPBY', REDUCE }] });
    t.matchStrict([results.length, results[0].mean, results[0].teams.length], [1, '27.5', 2]);
    const STEPS = [{ type: 'SORTBY', BY: '@age', MAX: 5 }];
    const first = await ft.aggregateWithCursor('users', '*', { STEPS, COUNT: 1 });
    const second = await ft.cursorRead('users', first.cursor);
    t.strictSame([first.results[0].age, second.results[0].age], ['23', '32']);
    t.equal(await ft.cursorDel('users', second.cursor), 'OK');
    // Version 4 cannot read the profile of Redis 8 either.
    if (version > 4) t.equal((await ft.profileSearch('users', 'bob')).results.total, 1);
    await ft.dropIndex('users', { DD: true });
    t.equal(await client.dbSize(), 0);
  });

  testWithClient(`LangChain's stores with node-redis ${version}`, redis, async (t, redisClient) => {
    const store = new RedisVectorStore(embeddings, { redisClient, indexName: 'notes' });
    for (const pageContent of ['banana', 'beets', 'broth'])
      await store.addDocuments([{ pageContent, metadata: {} }]);
    t.strictSame(
      (await store.similaritySearch('aaaee', 3)).map((one) => one.pageContent),
      ['banana', 'beets', 'broth'],
    );

    const customSchema = [
      { name: 'kind', type: 'tag' },
      { name: 'title', type: 'text', options: { weight: 2 } },
      { name: 'place', type: 'geo' },
    ];
    const documents = [
      {
        pageContent: 'a',
        metadata: { kind: 'sea-song', title: 'Song of the Sea', place: [13.4, 52.5] },
      },
      { pageContent: 'e', metadata: { kind: 'tale', title: 'Seasons', place: [2.3, 48.9] } },
    ];
    const fluent = await FluentRedisVectorStore.fromDocuments(documents, embeddings, {
      redisClient,
      indexName: 'books',
      customSchema,
    });
    for (const [filter, expected] of [
      [Text('title').eq('Song of the Sea').and(Tag('kind').eq('sea-song')), 'a'],
      [Text('title').wildcard('*aso*'), 'e'],
      [Geo('place').within(2, 49, 50, 'km'), 'e'],
    ]) {
      t.equal(
        (await fluent.similaritySearch('a', 2, filter)).map((one) => one.pageContent).join(),
        expected,
      );
    }
  });
}

for (const dataStructure of ['JSON', 'HASH']) {
  testWithClient(`redis-om on ${dataStructure}`, redis4, async (t, client) => {
    const schema = new Schema(
      'album',
      {
        artist: { type: 'string' },
        title: { type: 'text', weight: 2, matcher: 'dm:en', sortable: true },
        'release-year': { type: 'number', sortable: true },
        genres: { type: 'string[]' },
        isOut: { type: 'boolean' },
        studio: { type: 'point' },
        secret: { type: 'string', indexed: false },
      },
      { dataStructure },
    );
    const albums = new Repository(schema, client);
    await albums.createIndex();
    const studio = { longitude: -81.7, latitude: 41.5 };
    await albums.save({
      artist: 'Mushroom, Head',
      title: 'The Righteous Butterfly',
      'release-year': 2014,
      genres: ['metal', 'rock'],
      isOut: true,
      studio,
    });
    await albums.save({
      artist: 'Other',
      title: 'a butterfly net',
      'release-year': 1984,
      genres: ['pop'],
      isOut: false,
    });
    const where = (field) => albums.search().where(field);
    for (const [search, expected] of [
      [where('artist').eq('Mushroom, Head'), [2014]],
      [where('title').match('righteous butterflies'), [2014]],
      [where('title').not.match('righteous butterfly'), [1984]],
      [where('title').match('*tterf*').sortAscending('release-year'), [1984, 2014]],
      [where('title').matchExact('a butterfly net'), [1984]],
      [
        where('release-year').lt(2000).or('genres').contain('rock').sortDescending('release-year'),
        [2014, 1984],
      ],
      [
        where('isOut')
          .true()
          .and('studio')
          .inRadius((circle) => circle.origin(studio).radius(1).miles),
        [2014],
      ],
    ]) {
      t.strictSame(
        (await search.return.all()).map((one) => one['release-year']),
        expected,
        search.query,
      );
    }
    await t.rejects(
      where('title').matchExact('the').return.all(),
      /often the result of using a stop word/,
    );
    await albums.dropIndex();
  });
}

for (const Saver of [RedisSaver, ShallowRedisSaver]) {
  test(`LangGraph's ${Saver.name}`, async (t, url) => {
    const saver = await Saver.fromUrl(url);
    let config = { configurable: { thread_id: 'thread-1', checkpoint_ns: '' } };
    for (const step of [1, 2]) {
      const checkpoint = {
        ...emptyCheckpoint(),
        ts: new Date(step * 1000).toISOString(),
        channel_values: { step },
        channel_versions: { step },
      };
      config = await saver.put(config, checkpoint, { source: 'loop', step, parents: {} }, { step });
    }
    await saver.putWrites(config, [['animals', 'dog']], 'task');
    const thread = { configurable: { thread_id: 'thread-1' } };
    t.matchStrict(await saver.getTuple(thread), {
      checkpoint: { channel_values: { step: 2 } },
      pendingWrites: [['task', 'animals', 'dog']],
    });
    const steps = async (options) => {
      const found = [];
      for await (const { metadata } of saver.list(thread, options)) found.push(metadata.step);
      return found;
    };
    t.strictSame(
      [await steps(), await steps({ filter: { step: 2 } })],
      [Saver === RedisSaver ? [2, 1] : [2], [2]],
    );
    await saver.deleteThread('thread-1');
    t.strictSame(await steps(), []);
    await saver.end();
  });
}

test("LangGraph's store", async (t, url) => {
  const store = await RedisStore.fromConnString(url, {
    index: { dims: 3, embed: embeddings, fields: ['text'] },
  });
  await store.setup();
  await store.put(['users', 'kim'], 'note-1', { text: 'banana', stars: 5 });
  await store.put(['users', 'kim'], 'note-2', { text: 'beets', stars: 2 });
  await store.put(['docs'], 'note-1', { text: 'broth' });
  const keys = async (...args) => (await store.search(...args)).map(({ key }) => key);
  t.equal((await store.get(['users', 'kim'], 'note-1')).value.text, 'banana');
  t.strictSame(await keys(['users'], { filter: { stars: 2 } }), ['note-2']);
  t.strictSame(await keys(['users'], { query: 'ee', limit: 2 }), ['note-2', 'note-1']);
  t.strictSame(await store.listNamespaces(), [['docs'], ['users', 'kim']]);
  await store.delete(['docs'], 'note-1');
  t.equal(await store.get(['docs'], 'note-1'), null);
  await store.close();
});

for (const [version, redis] of Object.entries({ 5: redis5, 6: redis6 })) {
  testWithClient(`ft.hybrid of node-redis ${version}`, redis, async (t, client) => {
    const vector = (x) => Buffer.from(Float64Array.of(x).buffer);
    await client.ft.create('i', {
      body: 'TEXT',
      v: { type: 'VECTOR', ALGORITHM: 'HNSW', TYPE: 'FLOAT64', DIM: 1, DISTANCE_METRIC: 'L2' },
    });
    await client.hSet('a', { body: 'cup', v: vector(0) });
    await client.hSet('b', { body: 'pot', v: vector(1) });
    const { executionTime, results, ...summary } = await client.ft.hybrid('i', {
      SEARCH: { query: '$word', SCORER: 'DISMAX' },
      VSIM: { field: '@v', vector: '$q', method: { type: 'KNN', K: 2 }, YIELD_SCORE_AS: 'near' },
      COMBINE: { method: { type: 'LINEAR', ALPHA: 2, BETA: 1 }, YIELD_SCORE_AS: 'both' },
      LOAD: ['@body'],
      LIMIT: { offset: 0, count: 1 },
      PARAMS: { q: vector(0), word: 'pot' },
    });
    t.strictSame(
      results.map((row) => ({ ...row })),
      [{ both: '2.5', near: '0.5', body: 'pot' }],
    );
    t.strictSame(summary, { totalResults: 2, warnings: [] });
    t.ok(executionTime > 0);
  });
}
