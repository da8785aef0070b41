/** The order of a report's timeline, and how it folds polls. */
import { Queue, Worker } from 'bullmq';
import t from 'tap';
import { startCluster, startServer } from '../helpers/library.js';
import { reportOf } from '../helpers/reports.js';
import { until } from '../helpers/until.js';

function linesOf(t, subject) {
  const { droppedEvents, events } = reportOf(t, subject);
  t.equal(droppedEvents + events.filter(({ gap }) => gap).length, 0, 'there is no gap');
  return events.map(({ atMs, isWaiting, keys, repeats, reply = '', text, words }) =>
    [
      atMs,
      ...(words ?? [...keys, text]),
      isWaiting ? 'waits' : reply.replaceAll('\r\n', ' ').trim(),
      repeats ? `×${repeats.count} until ${repeats.untilMs}` : '',
    ]
      .filter((part) => part !== '')
      .join(' '),
  );
}

const recording = (t, options = {}) => startServer(t, { recordCommands: true, ...options });

t.test('each move of the clock has its row, once in a cluster', async (t) => {
  const { clock, server } = await recording(t);
  for (const ms of [1000, 2000, 0, 5_400_500]) await clock.advance(ms);
  await clock.set(clock.now() - 250);
  t.strictSame(linesOf(t, server), [
    '0 clock advances by 1 s',
    '1000 clock advances by 2 s',
    '3000 clock advances by 1 h 30 min 0.5 s',
    '5403500 clock goes back by 250 ms',
  ]);
  const cluster = await startCluster(t, { shards: 3, replicas: 0, recordCommands: true });
  await cluster.reset();
  await cluster.clock.advance(10);
  t.strictSame(linesOf(t, cluster), ['0 clock advances by 10 ms']);
});

t.test('the reply to a request that has waited follows its cause', async (t) => {
  const { call, clock, server } = await recording(t);
  const client = server.client();
  const timedOut = client.call('BLPOP', 'jobs', 1);
  await clock.advance(1500);
  await timedOut;
  await call('CLIENT', 'PAUSE', 5000, 'WRITE');
  const paused = client.call('SET', 'k', 'v');
  await until(() => server.commands.matching({ command: 'set' }).length > 0);
  await call('CLIENT', 'UNPAUSE');
  await paused;
  t.strictSame(linesOf(t, server), [
    '0 BLPOP jobs 1 waits',
    '0 clock advances by 1.5 s',
    '1000 BLPOP jobs 1 *-1',
    '1500 CLIENT PAUSE 5000 WRITE +OK',
    '1500 SET k v waits',
    '1500 CLIENT UNPAUSE +OK',
    '1500 SET k v +OK',
  ]);
});

t.test('interleaved polls are folded for each connection, until something happens', async (t) => {
  const { call, server } = await recording(t);
  const [a, b] = [server.client(), server.client()];
  await call('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
  await call('XGROUP', 'CREATECONSUMER', 's', 'g', 'c');
  const poll = async (times) => {
    for (let i = 0; i < times; i++) {
      await Promise.all([a.call('RPOP', 'jobs'), b.call('RPOP', 'jobs')]);
      await a.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>');
      await b.call('ZRANGEBYSCORE', 'due', 0, 1_700_000_000_000 + i);
    }
  };
  const rows = (times) =>
    [
      'RPOP jobs $-1',
      'RPOP jobs $-1',
      'XREADGROUP GROUP g c STREAMS s > *-1',
      'ZRANGEBYSCORE due 0 1700000000000 *0',
    ].map((row) => `0 ${row} ×${times} until 0`);
  await poll(2600);
  await call('SET', 'k', 'v');
  await poll(2);
  t.strictSame(linesOf(t, server).slice(2), [...rows(2600), '0 SET k v +OK', ...rows(2)]);
});

t.test('writes and different requests are not folded', async (t) => {
  const { call, server } = await recording(t);
  const script = "redis.call('SET', KEYS[1], ARGV[1])";
  for (let i = 0; i < 10; i++) await call('HSET', 'h', 'f', i % 2);
  for (let i = 0; i < 10; i++) await call('EVAL', script, 1, 'k', i % 2);
  for (let i = 0; i < 10; i++) await call('HGET', 'h', 1_700_000_000_000 + i);
  for (let i = 0; i < 3; i++) await call('GET', 'k');
  t.equal(linesOf(t, server).length, 33);
});

t.test('a cycle of scripts, expiries and steps of the clock is folded', async (t) => {
  const { call, clock, server } = await recording(t, { data: { state: 'pending' } });
  const check = "redis.call('SET', KEYS[1], ARGV[1], 'PX', 500) return {}";
  for (let i = 0; i < 100; i++) {
    await call('EVAL', check, 1, 'checked', clock.now());
    await call('EVAL', "return redis.call('RPOP', KEYS[1])", 1, 'jobs', `token:${i}`);
    await call('GET', 'state');
    await clock.advance(1000);
  }
  const lines = linesOf(t, server).map((line) => line.replace(/EVAL .* 1 (\w+) \S+/, '$1'));
  t.equal(lines.length, 20);
  t.strictSame(lines.slice(-5), [
    '3000 checked *0 ×97 until 99000',
    '3000 jobs $-1 ×97 until 99000',
    '3000 GET state $7 pending ×97 until 99000',
    '3000 clock advances by 1 s ×97 until 99000',
    '3501 checked expired ×97 until 99501',
  ]);
});

t.test('idle BullMQ workers do not push a failed job out', async (t) => {
  const { clock, server } = await recording(t, { listen: true });
  const connection = { host: '127.0.0.1', port: server.port };
  const queue = new Queue('mail', { connection });
  const fail = () => Promise.reject(new Error('mailbox is full'));
  const workers = [1, 2].map(() => new Worker('mail', fail, { connection }));
  await queue.add('send', {});
  await until(async () => (await queue.getFailedCount()) === 1);
  const polls = () => server.commands.matching({ command: 'bzpopmin' }).length;
  await until(async () => {
    await clock.advance(60_000);
    return polls() > 200;
  });
  const { events } = reportOf(t, server);
  await Promise.all([queue, ...workers].map((one) => one.close()));
  const idle = events.slice(events.findIndex((one) => /mailbox is full/.test(JSON.stringify(one))));
  t.match(JSON.stringify(idle[0]), 'mailbox is full');
  t.ok(idle.filter(({ words }) => words?.[0] === 'bzpopmin').length < 100);
});
