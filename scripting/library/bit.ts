/** The library `bit`: operations on 32-bit integers. */

import { checkNumber, register } from '../auxiliary/arguments.js';
import type { Machine } from '../machine/machine.js';
import { Table } from '../machine/table.js';
import type { Thread } from '../machine/thread.js';
import { type NativeBody, withDirect } from '../machine/values.js';

const DOUBLE = new Float64Array(1);
const WORDS = new Int32Array(DOUBLE.buffer);
/** Adding this to a double moves its nearest integer into the low word. */
const MAGIC = 2 ** 52 + 2 ** 51;

/** The low 32 bits of the nearest integer, ties to even. */
function bitsOf(value: number): number {
  if ((value | 0) === value) return value | 0;
  DOUBLE[0] = value + MAGIC;
  return WORDS[0] ?? 0;
}

const checkBits = (thread: Thread, i: number): number => bitsOf(checkNumber(thread, i));

function combine(join: (x: number, y: number) => number): NativeBody {
  const body: NativeBody = (thread) => {
    const { argc } = thread;
    let bits = checkBits(thread, 1);
    for (let i = 2; i <= argc; i++) bits = join(bits, checkBits(thread, i));
    return thread.answer(bits);
  };
  return withDirect(body, (count, x, y) =>
    count === 2 && typeof x === 'number' && typeof y === 'number'
      ? join(bitsOf(x), bitsOf(y))
      : null,
  );
}

function shift(move: (x: number, by: number) => number): NativeBody {
  const moved = (x: number, by: number): number => move(bitsOf(x), bitsOf(by) & 31) | 0;
  return withDirect(
    (thread) => thread.answer(moved(checkNumber(thread, 1), checkNumber(thread, 2))),
    (_, x, by) => (typeof x === 'number' && typeof by === 'number' ? moved(x, by) : null),
  );
}

function unary(change: (x: number) => number): NativeBody {
  return withDirect(
    (thread) => thread.answer(change(checkBits(thread, 1))),
    (_, x) => (typeof x === 'number' ? change(bitsOf(x)) : null),
  );
}

const tohex: NativeBody = (thread) => {
  const bits = checkBits(thread, 1);
  const given = thread.argc >= 2 ? checkBits(thread, 2) : 8;
  const digits = Math.min(Math.abs(given), 8);
  const text = (bits >>> 0)
    .toString(16)
    .padStart(8, '0')
    .slice(8 - digits);
  return thread.answer(given < 0 ? text.toUpperCase() : text);
};

/** Adds the table `bit` to the globals. */
export function openBit(machine: Machine): void {
  const library = new Table();
  register(library, {
    tobit: unary((x) => x),
    bnot: unary((x) => ~x),
    bswap: unary((x) => (x << 24) | ((x & 0xff00) << 8) | ((x >>> 8) & 0xff00) | (x >>> 24)),
    band: combine((x, y) => x & y),
    bor: combine((x, y) => x | y),
    bxor: combine((x, y) => x ^ y),
    lshift: shift((x, by) => x << by),
    rshift: shift((x, by) => x >>> by),
    arshift: shift((x, by) => x >> by),
    rol: shift((x, by) => (x << by) | (x >>> (32 - by))),
    ror: shift((x, by) => (x >>> by) | (x << (32 - by))),
    tohex,
  });
  machine.globals.set('bit', library);
}
