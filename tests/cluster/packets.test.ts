/** Packets of the cluster bus: recorded ones, our own, and damaged ones. */

import t from 'tap';
import { readExtensions, writeExtensions } from '../../cluster/format/extensions.js';
import { PacketReader } from '../../cluster/format/packet-reader.js';
import { PacketStream } from '../../cluster/format/packet-stream.js';
import { PacketWriter } from '../../cluster/format/packet-writer.js';
import { NO_EXTENSIONS } from '../../cluster/node.js';
import { IdSet } from '../../cluster/node-table.js';
import { NodeFlag, type Packet, PacketType } from '../../cluster/packet.js';
import type { Random } from '../../runtime/random.js';
import { RECORDED, RECORDED_PACKETS, type RecordedPacket } from '../helpers/cluster-fixtures.js';
import { damaged } from '../helpers/damage.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { slowTest } from '../helpers/slow.js';

/** The number of damaged packets. */
const COUNT = Number(process.env.COUNT ?? 5000);
t.setTimeout(60_000 + COUNT);

const reader = new PacketReader({ tlsCluster: false });
const writer = new PacketWriter({ tlsCluster: false });

function readRecorded({ bytes }: RecordedPacket): Packet {
  const packet = reader.read(bytes);
  if (!packet) throw new Error(`Refused: ${reader.refusal}`);
  return packet;
}

t.test('Every recorded packet is read, and tells the truth about its sender', async (t) => {
  for (const recorded of RECORDED_PACKETS) {
    const { type, from } = recorded;
    const packet = readRecorded(recorded);
    t.equal(packet.sender === null, type >= 0x8000);
    if (!packet.sender) continue;
    t.equal(packet.sender.id, from.id);
    t.strictSame(packet.sender.ports, { tcp: from.port, tls: 0, bus: from.busPort });
    const readsExtensions = (packet.sender.flags & NodeFlag.extensionsSupported) !== 0;
    if (packet.type === 'ping') t.equal(readsExtensions, from.version !== 'Redis 7.0');
  }
});

t.test('What is written is what Valkey has written', async (t) => {
  for (const recorded of RECORDED_PACKETS) {
    const { type, bytes } = recorded;
    const packet = readRecorded(recorded);
    const expected = Buffer.from(bytes);
    // Valkey 8.1 has no flag for this; it says so elsewhere in its pings.
    if (type < 3) expected.writeUInt16BE(packet.sender?.flags ?? 0, 2250);
    const written = writer.write(packet);
    if (!written.equals(expected)) {
      const at = written.findIndex((byte, i) => byte !== expected[i]);
      t.fail(
        `type ${type} of ${recorded.from.version} differs at ${at}, lengths ${written.length} ${bytes.length}`,
      );
    }
  }
});

const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const nodeById = (id: string) => RECORDED.nodes.find((node) => node.id === id);
const recordedOf = (name: string, type: number) =>
  RECORDED_PACKETS.filter((packet) => packet.from.name === name && packet.type === type);

t.test('Gossip tells the ports of the other nodes', async (t) => {
  for (const recorded of RECORDED_PACKETS) {
    const packet = readRecorded(recorded);
    for (const { id, ip, ports, pongReceivedAt } of 'gossip' in packet ? packet.gossip : []) {
      const { port, busPort } = nodeById(id) ?? {};
      t.strictSame({ ip, ports }, { ip: '127.0.0.1', ports: { tcp: port, tls: 0, bus: busPort } });
      t.ok(pongReceivedAt === 0 || pongReceivedAt > 1_700_000_000);
    }
  }
});

t.test('Extensions tell how a node announces itself', async (t) => {
  const pings = [...recordedOf('a', 0), ...recordedOf('a', 1)].map(readRecorded);
  const all = pings.flatMap((packet) => ('extensions' in packet ? packet.extensions : []));
  const told = all.find(({ forgotten }) => forgotten.length > 0);
  const [forgotten] = told?.forgotten ?? [];
  t.equal(nodeById(forgotten?.id ?? '')?.name, 'g');
  t.ok((forgotten?.seconds ?? 0) > 50 && (forgotten?.seconds ?? 0) <= 60);
  t.strictSame(told, {
    hostname: 'a.example.com',
    nodename: 'first',
    shardId: nodeById(recordedOf('a', 0)[0]?.from.id ?? '')?.shardId,
    availabilityZone: 'zone-1',
    replicaPriority: 0,
    clientIpv4: '10.1.2.3',
    clientIpv6: 'fd00::1',
    clientPort: 7001,
    clientTlsPort: 0,
    forgotten: [forgotten],
  });
});

