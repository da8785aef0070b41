/** The library `cmsgpack`: packing. Unpacking is in message-unpack.ts. */

import { argumentError, register } from '../auxiliary/arguments.js';
import { doubleBytes, floatBytes } from '../auxiliary/binary.js';
import { listExtent } from '../auxiliary/list-extent.js';
import { OUTPUT, TextBuilder } from '../auxiliary/text-builder.js';
import type { Machine } from '../machine/machine.js';
import { Table } from '../machine/table.js';
import type { Thread } from '../machine/thread.js';
import type { LuaValue, NativeBody } from '../machine/values.js';
import { unpack, unpackLimit, unpackOne } from './message-unpack.js';

/** Maximum nesting of tables. Deeper ones become nil. */
const MAX_DEPTH = 16;
const NIL = 0xc0;
const TWO_63 = 2 ** 63;

/** The type bytes of strings, arrays and maps with a size of two bytes. The next ones are for four bytes. */
const [TEXT, ARRAY, MAP] = [0xda, 0xdc, 0xde];

/** The length of a table whose keys are exactly 1 to n; -1 for any other table. */
function listLength(table: Table): number {
  const extent = listExtent(table);
  return extent !== null && extent.largestIndex === extent.count ? extent.count : -1;
}

function countPresent(values: readonly LuaValue[]): number {
  let count = 0;
  for (let i = 0; i < values.length; i++) if (values[i] !== undefined) count++;
  return count;
}

class Packer {
  readonly out: TextBuilder;

  constructor(thread: Thread) {
    this.out = new TextBuilder(thread.machine);
  }

  add(value: LuaValue, depth: number): void {
    if (typeof value === 'string') {
      this.header(0xa0, 32, TEXT, value.length);
      this.out.copy(value);
    } else if (typeof value === 'number') this.number(value);
    else if (typeof value === 'boolean') this.out.byte(value ? 0xc3 : 0xc2);
    else if (value instanceof Table && depth < MAX_DEPTH) this.table(value, depth + 1);
    else this.out.byte(NIL);
  }

  /** Writes a type byte and the low `size` bytes, at most 4, of an integer. */
  private typed(type: number, value: number, size: number): void {
    this.out.byte(type);
    this.bigEndian(value, size);
  }

  private bigEndian(value: number, size: number): void {
    OUTPUT.view.setInt32(this.out.reserve(4), value << (32 - 8 * size));
    this.out.used += size;
  }

  /** Writes the first bytes of a string, array or map: its type, and its size in the shortest form. */
  private header(small: number, limit: number, wide: number, count: number): void {
    if (count < limit) this.out.byte(small | count);
    else if (wide === TEXT && count <= 0xff) this.typed(wide - 1, count, 1);
    else if (count <= 0xffff) this.typed(wide, count, 2);
    else this.typed(wide + 1, count, 4);
  }

  private number(value: number): void {
    if (Number.isInteger(value) && value >= -TWO_63 && value < TWO_63) this.integer(value);
    else if (Math.fround(value) === value) this.out.copy(`\xca${floatBytes(value, false)}`);
    else this.out.copy(`\xcb${doubleBytes(value, false)}`);
  }

  private integer(value: number): void {
    const isSigned = value < 0;
    const type = isSigned ? 0xd0 : 0xcc;
    // The bits of the number, with one more for a sign.
    const bits = isSigned ? -2 * (value + 1) : value;
    if (value >= -32 && value <= 0x7f) this.out.byte(value & 0xff);
    else if (bits <= 0xff) this.typed(type, value, 1);
    else if (bits <= 0xffff) this.typed(type + 1, value, 2);
    else if (bits <= 0xffffffff) this.typed(type + 2, value, 4);
    else {
      this.typed(type + 3, Math.floor(value / 2 ** 32), 4);
      this.bigEndian(value, 4);
    }
  }

  private table(table: Table, depth: number): void {
    const length = listLength(table);
    if (length < 0) {
      this.map(table, depth);
      return;
    }
    this.header(0x90, 16, ARRAY, length);
    for (let i = 1; i <= length; i++) this.add(table.get(i), depth);
  }

  private map({ array, keys, values }: Table, depth: number): void {
    this.header(0x80, 16, MAP, countPresent(array) + countPresent(values));
    for (let i = 1; i < array.length; i++) {
      if (array[i] === undefined) continue;
      this.integer(i);
      this.add(array[i], depth);
    }
    for (let node = 0; node < keys.length; node++) {
      if (values[node] === undefined) continue;
      this.add(keys[node], depth);
      this.add(values[node], depth);
    }
  }
}

const pack: NativeBody = (thread) => {
  const { argc } = thread;
  if (argc === 0) throw argumentError(thread, 0, 'MessagePack pack needs input.');
  const packer = new Packer(thread);
  for (let i = 1; i <= argc; i++) packer.add(thread.arg(i), 0);
  return thread.answer(packer.out.end());
};

/** Adds the table `cmsgpack` to the globals. */
export function openMessagePack(machine: Machine): void {
  const library = new Table();
  register(library, { pack, unpack, unpack_one: unpackOne, unpack_limit: unpackLimit });
  library.set('_NAME', 'cmsgpack');
  library.set('_VERSION', 'lua-cmsgpack 0.4.0');
  library.set('_COPYRIGHT', 'Copyright (C) 2012, Redis Ltd.');
  library.set('_DESCRIPTION', 'MessagePack C implementation for Lua');
  machine.globals.set('cmsgpack', library);
}
