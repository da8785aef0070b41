/** Under `emulate redis`: scores, circles and the grammar of filters against plain models, on a server and a cluster. */

import assert from 'node:assert/strict';
import t from 'tap';
import { runSearch } from '../../modules/search/query/search.js';
import { startCluster, startServer } from '../helpers/library.js';
import { runSize } from '../helpers/long-run.js';
import { startWithIndex, wordsOf } from '../helpers/search.js';
import { randomFields, randomQuery, SCHEMA } from '../helpers/search-model.js';
import {
  naiveRanking,
  randomRankedQuery,
  randomWrite,
  rankedSchema,
  SCORERS,
} from '../helpers/search-scores.js';
import { oneOf, seeded } from '../helpers/seeded.js';

/** Sums of the second set have rounding errors. */
const WEIGHTS = [
  { a: 3, b: 0.5, c: 0 },
  { a: 0.1, b: 0.7, c: 1 },
];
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

  t.test(`scores, order and totals are exactly those of a naive scorer ${where}`, async (t) => {
    const { ask, random, write } = await start(t, isCluster);
    for (const [i, weights] of WEIGHTS.entries())
      await ask('FT.CREATE', i, ...wordsOf(rankedSchema(weights)));
    const documents = new Map();
    let found = 0;
    for (let round = 0; round < 3 * ROUNDS; round++) {
      await write(...randomWrite(random, documents, 12));
      const index = random.int(WEIGHTS.length);
      const query = randomRankedQuery(random);
      const scorer = oneOf(random, Object.keys(SCORERS));
      const request = [index, query.text, 'SCORER', scorer, 'DIALECT', 1 + random.int(4)];
      const expected = naiveRanking(documents, WEIGHTS[index], query, scorer);
      found += expected.length;
      const first = random.int(3);
      const [total, ...hits] = await ask(
        'FT.SEARCH',
        ...request,
        'NOCONTENT',
        'WITHSCORES',
        'LIMIT',
        first,
        4,
      );
      assert.deepEqual(
        [request, total, hits.map((one, i) => (i % 2 === 0 ? one : Number(one)))],
        [request, expected.length, expected.slice(first, first + 4).flat()],
      );
      const [, ...rows] = await ask('FT.AGGREGATE', ...request, 'LOAD', 1, '__key', 'ADDSCORES');
      const scores = new Map(expected);
      assert.equal(rows.length, scores.size);
      for (const [, key, , score] of rows)
        assert.ok(Math.abs(scores.get(key) - score) < 1e-9, query.text);
    }
    t.ok(found > 3 * ROUNDS);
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

t.test('ranking reads no lists of words, and scores matches beyond its first batch', async (t) => {
  const { call, scope } = await startWithIndex(t, 'redis', 'SCHEMA a TEXT');
  const fill =
    "for n = 1, 33000 do redis.call('HSET', n, 'a', ('runs '):rep(1 + n % 3) .. 'red') end";
  await call('EVAL', fill, 0);
  // Rare words of `re*`: one in each batch, and one in both.
  for (const [n, word] of [
    [1, 'real'],
    [2, 'rest'],
    [32_900, 'rest'],
    [33_000, 'rent'],
  ])
    await call('HSET', n, 'a', 'runs '.repeat(1 + (n % 3)) + word);
  const { terms } = scope.index.textIndex;
  const listsRead = t.capture(terms, 'listOf', terms.listOf);
  t.strictSame(
    await call(
      ...wordsOf(
        "FT.AGGREGATE i 'run ~(re* re*)' SCORER DISMAX ADDSCORES GROUPBY 1 @__score REDUCE COUNT 0 AS n",
      ),
    ),
    [3, ...['4', '5', '3'].map((score) => ['__score', score, 'n', '11000'])],
  );
  for (const scorer of ['BM25STD', 'TFIDF']) await call('FT.SEARCH', 'i', 'run', 'SCORER', scorer);
  t.equal(listsRead().length, 0);
});

t.test(
  'a document that is rewritten during a query is scored as one of its versions',
  async (t) => {
    const { call, dialect, scope } = await startWithIndex(t, 'redis', 'SCHEMA a TEXT');
    await call('EVAL', "for n = 0, 2999 do redis.call('HSET', n, 'a', 'run red') end", 0);
    const plan = dialect.parseSearch(scope, wordsOf("'ru* ~(red blue)' SCORER DISMAX LIMIT 0 1"));
    const results = new Set();
    for (let pause = 0; ; pause++) {
      await call('HSET', 2999, 'a', 'run red blue');
      const steps = runSearch(scope, plan);
      let step = steps.next();
      for (let i = 0; i < pause && !step.done; i++) step = steps.next();
      if (step.done) break;
      await call('HSET', 2999, 'a', 'rust rust rule rule rule red');
      while (!step.done) step = steps.next();
      results.add(step.value.hits[0].score);
    }
    results.delete(3);
    t.strictSame([...results], [5]);
  },
);

t.test('a phrase is found after a partial match that overlaps it', async (t) => {
  const { ask, random } = await start(t, false);
  await ask(...wordsOf('FT.CREATE i SCHEMA a TEXT'));
  const words = (length) => Array.from({ length }, () => oneOf(random, [...'xxy'])).join(' ');
  const texts = [];
  for (let round = 0; round < 3 * ROUNDS; round++) {
    texts[round % 20] = words(1 + random.int(16));
    await ask('HSET', round % 20, 'a', texts[round % 20]);
    const phrase = words(2 + random.int(6));
    const [total] = await ask('FT.SEARCH', 'i', `"${phrase}"`, 'LIMIT', 0, 0);
    assert.equal(total, texts.filter((text) => text.includes(phrase)).length, phrase);
  }
});

t.test('long fields have exact frequencies and phrases', async (t) => {
  const { ask } = await start(t, false);
  await ask(...wordsOf('FT.CREATE i SCHEMA a TEXT'));
  const search = (query) =>
    ask('FT.SEARCH', 'i', query, ...wordsOf('NOCONTENT WITHSCORES SCORER DISMAX'));
  for (const count of [2047, 2048, 16_381, 16_382, 16_383, 70_000]) {
    await ask('HSET', 'k', 'a', `${'w '.repeat(count)}x y z`);
    t.strictSame(await Promise.all(['"w x"', '"x y z"', '"x z"', '"w y"'].map(search)), [
      [1, 'k', `${count + 1}`],
      [1, 'k', '3'],
      [0],
      [0],
    ]);
  }
});

t.test('DIALECT 2 reads the grammar of valkey-search as the model does', async (t) => {
  const { ask, random } = await start(t, false);
  await ask('FT.CREATE', 'i', ...SCHEMA);
  const documents = Array.from({ length: 60 }, () => ({ ...randomFields(random), v: 'twofloat' }));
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
      documents.flatMap((one, i) => (one.n !== 'many' && matches(one, 'redis') ? i : [])),
      text,
    );
  }
  t.ok(checked > ROUNDS);
});
