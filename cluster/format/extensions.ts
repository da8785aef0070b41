/**
 * The extensions at the end of a ping: what a node says of itself beyond the header.
 *
 * Each begins with its length (4 bytes, the head included), its type (2) and two zeros. All lengths are multiples of 8.
 * A node that does not know extensions takes a ping with them for damaged.
 */
import { isIPv4, isIPv6 } from 'node:net';
import { toLatin1 } from '../../protocol/bytes/bytes.js';
import type { Extensions } from '../packet.js';
import { ID_BYTES, readUint64, writeUint64 } from './packet-layout.js';
import { isNodeId, isPlainText, textLength } from './texts.js';

const ExtensionType = {
  hostname: 0,
  nodename: 1,
  forgotten: 2,
  shardId: 3,
  clientIpv4: 4,
  clientIpv6: 5,
  clientPort: 6,
  clientTlsPort: 7,
  availabilityZone: 8,
  replicaPriority: 9,
} as const;

const HEAD_BYTES = 8;
const SHARD_ID_BYTES = HEAD_BYTES + ID_BYTES;
const FORGOTTEN_BYTES = HEAD_BYTES + ID_BYTES + 8;
/** A text with its zero byte, or a number. */
const MIN_BYTES = HEAD_BYTES + 8;

type TextName = 'hostname' | 'nodename' | 'availabilityZone' | 'clientIpv4' | 'clientIpv6';

type Writable<T> = { -readonly [K in keyof T]: T[K] };
interface Found extends Writable<Omit<Extensions, 'forgotten'>> {
  readonly forgotten: { readonly id: string; readonly seconds: number }[];
}

/** The least length of an extension, with its head. Types that are not known here may consist of the head only. */
function minBytes(type: number): number {
  if (type > ExtensionType.replicaPriority) return HEAD_BYTES;
  if (type === ExtensionType.shardId) return SHARD_ID_BYTES;
  return type === ExtensionType.forgotten ? FORGOTTEN_BYTES : MIN_BYTES;
}

/**
 * Reads `count` extensions that fill the rest of `bytes`.
 *
 * @returns Null when they do not fill it exactly, or one is shorter than its type needs.
 */
export function readExtensions(
  bytes: Buffer,
  from: number,
  count: number,
): Extensions | 'invalid id' | null {
  const found: Found = {
    hostname: '',
    nodename: '',
    shardId: '',
    availabilityZone: '',
    clientIpv4: '',
    clientIpv6: '',
    clientPort: 0,
    clientTlsPort: 0,
    replicaPriority: 0,
    forgotten: [],
  };
  let at = from;
  for (let i = 0; i < count; i++) {
    if (bytes.length - at < HEAD_BYTES) return null;
    const length = bytes.readUInt32BE(at);
    const type = bytes.readUInt16BE(at + 4);
    if (length % 8 !== 0 || length < minBytes(type) || length > bytes.length - at) return null;
    if (!readExtension(bytes, at + HEAD_BYTES, at + length, type, found)) return 'invalid id';
    at += length;
  }
  return at === bytes.length ? found : null;
}

/** Reads the data of one extension, `bytes[at, end)`. Returns false when an id in it is invalid. */
function readExtension(
  bytes: Buffer,
  at: number,
  end: number,
  type: number,
  found: Found,
): boolean {
  switch (type) {
    case ExtensionType.hostname:
      found.hostname = plainText(bytes, at, end);
      return true;
    case ExtensionType.nodename:
      found.nodename = plainText(bytes, at, end);
      return true;
    case ExtensionType.availabilityZone:
      found.availabilityZone = plainText(bytes, at, end);
      return true;
    case ExtensionType.clientIpv4: {
      // Redis 8 has this number for something else.
      const ip = plainText(bytes, at, end);
      found.clientIpv4 = isIPv4(ip) ? ip : '';
      return true;
    }
    case ExtensionType.clientIpv6: {
      const ip = plainText(bytes, at, end);
      found.clientIpv6 = isIPv6(ip) ? ip : '';
      return true;
    }
    case ExtensionType.clientPort:
      found.clientPort = bytes.readUInt16BE(at);
      return true;
    case ExtensionType.clientTlsPort:
      found.clientTlsPort = bytes.readUInt16BE(at);
      return true;
    case ExtensionType.replicaPriority:
      found.replicaPriority = bytes.readUInt32BE(at);
      return true;
    case ExtensionType.shardId:
      found.shardId = toLatin1(bytes, at, at + ID_BYTES);
      return isNodeId(bytes, at);
    case ExtensionType.forgotten: {
      const seconds = readUint64(bytes, at + ID_BYTES);
      found.forgotten.push({ id: toLatin1(bytes, at, at + ID_BYTES), seconds });
      return isNodeId(bytes, at) && Number.isSafeInteger(seconds);
    }
    default:
      return true;
  }
}

/** A text up to its zero byte. Empty if it has characters that nodes.conf cannot hold, as older servers allow. */
function plainText(bytes: Buffer, at: number, end: number): string {
  const text = toLatin1(bytes, at, at + textLength(bytes, at, end));
  return isPlainText(text) ? text : '';
}

/**
 * Writes extensions as Valkey does: in its order, and without empty values.
 *
 * @returns One buffer for each.
 */
export function writeExtensions(extensions: Extensions): Buffer[] {
  const written: Buffer[] = [];
  const add = (name: keyof typeof ExtensionType, data: Uint8Array) => {
    const bytes = Buffer.alloc(HEAD_BYTES + 8 * Math.ceil(data.length / 8));
    bytes.writeUInt32BE(bytes.length, 0);
    bytes.writeUInt16BE(ExtensionType[name], 4);
    bytes.set(data, HEAD_BYTES);
    written.push(bytes);
  };
  const addText = (name: TextName) => {
    const text = extensions[name];
    // Valkey would put any text into its nodes.conf, and then fail to start.
    if (text !== '' && isPlainText(text)) add(name, Buffer.from(`${text}\0`, 'latin1'));
  };
  const addPort = (name: 'clientPort' | 'clientTlsPort') => {
    const port = extensions[name];
    if (port !== 0) add(name, Uint8Array.of(port >> 8, port));
  };
  addText('hostname');
  addText('nodename');
  addText('clientIpv4');
  addText('clientIpv6');
  addPort('clientPort');
  addPort('clientTlsPort');
  addText('availabilityZone');
  if (extensions.replicaPriority !== 0) {
    const data = Buffer.alloc(4);
    data.writeUInt32BE(extensions.replicaPriority);
    add('replicaPriority', data);
  }
  for (const { id, seconds } of extensions.forgotten) {
    const data = Buffer.alloc(ID_BYTES + 8);
    data.write(id, 'latin1');
    writeUint64(data, ID_BYTES, seconds);
    add('forgotten', data);
  }
  if (extensions.shardId !== '') add('shardId', Buffer.from(extensions.shardId, 'latin1'));
  return written;
}
