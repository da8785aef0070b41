/** Redirects sockets that client libraries open themselves to a server of this process. */
import { once } from 'node:events';
import { connect, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import { Queue, QueueEvents, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import t, { type Test } from 'tap';
import { createServer } from 'valkey-ts';
import { type InProcessOptions, Redis as InProcessRedis } from 'valkey-ts/ioredis';
import { startServer } from '../helpers/library.js';

const ADDRESS = 'cache.example:6379';
const HOST = 'cache.example';

t.test('ioredis reaches the server, with and without TLS', async (t) => {
  const { call } = await startServer(t, { addresses: [ADDRESS, 'rediss://secure.example:7000'] });
  for (const url of [`redis://${ADDRESS}`, 'rediss://secure.example:7000']) {
    const redis = new Redis(url);
    await redis.set('url', url);
    t.equal(await call('GET', 'url'), url);
    t.equal(await redis.quit(), 'OK');
  }
});

t.test('node-redis reaches the server, with and without TLS', async (t) => {
  const { call } = await startServer(t, { addresses: [ADDRESS, 'rediss://secure.example:7000'] });
  for (const url of [`redis://${ADDRESS}`, 'rediss://secure.example:7000']) {
    const client = await createClient({ url }).connect();
    await client.set('url', url);
    t.equal(await call('GET', 'url'), url);
    await client.close();
  }
});

t.test('BullMQ reaches the server from the options of a connection', async (t) => {
  await using _server = await createServer({ listen: false, addresses: [ADDRESS] });
  const connection = { host: HOST, port: 6379 };
  const queue = new Queue('mails', { connection });
  const events = new QueueEvents('mails', { connection });
  const worker = new Worker('mails', async ({ data }) => `sent to ${data.to}`, { connection });
  await events.waitUntilReady();
  const job = await queue.add('welcome', { to: 'ada' });
  t.equal(await job.waitUntilFinished(events), 'sent to ada');
  for (const one of [worker, events, queue]) await one.close();
});

t.test('other addresses use the network', async (t) => {
  const other = await createServer();
  t.teardown(() => other.close());
  await startServer(t, { addresses: [ADDRESS, `localhost:${other.port + 1}`] });
  const socket = connect(other.port, '127.0.0.1');
  socket.write('CLIENT SETNAME by-port\r\n');
  await once(socket, 'data');
  t.match(await other.call('CLIENT', 'LIST'), /name=by-port/);
  socket.destroy();
});

t.test('listenAt refuses invalid addresses', async (t) => {
  await t.rejects(createServer({ listen: false, addresses: [ADDRESS, ''] }), {
    message: 'Cannot read address: it must be host:port or a URL: value given is ""',
  });
  const { server } = await startServer(t);
  for (const wrong of ['a b', ':6379', 'cache.example:port', 7 as unknown as string]) {
    t.throws(() => server.listenAt(wrong), TypeError, `${wrong}`);
  }
});

t.test('a client that connects while the server is being created finds its data', async (t) => {
  const starting = createServer({ listen: false, addresses: ADDRESS, data: { k: 'v' } });
  t.equal(await text(connect(6379, HOST).end('GET k\r\n')), '$1\r\nv\r\n');
  await (await starting).close();
});

t.test('of two servers at one address the later one is reached, until it closes', async (t) => {
  const first = await startServer(t, { addresses: [ADDRESS], data: { name: 'first' } });
  const second = await startServer(t, { addresses: HOST, data: { name: 'second' } });
  const ask = () => text(connect(6379, HOST).end('GET name\r\n'));
  t.match(await ask(), /second/);
  await second.server.close();
  t.match(await ask(), /first/);
  t.equal(await first.call('GET', 'name'), 'first');
});

/** What the owner of a socket does. The events must be the same as those of a socket over the network. */
type Scenario = (socket: Socket) => Promise<unknown> | unknown;

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'asks, and ends': (socket) => socket.end('PING\r\n'),
  'asks before it is connected, in several pieces': (socket) => {
    socket.cork();
    socket.write('EC');
    socket.write('484f206869200d0a', 'hex');
    socket.uncork();
    socket.once('data', () => socket.end());
  },
  'is told to go': (socket) => socket.write('QUIT\r\n'),
  'is closed at once': (socket) => socket.destroy(),
  'is closed with an error': async (socket) => {
    await once(socket, 'connect');
    socket.destroy(new Error('enough'));
  },
  'waits in vain': (socket) => {
    socket.setTimeout(20);
    socket.on('timeout', () => socket.destroy());
  },
  'is connected again': async (socket) => {
    socket.end('PING\r\n');
    await once(socket, 'close');
    const { remotePort, remoteAddress } = socket;
    socket.emit('note', { remotePort, remoteAddress });
    socket.emit('again');
    socket.end('ECHO again\r\n');
  },
  'has options set at any time': async (socket) => {
    const set = () => socket.setNoDelay(true).setKeepAlive(true, 10).unref().ref();
    set();
    await once(socket, 'connect');
    set().end();
  },
};

/** Records all events and properties of a socket, in order. */
async function observe(port: number, host: string, scenario: Scenario): Promise<unknown[]> {
  const seen: unknown[] = [];
  const socket = new Socket();
  const look = () => [socket.connecting, socket.pending, socket.readyState, socket.destroyed];
  for (const event of ['connect', 'ready', 'end', 'finish', 'timeout', 'note']) {
    socket.on(event, (...args) => seen.push([event, ...args, ...look()]));
  }
  socket.on('data', (bytes) => seen.push(['data', String(bytes)]));
  socket.on('error', (error) => seen.push(['error', error.message]));
  socket.on('close', (hadError) => seen.push(['close', hadError, socket.destroyed]));
  const begin = () => socket.connect({ port, host }, () => seen.push(['listener']));
  socket.on('again', begin);
  t.equal(begin(), socket);
  seen.push(look());
  await scenario(socket);
  const isClosed = () => (seen.at(-1) as unknown[])[0] === 'close';
  while (!isClosed()) await new Promise((resolve) => socket.once('close', resolve));
  return seen;
}

t.test('a redirected socket behaves like one of the network when its owner', async (t) => {
  const { port } = await startServer(t, { listen: true, addresses: [ADDRESS] });
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    await t.test(name, async (t) => {
      const usual = await observe(port, '127.0.0.1', scenario);
      t.ok(usual.length > 1);
      t.strictSame(await observe(6379, HOST, scenario), usual);
    });
  }
});

