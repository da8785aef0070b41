/** Buffers the input of a connection that begins with lines, and may continue with binary data. */
const LF = 0x0a;
const CR = 0x0d;
const NO_BYTES = Buffer.alloc(0);

export class LineInput {
  private bytes: Buffer = NO_BYTES;

  get size(): number {
    return this.bytes.length;
  }

  add(bytes: Buffer): void {
    this.bytes = this.bytes.length === 0 ? bytes : Buffer.concat([this.bytes, bytes]);
  }

  /** Takes the next line, without its end; null when it is not whole. */
  line(): string | null {
    const { bytes } = this;
    const end = bytes.indexOf(LF);
    if (end < 0) return null;
    this.bytes = bytes.subarray(end + 1);
    return bytes.toString('latin1', 0, end > 0 && bytes[end - 1] === CR ? end - 1 : end);
  }

  /** Takes all that is there. */
  take(): Buffer {
    const { bytes } = this;
    this.bytes = NO_BYTES;
    return bytes;
  }
}
