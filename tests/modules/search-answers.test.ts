/** Queries that are easily given the answer to another question. */
import t from 'tap';
import { TermTally } from '../../modules/search/store/term-tally.js';
import { floats, startWithSearch, wordsOf } from '../helpers/search.js';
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
    [await keys('@name:p*'), await keys('*ck'), await keys('@name:%pck%')],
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
