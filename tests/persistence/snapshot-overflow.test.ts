/** The bytes of a snapshot that wait for its sink. */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { beginSnapshot, loadBytes, MemorySink } from '../helpers/rdb.js';
import { startServer } from '../helpers/server.js';

t.test('keys that change in the middle of a large value follow it, in the overflow', async (t) => {
  const config = { 'enable-debug-command': 'yes', rdbcompression: 'no' };
  const { call, server } = await startServer(t, { config });
  const value = randomBytes(20_000);
  for (let i = 0; i < 100; i++) await call('RPUSH', 'large', value);
  await call('SELECT', 1);
  for (let i = 0; i < 100; i++) await call('SET', i, value);
  const digest = await call('DEBUG', 'DIGEST');
  const sink = new MemorySink();
  const snapshot = beginSnapshot(server.engine, sink);
  snapshot.step(() => sink.chunks.length > 0);
  sink.isFull = true;
  for (let i = 0; i < 100; i++) await call('DEL', i);
  t.ok(snapshot.overflowBytes > 1_500_000);
  t.equal(sink.chunks.length, 1, 'a full sink gets nothing');
  sink.isFull = false;
  snapshot.finish();
  const copy = await startServer(t, { config, replays: false });
  loadBytes(copy.server.engine, sink.bytes);
  t.equal(await copy.call('DEBUG', 'DIGEST'), digest);
});
