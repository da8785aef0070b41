/** Compares the search module with brute force, on random documents that keep changing. */
import assert from 'node:assert/strict';
import t from 'tap';
import { parseSearch, runSearch } from '../../modules/search/query/search.js';
import { runSize } from '../helpers/long-run.js';
import { ExactClient } from '../helpers/modules.js';
import { floats, startWithSearch } from '../helpers/search.js';
import { type Document, randomFields, randomQuery, SCHEMA } from '../helpers/search-model.js';
import { oneOf, seeded } from '../helpers/seeded.js';

/** Starts a server with an index of `size` documents, half of which come by backfill. `change` writes once. */
async function startModel(t, size: number) {
  const random = seeded(t);
  const started = await startWithSearch(t);
  const client = new ExactClient(started.server);
  const documents = new Map<string, Document>();
  const write = (key: string) => {
    const fields = randomFields(random);
    if (client.ask('HSET', key, ...Object.entries(fields).flat()).startsWith('-')) return;
    documents.set(key, { ...documents.get(key), ...fields });
  };
  const change = () => {
    const [key, other] = [`d:${random.int(size)}`, `d:${random.int(size)}`];
    const [old, field] = [documents.get(key), oneOf(random, [...'abtnv'])];
    const kind = oneOf(random, ['HSET', 'HSET', 'HSET', 'HDEL', 'DEL', 'SET', 'RENAME']);
    if (kind === 'HSET' || old === undefined) {
      if (old === undefined) client.ask('DEL', key);
      return write(key);
    }
    client.ask(kind, key, ...{ HDEL: [field], DEL: [], SET: ['text'], RENAME: [other] }[kind]);
    documents.delete(key);
    if (kind === 'RENAME') documents.set(other, old);
    const { [field]: _, ...rest } = old;
    if (kind === 'HDEL') documents.set(key, rest);
  };
  for (let i = 0; i < size; i++) {
    if (i === size / 2) client.ask('FT.CREATE', 'i', 'PREFIX', '1', 'd:', ...SCHEMA);
    write(`d:${i}`);
  }
  client.ask('HSET', 'outside', 'a', 'run', 'n', '1');
  const matching = (query) =>
    [...documents].flatMap(([key, one]) => (query.matches(one) ? key : []));
  return { ...started, change, client, documents, matching, random };
}

const byKey = (a: string, b: string) => a.length - b.length || (a < b ? -1 : 1);

for (const size of [20, 1500]) {
  t.test(`filters, SORTBY, KNN and groups agree with brute force: ${size} documents`, async (t) => {
    const { call, change, documents, matching, random } = await startModel(t, size);
    const rounds = Math.ceil(runSize(600, 3000) / Math.sqrt(size));
    let found = 0;
    for (let round = 0; round < rounds; round++) {
      for (let i = 0; i < size / 10; i++) change();
      const query = randomQuery(random);
      const { text } = query;
      const keys = matching(query).sort(byKey);
      found += keys.length;
      const [total, ...got] = await call('FT.SEARCH', 'i', text, 'NOCONTENT', 'LIMIT', 0, size);
      assert.deepEqual([total, got.sort(byKey)], [keys.length, keys], text);

      const [first, count, sign] = [random.int(5), 1 + random.int(20), oneOf(random, [1, -1])];
      const rank = (key) =>
        Number.isNaN(+documents.get(key).n) ? 1000 : sign * documents.get(key).n;
      const options = [
        'NOCONTENT',
        'SORTBY',
        'n',
        sign > 0 ? 'ASC' : 'DESC',
        'LIMIT',
        first,
        count,
      ];
      assert.deepEqual(
        await call('FT.SEARCH', 'i', text, ...options),
        [keys.length, ...keys.toSorted((a, b) => rank(a) - rank(b)).slice(first, first + count)],
        text,
      );

      const distances = keys.flatMap((key) => {
        const bytes = Buffer.from(documents.get(key).v ?? '', 'latin1');
        return bytes.length === 0 ? [] : bytes.readFloatLE(0) ** 2 + bytes.readFloatLE(4) ** 2;
      });
      const knn = [
        `(${text})=>[KNN 5 @v $q AS d]`,
        'PARAMS',
        2,
        'q',
        floats(0, 0),
        'RETURN',
        1,
        'd',
      ];
      assert.deepEqual(
        (await call('FT.SEARCH', 'i', ...knn)).filter(Array.isArray).map(([, d]) => Number(d)),
        distances.sort((a, b) => a - b).slice(0, 5),
        text,
      );

      const sums = new Map();
      for (const { n, t } of keys.map((key) => documents.get(key)))
        sums.set(t, (sums.get(t) ?? 0) + (+n || 0));
      const [, ...rows] = await call(
        'FT.AGGREGATE',
        'i',
        text,
        'GROUPBY',
        1,
        '@t',
        'REDUCE',
        'SUM',
        1,
        '@n',
      );
      assert.deepEqual(new Map(rows.map((row) => [row.at(-3), Number(row.at(-1))])), sums, text);
    }
    t.ok(found > rounds);
  });
}

