/** The clock `skip` makes no jump while other work is under way, and jumps as soon as that has ended. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { Authority, identityOf, noOpenssl } from '../helpers/certificates.js';
import { ROOT } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { project } from '../helpers/project.js';

const HEAD = `import assert from 'node:assert/strict'; import { once } from 'node:events'; import http from 'node:http'; import net from 'node:net';
  import { setTimeout as sleep } from 'node:timers/promises';
  const HOUR = 3_600_000, ports = JSON.parse(process.argv[2]);
  /** The work must end before a timer. Returns for how long the next jump is then put off, in real time. */
  async function pauseAfter(work) {
    const timer = sleep(HOUR, 'time has jumped');
    assert.equal(await Promise.race([timer, work.then(() => 'ended')]), 'ended');
    const endedMs = performance.nodeTiming.duration;
    await timer;
    return performance.nodeTiming.duration - endedMs;
  }`;

// The services mostly wait.
t.jobs = 4;

async function run(t, code: string, ports = {}) {
  const { cwd, run } = project(t, { 'main.mjs': code, 'late.mjs': '' });
  const flags = ['--no-warnings', '--import', 'valkey-ts/register'];
  const result = await run([process.execPath, ...flags, 'main.mjs', JSON.stringify(ports)], {
    VALKEY_TS_CLOCK: 'skip',
  });
  return { ...result, cwd };
}

async function passes(t, code: string, ports = {}) {
  const result = await run(t, `${HEAD}\n${code}\nprocess.exit();`, ports);
  t.equal(result.code, 0, 'it passes', result);
  return result.stderr;
}

async function listen(t, server): Promise<number> {
  server.on('connection', (socket) => {
    socket.on('error', () => {});
    t.teardown(() => socket.destroy());
  });
  t.teardown(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server.address().port;
}

/** Sends the headers immediately, and ends after the milliseconds in the path. */
function slowly(request, response): void {
  response.writeHead(200).write('a');
  setTimeout(() => response.end(), Number(request.url.slice(1)));
}

t.test("every asynchronous function of Node's modules", { skip: noOpenssl }, async (t) => {
  const dns = createSocket('udp4').on('message', (query, { address, port }) => {
    // The flags say that the name does not exist.
    query.writeUInt16BE(0x8183, 2);
    setTimeout(() => dns.send(query, port, address), 10);
  });
  t.teardown(() => dns.close());
  await once(dns.bind(0, '127.0.0.1'), 'listening');
  const authority = new Authority(t);
  const plain = (socket) => setTimeout(() => socket.resume().end('a'), 50);
  const ports = {
    closed: await freePort(),
    dns: dns.address().port,
    http: await listen(t, http.createServer(slowly)),
    http2: await listen(t, http2.createServer(slowly)),
    https: await listen(
      t,
      https.createServer(identityOf(authority, authority.issue('server')), slowly),
    ),
    plain: await listen(t, net.createServer({ allowHalfOpen: true }, plain)),
  };
  const sweep = readFileSync(join(ROOT, 'tests/fixtures/skip/sweep.mjs'), 'utf8');
  const { code, cwd, stderr, stdout } = await run(t, sweep, ports);
  t.equal(
    stdout,
    '[]\n',
    `exit code ${code} after ${readFileSync(join(cwd, 'running'))}: ${stderr}`,
  );
});

t.test('an answer of HTTP lasts until its end, however long its pauses', async (t) => {
  await passes(
    t,
    `import http2 from 'node:http2'; import { text } from 'node:stream/consumers';
    const url = 'http://127.0.0.1:' + ports.http + '/1200';
    await pauseAfter(fetch(url).then((response) => response.text()));
    await pauseAfter(once(http.get(url), 'response').then(([response]) => text(response)));
    await pauseAfter(text(http2.connect('http://127.0.0.1:' + ports.http2).request({ ':path': '/1200' })));
    assert.ok((await pauseAfter(once(http.get(url.replace('1200', '0')), 'response'))) < 900, 'a body need not be read');`,
    {
      http: await listen(t, http.createServer(slowly)),
      http2: await listen(t, http2.createServer(slowly)),
    },
  );
});

t.test('an unknown service is awaited until it answers, and for a second more', async (t) => {
  const answer = (socket) =>
    socket.on('data', () => [1200, 1500].map((ms) => setTimeout(() => socket.write(`${ms}`), ms)));
  const upgrading = http.createServer().on('upgrade', (_, socket) => {
    socket.write('HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: any\r\n\r\n');
    answer(socket);
  });
  const stderr = await passes(
    t,
    `const ask = (socket) => new Promise((done) => socket.on('data', (bytes) => bytes.includes('1500') && done()).write('a'));
    assert.ok((await pauseAfter(ask(net.connect(ports.plain, '127.0.0.1')))) > 900);
    const request = http.get({ host: '127.0.0.1', port: ports.http, headers: { connection: 'upgrade', upgrade: 'any' } });
    assert.ok((await pauseAfter(once(request, 'upgrade').then(([, socket]) => ask(socket)))) > 900);`,
    { http: await listen(t, upgrading), plain: await listen(t, net.createServer(answer)) },
  );
  t.match(
    stderr,
    /^valkey-ts: main.mjs: skipped \d.*; waited \d.* s in real time for 127.0.0.1:\d+ \(.* s\), 127/,
  );
});

t.test('an answer of Postgres ends with ReadyForQuery', async (t) => {
  const message = (type, body) =>
    Buffer.from([type.charCodeAt(0), 0, 0, 0, body.length + 4, ...Buffer.from(body)]);
  const ready = message('Z', 'I');
  const postgres = net.createServer({ noDelay: true }, (socket) =>
    socket.on('data', (bytes) => {
      if (bytes[0] === 0)
        return void socket.write(Buffer.concat([message('R', '\0\0\0\0'), ready]));
      if (bytes.includes('LISTEN')) {
        setTimeout(() => socket.write(message('A', 'done')), 200);
        return void socket.write(ready);
      }
      // The answer to the first of two queries, a notice that looks like the end, and the rest in two parts.
      socket.write(Buffer.concat([ready, message('N', ready)]));
      setTimeout(() => socket.write(message('C', 'done').subarray(0, 3)), 1200);
      setTimeout(
        () => socket.write(Buffer.concat([message('C', 'done').subarray(3), ready])),
        1220,
      );
    }),
  );
  await passes(
    t,
    `const socket = net.connect(ports.postgres, '127.0.0.1');
    const sized = (text) => Buffer.from([0, 0, 0, text.length + 4, ...Buffer.from(text)]);
    const query = (text) => Buffer.concat([Buffer.from('Q'), sized(text)]);
    const ask = (bytes, end) => new Promise((done) => socket.on('data', (reply) => reply.includes(end) && done()).write(bytes));
    await pauseAfter(ask(sized('\\0\\x03\\0\\0user\\0a\\0\\0'), 'Z'));
    assert.ok((await pauseAfter(ask(Buffer.concat([query('a'), query('b')]), 'done'))) < 900);
    await pauseAfter(ask(query('LISTEN a'), 'done'));
    await once(socket.destroy(), 'close');
    const answered = Promise.withResolvers();
    const onread = { buffer: new Uint8Array(100), callback: answered.resolve };
    net.connect({ host: '127.0.0.1', port: ports.postgres, onread }).write(sized('\\0\\x03\\0\\0user\\0a\\0\\0'));
    assert.ok((await pauseAfter(answered.promise)) < 900, 'a socket that reads into its own buffer');`,
    { postgres: await listen(t, postgres) },
  );
});

t.test('servers of this thread wait for skipped timers, and show their time', async (t) => {
  const stderr = await passes(
    t,
    `import http2 from 'node:http2'; import Redis from 'ioredis'; import { createServer } from 'valkey-ts';
    const answer = (_, response) => setTimeout(() => response.end(), 60_000);
    const started = async (server, ...at) => (await once(server.listen(...at), 'listening'), server.address().port);
    const isNow = (date) => assert.ok(Math.abs(Date.now() - Date.parse(date)) < 30_000, date);
    const url = 'http://127.0.0.1:' + (await started(http.createServer(answer), 0));
    isNow((await fetch(url)).headers.get('date'));
    await started(http.createServer(answer), 'socket');
    isNow((await once(http.get({ socketPath: 'socket' }), 'response'))[0].headers.date);
    const session = http2.connect('http://127.0.0.1:' + (await started(http2.createServer(answer), 0)));
    isNow((await once(session.request(), 'response'))[0].date);
    const own = await started(http.createServer((_, response) => response.setHeader('date', 'mine').end()), 0);
    assert.equal((await fetch('http://127.0.0.1:' + own)).headers.get('date'), 'mine');
    const redis = new Redis((await createServer()).url, { commandTimeout: HOUR });
    assert.equal(await redis.blpop('none', 600), null);

    const socket = net.connect(own, '127.0.0.1').on('timeout', () => assert.fail('the old timeout'));
    for (let i = 0; i < 10; i++) await sleep(500, socket.setTimeout(3000));
    const start = Date.now();
    await once(socket.removeAllListeners('timeout').setTimeout(20_000), 'timeout');
    assert.equal(Math.round((Date.now() - start) / 1000), 20);`,
  );
  t.notMatch(stderr, 'waited');
});

t.test('an unknown resource of an add-on counts for a second', async (t) => {
  const glide = JSON.stringify(import.meta.resolve('@valkey/valkey-glide'));
  t.match(
    await passes(t, `await import(${glide}); await sleep(HOUR);`),
    /skipped (59.\d|60.0) min/,
  );
});

t.test('a limit alone causes no jump, and an idle child is named', async (t) => {
  const stderr = await passes(
    t,
    `import { spawn } from 'node:child_process'; import { test } from 'node:test'; import Redis from 'ioredis';
    let passed = 0;
    await test('an event that nothing announces', { timeout: 60_000 }, async () => {
      await new Redis().set('a', 1, 'EX', 3600);
      spawn('sh', ['-c', 'sleep 1.5; kill -USR2 ' + process.pid], { stdio: 'ignore' }).unref();
      await once(process, 'SIGUSR2');
      passed++;
    });
    const idle = spawn('cat');
    await sleep(1500);
    idle.kill();
    assert.equal(passed, 1);`,
  );
  t.match(stderr, /skipped 0.\d s; waited \d.* a child process/);
});
