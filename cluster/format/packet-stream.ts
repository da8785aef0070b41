/** Takes the packets of the bus out of a stream of bytes. */

import { copied } from '../../protocol/bytes/byte-views.js';
import { PacketType } from '../packet.js';
import { HEADER_BYTES, Header, LIGHT, LIGHT_HEADER_BYTES, MAGIC } from './packet-layout.js';

/** As much as is needed to know the length and the header: up to the type. */
const START_BYTES = Header.type + 2;
const NO_BYTES = Buffer.alloc(0);
/** Only packets with what a client or a module has sent may be longer than `MAX_CONTROL_BYTES`. */
const WITH_PAYLOAD: readonly number[] = [
  PacketType.publish,
  PacketType.shardPublish,
  PacketType.module,
];
const MAX_CONTROL_BYTES = 16 * 1024 * 1024;

export class PacketStream {
  /** The bytes that were received and not taken yet: `bytes` from `at` on, then `more`. */
  private bytes: Buffer = NO_BYTES;
  private at = 0;
  private more: Buffer[] = [];
  private size = 0;

  /** Memory that is held for packets which are not whole yet, in bytes. */
  get pendingBytes(): number {
    return this.size;
  }

  add(bytes: Buffer): void {
    if (this.size === 0) this.restartWith(bytes);
    else this.more.push(bytes);
    this.size += bytes.length;
  }

  /**
   * Takes the next packet, which is not checked any further; null when it is not whole.
   *
   * @param maxBytes - The length of the longest packet that is accepted.
   * @throws {SyntaxError} When what follows is no packet, or too long. The stream is then of no more use.
   */
  next(maxBytes: number): Buffer | null {
    if (this.size < START_BYTES) return null;
    if (this.bytes.length - this.at < START_BYTES) this.join();
    const { at, bytes } = this;
    const length = bytes.readUInt32BE(at + Header.length);
    const type = bytes.readUInt16BE(at + Header.type);
    const limit = WITH_PAYLOAD.includes(type & ~LIGHT)
      ? maxBytes
      : Math.min(maxBytes, MAX_CONTROL_BYTES);
    if (bytes.readUInt32BE(at + Header.magic) !== MAGIC) throw new SyntaxError('This is no packet');
    if (length < (type >= LIGHT ? LIGHT_HEADER_BYTES : HEADER_BYTES) || length > limit) {
      throw new SyntaxError(`A packet cannot have ${length} bytes`);
    }
    if (this.size < length) return null;
    // Only now, so that the parts of a long packet are copied once.
    if (bytes.length - at < length) this.join();
    const packet = this.bytes.subarray(this.at, this.at + length);
    this.at += length;
    this.size -= length;
    return packet;
  }

  /** Copies what is left of the bytes last added, so that their memory may be used again. */
  keepRest(): void {
    const last = this.more.pop();
    if (last !== undefined) this.more.push(copied(last));
    else this.restartWith(this.size === 0 ? NO_BYTES : copied(this.bytes, this.at));
  }

  private join(): void {
    this.restartWith(Buffer.concat([this.bytes.subarray(this.at), ...this.more], this.size));
    this.more = [];
  }

  private restartWith(bytes: Buffer): void {
    this.bytes = bytes;
    this.at = 0;
  }
}
