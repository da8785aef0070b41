/**
 * `cmsgpack.unpack`, `unpack_one` and `unpack_limit`.
 *
 * Nested tables are kept on a stack of our own, since a message may nest thousands of them. The limits are those of
 * Valkey's Lua stack, counted in values.
 */

import {
  checkInteger,
  checkString,
  fail,
  MAX_STACK,
  optionalInteger,
} from '../auxiliary/arguments.js';
import { readDoubleAt, readFloatAt, readLongAt, readSmallAt } from '../auxiliary/binary.js';
import { TableMaker } from '../auxiliary/table-maker.js';
import type { LuaError } from '../machine/error.js';
import { checkKey } from '../machine/operators.js';
import type { Thread } from '../machine/thread.js';
import type { LuaValue, NativeBody } from '../machine/values.js';

const TOO_MANY =
  'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)';
const TOO_DEEP = 'stack overflow (in function mp_decode_to_lua_array)';

/** A table that is partly read, and the table around it. */
interface Filling {
  readonly isList: boolean;
  /** The index of its first item in the `TableMaker`. */
  readonly from: number;
  /** Number of elements, or of keys and values, that are left. */
  left: number;
  /** For a map: the last key. */
  key: LuaValue;
  readonly outer: Filling | null;
}

class Unpacker {
  at: number;
  private readonly thread: Thread;
  private readonly text: string;
  private readonly tables: TableMaker;
  private filling: Filling | null = null;
  /** Number of values on the Lua stack in Valkey. A list keeps its next index there, a map its key. */
  private used: number;

  constructor(thread: Thread, text: string, at: number, used: number) {
    this.thread = thread;
    this.text = text;
    this.at = at;
    this.used = used;
    this.tables = new TableMaker(thread.machine);
  }

  /** Returns the next value. @throws {LuaError} */
  next(): LuaValue {
    if (this.used + 1 > MAX_STACK) throw fail(this.thread, TOO_MANY);
    let value: LuaValue;
    do {
      const { filling } = this;
      if (filling?.left === 0) value = this.close(filling);
      else {
        value = this.value();
        if (this.filling !== filling) continue;
      }
      if (this.filling !== null) this.put(this.filling, value);
    } while (this.filling !== null);
    this.used++;
    return value;
  }

  private put(top: Filling, item: LuaValue): void {
    this.tables.add(item);
    top.left--;
    if (top.isList) return;
    if ((this.tables.count - top.from) % 2 === 1) {
      top.key = item;
      this.used++;
    } else {
      checkKey(this.thread, top.key);
      this.used--;
    }
  }

  /** Ends the innermost table and returns it. */
  private close({ isList, from, outer }: Filling): LuaValue {
    this.filling = outer;
    this.used -= isList ? 2 : 1;
    return isList ? this.tables.list(from) : this.tables.map(from);
  }

  private need(count: number): void {
    if (this.text.length - this.at < count) throw this.missing();
  }

  private missing(): LuaError {
    return fail(this.thread, 'Missing bytes in input.');
  }

  /** Reads an unsigned integer of `size` bytes after the type byte, and skips both. */
  private small(size: number): number {
    this.need(1 + size);
    const value = readSmallAt(this.text, this.at + 1, size);
    this.at += 1 + size;
    return value;
  }

  private take(length: number): string {
    this.need(length);
    const from = this.at;
    this.at = from + length;
    return this.text.slice(from, this.at);
  }

  /** Begins a table, whose contents are read next. */
  private open(count: number, isList: boolean): undefined {
    if (this.used + 2 > MAX_STACK) {
      throw fail(this.thread, isList ? TOO_DEEP : TOO_MANY);
    }
    const left = isList ? count : 2 * count;
    this.filling = { isList, from: this.tables.count, left, key: undefined, outer: this.filling };
    this.used += isList ? 2 : 1;
  }

  /** Reads one value; of a table only the header. */
  private value(): LuaValue {
    this.need(1);
    const type = this.text.charCodeAt(this.at);
    if (type < 0x80) return this.taken(type);
    if (type >= 0xe0) return this.taken(type - 0x100);
    if (type < 0x90) return this.started(type & 0xf, false);
    if (type < 0xa0) return this.started(type & 0xf, true);
    if (type < 0xc0) {
      this.at++;
      return this.take(type & 0x1f);
    }
    return this.wide(type);
  }

  private taken(value: LuaValue): LuaValue {
    this.at++;
    return value;
  }

  private started(count: number, isList: boolean): undefined {
    this.at++;
    return this.open(count, isList);
  }

  /** Reads a value with a type byte from 0xc0 on. */
  private wide(type: number): LuaValue {
    switch (type) {
      case 0xc0:
        return this.taken(undefined);
      case 0xc2:
        return this.taken(false);
      case 0xc3:
        return this.taken(true);
      case 0xca:
        this.need(5);
        this.at += 5;
        return readFloatAt(this.text, this.at - 4, false);
      case 0xcb:
        this.need(9);
        this.at += 9;
        return readDoubleAt(this.text, this.at - 8, false);
      case 0xcc:
        return this.small(1);
      case 0xcd:
        return this.small(2);
      case 0xce:
        return this.small(4);
      case 0xcf:
      case 0xd3:
        // Valkey stores both in a signed integer.
        this.need(9);
        this.at += 9;
        return Number(readLongAt(this.text, this.at - 8));
      case 0xd0:
        return (this.small(1) << 24) >> 24;
      case 0xd1:
        return (this.small(2) << 16) >> 16;
      case 0xd2:
        return this.small(4) | 0;
      case 0xd9:
        return this.take(this.small(1));
      case 0xda:
        return this.take(this.small(2));
      case 0xdb:
        return this.take(this.small(4));
      case 0xdc:
        return this.open(this.small(2), true);
      case 0xdd:
        return this.open(this.small(4), true);
      case 0xde:
        return this.open(this.small(2), false);
      case 0xdf:
        return this.open(this.small(4), false);
      default:
        throw fail(this.thread, 'Bad data format in input.');
    }
  }
}

/** Unpacks `limit` values, or all when it is 0. With a limit, the offset of the next value is returned first. */
function unpackFrom(thread: Thread, limit: number, offset: number): number {
  const text = checkString(thread, 1);
  const { length } = text;
  if (offset < 0 || limit < 0) {
    const asked = `offset of ${offset | 0} and limit of ${length}`;
    throw fail(thread, `Invalid request to unpack with ${asked}.`);
  }
  if (offset > length) {
    const start = BigInt.asIntN(32, BigInt(offset));
    throw fail(thread, `Start offset ${start} greater than input length ${length}.`);
  }
  const isLimited = limit !== 0 || offset !== 0;
  const first = thread.top;
  const unpacker = new Unpacker(thread, text, offset, thread.argc);
  const values: LuaValue[] = [];
  while (unpacker.at < length && (!isLimited || values.length < limit))
    values.push(unpacker.next());
  thread.top = first;
  thread.reserve(values.length + 1);
  if (isLimited) thread.push(unpacker.at === length ? -1 : unpacker.at);
  for (const value of values) thread.push(value);
  return thread.top - first;
}

export const unpack: NativeBody = (thread) => unpackFrom(thread, 0, 0);

export const unpackOne: NativeBody = (thread) =>
  unpackFrom(thread, 1, optionalInteger(thread, 2, 0));

export const unpackLimit: NativeBody = (thread) => {
  const limit = checkInteger(thread, 2);
  return unpackFrom(thread, limit, optionalInteger(thread, 3, 0));
};
