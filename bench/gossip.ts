/** What does a node of a cluster of 1,000 spend on gossip? This program plays all the others. */

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { writeNodesConf } from '../cluster/format/nodes-conf.js';
import { Header } from '../cluster/format/packet-layout.js';
import { PacketStream } from '../cluster/format/packet-stream.js';
import { PacketWriter } from '../cluster/format/packet-writer.js';
import { newCluster } from '../cluster/new-cluster.js';
import { PacketType } from '../cluster/packet.js';
import type { SavedNode, SavedState } from '../cluster/saved-state.js';
import { freePort } from '../tests/helpers/ports.js';
import { send } from './replicas.js';
import { report, title } from './report.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

const NODES = 1000;
/** A ping tells of a tenth of the nodes. */
const ENTRIES = NODES / 10;
/** Each node pings each other one in half of the default `cluster-node-timeout`. */
const PERIOD_MS = 7500;
const BATCHES = 75;
/** Periods until all links are open and V8 has compiled the code, and periods that are measured. */
const [FIRST_PERIODS, PERIODS] = [2, 2];

/** The other nodes. All of 127.0.0.0/8 is this machine, so each has an address of its own. */
class Others {
  readonly saved: SavedState;
  private readonly writer = new PacketWriter({ tlsCluster: false });
  private readonly sockets: net.Socket[] = [];

  /** @param port - Where all of them listen. */
  constructor(port: number) {
    const nodes = Array.from({ length: NODES }, (_, i) => {
      const id = `${i}`.padStart(40, 'a');
      const ip = `127.0.${Math.floor(i / 250)}.${(i % 250) + 1}`;
      return { id, shardId: id, ip, ports: { tcp: 6379, tls: 0, bus: port }, primaryId: '' };
    });
    this.saved = newCluster(nodes)[0] as SavedState;
  }

  /** Answers the pings that come on a link. */
  answer(socket: net.Socket): void {
    const node = this.saved.nodes.find(({ ip }) => ip === socket.localAddress) as SavedNode;
    const stream = new PacketStream();
    this.keep(socket).on('data', (bytes) => {
      stream.add(bytes);
      for (let one = stream.next(2 ** 20); one !== null; one = stream.next(2 ** 20)) {
        if (one.readUInt16BE(Header.type) !== PacketType.pong) this.say(node, socket, 'pong');
      }
    });
  }

  /** Connects each node to the measured one. Returns a function with which all ping it, in one period. */
  async connect(port: number): Promise<() => Promise<void>> {
    const links: (readonly [SavedNode, net.Socket])[] = [];
    for (const node of this.saved.nodes.slice(1)) {
      const socket = this.keep(net.connect({ host: '127.0.0.1', port, localAddress: node.ip }));
      await once(socket.resume(), 'connect');
      links.push([node, socket]);
    }
    return async () => {
      for (let batch = 0; batch < BATCHES; batch++) {
        const next = sleep(PERIOD_MS / BATCHES);
        for (const [node, socket] of links.filter((_, i) => i % BATCHES === batch)) {
          this.say(node, socket, 'ping');
        }
        await next;
      }
    };
  }

  private keep(socket: net.Socket): net.Socket {
    this.sockets.push(socket);
    return socket.on('error', () => {});
  }

  private say(node: SavedNode, socket: net.Socket, type: 'ping' | 'pong'): void {
    const { currentEpoch, nodes } = this.saved;
    const first = Math.floor(Math.random() * (NODES - ENTRIES));
    const gossip = nodes.slice(first + 1, first + 1 + ENTRIES).map(({ id, ip, ports, flags }) => {
      const pongReceivedAt = Math.floor((Date.now() - Math.random() * PERIOD_MS) / 1000);
      return { id, ip, ports, flags, pingSentAt: 0, pongReceivedAt };
    });
    const bits = { isClusterDown: false, isPaused: false, forceAck: false };
    const sender = { ...node, ...bits, currentEpoch, replicationOffset: 0 };
    const bytes = this.writer.write({ type, sender, gossip, extensions: node.extensions });
    socket.write(Buffer.from(bytes));
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy();
  }
}

/** Returns the share of a processor that a node takes, in percent. */
async function percentOf(contestant: Contestant): Promise<number> {
  const dir = mkdtempSync(join(tmpdir(), 'valkey-bench-'));
  const [ownPort, othersPort] = [await freePort(), await freePort()];
  const others = new Others(othersPort);
  const listener = net.createServer((socket) => others.answer(socket));
  listener.listen({ host: '0.0.0.0', port: othersPort, backlog: NODES });
  writeFileSync(join(dir, 'nodes.conf'), writeNodesConf(others.saved));
  const server = await MeasuredServer.start(contestant, () => [
    ...['--cluster-enabled', 'yes', '--cluster-port', `${ownPort}`, '--dir', dir],
  ]);
  try {
    const pingAll = await others.connect(ownPort);
    for (let i = 0; i < FIRST_PERIODS; i++) await pingAll();
    const [startMs, before] = [performance.now(), server.cpuMicros()];
    for (let i = 0; i < PERIODS; i++) await pingAll();
    const share = (server.cpuMicros() - before) / 1000 / (performance.now() - startMs);
    const info = await send(server, ['CLUSTER', 'INFO']);
    if (!info.includes('cluster_state:ok')) throw new Error(`The cluster is down: ${info}`);
    return share * 100;
  } finally {
    await server.stop();
    others.close();
    listener.close();
    rmSync(dir, { recursive: true });
  }
}

export async function gossip(): Promise<void> {
  const [ours, real] = contestants();
  const figures = { ours: [await percentOf(ours)], real: [await percentOf(real)] };
  title(`a node in a cluster of ${NODES.toLocaleString('en')}, without clients`);
  report({ name: '% of a processor', ...figures, digits: 1 });
}
