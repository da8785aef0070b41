/** Collections whose members are long and nearly equal, or are integers that round to the same double. */
import { deepStrictEqual } from 'node:assert';
import t from 'tap';
import { oneOf, seeded } from '../helpers/seeded.js';
import { startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

const BASES = [2n ** 53n, 2n ** 60n, 2n ** 60n + 2n ** 32n, 2n ** 63n - 1n, -(2n ** 63n)];
const IDS = BASES.flatMap((base) => [-1n, 0n, 1n].map((step) => `${base + step}`));
const JOBS = [31, 32, 300, 2047, 2048].flatMap((half) =>
  ['', 'a', 'b'].map((id) => 'x'.repeat(half) + id + 'y'.repeat(half)),
);

t.test('lists, sets and hashes tell them apart', async (t) => {
  const { call } = await startServer(t, { config: { 'hash-max-listpack-value': 5000 } });
  for (const members of [IDS.slice(0, 11), IDS, JOBS]) {
    await call('FLUSHALL');
    await call('RPUSH', 'list', ...members);
    const found = [];
    for (const [i, member] of members.entries()) {
      found.push([
        await call('LPOS', 'list', member),
        await call('LPOS', 'list', member, 'RANK', -1),
        await call('SADD', 'set', member, member),
        await call('HSET', 'hash', member, '', member, members[i + 1] ?? ''),
      ]);
    }
    t.strictSame(
      found,
      members.map((_, i) => [i, i, 1, 1]),
    );
    t.strictSame((await call('SMEMBERS', 'set')).sort(), members.toSorted());
    t.strictSame(await call('HKEYS', 'hash'), members);
    await call('RPUSH', 'list', members[1]);
    t.equal(await call('LREM', 'list', -3, members[1]), 2);
    t.strictSame(await call('LRANGE', 'list', 0, -1), members.toSpliced(1, 1));
  }
});

const inOrder = (model: Map<string, number>) =>
  [...model].sort(([a, aScore], [b, bScore]) => aScore - bScore || (a < b ? -1 : 1));

for (const [size, steps] of [
  [6, 300],
  [400, 150],
  [4000, 10],
]) {
  slowTest(
    `sorted sets of about ${size} stay ordered, and independent of their sources`,
    async (t) => {
      const random = seeded(t);
      const { call } = await startServer(t);
      const models = { a: new Map(), b: new Map() };
      const anyMember = () => {
        const n = random.int(2 * size);
        return 'x'.repeat([0, 70, 600][n % 3]) + n.toString(2);
      };
      const add = (key: string) => {
        const pairs = Array.from({ length: size }, () => [random.int(2), anyMember()]);
        for (const [score, member] of pairs) models[key].set(member, score);
        return ['ZADD', key, ...pairs.flat()];
      };
      const storeRange = (key: string) => {
        const [source, from, flags] = [
          oneOf(random, ['a', 'b']),
          random.int(2),
          oneOf(random, [[], ['REV']]),
        ];
        const all = inOrder(models[source]);
        models[key] = new Map((flags.length > 0 ? all.reverse() : all).slice(from));
        return ['ZRANGESTORE', key, source, from, -1, ...flags];
      };
      const combine = (name: string, keeps) => (key: string) => {
        const { a, b } = models;
        const members = [...a.keys(), ...b.keys()].filter((one) => keeps(a.has(one), b.has(one)));
        models[key] = new Map(members.map((one) => [one, (a.get(one) ?? 0) + (b.get(one) ?? 0)]));
        return [name, key, 2, 'a', 'b'];
      };
      const operations = [
        storeRange,
        storeRange,
        combine('ZUNIONSTORE', () => true),
        combine('ZINTERSTORE', (inA, inB) => inA && inB),
        combine('ZDIFFSTORE', (inA, inB) => inA && !inB),
      ];
      for (let step = 0; step < steps; step++) {
        await call(
          ...(step % 2 === 0 ? add : oneOf(random, operations))(oneOf(random, ['a', 'b'])),
        );
        for (const [key, model] of Object.entries(models)) {
          const members = inOrder(model).map(([member]) => member);
          const member = anyMember();
          deepStrictEqual(await call('ZRANGE', key, 0, -1), members);
          deepStrictEqual((await call('ZRANK', key, member)) ?? -1, members.indexOf(member));
          deepStrictEqual(
            Number((await call('ZSCORE', key, member)) ?? -1),
            model.get(member) ?? -1,
          );
        }
      }
      t.equal(await call('ZCARD', 'a'), models.a.size);
    },
  );
}
