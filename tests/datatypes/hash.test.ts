import t from 'tap';
import { dumpPayload } from '../helpers/dump-payload.js';
import { propagatedBy } from '../helpers/modules.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { refusalOf, startServer } from '../helpers/server.js';
import { slowTest } from '../helpers/slow.js';

t.test('HSET counts only new fields', async (t) => {
  const { call } = await startServer(t);
  t.equal(await call('HSET', 'user', 'name', 'Ada', 'born', '1815'), 2);
  t.equal(await call('HSET', 'user', 'name', 'Augusta'), 0);
  t.equal(
    await refusalOf(call('HSET', 'user', 'name')),
    "ERR wrong number of arguments for 'hset' command",
  );
});

t.test('a hash becomes a hashtable by count and by length, but not by expiry', async (t) => {
  const { call } = await startServer(t);
  await call('HSET', 'small', 'a', 'x'.repeat(64));
  t.equal(await call('OBJECT', 'ENCODING', 'small'), 'listpack');
  await call('HSET', 'small', 'a', 'x'.repeat(65));
  t.equal(await call('OBJECT', 'ENCODING', 'small'), 'hashtable');
  for (let i = 0; i < 512; i++) await call('HSET', 'many', i, i);
  t.equal(await call('OBJECT', 'ENCODING', 'many'), 'listpack');
  await call('HSET', 'many', 'one more', '');
  t.equal(await call('OBJECT', 'ENCODING', 'many'), 'hashtable');
  await call('HSET', 'timed', 'a', '1');
  await call('HEXPIRE', 'timed', '10', 'FIELDS', '1', 'a');
  t.equal(await call('OBJECT', 'ENCODING', 'timed'), 'listpack');
});

t.test('a few long fields take less memory than a hash table, until there are many', async (t) => {
  const { call } = await startServer(t, { config: { 'enable-debug-command': 'yes' } });
  const token = 'x'.repeat(100);
  await call('HSET', 'session', 'name', 'Ada', 'token', token);
  t.equal(await call('OBJECT', 'ENCODING', 'session'), 'hashtable');
  t.ok(Number(await call('MEMORY', 'USAGE', 'session')) < 200);
  t.match(await call('DEBUG', 'HTSTATS-KEY', 'session'), 'number of entries: 2');
  for (let i = 0; i < 40; i++) {
    await call('HSET', 'session', `field ${i}`, token);
    t.equal(await call('HLEN', 'session'), 3 + i);
    t.equal(await call('HGET', 'session', 'name'), 'Ada');
  }
  await call('HSET', 'large', 'name', 'Ada', 'page', 'y'.repeat(5000));
  t.strictSame(await call('HMGET', 'large', 'name', 'page'), ['Ada', 'y'.repeat(5000)]);
});

t.test('HSET sets fields in any order, some of them twice', async (t) => {
  const { call } = await startServer(t);
  t.equal(await call('HSET', 'h', 'a', 1, 'b', 2, 'c', 3), 3);
  t.equal(
    await call('HSET', 'h', 'a', 'first', 'b', '20', 'b', '21', 'c', '', 'a', '10', 'd', 4),
    1,
  );
  t.strictSame(await call('HGETALL', 'h'), ['a', '10', 'b', '21', 'c', '', 'd', '4']);
});

t.test('HSETEX with a time in the past changes a key only if it deletes fields', async (t) => {
  const { call, server } = await startServer(t);
  const writer = server.client();
  const set = (...fields: string[]) =>
    writer.call('HSETEX', 'h', 'PXAT', 1, 'FIELDS', fields.length / 2, ...fields);
  const runs = async (change: () => Promise<unknown>): Promise<boolean> => {
    await call('WATCH', 'h');
    await change();
    await call('MULTI');
    return (await call('EXEC')) !== null;
  };
  t.equal(await runs(() => set('a', '1')), true);
  await call('HSET', 'h', 'a', '1', 'b', '2');
  t.equal(await runs(() => set('c', '1', 'd', '1')), true);
  t.equal(await runs(() => set('c', '1', 'a', '1')), false);
  t.strictSame(await call('HGETALL', 'h'), ['b', '2']);
  t.equal(await runs(() => set('b', '1')), false);
  t.equal(await call('EXISTS', 'h'), 0);
});

