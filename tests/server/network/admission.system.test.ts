/** A server that its clients keep busy admits new connections, and goes on serving during a flood of them. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import t from 'tap';
import { Authority, noOpenssl } from '../../helpers/certificates.js';
import { startServer } from '../../helpers/server.js';
import { until } from '../../helpers/until.js';

const [BUSY, NEWCOMERS] = [30, 100];

/** Starts a server with clients that send one request after another. */
async function startBusy(t, isSecure: boolean, perCycle: number) {
  const name = isSecure ? 'max-new-tls-connections-per-cycle' : 'max-new-connections-per-cycle';
  const started = await startServer(t, {
    config: { [name]: perCycle, ...(isSecure && tlsSettings(t)) },
    listen: true,
    tls: isSecure,
  });
  const { context, listener } = started.server.engine;
  const sockets = [];
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
  });
  const address = { host: '127.0.0.1', port: listener.portFor(isSecure) };
  const connect = (withTls = isSecure) => {
    const ca = withTls && readFileSync(context.config.values.tlsCaCertFile);
    const socket = withTls ? tls.connect({ ...address, ca }) : net.connect(address);
    sockets.push(socket.on('error', () => {}));
    return socket;
  };
  const served = Array.from({ length: BUSY }, () => 0);
  for (const i of served.keys()) {
    const socket = connect().on('data', () => {
      served[i]++;
      socket.write('INCR n\r\n');
    });
    socket.write('INCR n\r\n');
  }
  await until(() => served.every((count) => count > 2));
  return { ...started, connect, context, connections: listener.connections, served };
}

function tlsSettings(t) {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('server', { extensions: 'subjectAltName = IP:127.0.0.1' });
  return {
    'tls-auth-clients': 'no',
    'tls-ca-cert-file': authority.cert,
    'tls-cert-file': cert,
    'tls-key-file': key,
  };
}

for (const [isSecure, skip] of [
  [false, false],
  [true, noOpenssl],
] as const) {
  for (const perCycle of [1, 10, 25]) {
    const title = `a busy server accepts ${perCycle} per round, ${isSecure ? 'with' : 'without'} TLS`;
    t.test(title, { skip }, async (t) => {
      const { connect, connections, context } = await startBusy(t, isSecure, perCycle);
      const method = isSecure ? 'acceptSecure' : 'accept';
      const accept = connections[method];
      /** How many commands had run when each connection was accepted. */
      const counts = [];
      connections[method] = (...args) => {
        counts.push(context.stats.commandsProcessed);
        accept.apply(connections, args);
      };
      for (let i = 0; i < NEWCOMERS; i++) connect(false);
      await until(() => counts.length === NEWCOMERS);
      const rounds = (counts.at(-1) - counts[0]) / BUSY;
      const wanted = NEWCOMERS / perCycle;
      // Clients may also be served before an iteration's connection. Those in this process answer one iteration later.
      t.ok(rounds <= 2 * wanted + 2 && rounds >= wanted / 2 - 2, `${rounds} rounds`);
      const inRow = Math.max(
        ...counts.map((one) => counts.filter((other) => other === one).length),
      );
      t.ok(inRow <= perCycle + 2, `${inRow} connections without a request between them`);
    });
  }
}

t.test('clients that wait for new connections take no memory', async (t) => {
  const { call, connect, served } = await startBusy(t, false, 10);
  const newcomers = Array.from({ length: NEWCOMERS }, () => connect());
  await Promise.all(newcomers.map((socket) => once(socket.end('PING\r\n'), 'data')));
  const sizes = [...(await call('CLIENT', 'LIST')).matchAll(/qbuf=(\d+) qbuf-free=(\d+)/g)];
  t.equal(Math.max(...sizes.map(([, used, free]) => Number(used) + Number(free))), 0);
  const before = [...served];
  await until(() => served.every((count, i) => count > before[i]));
});

t.test('maxclients-reserved keeps connections free for priority-subnets', async (t) => {
  const config = { maxclients: 5, 'maxclients-reserved': 2, 'priority-subnets': '127.0.0.2/31' };
  const { call, port } = await startServer(t, { config, listen: true });
  await call('PING');
  const flagsFrom = async (localAddress: string) => {
    const socket = net.connect({ host: '127.0.0.1', port, localAddress }).on('error', () => {});
    t.teardown(() => socket.destroy());
    socket.write('CLIENT INFO\r\n');
    return /flags=(\w+)|max number/.exec(`${await once(socket, 'data')}`)?.[1] ?? 'rejected';
  };
  const flags = [];
  for (const last of [1, 1, 1, 1, 2, 3, 2]) flags.push(await flagsFrom(`127.0.0.${last}`));
  t.strictSame(flags, ['N', 'N', 'N', 'rejected', 'H', 'H', 'rejected']);
  t.match(await call('INFO'), /connected_priority_clients:2.*rejected_priority_connections:1/s);
  await call('CLIENT', 'KILL', 'FLAGS', 'H');
  t.match(await call('INFO'), 'connected_priority_clients:0');
});
