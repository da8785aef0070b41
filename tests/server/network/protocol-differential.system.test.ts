/** Sends invalid requests to Valkey and ours, and runs the fuzzer of valkey-benchmark against ours. */

import { spawn } from 'node:child_process';
import net from 'node:net';
import t from 'tap';
import { createServer } from '../../../in-process/index.js';
import { closing } from '../../helpers/closing.js';
import { ODD_FRAMES, randomPieces, randomStream, withoutIds } from '../../helpers/frames.js';
import { FULL_RUN_ONLY } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { startServing } from '../../helpers/program.js';
import {
  findReference,
  isReferenceCurrent,
  likeReference,
  needReference,
} from '../../helpers/reference.js';
import { seeded } from '../../helpers/seeded.js';
import { connect } from '../../helpers/wire.js';

/** Connects, writes the pieces and closes the sending half. Resolves to all that the server sent until it closed. */
function talk(port: number, pieces: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
    let text = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      text += chunk;
    });
    // The server never reads bytes after a protocol error, so the connection ends by a reset.
    socket.once('error', () => {});
    socket.once('end', () => socket.end());
    socket.once('close', () => resolve(withoutIds(text)));
    for (const piece of pieces) socket.write(piece, 'latin1');
    socket.end();
  });
}

/** Whether the server closes a connection that sent these bytes, before it has answered 20 requests of another one. */
async function closes(port: number, bytes: string): Promise<boolean> {
  const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  let closed = false;
  socket.once('error', () => {});
  socket.resume().once('end', () => {
    closed = true;
  });
  await new Promise((resolve) => socket.write(bytes, 'latin1', resolve));
  const other = await connect(port);
  for (let i = 0; i < 20 && !closed; i++) await other.send(['PING']);
  other.close();
  socket.destroy();
  return closed;
}

t.test('invalid frames have the same effect as on Valkey', async (t) => {
  const reference = await needReference(t);
  if (reference === null) return;
  const server = closing(t, await createServer({ config: likeReference() }));
  for (const frame of ODD_FRAMES) {
    const shown = JSON.stringify(frame.slice(0, 60));
    t.equal(await talk(server.port, [frame]), await talk(reference.port, [frame]), shown);
    t.equal(await closes(server.port, frame), await closes(reference.port, frame), shown);
  }
});

t.test('random streams of valid and damaged requests get the same replies', async (t) => {
  const random = seeded(t);
  const reference = await needReference(t);
  if (reference === null) return;
  const server = closing(t, await createServer({ config: likeReference() }));
  for (let i = 0; i < 1000; i++) {
    const stream = `FLUSHALL\r\n${randomStream(random)}`;
    const ours = await talk(server.port, randomPieces(random, stream, 4));
    const real = await talk(reference.port, [stream]);
    // Valkey 9.1.2 never answers an inline request with a zero byte.
    const unanswered = '-ERR Protocol error: embedded NUL byte in inline request\r\n';
    if ((isReferenceCurrent() ? ours : ours.replace(unanswered, '')) !== real)
      t.equal(ours, real, JSON.stringify(stream));
  }
  t.equal(server.engine.context.stats.unexpectedErrors, 0);
});

/**
 * Starts a proxy to our server that replies to COMMAND DOCS like Valkey. The fuzzer builds its requests from
 * that reply, and crashes when a command that it expects is missing.
 */
async function withMenuOf(t: Tap, realPort: number, port: number) {
  const proxy = { port: await freePort(), forwardedBytes: 0 };
  const real = await connect(realPort);
  const menu = await real.send(['COMMAND', 'DOCS']);
  real.close();
  const front = net.createServer((socket) => {
    const behind = net.connect(port, '127.0.0.1');
    const drop = () => {
      socket.destroy();
      behind.destroy();
    };
    for (const one of [socket, behind]) one.on('error', drop).on('close', drop);
    behind.pipe(socket, { end: false });
    socket.on('data', (bytes: Buffer) => {
      if (bytes.includes('COMMAND\r\n$4\r\nDOCS\r\n')) socket.write(menu);
      else {
        proxy.forwardedBytes += bytes.length;
        behind.write(bytes);
      }
    });
  });
  await new Promise<void>((resolve) => front.listen(proxy.port, '127.0.0.1', resolve));
  t.teardown(() => front.close());
  return proxy;
}

type Tap = Parameters<typeof needReference>[0];

/** Runs the fuzzer. Resolves to its output. */
function fuzz(port: number, options: readonly string[]): Promise<string> {
  const { benchmark = '' } = findReference() ?? {};
  const args = ['-p', `${port}`, '-c', '8', '--fuzz', '--fuzz-loglevel', 'info', ...options];
  const child = spawn(benchmark, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  return new Promise((resolve) => {
    let log = '';
    for (const output of [child.stdout, child.stderr]) {
      output.setEncoding('latin1').on('data', (text: string) => {
        log += text;
      });
    }
    child.once('close', () => resolve(log));
  });
}

// This fuzzer seeds itself from the clock and ignores --seed, so a run cannot be repeated.
for (const modes of [[], ['--fuzz-mode', 'malformed-commands,config-commands']]) {
  t.test(
    `valkey-benchmark --fuzz ${modes.join(' ')} finds no malformed reply and no crash`,
    FULL_RUN_ONLY,
    async (t) => {
      const reference = await needReference(t);
      if (reference === null) return;
      const { port, program } = await startServing(t);
      // Its exit code is ignored: sometimes the fuzzer crashes or disconnects its clients with Valkey too.
      const proxy = await withMenuOf(t, reference.port, port);
      const log = await fuzz(proxy.port, ['-n', '20000', ...modes]);
      t.ok(proxy.forwardedBytes > 1000, `the fuzzer sent ${proxy.forwardedBytes} bytes`);
      t.notMatch(log, /Malformed replies: [1-9]/);
      const wire = await connect(port);
      t.equal(`${await wire.send(['ECHO', 'there'])}`, '$5\r\nthere\r\n');
      t.match(`${await wire.send(['INFO', 'stats'])}`, 'unexpected_error_replies:0\r\n');
      wire.close();
      t.notMatch(program.stdout(), 'Unexpected error');
    },
  );
}