/** Connects, waits until the server has accepted the connection, and records what happens after `fault`. */
async function lose(t: Test, open: () => Socket): Promise<string> {
  const { server } = await startServer(t, { addresses: [ADDRESS] });
  const socket = open();
  socket.write('PING\r\n');
  await once(socket, 'data');
  server.faults.drop({ command: 'get' });
  socket.write('GET k\r\n');
  await once(socket, 'close');
  return socket.errored ? 'error' : 'closed';
}

t.test('a redirected socket is closed when the server drops the connection', async (t) => {
  t.equal(await lose(t, () => connect(6379, HOST)), 'closed');
  t.equal(await lose(t, () => connectSecurely({ port: 6379, host: HOST })), 'closed');
});

t.test('requests that are written just before a socket is destroyed arrive', async (t) => {
  const { clock, call } = await startServer(t, { addresses: [ADDRESS] });
  const socket = connect(6379, HOST);
  await once(socket, 'connect');
  for (const name of ['a', 'b', 'c']) socket.write(`SET ${name} 1\r\n`);
  socket.destroy();
  await once(socket, 'close');
  await clock.advance(0);
  t.equal(await call('EXISTS', 'a', 'b', 'c'), 3);
  t.notMatch(await call('CLIENT', 'LIST'), /\n.*\n/);
});

t.test('a socket is closed even if it is written to while the server closes it', async (t) => {
  const { server, call } = await startServer(t, { addresses: [ADDRESS] });
  const socket = connect(6379, HOST);
  socket.write('PING\r\n');
  await once(socket, 'data');
  const closed = once(socket, 'close');
  await call('CLIENT', 'KILL', 'TYPE', 'normal');
  socket.write(Buffer.alloc(100_000));
  socket.write('PING\r\n');
  t.strictSame(await closed, [false]);
  await server.close();
});

t.test('blocked clients get their reply when the manual clock advances', async (t) => {
  const { clock, call } = await startServer(t, { addresses: [ADDRESS] });
  const socket = connect(6379, HOST);
  socket.write('BLPOP none 5\r\n');
  const reply = once(socket, 'data');
  while (!String(await call('CLIENT', 'LIST')).includes('cmd=blpop')) await clock.advance(0);
  await clock.advance(5000);
  t.equal(String((await reply)[0]), '*-1\r\n');
  socket.destroy();
});