t.test('SLOP and INORDER agree with a trial of all positions', async (t) => {
  const random = seeded(t);
  const { call } = await startWithSearch(t);
  await call('FT.CREATE', 'i', 'SCHEMA', 'a', 'TEXT');
  const words = (count: number) => Array.from({ length: count }, () => oneOf(random, [...'pqrs']));
  const texts = Array.from({ length: 60 }, () => words(8));
  for (const [i, text] of texts.entries()) await call('HSET', i, 'a', text.join(' '));
  for (let round = 0; round < runSize(60, 1000); round++) {
    const [wanted, slop, isInOrder] = [
      words(2 + random.int(2)),
      random.int(4),
      random.int(2) === 0,
    ];
    const fits = (text, places = []) => {
      if (places.length === wanted.length)
        return Math.max(...places) - Math.min(...places) < wanted.length + slop;
      const isFree = (at) => (isInOrder ? at > (places.at(-1) ?? -1) : !places.includes(at));
      return text.some(
        (word, at) => word === wanted[places.length] && isFree(at) && fits(text, [...places, at]),
      );
    };
    const request = [wanted.join(' '), 'SLOP', slop, ...(isInOrder ? ['INORDER'] : [])];
    const [, ...keys] = await call('FT.SEARCH', 'i', ...request, 'NOCONTENT', 'LIMIT', 0, 60);
    assert.deepEqual(
      keys.sort(byKey),
      texts.flatMap((text, i) => (fits(text) ? `${i}` : [])),
      request.join(' '),
    );
  }
});

t.test('a query between whose steps keys change counts the matches of one moment', async (t) => {
  const { change, documents, matching, random, server } = await startModel(t, 1200);
  const { host, state } = server.engine.modules.loaded.at(-1);
  const scope = { index: state.registry.all[0], settings: host.settings };
  for (const _ of scope.index.catchUp());
  let pauses = 0;
  for (let round = 0; round < runSize(25, 250); round++) {
    const query = randomQuery(random);
    const steps = runSearch(scope, parseSearch(scope, [query.text, 'LIMIT', '0', '2000']));
    const verdicts = new WeakMap();
    const matches = (one) => verdicts.get(one) ?? verdicts.set(one, query.matches(one)).get(one);
    const totals = new Set([matching({ matches }).length]);
    const untouched = new Map(matching({ matches }).map((key) => [key, documents.get(key)]));
    let step = steps.next();
    for (; !step.done; step = steps.next(), pauses++) {
      for (let i = 0; i < 3; i++) change();
      totals.add(matching({ matches }).length);
    }
    const { hits, total } = step.value;
    assert.ok(totals.has(total), query.text);
    const keys = new Set(hits.map(({ key }) => key));
    for (const [key, old] of untouched)
      assert.ok(keys.has(key) || documents.get(key) !== old, query.text);
    for (const { fields } of hits) {
      const read = Object.fromEntries(
        fields.flatMap((name, i) => (i % 2 === 0 ? [[name, fields[i + 1]]] : [])),
      );
      assert.ok(query.matches(read), query.text);
    }
  }
  t.ok(pauses > 25);
  t.equal(scope.index.watchers.size, 0);
});

