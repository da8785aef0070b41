/** Arguments of a request as Lua values: KEYS and ARGV. */
import { bufferOver, toLatin1 } from '../protocol/bytes/bytes.js';
import type { Request } from '../protocol/request.js';
import { Table } from './machine/table.js';

/** Reads arguments. The Buffer over a request's bytes is cached, as requests of one connection share them. */
export class ScriptArgumentReader {
  private bytes: Uint8Array = Buffer.alloc(0);
  private buffer: Buffer = Buffer.alloc(0);

  /** Argument `i` as a string with one character per byte. */
  text({ bytes, starts, ends }: Request, i: number): string {
    return toLatin1(this.bufferOf(bytes), starts[i] as number, ends[i] as number);
  }

  /** Arguments `from` to before `end`, as a table. */
  list({ bytes, starts, ends }: Request, from: number, end: number): Table {
    const table = new Table(end - from);
    if (from === end) return table;
    const buffer = this.bufferOf(bytes);
    for (let i = from; i < end; i++) {
      const text = toLatin1(buffer, starts[i] as number, ends[i] as number);
      table.setInteger(i - from + 1, text);
    }
    return table;
  }

  private bufferOf(bytes: Uint8Array): Buffer {
    if (bytes === this.bytes) return this.buffer;
    const buffer = bufferOver(bytes);
    // The cache must not keep a large request alive.
    if (bytes.length <= MAX_KEPT_BYTES) {
      this.bytes = bytes;
      this.buffer = buffer;
    }
    return buffer;
  }
}

const MAX_KEPT_BYTES = 1 << 20;
