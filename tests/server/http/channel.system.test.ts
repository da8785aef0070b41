/** The console's WebSocket: who may open it, and that it is a client like any other. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import WebSocket from 'ws';
import { Decoder } from '../../../protocol/reply-decoder.js';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { Authority, identityOf, noOpenssl } from '../../helpers/certificates.js';
import { get, startWithHttp } from '../../helpers/http.js';
import { startServer } from '../../helpers/library.js';
import { ROOT } from '../../helpers/packed.js';
import { freePort } from '../../helpers/ports.js';
import { until, untilReply } from '../../helpers/until.js';

/** Opens a WebSocket as the server's own page does, unless the options say otherwise. */
async function open(
  t,
  port: number,
  { host = `127.0.0.1:${port}`, ...options } = {},
  path = '/resp',
) {
  const s = 'ca' in options ? 's' : '';
  const all = { origin: `http${s}://${host}`, headers: { host }, ...options };
  const socket = new WebSocket(`ws${s}://127.0.0.1:${port}${path}`, all);
  const [decoder, replies] = [new Decoder(), []];
  socket.on('message', (bytes) => {
    decoder.add(bytes);
    for (let one = decoder.next(); one !== undefined; one = decoder.next()) replies.push(one);
  });
  const closed = new Promise((resolve) => socket.once('close', resolve));
  await once(socket, 'open');
  t.teardown(() => socket.on('error', () => {}).terminate());
  const next = () => until(() => replies.length > 0).then(() => replies.shift());
  const call = (...words) => {
    socket.send(encodeRequest(words));
    return next();
  };
  return { socket, call, next, closed };
}

/** The reply to PING, or why there is none. */
const outcome = (t, port, options?) =>
  open(t, port, options).then(
    ({ call }) => call('PING').then(String),
    ({ message }) => message,
  );

async function inProcess(t, config = {}) {
  const http = await freePort();
  const options = { clock: 'system', config: { 'http-port': http, ...config } };
  return { http, ...(await startServer(t, options)) };
}

t.test('a foreign Origin or Host is refused', async (t) => {
  const origins = 'https://console.example :8099';
  const { call, http } = await inProcess(t, { 'http-origins': origins, 'protected-mode': false });
  const own = `127.0.0.1:${http}`;
  const allowed = [
    {},
    { host: `localhost:${http}` },
    { host: `[::1]:${http}` },
    { origin: 'http://127.0.0.1:8099' },
    { origin: 'https://console.example' },
    { origin: 'https://console.example', host: 'console.example' },
  ];
  const refused = [
    ...['', 'null', 'http://other.example', 'http://127.0.0.1:1', 'http://localhost:8099'],
    ...[`https://${own}`, `http://${own}.other.example`, 'http://console.example'],
  ].map((origin) => ({ origin }));
  for (const host of [`rebound.example:${http}`, 'localhost.other.example', `x@${own}`]) {
    refused.push({ host }, { host, origin: `http://${own}` });
    t.equal((await get(http, '/', { headers: { host } })).status, 403, `the page at ${host}`);
  }
  for (const one of refused) t.match(await outcome(t, http, one), /403/, JSON.stringify(one));
  t.match(await call('INFO'), 'total_connections_received:0');
  for (const one of allowed) t.equal(await outcome(t, http, one), 'PONG', JSON.stringify(one));
  await t.rejects(open(t, http, {}, '/tab'), /404/);
  await t.rejects(inProcess(t, { 'http-origins': 'example.com' }), /an origin must be like/);
});

t.test('without a password, protected mode refuses what a proxy brings', async (t) => {
  const { call, http } = await inProcess(t, { 'http-origins': 'https://console.example' });
  const proxied = { origin: 'https://console.example' };
  t.match(await outcome(t, http, proxied), /DENIED/);
  t.match(await outcome(t, http, { ...proxied, host: 'console.example' }), /DENIED/);
  t.equal(await outcome(t, http), 'PONG');
  await call('CONFIG', 'SET', 'requirepass', 'secret');
  t.match(await outcome(t, http, proxied), /NOAUTH/);
});

t.test('it is a client: passwords, ACL, limits and CLIENT KILL apply', async (t) => {
  const config = { requirepass: 'secret', 'enable-debug-command': 'local', maxclients: 1 };
  const { call, http } = await inProcess(t, config);
  await call('ACL', 'SETUSER', 'ada', 'on', '>p', '~ada:*', '+@all');
  const page = await open(t, http);
  t.matchStrict(await page.call('HELLO', 3, 'AUTH', 'ada', 'wrong'), { code: 'WRONGPASS' });
  await page.call('HELLO', 3, 'AUTH', 'ada', 'p');
  t.matchStrict(await page.call('GET', 'other'), { code: 'NOPERM' });
  t.match((await page.call('DEBUG', 'SLEEP', 0)).message, /not allowed/);
  t.match(await outcome(t, http), /max number of clients/);
  t.match(await call('CLIENT', 'LIST'), `addr=127.0.0.1:${page.socket._socket.localPort} `);
  const blocked = page.call('BLPOP', 'ada:jobs', 0);
  await untilReply(() => call('INFO'), /blocked_clients:1/);
  await call('RPUSH', 'ada:jobs', 'one');
  t.strictSame(await blocked, ['ada:jobs', 'one']);
  await call('CLIENT', 'KILL', 'USER', 'ada');
  await page.closed;
  await untilReply(() => outcome(t, http), /NOAUTH/);
});

