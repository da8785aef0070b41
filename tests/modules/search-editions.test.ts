import assert from 'node:assert/strict';
import t from 'tap';
import { ExactClient } from '../helpers/modules.js';
import { recordLog } from '../helpers/replicas.js';
import { startAfter, vectorField, wordsOf } from '../helpers/search.js';
import { seeded } from '../helpers/seeded.js';
import { refusalOf } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

const NOTES = [
  `FT.CREATE i PREFIX 1 k SCHEMA body TEXT kind TAG n NUMERIC v ${vectorField()}`,
  "HSET k9 body 'milk tea rice' kind a n 1 v <0,0>",
  "HSET k10 body 'tea tea' kind a n 2 v <1,0>",
  'HSET k2 body salt kind b n 3 v <3,0>',
];
const ORIGIN = 'PARAMS 2 q <0,0>';

/** The documents have the statistics of those in valkey.io/topics/search-scoring-examples, which gives the scores. */
t.test('scores have the digits that Valkey documents', async (t) => {
  const { run } = await startAfter(t, [
    'FT.CREATE i SCORE_FIELD boost SCHEMA body TEXT kind TAG n NUMERIC',
    "HSET a body 'hot baking pans' kind x n 1",
    "HSET b body 'old baking pans' kind y n 2",
    "HSET c body 'big tin pot' kind y",
    "HSET d body 'tea cup' kind x",
  ]);
  const scores = async (query) =>
    (await run(`FT.SEARCH i ${query} WITHSCORES NOCONTENT`)).slice(1).join(' ');
  t.equal(await scores('pot'), 'c 1.16080248356');
  t.equal(await scores('baking VERBATIM'), 'a 0.668293297291 b 0.668293297291');
  t.equal(await scores("'pans @kind:{x}'"), 'a 2.00487995148');
  t.equal(await scores("'pans @n:[0 1]'"), 'a 1.33658659458');
  t.equal(await scores('@kind:{x}'), 'd 0.780193567276 a 0.668293297291');
  await run('HSET a boost 0.5');
  t.equal(await scores('baking'), 'b 1.33658659458 a 0.668293297291');

  await run(
    'FLUSHALL',
    'FT.CREATE i SCHEMA head TEXT body TEXT n NUMERIC',
    "HSET a head 'x pot' body 'x x' n 10",
    "HSET b head 'x x' body 'x pot x' n 900",
    "HSET c head 'x x' body 'x x pot' n 50",
    "HSET d head 'x x' body 'x x'",
  );
  t.equal(
    await scores("'(@head:pot) => {$weight: 3.0} | (@body:pot)'"),
    'a 1.12097847462 b 0.341167360544 c 0.341167360544',
  );
  t.strictSame(
    await run(
      "FT.AGGREGATE i pot ADDSCORES LOAD 2 @__key @n APPLY '@__score * log(2 + @n)' AS r SORTBY 2 @r DESC MAX 1",
    ),
    [1, wordsOf('__key b __score 0.341167360544 n 900 r 2.32151237533')],
  );
});

t.test('tags score 0 in an index without text', async (t) => {
  const { run } = await startAfter(t, ['FT.CREATE i SCHEMA kind TAG', 'HSET k kind a']);
  t.strictSame(await run('FT.SEARCH i @kind:{a} WITHSCORES NOCONTENT'), [1, 'k', '0']);
});

for (const [emulate, order, version] of [
  ['valkey', ['k9', 'k10'], 0x10201],
  ['valkey@9.1', ['k9', 'k10'], 0x10201],
  ['valkey@9.2', ['k10', 'k9'], 0x10300],
]) {
  t.test(`the order of results and the module's version under ${emulate}`, async (t) => {
    const { run } = await startAfter(t, NOTES, { emulate });
    for (const query of ['tea', "'@n:[1 2]'", `'tea=>[KNN 2 @v $q]' ${ORIGIN}`])
      t.strictSame(await run(`FT.SEARCH i ${query} NOCONTENT`), [2, ...order], query);
    t.strictSame(await run(`FT.SEARCH i '*=>[KNN 2 @v $q]' ${ORIGIN} NOCONTENT`), [2, 'k9', 'k10']);
    t.match(await run('INFO modules'), `name=search,ver=${version},`);
  });
}

