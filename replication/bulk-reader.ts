/** Finds the end of an RDB transfer, and separates the file from its EOF mark and from what follows. */
import { type BulkHeader, EOF_MARK_BYTES } from './handshake.js';

export class BulkReader {
  /** The bytes that were passed to `write`. */
  fileBytes = 0;
  private readonly header: BulkHeader;
  private readonly write: (bytes: Buffer) => void;
  /** The last bytes received. They are held back, because they may be the EOF mark. */
  private tail = Buffer.alloc(0);

  constructor(header: BulkHeader, write: (bytes: Buffer) => void) {
    this.header = header;
    this.write = write;
  }

  /** @returns The bytes after the end of the transfer, or null while it is incomplete. */
  take(bytes: Buffer): Buffer | null {
    const { eofMark, size } = this.header;
    if (size >= 0) {
      const missing = size - this.fileBytes;
      this.pass(bytes.subarray(0, missing));
      return bytes.length < missing ? null : bytes.subarray(missing);
    }
    const joined = Buffer.concat([this.tail, bytes]);
    this.tail = joined.subarray(-EOF_MARK_BYTES);
    this.pass(joined.subarray(0, -EOF_MARK_BYTES));
    // The primary sends nothing after the EOF mark until the first REPLCONF ACK.
    return this.tail.toString('latin1') === eofMark ? Buffer.alloc(0) : null;
  }

  private pass(bytes: Buffer): void {
    this.write(bytes);
    this.fileBytes += bytes.length;
  }
}
