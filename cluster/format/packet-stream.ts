/** Takes the packets of the bus out of a stream of bytes. */
import { HEADER_BYTES, Header, LIGHT, LIGHT_HEADER_BYTES, MAGIC } from './packet-layout.js';

/** As much as is needed to know the length and the header: up to the type. */
const START_BYTES = Header.type + 2;
const NO_BYTES = Buffer.alloc(0);

export class PacketStream {
  /** What was received and not taken yet: these bytes, then `more`. */
  private bytes: Buffer = NO_BYTES;
  private more: Buffer[] = [];
  private size = 0;

  /** Memory that is held for packets which are not whole yet, in bytes. */
  get pendingBytes(): number {
    return this.size;
  }

  add(bytes: Buffer): void {
    if (this.size === 0) this.bytes = bytes;
    else this.more.push(bytes);
    this.size += bytes.length;
  }

  /**
   * Takes the next packet, which is not checked any further; null when it is not whole.
   *
   * @param mostBytes - The length of the longest packet that is accepted.
   * @throws {SyntaxError} When what follows is no packet, or too long. The stream is then of no more use.
   */
  next(mostBytes: number): Buffer | null {
    if (this.size < START_BYTES) return null;
    if (this.bytes.length < START_BYTES) this.join();
    const { bytes } = this;
    const length = bytes.readUInt32BE(Header.length);
    const isLight = bytes.readUInt16BE(Header.type) >= LIGHT;
    if (bytes.readUInt32BE(Header.magic) !== MAGIC) throw new SyntaxError('This is no packet');
    if (length < (isLight ? LIGHT_HEADER_BYTES : HEADER_BYTES) || length > mostBytes) {
      throw new SyntaxError(`A packet cannot have ${length} bytes`);
    }
    if (this.size < length) return null;
    // Only now, so that the parts of a long packet are copied once.
    if (bytes.length < length) this.join();
    const packet = this.bytes.subarray(0, length);
    this.bytes = this.bytes.subarray(length);
    this.size -= length;
    return packet;
  }

  /** Copies what is left of the bytes last added, so that their memory may be used again. */
  keepRest(): void {
    const last = this.more.pop();
    if (last !== undefined) this.more.push(Buffer.from(last));
    else this.bytes = this.size === 0 ? NO_BYTES : Buffer.from(this.bytes);
  }

  private join(): void {
    this.bytes = Buffer.concat([this.bytes, ...this.more], this.size);
    this.more = [];
  }
}
