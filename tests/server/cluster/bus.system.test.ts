/** The cluster bus over real connections. */

import { once } from 'node:events';
import net from 'node:net';
import t, { type Test } from 'tap';
import { PacketReader } from '../../../cluster/format/packet-reader.js';
import { PacketStream } from '../../../cluster/format/packet-stream.js';
import { NodeFlag, type Packet, type Sender } from '../../../cluster/packet.js';
import { Bus, type BusLink, type BusUser } from '../../../server/cluster/bus.js';
import type { ParameterName } from '../../../server/config/parameters/table.js';
import { Authority } from '../../helpers/certificates.js';
import { startContext } from '../../helpers/context.js';
import { freePort } from '../../helpers/ports.js';
import { needReference } from '../../helpers/reference.js';

const EXTENSIONS = {
  hostname: 'ours.example.com',
  nodename: '',
  shardId: 'c'.repeat(40),
  availabilityZone: '',
  replicaPriority: 0,
  clientIpv4: '',
  clientIpv6: '',
  clientPort: 0,
  clientTlsPort: 0,
  forgotten: [],
};
const FLAGS =
  NodeFlag.myself |
  NodeFlag.primary |
  NodeFlag.extensionsSupported |
  NodeFlag.lightPublishSupported;

/** A node that answers pings, and has no opinion of its own. */
class SimpleNode implements BusUser<BusLink> {
  readonly bus: Bus<BusLink>;
  readonly sender: Sender;
  readonly logged: readonly string[];
  readonly heard: Packet[] = [];
  readonly lost: BusLink[] = [];
  private readonly waiting = new Set<() => void>();

  constructor(t: Test, busPort: number, settings: Partial<Record<ParameterName, string>> = {}) {
    const { context, logged } = startContext(t, settings);
    this.logged = logged;
    // As when the program opens its ports.
    if (context.network.tls.isWanted) context.network.tls.configure();
    this.bus = new Bus(context, this);
    t.teardown(() => this.bus.stop());
    this.sender = {
      id: 'a'.repeat(40),
      primaryId: '',
      ip: '',
      ports: { tcp: 7000, tls: 0, bus: busPort },
      flags: FLAGS,
      currentEpoch: 1,
      configEpoch: 0,
      replicationOffset: 0,
      slots: new Uint8Array(2048),
      isClusterDown: true,
      isPaused: false,
      forceAck: false,
    };
  }

  ping(link: BusLink, type: 'ping' | 'pong' | 'meet'): void {
    const { sender } = this;
    this.bus.send(link, { type, sender, gossip: [], extensions: EXTENSIONS });
  }

  open(busPort: number): BusLink {
    const ports = { tcp: 0, tls: 0, bus: busPort };
    const link = { node: { ip: '127.0.0.1', ports } };
    this.bus.open(link);
    return link;
  }

  accepted(): BusLink {
    return { node: null };
  }

  connected(link: BusLink): void {
    this.ping(link, 'meet');
  }

  closed(link: BusLink): void {
    this.lost.push(link);
    for (const look of this.waiting) look();
  }

  received(link: BusLink, packet: Packet): void {
    this.heard.push(structuredClone(packet));
    if (packet.type === 'ping' || packet.type === 'meet') this.ping(link, 'pong');
    for (const look of this.waiting) look();
  }

  /** Resolves to the first packet, heard or to come, of this type. */
  hears<Type extends Packet['type']>(type: Type): Promise<Packet & { type: Type }> {
    return new Promise((resolve) => {
      const look = () => {
        const packet = this.heard.find((each) => each.type === type);
        if (packet !== undefined) resolve(packet as Packet & { type: Type });
      };
      this.waiting.add(look);
      look();
    });
  }

  /** Resolves when a connection is lost. */
  loses(): Promise<void> {
    return new Promise((resolve) => {
      const look = () => {
        if (this.lost.length > 0) resolve();
      };
      this.waiting.add(look);
      look();
    });
  }
}

t.test('A Valkey node meets ours, and both get messages from the other', async (t) => {
  const [realPort, ownPort] = [await freePort(), await freePort()];
  const real = await needReference(t, [
    '--cluster-enabled',
    'yes',
    '--cluster-port',
    `${realPort}`,
  ]);
  if (!real) return;
  const node = new SimpleNode(t, ownPort);
  t.ok(node.bus.listen({ host: '127.0.0.1', port: ownPort }).listening);
  const link = node.open(realPort);
  const id = `${await real.wire.send(['CLUSTER', 'MYID'])}`.slice(5, 45);
  const pong = await node.hears('pong');
  t.equal(pong.sender.id, id);
  t.equal(pong.sender.ports.bus, realPort);
  t.equal(node.bus.peerIp(link), '127.0.0.1');
  t.equal(node.bus.ownIp(link), '127.0.0.1');
  // The server opens a connection of its own, and believes our pong.
  t.equal((await node.hears('ping')).sender.id, id);
  // With the next ping it also learns what our node can read.
  const line = `127.0.0.1:7000@${ownPort},ours.example.com master`;
  await untilSeen(async () => `${await real.wire.send(['CLUSTER', 'NODES'])}`, line);

  await real.wire.send(['PUBLISH', 'news', 'from Valkey']);
  const { sender, message } = await node.hears('publish');
  t.equal(sender, null, 'it has the light header');
  t.equal(Buffer.from(message).toString(), 'from Valkey');

  const subscriber = await real.connect();
  await subscriber.send(['SUBSCRIBE', 'news']);
  const [channel, text] = [Buffer.from('news'), Buffer.from('from ours')];
  node.bus.send(link, { type: 'publish', sender: node.sender, channel, message: text });
  t.match(`${await subscriber.nextPush()}`, 'from ours');
  t.ok(node.bus.sent.packets[4] === 1 && (node.bus.received.packets[0] ?? 0) > 0);
});

