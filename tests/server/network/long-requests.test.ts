import t from 'tap';
import { endOfLastArgument } from '../../../server/network/long-reads.js';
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

t.test('the end of a long argument is found from its headers', async (t) => {
  const ping = encodeRequest(['PING']);
  const set = encodeRequest(['SET', 'k', Buffer.alloc(5000, '$'), 'GET']);
  const valueEnd = set.length - bulk('GET').length;
  const ends = [
    set.subarray(0, 100),
    Buffer.concat([ping, set.subarray(0, valueEnd - 1)]),
    set.subarray(0, valueEnd),
    set.subarray(0, set.indexOf('$5000') + 3),
    Buffer.concat([...Array(40).fill(ping), set.subarray(0, 100)]),
    Buffer.from('*1\r\n$-5\r\nabc'),
    Buffer.from(`*1\r\n$${'9'.repeat(400)}\r\nabc`),
    Buffer.from('SET k value'),
  ].map(endOfLastArgument);
  t.strictSame(ends, [valueEnd, ping.length + valueEnd, 0, 0, 0, 0, 0, 0]);
});

t.test('a long request that has arrived whole needs no buffer of its client', async (t) => {
  const { port, server } = await startServer(t, { listen: true });
  const wires = await Promise.all([1, 2, 3].map(async () => closing(t, await connect(port))));
  const value = Buffer.alloc(70_000, 'value');
  // The server shares this thread, so it reads only when all is written.
  await Promise.all(wires.map((wire, i) => wire.send(['SET', `${i}`, value])));
  const buffers = [...server.engine.clients.values()].map(({ input }) => input.memoryBytes);
  t.equal(Math.max(...buffers), 0);
  t.ok((await wires[0].send(['GET', '2'])).equals(bulk(value)));
});

t.test('long replies arrive whole when the socket takes only a part of them', async (t) => {
  const random = seeded(t);
  const { port } = await startServer(t, { listen: true });
  const wire = closing(t, await connect(port));
  const values = [17_000, 700_000, 9_000_000].map((size) => Buffer.alloc(size, random.hex(251)));
  await wire.pipeline(values.map((value, i) => ['SET', `${i}`, value]));
  // More parts than one system call takes, and then more bytes.
  for (const keys of [Array(400).fill(0), [1, 0, 2, 0, 1]]) {
    const reply = await wire.send(['MGET', ...keys.map(String)]);
    t.ok(reply.equals(encodeRequest(keys.map((i) => values[i]))));
  }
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
