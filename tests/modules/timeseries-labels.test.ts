/** Label queries, and the index behind them. */
import assert from 'node:assert/strict';
import t from 'tap';
import { OutOfMemoryError } from '../../datatypes/store/page-reserve.js';
import { timeseries } from '../../modules/timeseries/module.js';
import { Series } from '../../modules/timeseries/series.js';
import { runSize } from '../helpers/long-run.js';
import { ExactClient, startWithSeries } from '../helpers/modules.js';
import { advanceUntil, folder, follow } from '../helpers/replicas.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';
import { checkTermIndex } from '../helpers/term-index.js';

const KEYS = ['k', 'l', 'm', 'n'];
const QUERIES = {
  'a=1': ({ a }) => a === '1',
  'b=(1,2,3)': ({ b }) => b !== undefined,
  'a=2 b=1': ({ a, b }) => a === '2' && b === '1',
  'a=(1,2) b!=2': ({ a, b }) => a !== undefined && b !== '2',
  'a=1 b!=': ({ a, b }) => a === '1' && b !== undefined,
  'b=2 a=': ({ a, b }) => b === '2' && a === undefined,
};

const texts = (list) => list.map((bytes) => Buffer.from(bytes).toString());

/** The model is what TS.INFO reports. It is read after the queries, because reading deletes expired keys. */
function checkQueries({ raw, server }, step: string): void {
  for (const db of [1, 0]) {
    raw('SELECT', db);
    const actual = Object.keys(QUERIES).map((query) =>
      texts(raw('TS.QUERYINDEX', ...query.split(' '))).join(),
    );
    const keys = KEYS.filter((key) => raw('TYPE', key) === 'ts-series');
    const labelsOf = (key) => Object.fromEntries(raw('TS.INFO', key)[19].map(texts));
    const expected = Object.values(QUERIES).map(
      (matches) => `${keys.filter((key) => matches(labelsOf(key)))}`,
    );
    assert.deepEqual([step, actual], [step, expected]);
    checkTermIndex(server.engine.context.keyspace.databases[db]);
  }
}

function randomWrite(random): string {
  const key = () => oneOf(random, KEYS);
  const labels = `LABELS${oneOf(random, ['', ' a 1', ' a 2'])}${oneOf(random, ['', ' b 1', ' b 2'])}`;
  if (random.int(3) === 0) return `TS.ADD ${key()} * 1 ${labels}`;
  return oneOf(random, [
    `TS.ALTER ${key()} ${labels}`,
    `TS.ALTER ${key()} RETENTION 5`,
    `${oneOf(random, ['DEL', 'UNLINK', 'PERSIST'])} ${key()}`,
    `SET ${key()} text`,
    `PEXPIRE ${key()} ${random.int(200)}`,
    `RENAME ${key()} ${key()}`,
    `MOVE ${key()} 1`,
    `COPY ${key()} ${key()} DB ${random.int(2)} REPLACE`,
    'SWAPDB 0 1',
    oneOf(random, ['FLUSHDB SYNC', 'FLUSHDB ASYNC', 'DEBUG RELOAD', 'DEBUG RELOAD NOFLUSH MERGE']),
  ]);
}

for (const [title, module] of [
  ['built in', 'timeseries'],
  ["as a user's module", { ...timeseries }],
]) {
  slowTest(`queries follow every change of the keys: ${title}`, async (t) => {
    const random = seeded(t);
    const config = { dir: folder(t), 'maxmemory-policy': 'volatile-random' };
    const started = await startWithSeries(t, { config, modules: [module], replays: false });
    const { clock, raw, run, server } = started;
    let snapshot = server.snapshot();
    const events = {
      expiry: () => clock.advance(100),
      eviction: () => run('CONFIG SET maxmemory 1; PING; CONFIG SET maxmemory 0'),
      snapshot: () => {
        snapshot = server.snapshot();
      },
      rollback: () => (random.int(4) === 0 ? server.reset() : server.restore(snapshot)),
      payload: () =>
        raw('EXISTS', 'k') && raw('RESTORE', oneOf(random, KEYS), 0, raw('DUMP', 'k'), 'REPLACE'),
    };
    for (let i = 0; i < runSize(300, 1000, 5000); i++) {
      const step = random.int(5) === 0 ? oneOf(random, Object.keys(events)) : randomWrite(random);
      if (step in events) await events[step]();
      else
        await run(step).catch(({ message }) =>
          assert.match(message, /TSDB|WRONGTYPE|no such key|same/),
        );
      checkQueries(started, step);
    }
  });
}

