/** Queries that are easily given the answer to another question. */
import t from 'tap';
import { TermTally } from '../../modules/search/store/term-tally.js';
import { floats, startAfter, startWithSearch, vectorField, wordsOf } from '../helpers/search.js';
import { refusalOf } from '../helpers/server.js';

async function start(t, ...lines: string[]) {
  const { call } = await startWithSearch(t);
  const run = (line: string) => call(...wordsOf(line));
  for (const line of lines) await run(line);
  const keys = async (query: string, ...options) =>
    (await call('FT.SEARCH', 'i', query, 'NOCONTENT', ...options)).slice(1).sort().join();
  return { call, keys, run };
}

const SONGS = [
  'FT.CREATE i SCHEMA title TEXT notes TEXT kind TAG n NUMERIC',
  "HSET both title 'Blue River of the Sea' notes live kind $usd",
  "HSET split title 'blue sky' notes 'river tour' kind pop",
];

t.test('all words of an operand stay in its field and under its minus', async (t) => {
  const { keys } = await start(t, ...SONGS);
  for (const words of ['(blue river)', "'blue river'", 'blue,river', "'the blue riv*'"]) {
    t.equal(await keys(`@title:${words}`), 'both', words);
    t.equal(await keys(`blue -@title:${words}`), 'split', words);
    t.equal(await keys(`@title:-${words}`), 'split', words);
    t.equal(await keys(`--@title:${words}`), 'both', words);
  }
  t.equal(await keys('@title:("river of the sea")'), 'both');
  t.equal(await keys('blue -the live'), 'both');
});

t.test('an error names its cause', async (t) => {
  const { keys } = await start(t, ...SONGS);
  for (const [query, cause] of [
    ['@title:the', '`the` is a stop word'],
    ['blue | of', '`of` is a stop word'],
    ['blue @title:"to be"', '`be` is a stop word'],
    ['blue @nosuch:the', '`nosuch`: the field is unknown'],
    ['@kind:(pop)', '`kind`: it is a TAG field'],
    ['blue @title:@notes:live', 'Invalid Query Syntax'],
  ]) {
    t.matchStrict(await refusalOf(keys(query)), cause);
  }
});

t.test('a parameter in a filter is refused', async (t) => {
  const { keys, run } = await start(t, ...SONGS);
  for (const query of ['@kind:{$p}', '@kind:{pop|$other}', '@n:[$p 9]']) {
    await t.rejects(run(`FT.AGGREGATE i '${query}' PARAMS 2 p 1`), /Parameters are not replaced/);
  }
  t.strictSame([await keys('@kind:{\\$usd}'), await keys('@kind:{$usd}')], ['both', 'both']);
});

t.test('only words of the queried field count against the limit of expansions', async (t) => {
  const { keys } = await start(
    t,
    'CONFIG SET search.max-term-expansions 2',
    'FT.CREATE i SCHEMA name TEXT WITHSUFFIXTRIE code TEXT',
    "HSET a name pack code 'pick puck peck pock'",
  );
  t.strictSame(
    [await keys('@name:p*'), await keys('@name:*ck'), await keys('@name:%pck%')],
    ['a', 'a', 'a'],
  );
  await t.rejects(keys('@code:p*'), /more than 2 words/);
});

t.test('each element of a JSON array counts by itself', async (t) => {
  const { keys, run } = await start(
    t,
    'FT.CREATE i ON JSON SCHEMA $.n[*] AS n NUMERIC $.lines AS lines TEXT $.t AS t TAG',
    `JSON.SET one $ '{"n":[200],"t":null}'`,
    `JSON.SET many $ '{"n":[90,null,200,310],"lines":["red sky","blue sea"]}'`,
  );
  t.strictSame([await keys('@n:[180 inf]'), await keys('-@n:[180 inf]')], ['many,one', '']);
  t.strictSame([await keys('sky @n:[300 400]'), await keys('@n:[100 150]')], ['many', '']);
  t.strictSame([await keys('"blue sea"'), await keys('"sky blue"')], ['many', '']);
  t.equal(await keys('@t:{null}'), '');
  await t.rejects(run('FT.CREATE j ON JSON SCHEMA $.a[ AS a TAG'), /Invalid JSONPath/);
  await run('JSON.SET many $.n [1,2]');
  await run('JSON.SET one $.n [5,310,6,7]');
  t.strictSame([await keys('@n:[300 400]'), await keys('@n:[2 2]')], ['one', 'many']);
});

