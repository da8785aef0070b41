/** The facts of a report, against a model of the keys. */
import t from 'tap';
import { startServer } from '../helpers/library.js';
import { linesOf, reportOf } from '../helpers/reports.js';
import { oneOf, seeded } from '../helpers/seeded.js';

t.test('each read has the state of its key, its last write, and its end', async (t) => {
  const random = seeded(t);
  const pick = (...items) => oneOf(random, items);
  const { clock, server } = await startServer(t, { recordCommands: true });
  const client = server.client();
  const model = [new Map(), new Map()];
  const live = (db, key) => {
    const one = model[db].get(key);
    if (one && !one.end && one.expiresAt < clock.now()) one.end = 'expired';
    return one?.end ? undefined : one;
  };
  const send = async (...words) => {
    const within = pick('', 'script', 'transaction');
    if (within === 'transaction') await client.call('MULTI');
    await client.call(
      ...(within === 'script' ? ['EVAL', 'redis.call(unpack(ARGV))', 0] : []),
      ...words,
    );
    if (within === 'transaction') await client.call('EXEC');
    return { words: words.map(String), within };
  };
  for (let step = 0; step < 300; step++) {
    const [db, key] = [pick(0, 1), pick('a', 'b')];
    await client.call('SELECT', db);
    const old = live(db, key);
    const write = async (expiresAt, ...words) =>
      model[db].set(key, { expiresAt, last: await send(...words) });
    const end = (one, kind) => one && Object.assign(one, { end: kind });
    await pick(
      () => write(Infinity, 'SET', key, step),
      () => write(clock.now() + 25, 'SET', key, step, 'PX', 25),
      () => write(old?.expiresAt ?? Infinity, 'INCR', key),
      () => send('DEL', key).then(() => end(old, 'deleted')),
      () =>
        send('PEXPIRE', key, 15).then(
          () => old && Object.assign(old, { expiresAt: clock.now() + 15 }),
        ),
      () => send('FLUSHDB').then(() => ['a', 'b'].map((one) => end(live(db, one), 'emptied'))),
      () => clock.advance(10),
      () => clock.advance(20),
    )();
    const other = pick('a', 'b');
    const { within } = await send('GET', other);
    const [now, known] = [live(db, other), model[db].get(other)];
    const [read] = reportOf(t, server).histories;
    const changes = read.steps.filter(({ kind }) => kind !== 'read');
    const last = changes.findLast(({ deed }) => /^(SET|INCR)$/.test(deed?.words[0]))?.deed;
    const { otherDbs = [], ttlMs, type } = read.found;
    const seen = {
      ...{ db: read.db, name: read.name, within: read.steps.at(-1).deed.within, ttlMs },
      ...{ exists: type !== 'none', otherDbs, isUnwritten: changes.length === 0 },
      last: last && { words: last.words, within: last.within },
      end: type === 'none' ? changes.at(-1)?.kind.replace('written', 'deleted') : undefined,
    };
    const expected = {
      ...{
        db,
        name: other,
        within,
        ttlMs: now?.expiresAt < Infinity ? now.expiresAt - clock.now() : -1,
      },
      ...{
        exists: Boolean(now),
        otherDbs: !now && live(1 - db, other) ? [1 - db] : [],
        isUnwritten: !known,
      },
      last: known?.last,
      end: known?.end,
    };
    if (!t.strictSame(seen, expected, `step ${step}`)) return;
  }
});

t.test('what no command of a client has done is named as such', async (t) => {
  const data = { seeded: 'a' };
  const { call, server } = await startServer(t, { data, recordCommands: true });
  const stepsAfter = async (work, key = 'k') => {
    await call('SET', key, 'b');
    await work();
    await call('GET', key);
    const lines = linesOf(reportOf(t, server).histories[0]);
    return lines.slice(lines.findLastIndex((line) => line.includes(`SET ${key} b`)) + 1).join('; ');
  };
  t.match(
    await stepsAfter(() => server.load({ k: 'c' })),
    /^(the seed: written; )+test: GET k: c$/,
  );
  t.equal(await stepsAfter(() => server.reset()), 'a reset: emptied; test: GET k: none');
  t.match(
    await stepsAfter(() => server.reset(), 'seeded'),
    /^a reset: emptied; the seed: \w+; test: GET seeded: a$/,
  );
  t.equal(
    await stepsAfter(() => call('SWAPDB', 0, 1)),
    'test: SWAPDB 0 1; test: GET k: none but in 1',
  );
  t.equal(await stepsAfter(() => server.restart()), 'the server: restarted; test: GET k: b');
  const evict = () => call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', 1);
  t.equal(await stepsAfter(evict), 'the server: evicted; test: GET k: none');
});

t.test('a long history keeps its start and its end, and counts the rest', async (t) => {
  const { call, server } = await startServer(t, { recordCommands: true });
  for (let i = 0; i < 1000; i++) await call('INCR', 'n');
  const lines = linesOf(reportOf(t, server).histories[0]);
  t.strictSame(
    [lines.length, lines[0], lines[20], lines.at(-1)],
    [40, 'test: INCR n: none > 1', '(960) test: INCR n: 980 > 981', 'test: INCR n: 999 > 1000'],
  );
});

t.test('a missing key is compared with those of the seed', async (t) => {
  const data = Object.fromEntries(Array.from({ length: 3000 }, (_, i) => [`product:${i}`, 'a']));
  const { call, server } = await startServer(t, { data, recordCommands: true });
  server.reset();
  await call('GET', 'products:17');
  t.equal(reportOf(t, server).histories[0].similar[0], 'product:17');
});
