/**
 * Reads packets of the bus. A packet is checked whole before anything uses it: nobody proves who he is on the bus, so
 * any byte may be wrong by accident or on purpose.
 *
 * The header is chosen first, then the type. What the type needs is added up, as doubles that cannot overflow, and must
 * be exactly the packet's length before a field of the data is read.
 */

import { toLatin1 } from '../../protocol/bytes/bytes.js';
import type { IdSet } from '../node-table.js';
import {
  DENIALS,
  type GossipEntry,
  NodeFlag,
  type NodePorts,
  type Packet,
  PFAIL_OR_FAIL,
  type Sender,
} from '../packet.js';
import { readExtensions } from './extensions.js';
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
  readUint64,
  SLOT_BYTES,
  TYPE_NAMES,
  UPDATE_BYTES,
  VERSION,
} from './packet-layout.js';
import { isNodeId, isPlainText, textLength } from './texts.js';

export class PacketReader {
  /** Why the last packet was refused, for the log. Empty for a type that is well known or new, but of no use here. */
  refusal = '';
  /** Whether it was refused for an invalid node ID: its sender's view is corrupt, and the link must be dropped. */
  hasInvalidId = false;

  private readonly settings: BusSettings;

  constructor(settings: BusSettings) {
    this.settings = settings;
  }

  /**
   * Reads a whole packet. Slots, channel, message and payload are views of its bytes.
   *
   * @param healthyIds - Nodes that are known to be well. Gossip that says just that of one of them is left out: among a
   *   thousand nodes, reading it would be most of the work of the bus.
   * @returns Null when it is invalid or of a type that is not used; see `refusal`.
   */
  read(bytes: Buffer, healthyIds?: IdSet): Packet | null {
    this.refusal = '';
    this.hasInvalidId = false;
    if (bytes.length < LIGHT_HEADER_BYTES) return this.refuse('it is too short');
    if (bytes.readUInt32BE(Header.magic) !== MAGIC) return this.refuse('it is no packet');
    if (bytes.readUInt32BE(Header.length) !== bytes.length) return this.refuse('wrong length');
    if (bytes.readUInt16BE(Header.version) !== VERSION) return this.refuse('unknown version');
    const type = bytes.readUInt16BE(Header.type);
    if (type >= LIGHT) return this.readLight(bytes, type - LIGHT);
    if (bytes.length < HEADER_BYTES) return this.refuse('it is too short');
    return this.readFull(bytes, type, healthyIds);
  }

  private refuse(reason: string): null {
    this.refusal = reason;
    return null;
  }

  private refuseId(reason: string): null {
    this.hasInvalidId = true;
    return this.refuse(reason);
  }

  private readLight(bytes: Buffer, type: number): Packet | null {
    const name = TYPE_NAMES[type];
    if (name === 'module') return this.readModule(bytes, null, LIGHT_HEADER_BYTES);
    if (name !== 'publish' && name !== 'shardPublish') {
      return this.refuse('its type has no light header');
    }
    return this.readPublish(bytes, name, null, LIGHT_HEADER_BYTES);
  }

  private readFull(bytes: Buffer, type: number, healthyIds?: IdSet): Packet | null {
    const name = TYPE_NAMES[type];
    // Newer servers may send types that we do not know.
    if (name === undefined) return null;
    const sender = this.readSender(bytes);
    if (!sender) return null;
    switch (name) {
      case 'ping':
      case 'pong':
      case 'meet':
        return this.readPing(bytes, name, sender, healthyIds);
      case 'publish':
      case 'shardPublish':
        return this.readPublish(bytes, name, sender, HEADER_BYTES);
      case 'module':
        return this.readModule(bytes, sender, HEADER_BYTES);
      case 'fail':
        return this.readFail(bytes, sender);
      case 'update':
        return this.readUpdate(bytes, sender);
      case 'authNack': {
        if (bytes.length !== HEADER_BYTES + NACK_BYTES)
          return this.refuse('wrong length for its type');
        const reason = DENIALS[bytes.readUInt8(HEADER_BYTES + 8)] ?? 'unknown';
        return { type: name, sender, epoch: readUint64(bytes, HEADER_BYTES), reason };
      }
      default:
        if (bytes.length !== HEADER_BYTES) return this.refuse('wrong length for its type');
        return { type: name, sender };
    }
  }