t.test('HSETEX does not validate the time when NX or XX fails', async (t) => {
  const { call } = await startServer(t);
  const set = (...options: string[]) => call('HSETEX', 'h', ...options, 'FIELDS', '1', 'a', '1');
  const notANumber = 'ERR value is not an integer or out of range';
  t.equal(await set('XX', 'PX', 'soon'), 0);
  t.equal(await refusalOf(set('NX', 'PX', 'soon')), notANumber);
  await call('HSET', 'h', 'a', '1');
  t.equal(await set('NX', 'PX', '-5'), 0);
  t.equal(await refusalOf(set('XX', 'PX', 'soon')), notANumber);
  t.equal(await refusalOf(set('FNX', 'PX', 'soon')), notANumber);
});

t.test('a field keeps its value through its last millisecond, then is hidden', async (t) => {
  const { call, clock } = await startServer(t);
  await call('HSET', 'h', 'a', '1', 'b', '2');
  t.strictSame(await call('HPEXPIRE', 'h', '100', 'FIELDS', '2', 'a', 'none'), [1, -2]);
  await clock.advance(100);
  t.equal(await call('HGET', 'h', 'a'), '1');
  await clock.advance(1);
  t.equal(await call('HGET', 'h', 'a'), null);
  t.strictSame(await call('HKEYS', 'h'), ['b']);
});

t.test('active expiry deletes fields, and the key with the last one', async (t) => {
  const { call, clock, server } = await startServer(t);
  const { stats, databases } = server.engine.context.keyspace;
  for (let i = 0; i < 500; i++) await call('HSETEX', 'h', 'PX', 1000 + i, 'FIELDS', 1, i, 'v');
  t.equal(databases[0]?.keysWithVolatileFields.size, 1);
  await clock.advance(1300);
  t.equal(await call('HLEN', 'h'), 500 - stats.expiredFields);
  t.ok(stats.expiredFields >= 200 && stats.expiredFields <= 301, `${stats.expiredFields}`);
  await clock.advance(1000);
  t.equal(await call('EXISTS', 'h'), 0);
  t.equal(stats.expiredFields, 500);
  t.equal(databases[0]?.keysWithVolatileFields.size, 0);
});

t.test('COPY, RENAME and MOVE keep the expire times of fields, also past ones', async (t) => {
  const { call, clock } = await startServer(t);
  await call('HSETEX', 'h', 'PX', '500000', 'FIELDS', '1', 'a', '1');
  await call('HSETEX', 'h', 'PX', '1', 'FIELDS', '1', 'b', '2');
  await clock.advance(2);
  await call('COPY', 'h', 'copy');
  t.strictSame([await call('HLEN', 'copy'), await call('HKEYS', 'copy')], [2, ['a']]);
  await call('RENAME', 'copy', 'other');
  await call('MOVE', 'other', '1');
  await call('SELECT', '1');
  t.strictSame(await call('HPTTL', 'other', 'FIELDS', '1', 'a'), [499_998]);
  const info = String(await call('INFO', 'keyspace'));
  t.match(info, /db0:keys=1,expires=0,avg_ttl=0,keys_with_volatile_items=1/);
  t.match(info, /db1:keys=1,expires=0,avg_ttl=0,keys_with_volatile_items=1/);
  await call('SET', 'other', 'no hash');
  t.match(String(await call('INFO', 'keyspace')), /db1:.*keys_with_volatile_items=0/);
});

slowTest('RESTORE refuses or repairs corrupt hashes', async (t) => {
  const { call } = await startServer(t);
  const random = seeded(t);
  const odd = [
    '\x10\x07\x07\x00\x00\x00\x00\x00\xff',
    '\x04\x00',
    '\x04\x02\x01a\x01b\x01a\x01c',
    '\x09\x02\x00\xff',
    '\x16\x01\x01a\x01b\xfe\xff\xff\xff\xff\xff\xff\xff',
    '\x0d\x0b\x0b\x00\x00\x00\x0a\x00\x00\x00\x00\x00\xff',
  ];
  for (const rdb of odd) {
    const bytes = Buffer.from(rdb, 'latin1');
    const payload = dumpPayload(bytes[0] ?? 0, bytes.subarray(1));
    t.equal(await refusalOf(call('RESTORE', 'k', '0', payload)), 'ERR Bad data format');
  }
  const zipmap = Buffer.from('\x09\x0c\x01\x01a\x02\x00xy\x00\x00\x00\x00\xff', 'latin1');
  for (let i = 0; i < 3000; i++) {
    const bytes = Buffer.from(zipmap);
    for (let n = 0; n < 3; n++) bytes[2 + random.int(bytes.length - 2)] = random.int(256);
    const type = oneOf(random, [4, 9, 13, 16, 22]);
    const reply = call('RESTORE', 'k', '0', dumpPayload(type, bytes.subarray(1)), 'REPLACE');
    await reply.then(
      () => call('HGETALL', 'k'),
      (error: Error) => t.equal(error.message, 'ERR Bad data format'),
    );
  }
});