const NEW_REQUESTS = {
  'FT.SEARCH i tea SCORER bm25std NOCONTENT': [2, 'k10', 'k9'],
  [`FT.SEARCH i '*=>[KNN 1 @v $q]' WITHSCORES NOCONTENT ${ORIGIN}`]: [1, 'k9', '0'],
  'FT.SEARCH i salt=>{$weight:0} NOCONTENT': [1, 'k2'],
  'FT.SEARCH i tea INKEYS 3 k10 k2 none NOCONTENT': [1, 'k10'],
  'FT.SEARCH i tea INKEYS 0': [0],
  [`FT.SEARCH i '*=>[KNN 1 @v $q]' INKEYS 1 k2 NOCONTENT ${ORIGIN}`]: [1, 'k2'],
  [`FT.SEARCH i 'salt=>[KNN 1 @v $q HYBRID_POLICY ADHOC_BF]' NOCONTENT ${ORIGIN}`]: [1, 'k2'],
  [`FT.SEARCH i '@v:[VECTOR_RANGE 1 $q AS d] | salt' SORTBY d DESC RETURN 1 d ${ORIGIN}`]: [
    3,
    'k10',
    ['d', '1'],
    'k9',
    ['d', '0'],
    'k2',
    [],
  ],
  [`FT.AGGREGATE i '@v:[VECTOR_RANGE inf $q]=>{$YIELD_DISTANCE_AS: d}' FILTER @d>1 ${ORIGIN}`]: [
    1,
    ['d', '9'],
  ],
  'FT.AGGREGATE i salt LOAD 3 @n AS m APPLY @m*2 AS x': [1, ['m', '3', 'x', '6']],
  'FT.AGGREGATE i salt GROUPBY 1 @body': [1, ['body', 'salt']],
  'FT.AGGREGATE i * GROUPBY 0 REDUCE QUANTILE 2 @n 0.5 AS q REDUCE COUNT_DISTINCTISH 1 @kind AS c':
    [1, ['q', '2', 'c', '2']],
  'FT.AGGREGATE i tea GROUPBY 1 @kind REDUCE TOLIST 1 @n*2': [
    1,
    ['kind', 'a', 'TOLIST(@n*2)', ['2', '4']],
  ],
  'FT.AGGREGATE i * GROUPBY 0 REDUCE FIRST_VALUE 4 @kind BY @n DESC AS f REDUCE RANDOM_SAMPLE 2 @n 5 AS s':
    [1, ['f', 'b', 's', ['1', '2', '3']]],
  'FT.AGGREGATE i salt LOAD 1 @n WITHCURSOR COUNT 1': [[1, ['n', '3']], 0],
  [`FT.HYBRID i SEARCH tea VSIM @v $q LOAD 1 @n LIMIT 2 1 ${ORIGIN}`]: [1, ['n', '3']],
  'FT.CREATE a FILTER @n SCHEMA n NUMERIC': 'OK',
  'FT.CREATE b SCORE 0.5 SCHEMA n NUMERIC': 'OK',
  'FT.CREATE c SCORE_FIELD n SCHEMA n NUMERIC': 'OK',
  [`FT.CREATE d SCHEMA v ${vectorField('FLOAT16')}`]: 'OK',
};

t.test('the default mode answers the requests of Search 1.3', async (t) => {
  const { run } = await startAfter(t, NOTES);
  for (const [line, reply] of Object.entries(NEW_REQUESTS))
    t.strictSame(await run(line), reply, line);
});

t.test('Valkey 9.1 rejects them, and the log names the version', async (t) => {
  const started = await startAfter(t, NOTES, { emulate: 'valkey@9.1' });
  const log = recordLog(started);
  for (const line of Object.keys(NEW_REQUESTS)) await t.rejects(started.run(line), line);
  t.strictSame(await started.run('FT.AGGREGATE i salt ADDSCORES'), [1, []]);
  for (const line of [
    /INKEYS.*needs Valkey 9.2/,
    /FT.HYBRID.*needs Valkey 9.2/,
    /ADDSCORES has no effect/,
  ])
    t.matchStrict(log(), line);
});

