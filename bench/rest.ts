/** Requests a second over the REST API, beside a server of `node:http` that only reads the body and answers. */

import { once } from 'node:events';
import net from 'node:net';
import { freePort } from '../tests/helpers/ports.js';
import { rateCells } from './figures.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { contestants, MeasuredServer } from './servers.js';

const CLIENTS = 50;
const ANSWER = '{"result":"OK"}';
const BODY = JSON.stringify(['SET', 'key', 'x'.repeat(100)]);
const REQUEST = `POST / HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer token\r\nUpstash-Encoding: base64\r\nContent-Length: ${BODY.length}\r\n\r\n${BODY}`;
const BARE = `
  require('node:http')
    .createServer((request, response) =>
      request.resume().on('end', () => {
        response.writeHead(200, { 'Content-Type': 'application/json', 'Content-Length': ${ANSWER.length} });
        response.end('${ANSWER}');
      }))
    .listen(Number(process.argv.at(-1)), '127.0.0.1', () => console.log('Ready to accept connections'));`;

/** Each client sends its next request when it has an answer. */
async function perSecond(port: number, requests: number): Promise<number> {
  let left = requests;
  const client = async () => {
    const socket = net.connect(port, '127.0.0.1');
    socket.on('data', (bytes) => {
      if (!bytes.includes(ANSWER)) socket.destroy(new Error(`Unexpected answer: ${bytes}`));
      else if (left-- > 0) socket.write(REQUEST);
      else socket.end();
    });
    socket.write(REQUEST);
    await once(socket, 'close');
  };
  const startMs = performance.now();
  await Promise.all(Array.from({ length: CLIENTS }, client));
  return ((requests + CLIENTS) * 1000) / (performance.now() - startMs);
}

export async function rest({ figures, requests, rounds }: BenchOptions): Promise<void> {
  title(`REST: SET from ${CLIENTS} connections`, 'node:http');
  const bare = { name: 'node:http', command: [process.execPath, '-e', BARE, '--'] as const };
  const ports = [await freePort(), await freePort()] as const;
  const servers = [
    await MeasuredServer.start(contestants()[0], () => [
      '--rest-token',
      'token',
      '--http-port',
      `${ports[0]}`,
    ]),
    await MeasuredServer.start(bare, () => [`${ports[1]}`]),
  ];
  try {
    const [ours, real]: [number[], number[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      ours.push(await perSecond(ports[0], requests / 10));
      real.push(await perSecond(ports[1], requests / 10));
    }
    report({ name: 'requests a second', ours, real, digits: 0 });
    figures.set('commands', 'SET over REST', rateCells({ ours, real }));
  } finally {
    for (const server of servers) await server.stop();
  }
}
