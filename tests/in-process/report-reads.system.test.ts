/** The facts of a report, against a model of the keys. */
import t from 'tap';
import { startServer } from '../helpers/library.js';
import { reportOf } from '../helpers/reports.js';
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
    const [read] = reportOf(t, server).reads;
    const last = read.earlier.findLast(({ kind }) => kind === 'written')?.deed;
    const seen = {
      ...{ db: read.db, name: read.name, within: read.deed.within, ttlMs: read.ttlMs },
      ...{ exists: read.type !== 'none', otherDbs: read.otherDbs, isUnwritten: read.isUnwritten },
      last: last && { words: last.words, within: last.within },
      end: read.type === 'none' ? read.earlier.at(-1)?.kind : undefined,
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
    const [{ earlier, type }] = reportOf(t, server).reads;
    return [type, ...earlier.map(({ deed, kind }) => `${kind} ${deed?.words[0] ?? '-'}`)].join(
      ', ',
    );
  };
  t.equal(await stepsAfter(() => server.load({ k: 'c' })), 'string, written -');
  t.equal(await stepsAfter(() => server.reset()), 'none, written SET, emptied -');
  t.match(await stepsAfter(() => server.reset(), 'seeded'), /^string, (emptied|written) -$/);
  t.equal(await stepsAfter(() => call('SWAPDB', 0, 1)), 'none, written SET, swapped SWAPDB');
  t.equal(await stepsAfter(() => server.restart()), 'string, written SET, restarted -');
  const evict = () => call('CONFIG', 'SET', 'maxmemory-policy', 'allkeys-lru', 'maxmemory', 1);
  t.equal(await stepsAfter(evict), 'none, written SET, evicted -');
});
