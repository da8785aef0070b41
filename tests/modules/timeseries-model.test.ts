/** Time series against a plain model, under random requests. */
import assert from 'node:assert/strict';
import t from 'tap';
import { timeseries } from '../../modules/timeseries/module.js';
import { runSize } from '../helpers/long-run.js';
import { AGGREGATORS, POLICIES } from '../helpers/module-requests.js';
import { startWithSeries } from '../helpers/modules.js';
import { oneOf, seeded } from '../helpers/seeded.js';

const sum = (values) => values.reduce((total, value) => total + value, 0);
const sorted = (model) => [...model].sort(([a], [b]) => a - b);
const numbers = (rows) => rows.map(([time, value]) => [time, Number(value)]);

/** The height of the line through the samples, in the middle of each millisecond. */
function timeWeighted(samples, start, end) {
  const [from, to] = [Math.max(start, samples[0]?.[0]), Math.min(end, samples.at(-1)?.[0])];
  const heightAt = (time) => {
    const [[t0, v0], [t1, v1]] = [
      samples.findLast(([t]) => t <= time),
      samples.find(([t]) => t >= time),
    ];
    return t0 === t1 ? v0 : v0 + ((v1 - v0) * (time - t0)) / (t1 - t0);
  };
  return from === to
    ? heightAt(from)
    : sum(Array.from({ length: to - from }, (_, i) => heightAt(from + i + 0.5))) / (to - from);
}

/** Undefined for an empty bucket that is not shown. */
function aggregate(name, samples, { start, end, to, showsEmpty }) {
  const known = samples.filter(([, value]) => !Number.isNaN(value));
  const within = (all) =>
    all.filter(([time]) => time >= start && time < end && time <= to).map(([, value]) => value);
  const [all, values] = [within(samples), within(known)];
  const n = values.length;
  if (!showsEmpty && (/^count./.test(name) ? all.length : n) === 0) return undefined;
  const counts = { count: n, countall: all.length, countnan: all.length - n, sum: sum(values) };
  if (name in counts) return counts[name];
  if (name === 'last') return known.findLast(([time]) => time < end && time <= to)?.[1] ?? NaN;
  const isBetween = known[0]?.[0] < start && known.at(-1)[0] >= start;
  if (name === 'twa' && (n > 0 || isBetween)) return timeWeighted(known, start, Math.min(end, to));
  if (n === 0) return NaN;
  const [avg, min, max] = [sum(values) / n, Math.min(...values), Math.max(...values)];
  const variance =
    sum(values.map((value) => (value - avg) ** 2)) / (name.endsWith('.s') ? n - 1 || 1 : n);
  return { avg, min, max, ran: max - min, fir: values[0], var: variance, std: Math.sqrt(variance) }[
    name.slice(0, 3)
  ];
}

function buckets(
  samples,
  { name, duration, alignment, from = 0, to = Infinity, showsEmpty = false, passes = () => true },
) {
  const [first, last] = [Math.max(from, samples[0]?.[0]), Math.min(to, samples.at(-1)?.[0])];
  const [rows, passing] = [[], samples.filter(passes)];
  for (
    let start = Math.floor((first - alignment) / duration) * duration + alignment;
    start <= last && first <= last;
    start += duration
  ) {
    const value = aggregate(name, passing, {
      start: Math.max(start, from),
      end: start + duration,
      to,
      showsEmpty,
    });
    if (value !== undefined) rows.push([Math.max(start, 0), value]);
  }
  return rows;
}

function assertNear(reply, expected, what) {
  const rounded = numbers(reply).map(([time, value], i) => [
    time,
    Math.abs(value - expected[i]?.[1]) < 1e-7 ? expected[i][1] : value,
  ]);
  assert.deepEqual([what, rounded], [what, expected]);
}

const randomGrid = (random) => ({
  name: oneOf(random, AGGREGATORS),
  duration: oneOf(random, [1, 7, 20, 150]),
  alignment: random.int(40),
});

/** Sends a random write to the series `s`, and does the same to the model. */
async function change(random, call, model, { hasNaN, retention = 0 }) {
  const last = Math.max(0, ...model.keys());
  const time = Math.max(
    0,
    last + oneOf(random, [0, 1, 1, 1, 3, 3, 25, -random.int(10), -random.int(200)]),
  );
  if (random.int(12) === 0) {
    const to = time + random.int(40);
    const deleted = [...model.keys()].filter(
      (one) => one >= time && one <= to && model.delete(one),
    );
    return assert.equal(await call('TS.DEL', 's', time, to), deleted.length);
  }
  const value = oneOf(random, [
    random.int(100),
    -random.int(5000) / 100 + 0,
    random.unit(),
    7,
    hasNaN ? NaN : 0,
  ]);
  const [policy, old] = [oneOf(random, POLICIES), model.get(time)];
  const reply = call('TS.ADD', 's', time, `${value}`, 'ON_DUPLICATE', policy);
  if (retention > 0 && time < last - retention)
    return assert.rejects(reply, /older than retention/);
  const isMixed = Number.isNaN(old) !== Number.isNaN(value) && !policy.endsWith('st');
  if (old !== undefined && (policy === 'block' || isMixed))
    return assert.rejects(reply, /Error at upsert/);
  const both = {
    first: old,
    last: value,
    min: Math.min(old, value),
    max: Math.max(old, value),
    sum: old + value,
  };
  model.set(time, old === undefined ? value : both[policy]);
  assert.equal(await reply, time);
}

