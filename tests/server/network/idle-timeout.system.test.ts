/** `timeout` closes only clients that neither send nor receive. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import t from 'tap';
import { Authority, noOpenssl } from '../../helpers/certificates.js';
import { closing } from '../../helpers/closing.js';
import { startServer } from '../../helpers/server.js';
import { until, untilReply } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const MIB = 2 ** 20;

t.test('the reply to a blocked request restarts the idle time', async (t) => {
  const { call, clock, port } = await startServer(t, { listen: true, config: { timeout: 10 } });
  const worker = closing(t, await connect(port));
  const job = worker.send(['BLPOP', 'jobs', '0']);
  await untilReply(() => call('INFO'), /blocked_clients:1/);
  await clock.advance(60_000);
  await call('RPUSH', 'jobs', 'one');
  await job;
  await clock.advance(9000);
  t.match(await call('CLIENT', 'LIST'), /idle=9 .*cmd=blpop/);
  await clock.advance(2000);
  await worker.closed();
});

for (const isSecure of [false, true]) {
  const title = `a download lasts while it advances, ${isSecure ? 'with' : 'without'} TLS`;
  t.test(title, { skip: isSecure && noOpenssl }, async (t) => {
    const authority = isSecure && new Authority(t);
    const files =
      isSecure && authority.issue('server', { extensions: 'subjectAltName = IP:127.0.0.1' });
    const secure = isSecure && {
      'tls-auth-clients': 'no',
      'tls-cert-file': files.cert,
      'tls-key-file': files.key,
    };
    const options = { config: { timeout: 10, ...secure }, listen: true, tls: isSecure };
    const { call, clock, server } = await startServer(t, options);
    const { clients, listener } = server.engine;
    await call('SETRANGE', 'big', 80 * MIB, 'x');
    const address = { host: '127.0.0.1', port: listener.portFor(isSecure) };
    const socket = isSecure
      ? tls.connect({ ...address, ca: readFileSync(authority.cert) })
      : net.connect(address);
    t.teardown(() => socket.destroy());
    socket.on('error', () => {}).write('GET big\r\n');
    await once(socket, 'readable');
    const client = [...clients.values()].find(({ transport }) => transport?.isSocket);
    for (let round = 0, read = 0; round < 3; round++) {
      await clock.advance(8000);
      t.notOk(client.closed);
      // That is more than the system's buffers hold.
      while (read < (round + 1) * 16 * MIB && !client.closed) {
        const bytes = socket.read();
        if (bytes === null) await once(socket, 'readable');
        else read += bytes.length;
      }
    }
    await until(() => clock.advance(1000).then(() => client.closed));
  });
}

const SLOW_SCRIPT = `local start = redis.call('TIME')[1] while redis.call('TIME')[1] - start < 2 do end`;

for (const request of [
  ['DEBUG', 'SLEEP', '1.1'],
  ['EVAL', SLOW_SCRIPT, '0'],
]) {
  t.test(`the time of a slow ${request[0]} is not idle time`, async (t) => {
    const config = { 'busy-reply-threshold': 1, 'enable-debug-command': 'yes' };
    const { port, server } = await startServer(t, { clock: 'system', config, listen: true });
    const { clients, context } = server.engine;
    const wire = closing(t, await connect(port));
    const sentAtMs = context.steadyMs;
    await wire.send(request);
    const client = [...clients.values()].find(({ transport }) => transport?.isSocket);
    t.ok(client.stats.lastInteractionAtMs >= sentAtMs + 900);
  });
}
