/** Programs with an HTTP port, and requests to it. */

import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import type { Test } from 'tap';
import { Decoder } from '../../protocol/reply-decoder.js';
import { closing } from './closing.js';
import { freePort } from './ports.js';
import { startProgram } from './program.js';
import { connect } from './wire.js';

/** @param options - Those of Node's `request`. With `ca` it uses TLS. */
export async function get(port: number, path: string, options = {}) {
  const { request } = 'ca' in options ? https : http;
  const sent = request({ host: '127.0.0.1', port, path, agent: false, ...options }).end();
  const [response] = await once(sent, 'response');
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

/** Returns a function that runs commands on a connection of its own. */
export async function callerAt(t: Test, port: number) {
  const wire = closing(t, await connect(port));
  return async (...words) => {
    // Concurrent calls share one write.
    wire.socket.cork();
    process.nextTick(() => wire.socket.uncork());
    const decoder = new Decoder();
    decoder.add(await wire.send(words.map((word) => (word.length >= 0 ? word : `${word}`))));
    return decoder.next();
  };
}

/** Starts the program with `http-port`, and resolves when it serves. */
export async function startWithHttp(t: Test, ...args: string[]) {
  const [port, httpPort] = [await freePort(), await freePort()];
  const ports = ['--port', `${port}`, '--http-port', `${httpPort}`];
  const program = startProgram(t, [...ports, '--save', '', ...args]);
  await program.says('Ready to accept connections');
  const call = await callerAt(t, port);
  return { program, port, httpPort, call, url: `http://127.0.0.1:${httpPort}/` };
}
