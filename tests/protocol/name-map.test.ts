import assert from 'node:assert/strict';
import t from 'tap';
import { NameMap } from '../../protocol/bytes/name-map.js';
import { seeded } from '../helpers/seeded.js';

t.test('NameMap has the contents of a Map, while it grows and shrinks', async (t) => {
  const random = seeded(t);
  const map = new NameMap<number, number>();
  const model = new Map<number, number>();
  for (let step = 0; step < 12_000; step++) {
    const key = random.int(oneIn(2) ? 4 : 400);
    if (random.int(10) < (step % 3000 < 1500 ? 8 : 1)) {
      for (const one of [map, model]) one.set(key, step);
    } else if (oneIn(4) && model.size > 0) {
      const oldest = map.nextToEvict();
      assert.ok(map.delete(oldest) && model.delete(oldest));
    } else assert.equal(map.delete(key), model.delete(key));
    if (step === 7000) for (const one of [map, model]) one.clear();
    assert.equal(map.size, model.size);
    if (step % 1000 === 0) t.strictSame(Object.fromEntries(map), Object.fromEntries(model));
  }

  function oneIn(count: number): boolean {
    return random.int(count) === 0;
  }
});

t.test('an evicted name that returns is evicted last', async (t) => {
  const map = new NameMap<number, number>();
  const keys = Array.from({ length: 200 }, (_, i) => i);
  for (const key of keys) map.set(key, 0);
  const evict = () => {
    const key = map.nextToEvict();
    map.delete(key);
    map.set(key, 0);
    return key;
  };
  t.strictSame([keys.map(evict), keys.map(evict)], [keys, keys]);
});

t.test('few deleted names stay in memory, and no long ones', async (t) => {
  const map = new NameMap<string, number>();
  for (let i = 0; i < 2000; i++) map.set(`${i}`, 0);
  for (let i = 0; i < 1000; i++) map.delete(`${i}`);
  t.ok(map.entries.size < 1040);
  map.set('x'.repeat(10_000), 0);
  map.delete('x'.repeat(10_000));
  t.equal(map.entries.size, 1000);
});
