/** Clients with TLS get what all others get, and those who fail to connect disturb nobody. */

import { once } from 'node:events';
import net from 'node:net';
import { networkInterfaces } from 'node:os';
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { createServer } from '../../../in-process/index.js';
import { Acceptor } from '../../../server/tls/acceptor.js';
import { Authority, identityOf, noOpenssl } from '../../helpers/certificates.js';
import { freePort } from '../../helpers/ports.js';
import { connectSecure, startTlsServer, type TlsServer } from '../../helpers/tls-server.js';
import { untilReply } from '../../helpers/until.js';
import { CONNECTION_LOST, closingOf, connect } from '../../helpers/wire.js';

const skip = noOpenssl;

t.test('a client with TLS reads and writes values of all sizes', { skip }, async (t) => {
  const { connect } = await startTlsServer(t);
  const wire = await connect();
  for (const size of [0, 100, 16 * 1024, 100_000, 3_000_000]) {
    const value = Buffer.alloc(size, `${size} bytes. `);
    t.equal(`${await wire.send(['SET', `k${size}`, value])}`, '+OK\r\n');
    const reply = await wire.send(['GET', `k${size}`]);
    t.ok(reply.equals(Buffer.concat([Buffer.from(`$${size}\r\n`), value, Buffer.from('\r\n')])));
  }
});

t.test('replies to a long pipeline with TLS come whole and in order', { skip }, async (t) => {
  const { connect } = await startTlsServer(t);
  const wire = await connect();
  const numbers = Array.from({ length: 50_000 }, (_, i) => `${i}`);
  const replies = await wire.pipeline(numbers.map((one) => ['ECHO', one]));
  t.strictSame(
    replies.map((reply) => `${reply}`.split('\r\n')[1]),
    numbers,
  );
});

t.test('CLIENT LIST and INFO show clients with TLS as they show others', { skip }, async (t) => {
  const { connect, plain, tlsPort } = await startTlsServer(t);
  const wire = await connect();
  await wire.send(['CLIENT', 'SETNAME', 'secure']);
  const address = `127.0.0.1:${wire.socket.localPort}`;
  const listed = `${await plain.send(['CLIENT', 'LIST'])}`;
  t.match(
    listed,
    new RegExp(`addr=${address} laddr=127\\.0\\.0\\.1:${tlsPort} fd=\\d+ name=secure `),
  );
  t.match(`${await wire.send(['CLIENT', 'INFO'])}`, 'name=secure');
  t.match(`${await plain.send(['INFO', 'clients'])}`, 'connected_clients:2\r\n');
  t.equal(`${await plain.send(['CLIENT', 'KILL', address])}`, '+OK\r\n');
  await wire.closed();
});

t.test('messages reach subscribers with TLS', { skip }, async (t) => {
  const { connect, plain } = await startTlsServer(t);
  const wire = await connect();
  await wire.send(['SUBSCRIBE', 'news']);
  const long = 'x'.repeat(200_000);
  for (const text of ['short', long]) {
    t.equal(`${await plain.send(['PUBLISH', 'news', text])}`, ':1\r\n');
    t.ok(`${await wire.nextPush()}`.endsWith(`\r\n${text}\r\n`));
  }
});

t.test('a client with TLS that does not read meets its output limit', { skip }, async (t) => {
  const { connect, plain, logs } = await startTlsServer(t, {
    'client-output-buffer-limit': 'normal 20000000 0 0',
  });
  await plain.send(['SET', 'k', 'v'.repeat(1_000_000)]);
  const wire = await connect();
  wire.socket.pause();
  wire.socket.write('GET k\r\n'.repeat(100));
  await logs('overcoming of output buffer limits');
  t.match(`${await plain.send(['INFO', 'clients'])}`, 'connected_clients:1\r\n');
});

t.test('short replies count for the output limit too', { skip }, async (t) => {
  const { connect, plain, logged } = await startTlsServer(t, {
    'client-output-buffer-limit': 'normal 1000000 0 0',
  });
  await plain.send(['SET', 'k', 'v'.repeat(10_000)]);
  const wire = await connect();
  wire.socket.pause();
  const isOver = () => logged.some((line) => line.includes('overcoming of output buffer limits'));
  for (let i = 0; i < 5000 && !isOver(); i++) {
    wire.socket.write('GET k\r\n');
    await setImmediate();
  }
  t.ok(isOver());
});

