/** One kept part of Node's pool of Buffers keeps all 64 KiB of it, which `used_memory` does not count. */
import t from 'tap';
import { BlockingFile, BufferPool } from '../../persistence/durable-file.js';
import { ByteQueue } from '../../protocol/bytes/byte-queue.js';
import { closing } from '../helpers/closing.js';
import { startWithModules } from '../helpers/modules.js';
import { pooledIn } from '../helpers/pooled.js';
import { untilReply } from '../helpers/until.js';
import { connect } from '../helpers/wire.js';

const LONG = 'x'.repeat(2000);

t.test('the search finds a part of the pool', async (t) => {
  const kept = { map: new Map([[1, [Buffer.from('a')]]]), own: Buffer.alloc(Buffer.poolSize) };
  t.strictSame(pooledIn(kept), ['.map.*.*']);
});

t.test('a server keeps none for its caches, logs and waiting clients', async (t) => {
  const config = { 'commandlog-execution-slower-than': 0, 'notify-keyspace-events': 'KEA' };
  const { call, port, server } = await startWithModules(t, { config, listen: true });
  const send = async (...lines: string[]) => {
    const wire = closing(t, await connect(port));
    await wire.pipeline(lines.map((line) => line.split(' ')));
    return wire;
  };
  await send('PSUBSCRIBE __key*');
  await send('CLIENT TRACKING on', 'GET tracked', 'WATCH watched', 'MULTI', `SET k ${LONG}`);
  await send('ACL SETUSER u on nopass', 'AUTH u x', 'GET denied', 'AUTH nobody x');
  await send(
    'JSON.SET j $ {"a":1}',
    'JSON.GET j $.a $["b"] $[?(@.c=="d")]',
    'CONFIG SET emulate redis',
    'JSON.GET j $.a $["b"] $[?(@.c==1)]',
    'CONFIG SET emulate valkey',
    `DEL ${LONG} ${'k '.repeat(40)}k`,
    'FT.CREATE i SCHEMA t TEXT n NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2',
    'HSET h t word n 1 v abcd',
    'FT.SEARCH i word',
    'SADD s 1',
    'ZADD z 1 a',
    'RPUSH l a',
    'SORT l BY *->f',
    'XADD x * f v',
    "EVAL return(redis.call('GET','k')) 0",
  );
  for (const line of ['XREAD BLOCK 0 STREAMS x $', `BLPOP ${LONG} 0`])
    (await send('PING')).socket.write(`${line}\r\n`);
  await untilReply(() => call('INFO', 'clients'), /blocked_clients:2/);
  // The test's own record of what was propagated is among the sinks.
  const kept = pooledIn(server.engine).filter((path) => !path.includes('.sinks.'));
  t.strictSame(kept, []);
});

t.test('nor does a queue for a slow receiver', async (t) => {
  const queue = new ByteQueue();
  for (const length of [10, 20_000, 40_000, 10]) queue.push({ bytes: Buffer.allocUnsafe(length) });
  t.strictSame(pooledIn(queue), []);
});

t.test('a file never takes the pool as a spare buffer', async (t) => {
  const buffers = new BufferPool();
  const disk = { open: () => ({ write: (bytes: Uint8Array) => bytes.length }) };
  const file = new BlockingFile({ disk, temporaryPath: '', syncsInPieces: false });
  for (const [bytes, spareBytes] of [
    [Buffer.from('pooled'), undefined],
    [Buffer.allocUnsafeSlow(2 ** 16).subarray(0, 60_000), 2 ** 16],
  ]) {
    buffers.add(bytes);
    file.write(bytes);
    t.strictSame([buffers.take()?.length, file.takeSpare()?.length], [spareBytes, spareBytes]);
  }
});
