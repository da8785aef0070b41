/**
 * Ports for programs that a test is about to start.
 *
 * A port that the system has chosen is not safe: until the program listens, the system can give it to a connection, or
 * to a test in another process. So these ports are below the system's range, in blocks. A process owns a block as long
 * as it listens at its first port.
 */
import { once } from 'node:events';
import net from 'node:net';

/** The bus of a cluster node is 10,000 higher by default, which is below the system's range too. */
const FIRST_PORT = 11_000;
const BLOCKS = 200;
const BLOCK_PORTS = 45;

/** The ports of this process's latest block that were not given out yet. */
const left = { next: 0, end: 0 };

/** A port that no program listens at, and that no other test gets. */
export function freePort(): Promise<number> {
  return freePorts(1);
}

/** The first of `count` such ports that follow each other. */
export async function freePorts(count: number): Promise<number> {
  for (;;) {
    if (left.next + count > left.end) Object.assign(left, await claimBlock());
    const first = left.next;
    left.next += count;
    const probes = await Promise.all(Array.from({ length: count }, (_, i) => listen(first + i)));
    await Promise.all(probes.map((probe) => probe && once(probe.close(), 'close')));
    if (!probes.includes(null)) return first;
  }
}

async function claimBlock(): Promise<typeof left> {
  for (let i = 0; i < BLOCKS; i++) {
    // Not always the same block: the programs of the test before may not have ended yet.
    const first = FIRST_PORT + ((process.pid + i) % BLOCKS) * BLOCK_PORTS;
    const claim = await listen(first);
    if (claim === null) continue;
    claim.unref();
    return { next: first + 1, end: first + BLOCK_PORTS };
  }
  throw new Error('All ports for tests are taken');
}

/** @returns Null when the port is in use. */
async function listen(port: number): Promise<net.Server | null> {
  const server = net.createServer().listen(port);
  try {
    await once(server, 'listening');
    return server;
  } catch {
    return null;
  }
}
