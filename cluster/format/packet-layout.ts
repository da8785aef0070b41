/**
 * Where the fields of a packet lie. Offsets and sizes are in bytes, numbers are big endian.
 *
 * A packet has a full or a light header, and data that depends on its type. The two headers have the first 14 bytes in
 * common: magic, length, version, a field of their own, and the type.
 *
 * @see `clusterMsg` and `clusterMsgLight` in Valkey's `cluster_legacy.h`
 */
import { PacketType } from '../packet.js';

export interface BusSettings {
  /** Whether the bus uses TLS. The first port of a node is then its TLS port. */
  readonly tlsCluster: boolean;
}

/** "RCmb" as a number. */
export const MAGIC = 0x52436d62;
export const VERSION = 1;

export const ID_BYTES = 40;
export const SLOT_BYTES = 2048;
/** An IP address in text, which ends with a zero byte if it is shorter. */
export const IP_BYTES = 46;

export const LIGHT_HEADER_BYTES = 16;
/** Added to the type of a packet with a light header. */
export const LIGHT = 0x8000;

export const HEADER_BYTES = 2256;
export const Header = {
  magic: 0,
  length: 4,
  version: 8,
  /** The port for clients: with `tls-cluster` the TLS port. */
  port: 10,
  type: 12,
  gossipCount: 14,
  currentEpoch: 16,
  configEpoch: 24,
  replicationOffset: 32,
  senderId: 40,
  slots: 80,
  primaryId: 2128,
  ip: 2168,
  extensionCount: 2214,
  /** The port for clients that `port` is not. */
  otherPort: 2246,
  busPort: 2248,
  flags: 2250,
  /** 0: the sender sees the cluster as ok. */
  state: 2252,
  /** Bits of `HeaderBit`. */
  bits: 2253,
} as const;

export const HeaderBit = { paused: 1, forceAck: 2, extData: 4 } as const;

export const GOSSIP_BYTES = 104;
/** An entry of gossip, which begins with the node's id. */
export const GossipField = {
  pingSentAt: 40,
  pongReceivedAt: 44,
  ip: 48,
  port: 94,
  busPort: 96,
  flags: 98,
  otherPort: 100,
} as const;

/** The data of an update: an epoch, the owner's id and its slots. */
export const UPDATE_BYTES = 8 + ID_BYTES + SLOT_BYTES;
/** The lengths of channel and message, which stand before the two. */
export const PUBLISH_HEAD_BYTES = 8;

/** The data of a module's message: the module's ID, the length of the payload, the kind and the payload. */
export const ModuleField = { id: 0, length: 8, kind: 12, payload: 13 } as const;

/** A denied vote: the epoch, a byte for the reason, and padding. */
export const NACK_BYTES = 16;

/** The names of the types, at their numbers. */
export const TYPE_NAMES = Object.keys(PacketType) as readonly (keyof typeof PacketType)[];

const TWO_32 = 2 ** 32;

/** Reads 8 bytes. From 2^53 on the result is not exact. */
export function readUint64(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) * TWO_32 + bytes.readUInt32BE(at + 4);
}

export function writeUint64(bytes: Buffer, at: number, value: number): void {
  const high = Math.floor(value / TWO_32);
  bytes.writeUInt32BE(high, at);
  bytes.writeUInt32BE(value - high * TWO_32, at + 4);
}

/** Where logs and CLUSTER INFO do not use the names of `PacketType`. */
const SHOWN_NAMES: Readonly<Record<string, string>> = {
  authRequest: 'auth-req',
  authAck: 'auth-ack',
  authNack: 'auth-nack',
  mfStart: 'mfstart',
  shardPublish: 'publishshard',
};

export function packetName(type: number): string {
  const name = TYPE_NAMES[type] ?? 'unknown';
  return SHOWN_NAMES[name] ?? name;
}