t.test('Failures, owners and messages are read as they were', async (t) => {
  const nodes = Object.fromEntries(RECORDED.nodes.map((node) => [node.name, node.id]));
  for (const recorded of RECORDED_PACKETS) {
    const packet = readRecorded(recorded);
    if (packet.type === 'fail') t.equal(packet.failedId, nodes.e);
    // b had been asked to take over, f's primary had failed.
    if (packet.type === 'authRequest') {
      t.equal(packet.sender.forceAck, recorded.from.name === 'b');
    }
    if (packet.type === 'update') {
      t.equal(packet.ownerId, nodes.f);
      t.ok(packet.ownerEpoch > 7);
      const slots = Array.from({ length: 16_384 }, (_, slot) => slot).filter(
        (slot) => (packet.ownerSlots[slot >> 3] ?? 0) & (1 << (slot & 7)),
      );
      t.strictSame([slots.length, slots[0], slots[1]], [385, 10_001, 16_000]);
    }
    if (packet.type === 'publish') {
      t.equal(textOf(packet.channel), 'news');
      t.match(textOf(packet.message), /^(from-[acd]|(long){30})$/);
    }
    if (packet.type === 'shardPublish') t.equal(textOf(packet.message), 'to-the-shard');
  }
});

t.test('A message of Pub/Sub without a sender has the light header', async (t) => {
  const channel = Buffer.from('news');
  const message = Buffer.alloc(100_000, 'x');
  const { sender } = readRecorded(oneOf(seeded(t), recordedOf('a', 0)));
  const packet = { type: 'shardPublish', sender, channel, message } as const;
  t.strictSame(reader.read(writer.write(packet)), packet);
  const light = { ...packet, sender: null };
  t.strictSame(reader.read(writer.write(light)), light);
});

t.test('Gossip that a healthy node is healthy is left out', async (t) => {
  const ping = readRecorded(recordedOf('a', 0)[0] as RecordedPacket);
  if (ping.type !== 'ping') throw new Error(ping.type);
  const random = seeded(t);
  const gossip = Array.from({ length: 300 }, () => ({
    id: random.hex(40),
    ip: '10.0.0.1',
    ports: ping.sender.ports,
    flags: oneOf(random, [NodeFlag.primary, NodeFlag.pfail, NodeFlag.fail]),
    pingSentAt: 1,
    pongReceivedAt: 2,
  }));
  const known = gossip.filter(() => random.int(2) === 0);
  const news = gossip.filter((one) => !known.includes(one) || one.flags !== NodeFlag.primary);
  const bytes = writer.write({ ...ping, gossip });
  t.strictSame(reader.read(bytes, new IdSet(known.map(({ id }) => id))), { ...ping, gossip: news });
  t.strictSame(reader.read(bytes, new IdSet([])), { ...ping, gossip });
});

t.test('With TLS the first port is the TLS port', async (t) => {
  const settings = { tlsCluster: true };
  const packet = readRecorded(recordedOf('b', 5)[0] as RecordedPacket);
  if (packet.type !== 'authRequest') throw new Error(packet.type);
  const ports = { tcp: 7000, tls: 7001, bus: 17_000 };
  const bytes = new PacketWriter(settings).write({
    ...packet,
    sender: { ...packet.sender, ports },
  });
  t.strictSame(new PacketReader(settings).read(bytes)?.sender?.ports, ports);
  t.strictSame(reader.read(bytes)?.sender?.ports, { ...ports, tcp: 7001, tls: 7000 });
});

t.test('The stream gives whole packets, however they arrive', async (t) => {
  const random = seeded(t);
  const stream = new PacketStream();
  const all = Buffer.concat(RECORDED_PACKETS.map(({ bytes }) => bytes));
  const taken: Buffer[] = [];
  for (let at = 0; at < all.length;) {
    const end = at + 1 + random.int(oneOf(random, [20, 10_000]));
    const part = Buffer.from(all.subarray(at, end));
    stream.add(part);
    // Sometimes packets are taken only later.
    const takes = end >= all.length || random.int(4) > 0;
    for (let next = takes && stream.next(1e6); next; next = stream.next(1e6)) {
      taken.push(Buffer.from(next));
    }
    stream.keepRest();
    part.fill(0);
    at = end;
  }
  t.equal(taken.length, RECORDED_PACKETS.length);
  t.ok(taken.every((bytes, i) => RECORDED_PACKETS[i]?.bytes.equals(bytes)));
  t.equal(stream.pendingBytes, 0);
});

t.test('The stream refuses what is no packet, and what is too long', async (t) => {
  const [{ bytes }] = RECORDED_PACKETS as [RecordedPacket];
  const refused = (change: (start: Buffer) => void) => {
    const start = Buffer.from(bytes.subarray(0, 14));
    change(start);
    const stream = new PacketStream();
    stream.add(start);
    return () => stream.next(10_000);
  };
  t.throws(
    refused((start) => start.write('GET ')),
    { message: 'This is no packet' },
  );
  for (const length of [0, 15, 2255, 10_001, 0xffffffff]) {
    t.throws(
      refused((start) => start.writeUInt32BE(length, 4)),
      { message: `A packet cannot have ${length} bytes` },
    );
  }
  t.equal(refused((start) => start.writeUInt32BE(10_000, 4))(), null);
});