  private readSender(bytes: Buffer): Sender | null {
    if (!isNodeId(bytes, Header.senderId)) return this.refuseId('invalid id of its sender');
    const isPrimary = bytes[Header.primaryId] === 0;
    if (!isPrimary && !isNodeId(bytes, Header.primaryId)) return this.refuseId('invalid primary');
    const ip = readIp(bytes, Header.ip);
    if (ip === null) return this.refuse('invalid address of its sender');
    const currentEpoch = readUint64(bytes, Header.currentEpoch);
    const configEpoch = readUint64(bytes, Header.configEpoch);
    const replicationOffset = readUint64(bytes, Header.replicationOffset);
    // A greater epoch would leave no room for later ones.
    if (!Number.isSafeInteger(Math.max(currentEpoch, configEpoch, replicationOffset))) {
      return this.refuse('an epoch or offset is too large');
    }
    const bits = bytes[Header.bits] ?? 0;
    // Valkey 8.1 says only by this bit that it reads extensions.
    const extra = bits & HeaderBit.extData ? NodeFlag.extensionsSupported : 0;
    return {
      id: toLatin1(bytes, Header.senderId, Header.senderId + ID_BYTES),
      primaryId: isPrimary ? '' : toLatin1(bytes, Header.primaryId, Header.primaryId + ID_BYTES),
      ip,
      ports: this.readPorts(bytes, Header.port, Header.otherPort, Header.busPort),
      flags: bytes.readUInt16BE(Header.flags) | extra,
      currentEpoch,
      configEpoch,
      replicationOffset,
      slots: bytes.subarray(Header.slots, Header.slots + SLOT_BYTES),
      isClusterDown: bytes[Header.state] !== 0,
      isPaused: (bits & HeaderBit.paused) !== 0,
      forceAck: (bits & HeaderBit.forceAck) !== 0,
    };
  }

  private readPorts(bytes: Buffer, portAt: number, otherAt: number, busAt: number): NodePorts {
    const [port, other] = [bytes.readUInt16BE(portAt), bytes.readUInt16BE(otherAt)];
    const bus = bytes.readUInt16BE(busAt);
    return this.settings.tlsCluster
      ? { tcp: other, tls: port, bus }
      : { tcp: port, tls: other, bus };
  }

  private readPing(
    bytes: Buffer,
    type: 'ping' | 'pong' | 'meet',
    sender: Sender,
    healthyIds?: IdSet,
  ): Packet | null {
    const count = bytes.readUInt16BE(Header.gossipCount);
    const gossipEnd = HEADER_BYTES + count * GOSSIP_BYTES;
    if (gossipEnd > bytes.length) return this.refuse('more gossip than its length allows');
    // The count means something only together with the bit.
    const hasExtensions = ((bytes[Header.bits] ?? 0) & HeaderBit.extData) !== 0;
    const extensionCount = hasExtensions ? bytes.readUInt16BE(Header.extensionCount) : 0;
    const extensions = readExtensions(bytes, gossipEnd, extensionCount);
    if (extensions === 'invalid id') return this.refuseId('invalid id in an extension');
    if (!extensions) return this.refuse('invalid extensions, or a wrong length');
    const gossip: GossipEntry[] = [];
    const view = new DataView(bytes.buffer, bytes.byteOffset, gossipEnd);
    for (let at = HEADER_BYTES; at < gossipEnd; at += GOSSIP_BYTES) {
      const isWell = (view.getUint16(at + GossipField.flags) & PFAIL_OR_FAIL) === 0;
      if (isWell && healthyIds?.has(view, at)) continue;
      const entry = this.readGossip(bytes, at);
      if (!entry) return null;
      gossip.push(entry);
    }
    return { type, sender, gossip, extensions };
  }

