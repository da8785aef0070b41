/** Counts the work of Search: between two yields of each background job, and for commands that must stay cheap. */
import t from 'tap';
import { dropInSteps } from '../../modules/search/index/deletion.js';
import { SearchIndex } from '../../modules/search/index/search-index.js';
import { finish } from '../../modules/search/store/work-budget.js';
import { Graph } from '../../modules/search/vector/hnsw.js';
import { Nodes } from '../../modules/search/vector/nodes.js';
import { Rows } from '../../modules/search/vector/rows.js';
import { temporaryFolder } from '../helpers/program.js';
import { beginSnapshot, MemorySink } from '../helpers/rdb.js';
import { floats, startWithIndex, startWithSearch, wordsOf } from '../helpers/search.js';
import { seeded } from '../helpers/seeded.js';

const SCHEMA =
  'SCHEMA t TEXT v VECTOR HNSW 10 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 8';
const callsOf = (t, object, name) => t.capture(object, name, object[name]);

async function start(t, size) {
  const { call, clock, server } = await startWithSearch(t, {
    emulate: 'redis',
    replays: false,
    config: { dir: temporaryFolder(t) },
  });
  const run = (line) => call(...wordsOf(line));
  const forAll = (words) => call('EVAL', `for n = 1, ${size} do redis.call(${words}) end`, 0);
  await run(`FT.CREATE i TEMPORARY 1000 SKIPINITIALSCAN ${SCHEMA}`);
  await forAll("'HSET', n, 't', 'word' .. n, 'v', struct.pack('<f', n)");
  const { host, state } = server.engine.modules.loaded.find((one) => one.state?.registry);
  return { call, clock, forAll, host, index: state.registry.all[0], run, server, state };
}

/** Runs slices on a clock that advances whenever it is read, so that each takes a few steps. */
function* slices({ clock, host, state }) {
  const { lazyFree } = host.keyspace;
  let nowMs = clock.elapsedMs();
  clock.elapsedMs = () => nowMs++;
  while (!state.slice(2)) yield;
  while (lazyFree.slice(1, 1)) yield;
  delete clock.elapsedMs;
}

function* after(parts, action) {
  yield action();
  yield* slices(parts);
}

/** Each prepares a job, and returns its steps. */
const JOBS = {
  'a backfill and its linking': (parts) => after(parts, () => parts.run(`FT.CREATE j ${SCHEMA}`)),
  'FT.ALTER': (parts) => after(parts, () => parts.run('FT.ALTER i SCHEMA ADD n NUMERIC')),
  *'the saving of a graph'({ server }) {
    const snapshot = beginSnapshot(server.engine, new MemorySink());
    while (!snapshot.step(() => true)) yield;
  },
  async 'the restoration of a graph'(parts) {
    await parts.run('DEBUG RELOAD');
    return slices(parts);
  },
  'a drop or flush': (parts) => after(parts, () => parts.state.flushed([parts.index.database])),
  DD: ({ host, index, state }) => dropInSteps(host, state.registry, index),
  'the end of a TEMPORARY index'(parts) {
    parts.index.usedAtMs = -Infinity;
    return slices(parts);
  },
  async 'the repair of a graph'(parts) {
    await parts.forAll("'UNLINK', n");
    return slices(parts);
  },
  async 'catching up with expired keys'({ clock, forAll, index, run }) {
    await run('DEBUG SET-ACTIVE-EXPIRE 0');
    await forAll("'PEXPIRE', n, 1");
    await clock.advance(5);
    return index.catchUp();
  },
};

/** The calls of each method: in the busiest step of a job, and in all steps. */
async function workOf(t, job, size) {
  const parts = await start(t, size);
  const steps = await job(parts);
  const { arena, entries } = parts.host.keyspace;
  const methods = [
    [SearchIndex.prototype, 'indexKey'],
    [Graph.prototype, 'linkNext'],
    [Graph.prototype, 'remove'],
    [Graph.prototype, 'isNewerThan'],
    [Nodes.prototype, 'link'],
    [arena, 'release'],
    [entries, 'key'],
  ];
  const counters = methods.map(([object, name]) => {
    const counter = { name, inStep: 0, max: 0, total: 0, original: object[name] };
    object[name] = function (...args) {
      counter.total++;
      counter.max = Math.max(counter.max, ++counter.inStep);
      return counter.original.apply(this, args);
    };
    return counter;
  });
  for (const step of steps) {
    if (step !== undefined) await step;
    for (const counter of counters) counter.inStep = 0;
  }
  parts.host.reportKeyChanges();
  for (const [i, [object, name]] of methods.entries()) object[name] = counters[i].original;
  return counters;
}

