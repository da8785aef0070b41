/** Builds a string from pieces of a few bytes, for which joining strings would be slow. */
import { withView } from '../../protocol/bytes/byte-views.js';
import { toLatin1, writeLatin1 } from '../../protocol/bytes/bytes.js';
import type { Machine } from '../machine/machine.js';
import { TextBuilder } from './text-builder.js';

/** The bytes that are not part of the string yet. All writers share it, so each must `flush` before it pauses. */
export const OUTPUT = withView(Buffer.alloc(16 * 1024));

/** Longer texts are not copied. */
const MAX_COPIED = 64;

export class ByteWriter {
  /** Number of bytes in `OUTPUT`. */
  used = 0;
  private readonly done: TextBuilder;

  constructor(machine: Machine) {
    this.done = new TextBuilder(machine);
  }

  /** Makes room in `OUTPUT`, and returns the offset at which to write. The caller then sets `used`. */
  reserve(bytes: number): number {
    if (this.used + bytes > OUTPUT.length) this.flush();
    return this.used;
  }

  byte(value: number): void {
    OUTPUT[this.reserve(1)] = value;
    this.used++;
  }

  text(text: string): void {
    if (text.length > MAX_COPIED) {
      this.flush();
      this.done.add(text);
      return;
    }
    writeLatin1(text, OUTPUT, this.reserve(text.length));
    this.used += text.length;
  }

  /** @throws {LuaError} When the string gets too long, or memory is short. */
  flush(): void {
    this.done.add(toLatin1(OUTPUT, 0, this.used));
    this.used = 0;
  }

  /** Returns the string. Throws as `flush`. */
  end(): string {
    this.flush();
    return this.done.end();
  }
}
