/** Late samples, updates and deletions in compaction buckets that are large enough for cached statistics. */
import assert from 'node:assert/strict';
import t from 'tap';
import { Series } from '../../modules/timeseries/series.js';
import { runSize } from '../helpers/long-run.js';
import { AGGREGATORS } from '../helpers/module-requests.js';
import { startWithSeries } from '../helpers/modules.js';
import { oneOf, seeded } from '../helpers/seeded.js';

/** Creates the series `s`, then a rule for each aggregator, whose name is also the key of its destination. */
function create(raw, samples, aggregators, duration, ...options) {
  raw('FLUSHALL');
  raw('TS.CREATE', 's', 'DUPLICATE_POLICY', 'last', ...options);
  for (const [time, value] of samples) raw('TS.ADD', 's', time, `${value}`);
  for (const name of aggregators) {
    raw('TS.CREATE', name);
    raw('TS.CREATERULE', 's', name, 'AGGREGATION', name, duration);
  }
}

function assertMatchesRange(raw, name, duration) {
  const expected = raw('TS.RANGE', 's', '-', '+', 'AGGREGATION', name, duration);
  const actual = raw('TS.RANGE', name, '-', '+', 'LATEST').map(([time, value], i) => {
    const isNear = Math.abs(value - expected[i]?.[1]) < 1e-8;
    return [time, isNear ? expected[i][1] : value];
  });
  assert.deepEqual([name, actual], [name, expected]);
}

t.test('buckets match a range query, and do not depend on the cache or on chunks', async (t) => {
  const random = seeded(t);
  const warm = await startWithSeries(t, { replays: false });
  const cold = await startWithSeries(t, { replays: false });
  const both = async (...request) => {
    const send = ({ call }) => call(...request).catch(({ message }) => message);
    assert.equal(await send(warm), await send(cold));
  };
  for (let round = 0; round < runSize(4, 15, 60); round++) {
    const base = oneOf(random, [0, 2 ** 32 - 2000, 2 ** 53 - 20_000]);
    const duration = oneOf(random, [2500, 4096, 1e9]);
    const aggregators = [
      'twa',
      ...AGGREGATORS.filter((name, i) => name !== 'twa' && i % 4 === round % 4),
    ];
    const samples = Array.from({ length: 3000 }, (_, i) => [
      base + 2 * i,
      round % 2 === 1 && i > 500 && i < 2500 ? NaN : random.unit(),
    ]);
    for (const { raw } of [warm, cold])
      create(raw, samples, aggregators, duration, 'CHUNK_SIZE', round % 3 ? 4096 : 256);
    // Updates make the rules include the samples that are older than they are.
    for (const offset of [0, 2000, 4000, 5998])
      await both('TS.ADD', 's', base + offset, offset % 5998 ? 'nan' : 2);
    for (let step = 0; step < 60; step++) {
      // Destinations outlive expired samples, so a range query cannot verify them under retention.
      const hasRetention = step >= 40;
      const [last = base] = warm.raw('TS.GET', 's');
      const time = base + random.int(last - base + 1);
      const value = random.int(4) === 0 ? 'nan' : 10 * random.unit() - 5;
      await both(
        ...oneOf(random, [
          ['TS.ADD', 's', time, value],
          ['TS.ADD', 's', time, value],
          ['TS.ADD', 's', last + random.int(100), value],
          ['TS.DEL', 's', time, time + random.int(oneOf(random, [3, 300]))],
          ['TS.DEL', 's', Math.max(last - random.int(100), 0), '+'],
          ['TS.ALTER', 's', 'RETENTION', hasRetention ? oneOf(random, [0, 8000 - 80 * step]) : 0],
        ]),
      );
      cold.raw('RESTORE', 's', 0, cold.raw('DUMP', 's'), 'REPLACE');
      await both('DEBUG', 'DIGEST');
      if (!hasRetention)
        for (const name of aggregators) assertMatchesRange(warm.raw, name, duration);
    }
  }
});

t.test('appends and expiry cannot leave outdated statistics in the cache', async (t) => {
  const { raw, run } = await startWithSeries(t);
  const samples = Array.from({ length: 2000 }, (_, i) => [i, 1]);
  for (const [lines, sum] of Object.entries({
    'TS.DEL s 5000 5000; TS.MADD s 2001 1 s 5000 1': '2003',
    'TS.ALTER s RETENTION 4488; TS.ALTER s RETENTION 0': '1490',
    'TS.ALTER s RETENTION 5000; TS.ADD s 5512 1; TS.ALTER s RETENTION 0': '1491',
    'TS.ALTER s RETENTION 4900': '1902',
  })) {
    create(raw, [...samples, [5000, 1]], ['sum'], 10_000);
    await run(`TS.ADD s 1100 1; ${lines}; TS.ADD s 1100 2`);
    t.strictSame(await run('TS.GET sum LATEST'), [0, sum], lines);
  }
});

t.test('a write decodes a few chunks, whatever the size of its bucket', async (t) => {
  const { raw, run } = await startWithSeries(t, { replays: false });
  const decodes = t.capture(Series.prototype, 'decode', Series.prototype.decode);
  for (const [name, value] of [
    ['max', 1],
    ['twa', NaN],
  ]) {
    const samples = Array.from({ length: 25_000 }, (_, i) => [2 * i, value]);
    create(raw, samples, [name], 100_000);
    for (const last of [99_999, 100_000]) {
      await run(`TS.ADD s ${last} 1; TS.ADD s 20000 ${value}`);
      for (const line of ['TS.ADD s 30001 5', 'TS.ADD s 30001 0', 'TS.DEL s 30001 30001']) {
        decodes();
        await run(line);
        t.ok(decodes().length < 20, `${name}: ${line}`);
      }
    }
  }
  t.equal((await run('TS.RANGE s - + FILTER_BY_TS 2 40000')).length, 2);
  t.equal(decodes().length, 2, 'FILTER_BY_TS skips the other chunks');
  const misses = Array.from({ length: 40 }, (_, i) => 1000 * i + 1).join(' ');
  await run(`TS.RANGE s 0 40000 FILTER_BY_TS ${misses} AGGREGATION sum 100 EMPTY`);
  t.ok(decodes().length < 50, 'an empty bucket does not search the timestamps of later ones');
});