t.test('Redis 7.4 has cursors and FLOAT16, but neither FT.HYBRID nor INT8', async (t) => {
  const { run } = await startAfter(t, [`FT.CREATE i SCHEMA v ${vectorField('FLOAT16')}`], {
    emulate: 'redis@7.4',
  });
  await t.rejects(run('FT.CURSOR READ i 1'), /Cursor not found/);
  await t.rejects(run('FT.HYBRID i'), /unknown command/);
  await t.rejects(run(`FT.ALTER i SCHEMA ADD w ${vectorField('INT8')}`), /Unknown argument `INT8`/);
});

t.test('invalid requests name their mistake', async (t) => {
  const { run } = await startAfter(t, NOTES);
  for (const [line, text] of Object.entries({
    'FT.SEARCH i tea SCORER TFIDF': /Unknown scorer/,
    'FT.SEARCH i tea=>{$weight:-1}': /non-negative/,
    'FT.SEARCH i tea=>{$slop:1}': /Unsupported attribute/,
    'FT.SEARCH i tea=>{': /Unexpected character/,
    'FT.SEARCH i tea WITHCURSOR COUNT 0': /COUNT must be a positive/,
    [`FT.SEARCH i '@v:[VECTOR_RANGE -1 $q]' ${ORIGIN}`]: /non-negative/,
    [`FT.SEARCH i '@v:[VECTOR_RANGE 1 $q]=>{$EPSILON: 1}' ${ORIGIN}`]: /needs an HNSW field/,
    [`FT.SEARCH i '@v:[VECTOR_RANGE 1 $q]=>[KNN 1 @v $q]' ${ORIGIN}`]: /only one/,
    'FT.AGGREGATE i tea LOAD 4 @n AS kind @kind': /two fields with the name `kind`/,
    'FT.AGGREGATE i tea GROUPBY 0 REDUCE TOLIST 2 @n @n': /Unexpected argument/,
  }))
    t.matchStrict(await refusalOf(run(line)), text, line);
});

t.test('a cursor keeps the rows of its first request, and ends with the last one', async (t) => {
  const { run } = await startAfter(t, ['FT.CREATE i SCHEMA n NUMERIC']);
  await run(`EVAL 'for n = 1, 1000 do server.call("HSET", n, "n", n) end' 0`);
  const [, id] = await run('FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1');
  await run('DEL 1000');
  const [rows, next] = await run(`FT.CURSOR READ i ${id} COUNT 999`);
  t.strictSame([rows[0], rows.at(-1), next], [999, ['n', '1000'], 0]);
  await t.rejects(run(`FT.CURSOR DEL i ${id}`), /Cursor does not exist/);
});

t.test('a cursor of FT.SEARCH needs the permissions for its own index', async (t) => {
  const { run, server } = await startAfter(t, [
    ...NOTES,
    'FT.CREATE j PREFIX 1 j SCHEMA n NUMERIC',
    'ACL SETUSER u on nopass ~j* +@all',
  ]);
  const [total, hits, id] = await run(
    'FT.SEARCH i * SORTBY n RETURN 1 n LIMIT 0 2 WITHCURSOR COUNT 1',
  );
  t.strictSame([total, hits], [3, [['k9', ['n', '1']]]]);
  const client = new ExactClient(server);
  client.ask('AUTH', 'u', 'x');
  t.match(client.ask('FT.CURSOR', 'READ', 'j', `${id}`), /^-.*permission/);
  t.strictSame(await run(`FT.CURSOR READ j ${id}`), [[1, ['k10', ['n', '2']]], 0]);
});

slowTest('ADHOC_BF finds the neighbors that a sparse graph misses', async (t) => {
  const random = seeded(t);
  const field =
    'v VECTOR HNSW 12 TYPE FLOAT32 DIM 8 DISTANCE_METRIC L2 M 2 EF_CONSTRUCTION 1 EF_RUNTIME 1';
  const vectors = Array.from(
    { length: 300 },
    () => `<${Array.from({ length: 8 }, () => random.unit())}>`,
  );
  const { run } = await startAfter(t, [
    `FT.CREATE i SCHEMA ${field}`,
    ...vectors.map((vector, i) => `HSET ${i} v ${vector}`),
  ]);
  for (const [i, vector] of vectors.entries())
    assert.deepEqual(
      await run(
        `FT.SEARCH i '*=>[KNN 1 @v $q HYBRID_POLICY ADHOC_BF]' NOCONTENT PARAMS 2 q ${vector}`,
      ),
      [1, `${i}`],
    );
});