  private readGossip(bytes: Buffer, at: number): GossipEntry | null {
    if (!isNodeId(bytes, at)) return this.refuseId('gossip about an invalid id');
    const ip = readIp(bytes, at + GossipField.ip);
    if (ip === null) return this.refuse('gossip with an invalid address');
    const { port, otherPort, busPort } = GossipField;
    return {
      id: toLatin1(bytes, at, at + ID_BYTES),
      ip,
      ports: this.readPorts(bytes, at + port, at + otherPort, at + busPort),
      flags: bytes.readUInt16BE(at + GossipField.flags),
      pingSentAt: bytes.readUInt32BE(at + GossipField.pingSentAt),
      pongReceivedAt: bytes.readUInt32BE(at + GossipField.pongReceivedAt),
    };
  }

  private readFail(bytes: Buffer, sender: Sender): Packet | null {
    if (bytes.length !== HEADER_BYTES + ID_BYTES) return this.refuse('wrong length for its type');
    if (!isNodeId(bytes, HEADER_BYTES)) return this.refuseId('invalid id of the failed node');
    return { type: 'fail', sender, failedId: toLatin1(bytes, HEADER_BYTES, bytes.length) };
  }

  private readUpdate(bytes: Buffer, sender: Sender): Packet | null {
    if (bytes.length !== HEADER_BYTES + UPDATE_BYTES) {
      return this.refuse('wrong length for its type');
    }
    const idAt = HEADER_BYTES + 8;
    const slotsAt = idAt + ID_BYTES;
    const ownerEpoch = readUint64(bytes, HEADER_BYTES);
    if (!Number.isSafeInteger(ownerEpoch)) return this.refuse('an epoch is too large');
    if (!isNodeId(bytes, idAt)) return this.refuseId('invalid id of the owner');
    const ownerId = toLatin1(bytes, idAt, slotsAt);
    return { type: 'update', sender, ownerId, ownerEpoch, ownerSlots: bytes.subarray(slotsAt) };
  }

  private readModule(bytes: Buffer, sender: Sender | null, dataAt: number): Packet | null {
    const payloadAt = dataAt + ModuleField.payload;
    if (bytes.length < payloadAt) return this.refuse('it is too short');
    if (bytes.length !== payloadAt + bytes.readUInt32BE(dataAt + ModuleField.length)) {
      return this.refuse('its payload does not fill it');
    }
    const moduleId = toLatin1(bytes, dataAt + ModuleField.id, dataAt + ModuleField.length);
    const kind = bytes.readUInt8(dataAt + ModuleField.kind);
    return { type: 'module', sender, moduleId, kind, payload: bytes.subarray(payloadAt) };
  }

  private readPublish(
    bytes: Buffer,
    type: 'publish' | 'shardPublish',
    sender: Sender | null,
    dataAt: number,
  ): Packet | null {
    const channelAt = dataAt + PUBLISH_HEAD_BYTES;
    if (bytes.length < channelAt) return this.refuse('it is too short');
    const messageAt = channelAt + bytes.readUInt32BE(dataAt);
    if (bytes.length !== messageAt + bytes.readUInt32BE(dataAt + 4)) {
      return this.refuse('channel and message do not fill it');
    }
    const channel = bytes.subarray(channelAt, messageAt);
    return { type, sender, channel, message: bytes.subarray(messageAt) };
  }
}

/** An IP address or hostname; null when nodes.conf could not hold it. */
function readIp(bytes: Buffer, at: number): string | null {
  const ip = toLatin1(bytes, at, at + textLength(bytes, at, at + IP_BYTES));
  return isPlainText(ip) ? ip : null;
}
