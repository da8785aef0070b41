/** The vector types, FILTER and the document scores of FT.CREATE. */
import assert from 'node:assert/strict';
import t from 'tap';
import { vectorOfBlob, vectorOfNumbers } from '../../modules/search/vector/element-types.js';
import { startCluster } from '../helpers/library.js';
import { startAfter, vectorField, wordsOf } from '../helpers/search.js';
import { refusalOf } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

const blob = ({ buffer }) => Buffer.from(buffer);
/** The vector (3, 100). */
const BLOBS = {
  FLOAT16: blob(Uint16Array.of(0x4200, 0x5640)),
  BFLOAT16: blob(Uint16Array.of(0x4040, 0x42c8)),
  FLOAT64: blob(Float64Array.of(3, 100)),
  INT8: blob(Int8Array.of(3, 100)),
  UINT8: blob(Uint8Array.of(3, 100)),
};

for (const [type, vector] of Object.entries(BLOBS)) {
  t.test(`${type} vectors in hashes, JSON and queries agree, also after a reload`, async (t) => {
    const { call, run } = await startAfter(
      t,
      [
        `FT.CREATE h SCHEMA v ${vectorField(type)}`,
        `FT.CREATE j ON JSON SCHEMA $ AS v ${vectorField(type)}`,
        'JSON.SET json $ [1,100]',
        'HSET wrong v <3,100>',
      ],
      { emulate: type.endsWith('16') ? 'valkey' : 'redis' },
    );
    await call('HSET', 'hash', 'v', vector);
    await run('DEBUG RELOAD');
    const search = (index, query, origin) =>
      call('FT.SEARCH', index, query, 'RETURN', 1, 'd', 'PARAMS', 2, 'q', origin);
    t.strictSame(await search('h', '*=>[KNN 2 @v $q AS d]', Buffer.alloc(vector.length)), [
      1,
      'hash',
      ['d', '10009'],
    ]);
    t.strictSame(await search('j', '@v:[VECTOR_RANGE 4 $q]=>{$yield_distance_as:d}', vector), [
      1,
      'json',
      ['d', '4'],
    ]);
    await t.rejects(search('h', '*=>[KNN 2 @v $q]', Buffer.alloc(8)), /blob size \(8\)/);
    t.ok((await run('FT.INFO h')).flat(3).includes(type));
  });
}

const first = (bytes) => Buffer.from(bytes).readFloatLE();

for (const [elementType, infinity, least, most] of [
  ['FLOAT16', 0x7c00, 2 ** -24, 65504],
  ['BFLOAT16', 0x7f80, 2 ** -133, 255 * 2 ** 120],
]) {
  slowTest(`numbers round to the nearest ${elementType}, and ties to the even one`, async (t) => {
    const shape = { elementType, dimensions: 1 };
    const read = (bits) => first(vectorOfBlob(shape, blob(Uint16Array.of(bits))));
    const round = (number) => first(vectorOfNumbers(shape, Float32Array.of(number)));
    t.strictSame([1, infinity - 1, infinity, infinity + 1, 0x8001].map(read), [
      least,
      most,
      Infinity,
      NaN,
      -least,
    ]);
    t.strictSame([0, most, -1.003 * most, Infinity].map(round), [0, most, -Infinity, Infinity]);
    for (let bits = 1; bits < infinity - 1; bits++) {
      const [low, high] = [read(bits), read(bits + 1)];
      const rounded = [0, 0.25, 0.5, 0.75].map((share) => -round(-low - share * (high - low)));
      assert.deepEqual(rounded, [low, low, bits % 2 === 0 ? low : high, high]);
    }
  });
}

t.test('an integer vector has its sign, and no fractions or larger numbers', async (t) => {
  const { call } = await startAfter(
    t,
    [
      `FT.CREATE i ON JSON SCHEMA $ AS v ${vectorField('INT8')}`,
      'JSON.SET a $ [-128,127]',
      'JSON.SET b $ [128,0]',
      'JSON.SET c $ [0.5,0]',
    ],
    { emulate: 'redis' },
  );
  t.strictSame(
    await call(
      ...wordsOf("FT.SEARCH i '*=>[KNN 3 @v $q AS d]' RETURN 1 d PARAMS 2 q"),
      blob(Int8Array.of(-128, 127)),
    ),
    [1, 'a', ['d', '0']],
  );
});

t.test('a COSINE distance is between 0 and 2', async (t) => {
  const { run } = await startAfter(t, [`FT.CREATE i SCHEMA v ${vectorField('FLOAT32', 'COSINE')}`]);
  for (let n = 1; n < 30; n++) {
    const [, [, same], [, opposite]] = await run(
      `HSET a v <${n},7>`,
      `HSET b v <-${n},-7>`,
      `FT.AGGREGATE i '*=>[KNN 2 @v $q]' PARAMS 2 q <${n},7>`,
    );
    assert.ok(same >= 0 && same < 1e-6 && opposite <= 2, `${same} ${opposite}`);
  }
});

