/** Lazy freeing keeps up with writing while no timer runs: these servers have a manual clock that stands still. */
import t from 'tap';
import { startServer } from '../helpers/server.js';

const MB = 1024 * 1024;

/** Starts a server whose database 1 has a sorted set. `copy` stores a copy of it in database 0. */
async function start(t, memberBytes) {
  const { call, server } = await startServer(t, { replays: false });
  const other = server.client();
  await other.call('SELECT', 1);
  for (let i = 0; i < 100; i++) await other.call('ZADD', 'source', i, `${i}`.padEnd(memberBytes));
  const copy = (key) => other.call('COPY', 'source', key, 'DB', 0, 'REPLACE');
  return { call, copy, ...server.engine.context.keyspace };
}

for (const removal of [
  ['DEL', 'k'],
  ['FLUSHDB', 'ASYNC'],
  ['PEXPIREAT', 'k', 1],
  ['SET', 'k', ''],
]) {
  t.test(
    `A loop that stores 1 MB and removes it with ${removal[0]} needs bounded memory`,
    async (t) => {
      const { arena, call, copy } = await start(t, 10_000);
      let peakBytes = 0;
      await copy('first');
      await call('UNLINK', 'first');
      for (let round = 0; round < 40; round++) {
        await copy('k');
        await call(...removal);
        peakBytes = Math.max(peakBytes, arena.usedBytes);
      }
      t.ok(peakBytes < 20 * MB, `${peakBytes} bytes`);
    },
  );
}

t.test(
  'Without writes between them, deletions of large values free nothing immediately',
  async (t) => {
    const { call, copy, lazyFree } = await start(t, 100_000);
    for (const key of 'abc') await copy(key);
    for (const key of 'abc') await call('UNLINK', key);
    t.equal(lazyFree.pendingObjects, 3);
  },
);

t.test('Deleting many values does not queue an object for each', async (t) => {
  const { call, copy, lazyFree } = await start(t, 70);
  for (let i = 0; i < 200; i++) await copy(i);
  for (let i = 0; i < 200; i++) await call('UNLINK', i);
  t.strictSame([lazyFree.pendingObjects, lazyFree.freedObjects], [64, 136]);
});

t.test('One timer slice frees as much as was written since the deletion', async (t) => {
  const { arena, call, clock, copy, lazyFree } = await start(t, 10_000);
  for (let i = 0; i < 60; i++) await copy(i);
  const before = arena.usedBytes;
  for (let i = 0; i < 60; i++) await call('UNLINK', i);
  for (let i = 0; i < 60; i++) await copy(i);
  t.equal(lazyFree.pendingObjects, 60);
  const { slice } = lazyFree;
  const growths = [];
  lazyFree.slice = (...args) => {
    const hasMore = slice.apply(lazyFree, args);
    growths.push(arena.usedBytes - before);
    return hasMore;
  };
  await clock.advance(100);
  t.ok(growths[0] <= 16 * MB, `${growths[0]} bytes`);
});