t.test('replies are kept for a slow reader', async (t) => {
  const { clock, call } = await startServer(t, { addresses: [ADDRESS] });
  const reply = `$1000000\r\n${'x'.repeat(1_000_000)}\r\n`;
  await call('SET', 'k', 'x'.repeat(1_000_000));
  const socket = connect(6379, HOST);
  socket.pause();
  socket.write('GET k\r\n');
  while (socket.readableLength === 0) await clock.advance(0);
  socket.end('GET k\r\n');
  await clock.advance(0);
  t.equal(socket.readableLength, reply.length);
  t.ok((await text(socket)) === reply + reply);
});

t.test('refused connections have the errors of Node', async (t) => {
  const { server } = await startServer(t, { addresses: [ADDRESS], listen: true });
  const errorOf = async (port: number, host: string) => {
    const [error] = await once(new Socket().connect(port, host), 'error');
    return { message: error.message, ...error };
  };
  const closed = server.faults.refuseConnections();
  const real = await errorOf(server.port, '127.0.0.1');
  const { port } = server;
  t.strictSame(
    JSON.parse(JSON.stringify(await errorOf(6379, HOST)).replaceAll('6379', `${port}`)),
    real,
  );
  closed.remove();

  const gone = server.faults.refuseConnections({ address: 'gone.example', code: 'ENOTFOUND' });
  t.matchStrict(await errorOf(6379, 'gone.example'), {
    message: 'getaddrinfo ENOTFOUND gone.example',
    errno: -3008,
    code: 'ENOTFOUND',
    syscall: 'getaddrinfo',
    hostname: 'gone.example',
  });
  t.equal(gone.hits, 1);
  t.match(await text(connect(6379, HOST).end('PING\r\n')), /PONG/);
  server.reset();
  t.equal(gone.isActive, false);
});

t.test(
  'refused connections of valkey-ts/ioredis have the same errors, whatever the address',
  async (t) => {
    const { server } = await startServer(t, { addresses: ADDRESS, data: { name: 'cache' } });
    server.faults.refuseConnections({ address: 'gone.example:7000', code: 'ENOTFOUND' });
    const errorOf = async (options: InProcessOptions) => {
      const redis = new InProcessRedis(options);
      const error = await new Promise((resolve) => redis.once('error', resolve));
      redis.disconnect();
      return error;
    };
    const unknown = { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname: 'gone.example' };
    t.matchStrict(await errorOf({ host: 'gone.example', port: 7000 }), unknown);
    t.matchStrict(await errorOf({ host: 'gone.example', port: 7000, server }), unknown);
    const cache = new InProcessRedis({ host: HOST });
    t.equal(await cache.get('name'), 'cache');
    cache.disconnect();
    await server.close();
    t.matchStrict(await errorOf({ host: HOST, server }), {
      message: 'connect ECONNREFUSED 127.0.0.1:6379',
      code: 'ECONNREFUSED',
      port: 6379,
    });
  },
);

t.test('a closed server refuses clients that reconnect', async (t) => {
  const { server } = await startServer(t, { data: { k: 'v' } });
  const old = server.client();
  t.equal(await old.call('GET', 'k'), 'v');
  const stream = server.connect();
  const lost = once(stream, 'close');
  const closing = server.close();
  const [early] = await once(server.connect(), 'error');
  await closing;
  await lost;
  const [late] = await once(server.connect(), 'error');
  const refused = { code: 'ECONNREFUSED', syscall: 'connect', address: '127.0.0.1', port: 6379 };
  for (const error of [early, late]) t.matchStrict(error, refused);
  for (const client of [old, server, server.client()]) {
    await t.rejects(client.call('GET', 'k'), { message: 'Connection is closed' });
  }
});

t.test('CONFIG SET cannot move a server, also after a restart', async (t) => {
  const { call, server } = await startServer(t, { listen: true });
  for (const [name, value] of Object.entries({ port: 7000, bind: '127.0.0.2' })) {
    const before = await call('CONFIG', 'GET', name);
    await t.rejects(call('CONFIG', 'SET', name, value), /keeps the addresses/);
    t.strictSame(await call('CONFIG', 'GET', name), before);
    t.equal(await call('CONFIG', 'SET', ...before), 'OK');
    await server.restart();
  }
});
