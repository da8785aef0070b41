/** Writes packets of the bus. What their receiver can read, the cluster's logic has considered. */

import { ByteViews } from '../../protocol/bytes/byte-views.js';
import {
  DENIALS,
  type ModulePacket,
  NodeFlag,
  type NodePorts,
  type Packet,
  PacketType,
  type Sender,
} from '../packet.js';
import { writeExtensions } from './extensions.js';
import {
  type BusSettings,
  GOSSIP_BYTES,
  GossipField,
  HEADER_BYTES,
  Header,
  HeaderBit,
  ID_BYTES,
  IP_BYTES,
  LIGHT,
  LIGHT_HEADER_BYTES,
  MAGIC,
  ModuleField,
  NACK_BYTES,
  PUBLISH_HEAD_BYTES,
  UPDATE_BYTES,
  VERSION,
  writeUint64,
} from './packet-layout.js';

/** Enough for a ping among 5,000 nodes. Longer packets get memory of their own. */
const BUFFER_BYTES = 64 * 1024;
/** An entry of gossip begins with its id. This is the rest of it, still empty. */
const BETWEEN_IDS = '\0'.repeat(GOSSIP_BYTES - ID_BYTES);

type PingPacket = Extract<Packet, { readonly type: 'ping' | 'pong' | 'meet' }>;
type PublishPacket = Extract<Packet, { readonly type: 'publish' | 'shardPublish' }>;
type UpdatePacket = Extract<Packet, { readonly type: 'update' }>;

export class PacketWriter {
  private readonly settings: BusSettings;
  private readonly buffer = Buffer.alloc(BUFFER_BYTES);
  private readonly views = new ByteViews();

  constructor(settings: BusSettings) {
    this.settings = settings;
  }

  /**
   * Writes a packet. A message of Pub/Sub or of a module without a sender gets the light header; a ping has no extensions if all are
   * empty.
   *
   * @returns Bytes that the next call may overwrite, unless they are a message of Pub/Sub or light: that waits in queues.
   */
  write(packet: Packet): Buffer {
    switch (packet.type) {
      case 'ping':
      case 'pong':
      case 'meet':
        return this.writePing(packet);
      case 'publish':
      case 'shardPublish':
        return this.writePublish(packet);
      case 'module':
        return this.writeModule(packet);
      case 'update':
        return this.writeUpdate(packet);
      case 'authNack': {
        const bytes = this.begin(packet.type, packet.sender, NACK_BYTES);
        writeUint64(bytes.fill(0, HEADER_BYTES), HEADER_BYTES, packet.epoch);
        bytes[HEADER_BYTES + 8] = DENIALS.indexOf(packet.reason);
        return bytes;
      }
      case 'fail': {
        const bytes = this.begin(packet.type, packet.sender, ID_BYTES);
        bytes.write(packet.failedId, HEADER_BYTES, 'latin1');
        return bytes;
      }
      default:
        return this.begin(packet.type, packet.sender, 0);
    }
  }

  /** Writes the full header of a packet with `dataBytes` of data. */
  private begin(type: Packet['type'], sender: Sender, dataBytes: number): Buffer {
    const size = HEADER_BYTES + dataBytes;
    const isOwn = size > BUFFER_BYTES || type === 'publish' || type === 'shardPublish';
    const bytes = isOwn ? Buffer.alloc(size) : this.buffer.subarray(0, size).fill(0);
    writeStart(bytes, PacketType[type]);
    writeUint64(bytes, Header.currentEpoch, sender.currentEpoch);
    writeUint64(bytes, Header.configEpoch, sender.configEpoch);
    writeUint64(bytes, Header.replicationOffset, sender.replicationOffset);
    bytes.write(sender.id, Header.senderId, 'latin1');
    bytes.set(sender.slots, Header.slots);
    bytes.write(sender.primaryId, Header.primaryId, 'latin1');
    bytes.write(sender.ip, Header.ip, IP_BYTES, 'latin1');
    this.writePorts(
      this.views.of(bytes),
      sender.ports,
      Header.port,
      Header.otherPort,
      Header.busPort,
    );
    bytes.writeUInt16BE(sender.flags, Header.flags);
    bytes[Header.state] = sender.isClusterDown ? 1 : 0;
    bytes[Header.bits] =
      (sender.isPaused ? HeaderBit.paused : 0) | (sender.forceAck ? HeaderBit.forceAck : 0);
    return bytes;
  }

  private writePorts(
    view: DataView,
    { tcp, tls, bus }: NodePorts,
    portAt: number,
    otherAt: number,
    busAt: number,
  ): void {
    const { tlsCluster } = this.settings;
    view.setUint16(portAt, tlsCluster ? tls : tcp);
    view.setUint16(otherAt, tlsCluster ? tcp : tls);
    view.setUint16(busAt, bus);
  }

