/** What the server does with the system's sockets. */
import { once } from 'node:events';
import net from 'node:net';
import t from 'tap';
import { freePort } from '../../helpers/ports.js';
import { startServer } from '../../helpers/server.js';
import { until } from '../../helpers/until.js';

/** Collects the arguments of `setKeepAlive` by the port of the socket's peer. */
function watchKeepAlive(t): Map<number, unknown[]> {
  const { setKeepAlive } = net.Socket.prototype;
  const calls = new Map();
  net.Socket.prototype.setKeepAlive = function (...args) {
    calls.set(this.remotePort, args);
    return setKeepAlive.apply(this, args);
  };
  t.teardown(() => {
    net.Socket.prototype.setKeepAlive = setKeepAlive;
  });
  return calls;
}

t.test('three probes follow the idle time, within as many seconds again', async (t) => {
  const calls = watchKeepAlive(t);
  const { call, port } = await startServer(t, { listen: true });
  for (const [seconds, idleMs, intervalMs] of [
    [300, 300_000, 100_000],
    [2, 2000, 1000],
    [2 ** 31 - 1, 32_767_000, 10_922_000],
  ]) {
    await call('CONFIG', 'SET', 'tcp-keepalive', seconds);
    const socket = net.connect(port, '127.0.0.1');
    await once(socket, 'connect');
    await until(() => calls.has(socket.localPort));
    t.strictSame(calls.get(socket.localPort), [true, idleMs, intervalMs, 3]);
    socket.destroy();
  }
});

t.test('the cluster bus is probed after twice the node timeout', async (t) => {
  const calls = watchKeepAlive(t);
  const port = await freePort();
  const config = { 'cluster-enabled': 'yes', 'cluster-node-timeout': 6000 };
  const { server } = await startServer(t, { config });
  server.engine.cluster.bus.listen({ host: '127.0.0.1', port });
  const socket = net.connect(port, '127.0.0.1');
  t.teardown(() => void socket.destroy());
  await once(socket, 'connect');
  await until(() => calls.has(socket.localPort));
  t.strictSame(calls.get(socket.localPort), [true, 12_000, 4000, 3]);
});

t.test('all that a primary has sent before its stream begins is applied at once', async (t) => {
  const { call, server } = await startServer(t);
  const primary = net.createServer().listen(0, '127.0.0.1');
  t.teardown(() => void primary.close());
  await once(primary, 'listening');
  const socket = net.connect(primary.address().port, '127.0.0.1');
  t.teardown(() => void socket.destroy());
  await once(socket, 'connect');
  socket.pause();
  const increment = () => Buffer.from('*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n');
  for (let i = 0; i < 3; i++) socket.push(increment());
  server.engine.listener.connections.servePrimary(socket, increment(), 0);
  t.equal(socket.readableLength, 0, 'so the socket can be read without its stream');
  t.equal(await call('GET', 'n'), '4');
});