t.test('RESTORE refuses a zipmap with a short length in the long form', async (t) => {
  const { call } = await startServer(t);
  const zipmap = Buffer.from('\x09\x01\xfe\x01\x00\x00\x00a\x02\x00xy\xff', 'latin1');
  const reply = call('RESTORE', 'zipmap', '0', dumpPayload(9, zipmap.fill(12, 0, 1)));
  t.equal(await refusalOf(reply), 'ERR Bad data format');
});

t.test('RESTORE reads zipmaps and ziplists', async (t) => {
  const { call } = await startServer(t);
  const zipmap = Buffer.from('\x09\x01\x01a\x02\x01xy\x00\xff', 'latin1');
  await call('RESTORE', 'zipmap', '0', dumpPayload(9, zipmap));
  t.strictSame(await call('HGETALL', 'zipmap'), ['a', 'xy']);
  const ziplist = Buffer.from(
    '\x12\x12\x00\x00\x00\x0d\x00\x00\x00\x02\x00\x00\x01a\x03\xc0\x39\x30\xff',
    'latin1',
  );
  await call('RESTORE', 'ziplist', '0', dumpPayload(13, ziplist));
  t.strictSame(await call('HGETALL', 'ziplist'), ['a', '12345']);
  t.equal(await call('OBJECT', 'ENCODING', 'ziplist'), 'listpack');
});

t.test('HRANDFIELD returns different fields, which may repeat with a negative count', async (t) => {
  const { call } = await startServer(t);
  for (const [key, count] of [
    ['small', 20],
    ['large', 2000],
  ] as const) {
    for (let i = 0; i < count; i++) await call('HSET', key, i, -i);
    const some = (await call('HRANDFIELD', key, '10')) as string[];
    t.equal(new Set(some).size, 10);
    const most = (await call('HRANDFIELD', key, count - 1)) as string[];
    t.equal(new Set(most).size, count - 1);
    t.equal(((await call('HRANDFIELD', key, '-50')) as string[]).length, 50);
    const pairs = (await call('HRANDFIELD', key, '5', 'WITHVALUES')) as string[];
    for (let i = 0; i < 10; i += 2) t.equal(Number(pairs[i]), -Number(pairs[i + 1]));
  }
});

slowTest('hashes agree with a Map over random changes', async (t) => {
  const { call, clock } = await startServer(t);
  const random = seeded(t);
  await call('CONFIG', 'SET', 'hash-max-listpack-entries', '20');
  const model = new Map<string, { value: string; endMs: number }>();
  const fields = Array.from({ length: 60 }, (_, i) => (i % 3 === 0 ? `${i}` : `field:${i}`));
  const values = ['', '7', 'v', 'x'.repeat(70), 'y'.repeat(2000), 'z'.repeat(20_000)];
  for (let i = 0; i < 6000; i++) {
    const field = oneOf(random, fields);
    const choice = random.int(20);
    if (choice < 8) {
      const value = oneOf(random, values);
      await call('HSET', 'h', field, value);
      model.set(field, { value, endMs: Number.POSITIVE_INFINITY });
    } else if (choice < 12) {
      const livesMs = 1 + random.int(400);
      await call('HPEXPIRE', 'h', livesMs, 'FIELDS', '1', field);
      const held = model.get(field);
      if (held) held.endMs = clock.now() + livesMs;
    } else if (choice < 14) {
      await call('HPERSIST', 'h', 'FIELDS', '1', field);
      const held = model.get(field);
      if (held) held.endMs = Number.POSITIVE_INFINITY;
    } else if (choice < 16) {
      t.equal(await call('HDEL', 'h', field), model.delete(field) ? 1 : 0);
    } else if (choice < 18) {
      await clock.advance(random.int(30));
      for (const [name, { endMs }] of model) if (endMs < clock.now()) model.delete(name);
    } else {
      t.equal(await call('HGET', 'h', field), model.get(field)?.value ?? null);
    }
    if (i % 400 === 0) {
      const all = (await call('HGETALL', 'h')) as string[];
      const pairs = new Map<string, string>();
      for (let p = 0; p < all.length; p += 2) pairs.set(all[p] ?? '', all[p + 1] ?? '');
      t.equal(pairs.size, model.size);
      for (const [name, { value }] of model) t.equal(pairs.get(name), value);
    }
    if (i % 1500 === 0) {
      await call('DEL', 'h');
      model.clear();
    }
  }
});