for (const load of ['flush-before-load', 'swapdb']) {
  t.test(`a full sync replaces the index: repl-diskless-load ${load}`, async (t) => {
    const config = { 'repl-diskless-load': load, 'repl-diskless-sync-delay': 0 };
    const primary = await startWithSeries(t, { config, listen: true });
    const replica = await startWithSeries(t, { config, clock: primary.clock, replays: false });
    await primary.run('TS.CREATE k LABELS a 1');
    await replica.run('TS.CREATE k LABELS a 2; TS.CREATE l LABELS a 1');
    await follow(replica, primary);
    await advanceUntil(replica, /master_link_status:up/);
    t.strictSame(await replica.run('TS.QUERYINDEX a=1'), ['k']);
    checkQueries(replica, load);
  });
}

t.test('a query reads only its matches, and the index shrinks with the series', async (t) => {
  const { raw, server } = await startWithSeries(t, { replays: false });
  const [database] = server.engine.context.keyspace.databases;
  for (let i = 0; i < 2000; i++) raw('TS.CREATE', i, 'LABELS', 'all', 1, 'a', i % 40, 'b', i % 41);
  raw('TS.CREATE', 'rare', 'LABELS', 'all', 1, 'c', 1);
  const reads = t.capture(Series.prototype, 'read', Series.prototype.read);
  t.equal(texts(raw('TS.QUERYINDEX', 'all=1', 'a=(1,2)', 'b=1')).join(), '1,1641,1682,42');
  t.equal(reads().length, 4);
  t.strictSame(texts(raw('TS.QUERYINDEX', 'all=1', 'c!=')), ['rare']);
  t.equal(reads().length, 1);
  reads.restore();
  const { bytes } = database.termIndex;
  for (let i = 50; i < 2000; i++) raw('DEL', i);
  checkTermIndex(database);
  t.ok(database.termIndex.bytes < bytes / 8);
});

t.test('keys and labels with equal hashes stay distinct', async (t) => {
  const { raw, server } = await startWithSeries(t, { replays: false });
  server.engine.context.keyspace.hash.hashInto = (hashes, at) => {
    hashes[at] = 7;
  };
  for (let i = 0; i < 1200; i++) raw('TS.CREATE', i, 'LABELS', 'a', i % 400);
  raw('DEL', 405);
  t.equal(texts(raw('TS.QUERYINDEX', 'a=(5,6)')).join(), '406,5,6,805,806');
});

t.test('a failed allocation leaves the labels and the index unchanged', async (t) => {
  const started = await startWithSeries(t, { replays: false });
  const { arena, databases } = started.server.engine.context.keyspace;
  const client = new ExactClient(started.server);
  for (const [owner, command] of [
    [arena, 'TS.ALTER k'],
    [databases[0].termIndex, 'TS.CREATE l'],
  ]) {
    const { allocate } = owner;
    const line = `${command} LABELS a 2 b 1 c 1 d 1`;
    let reply = '';
    for (let allowed = 0; reply !== '+OK\r\n'; allowed++) {
      await started.run('FLUSHALL; TS.CREATE k LABELS a 1');
      let left = allowed;
      owner.allocate = (size) => {
        if (left-- === 0) throw new OutOfMemoryError();
        return allocate.call(owner, size);
      };
      reply = client.ask(...line.split(' '));
      owner.allocate = allocate;
      t.equal(started.raw('TS.QUERYINDEX', 'a=2').length, left < 0 ? 0 : 1);
      checkQueries(started, line);
    }
  }
});

t.test('quotes reach names and values that contain filter syntax', async (t) => {
  const { call } = await startWithSeries(t);
  for (const [name, value, filter] of [
    ['a', 'Paris, TX', 'a=("Paris, TX",other)'],
    ['a', ',"x",', `a=(other,',"x",')`],
    ['a', '(x)', 'a=("(x)")'],
    ['a', "'tis", "a=('tis,other)"],
    ['a=b', 'c', '"a=b"=c'],
    ['a!', 'c', "'a!'=(c)"],
    ['"a"', 'c', '"a"=c'],
  ]) {
    await call('TS.CREATE', filter, 'LABELS', name, value);
    t.strictSame(await call('TS.QUERYINDEX', filter), [filter]);
  }
});

t.test('SELECTED_LABELS accepts labels that are named like options', async (t) => {
  const { run } = await startWithSeries(t);
  await run('TS.ADD s 1 2 LABELS a b aggregation MAX count c filter f; TS.ADD s 2 3');
  for (const [line, reply] of Object.entries({
    'TS.MGET SELECTED_LABELS a aggregation count filter FILTER a=b':
      'aggregation,MAX,count,c,filter,f,2,3',
    'TS.MRANGE - + SELECTED_LABELS a aggregation aggregation sum 5 filter a=b':
      'aggregation,MAX,0,5',
    'TS.MRANGE - + SELECTED_LABELS a count count 1 filter a=b': 'count,c,1,2',
  })) {
    t.equal(`${await run(line)}`, `s,a,b,${reply}`);
  }
  await t.rejects(run('TS.MRANGE - + SELECTED_LABELS a COUNT x FILTER a=b'), /Invalid COUNT/);
});