t.test('a path with several matches is returned as an array, and sorts by the first', async (t) => {
  const { call, run } = await start(t, 'FT.CREATE i ON JSON SCHEMA $.t[*] AS t TAG');
  const tags = { a: ['a'], b: ['b","x', 'z'], c: ['c'] };
  for (const [key, list] of Object.entries(tags))
    await call('JSON.SET', key, '$', JSON.stringify({ t: list, n: [1, 2] }));
  t.strictSame(await run('FT.SEARCH i * SORTBY t NOCONTENT'), [3, 'a', 'b', 'c']);
  const fields = ['t', JSON.stringify(tags.b), '$.n[*]', '[1,2]'];
  t.strictSame(await run('FT.SEARCH i @t:{z} RETURN 2 t $.n[*]'), [1, 'b', fields]);
  t.strictSame(await run('FT.AGGREGATE i @t:{z} LOAD 1 @t'), [1, fields.slice(0, 2)]);
});

t.test('PUNCTUATION outside ASCII is rejected, because it would separate nothing', async (t) => {
  const { call } = await start(t);
  await t.rejects(call('FT.CREATE', 'i', 'PUNCTUATION', ',–', 'SCHEMA', 'a', 'TEXT'), /ASCII/);
});

t.test('NOSTEM before SCHEMA holds for all text fields', async (t) => {
  const { keys } = await start(
    t,
    'FT.CREATE i NOSTEM SCHEMA a TEXT',
    'HSET 1 a jumping',
    'HSET 2 a jump',
  );
  t.equal(await keys('jump'), '2');
});

t.test('FT.AGGREGATE keeps the digits of numbers, and returns the distance of KNN', async (t) => {
  const { call, run } = await start(
    t,
    'FT.CREATE i SCHEMA n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
  );
  for (const n of ['1767225600456', '3.141592653589793', '1.5e-07', '1e+21']) {
    await call('HSET', 'k', 'n', n, 'v', floats(3, 4));
    t.strictSame(await run('FT.AGGREGATE i * GROUPBY 1 @n REDUCE MAX 1 @n AS m'), [
      1,
      ['n', n, 'm', n],
    ]);
  }
  const knn = ['*=>[KNN 1 @v $q AS d]', 'PARAMS', 2, 'q', floats(0, 0)];
  t.strictSame(await call('FT.AGGREGATE', 'i', ...knn), [1, ['d', '25']]);
  t.strictSame(await run('FT.AGGREGATE i * APPLY 1^+inf AS p APPLY substr("abc",-50,2) AS s'), [
    1,
    ['p', '1', 's', ''],
  ]);
});

t.test('a failed update does not hide the words of the next document', async (t) => {
  const { keys, run } = await start(
    t,
    'FT.CREATE i SCHEMA title TEXT',
    "HSET a title 'blue river'",
  );
  const { add } = TermTally.prototype;
  const { restore } = t.capture(TermTally.prototype, 'add', function (term, amount, position) {
    if (position === 1) throw new RangeError('Array buffer allocation failed');
    add.call(this, term, amount, position);
  });
  await run('HSET a title sky');
  restore();
  await run('HSET b title blue');
  t.matchStrict(await keys('blue'), /b$/);
});

const column = ([, ...rows], name: string) => rows.map((row) => row[row.indexOf(name) + 1]);

t.test('a missing value and NaN equal nothing, and have no order', async (t) => {
  const { run } = await start(
    t,
    'FT.CREATE i SCHEMA owner TAG n NUMERIC',
    'HSET a owner alice n 1',
    'HSET b owner bob n 0',
    'HSET c other 1',
  );
  for (const [condition, keys] of [
    ['@owner=="alice"', 'a'],
    ['@owner!="alice"', 'b,c'],
    ['@n<=0', 'b'],
    ['@n>=1', 'a'],
    ['@n/@n==1', 'a'],
    ['1/@n>5', 'b'],
  ]) {
    const rows = await run(`FT.AGGREGATE i * LOAD 1 @__key FILTER ${condition}`);
    t.equal(column(rows, '__key').sort().join(), keys, condition);
  }
});

