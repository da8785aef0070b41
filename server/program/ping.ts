/** `--ping`: a health check for a machine that has no valkey-cli. */
import { connect } from 'node:net';

const TIMEOUT_MS = 2000;

/** A server is ready when PING gets PONG, or NOAUTH because it has a password; not while it answers LOADING. */
export function ping(port: string, fail: (why: string) => void): void {
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535) return fail(`${port} is no port`);
  const socket = connect(Number(port), '127.0.0.1');
  socket.setTimeout(TIMEOUT_MS, () => fail('the server does not answer'));
  socket.on('error', (error) => fail(error.message));
  socket.on('end', () => fail('the server has closed the connection'));
  socket.once('data', (bytes) => {
    const reply = bytes.toString().trim();
    if (!/^(\+PONG|-NOAUTH)/.test(reply)) fail(`the server answers ${JSON.stringify(reply)}`);
    socket.destroy();
  });
  socket.write('PING\r\n');
}
