/**
 * Builds strings from many pieces.
 *
 * V8 joins strings only when necessary. Until then each piece needs more memory than its characters, and a script
 * could fill the memory with a string that is not even long. So the pieces are joined from time to time, and their
 * memory is accounted for. Pieces of a few bytes can be collected in a buffer instead.
 */
import { withView } from '../../protocol/bytes/byte-views.js';
import { toLatin1, writeLatin1 } from '../../protocol/bytes/bytes.js';
import type { Machine } from '../machine/machine.js';
import { MAX_NUMBER_BYTES, writeNumber } from '../machine/numbers.js';

/** Size at which pieces are joined, in bytes. */
const CHUNK = 16 * 1024;
/** From this size on the length of the whole string is checked. In bytes. */
const LONG = 64 * 1024 * 1024;
/** Longer pieces are not copied to `OUTPUT`. */
const MAX_COPIED = 24;

/**
 * The last bytes of the string. All builders share it: unless it has only used `add`, each must `flush` before it
 * pauses or calls Lua.
 */
export const OUTPUT = withView(Buffer.alloc(CHUNK));

export class TextBuilder {
  /** Number of bytes in `OUTPUT`. */
  used = 0;
  private readonly machine: Machine;
  private done = '';
  private chunk = '';

  constructor(machine: Machine) {
    this.machine = machine;
  }

  /** Length so far. */
  get length(): number {
    return this.done.length + this.chunk.length + this.used;
  }

  /** Makes room in `OUTPUT`, and returns the offset at which to write. The caller then sets `used`. */
  reserve(bytes: number): number {
    if (this.used + bytes > CHUNK) this.flush();
    return this.used;
  }

  byte(value: number): void {
    OUTPUT[this.reserve(1)] = value;
    this.used++;
  }

  /** Appends a number as `tostring` prints it. */
  number(value: number): void {
    this.used = writeNumber(value, OUTPUT, this.reserve(MAX_NUMBER_BYTES));
  }

  /** Appends text. @throws {LuaError} When the string gets too long, or memory is short. */
  add(text: string): void {
    this.flush();
    this.append(text);
  }

  /** As `add`, for texts between single bytes. */
  copy(text: string): void {
    if (text.length > MAX_COPIED) {
      this.add(text);
      return;
    }
    writeLatin1(text, OUTPUT, this.reserve(text.length));
    this.used += text.length;
  }

  /** Frees `OUTPUT` for other builders. */
  flush(): void {
    if (this.used === 0) return;
    this.append(toLatin1(OUTPUT, 0, this.used));
    this.used = 0;
  }

  private append(piece: string): void {
    this.chunk += piece;
    if (this.chunk.length > CHUNK) this.join();
  }

  private join(): void {
    // Reading a character makes V8 join the pieces.
    this.chunk.charCodeAt(0);
    this.done += this.chunk;
    this.machine.charge(this.done.length > LONG ? this.done.length : this.chunk.length);
    this.chunk = '';
  }

  /** Returns the string. @throws {LuaError} When it is too long. */
  end(): string {
    this.flush();
    if (this.done === '') {
      this.machine.charge(this.chunk.length);
      return this.chunk;
    }
    this.join();
    return this.done;
  }
}

/** `replaceEach` searches pieces of this size, in bytes. */
const PIECE = 64 * 1024;

/**
 * `text.replace(pattern, change)` for patterns that match single characters, or runs that may be divided.
 *
 * In one long text with very many matches, V8 would end the process.
 */
export function replaceEach(
  text: string,
  pattern: RegExp,
  change: (found: string) => string,
): string {
  if (text.length <= PIECE) return text.replace(pattern, change);
  let out = '';
  for (let at = 0; at < text.length; at += PIECE) {
    out += text.slice(at, at + PIECE).replace(pattern, change);
  }
  return out;
}