t.test('SORTBY drops no rows of its own accord', async (t) => {
  const writes = Array.from({ length: 25 }, (_, n) => `HSET ${n} n ${n}`);
  const { run } = await start(t, 'FT.CREATE i SCHEMA n NUMERIC', ...writes);
  for (const [rest, count] of [
    ['', 25],
    ['LIMIT 0 20', 20],
    ['LIMIT 20 10', 5],
    ['FILTER @n>11', 13],
    ['MAX 3 LIMIT 0 20', 3],
  ]) {
    t.equal((await run(`FT.AGGREGATE i * SORTBY 1 @n ${rest}`))[0], count, rest);
  }
});

t.test('functions and reducers', async (t) => {
  const { run } = await start(
    t,
    'FT.CREATE i SCHEMA n NUMERIC m NUMERIC',
    'HSET a n -1',
    'HSET b n 4',
  );
  const reduced =
    'REDUCE MIN 1 @r AS min REDUCE MAX 1 @r AS max REDUCE AVG 1 @m AS none REDUCE FIRST_VALUE 3 @n BY @r AS first';
  t.strictSame(await run(`FT.AGGREGATE i * APPLY sqrt(@n) AS r GROUPBY 0 ${reduced}`), [
    1,
    ['min', '2', 'max', '2', 'first', '4'],
  ]);
  for (const [expression, value] of [
    ['timefmt(month(1700000000))', '2023-11-01T00:00:00Z'],
    ['upper("é")', 'É'],
    ['lower("É")', 'é'],
    ['-1/0', '-inf'],
  ]) {
    t.strictSame(await run(`FT.AGGREGATE i * APPLY ${expression} AS x LIMIT 0 1`), [
      1,
      ['x', value],
    ]);
  }
});

t.test('words and tags match as a reader expects', async (t) => {
  const { keys } = await start(
    t,
    'FT.CREATE i SCHEMA title TEXT WITHSUFFIXTRIE notes TEXT kind TAG',
    "HSET a title 'well-known café' kind Éclair",
    "HSET b title 'well done' notes 'known clown'",
    'HSET c title well',
  );
  for (const [query, found] of [
    ['well-known', 'a,b'],
    ['@title:well-known', 'a'],
    ['well -well-known', 'c'],
    ['well -known', 'c'],
    ['well-(known)', 'c'],
    ['%cafe%', 'a'],
    ['*own', 'a,b'],
    ['@kind:{éCLAIR}', 'a'],
    ['@kind:{écl*}', 'a'],
  ]) {
    t.equal(await keys(query), found, query);
  }
});

t.test('the FILTER of an index compares numeric fields as numbers', async (t) => {
  const { keys } = await start(
    t,
    `FT.CREATE i FILTER '@price>@cost && startswith(concat(@cost),"0")' SCHEMA price NUMERIC cost NUMERIC`,
    'HSET a price 010 cost 09',
    'HSET b price 09 cost 010',
  );
  t.equal(await keys('*'), 'a');
});

t.test('FT.HYBRID puts the nearest vector first, and drops no rows', async (t) => {
  const { run } = await startAfter(t, [
    `FT.CREATE i SCHEMA body TEXT n NUMERIC v ${vectorField('FLOAT32', 'IP', 1)}`,
    ...Array.from({ length: 12 }, (_, i) => `HSET k${i} v <${i / 16}>`),
    'HSET k11 n 1',
  ]);
  const keys = async (combine: string, stages = '') => {
    const rest = `COMBINE ${combine} LOAD 1 @__key ${stages} PARAMS 2 q <1>`;
    return column(await run(`FT.HYBRID i SEARCH none VSIM @v $q KNN 2 K 12 ${rest}`), '__key');
  };
  const linear = 'LINEAR 4 ALPHA 0.3 BETA 0.7';
  t.strictSame(await keys(linear, 'LIMIT 0 2'), ['k11', 'k10']);
  t.strictSame(await keys('FUNCTION 2 EXPR @__search_score+@__vector_score', 'LIMIT 0 2'), [
    'k11',
    'k10',
  ]);
  t.strictSame(await keys(linear, 'APPLY @n*2 AS x LIMIT 0 2'), ['k11', 'k10']);
  t.strictSame(await keys(linear, 'SORTBY 1 @__score FILTER @n==1'), ['k11']);
});
