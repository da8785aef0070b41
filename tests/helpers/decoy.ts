/** Stands for a developer's own server, which no test may reach. It runs in a thread, whose sockets are its own. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Test } from 'tap';
import { freePort } from './ports.js';

const DECOY = `
  const { parentPort, workerData: { count, port } } = require('node:worker_threads');
  const server = require('node:net').createServer((socket) => {
    Atomics.add(count, 0, 1);
    socket.on('error', () => {}).on('data', (bytes) => {
      Atomics.add(count, 1, bytes.length);
      socket.end('+decoy\\r\\n');
    });
  });
  server.listen(port, '127.0.0.1', () => parentPort.postMessage('ready'));
`;

export async function startDecoy(t: Test) {
  // Claims outlive their tests, and the system could assign a port that an earlier test has claimed.
  const port = await freePort();
  const count = new Int32Array(new SharedArrayBuffer(8));
  const worker = new Worker(DECOY, { eval: true, workerData: { count, port } });
  t.teardown(() => worker.terminate());
  await once(worker, 'message');
  return {
    port,
    address: `127.0.0.1:${port}`,
    connections: () => Atomics.load(count, 0),
    bytes: () => Atomics.load(count, 1),
  };
}