for (const [name, job] of Object.entries(JOBS)) {
  t.test(`the steps of ${name} do not grow with the index`, async (t) => {
    const [small, large] = [await workOf(t, job, 300), await workOf(t, job, 3000)];
    t.ok(
      large.some(({ total }) => total >= 3000),
      'the steps have done the work',
    );
    for (const [i, { max, name }] of large.entries())
      t.ok(max <= 3 * small[i].max, `${name}: ${small[i].max}, then ${max}`);
  });
}

t.test(
  'the first slice of DD, which runs in its command, includes the index updates',
  async (t) => {
    const { index, run } = await start(t, 5);
    // After the command, the index would be gone.
    const updates = callsOf(t, index, 'indexKey');
    await run('FT.DROPINDEX i DD');
    t.equal(updates().length, 5);
  },
);

t.test('deleted vectors are not found, and leave the graph later', async (t) => {
  const { call, clock, host, run } = await start(t, 1000);
  const repairs = callsOf(t, Graph.prototype, 'remove');
  await call('UNLINK', ...Array.from({ length: 100 }, (_, n) => n + 1));
  t.equal(repairs().length, 0);
  t.ok(host.keyspace.arena.transientBytes > 0);
  for (const width of [2, 1000]) {
    const query = `*=>[KNN 2 @v $q EF_RUNTIME ${width}]`;
    t.strictSame(await call('FT.SEARCH', 'i', query, 'NOCONTENT', 'PARAMS', 2, 'q', floats(0)), [
      2,
      '101',
      '102',
    ]);
  }
  await run('HSET new v abcd');
  t.equal(repairs().length, 1, 'a new vector replaces one');
  await clock.advance(100);
  t.strictSame([repairs().length, host.keyspace.arena.transientBytes], [99, 0]);
});

t.test(
  'a load scans the keys once for all indexes, even if one is dropped meanwhile',
  async (t) => {
    const { host, run, state } = await start(t, 999);
    for (let n = 1; n <= 9; n++) await run(`FT.CREATE ${n} PREFIX 1 ${n} SCHEMA t TAG`);
    await run('DEBUG RELOAD');
    const keys = callsOf(t, host.keyspace.entries, 'key');
    state.registry.all[0].backfillStep();
    await run('FT.DROPINDEX 9');
    await run('FT.CREATE late SCHEMA t TAG');
    for (let n = 1; n < 9; n++) t.strictSame(await run(`FT.SEARCH ${n} * LIMIT 0 0`), [111]);
    t.equal(keys().length, 999);
    t.strictSame(await run('FT.SEARCH late * LIMIT 0 0'), [999]);
  },
);

t.test('EXPIRE and PERSIST move the deadline of a document without indexing it', async (t) => {
  const { call, clock, index, run } = await start(t, 5);
  await run('DEBUG SET-ACTIVE-EXPIRE 0');
  const updates = callsOf(t, index, 'indexKey');
  for (const line of ['HPEXPIRE 3 5', 'HGETEX 2 PX 5', 'HPERSIST 2'])
    await run(`${line} FIELDS 1 t`);
  for (const line of ['PEXPIRE 1 5', 'PEXPIRE 2 5', 'PERSIST 2', 'EXPIRE 3 9']) await run(line);
  t.equal(updates().length, 0);
  const both = ["redis.call('HSET', KEYS[1], 't', 'other')", "redis.call('EXPIRE', KEYS[1], 9)"];
  for (const key of [4, 5]) await call('EVAL', both.reverse().join(' '), 1, key);
  await clock.advance(10);
  t.strictSame(await run('FT.SEARCH i word* NOCONTENT'), [1, '2']);
});

for (const metric of ['L2', 'IP', 'COSINE']) {
  t.test(`VECTOR_RANGE measures in batches, and is exact at its radius: ${metric}`, async (t) => {
    const random = seeded(t);
    const { call, scope } = await startWithIndex(
      t,
      'redis',
      `ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 200 DISTANCE_METRIC ${metric}`,
    );
    const draw = () => Array.from({ length: 200 }, () => (random.int(2001) - 1000) / 8.1);
    const texts = callsOf(t, scope.index.source, 'json');
    for (let n = 0; n < 100; n++) await call('JSON.SET', n, '$', JSON.stringify({ v: draw() }));
    t.equal(texts().length, 0, 'JSON vectors are parsed in place');
    const vector = floats(...draw());
    const neighbors = finish(scope.index.field('v').vectors.nearest({ vector, k: 100 }));
    const count = async (query) =>
      (
        await call('FT.SEARCH', 'i', query, 'LIMIT', 0, 0, 'PARAMS', 2, 'q', vector, 'DIALECT', 2)
      )[0];
    const precise = callsOf(t, Rows.prototype, 'reportedDistance');
    for (const { distance } of neighbors.slice(40, 60)) {
      const range = `@v:[VECTOR_RANGE ${distance} $q]`;
      const { length } = neighbors.filter((one) => one.distance <= distance);
      t.strictSame([await count(range), await count(`(*) -${range}`)], [length, 100 - length]);
    }
    t.ok(precise().length < 100);
  });
}
