/**
 * Decodes JSON. It accepts the same texts as Valkey, which are a little more than JSON.
 *
 * Nested tables are kept in a list of our own, not on JavaScript's stack. The text ends at its first NUL byte, and
 * bytes above 127 are copied unchanged.
 */

import { toLatin1 } from '../../../protocol/bytes/bytes.js';
import { parseUsualDecimal } from '../../../protocol/bytes/doubles.js';
import { GrowingBytes } from '../../../protocol/bytes/growing-bytes.js';
import { fail, MAX_STACK } from '../../auxiliary/arguments.js';
import { TableMaker } from '../../auxiliary/table-maker.js';
import type { LuaError } from '../../machine/error.js';
import { readDouble } from '../../machine/numbers.js';
import type { Table } from '../../machine/table.js';
import type { Thread } from '../../machine/thread.js';
import type { LuaValue } from '../../machine/values.js';
import { unescapeFrom } from './escapes.js';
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
const POINT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const LETTER_E = 0x65;
const LETTER_X = 0x78;
const LETTER_U = 0x75;

/** Only this many characters are looked at to find the end of a hexadecimal number. */
const MAX_NUMBER = 512;

const DECIMAL = /[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?/y;

/** From this length on, a regular expression finds the end of a string faster than a loop. */
const LONG_STRING = 32;
/** All bytes but quotes, backslashes and control characters. */
const PLAIN_CHARACTERS = /[ !#-[\]-\xff]*/y;

/** The bytes of the text and a NUL, which V8 reads faster than characters. Empty between calls. */
const INPUT = new GrowingBytes(4096);

/** A table that is partly read, and the table around it. */
interface Filling {
  readonly isList: boolean;
  /** The index of its first item in the `TableMaker`. */
  readonly from: number;
  readonly outer: Filling | null;
}

export class JsonDecoder {
  private readonly thread: Thread;
  private readonly settings: CjsonSettings;
  private readonly null: LuaValue;
  private readonly text: string;
  private readonly tables: TableMaker;
  private bytes: Uint8Array = INPUT.bytes;
  /** Offset of the next byte. */
  at = 0;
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
    this.tables = new TableMaker(thread.machine);
  }

  /** @throws {LuaError} */
  decode(): LuaValue {
    const { text } = this;
    if (text.length >= 2 && (text.charCodeAt(0) === 0 || text.charCodeAt(1) === 0)) {
      throw fail(this.thread, 'JSON parser does not support UTF-16 or UTF-32');
    }
    try {
      INPUT.reserve(text.length + 1);
      INPUT.text(text);
      INPUT.byte(0);
      this.bytes = INPUT.bytes;
      return this.document();
    } finally {
      INPUT.empty();
    }
  }

  private document(): LuaValue {
    let value = this.value();
    for (let { filling } = this; filling !== null; filling = this.filling) {
      value = value === undefined ? this.value() : this.add(filling, value);
    }
    if (this.skipSpace() !== 0) throw this.unexpected('the end');
    return value;
  }

  /** Adds a value to the innermost table. @returns The table if it has ended; nil if another value follows. */
  private add(filling: Filling, value: LuaValue): LuaValue {
    const { isList } = filling;
    this.tables.add(value);
    const code = this.skipSpace();
    if (code === (isList ? CLOSE_ARRAY : CLOSE_OBJECT)) return this.close(filling);
    if (code !== COMMA) throw this.unexpected(`comma or ${isList ? 'array' : 'object'} end`);
    this.at++;
    if (!isList) this.key();
    return undefined;
  }

  /** Ends the innermost table and returns it. */
  private close({ isList, from, outer }: Filling): Table {
    this.at++;
    this.depth--;
    this.used -= isList ? 1 : 2;
    this.filling = outer;
    return isList ? this.tables.list(from) : this.tables.map(from);
  }

  /** Begins a table. Returns as `add`. */
  private open(isList: boolean): LuaValue {
    const slots = isList ? 2 : 3;
    this.depth++;
    if (this.depth > this.settings.decodeMaxDepth || this.used + slots > MAX_STACK) {
      const where = `(${this.depth}) at character ${this.at + 1}`;
      throw fail(this.thread, `Found too many nested data structures ${where}`);
    }
    this.used += slots - 1;
    this.filling = { isList, from: this.tables.count, outer: this.filling };
    this.at++;
    if (this.skipSpace() === (isList ? CLOSE_ARRAY : CLOSE_OBJECT)) return this.close(this.filling);
    if (!isList) this.key();
    return undefined;
  }

  /** Reads a key and the colon after it. */
  private key(): void {
    if (this.skipSpace() !== QUOTE) throw this.unexpected('object key string');
    this.tables.add(this.string('object key string'));
    if (this.skipSpace() !== COLON) throw this.unexpected('colon');
    this.at++;
  }

  /** Skips white space. Returns the next byte; 0 at the end. */
  private skipSpace(): number {
    for (;;) {
      const code = this.bytes[this.at] as number;
      if (code > 0x20 || (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09))
        return code;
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
    const code = this.bytes[this.at] as number;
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
    if (this.skip('null')) return 'T_NULL';
    if (this.skip('true') || this.skip('false')) return 'T_BOOLEAN';
    return this.startsNumber(code) && this.number(expected) !== undefined
      ? 'T_NUMBER'
      : 'invalid token';
  }

  /** Reads the next value. Of a table that is not empty it reads only the beginning, and returns nil. */
  private value(): LuaValue {
    const code = this.skipSpace();
    if (code === QUOTE) return this.string('value');
    if (code === OPEN_OBJECT || code === OPEN_ARRAY) return this.open(code === OPEN_ARRAY);
    if (code > NINE) {
      if (this.skip('null')) return this.null;
      if (this.skip('true')) return true;
      if (this.skip('false')) return false;
    }
    const number = this.startsNumber(code) ? this.number('value') : undefined;
    if (number === undefined) throw this.unexpected('value');
    return number;
  }

  /** Skips a word if it follows. */
  private skip(word: string): boolean {
    const { bytes, at } = this;
    for (let i = 0; i < word.length; i++) if (bytes[at + i] !== word.charCodeAt(i)) return false;
    this.at = at + word.length;
    return true;
  }

  private startsNumber(code: number): boolean {
    if ((code >= ZERO && code <= NINE) || code === MINUS) return true;
    if (!this.settings.decodeInvalidNumbers) return false;
    const letter = code | 32;
    return code === PLUS || letter === 0x69 || letter === 0x6e;
  }

  /** Reads a number. Returns `undefined` for a word that begins like `inf` or `nan` but is neither. */
  private number(expected: string): number | undefined {
    const { bytes, text, at } = this;
    let next = bytes[at] as number;
    if (next > NINE && !/^(?:inf|nan)/i.test(text.slice(at, at + 3))) return undefined;
    if (!this.settings.decodeInvalidNumbers && this.isInvalid()) {
      throw this.error(expected, 'invalid number', at);
    }
    let end = at;
    do next = bytes[++end] as number;
    while ((next >= ZERO && next <= NINE) || next === POINT);
    const isPlain = (next | 32) !== LETTER_E && (next | 32) !== LETTER_X;
    const usual = isPlain ? parseUsualDecimal(bytes, at, end) : Number.NaN;
    if (Number.isNaN(usual)) return this.otherNumber(expected);
    this.at = end;
    return usual;
  }

  private otherNumber(expected: string): number {
    const { bytes, text, at } = this;
    DECIMAL.lastIndex = at;
    if (DECIMAL.test(text) && ((bytes[DECIMAL.lastIndex] as number) | 32) !== LETTER_X) {
      this.at = DECIMAL.lastIndex;
      return Number(text.slice(at, this.at));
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
    const { bytes, text } = this;
    const from = this.at + 1;
    let at = from;
    for (let code = bytes[at]; code !== QUOTE; code = bytes[at]) {
      if (code === BACKSLASH || code === 0) return this.escapedString(expected, from, at);
      if (++at - from !== LONG_STRING) continue;
      PLAIN_CHARACTERS.lastIndex = at;
      if (PLAIN_CHARACTERS.test(text)) at = PLAIN_CHARACTERS.lastIndex;
    }
    this.at = at + 1;
    return text.slice(from, at);
  }

  /** Reads the rest of a string that begins at `from`, and is plain up to `at`. */
  private escapedString(expected: string, from: number, at: number): string {
    const { bytes } = this;
    this.at = at;
    const end = unescapeFrom(bytes, this);
    if (bytes[this.at] === 0) throw this.error(expected, 'unexpected end of string', this.at);
    if (bytes[this.at] === BACKSLASH) {
      const kind = bytes[this.at + 1] === LETTER_U ? 'unicode escape' : 'escape';
      throw this.error(expected, `invalid ${kind} code`, this.at);
    }
    this.at++;
    this.thread.machine.charge(end - from);
    return toLatin1(bytes, from, end);
  }
}
