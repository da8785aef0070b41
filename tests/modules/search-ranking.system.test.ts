/** Under `emulate redis`: BM25, circles and the grammar of filters against plain models, on a server and a cluster. */
import assert from 'node:assert/strict';
import t from 'tap';
import { startCluster, startServer } from '../helpers/library.js';
import { runSize } from '../helpers/long-run.js';
import { randomFields, randomQuery, SCHEMA } from '../helpers/search-model.js';
import { oneOf, seeded } from '../helpers/seeded.js';

const WORDS = ['red', 'red', 'red', 'green', 'grey', 'blue', 'black', 'pink'];
const WEIGHTS = { title: 3, body: 1 };
const ROUNDS = runSize(30, 100);

async function start(t, isCluster: boolean) {
  const options = { emulate: 'redis' };
  const servers = isCluster
    ? (await startCluster(t, options)).nodes
    : [(await startServer(t, options)).server];
  /** Tries each node, as only one has the key. */
  const write = (...words) => Promise.any(servers.map((server) => server.call(...words)));
  const random = seeded(t);
  return { random, write, ask: (...words) => oneOf(random, servers).call(...words) };
}

function bm25(documents, document, fits): number {
  const length = (one) => one.title.length + one.body.length;
  const frequency = (one) =>
    WEIGHTS.title * one.title.filter(fits).length + one.body.filter(fits).length;
  const having = documents.filter((one) => frequency(one) > 0).length;
  const mean = documents.reduce((sum, one) => sum + length(one), 0) / documents.length;
  const idf = Math.log(1 + (documents.length - having + 0.5) / (having + 0.5));
  return (
    (idf * frequency(document) * 2.2) /
    (frequency(document) + 1.2 * (0.25 + (0.75 * length(document)) / mean))
  );
}

/** By the angle between two vectors, in km. */
function kilometres(one: number[], other: number[]): number {
  const [a, b] = [one, other].map((point) => {
    const [east, north] = point.map((degrees) => (degrees * Math.PI) / 180);
    return [Math.cos(north) * Math.cos(east), Math.cos(north) * Math.sin(east), Math.sin(north)];
  });
  return 2 * 6372.797560856 * Math.asin(Math.hypot(...a.map((x, i) => x - b[i])) / 2);
}

for (const isCluster of [false, true]) {
  const where = isCluster ? 'on a cluster' : 'on a server';

  t.test(`scores and their order are those of BM25 ${where}`, async (t) => {
    const { ask, random, write } = await start(t, isCluster);
    await ask(...'FT.CREATE i SCHEMA title TEXT WEIGHT 3 body TEXT'.split(' '));
    const text = (max) => Array.from({ length: 1 + random.int(max) }, () => oneOf(random, WORDS));
    const byKey = new Map();
    for (let round = 0; round < ROUNDS; round++) {
      for (let i = 0; i < 5; i++) {
        const document = { key: `k${random.int(60)}`, title: text(2), body: text(12) };
        byKey.set(document.key, document);
        await write(
          'HSET',
          document.key,
          'title',
          document.title.join(' '),
          'body',
          document.body.join(' the '),
        );
      }
      const [documents, word, start] = [
        [...byKey.values()],
        oneOf(random, WORDS),
        oneOf(random, ['gr', 'bl']),
      ];
      const isEither = random.int(2) === 0;
      const expected = new Map();
      for (const one of documents) {
        const scores = [(own) => own === word, (own) => own.startsWith(start)].map((fits) =>
          bm25(documents, one, fits),
        );
        if (scores[isEither ? 'some' : 'every']((score) => score > 0))
          expected.set(one.key, scores[0] + scores[1]);
      }
      const query = `${word} ${isEither ? '|' : ''} ${start}*`;
      const [total, ...hits] = await ask(
        'FT.SEARCH',
        'i',
        query,
        'NOCONTENT',
        'WITHSCORES',
        'LIMIT',
        2,
        9,
      );
      const best = [...expected.values()].sort((a, b) => b - a).slice(2, 11);
      assert.deepEqual([total, hits.length], [expected.size, 2 * best.length], query);
      for (const [i, score] of best.entries()) {
        for (const got of [hits[2 * i + 1], expected.get(hits[2 * i])])
          assert.ok(Math.abs(got - score) < 1e-9, query);
      }
      const [, ...rows] = await ask('FT.AGGREGATE', 'i', query, 'LOAD', 1, '__key', 'ADDSCORES');
      for (const [, key, , score] of rows)
        assert.ok(Math.abs(expected.get(key) - score) < 1e-9, query);
    }
    t.ok(byKey.size > 40);
  });

  t.test(`circles have the points within their radius ${where}, after FT.ALTER`, async (t) => {
    const { ask, random, write } = await start(t, isCluster);
    await ask(...'FT.CREATE i SCHEMA t TAG'.split(' '));
    await ask('FT.ALIASADD', 'map', 'i');
    const point = () => [random.unit() * 360 - 180, random.unit() * 170 - 85];
    const points = Array.from({ length: 300 }, point);
    for (const [i, one] of points.entries())
      await write('HSET', i, 'at', one.join(), 't', `t${i % 3}`);
    await ask(...'FT.ALTER i SCHEMA ADD at GEO'.split(' '));
    t.strictSame((await ask('FT.TAGVALS', 'map', 't')).sort(), ['t0', 't1', 't2']);
    const info = await ask('FT.INFO', 'map');
    t.equal(info[info.indexOf('num_docs') + 1], 300);
    for (let round = 0; round < ROUNDS; round++) {
      const [centre, radius] = [
        random.int(3) ? point() : oneOf(random, points),
        oneOf(random, [0.01, 900, 4000, 19_000]),
      ];
      const query = `@at:[${centre.join(' ')} ${radius} km]`;
      const found = new Set(
        (await ask('FT.SEARCH', 'map', query, 'NOCONTENT', 'LIMIT', 0, 300)).slice(1),
      );
      for (const [i, one] of points.entries()) {
        const beyond = kilometres(centre, one) - radius;
        assert.ok(Math.abs(beyond) < 0.001 || found.has(`${i}`) === beyond < 0, query);
      }
    }
  });
}

t.test('DIALECT 2 reads the grammar of valkey-search as the model does', async (t) => {
  const { ask, random } = await start(t, false);
  await ask('FT.CREATE', 'i', ...SCHEMA);
  const documents = Array.from({ length: 60 }, () => ({ ...randomFields(random), v: 'none' }));
  for (const [i, one] of documents.entries()) await ask('HSET', i, ...Object.entries(one).flat());
  let checked = 0;
  for (let round = 0; round < 10 * ROUNDS; round++) {
    const { matches, text } = randomQuery(random);
    // Here a suffix is looked for in all fields.
    if (/\*\w/.test(text)) continue;
    checked++;
    const [, ...keys] = await ask(
      'FT.SEARCH',
      'i',
      text,
      'NOCONTENT',
      'LIMIT',
      0,
      60,
      'DIALECT',
      2,
    );
    assert.deepEqual(
      keys.map(Number).sort((a, b) => a - b),
      documents.flatMap((one, i) => (matches(one, 'redis') ? i : [])),
      text,
    );
  }
  t.ok(checked > ROUNDS);
});