/** Asks again until the reply has this text. */
async function untilSeen(ask: () => Promise<string>, text: string): Promise<void> {
  while (!(await ask()).includes(text)) await new Promise((resolve) => setTimeout(resolve, 20));
}

interface Listener {
  readonly port: number;
  readonly accepted: Promise<net.Socket>;
}

/** Accepts connections, but reads nothing. */
async function startListener(t: Test): Promise<Listener> {
  const listener = net.createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  const accepted = once(listener, 'connection').then(([socket]) => {
    t.teardown(() => socket.destroy());
    return socket as net.Socket;
  });
  await once(listener, 'listening');
  t.teardown(() => listener.close());
  return { port: (listener.address() as net.AddressInfo).port, accepted };
}

const message = (size: number): Packet => ({
  type: 'publish',
  sender: null,
  channel: Buffer.from('news'),
  message: Buffer.alloc(size),
});

t.test('A ping overtakes messages that wait', async (t) => {
  const { port, accepted } = await startListener(t);
  const node = new SimpleNode(t, 0);
  const link = node.open(port);
  const socket = await accepted;
  const count = 400;
  for (let i = 0; i < count; i++) node.bus.send(link, message(100_000));
  t.ok(node.bus.queueBytes(link) > 10_000_000);
  node.ping(link, 'ping');
  const stream = new PacketStream();
  const reader = new PacketReader({ tlsCluster: false });
  const types: (string | undefined)[] = [];
  socket.on('data', (bytes: Buffer) => {
    stream.add(bytes);
    for (let next = stream.next(1e6); next; next = stream.next(1e6)) {
      types.push(reader.read(next)?.type);
    }
  });
  socket.resume();
  while (types.length < count + 2) await once(socket, 'data');
  t.ok(types.indexOf('ping') < count / 2, `${types.indexOf('ping')} came before it`);
  t.equal(types.filter((type) => type === 'publish').length, count);
  t.equal(node.bus.queueBytes(link), 48);
});

t.test('A connection on which too much waits is closed', async (t) => {
  const { port, accepted } = await startListener(t);
  const node = new SimpleNode(t, 0, { 'cluster-link-sendbuf-limit': '20mb' });
  const link = node.open(port);
  await accepted;
  node.bus.send(link, message(1000));
  node.bus.enforceSendBufferLimit();
  t.strictSame(node.lost, []);
  for (let i = 0; i < 40; i++) node.bus.send(link, message(1_000_000));
  node.bus.enforceSendBufferLimit();
  t.strictSame([node.lost, node.bus.closedByLimit], [[link], 1]);
  t.match(
    node.logged.at(-1),
    /^Freeing cluster link.* due to exceeding send buffer memory limit\.$/,
  );
});

t.test(
  'With the lowest limit each connection is closed, even one on which nothing waits',
  async (t) => {
    const { port, accepted } = await startListener(t);
    const node = new SimpleNode(t, 0, { 'cluster-link-sendbuf-limit': '1' });
    const link = node.open(port);
    await accepted;
    node.bus.enforceSendBufferLimit();
    t.strictSame(node.lost, [link]);
  },
);

t.test('Who sends no packets is cut off, and who cannot be reached is lost', async (t) => {
  const port = await freePort();
  const node = new SimpleNode(t, port);
  node.bus.listen({ host: '127.0.0.1', port });
  const stranger = net.connect(port, '127.0.0.1');
  stranger.write('GET / HTTP/1.1\r\n\r\n');
  await Promise.all([once(stranger, 'close'), node.loses()]);
  t.ok(node.logged.includes('A connection of the cluster bus is closed: This is no packet'));
  node.lost.length = 0;
  const link = node.open(await freePort());
  await node.loses();
  t.strictSame(node.lost, [link]);
});

t.test('With tls-cluster the bus uses TLS', async (t) => {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('node');
  const settings = {
    'tls-cluster': 'yes',
    'tls-ca-cert-file': authority.cert,
    'tls-cert-file': cert,
    'tls-key-file': key,
  };
  const port = await freePort();
  const [one, other] = [new SimpleNode(t, 0, settings), new SimpleNode(t, port, settings)];
  other.bus.listen({ host: '127.0.0.1', port });
  one.open(port);
  t.strictSame((await one.hears('pong')).sender.ports, other.sender.ports);
  const stranger = net.connect(port, '127.0.0.1');
  stranger.write('RCmb, but not in TLS');
  await once(stranger, 'close');
  t.match(other.logged.at(-1), /^Error accepting cluster node connection: /);
});

t.test('Gossip about an invalid node ID drops the link', async (t) => {
  const port = await freePort();
  const [ours, other] = [new SimpleNode(t, port), new SimpleNode(t, 0)];
  await once(ours.bus.listen({ host: '127.0.0.1', port }), 'listening');
  const link = other.open(port);
  await other.hears('pong');
  const { sender } = other;
  const entry = { ...sender, id: 'A'.repeat(40), pingSentAt: 0, pongReceivedAt: 0 };
  other.bus.send(link, { type: 'ping', sender, gossip: [entry], extensions: EXTENSIONS });
  await ours.loses();
  t.match(ours.logged.join(), 'gossip about an invalid id');
});
