/** The library `string`: the functions without patterns. */

import {
  argumentError,
  checkFunction,
  checkInt,
  checkInteger,
  checkString,
  fail,
  MAX_STACK,
  optionalInteger,
  register,
} from '../../auxiliary/arguments.js';
import { replaceEach, TextBuilder } from '../../auxiliary/text-builder.js';
import type { Machine } from '../../machine/machine.js';
import { Table } from '../../machine/table.js';
import type { Thread } from '../../machine/thread.js';
import {
  Closure,
  type DirectBody,
  type LuaValue,
  type NativeBody,
  withDirect,
} from '../../machine/values.js';
import { format } from './format.js';
import { patternFunctions } from './search.js';

const BEYOND_ASCII = /[\x80-\xff]/;

/** Changes the case of ASCII letters only: other bytes could be letters to JavaScript. */
function mapLetters(text: string, letters: RegExp, change: (letters: string) => string): string {
  return BEYOND_ASCII.test(text) ? replaceEach(text, letters, change) : change(text);
}

/**
 * Converts a position given by a script, from 1 or from the end with -1, to one from 1. 0 when it is before the
 * start.
 */
function positionFrom(position: number, length: number): number {
  if (position < 0) position += length + 1;
  return Math.max(position, 0);
}

const isPosition = (at: LuaValue, text: string): at is number =>
  typeof at === 'number' && (at | 0) === at && at >= 1 && at <= text.length;

const len = withDirect(
  (thread) => thread.answer(checkString(thread, 1).length),
  (_, text) => (typeof text === 'string' ? text.length : null),
);

const sub: NativeBody = (thread) => {
  const text = checkString(thread, 1);
  const from = positionFrom(checkInteger(thread, 2), text.length);
  const to = positionFrom(optionalInteger(thread, 3, -1), text.length);
  return thread.answer(from <= to ? text.slice(from < 1 ? 0 : from - 1, to) : '');
};

const plainSub: DirectBody = (_, text, from, to) =>
  typeof text === 'string' && isPosition(from, text) && isPosition(to, text)
    ? text.slice(from - 1, to)
    : null;

/** Reads the first argument, and accounts for a copy of it. */
function wholeString(thread: Thread): string {
  const text = checkString(thread, 1);
  thread.machine.charge(text.length);
  return text;
}

const upper: NativeBody = (thread) =>
  thread.answer(mapLetters(wholeString(thread), /[a-z]+/g, (text) => text.toUpperCase()));

const lower: NativeBody = (thread) =>
  thread.answer(mapLetters(wholeString(thread), /[A-Z]+/g, (text) => text.toLowerCase()));

const reverse: NativeBody = (thread) => {
  const text = checkString(thread, 1);
  const out = new TextBuilder(thread.machine);
  for (let at = text.length - 1; at >= 0; at--) out.byte(text.charCodeAt(at));
  return thread.answer(out.end());
};

const rep: NativeBody = (thread) => {
  const text = checkString(thread, 1);
  const count = Math.max(checkInt(thread, 2), 0);
  thread.machine.charge(text.length * count);
  return thread.answer(text.repeat(count));
};

const byte: NativeBody = (thread) => {
  const text = checkString(thread, 1);
  const given = optionalInteger(thread, 2, 1);
  const start = positionFrom(given, text.length);
  const end = positionFrom(optionalInteger(thread, 3, start), text.length);
  const from = Math.max(start, 1);
  const to = Math.min(end, text.length);
  const count = to - from + 1;
  if (count <= 0) return 0;
  if (thread.argc + count > MAX_STACK) {
    throw fail(thread, 'stack overflow (string slice too long)');
  }
  thread.reserve(count);
  for (let at = from - 1; at < to; at++) thread.push(text.charCodeAt(at));
  return count;
};

const plainByte: DirectBody = (count, text, at, to) =>
  typeof text === 'string' && isPosition(at, text) && (count === 2 || to === at)
    ? text.charCodeAt(at - 1)
    : null;

const char: NativeBody = (thread) => {
  const { argc } = thread;
  let text = '';
  for (let i = 1; i <= argc; i++) {
    const code = checkInt(thread, i);
    if (code < 0 || code > 255) throw argumentError(thread, i, 'invalid value');
    text += String.fromCharCode(code);
  }
  return thread.answer(text);
};

/**
 * `string.dump` returns only the header of bytecode: there is no bytecode in this server, and scripts cannot load
 * any.
 */
const dump: NativeBody = (thread) => {
  const dumped = checkFunction(thread, 1);
  if (dumped instanceof Closure) return thread.answer(BYTECODE_HEADER);
  throw fail(thread, 'unable to dump given function');
};

/** Lua 5.1, little-endian, with integers of 4, sizes of 8, instructions of 4 and numbers of 8 bytes. */
const BYTECODE_HEADER = '\x1bLuaQ\0\x01\x04\x08\x04\x08\0';

/** Adds the table `string` to the globals, and makes it the `__index` of strings. */
export function openString(machine: Machine): void {
  const library = new Table();
  const { find, gmatch, gsub, match } = patternFunctions();
  const searching = { find, gfind: gmatch, gmatch, gsub, match };
  register(library, {
    byte: withDirect(byte, plainByte),
    char,
    dump,
    format,
    len,
    lower,
    rep,
    reverse,
    sub: withDirect(sub, plainSub),
    upper,
    ...searching,
  });
  machine.globals.set('string', library);
  machine.stringMetatable = new Table();
  machine.stringMetatable.set('__index', library);
}
