/**
 * The socket at which `--ping` asks a server on Linux whether it is ready.
 *
 * The ports cannot tell: they may need a password or a client certificate, which a health check does not have. This
 * socket reads nothing, and writes the reply that an authenticated PING would get. Its abstract name needs no file, and
 * is visible where the ports are: in the network namespace. The name contains labels, by which a check finds it.
 */
import { randomBytes } from 'node:crypto';
import { readlinkSync } from 'node:fs';
import net from 'node:net';
import { kernelFile } from '../../runtime/process-limits.js';
import { codeOf } from '../../runtime/thrown.js';
import { isInContainer } from './container.js';

const PREFIX = 'valkey-ts-health:';
const IS_SUPPORTED = process.platform === 'linux';

export class HealthSocket {
  private readonly whyNotReady: () => string | undefined;
  private readonly warn: (text: string) => void;
  /** Servers may have the same port at different addresses. */
  private readonly id = randomBytes(8).toString('hex');
  private readonly container = containerLabel();
  private name = '';
  private server: net.Server | undefined;

  /** @param whyNotReady - Returns the text of an error reply; undefined when the server is ready. */
  constructor(whyNotReady: () => string | undefined, warn: (text: string) => void) {
    this.whyNotReady = whyNotReady;
    this.warn = warn;
  }

  /** Listens for checks of these ports, and of this container. Call it again when the ports may have changed. */
  listen(ports: readonly number[]): void {
    const labels = [...ports, this.container].filter(Boolean);
    const name = `${PREFIX}${labels.join(':')}:id${this.id}`;
    if (name === this.name || !IS_SUPPORTED) return;
    this.name = name;
    this.server?.close();
    if (labels.length === 0) return;
    this.server = net.createServer((socket) => {
      const reason = this.whyNotReady();
      socket.on('error', () => {});
      socket.end(reason === undefined ? '+PONG\r\n' : `-${reason}\r\n`, () => socket.destroy());
    });
    this.server.on('error', (error) => this.warn(`The socket for --ping failed: ${codeOf(error)}`));
    this.server.listen({ path: `\0${name}`, exclusive: true }).unref();
  }
}

/** The label of the servers in this container; undefined outside one. Containers may share a network, as in a pod. */
export function containerLabel(): string | undefined {
  try {
    return isInContainer() && IS_SUPPORTED
      ? readlinkSync('/proc/self/ns/pid').replace(':', '')
      : undefined;
  } catch {
    return undefined; // Without /proc, a check cannot list the sockets either.
  }
}

/** The paths of the sockets with this label: a port, or a `containerLabel`. */
export function findHealthSockets(label: string): string[] {
  if (!IS_SUPPORTED) return [];
  const table = kernelFile('/proc/self/net/unix');
  // A connection has the name of its listening socket.
  const names = new Set(table.match(new RegExp(`(?<=@)${PREFIX}[^\\s@]+`, 'g')));
  return [...names].filter((name) => name.includes(`:${label}:`)).map((name) => `\0${name}`);
}