t.test('maxclients counts handshakes, and refuses before one begins', { skip }, async (t) => {
  const { connect, plain, tlsPort } = await startTlsServer(t, { maxclients: '2' });
  const silent = net.connect(tlsPort, '127.0.0.1');
  await once(silent, 'connect');
  await t.rejects(connect(), /disconnected before secure|ECONNRESET/);
  t.match(`${await plain.send(['INFO', 'stats'])}`, 'rejected_connections:1\r\n');
  silent.destroy();
  await untilConnected(t, connect);
});

/** Tries until there is room. */
async function untilConnected(t: Test, open: TlsServer['connect']): Promise<void> {
  const ping = () =>
    open()
      .then((wire) => wire.send(['PING']))
      .catch(String);
  await t.resolves(untilReply(ping, /^\+PONG/));
}

const CLIENT_HELLO_BEGINS = Buffer.from('16030102000100', 'hex');

/** Connects without TLS, sends some bytes, and lets go of the connection, unless the server does. */
async function disturb(port: number, bytes: Uint8Array, end: 'waits' | 'ends' | 'breaks') {
  const socket = net.connect(port, '127.0.0.1');
  await once(socket, 'connect');
  const local = socket.localPort;
  socket.write(bytes);
  if (end === 'ends') socket.end();
  if (end === 'breaks') socket.destroySoon();
  await closingOf(socket.resume());
  return local;
}

t.test('failed handshakes are logged, and nobody else notices', { skip }, async (t) => {
  const { authority, connect, logs, tlsPort } = await startTlsServer(t);
  const wire = await connect();
  const fails = async (reason: string, port: number | undefined) => {
    const ends = `(addr=127.0.0.1:${port} laddr=127.0.0.1:${tlsPort})`;
    await logs(`Error accepting a client connection: ${reason} ${ends}`);
    t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n', reason);
  };
  const ssl = (number: string, reason: string) => `error:${number}:SSL routines::${reason}`;
  const early = ssl('0A000126', 'unexpected eof while reading');
  await fails(
    ssl('0A00010B', 'wrong version number'),
    await disturb(tlsPort, Buffer.from('PING\r\n'), 'waits'),
  );
  await fails(
    ssl('0A00009C', 'http request'),
    await disturb(tlsPort, Buffer.from('GET / HTTP/1.1\r\n\r\n'), 'waits'),
  );
  await fails(early, await disturb(tlsPort, CLIENT_HELLO_BEGINS, 'ends'));
  await fails(early, await disturb(tlsPort, CLIENT_HELLO_BEGINS, 'breaks'));
  await fails(early, await disturb(tlsPort, Buffer.alloc(0), 'ends'));

  const stranger = new Authority(t).issue('stranger');
  const wrong = await connect(identityOf(authority, stranger));
  await fails(ssl('0A000086', 'certificate verify failed'), wrong.socket.localPort);
  await t.rejects(wrong.send(['PING']), CONNECTION_LOST);
  const nameless = await connectSecure(tlsPort, { ca: authority.trusted });
  await fails(ssl('0A0000C7', 'peer did not return a certificate'), nameless.socket.localPort);
  await t.rejects(nameless.send(['PING']), CONNECTION_LOST);
});

t.test('a handshake has to end in time, however busy the client is', { skip }, async (t) => {
  const authority = new Authority(t);
  const options = identityOf(authority, authority.issue('server'));
  const settings = {
    tlsAuthClients: 'no',
    tlsSessionCaching: true,
    tlsSessionCacheSize: 0,
  } as const;
  const acceptor = new Acceptor(options, settings, 200);
  const listening = net.createServer();
  const admitted: net.Socket[] = [];
  const failed = new Promise<string>((resolve) => {
    const done = (socket: net.Socket) => void admitted.push(socket);
    listening.on('connection', (accepted) => acceptor.begin(accepted, { done, failed: resolve }));
  });
  await once(listening.listen(0, '127.0.0.1'), 'listening');
  const { port } = listening.address() as net.AddressInfo;
  const quick = await connectSecure(port, { ca: authority.trusted });
  const slow = net.connect(port, '127.0.0.1');
  // The beginning of a handshake of 16 KB.
  slow.write(Buffer.from('1603014000', 'hex'));
  const writing = setInterval(() => slow.write('x'), 20);
  t.teardown(() => {
    clearInterval(writing);
    quick.close();
    listening.close();
  });
  const ended = closingOf(slow.resume());
  t.equal(await failed, 'TLS handshake timeout');
  await ended;
  t.strictSame(
    admitted.map((socket) => socket.destroyed),
    [false],
    'the limit is for the handshake alone',
  );
});

