import t from 'tap';
import { NameMap } from '../../protocol/bytes/name-map.js';
import { cacheKeyOf, TextMap, TextSet } from '../../protocol/bytes/text-map.js';
import { Table } from '../../scripting/machine/table.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

const long = (end: string | number): string => `${end}`.padStart(16_384);
const LONG = Array.from({ length: 20 }, (_, i) => long(i));

t.test('TextMap and TextSet agree with a Map, also in their order', async (t) => {
  const random = seeded(t);
  const keys = [...LONG, long('\u0131'), long('\ud800'), long('\ud801'), `${long(1)}x`, 'a', ''];
  const [map, set, model] = [new TextMap(), new TextSet(), new Map()];
  const numbered = (texts: Iterable<string>) => [...texts].map((text) => keys.indexOf(text));
  const [seen, expected] = [[], []];
  for (let i = 0; i < 500; i++) {
    const key = oneOf(random, keys);
    seen.push([map.get(key), set.has(key), set.size]);
    expected.push([model.get(key), model.has(key), model.size]);
    if (i === 250) for (const one of [map, set, model]) one.clear();
    else if (random.int(3) === 0) for (const one of [map, set, model]) one.delete(key);
    else {
      for (const one of [map, model]) one.set(key, i);
      set.add(key);
    }
  }
  t.equal(JSON.stringify(seen), JSON.stringify(expected));
  for (const texts of [map.keys(), set, new TextMap(map).keys()]) {
    t.strictSame(numbered(texts), numbered(model.keys()));
  }
});

t.test('getOrInsert and getOrInsertComputed handle long keys like set', async (t) => {
  const keys = ['a', ...LONG];
  for (const insert of [
    (map, key, value) => map.getOrInsert(key, value),
    (map, key, value) => map.getOrInsertComputed(key, (given) => given === key && value),
  ]) {
    const map = new TextMap();
    t.ok(keys.every((key, i) => insert(map, key, i) === i));
    t.ok(keys.every((key, i) => insert(map, key, -1) === i && map.get(key) === i));
    t.ok([...map.keys()].every((key, i) => key === keys[i]));
    t.notOk([...Map.prototype.keys.call(map)].some((key) => LONG.includes(key)));
  }
});

t.test('no Map gets a long key, not even to look for it', async (t) => {
  const [names, table] = [new NameMap(), new Table()];
  const uses = ['get', 'has', 'set', 'delete'].map((name) =>
    t.capture(Map.prototype, name, Map.prototype[name]),
  );
  names.delete(long('missing'));
  for (const [i, key] of LONG.entries())
    for (const one of [names, table]) if (one.get(key) === undefined) one.set(key, i);
  names.delete(long('missing'));
  for (const { restore } of uses) restore();
  const keys = uses.flatMap((calls) => calls().map(({ args }) => args[0]));
  t.equal(keys.filter((key) => key?.length >= 16_384).length, 0);
  t.ok(LONG.every((key, i) => names.get(key) === i && table.get(key) === i));
  t.equal(new Set(LONG.map((key) => cacheKeyOf(key).slice(0, 100))).size, LONG.length);
});

for (const request of [
  ['TS.MGET', 'FILTER', `a=(${LONG.join().replaceAll(' ', 'x')})`],
  ['FT.CREATE', 'j', 'STOPWORDS', LONG.length, ...LONG, 'SCHEMA', 't', 'TEXT'],
  ['FT.SEARCH', 'i', '*', 'INKEYS', LONG.length, ...LONG],
  ['FT.AGGREGATE', 'i', '*', 'LOAD', LONG.length, ...LONG],
]) {
  slowTest(`${request[0]} gives V8 few long keys of one length`, async (t) => {
    const { call } = await startServer(t, { emulate: 'redis' });
    await call('FT.CREATE', 'i', 'SCHEMA', 't', 'TEXT');
    const insertions = [
      t.capture(Map.prototype, 'set', Map.prototype.set),
      t.capture(Set.prototype, 'add', Set.prototype.add),
    ];
    await call(...request);
    for (const { restore } of insertions) restore();
    const isLong = ({ args: [key] }) => typeof key === 'string' && key.length >= 16_384;
    const keys = insertions.flatMap((calls) =>
      calls()
        .filter(isLong)
        .map(({ args }) => args[0]),
    );
    t.ok(new Set(keys).size < LONG.length);
  });
}