t.test(
  'HSETNX over an expired field reaches replicas as HSET, since they still have the field',
  async (t) => {
    const { call, clock, server } = await startServer(t, {
      config: { 'enable-debug-command': 'yes' },
    });
    await call('DEBUG', 'SET-ACTIVE-EXPIRE', 0);
    await call('HSET', 'h', 'stays', 'v');
    await call('HSETEX', 'h', 'PX', 10, 'FIELDS', 1, 'f', 'old');
    await clock.advance(11);
    const propagated = propagatedBy(server);
    t.equal(await call('HSETNX', 'h', 'f', 'new'), 1);
    t.strictSame(propagated(), ['HSET h f new']);
  },
);

t.test('a field that expires aborts a transaction that watches its hash', async (t) => {
  const { call, clock } = await startServer(t);
  await call('HSET', 'h', 'stays', 'v');
  await call('HSETEX', 'h', 'PX', 10, 'FIELDS', 1, 'f', 'v');
  await call('WATCH', 'h');
  await clock.advance(1000);
  await call('MULTI');
  t.equal(await call('EXEC'), null);
});

t.test('HSET of several fields stores the same bytes as one HSET for each', async (t) => {
  const random = seeded(t);
  const { call } = await startServer(t, { config: { 'hash-max-listpack-entries': '7' } });
  const values = ['', '1', '300', '70000', 'a', 'bc', 'x'.repeat(40), 'y'.repeat(64)];
  const stored = async (key) => [await call('OBJECT', 'ENCODING', key), await call('HGETALL', key)];
  const wrong = [];
  for (let step = 0; step < 1500 && wrong.length === 0; step++) {
    if (step % 15 === 0) await call('DEL', 'together', 'apart');
    const pairs = Array.from({ length: 1 + random.int(7) }, () => [
      `f${random.int(step % 15 < 12 ? 7 : 9)}`,
      oneOf(random, values),
    ]);
    const before = await call('HGETALL', 'together');
    await call('DEL', 'copy');
    if (random.int(2) === 0) await call('COPY', 'together', 'copy');
    const head = oneOf(random, [['HSET'], ['HSETEX', 'KEEPTTL', 'FIELDS', pairs.length]]);
    await call(head[0], 'together', ...head.slice(1), ...pairs.flat());
    for (const pair of pairs) await call('HSET', 'apart', ...pair);
    const [together, apart] = [await stored('together'), await stored('apart')];
    if (JSON.stringify(together) !== JSON.stringify(apart)) wrong.push({ pairs, together, apart });
    if (`${await call('DUMP', 'together')}` !== `${await call('DUMP', 'apart')}`) wrong.push(pairs);
    const copy = await call('HGETALL', 'copy');
    if (copy.length > 0 && `${copy}` !== `${before}`) wrong.push({ before, copy });
  }
  t.strictSame(wrong, []);
});

t.test('fields keep their values when most of a small hash gets a TTL', async (t) => {
  const { call, server } = await startServer(t);
  const fields = Array.from({ length: 65 }, (_, i) => [`${i}`.padEnd(2 + (i % 7), '.'), i]);
  const pairs = fields.map(([name, i]) => [name, '0123456789'.repeat(7).slice(0, i)]);
  const names = pairs.map(([name]) => name);
  await call('HSET', 'h', ...pairs.flat());
  await call('HPEXPIREAT', 'h', 2_145_916_800_123, 'FIELDS', 60, ...names.slice(5));
  t.strictSame(
    await call('HMGET', 'h', ...names),
    pairs.map(([, value]) => value),
  );
  t.strictSame(
    await call('HPEXPIRETIME', 'h', 'FIELDS', 65, ...names),
    names.map((_, i) => (i < 5 ? -1 : 2_145_916_800_123)),
  );
  await call('HPEXPIRE', 'h', 10, 'FIELDS', 2, names[0], names[64]);
  await server.clock.advance(11);
  t.equal((await call('HKEYS', 'h')).length, 63);
});
