/** A full sync ends while clients write as fast as they can. The verdict depends on bytes, not on a time. */
import net from 'node:net';
import t, { type Test } from 'tap';
import { Authority } from '../../helpers/certificates.js';
import { callerAt } from '../../helpers/http.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram } from '../../helpers/program.js';
import { until } from '../../helpers/until.js';
import { encodeRequest } from '../../helpers/wire.js';

const [CLIENTS, DEPTH] = [50, 300];

function flood(t: Test, port: number): void {
  const requests = Array.from({ length: DEPTH }, (_, i) => ['SET', `${i}`, 'v'.repeat(100)]);
  const pipeline = Buffer.concat(requests.map(encodeRequest));
  for (let i = 0; i < CLIENTS; i++) {
    const socket = net.connect(port, '127.0.0.1').on('error', () => {});
    let received = 0;
    socket.on('data', ({ length }) => {
      received += length;
      if (received % (DEPTH * '+OK\r\n'.length) === 0) socket.write(pipeline);
    });
    socket.write(pipeline);
    t.teardown(() => void socket.destroy());
  }
}

const WAYS = {
  diskless: [],
  'by disk': ['--repl-diskless-sync', 'no'],
  'with I/O threads': ['--io-threads', '3'],
  'over TLS': [],
};

for (const [way, args] of Object.entries(WAYS)) {
  t.test(`the first snapshot arrives under deep pipelines: ${way}`, async (t) => {
    const [port, tlsPort, replicaPort] = [await freePort(), await freePort(), await freePort()];
    const authority = new Authority(t);
    const { cert, key } = authority.issue('server');
    const isSecure = way === 'over TLS';
    const files = [
      '--tls-cert-file',
      cert,
      '--tls-key-file',
      key,
      '--tls-ca-cert-file',
      authority.cert,
    ];
    const shared = [
      '--save',
      '',
      '--enable-debug-command',
      'yes',
      '--repl-diskless-sync-delay',
      '0',
      ...files,
    ];
    const primary = startProgram(t, [
      ...shared,
      ...args,
      '--port',
      `${port}`,
      '--tls-port',
      `${tlsPort}`,
    ]);
    const replica = startProgram(t, [
      ...shared,
      '--port',
      `${replicaPort}`,
      '--tls-replication',
      isSecure ? 'yes' : 'no',
    ]);
    for (const program of [primary, replica]) await program.says('Ready to accept');
    const [call, callReplica] = [await callerAt(t, port), await callerAt(t, replicaPort)];
    await call('DEBUG', 'POPULATE', 300_000, 'old', 100);
    flood(t, port);
    await until(() => call('EXISTS', DEPTH - 1));
    await callReplica('REPLICAOF', '127.0.0.1', isSecure ? tlsPort : port);
    await Promise.race([
      replica.says('Loading DB in memory'),
      primary.says('output buffer limits').catch(() => {}),
    ]);
    t.notMatch(primary.stdout(), 'output buffer limits');
  });
}