t.test("Only a packet with a client's or a module's message may exceed 16 MB", async (t) => {
  const accepted = Object.entries(PacketType).filter(([, type]) => {
    const start = Buffer.from(RECORDED_PACKETS[0].bytes.subarray(0, 14));
    start.writeUInt32BE(17_000_000, 4);
    start.writeUInt16BE(type, 12);
    const stream = new PacketStream();
    stream.add(start);
    try {
      return stream.next(1e9) === null;
    } catch {
      return false;
    }
  });
  t.strictSame(
    accepted.map(([name]) => name),
    ['publish', 'module', 'shardPublish'],
  );
});

t.test('A denied vote reads as it was written', async (t) => {
  const { sender } = readRecorded(recordedOf('a', 0)[0]);
  const packet = { type: 'authNack', sender, epoch: 2 ** 40, reason: 'primary-up' } as const;
  const bytes = writer.write(packet);
  t.equal(bytes.toString('hex', 2256), '00000100000000000600000000000000');
  t.strictSame(reader.read(bytes), packet);
});

/** Changes a packet at random. Most results have a right start, so that they get further than the first checks. */
function change(random: Random, original: Buffer): Buffer {
  let bytes = damaged(random, original);
  if (random.int(4) === 0) bytes = damaged(random, bytes);
  if (bytes.length < 16 || random.int(10) === 0) return bytes;
  if (random.int(4) === 0) {
    bytes.writeUInt16BE(random.int(12) + oneOf(random, [0, 0x8000]), 12);
  }
  bytes.write('RCmb');
  bytes.writeUInt32BE(bytes.length, 4);
  bytes.writeUInt16BE(1, 8);
  return bytes;
}

const ID = /^[0-9a-z]{40}$/;
const PLAIN = /^[-./0-9:A-Z_`a-z\x80-\xff]*$/;

/** Everything in a packet that others will rely on; written apart from the reader. */
function flawOf(packet: Packet, bytes: Buffer): string | null {
  const { sender } = packet;
  if (sender) {
    if (!ID.test(sender.id) || !/^([0-9a-z]{40})?$/.test(sender.primaryId)) return 'sender';
    if (!PLAIN.test(sender.ip) || sender.slots.length !== 2048) return 'ip or slots';
    const { currentEpoch, configEpoch, replicationOffset } = sender;
    if (![currentEpoch, configEpoch, replicationOffset].every(Number.isSafeInteger)) return 'epoch';
  }
  if ('gossip' in packet) {
    const { hostname, nodename, shardId, availabilityZone, forgotten } = packet.extensions;
    if (!packet.gossip.every(({ id, ip }) => ID.test(id) && PLAIN.test(ip))) return 'gossip';
    if (![hostname, nodename, availabilityZone].every((text) => PLAIN.test(text))) return 'text';
    if (shardId !== '' && !ID.test(shardId)) return 'shard';
    if (!forgotten.every(({ id }) => ID.test(id))) return 'forgotten';
  }
  if (packet.type === 'fail') return ID.test(packet.failedId) ? null : 'failed';
  if (packet.type === 'update') {
    return ID.test(packet.ownerId) && packet.ownerSlots.length === 2048 ? null : 'owner';
  }
  if ('message' in packet) {
    const head = sender ? 2264 : 24;
    return head + packet.channel.length + packet.message.length === bytes.length ? null : 'length';
  }
  return null;
}

slowTest('Damaged packets are refused, or all in them can be used', async (t) => {
  const random = seeded(t);
  const refusals = new Map<string, number>();
  for (let i = 0; i < COUNT; i++) {
    const bytes = change(random, oneOf(random, RECORDED_PACKETS).bytes);
    try {
      const packet = reader.read(bytes);
      refusals.set(reader.refusal, (refusals.get(reader.refusal) ?? 0) + 1);
      if (!packet) continue;
      const flaw = flawOf(packet, bytes);
      if (flaw !== null) throw new Error(`Accepted with a wrong ${flaw}`);
      // The packet must read the same after it is written again.
      const written = Buffer.from(writer.write(packet));
      const again = reader.read(written);
      if (!again) throw new Error(`Its copy was refused: ${reader.refusal}`);
      if (!writer.write(again).equals(written)) {
        throw new Error('Its copy differs');
      }
    } catch (error) {
      t.comment(`packet ${i}: ${bytes.toString('base64')}`);
      throw error;
    }
  }
  t.comment(JSON.stringify([...refusals].sort(([, a], [, b]) => b - a)));
  t.ok(refusals.size > 10 || COUNT < 5000, 'all checks were met');
});

t.test('the priority of a replica is extension 9, of 16 bytes', async (t) => {
  const extensions = { ...NO_EXTENSIONS, replicaPriority: 0x01020304 };
  const bytes = Buffer.concat(writeExtensions(extensions));
  t.equal(bytes.toString('hex'), '00000010000900000102030400000000');
  t.strictSame(readExtensions(bytes, 0, 1), extensions);
});
