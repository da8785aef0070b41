import t from 'tap';
import { closing } from '../../helpers/closing.js';
import { oneOf, seeded } from '../../helpers/seeded.js';
import { startServer } from '../../helpers/server.js';
import { until } from '../../helpers/until.js';
import { connect, encodeRequest } from '../../helpers/wire.js';

const bulk = (value) => encodeRequest([value]).subarray('*1\r\n'.length);

t.test('clients that reuse pages get their own long values back', async (t) => {
  const random = seeded(t);
  const { port } = await startServer(t, { listen: true });
  const sizes = [10, 65_500, 140_000, 300_000, 1_048_560, 1_200_000];
  // The pattern's length is prime, so that a misplaced piece shows.
  const values = () =>
    Array.from({ length: 4 }, () => Buffer.alloc(oneOf(random, sizes), random.hex(251)));
  const run = async (key, rounds) => {
    const wire = closing(t, await connect(port));
    for (const [first, second, third, fourth] of rounds) {
      const replies = await wire.pipeline([
        ['SET', key, first],
        ['GETSET', key, second],
        ['MULTI'],
        ['GETSET', key, third],
        ['EXEC'],
        ['GETDEL', key],
        ['ECHO', fourth],
      ]);
      const found = [replies[1], replies[4].subarray(4), replies[5], replies[6]];
      t.ok(Buffer.concat(found).equals(Buffer.concat([first, second, third, fourth].map(bulk))));
    }
  };
  await Promise.all(['a', 'b', 'c'].map((key) => run(key, [values(), values()])));
});

t.test('overwriting a long value allocates no new pages', async (t) => {
  const { port, server } = await startServer(t, { listen: true });
  const wire = closing(t, await connect(port));
  const set = (i) => wire.send(['SET', 'k', Buffer.alloc(2_000_000 + 1000 * i)]);
  for (let i = 0; i < 3; i++) await set(i);
  const made = t.capture(
    server.engine.context.arena.pool,
    'makePage',
    (bytes) => new ArrayBuffer(bytes),
  );
  for (let i = 3; i < 6; i++) await set(i);
  t.strictSame(made.args(), []);
});

t.test('the page of an unfinished request is released with its connection', async (t) => {
  const { port, server } = await startServer(t, { listen: true });
  const { context, memoryUsage, clients } = server.engine;
  const { size } = clients;
  const wire = await connect(port);
  wire.socket.write(encodeRequest(['SET', 'k', Buffer.alloc(2_000_000)]).subarray(0, 500_000));
  await until(() => memoryUsage.clientsBytes >= 500_000);
  t.ok(memoryUsage.clientsBytes < 600_000, 'only what has arrived is counted');
  wire.close();
  await until(() => clients.size === size);
  t.ok(context.arena.pool.droppedBytes >= 2_000_000);
});

t.test('a direct read leaves the end of a request for the read of the next one', async (t) => {
  const { port, server } = await startServer(t, { listen: true });
  const wire = closing(t, await connect(port));
  const request = encodeRequest(['SET', 'k', Buffer.alloc(100_000)]);
  const received = 70_000;
  wire.socket.write(request.subarray(0, received));
  const reader = () =>
    [...server.engine.clients.values()].find(({ input }) => input.end === received);
  await until(reader);
  t.equal(reader().input.longReadTarget.length, request.length - received - 1);
});

for (const [size, writes] of [
  [10, 2],
  [5000, 3],
]) {
  t.test(`a pipeline that wakes a worker with ${size} bytes takes ${writes} writes`, async (t) => {
    const { port, server } = await startServer(t, { listen: true });
    const worker = closing(t, await connect(port));
    const producer = closing(t, await connect(port));
    const job = 'j'.repeat(size);
    const popped = worker.pipeline([
      ['BRPOP', 'q', '0'],
      ['ECHO', 'w'],
    ]);
    await until(() => server.engine.blockedClients.count === 1);
    const { stats } = server.engine.context;
    const before = stats.writesProcessed;
    const pushed = await producer.pipeline([
      ['LPUSH', 'q', job],
      ['ECHO', 'p'],
    ]);
    t.strictSame(pushed.map(String), [':1\r\n', '$1\r\np\r\n']);
    t.strictSame((await popped).map(String), [`${encodeRequest(['q', job])}`, '$1\r\nw\r\n']);
    t.equal(stats.writesProcessed - before, writes);
  });
}