async function compareRange(random, call, samples) {
  const [from, grid, count] = [
    random.int(20 + (samples.at(-1)?.[0] ?? 0)),
    randomGrid(random),
    oneOf(random, [1, 5, 999]),
  ];
  const [isReverse, isFiltered, isRaw, showsEmpty] = [2, 3, 4, 2].map((n) => random.int(n) === 0);
  const to = from + random.int(300);
  const times = random.int(4) === 0 ? Array.from({ length: 60 }, () => random.int(to + 20)) : null;
  const passes = ([time, value]) =>
    (times === null || times.includes(time)) && (!isFiltered || (value >= 0 && value <= 50));
  const rows = isRaw
    ? samples.filter(([time]) => time >= from && time <= to).filter(passes)
    : buckets(samples, { ...grid, from, to, showsEmpty, passes });
  const request = [isReverse ? 'TS.REVRANGE' : 'TS.RANGE', 's', from, to, 'COUNT', count];
  if (times !== null) request.push('FILTER_BY_TS', ...times);
  if (isFiltered) request.push('FILTER_BY_VALUE', 0, 50);
  if (!isRaw)
    request.push(
      'ALIGN',
      grid.alignment,
      'AGGREGATION',
      grid.name,
      grid.duration,
      ...(showsEmpty ? ['EMPTY'] : []),
    );
  assertNear(
    await call(...request),
    (isReverse ? rows.reverse() : rows).slice(0, count),
    request.join(' '),
  );
}

const reload = ({ call, raw }, key) => call('RESTORE', key, 0, raw('DUMP', key), 'REPLACE');

t.test('samples, retention and ranges', async (t) => {
  const [random, started] = [seeded(t), await startWithSeries(t)];
  const { call, run } = started;
  for (let round = 0; round < runSize(4, 40); round++) {
    const model = new Map();
    let retention = 0;
    await run(
      `DEL s; TS.CREATE s CHUNK_SIZE ${round % 2 ? 48 : 4096} ${round % 3 ? '' : 'UN'}COMPRESSED`,
    );
    for (let step = 0; step < 250; step++) {
      if (random.int(50) === 0) await reload(started, 's');
      if (random.int(40) > 0) await change(random, call, model, { hasNaN: true, retention });
      else {
        retention = oneOf(random, [0, 30, 200]);
        await call('TS.ALTER', 's', 'RETENTION', retention);
      }
      const horizon = Math.max(...model.keys()) - (retention || Infinity);
      for (const time of model.keys()) if (time < horizon) model.delete(time);
      assert.equal((await call('TS.INFO', 's'))[1], model.size);
      await compareRange(random, call, sorted(model));
    }
    t.strictSame(numbers(await run('TS.RANGE s - +')), sorted(model));
  }
});

t.test("a destination has the closed buckets of its source, also as a user's module", async (t) => {
  const [random, started] = [seeded(t), await startWithSeries(t, { modules: [{ ...timeseries }] })];
  const { call, run } = started;
  for (let round = 0; round < runSize(5, 60); round++) {
    const grid = { ...randomGrid(random), ...(round % 3 === 0 && { name: 'twa' }) };
    const { alignment, duration, name } = grid;
    await run(
      `DEL s d; TS.CREATE s CHUNK_SIZE 48; TS.CREATE d; TS.CREATERULE s d AGGREGATION ${name} ${duration} ${alignment}`,
    );
    const model = new Map();
    for (let step = 0; step < 80; step++) {
      if (random.int(20) === 0) await reload(started, oneOf(random, ['s', 'd']));
      if (random.int(20) === 0) await run('RENAME s x; RENAME d s; RENAME s d; RENAME x s');
      await change(random, call, model, { hasNaN: true });
      const rows = buckets(sorted(model), grid);
      const open =
        Math.floor((Math.max(...model.keys()) - alignment) / duration) * duration + alignment;
      assertNear(
        await run('TS.RANGE d - +'),
        rows.filter(([time]) => time < open),
        grid,
      );
      assertNear(await run('TS.REVRANGE d - + LATEST'), rows.reverse(), grid);
    }
    t.strictSame(numbers(await run('TS.RANGE s - +')), sorted(model));
  }
});

t.test(
  'every time and double comes back as it was, in whatever order they were added',
  async (t) => {
    const [random, started] = [seeded(t), await startWithSeries(t)];
    const edges = [
      -0,
      0,
      NaN,
      5e-324,
      -Number.MAX_VALUE,
      2 ** 47,
      2 ** 47 - 1,
      1 - 2 ** 47,
      0.1 + 0.2,
      1e-6,
    ];
    const model = new Map([
      [2 ** 53 - 1, 1],
      [0, 1],
    ]);
    while (model.size < 1500) {
      const value = random.int(2)
        ? oneOf(random, edges)
        : random.int(2 ** random.int(53)) / 10 ** random.int(8);
      model.set(random.int(2 ** random.int(54)), value);
    }
    for (const [time, value] of model)
      await started.call('TS.ADD', 's', time, Object.is(value, -0) ? '-0' : `${value}`);
    await reload(started, 's');
    assert.deepEqual(started.server.dump().s.samples, sorted(model));
    t.ok((await started.run('TS.INFO s'))[11] < 12, 'late samples leave no small chunks');
  },
);