t.test(
  'a neighbor whose vector changes between two steps is not shown at its old distance',
  async (t) => {
    const { server } = await startWithSearch(t);
    const client = new ExactClient(server);
    const vector = (x: number) => floats(x).toString('latin1');
    const writeAll = (shift: number) => {
      for (let n = 0; n < 200; n++)
        client.ask('HSET', `${n}`, 'v', vector(n + shift), 'x', `${n + shift}`);
    };
    client.ask(
      ...'FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2'.split(' '),
    );
    const { host, state } = server.engine.modules.loaded.at(-1);
    const scope = { index: state.registry.all[0], settings: host.settings };
    const words = ['*=>[KNN 200 @v $q AS d]', 'PARAMS', '2', 'q', vector(0), 'LIMIT', '0', '200'];
    const plan = parseSearch(scope, [...words, 'RETURN', '2', 'd', 'x']);
    for (let pause = 0, isDone = false; !isDone; pause++) {
      writeAll(0);
      const steps = runSearch(scope, plan);
      let step = steps.next();
      for (let i = 0; i < pause && !step.done; i++) step = steps.next();
      isDone = step.done;
      writeAll(1);
      while (!step.done) step = steps.next();
      t.strictSame(
        step.value.hits.filter(({ fields }) => Number(fields[1]) !== fields[3] ** 2),
        [],
      );
    }
  },
);

t.test('a key expires from the index although there was no memory for its deadline', async (t) => {
  const { call, clock, server } = await startWithSearch(t);
  await call('FT.CREATE', 'i', 'SCHEMA', 'n', 'NUMERIC');
  await call('HSET', 'k', 'n', 1);
  const count = () => call('FT.SEARCH', 'i', '*', 'LIMIT', 0, 0);
  t.strictSame(await count(), [1]);
  const [index] = server.engine.modules.loaded.at(-1).state.registry.all;
  const failures = t.capture(index.deadlines, 'set', () =>
    server.engine.context.arena.allocate(2 ** 40),
  );
  t.equal(await call('PEXPIRE', 'k', 1), 1);
  t.equal(failures().length, 1);
  failures.restore();
  // Active expiration, which would also update the index, does not run this soon.
  await clock.advance(2);
  t.strictSame(await count(), [0]);
});

t.test('when all documents are gone, so are their terms', async (t) => {
  const { call, change, documents } = await startModel(t, 300);
  for (let i = 0; i < 2000; i++) change();
  await call('DEL', ...documents.keys());
  const info = await call('FT.INFO', 'i');
  const counts = ['num_docs', 'num_records', 'total_term_occurrences', 'num_terms'];
  t.strictSame(
    counts.map((name) => info[info.indexOf(name) + 1]),
    [0, 0, 0, 0],
  );
});

t.test(
  'a key that could not be indexed for lack of memory is indexed before the next query',
  async (t) => {
    const { call, change, matching, random, server } = await startModel(t, 40);
    const [index] = server.engine.modules.loaded.at(-1).state.registry.all;
    const { arena } = server.engine.context;
    const allocate = arena.allocate.bind(arena);
    let failures = 0;
    for (let i = 0; i < runSize(300, 3000); i++) {
      let left = random.int(6);
      index.update = (...args) => {
        arena.allocate = (size: number) => allocate(left-- > 0 ? size : 2 ** 40);
        try {
          Object.getPrototypeOf(index).update.apply(index, args);
        } catch {
          failures++;
        } finally {
          delete arena.allocate;
        }
      };
      change();
      delete index.update;
      const query = randomQuery(random);
      assert.deepEqual(await call('FT.SEARCH', 'i', query.text, 'LIMIT', 0, 0), [
        matching(query).length,
      ]);
    }
    t.ok(failures > 0);
  },
);