t.test('under Redis, a query yields the distances of several fields', async (t) => {
  const { run } = await startAfter(
    t,
    [
      `FT.CREATE i SCHEMA a ${vectorField()} b ${vectorField()}`,
      'HSET j a <1,0> b <3,0>',
      'HSET k a <2,0> b <0,0>',
    ],
    { emulate: 'redis' },
  );
  const range = (field, name) => `@${field}:[VECTOR_RANGE 9 $q]=>{$YIELD_DISTANCE_AS: ${name}}`;
  for (const query of [
    `${range('a', 'x')} ${range('b', 'y')}`,
    `${range('b', 'y')}=>[KNN 2 @a $q AS x]`,
  ]) {
    t.strictSame(
      await run(`FT.SEARCH i '${query}' SORTBY y RETURN 2 x y LIMIT 0 1 PARAMS 2 q <0,0>`),
      [2, 'k', ['x', '4', 'y', '0']],
    );
    t.strictSame(await run(`FT.AGGREGATE i '${query}' FILTER @x+@y==10 PARAMS 2 q <0,0>`), [
      1,
      ['x', '1', 'y', '9'],
    ]);
  }
  await t.rejects(
    run(`FT.SEARCH i '${range('a', 'x')} ${range('b', 'x')}' PARAMS 2 q <0,0>`),
    /same name/,
  );
});

for (const emulate of ['valkey', 'redis']) {
  t.test(`FILTER selects keys under ${emulate}`, async (t) => {
    const { run } = await startAfter(
      t,
      ['HSET a n 9 m 10', 'HSET b n 20', 'HSET c n text', 'HSET d m 1'],
      { emulate },
    );
    for (const [filter, keys] of Object.entries({
      '@n>10': 'b',
      '@n>"10"': 'abc',
      '@n>@m': 'a',
      '@n!=9': 'bc',
      '!(@n==9)': 'bcd',
      '@n%2==0 || @alias==10': 'ab',
      'startswith(@__key, "c")': 'c',
    })) {
      const [, ...found] = await run(
        `FT.CREATE i FILTER '${filter}' SCHEMA m AS alias NUMERIC`,
        'FT.SEARCH i * NOCONTENT',
      );
      t.equal(found.sort().join(''), keys, filter);
      await run('FT.DROPINDEX i');
    }
    await run('MULTI', 'FT.CREATE i FILTER @n>10 SCHEMA m NUMERIC', 'FT.DROPINDEX i DD', 'EXEC');
    t.strictSame(
      (await run('KEYS *')).sort(),
      ['a', 'c', 'd'],
      'DD spares the others during the backfill',
    );
  });

  t.test(
    `FILTER and scores follow writes to JSON, and reach a replica under ${emulate}`,
    async (t) => {
      const { run, server } = await startAfter(
        t,
        [
          'FT.CREATE i ON JSON FILTER @n>0 SCORE 0.25 SCORE_FIELD $.s SCHEMA $.t AS t TEXT $.n AS n NUMERIC',
          ...[...'abc'].map((key) => `JSON.SET ${key} $ {"t":"x","n":1,"s":"?"}`),
        ],
        { emulate },
      );
      const replica = await startAfter(t, [], { emulate, replicaOf: server, replays: false });
      await replica.server.inSync();
      await run('JSON.SET b $.s 2', 'JSON.SET c $.n 0');
      await replica.server.inSync();
      for (const ask of [run, replica.run]) {
        const [total, best, high, , low] = await ask('FT.SEARCH i x WITHSCORES NOCONTENT');
        t.strictSame([total, best, (high / low).toFixed(6)], [2, 'b', '8.000000']);
      }
    },
  );
}

t.test('FILTER and SCORE_FIELD see the expiration of fields outside the schema', async (t) => {
  const { clock, run } = await startAfter(t, [
    'DEBUG SET-ACTIVE-EXPIRE 0',
    'FT.CREATE i FILTER @on SCORE 0 SCORE_FIELD s SCHEMA t TEXT',
    'HSET a t x on 1',
    'HSET b t x on 1 s 5',
    'FT.INFO i',
    'HPEXPIRE a 5 FIELDS 1 on',
    'HPEXPIRE b 5 FIELDS 1 s',
  ]);
  await clock.advance(10);
  t.strictSame(await run('FT.SEARCH i x WITHSCORES NOCONTENT'), [1, 'b', '0']);
  t.match(
    (await run('FT.INFO i')).join(),
    /filter,@on,default_score,0,score_field,s,.*filter_rejected_keys,1,/,
  );
});

t.test('an invalid definition creates nothing', async (t) => {
  const { run } = await startAfter(t, []);
  for (const [options, text] of Object.entries({
    'FILTER @n>': /Invalid or missing expression/,
    "FILTER ''": /empty/,
    'ON JSON FILTER @other': /`other` does not exist/,
    'ON JSON SCORE_FIELD $[': /Invalid JSONPath/,
    'SCORE 2': /between 0.0 and 1.0/,
    'SCORE x': /between 0.0 and 1.0/,
    [`SCHEMA v ${vectorField('FLOAT64')}`]: /Unknown argument `FLOAT64`/,
  }))
    t.matchStrict(await refusalOf(run(`FT.CREATE i ${options} SCHEMA n NUMERIC`)), text);
  t.strictSame(await run('FT._LIST'), []);
});

slowTest('a cluster shares these options, and a node has them after a restart', async (t) => {
  const { nodes } = await startCluster(t, { modules: ['search'] });
  await nodes[0].call(
    ...wordsOf(
      `FT.CREATE i FILTER @n>0 SCORE 0.1 SCORE_FIELD s SCHEMA v ${vectorField('FLOAT16')}`,
    ),
  );
  await nodes[1].restart();
  t.match(
    (await nodes[1].call('FT.INFO', 'i')).join(),
    /filter,@n>0,default_score,0.1,score_field,s,.*FLOAT16/,
  );
});
