/**
 * Decodes JSON. It accepts the same texts as Valkey, which are a little more than JSON.
 *
 * Nested tables are kept in a list of our own, not on JavaScript's stack. The text ends at its first NUL byte, and
 * bytes above 127 are copied unchanged.
 */

import { fail, MAX_STACK } from '../../auxiliary/arguments.js';
import { TextBuilder } from '../../auxiliary/text-builder.js';
import type { LuaError } from '../../machine/error.js';
import { readDouble } from '../../machine/numbers.js';
import { Bytes } from '../../machine/sizes.js';
import { Table } from '../../machine/table.js';
import type { Thread } from '../../machine/thread.js';
import type { LuaValue } from '../../machine/values.js';
import { unescapePiece } from './escapes.js';
import type { CjsonSettings } from './settings.js';

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const MINUS = 0x2d;
const PLUS = 0x2b;
const ZERO = 0x30;
const LETTER_U = 0x75;

/** Only this many characters are looked at to find the end of a hexadecimal number. */
const MAX_NUMBER = 512;

const DECIMAL = /[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?/y;

/** From this length on, a regular expression finds the end of a string faster than a loop. */
const LONG_STRING = 16;
/** All bytes but quotes, backslashes and control characters. */
const PLAIN_CHARACTERS = /[ !#-[\]-\xff]*/y;

/** A table that is partly read, and the table around it. */
interface Filling {
  readonly table: Table;
  readonly isList: boolean;
  /** For an object: the key of the next value. */
  key: string;
  readonly outer: Filling | null;
}

export class JsonDecoder {
  private readonly thread: Thread;
  private readonly settings: CjsonSettings;
  private readonly null: LuaValue;
  private readonly text: string;
  private at = 0;
  private filling: Filling | null = null;
  private depth = 0;
  /** Number of values on the Lua stack in Valkey, which limits the depth too. */
  private used = 1;

  /** @param nothing - The value for `null`. */
  constructor(thread: Thread, text: string, settings: CjsonSettings, nothing: LuaValue) {
    this.thread = thread;
    this.text = text;
    this.settings = settings;
    this.null = nothing;
  }

  /** @throws {LuaError} */
  decode(): LuaValue {
    const { text } = this;
    if (text.length >= 2 && (text.charCodeAt(0) === 0 || text.charCodeAt(1) === 0)) {
      throw fail(this.thread, 'JSON parser does not support UTF-16 or UTF-32');
    }
    this.skipSpace();
    let value = this.value();
    while (this.filling !== null) value = this.fill(this.filling, value);
    if (this.skipSpace() !== 0) throw this.unexpected('the end');
    return value;
  }

  /**
   * Adds a value to the innermost table and reads the next one. If the value is that table itself, it was just
   * opened, and its first value is read.
   *
   * @returns The value read, or the table if it has ended, which is then a value of the table around it.
   */
  private fill(filling: Filling, value: LuaValue): LuaValue {
    const { table, isList } = filling;
    if (value === table) {
      this.at++;
      if (this.skipSpace() === (isList ? CLOSE_ARRAY : CLOSE_OBJECT)) return this.close(filling);
    } else {
      this.thread.machine.allocate(isList ? Bytes.slot : Bytes.key);
      if (isList) table.append(value);
      else table.set(filling.key, value);
      const code = this.skipSpace();
      if (code === (isList ? CLOSE_ARRAY : CLOSE_OBJECT)) return this.close(filling);
      if (code !== COMMA) throw this.unexpected(`comma or ${isList ? 'array' : 'object'} end`);
      this.at++;
      this.skipSpace();
    }
    if (!isList) filling.key = this.key();
    return this.value();
  }

  /** Ends the innermost table and returns it. */
  private close(filling: Filling): Table {
    this.at++;
    this.depth--;
    this.used -= filling.isList ? 1 : 2;
    if (filling.isList) filling.table.endList();
    this.filling = filling.outer;
    return filling.table;
  }

  /** Begins a table. `fill` reads its contents. */
  private open(isList: boolean): Table {
    const slots = isList ? 2 : 3;
    this.depth++;
    if (this.depth > this.settings.decodeMaxDepth || this.used + slots > MAX_STACK) {
      const where = `(${this.depth}) at character ${this.at + 1}`;
      throw fail(this.thread, `Found too many nested data structures ${where}`);
    }
    this.used += slots - 1;
    this.thread.machine.allocate(Bytes.table);
    const table = new Table();
    this.filling = { table, isList, key: '', outer: this.filling };
    return table;
  }

  /** Reads a key and the colon after it. */
  private key(): string {
    if (this.text.charCodeAt(this.at) !== QUOTE) throw this.unexpected('object key string');
    const key = this.string('object key string');
    if (this.skipSpace() !== COLON) throw this.unexpected('colon');
    this.at++;
    this.skipSpace();
    return key;
  }

  /** Skips white space. Returns the next byte; 0 at the end. */
  private skipSpace(): number {
    const { text } = this;
    for (;;) {
      const code = text.charCodeAt(this.at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return code || 0;
      this.at++;
    }
  }

  private error(expected: string, found: string, at: number): LuaError {
    return fail(this.thread, `Expected ${expected} but found ${found} at character ${at + 1}`);
  }

  /** Makes an error for an unexpected token. For an invalid string or number the error is about that. */
  private unexpected(expected: string): LuaError {
    const { at } = this;
    return this.error(expected, this.tokenName(expected), at);
  }

  private tokenName(expected: string): string {
    const code = this.text.charCodeAt(this.at) || 0;
    switch (code) {
      case 0:
        return 'T_END';
      case QUOTE:
        this.string(expected);
        return 'T_STRING';
      case COMMA:
        return 'T_COMMA';
      case COLON:
        return 'T_COLON';
      case OPEN_ARRAY:
        return 'T_ARR_BEGIN';
      case CLOSE_ARRAY:
        return 'T_ARR_END';
      case OPEN_OBJECT:
        return 'T_OBJ_BEGIN';
      case CLOSE_OBJECT:
        return 'T_OBJ_END';
      default:
        return this.wordName(code, expected);
    }
  }

  private wordName(code: number, expected: string): string {
    if (this.text.startsWith('null', this.at)) return 'T_NULL';
    if (this.text.startsWith('true', this.at) || this.text.startsWith('false', this.at)) {
      return 'T_BOOLEAN';
    }
    return this.startsNumber(code) && this.number(expected) !== undefined
      ? 'T_NUMBER'
      : 'invalid token';
  }

  /** Reads the value that begins here; of a table only the opening bracket. */
  private value(): LuaValue {
    const { text, at } = this;
    const code = text.charCodeAt(at);
    if (code === QUOTE) return this.string('value');
    if (code === OPEN_OBJECT) return this.open(false);
    if (code === OPEN_ARRAY) return this.open(true);
    if (this.startsNumber(code)) {
      const number = this.number('value');
      if (number !== undefined) return number;
    }
    if (text.startsWith('null', at)) return this.word(4, this.null);
    if (text.startsWith('true', at)) return this.word(4, true);
    if (text.startsWith('false', at)) return this.word(5, false);
    throw this.unexpected('value');
  }

  private word(length: number, value: LuaValue): LuaValue {
    this.at += length;
    return value;
  }

  private startsNumber(code: number): boolean {
    if ((code >= ZERO && code <= 0x39) || code === MINUS) return true;
    if (!this.settings.decodeInvalidNumbers) return false;
    const letter = code | 32;
    return code === PLUS || letter === 0x69 || letter === 0x6e;
  }

  /** Reads a number. Returns `undefined` for a word that begins like `inf` or `nan` but is neither. */
  private number(expected: string): number | undefined {
    const { text, at } = this;
    const code = text.charCodeAt(at);
    if (code > 0x39 && !/^(?:inf|nan)/i.test(text.slice(at, at + 3))) return undefined;
    if (!this.settings.decodeInvalidNumbers && this.isInvalid()) {
      throw this.error(expected, 'invalid number', at);
    }
    DECIMAL.lastIndex = at;
    if (DECIMAL.test(text)) {
      const end = DECIMAL.lastIndex;
      if ((text.charCodeAt(end) | 32) !== 0x78) {
        this.at = end;
        return Number(text.slice(at, end));
      }
    }
    const read = readDouble(text.slice(at, at + MAX_NUMBER));
    if (read === null) throw this.error(expected, 'invalid number', at);
    this.at = at + read.length;
    return read.value;
  }

  /** Whether a number is written in a way that JSON does not allow, as far as Valkey checks it. */
  private isInvalid(): boolean {
    const from = this.text.charCodeAt(this.at) === MINUS ? this.at + 1 : this.at;
    return /^(?:0[0-9xX]|[iI][nN][fF]|[nN][aA][nN])/.test(this.text.slice(from, from + 3));
  }

  /** Reads the string that begins here. */
  private string(expected: string): string {
    const { text } = this;
    let from = this.at + 1;
    let out: TextBuilder | null = null;
    for (let at = from; ; at++) {
      if (at - from === LONG_STRING) {
        PLAIN_CHARACTERS.lastIndex = at;
        if (PLAIN_CHARACTERS.test(text)) at = PLAIN_CHARACTERS.lastIndex;
      }
      const code = text.charCodeAt(at);
      if (code === QUOTE) {
        this.at = at + 1;
        if (out === null) return text.slice(from, at);
        out.add(text.slice(from, at));
        return out.end();
      }
      if (code === BACKSLASH) {
        out ??= new TextBuilder(this.thread.machine);
        if (from < at) out.add(text.slice(from, at));
        from = unescapePiece(out, text, at);
        if (from === at) {
          const kind = text.charCodeAt(at + 1) === LETTER_U ? 'unicode escape' : 'escape';
          throw this.error(expected, `invalid ${kind} code`, at);
        }
        at = from - 1;
      } else if (!(code > 0)) throw this.error(expected, 'unexpected end of string', at);
    }
  }
}