/** An address of this machine that is not its loopback address, if it has one. */
const OUTER_ADDRESS = Object.values(networkInterfaces())
  .flat()
  .find((one) => one?.family === 'IPv4' && !one.internal)?.address;

t.test(
  'protected mode refuses clients from elsewhere, after the handshake',
  { skip: skip || (OUTER_ADDRESS === undefined && 'this machine has no network') },
  async (t) => {
    const { connect, plain } = await startTlsServer(t, { bind: '*' });
    const wire = await connect({ host: OUTER_ADDRESS });
    t.match(`${await wire.nextPush()}`, '-DENIED Running in protected mode');
    await wire.closed();
    await plain.send(['CONFIG', 'SET', 'protected-mode', 'no']);
    t.equal(`${await (await connect({ host: OUTER_ADDRESS })).send(['PING'])}`, '+PONG\r\n');
  },
);

t.test('TLS on the port for others disturbs nobody', { skip }, async (t) => {
  const { authority, port, plain } = await startTlsServer(t);
  // The server takes the handshake for an inline request. Its supported_groups extension has the code of a newline.
  const refused = t.rejects(connectSecure(port, { ca: authority.trusted }), /wrong version number/);
  t.equal(`${await plain.send(['PING'])}`, '+PONG\r\n');
  await refused;
});

t.test('a server closes while clients and handshakes are there', { skip }, async (t) => {
  const { connect, logged, server, tlsPort } = await startTlsServer(t);
  const wire = await connect();
  const silent = net.connect(tlsPort, '127.0.0.1');
  await once(silent, 'connect');
  await wire.send(['PING']);
  await server.close();
  await Promise.all([wire.closed(), closingOf(silent.resume())]);
  t.notOk(logged.some((line) => line.startsWith('Error accepting')));
});

t.test('createServer listens with TLS on tls-port', { skip }, async (t) => {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('server');
  const tlsPort = await freePort();
  const config = { 'tls-port': tlsPort, 'tls-cert-file': cert, 'tls-key-file': key };
  await t.rejects(createServer({ config }), {
    message:
      /^Cannot listen with TLS: Either tls-ca-cert-file or tls-ca-cert-dir must be specified/,
  });
  const server = await createServer({ config: { ...config, 'tls-auth-clients': 'no' } });
  const wire = await connectSecure(tlsPort, { ca: authority.trusted });
  t.equal(`${await wire.send(['SET', 'k', 'v'])}`, '+OK\r\n');
  t.equal(await server.call('GET', 'k'), 'v');
  const plain = await connect(server.port);
  t.equal(`${await plain.send(['GET', 'k'])}`, '$1\r\nv\r\n');
  await server.close();
  await Promise.all([wire.closed(), plain.closed()]);
});

t.test(
  'connections that are reset before their handshake each fail once',
  { skip: noOpenssl },
  async (t) => {
    const authority = new Authority(t);
    const settings = {
      tlsAuthClients: 'no',
      tlsSessionCaching: false,
      tlsSessionCacheSize: 0,
    } as const;
    const acceptor = new Acceptor(identityOf(authority, authority.issue('server')), settings);
    const listening = net.createServer({ pauseOnConnect: true });
    await once(listening.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => listening.close());
    for (let i = 0; i < 2; i++) {
      const client = net.connect(listening.address().port, '127.0.0.1');
      const [[accepted]] = await Promise.all([
        once(listening, 'connection'),
        once(client, 'connect'),
      ]);
      await once(client.resetAndDestroy(), 'close');
      const outcomes = [];
      acceptor.begin(accepted, {
        done: () => outcomes.push('done'),
        failed: () => outcomes.push('failed'),
      });
      // Otherwise the event of a later connection that has lost its address would be taken for this one's.
      t.strictSame([outcomes, accepted.destroyed], [['failed'], true]);
    }
  },
);
