/** The HTTP port: probes, who may read the metrics, TLS, and requests that are refused. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import net from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { Authority, identityOf, noOpenssl } from '../../helpers/certificates.js';
import { callerAt, get, startWithHttp } from '../../helpers/http.js';
import { startServer } from '../../helpers/library.js';
import { LONG_RUN_ONLY } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { untilReply } from '../../helpers/until.js';

const answerOf = async (port, path, options?) => {
  const { status, body } = await get(port, path, options);
  return `${status} ${body.trim()}`;
};

async function inProcess(t, config = {}, options = {}) {
  const http = await freePort();
  return {
    http,
    ...(await startServer(t, { config: { 'http-port': http, ...config }, ...options })),
  };
}

/** Sends bytes, and resolves to all that comes back before the server closes. */
async function exchange(port: number, bytes: string): Promise<string> {
  const socket = net.connect(port, '127.0.0.1').on('error', () => {});
  let answer = '';
  socket.on('data', (data) => {
    answer += data;
  });
  socket.write(bytes);
  await new Promise((resolve) => socket.once('close', resolve));
  return answer;
}

t.test('without the port, no HTTP code is loaded', async (t) => {
  const probe = join(temporaryFolder(t), 'probe.cjs');
  const loaded = '[...process.moduleLoadList, ...Object.keys(require.cache)]';
  const report = `console.log('Loaded:', ${loaded}.filter((name) => /\\b_?http(_|$|-p)/.test(name)))`;
  writeFileSync(probe, `process.on('SIGUSR2', () => ${report});`);
  const program = startProgram(t, ['--port', `${await freePort()}`], '', ['-r', probe]);
  await program.says('Ready to accept');
  program.process.kill('SIGUSR2');
  await program.says('Loaded:');
  t.match(program.stdout(), 'Loaded: []');
});

t.test('a port that is taken ends the start', async (t) => {
  const { http } = await inProcess(t);
  const program = startProgram(t, ['--port', `${await freePort()}`, '--http-port', `${http}`]);
  const { code, stdout } = await program.ended();
  t.equal(code, 1);
  t.match(stdout, `Failed listening on 127.0.0.1:${http} (http): Address already in use`);
  await t.rejects(startServer(t, { config: { 'http-port': http } }), { code: 'EADDRINUSE' });
});

t.test('probes and metrics are answered during a busy script, and a long load', async (t) => {
  const args = ['--busy-reply-threshold', '10', '--enable-debug-command', 'yes'];
  const { call, httpPort, port, program } = await startWithHttp(t, ...args);
  t.equal(await answerOf(httpPort, '/readyz'), '200 ready');
  const script = (await callerAt(t, port))('EVAL', 'while true do end', 0);
  await untilReply(() => answerOf(httpPort, '/readyz'), /^503 BUSY/);
  t.equal(await answerOf(httpPort, '/healthz'), '200 ok');
  t.match(await answerOf(httpPort, '/metrics'), '\nvalkey_ts_ready 0');
  await call('SCRIPT', 'KILL');
  await script;
  await call('DEBUG', 'POPULATE', 100_000);
  await call('SAVE');
  program.process.kill('SIGTERM');
  await program.ended();

  const slowly = ['--key-load-delay', '1000', '--loading-process-events-interval-bytes', '1024'];
  const [other, http] = [await freePort(), await freePort()];
  const where = ['--port', `${other}`, '--http-port', `${http}`, '--dir', program.directory];
  await startProgram(t, [...where, ...slowly]).says('Listening on http://127.0.0.1');
  t.match(await answerOf(http, '/readyz'), /^503 LOADING/);
  t.equal(await answerOf(http, '/healthz'), '200 ok');
  t.match(await answerOf(http, '/metrics'), '\nredis_loading_dump_file 1');
});

t.test('a replica is ready from its first sync on, unless it refuses stale data', async (t) => {
  const primary = await startServer(t, { listen: true, clock: 'system' });
  await primary.call('CONFIG', 'SET', 'repl-diskless-sync-delay', 0);
  const { call, http } = await inProcess(t, {}, { clock: 'system' });
  await call('REPLICAOF', '127.0.0.1', await freePort());
  t.match(await answerOf(http, '/readyz'), /^503 the first sync/);
  await call('REPLICAOF', '127.0.0.1', primary.port);
  await untilReply(() => answerOf(http, '/readyz'), /^200/);
  await primary.server.close();
  await untilReply(() => call('INFO'), /link_status:down/);
  t.equal(await answerOf(http, '/readyz'), '200 ready');
  await call('CONFIG', 'SET', 'replica-serve-stale-data', 'no');
  t.match(await answerOf(http, '/readyz'), /^503 MASTERDOWN/);
});

t.test('the port of an in-process server closes and restarts with it', async (t) => {
  const { http, server } = await inProcess(t);
  await server.close();
  await t.rejects(get(http, '/healthz'), { code: 'ECONNREFUSED' });
  await server.restart();
  t.equal(await answerOf(http, '/readyz'), '200 ready');
});