t.test('it is closed when its own login stops being valid, and only then', async (t) => {
  const { call, http } = await inProcess(t);
  await call('ACL', 'SETUSER', 'ada', 'on', '>old', '>new', '+@all');
  const [anonymous, old, renewed] = await Promise.all([0, 1, 2].map(() => open(t, http)));
  await old.call('AUTH', 'ada', 'old');
  await renewed.call('AUTH', 'ada', 'new');
  await call('ACL', 'SETUSER', 'ada', '<old');
  await old.closed;
  t.equal(await anonymous.call('PING'), 'PONG');
  await call('CONFIG', 'SET', 'requirepass', 'secret');
  await anonymous.closed;
  t.equal(await renewed.call('PING'), 'PONG');
  await call('ACL', 'SETUSER', 'ada', 'off');
  await renewed.closed;
});

t.test('requests may be cut anywhere, and messages have at most 1 MiB', async (t) => {
  const { call, http } = await inProcess(t);
  const page = await open(t, http);
  const value = 'abcdefg'.repeat(500_000);
  const pings = Array.from({ length: 20_000 }, () => encodeRequest(['INCR', 'n']));
  const bytes = Buffer.concat([encodeRequest(['SET', 'k', value]), ...pings]);
  for (let at = 0; at < bytes.length; at += 999_983)
    page.socket.send(bytes.subarray(at, at + 999_983));
  await untilReply(() => call('GET', 'n'), /^20000$/);

  const other = await open(t, http, { maxPayload: 2 ** 20 });
  t.ok((await other.call('GET', 'k')) === value);
  t.equal(await other.call('QUIT'), 'OK');
  await other.closed;
  page.socket.send(Buffer.alloc(2 ** 20 + 1, 10));
  await page.closed;
  await untilReply(() => call('INFO'), /connected_clients:0/);
});

t.test('a page that does not read is cut off at its output limit', async (t) => {
  const { call, http } = await inProcess(t, { 'client-output-buffer-limit': 'pubsub 1mb 0 0' });
  const page = await open(t, http);
  await page.call('SUBSCRIBE', 'news');
  page.socket.pause();
  await until(async () => (await call('PUBLISH', 'news', 'x'.repeat(500_000))) === 0);
  t.match(await call('INFO'), 'client_output_buffer_limit_disconnections:1');
});

t.test(
  'with TLS it needs a certificate, which may name its user',
  { skip: noOpenssl },
  async (t) => {
    const authority = new Authority(t);
    const own = authority.issue('server', { extensions: 'subjectAltName = IP:127.0.0.1' });
    const files = ['--tls-cert-file', own.cert, '--tls-key-file', own.key];
    const tls = ['--tls-port', `${await freePort()}`, '--tls-ca-cert-file', authority.cert];
    const { call, httpPort } = await startWithHttp(t, ...tls, ...files, '--io-threads', '2');
    await call('ACL', 'SETUSER', 'ada', 'on', '+@all');
    await call('CONFIG', 'SET', 'tls-auth-clients-user', 'CN');
    t.match(await outcome(t, httpPort, { ca: authority.trusted }), /403/);
    const page = await open(t, httpPort, identityOf(authority, authority.issue('ada')));
    t.equal(await page.call('ACL', 'WHOAMI'), 'ada');
  },
);

t.test('the page is small, has no data, and has a strict policy', async (t) => {
  const { call, http } = await inProcess(t, { 'http-origins': ':8099' });
  await call('SET', 'private-key', 'v');
  const { body, headers } = await get(http, '/');
  t.ok(Buffer.byteLength(body) <= 285_000);
  t.notMatch(body, 'private-key');
  const policy = headers['content-security-policy'];
  t.match(policy, /^default-src 'none'; script-src 'sha256-[^ ]+'; style-src 'sha256-/);
  t.match(policy, "connect-src 'self' ws://127.0.0.1:8099; frame-ancestors 'none'");
  t.match(
    readFileSync(join(ROOT, 'dist/bundle/LICENSES.txt'), 'utf8'),
    /^preact$.*^uplot$|^uplot$.*^preact$/ms,
  );
});

t.test(
  "a test's console is outside its history and faults, and ends with its last tab",
  async (t) => {
    const { server } = await startServer(t, { recordCommands: true });
    const opened = await server.console();
    const port = Number(new URL(opened.url).port);
    const seen = [];
    server.on('client', (client) => seen.push(client));
    const tabs = [await open(t, port, {}, '/tab'), await open(t, port, {}, '/tab')];
    await server.restart();
    server.faults.fail();
    server.faults.freeze();
    t.equal(await outcome(t, port), 'PONG');
    t.strictSame([server.commands.length, seen], [0, []]);
    for (const { socket } of tabs) socket.close();
    await opened.closed;
    await t.rejects(get(port, '/'), { code: 'ECONNREFUSED' });

    const again = await server.console();
    await server.close();
    await again.closed;
    await t.rejects(server.console(), /the server is closed/);
  },
);
