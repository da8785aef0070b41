/** The order of results under `emulate redis`, for tags, `*` and filtered KNN queries. */
import t from 'tap';
import { startCluster } from '../helpers/library.js';
import { requestOf, startAfter, vectorField } from '../helpers/search.js';
import { slowTest } from '../helpers/slow.js';

/** The longer a text, the nearer its vector. The mean length is 2.5. */
const DOCUMENTS = [
  `FT.CREATE i SCHEMA a TEXT NOSTEM b TEXT NOSTEM t TAG n NUMERIC v ${vectorField('FLOAT32', 'L2', 1)}`,
  "HSET long a 'tea hot milk' b 'tea tea' t hot n 1 v <1>",
  "HSET twin a 'tea cup' t hot,sweet n 2 v <3>",
  "HSET pair a 'teapot' b tea t hot n 3 v <2>",
  'HSET short a tea t hot n 4 v <4>',
];
const KNN = 'PARAMS 2 q <0> DIALECT 2';

const idf = (having) => Math.log(1 + (4 - having + 0.5) / (having + 0.5));
const bm25 = (length, frequency = 1) =>
  (frequency * 2.2) / (frequency + 1.2 * (0.25 + (0.75 * length) / 2.5));

async function start(t, lines = DOCUMENTS) {
  const { run } = await startAfter(t, lines, { emulate: 'redis' });
  const search = async (query, rest = '') =>
    (await run(`FT.SEARCH i '${query}' NOCONTENT ${rest}`)).slice(1);
  const scoreOf = async (key, query, rest = '') => {
    const hits = await search(query, `WITHSCORES ${rest}`);
    return Number(hits[hits.indexOf(key) + 1]).toFixed(12);
  };
  return { keys: async (...args) => (await search(...args)).join(' '), run, scoreOf };
}

t.test(
  'BM25STD scores tags, `*`, the best word of a prefix, and a word in all fields',
  async (t) => {
    const { scoreOf } = await start(t);
    for (const [key, query, expected] of [
      ['long', '*', bm25(5)],
      ['short', '@t:{hot}', idf(4) * bm25(1)],
      ['twin', '@t:{hot|sweet}', (idf(4) + idf(1)) * bm25(2)],
      ['twin', 'cup (@t:{sw*})=>{$weight: 3}', 4 * idf(1) * bm25(2)],
      ['pair', 'te*', idf(1) * bm25(2)],
      ['pair', '@b:te*', idf(4) * bm25(2)],
      ['long', '@a:tea', idf(4) * bm25(5, 3)],
      ['short', '(@b:tea) | @n:[4 4]', 0],
      ['short', '@n:[4 4] ~cup', 0],
    ])
      t.equal(await scoreOf(key, query), expected.toFixed(12), query);
    t.equal(await scoreOf('long', '*', 'SCORER BM25STD.TANH'), Math.tanh(bm25(5) / 4).toFixed(12));
    t.equal(Number(await scoreOf('long', '@t:{hot}', 'SCORER TFIDF')), 0);
  },
);

t.test('a word does not count in a NOINDEX field', async (t) => {
  const schema = 'FT.CREATE i SCHEMA a TEXT b TEXT hidden TEXT NOINDEX';
  const { scoreOf } = await start(t, [
    schema,
    "HSET k a tea hidden 'tea tea tea'",
    ...['x', 'y', 'z'].map((key) => `HSET ${key} a cup hidden tea`),
  ]);
  for (const query of ['tea', '@a:tea', 'te*', '@a:te*'])
    t.equal(await scoreOf('k', query), (idf(1) * bm25(4)).toFixed(12), query);
});

t.test('short documents come first, and ties stay in the order of their creation', async (t) => {
  const { keys } = await start(t);
  for (const query of ['*', '@t:{hot}', '@t:{ho*} @n:[1 4]']) {
    t.equal(await keys(query), 'short twin pair long', query);
    t.equal(await keys(query, 'LIMIT 1 1'), 'twin');
    t.equal(await keys(query, 'LIMIT 2 1'), 'pair');
  }
  t.equal(await keys('@n:[1 4]'), 'long twin pair short');
});

t.test('an index without text ranks nothing', async (t) => {
  const [, ...writes] = DOCUMENTS;
  const { keys, scoreOf } = await start(t, ['FT.CREATE i SCHEMA t TAG', ...writes]);
  t.equal(await keys('@t:{hot|sweet}'), 'long twin pair short');
  t.equal(Number(await scoreOf('twin', '@t:{sweet}')), 0);
});

const NEIGHBORS = [
  ['@t:{hot}', '', 'pair twin long'],
  ['@t:{hot}', 'LIMIT 0 1', 'pair'],
  ['@t:{hot}', 'SORTBY d', 'long pair twin'],
  ['@t:{hot}', 'SCORER TFIDF', 'long pair twin'],
  ['cup|milk', '', 'twin long'],
  ['cup|milk', 'SCORER TFIDF', 'twin long'],
  ['*', '', 'long pair twin'],
  ['@n:[1 4] -@t:{cold}', '', 'long pair twin'],
];

t.test('the nearest neighbors are ordered by the score of their filter', async (t) => {
  const { keys, scoreOf } = await start(t);
  for (const [filter, options, expected] of NEIGHBORS)
    t.equal(await keys(`(${filter})=>[KNN 3 @v $q AS d]`, `${options} ${KNN}`), expected, filter);
  t.equal(await scoreOf('long', '@t:{hot}=>[KNN 3 @v $q]', KNN), await scoreOf('long', '@t:{hot}'));
  t.equal(Number(await scoreOf('long', '*=>[KNN 3 @v $q]', KNN)), 0);
});

slowTest('a cluster has the same neighbors, and pages through ties', async (t) => {
  const cluster = await startCluster(t, { emulate: 'redis' });
  const run = (line) => cluster.call(...requestOf(line));
  const keys = async (line) =>
    (await cluster.nodes[0].call(...requestOf(`FT.SEARCH i ${line} NOCONTENT`))).slice(1);
  for (const line of DOCUMENTS) await run(line);
  for (const [filter, options, expected] of NEIGHBORS) {
    const found = await keys(`'(${filter})=>[KNN 3 @v $q AS d]' ${options} ${KNN}`);
    t.equal(found.join(' '), expected, filter);
  }
  for (let n = 0; n < 30; n++) await run(`HSET ${n} a tea t hot`);
  const pages = [];
  for (let first = 0; first < 34; first += 4)
    pages.push(...(await keys(`@t:{hot} LIMIT ${first} 4`)));
  t.strictSame(pages, await keys('@t:{hot} LIMIT 0 34'));
  t.equal(pages.at(-1), 'long');
});