  private writePing({ type, sender, gossip, extensions }: PingPacket): Buffer {
    const written = writeExtensions(extensions);
    const extensionBytes = Buffer.concat(written);
    const extensionsAt = HEADER_BYTES + gossip.length * GOSSIP_BYTES;
    const bytes = this.begin(type, sender, extensionsAt - HEADER_BYTES + extensionBytes.length);
    bytes.writeUInt16BE(gossip.length, Header.gossipCount);
    // All ids at once: that takes a third of the time.
    bytes.write(gossip.map(({ id }) => id).join(BETWEEN_IDS), HEADER_BYTES, 'latin1');
    const view = this.views.of(bytes);
    let at = HEADER_BYTES;
    for (const { ip, ports, flags, pingSentAt, pongReceivedAt } of gossip) {
      const { port, otherPort, busPort } = GossipField;
      view.setUint32(at + GossipField.pingSentAt, pingSentAt);
      view.setUint32(at + GossipField.pongReceivedAt, pongReceivedAt);
      writeText(view, at + GossipField.ip, ip, IP_BYTES);
      this.writePorts(view, ports, at + port, at + otherPort, at + busPort);
      view.setUint16(at + GossipField.flags, flags);
      at += GOSSIP_BYTES;
    }
    // Said in every ping, so that the receiver may send extensions to a node that it does not know yet.
    if (sender.flags & NodeFlag.extensionsSupported) {
      bytes[Header.bits] = (bytes[Header.bits] ?? 0) | HeaderBit.extData;
    }
    bytes.writeUInt16BE(written.length, Header.extensionCount);
    bytes.set(extensionBytes, extensionsAt);
    return bytes;
  }

  private writeUpdate({ type, sender, ownerId, ownerEpoch, ownerSlots }: UpdatePacket): Buffer {
    const bytes = this.begin(type, sender, UPDATE_BYTES);
    writeUint64(bytes, HEADER_BYTES, ownerEpoch);
    bytes.write(ownerId, HEADER_BYTES + 8, 'latin1');
    bytes.set(ownerSlots, HEADER_BYTES + 8 + ID_BYTES);
    return bytes;
  }

  private writeModule({ type, sender, moduleId, kind, payload }: ModulePacket): Buffer {
    const dataBytes = ModuleField.payload + payload.length;
    const bytes =
      sender === null ? beginLight(type, dataBytes) : this.begin(type, sender, dataBytes);
    const dataAt = bytes.length - dataBytes;
    bytes.write(moduleId, dataAt + ModuleField.id, 'latin1');
    bytes.writeUInt32BE(payload.length, dataAt + ModuleField.length);
    bytes[dataAt + ModuleField.kind] = kind;
    bytes.set(payload, dataAt + ModuleField.payload);
    return bytes;
  }

  private writePublish({ type, sender, channel, message }: PublishPacket): Buffer {
    const dataBytes = PUBLISH_HEAD_BYTES + channel.length + message.length;
    const bytes =
      sender === null ? beginLight(type, dataBytes) : this.begin(type, sender, dataBytes);
    const dataAt = bytes.length - dataBytes;
    const channelAt = dataAt + PUBLISH_HEAD_BYTES;
    bytes.writeUInt32BE(channel.length, dataAt);
    bytes.writeUInt32BE(message.length, dataAt + 4);
    bytes.set(channel, channelAt);
    bytes.set(message, channelAt + channel.length);
    return bytes;
  }
}

/** Writes what both headers have in common. */
function writeStart(bytes: Buffer, type: number): void {
  bytes.writeUInt32BE(MAGIC, Header.magic);
  bytes.writeUInt32BE(bytes.length, Header.length);
  bytes.writeUInt16BE(VERSION, Header.version);
  bytes.writeUInt16BE(type, Header.type);
}

/** Writes the light header of a message with `dataBytes` of data, all of which the caller must write. */
function beginLight(type: Packet['type'], dataBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(LIGHT_HEADER_BYTES + dataBytes);
  for (let at = 0; at < LIGHT_HEADER_BYTES; at++) bytes[at] = 0;
  writeStart(bytes, PacketType[type] + LIGHT);
  return bytes;
}

/** Writes up to `maxBytes` of a Latin-1 text. For a short one, this loop is faster than `Buffer.write`. */
function writeText(view: DataView, at: number, text: string, maxBytes: number): void {
  const length = Math.min(text.length, maxBytes);
  for (let i = 0; i < length; i++) view.setUint8(at + i, text.charCodeAt(i));
}
