import t from 'tap';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { closing } from '../../helpers/closing.js';
import { startServer } from '../../helpers/server.js';
import { slowTest } from '../../helpers/slow.js';
import { untilReply } from '../../helpers/until.js';
import { CONNECTION_LOST, connect, type WireConnection } from '../../helpers/wire.js';

type Tap = Parameters<typeof startServer>[0];

/** Starts a server with `limit` as `maxmemory-clients`. `named` connects a client with a name. */
async function startWatched(t: Tap, limit: string) {
  const started = await startServer(t, { listen: true, config: { maxmemory: '4000000' } });
  const { call, port, server } = started;
  await call('CONFIG', 'SET', 'maxmemory-clients', limit);
  const named = async (name: string): Promise<WireConnection> => {
    const wire = closing(t, await connect(port));
    await wire.send(['CLIENT', 'SETNAME', name]);
    return wire;
  };
  const evicted = () => server.engine.context.stats.evictedClients;
  return { ...started, named, evicted };
}

/** Sends the start of a request that is never completed: its bytes stay in the client's query buffer. */
function hold(wire: WireConnection, bytes: number): void {
  wire.socket.write(`*2\r\n$3\r\nSET\r\n$9000000\r\n${'x'.repeat(bytes)}`);
}

t.test('the client with the largest buffer is evicted first', async (t) => {
  const { named, evicted, call } = await startWatched(t, '1mb');
  const [small, large] = [await named('small'), await named('large')];
  hold(small, 300_000);
  hold(large, 900_000);
  await large.closed();
  t.equal(evicted(), 1);
  t.match(await call('CLIENT', 'LIST'), /name=small /);
});

t.test('a request does not run if its last read exceeds the limit', async (t) => {
  const { named, evicted, call, server } = await startWatched(t, '200000');
  const id = Number(`${await (await named('client')).send(['CLIENT', 'ID'])}`.slice(1));
  const { clients, turns } = server.engine;
  const client = [...clients.values()].find((one) => one.id === id);
  const request = encodeRequest(['SET', 'k', 'v'.repeat(200_000)]);
  turns.receive(client, request, 10);
  turns.receive(client, request, request.length, 10);
  t.equal(evicted(), 1);
  t.equal(await call('EXISTS', 'k'), 0);
});

t.test('a request just above the limit does not run, however fast it arrives', async (t) => {
  const { named, evicted, call } = await startWatched(t, '1500000');
  const client = await named('client');
  t.equal(`${await client.send(['EXISTS', 'k'.repeat(1_400_000)])}`, ':0\r\n');
  await t.rejects(client.send(['SET', 'k', 'v'.repeat(1_500_000)]), CONNECTION_LOST);
  t.equal(evicted(), 1);
  t.equal(await call('EXISTS', 'k'), 0);
});

for (const size of [10, 1000, 100_000, 3_000_000]) {
  slowTest(`a request with arguments of ${size} bytes counts once`, async (t) => {
    const { named, evicted } = await startWatched(t, '3500000');
    const client = await named('client');
    const requestOf = (bytes: number) => [
      'EXISTS',
      ...Array(Math.ceil(bytes / (size + 7))).fill('k'.repeat(size)),
    ];
    t.equal(`${await client.send(requestOf(3_000_000))}`, ':0\r\n');
    await t.rejects(client.send(requestOf(4_000_000)), CONNECTION_LOST);
    t.equal(evicted(), 1);
  });
}

t.test('a request that is queued or blocked counts once', async (t) => {
  const { call, named, evicted } = await startWatched(t, '1mb');
  const client = await named('client');
  const key = 'k'.repeat(800_000);
  await client.send(['MULTI']);
  await client.send(['EXISTS', key]);
  t.equal(`${await client.send(['EXEC'])}`, '*1\r\n:0\r\n');
  const popped = client.send(['BLPOP', key, '0']);
  await untilReply(() => call('INFO'), /blocked_clients:1|evicted_clients:1/);
  await call('RPUSH', key, 'element');
  t.ok(`${await popped}`.endsWith('element\r\n'));
  t.equal(evicted(), 0);
});

t.test('replies that a client does not read count towards its memory', async (t) => {
  const { named, evicted, call } = await startWatched(t, '1mb');
  await call('SET', 'k', 'v'.repeat(100_000));
  const lazy = await named('lazy');
  lazy.socket.pause();
  lazy.socket.write('GET k\r\n'.repeat(200));
  while (evicted() === 0) await new Promise((resolve) => setImmediate(resolve));
  lazy.socket.resume();
  await lazy.closed();
  t.notMatch(await call('CLIENT', 'LIST'), /name=lazy /);
});

t.test('CLIENT NO-EVICT protects a client, and another one is evicted instead', async (t) => {
  const { named, evicted, call } = await startWatched(t, '1mb');
  const [kept, other] = [await named('kept'), await named('other')];
  await kept.send(['CLIENT', 'NO-EVICT', 'on']);
  hold(kept, 1_500_000);
  await other.closed();
  t.equal(evicted(), 1);
  t.match(await call('CLIENT', 'LIST'), /name=kept /);
});

t.test('maxmemory-clients may be a percentage of maxmemory, and is at least 128 KiB', async (t) => {
  const { named, evicted, call } = await startWatched(t, '0');
  const client = await named('client');
  hold(client, 100_000);
  await call('CONFIG', 'SET', 'maxmemory-clients', '1%');
  t.equal(await call('PING'), 'PONG');
  t.equal(evicted(), 0);
  hold(client, 100_000);
  await client.closed();
  t.equal(evicted(), 1);
});

t.test('CONFIG SET of a lower maxmemory-clients evicts clients at once', async (t) => {
  const { named, evicted, call, server } = await startWatched(t, '50%');
  const client = await named('client');
  hold(client, 600_000);
  while (server.engine.memoryUsage.clientsBytes < 600_000) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  t.equal(evicted(), 0);
  await call('CONFIG', 'SET', 'maxmemory-clients', '10%');
  t.equal(evicted(), 1);
  await client.closed();
});

t.test('CONFIG SET of the first maxmemory-clients evicts clients at once', async (t) => {
  const { call, port, server } = await startServer(t, { listen: true });
  const client = closing(t, await connect(port));
  hold(client, 600_000);
  while (!/ qbuf=6\d{5} /.test(String(await call('CLIENT', 'LIST')))) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  await call('CONFIG', 'SET', 'maxmemory-clients', '500kb');
  t.equal(server.engine.context.stats.evictedClients, 1);
  await client.closed();
});

t.test('CLIENT LIST shows the size of an incomplete request', async (t) => {
  const { call, named } = await startWatched(t, '0');
  const wire = await named('slow');
  wire.socket.write(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$40000\r\n${'v'.repeat(1000)}`);
  let shown = '';
  while (!shown.includes('qbuf=1000 ')) {
    shown = String(await call('CLIENT', 'LIST'));
    await new Promise((resolve) => setImmediate(resolve));
  }
  t.match(shown, /name=slow .* qbuf=1000 qbuf-free=\d+ argv-mem=4 /);
});