t.test('metrics are for users who may run INFO', async (t) => {
  const users = { watcher: 'on >p:ä +info', app: 'on >p +get', gone: 'off >p +info' };
  const { call, http } = await inProcess(t, { requirepass: 'secret' }, { users });
  const status = async (auth) => (await get(http, '/metrics', { auth })).status;
  t.match((await get(http, '/metrics')).headers['www-authenticate'], /^Basic /);
  const logins = [undefined, ':secret', 'default:secret', 'watcher:p:ä', 'watcher:p', 'app:p'];
  t.strictSame(
    await Promise.all([...logins, 'gone:p'].map(status)),
    [401, 200, 200, 200, 401, 403, 401],
  );
  t.match(await call('INFO', 'stats'), /denied_auth:2\r\nacl_access_denied_cmd:1/);
  t.match(`${await call('ACL', 'LOG')}`, /username,watcher.*name=\/metrics/);
  t.equal(await answerOf(http, '/readyz'), '200 ready');
});

const ownAddress = Object.values(networkInterfaces())
  .flat()
  .find(({ family, internal }) => family === 'IPv4' && !internal)?.address;

const onNetwork = { skip: !ownAddress && 'SKIPPED: this machine has only loopback addresses' };
t.test('protected mode keeps metrics from other addresses', onNetwork, async (t) => {
  const { call, http } = await inProcess(t);
  const remote = { localAddress: ownAddress };
  t.match(await answerOf(http, '/metrics', remote), /^403 In protected mode/);
  t.equal(await answerOf(http, '/healthz', remote), '200 ok');
  await call('CONFIG', 'SET', 'protected-mode', 'no');
  t.match(await answerOf(http, '/metrics', remote), /^200/);
});

t.test('with TLS, metrics need a certificate and probes none', { skip: noOpenssl }, async (t) => {
  const authority = new Authority(t);
  const own = authority.issue('server', { extensions: 'subjectAltName = IP:127.0.0.1' });
  const files = ['--tls-cert-file', own.cert, '--tls-key-file', own.key];
  const tls = ['--tls-port', `${await freePort()}`, '--tls-ca-cert-file', authority.cert];
  const { call, httpPort } = await startWithHttp(t, ...tls, ...files);
  const anonymous = { ca: authority.trusted };
  const watcher = identityOf(authority, authority.issue('watcher'));
  const stranger = identityOf(authority, new Authority(t).issue('watcher'));
  t.equal(await answerOf(httpPort, '/readyz', anonymous), '200 ready');
  t.match(await answerOf(httpPort, '/metrics', anonymous), /^403 A client certificate/);
  t.match(await answerOf(httpPort, '/metrics', watcher), /^200/);
  await t.rejects(get(httpPort, '/metrics', stranger), /socket hang up|ECONNRESET|EPIPE|alert/);
  await t.rejects(get(httpPort, '/healthz'), /socket hang up|ECONNRESET|EPIPE|alert/, 'plain HTTP');

  await call('ACL', 'SETUSER', 'watcher', 'on', '+info');
  await call('CONFIG', 'SET', 'requirepass', 'secret', 'tls-auth-clients', 'optional');
  t.match(await answerOf(httpPort, '/metrics', watcher), /^401/);
  t.match(await answerOf(httpPort, '/metrics', { ...anonymous, auth: ':secret' }), /^200/);
  await call('CONFIG', 'SET', 'tls-auth-clients-user', 'CN');
  t.match(await answerOf(httpPort, '/metrics', watcher), /^200/);
});

t.test('what is too large or no HTTP is refused at once', async (t) => {
  const { http } = await inProcess(t);
  const start = 'GET /healthz HTTP/1.1\r\nHost: localhost\r\n';
  t.match(await exchange(http, '*1\r\n$4\r\nPING\r\n'), /^HTTP\/1.1 400/);
  t.match(await exchange(http, `${start}X: ${'x'.repeat(17_000)}\r\n\r\n`), /^HTTP\/1.1 431/);
  t.match(await exchange(http, `${start}Content-Length: 9999999999\r\n\r\n`), /^HTTP\/1.1 413/);
  t.match(await answerOf(http, '/metrics', { method: 'POST' }), /^405/);
  t.match(await answerOf(http, '/../valkey.conf'), /^404/);
  const offer = { headers: { connection: 'Upgrade', upgrade: 'h2c' } };
  t.equal(await answerOf(http, '/readyz', offer), '200 ready', 'an offer of HTTP/2 is ignored');
  t.equal(await answerOf(http, '/healthz?probe', { method: 'HEAD' }), '200 ');
});

t.test('idle connections lock out no probe', async (t) => {
  const { http } = await inProcess(t);
  const idle = Array.from({ length: 150 }, () => net.connect(http, '127.0.0.1').resume());
  t.teardown(() => idle.map((socket) => socket.destroy()));
  await Promise.race(idle.map((socket) => once(socket, 'close')));
  t.equal(await answerOf(http, '/healthz'), '200 ok');
});

t.test('a request that does not end is cut off', LONG_RUN_ONLY, async (t) => {
  const { http } = await inProcess(t);
  t.equal(await exchange(http, 'GET /healthz HTTP/1.1\r\n'), '');
});
