import t from 'tap';
import { createServer } from '../../../in-process/index.js';
import { Random } from '../../../runtime/random.js';
import { KeySketch } from '../../../server/metrics/key-sketch.js';
import { startServer } from '../../helpers/server.js';

/** A server that samples every call. `hottest` ends the window, and gives `[key, db, qps]` for each key. */
async function counting(t, config = {}) {
  const started = await startServer(t, {
    config: { 'hotkeys-top-k': 4, 'hotkeys-sampling-percentage': 100, ...config },
  });
  const hottest = async (afterMs = 1000) => {
    await started.clock.advance(afterMs);
    return (await started.call('HOTKEYS', 'GET')).map(([, key, , db, , qps]) => [key, db, qps]);
  };
  const repeat = async (times, ...request) => {
    for (let i = 0; i < times; i++) await started.call(...request);
  };
  return { ...started, hottest, repeat };
}

t.test('HOTKEYS GET is empty at default settings', async (t) => {
  const { call, clock } = await startServer(t);
  for (let i = 0; i < 500; i++) await call('GET', 'k');
  await clock.advance(1000);
  t.strictSame(await call('HOTKEYS', 'GET'), []);
});

t.test('it lists the last whole window, the hottest key first; misses count', async (t) => {
  const { call, hottest, repeat } = await counting(t, { 'hotkeys-window-seconds': 2 });
  await repeat(4, 'SET', 'warm', 'v');
  await repeat(10, 'GET', 'missing');
  await call('SELECT', 3);
  await repeat(2, 'MGET', 'warm', 'warm', 'warm');
  t.strictSame(await hottest(1999), []);
  t.strictSame(await hottest(1), [
    ['missing', 0, 5],
    ['warm', 3, 3],
    ['warm', 0, 2],
  ]);
  t.strictSame((await call('HOTKEYS', 'GET'))[0], ['key', 'missing', 'db', 0, 'qps', 5]);
  t.strictSame(await hottest(2000), [], 'the window after it had no requests');
  await repeat(10, 'GET', 'old');
  t.strictSame(await hottest(4000), [], 'a window that ended long ago is dropped');
});

t.test('transactions and scripts count by their commands', async (t) => {
  const { call, hottest, repeat } = await counting(t);
  await repeat(2, 'EVAL', "return server.call('INCR', KEYS[1])", 2, 'used', 'declared');
  await call('MULTI');
  await call('INCR', 'queued');
  await call('EXEC');
  t.strictSame(await hottest(), [
    ['used', 0, 2],
    ['queued', 0, 1],
  ]);
});

t.test('inspection, channels and very long keys do not count', async (t) => {
  const { call, hottest } = await counting(t, { 'enable-debug-command': 'yes' });
  await call('SET', 'k', 'v');
  await call('HOTKEYS', 'RESET');
  await call('OBJECT', 'ENCODING', 'k');
  await call('DEBUG', 'OBJECT', 'k');
  await call('SPUBLISH', 'channel', 'message');
  await call('GET', 'x'.repeat(4096));
  t.strictSame(await hottest(), []);
});

t.test('a flush forgets the keys of its database', async (t) => {
  const { call, hottest } = await counting(t);
  await call('GET', 'kept');
  await call('SELECT', 1);
  await call('GET', 'flushed');
  await call('FLUSHDB');
  t.strictSame(await hottest(), [['kept', 0, 1]]);
  await call('FLUSHALL');
  t.strictSame(await hottest(0), []);
});

t.test('CONFIG SET turns it on and off', async (t) => {
  const { call, hottest } = await counting(t, { 'hotkeys-top-k': 0 });
  await call('CONFIG', 'SET', 'hotkeys-top-k', 1);
  await call('MGET', 'a', 'b', 'b');
  t.strictSame(await hottest(), [['b', 0, 2]]);
  await call('CONFIG', 'SET', 'hotkeys-top-k', 0);
  await call('GET', 'a');
  t.strictSame(await hottest(), []);
});

t.test("a primary's writes do not count on its replica", async (t) => {
  const { server, clock } = await startServer(t);
  const replica = await createServer({
    replicaOf: server,
    listen: false,
    config: { 'hotkeys-top-k': 4, 'hotkeys-sampling-percentage': 100 },
  });
  t.teardown(() => replica.close());
  await replica.call('HOTKEYS', 'RESET');
  await server.call('SET', 'written', 'v');
  await replica.inSync();
  await replica.call('GET', 'read');
  await clock.advance(1000);
  t.strictSame(await replica.call('HOTKEYS', 'GET'), [['key', 'read', 'db', 0, 'qps', 1]]);
});

t.test('sampling finds each key of a periodic load, and draws nothing from the seed', async (t) => {
  const { call, hottest } = await counting(t, { 'hotkeys-sampling-percentage': 1 });
  const off = await startServer(t);
  const load = "for i = 1, 20000 do server.call('GET', 'even') server.call('GET', 'odd') end";
  await call('EVAL', load, 0);
  const found = await hottest();
  t.strictSame(found.map(([key]) => key).sort(), ['even', 'odd']);
  for (const [, , qps] of found) t.ok(Math.abs(qps - 20_000) < 5000, `${qps} is near 20,000`);
  t.equal(await call('ACL', 'GENPASS'), await off.call('ACL', 'GENPASS'));
});

t.test('the sketch finds the top ten of a million keys in 10,000 samples', async (t) => {
  for (let seed = 1; seed <= 5; seed++) {
    const random = new Random(seed);
    const sketch = new KeySketch(16, random.uint32());
    // Zipf with an exponent near 1.
    for (let i = 0; i < 10_000; i++) {
      sketch.add(0, Buffer.from(`key:${Math.floor(1_000_000 ** random.unit())}`));
    }
    const ranks = sketch.ranking().map(({ key }) => Number(key.slice(4)));
    t.equal(ranks.filter((rank) => rank <= 10).length, 10, `seed ${seed}`);
    t.equal(ranks[0], 1);
  }
});

t.test('a new window length keeps the last window, and its rates', async (t) => {
  const { call, hottest, repeat } = await counting(t);
  await repeat(10, 'GET', 'k');
  t.strictSame(await hottest(), [['k', 0, 10]]);
  await call('CONFIG', 'SET', 'hotkeys-window-seconds', 5);
  t.strictSame(await hottest(), [['k', 0, 10]]);
});
