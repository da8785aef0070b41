/** Compares Bloom filters with sets. */
import assert from 'node:assert/strict';
import t from 'tap';
import { runSize } from '../helpers/long-run.js';
import { ExactClient, startWithModules } from '../helpers/modules.js';
import { moverOf } from '../helpers/mover.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';

const itemsFrom = (start: number, count: number) =>
  Array.from({ length: count }, (_, i) => `item${start + i}`);
const ones = (reply: unknown) => (reply as number[]).filter((one) => one === 1).length;

slowTest('a filter has all that was added, whatever is copied, moved or reloaded', async (t) => {
  const random = seeded(t);
  const { call, server } = await startWithModules(t);
  const move = moverOf(server.engine);
  const keys = ['one', 'two', 'three'];
  const model = new Map<string, { items: string[]; count: number }>();
  for (let step = 0; step < runSize(300, 1000, 5000); step++) {
    const [key, other] = [oneOf(random, keys), oneOf(random, keys)];
    const items = itemsFrom(random.int(3000), 1 + random.int(20));
    const options = ['CAPACITY', 1 + random.int(60), 'EXPANSION', 1 + random.int(3)];
    const added = ones(await call('BF.INSERT', key, ...options, 'ITEMS', ...items));
    const old = model.get(key) ?? { items: [], count: 0 };
    const next = { items: [...old.items, ...items], count: old.count + added };
    model.set(key, next);
    move();
    if (random.int(10) === 0) {
      if (key === other) {
        await call('UNLINK', key);
        model.delete(key);
      } else if (await call('COPY', key, other, 'REPLACE')) model.set(other, next);
    }
    if (random.int(100) === 0) await call('DEBUG', 'RELOAD');
    for (const [each, { items, count }] of model) {
      assert.equal(await call('BF.CARD', each), count);
      assert.equal(ones(await call('BF.MEXISTS', each, ...items)), items.length);
    }
  }
  server.engine.context.keyspace.lazyFree.drain();
  const total = [...model.values()].reduce((sum, { count }) => sum + count, 0);
  t.match(await call('INFO', 'bf'), `bf_bloom_num_items_across_objects:${total}\r`);
  await call('FLUSHALL', 'SYNC');
  t.notMatch(await call('INFO', 'bf_bloom_core_metrics'), /:[1-9-]/, 'all totals are 0 again');
});

t.test('false positives are about as rare as asked for', async (t) => {
  const { call } = await startWithModules(t);
  await call('BF.RESERVE', 'k', 0.01, 10_000, 'NONSCALING');
  await call('BF.MADD', 'k', ...itemsFrom(0, 10_000));
  const wrong = ones(await call('BF.MEXISTS', 'k', ...itemsFrom(10_000, 20_000)));
  t.ok(wrong > 140 && wrong < 260, `${wrong} of 20,000`);
});

t.test(
  'the key is checked against the ACL, though the arity allows a request without one',
  async (t) => {
    const { call, server } = await startWithModules(t);
    const client = new ExactClient(server);
    await call('ACL', 'SETUSER', 'default', 'resetkeys', '~mine:*');
    t.match(client.ask('BF.ADD'), /^-ERR wrong number of arguments/);
    t.match(client.ask('BF.ADD', 'other', 'x'), /^-NOPERM/);
    t.match(client.ask('EVAL', 'return server.call("BF.CARD")', '0'), /wrong number of arguments/i);
    t.match(client.ask('COMMAND', 'GETKEYS', 'BF.ADD'), /^-ERR/);
  },
);
