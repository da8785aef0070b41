import t, { type Test } from 'tap';
import { LargeSortedSet } from '../../datatypes/sorted-set/large.js';
import { Type } from '../../datatypes/store/entry.js';
import { Random } from '../../runtime/random.js';
import { dumpPayload } from '../helpers/dump-payload.js';
import { beginSnapshot, MemorySink } from '../helpers/rdb.js';
import { refusalOf, type StartedServer, startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

type Pair = [member: string, score: number];

/** The model: a Map, sorted whenever it is read. */
class Model {
  readonly scores = new Map<string, number>();

  get pairs(): Pair[] {
    return [...this.scores].sort(([a, x], [b, y]) =>
      x === y ? Buffer.compare(Buffer.from(a), Buffer.from(b)) : x - y,
    );
  }

  get flat(): string[] {
    return flat(this.pairs);
  }
}

const flat = (pairs: Pair[]) => pairs.flatMap(([member, score]) => [member, String(score)]);

/** Makes the same random change to the server and the model. */
async function change({ call }: StartedServer, model: Model, random: Random): Promise<void> {
  const member = `m${random.int(300)}`;
  const score = random.int(200) / 4;
  const { scores } = model;
  switch (random.int(12)) {
    case 0:
      if ((await call('ZREM', 'z', member)) === 1) scores.delete(member);
      return;
    case 1:
      await call('ZINCRBY', 'z', score, member);
      scores.set(member, (scores.get(member) ?? 0) + score);
      return;
    case 2:
      await call('ZADD', 'z', 'NX', score, member);
      if (!scores.has(member)) scores.set(member, score);
      return;
    case 3:
      await call('ZADD', 'z', 'GT', score, member);
      scores.set(member, Math.max(scores.get(member) ?? score, score));
      return;
    case 4: {
      const from = random.int(20);
      await call('ZREMRANGEBYRANK', 'z', from, from + 1);
      for (const [removed] of model.pairs.slice(from, from + 2)) scores.delete(removed);
      return;
    }
    case 5: {
      await call('ZREMRANGEBYSCORE', 'z', `(${score}`, score + 1);
      for (const [removed, own] of model.pairs) {
        if (own > score && own <= score + 1) scores.delete(removed);
      }
      return;
    }
    default:
      await call('ZADD', 'z', score, member);
      scores.set(member, score);
  }
}

async function compare(t: Test, { call }: StartedServer, model: Model, random: Random) {
  const { pairs } = model;
  const members = pairs.map(([member]) => member);
  t.strictSame(await call('ZRANGE', 'z', 0, -1, 'WITHSCORES'), model.flat);
  t.strictSame(await call('ZREVRANGE', 'z', 2, 9), [...members].reverse().slice(2, 10));
  t.equal(await call('ZCARD', 'z'), members.length);
  const [low, high] = [random.int(25), 25 + random.int(25)];
  const within = pairs.filter(([, score]) => score >= low && score < high);
  t.strictSame(await call('ZRANGEBYSCORE', 'z', low, `(${high}`, 'WITHSCORES'), flat(within));
  t.strictSame(
    await call('ZRANGE', 'z', `(${high}`, low, 'BYSCORE', 'REV', 'LIMIT', 1, 5),
    within
      .map(([member]) => member)
      .reverse()
      .slice(1, 6),
  );
  t.equal(await call('ZCOUNT', 'z', low, `(${high}`), within.length);
  const at = random.int(members.length);
  t.equal(await call('ZRANK', 'z', members[at] as string), at);
  t.equal(await call('ZREVRANK', 'z', members[at] as string), members.length - 1 - at);
}

slowTest('sorted sets of both encodings agree with a sorted list of pairs', async (t) => {
  for (const [entries, encoding] of [
    [1000, 'listpack'],
    [0, 'btree'],
  ] as const) {
    const started = await startServer(t);
    const random = new Random(entries + 3);
    await started.call('CONFIG', 'SET', 'zset-max-listpack-entries', entries);
    const model = new Model();
    for (let step = 0; step < 2000; step++) {
      await change(started, model, random);
      if (step % 50 === 49) await compare(t, started, model, random);
    }
    t.equal(await started.call('OBJECT', 'ENCODING', 'z'), encoding);
    const { keyspace } = started.server.engine.context;
    for (const database of keyspace.databases) {
      database.keys.forEach((ref) => {
        if (keyspace.entries.type(ref) !== Type.zset || encoding === 'listpack') return;
        keyspace.collection(ref, LargeSortedSet).check();
      });
    }
  }
});

t.test(
  'a sorted set becomes a B+ tree by count or length, and only STORE makes it a listpack again',
  async (t) => {
    const { call } = await startServer(t);
    await call('CONFIG', 'SET', 'zset-max-listpack-entries', 3, 'zset-max-listpack-value', 5);
    await call('ZADD', 'z', 1, 'a', 2, 'b', 3, 'c');
    t.equal(await call('OBJECT', 'ENCODING', 'z'), 'listpack');
    await call('ZADD', 'z', 4, 'd');
    t.equal(await call('OBJECT', 'ENCODING', 'z'), 'btree');
    await call('ZREM', 'z', 'a', 'b');
    t.equal(await call('OBJECT', 'ENCODING', 'z'), 'btree');
    await call('ZUNIONSTORE', 'z', 1, 'z');
    t.equal(await call('OBJECT', 'ENCODING', 'z'), 'listpack');
    await call('ZADD', 'z', 9, 'longer');
    t.equal(await call('OBJECT', 'ENCODING', 'z'), 'btree');
    await call('ZADD', 'many', 1, 'a', 1, 'a', 1, 'a', 1, 'a');
    t.equal(await call('OBJECT', 'ENCODING', 'many'), 'btree');
  },
);

t.test('an empty sorted set is deleted, and a copy is independent', async (t) => {
  const { call } = await startServer(t);
  for (const entries of [128, 0]) {
    await call('CONFIG', 'SET', 'zset-max-listpack-entries', entries);
    await call('ZADD', 'z', 1, 'a', 2, 'b');
    await call('COPY', 'z', 'copy');
    await call('ZADD', 'copy', 7, 'a');
    t.strictSame(await call('ZPOPMIN', 'z', 5), ['a', '1', 'b', '2']);
    t.equal(await call('EXISTS', 'z'), 0);
    t.strictSame(await call('ZPOPMAX', 'copy', 5), ['a', '7', 'b', '2']);
    await call('ZADD', 'z', 1, 'a');
    t.equal(await call('ZDIFFSTORE', 'z', 2, 'z', 'z'), 0);
    t.equal(await call('EXISTS', 'z'), 0);
  }
});

t.test('ZSCAN of a large sorted set returns every member that stays', async (t) => {
  const { call } = await startServer(t);
  const members = Array.from({ length: 500 }, (_, i) => `m${i}`);
  await call('ZADD', 'z', ...members.flatMap((member, i) => [i, member]));
  const found = new Set<string>();
  let cursor = '0';
  do {
    const [next, rows] = (await call('ZSCAN', 'z', cursor, 'COUNT', 20)) as [string, string[]];
    for (let i = 0; i < rows.length; i += 2) found.add(rows[i] as string);
    await call('ZADD', 'z', 1, `new${found.size}`);
    cursor = next;
  } while (cursor !== '0');
  for (const member of members) if (!found.has(member)) t.fail(`${member} was not returned`);
  t.ok(found.size >= 500);
});

t.test(
  'ZRANDMEMBER returns each member sooner or later, and with a count each only once',
  async (t) => {
    const { call } = await startServer(t);
    const members = Array.from({ length: 20 }, (_, i) => `m${i}`);
    await call('ZADD', 'z', ...members.flatMap((member, i) => [i, member]));
    const met = new Set<string>();
    for (let i = 0; i < 300; i++) met.add((await call('ZRANDMEMBER', 'z')) as string);
    t.equal(met.size, 20);
    for (const count of [1, 7, 19, 20, 25]) {
      const some = (await call('ZRANDMEMBER', 'z', count)) as string[];
      t.equal(new Set(some).size, Math.min(count, 20));
      t.equal(some.length, Math.min(count, 20));
    }
    t.equal(((await call('ZRANDMEMBER', 'z', -50)) as string[]).length, 50);
  },
);

t.test('the sum of opposite infinities is 0 in a union and refused by ZINCRBY', async (t) => {
  const { call } = await startServer(t);
  await call('ZADD', 'a', 'inf', 'm');
  await call('ZADD', 'b', '-inf', 'm');
  t.strictSame(await call('ZUNION', 2, 'a', 'b', 'WITHSCORES'), ['m', '0']);
  t.strictSame(await call('ZUNION', 1, 'a', 'WEIGHTS', 0, 'WITHSCORES'), ['m', '0']);
  t.equal(
    await refusalOf(call('ZINCRBY', 'a', '-inf', 'm')),
    'ERR resulting score is not a number (NaN)',
  );
  t.equal(await call('ZSCORE', 'a', 'm'), 'inf');
});

t.test('MEMORY USAGE of a sorted set grows and shrinks with it', async (t) => {
  const { call } = await startServer(t);
  const sizes: number[] = [];
  for (const count of [1, 100, 200, 5000]) {
    const pairs = Array.from({ length: count }, (_, i) => [i, `m${i}`]).flat();
    await call('ZADD', 'z', ...pairs);
    sizes.push((await call('MEMORY', 'USAGE', 'z')) as number);
  }
  t.strictSame(
    sizes,
    [...sizes].sort((one, other) => one - other),
  );
  await call('ZREMRANGEBYRANK', 'z', 10, -1);
  t.ok(((await call('MEMORY', 'USAGE', 'z')) as number) < (sizes[2] as number) / 2);
});

t.test('a large sorted set of few long members needs little memory', async (t) => {
  const { call } = await startServer(t);
  const usage = async () => Number(await call('MEMORY', 'USAGE', 'k'));
  await call('ZADD', 'k', 1, 'm'.repeat(100));
  t.equal(await call('OBJECT', 'ENCODING', 'k'), 'btree');
  const first = await usage();
  t.ok(first < 350, `${first} bytes for one member`);
  for (let i = 0; i < 99; i++) await call('ZADD', 'k', i, `m${i}`.padEnd(100, '-'));
  const all = await usage();
  t.ok(all < 17_500, `${all} bytes for 100 members`);
  await call('ZREMRANGEBYRANK', 'k', 1, -1);
  t.equal(await usage(), first, 'the rest is given back');
});

t.test('ZUNION is right when an expired key is saved and deleted meanwhile', async (t) => {
  const { call, clock, server } = await startServer(t, {
    config: { 'enable-debug-command': 'yes' },
  });
  await call('CONFIG', 'SET', 'zset-max-listpack-entries', 0);
  await call('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
  await call('ZADD', 'kept', 1, 'a', 2, 'b');
  await call('ZADD', 'expired', 3, 'c', 4, 'd');
  await call('PEXPIRE', 'expired', 10);
  const snapshot = beginSnapshot(server.engine, new MemorySink());
  await clock.advance(20);
  t.strictSame(await call('ZUNION', 2, 'kept', 'expired'), ['a', 'b']);
  snapshot.finish();
});

t.test('ZRANDMEMBER gives each member the same chance', async (t) => {
  for (const entries of [128, 0]) {
    const { call } = await startServer(t, { config: { 'zset-max-listpack-entries': entries } });
    const counts = { a: 0, b: 0, c: 0, d: 0 };
    for (const member of Object.keys(counts)) await call('ZADD', 'z', 0, member);
    for (let i = 0; i < 1000; i++)
      for (const member of await call('ZRANDMEMBER', 'z', 2)) counts[member]++;
    // The standard deviation is 16.
    t.strictSame(
      Object.values(counts).filter((count) => Math.abs(count - 500) > 80),
      [],
    );
  }
});

t.test('ZSCAN of a small set returns the digits that an older server has stored', async (t) => {
  const { call } = await startServer(t);
  const listpack = '\x1f\0\0\0\x02\0\x81a\x02\x930.10000000000000001\x14\xff';
  await call('RESTORE', 'k', 0, dumpPayload(17, Buffer.from(`\x1f${listpack}`, 'latin1')));
  t.strictSame(await call('ZSCAN', 'k', 0), ['0', ['a', '0.10000000000000001']]);
});

t.test('scores with few decimals are printed with their shortest digits', async (t) => {
  const { call } = await startServer(t, { config: { 'zset-max-listpack-entries': '0' } });
  const scores = [
    ...['-4294967295.5', '-0.25', '0.000001', '0.1', '0.30000000000000004', '1.0000001'],
    ...['19.99', '1234.5678', '12345.6789', '1700000000.123456', '4294967296.5'],
  ];
  await call('ZADD', 'z', ...scores.flatMap((score) => [score, score]));
  t.strictSame(
    await call('ZRANGE', 'z', 0, -1, 'WITHSCORES'),
    scores.flatMap((score) => [score, score]),
  );
});

t.test('a range by member may begin and end at any rank of a small set', async (t) => {
  const { call } = await startServer(t);
  const name = (rank: number) => `m${100 + rank}`;
  await call('ZADD', 'z', ...Array.from({ length: 100 }, (_, rank) => [0, name(rank)]).flat());
  const wrong = [];
  for (let first = 0; first <= 100; first++) {
    for (const end of [0, first, first + 1, first + 17, first + 40]) {
      const count = await call('ZLEXCOUNT', 'z', `[${name(first)}`, `(${name(end)}`);
      if (count !== Math.max(0, Math.min(end, 100) - first)) wrong.push([first, end, count]);
    }
  }
  t.strictSame(wrong, []);
});
