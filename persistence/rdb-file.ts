/**
 * Reads an RDB file into a loader: a plain one, or one that is compressed as a whole. Of that, only a block and the codec's window
 * are in memory. An AOF may go on behind it.
 */
import { CODECS, ENVELOPE_BYTES, ENVELOPE_MAGIC } from './compressed/envelope.js';
import { FrameError } from './compressed/frame.js';
import type { DiskFile } from './disk.js';
import { RdbFailure, type RdbLoader } from './rdb-load.js';

const CORRUPT = 'Corrupt streaming-compressed RDB input';
const NOTHING = new Uint8Array(0);

export class RdbFile {
  /** Empty for a plain file. */
  readonly codec: string = '';
  /** Whether a compressed file had a checksum of its contents, which was right. */
  isVerified = false;
  /** How much of the file was read. When the loader is done: where the RDB ends. */
  offset = 0;

  private readonly file: DiskFile;
  private readonly frame: Generator<Uint8Array, boolean> | null = null;
  private isFrameRead = false;
  /** The bytes that were read or decoded, and have not been given to the loader. */
  private decoded: Uint8Array = NOTHING;

  /**
   * @param verifies - Whether the checksums of a frame are verified.
   * @throws {RdbFailure} For an envelope that is not known.
   */
  constructor(file: DiskFile, verifies: boolean) {
    this.file = file;
    const envelope = Buffer.alloc(ENVELOPE_BYTES);
    const count = this.read(envelope);
    if (!envelope.toString('latin1').startsWith(ENVELOPE_MAGIC)) {
      this.decoded = envelope.subarray(0, count);
      return;
    }
    const codec = CODECS.values().find(
      (one) => one.envelope === envelope.toString('latin1', 0, count),
    );
    if (codec === undefined) {
      throw new RdbFailure('Invalid or unsupported RDB stream envelope', { isIncompatible: true });
    }
    this.codec = codec.name;
    this.frame = codec.read((bytes) => this.readExactly(bytes), verifies);
  }

  /** Gives the loader up to `maxBytes` more of the RDB, or none while it makes room for keys. @throws {RdbFailure} */
  feed(loader: RdbLoader, maxBytes = Infinity): void {
    try {
      if (!loader.reserveSome()) this.feedOnce(loader, maxBytes);
    } catch (error) {
      if (error instanceof RdbFailure) error.offset = loader.partOffset;
      throw error;
    }
  }

  /** The first `count` bytes of the RDB, or all if it is shorter. Use it instead of `feed`. @throws {RdbFailure} */
  head(count: number): Buffer {
    const bytes = Buffer.alloc(count);
    return bytes.subarray(0, this.fill(bytes));
  }

  private fill(into: Uint8Array): number {
    const count = this.decode(into);
    return this.frame === null ? count + this.read(into.subarray(count)) : count;
  }

  private feedOnce(loader: RdbLoader, maxBytes: number): void {
    const room = loader.room();
    const into = room.subarray(0, Math.min(room.length, maxBytes));
    // The size of the file says nothing of that of its contents.
    if (this.frame !== null) loader.bytesLeft = Infinity;
    const count = this.fill(into);
    if (count === 0) loader.finish();
    else loader.take(count);
    if (!loader.isDone) return;
    if (this.frame === null) this.offset -= loader.rest.length;
    // The checksum is at the end of the frame.
    else while (this.decodeBlock());
  }

  private read(into: Uint8Array): number {
    const count = this.file.read(into, 0, into.length, null);
    this.offset += count;
    return count;
  }

  private readExactly(count: number): Buffer {
    const bytes = Buffer.allocUnsafe(count);
    if (this.read(bytes) === count) return bytes;
    throw new RdbFailure(`${CORRUPT}: unexpected EOF reading the ${this.codec} frame`, {
      isTruncated: true,
    });
  }

  /** Fills as much of `into` as it can. Returns the number of bytes. */
  private decode(into: Uint8Array): number {
    let count = 0;
    while (count < into.length && (this.decoded.length > 0 || this.decodeBlock())) {
      const piece = this.decoded.subarray(0, into.length - count);
      into.set(piece, count);
      count += piece.length;
      this.decoded = this.decoded.subarray(piece.length);
    }
    return count;
  }

  /** Returns false at the end of the frame. */
  private decodeBlock(): boolean {
    if (this.frame === null || this.isFrameRead) return false;
    try {
      const next = this.frame.next();
      if (next.done) [this.isFrameRead, this.isVerified] = [true, next.value];
      else this.decoded = next.value;
      return !next.done;
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      throw new RdbFailure(
        `${CORRUPT}: cannot read the ${this.codec} frame before offset ${this.offset}: ${error.message}`,
      );
    }
  }
}
