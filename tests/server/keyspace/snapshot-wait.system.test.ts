/** Where memory is short, writers wait for a snapshot that lags. tests/server/program/container-memory.system.test.ts has a slow disk. */
import t, { type Test } from 'tap';
import {
  advanceUntil,
  fieldOf,
  follow,
  recordLog,
  startBeside,
  startPrimary,
} from '../../helpers/replicas.js';

const MIB = 2 ** 20;
const KEYS = 600;
const VALUE_BYTES = 40_000;

/** A full sync has stalled, and a client overwrites all keys. @param fittingBytes - Infinite without a container. */
async function startLagging(t: Test, fittingBytes = 0) {
  const primary = await startPrimary(t, { rdbcompression: 'no' });
  const replica = await startBeside(t, primary);
  const { clock, server } = primary;
  for (let i = 0; i < KEYS; i++) await server.call('SET', i, Buffer.alloc(VALUE_BYTES));
  const { context, snapshotWait } = server.engine;
  context.arena.pool.reserveBytes = 2 * MIB;
  snapshotWait.fittingBytes = fittingBytes;
  const letThrough = (afterBytes) => server.network.cut(server, replica.server, { afterBytes });
  letThrough(100_000);
  await follow(replica, primary);
  await advanceUntil(primary, /rdb_bgsave_in_progress:1/);
  const seen = { writes: 0, mostOverflow: 0 };
  const client = server.client();
  const writing = (async () => {
    for (; seen.writes < KEYS; seen.writes++) {
      await client.call('SET', seen.writes, 'new');
      const overflow = context.keyspace.snapshot?.overflowBytes ?? 0;
      seen.mostOverflow = Math.max(seen.mostOverflow, overflow);
    }
  })();
  await clock.advance(10);
  return { ...primary, letThrough, log: recordLog(primary), primary, replica, seen, writing };
}

t.test('only writers wait, and they continue as the replica reads', async (t) => {
  const { clock, letThrough, primary, replica, seen, server, writing } = await startLagging(t);
  t.ok(seen.writes < KEYS / 2);
  const answered: string[] = [];
  const requests = [
    'PING',
    'STRLEN 1',
    'PUBLISH a b',
    'EVAL_RO return 0',
    'DEL a',
    'EVAL return 0',
  ];
  for (const line of requests)
    void server
      .client()
      .call(...line.split(' '))
      .then(() => answered.push(line));
  await clock.advance(10);
  t.strictSame(answered, requests.slice(0, 4));
  // That is slow, but not stalled, for longer than a stall may last.
  for (let second = 0; seen.writes < KEYS; second++) {
    letThrough(2 * MIB);
    await clock.advance(1000);
    if (second === 0) t.strictSame(answered, requests, 'the first writer does not starve others');
  }
  await writing;
  t.ok(seen.mostOverflow < 2.5 * MIB, `${seen.mostOverflow} bytes`);
  server.network.heal();
  await advanceUntil(replica, /master_link_status:up/);
  await clock.advance(100);
  t.equal(await fieldOf(primary, 'sync_full'), '1');
  t.equal(await replica.call('DEBUG', 'DIGEST'), await primary.call('DEBUG', 'DIGEST'));
});

t.test('a stalled replica loses its sync after five seconds', async (t) => {
  const { clock, log, primary, seen, writing } = await startLagging(t);
  await clock.advance(4900);
  t.ok(seen.writes < KEYS / 2);
  await clock.advance(200);
  await writing;
  t.match(log(), /writers have waited 5 seconds for a disk or replica to take 4 MB/);
  t.equal(await fieldOf(primary, 'connected_slaves'), '0');
  t.equal(await fieldOf(primary, 'rdb_last_bgsave_status'), 'ok');
});

t.test('nobody waits while the container has room, or without one', async (t) => {
  for (const fittingBytes of [100 * MIB, Number.POSITIVE_INFINITY]) {
    const { seen } = await startLagging(t, fittingBytes);
    t.equal(seen.writes, KEYS);
    t.ok(seen.mostOverflow > 10 * MIB);
  }
});
