/** BITCOUNT and BITPOS. */
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { BIT_NOT_BINARY } from '../../protocol/refusals/strings.js';
import { block, integer, key, keyArg, oneOf, word } from '../../protocol/spec.js';
import type { Change } from '../../protocol/versions.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { COMPUTED, memoized } from '../command/memoized.js';
import { isReversed } from '../command/options.js';
import { NONE } from '../store/arena.js';
import { BitopsWasm } from '../store/bitops-wasm.js';
import { asString } from '../string/value.js';
import { countBits, findBit } from './bits.js';

/** A part of a bitmap as given in a request. Negative positions count from the end. */
interface Range {
  readonly first: number;
  readonly last: number;
  /** Whether the request gives the last position. */
  readonly hasLast: boolean;
  /** Whether both positions are negative and the last one is before the first, as in `-1 -5`. */
  readonly reversed: boolean;
  /** The unit of the positions: 8 for BYTE, 1 for BIT. */
  readonly unitBits: 8 | 1;
}

const RANGE_ARGS = block(
  'range',
  [
    integer('start'),
    block(
      'end-unit-block',
      [
        integer('end'),
        oneOf('unit', [word('BYTE'), word('BIT')], { since: '7.0.0', optional: true }),
      ],
      { optional: true },
    ),
  ],
  { optional: true },
);

/**
 * Reads `[start [end [BYTE|BIT]]]` from argument `from` on. Like Valkey, it checks the unit before the end.
 *
 * @throws {Refusal} SYNTAX_ERROR, NOT_AN_INTEGER
 */
function readRange(call: Call, from: number): Range {
  const given = call.argc - from;
  if (given > 3) throw SYNTAX_ERROR;
  const first = given > 0 ? call.int(from) : 0;
  const unitBits = given > 2 ? readUnit(call, from + 2) : 8;
  const hasLast = given > 1;
  const last = hasLast ? call.int(from + 1) : -1;
  const reversed = hasLast && first < 0 && last < 0 && isReversed(call, from, first, last);
  return { first, last, hasLast, reversed, unitBits };
}

function readUnit(call: Call, i: number): 8 | 1 {
  if (call.is(i, 'byte')) return 8;
  if (call.is(i, 'bit')) return 1;
  throw SYNTAX_ERROR;
}

/** The index of the range's first bit in a string of `length` bytes. */
function firstBit({ first, unitBits }: Range, length: number): number {
  const total = length * (8 / unitBits);
  return (first < 0 ? Math.max(0, first + total) : first) * unitBits;
}

/** The index of the range's last bit in a string of `length` bytes; -1 when the string is empty. */
function lastBit({ last, unitBits }: Range, length: number): number {
  const total = length * (8 / unitBits);
  const unit = Math.min(last < 0 ? Math.max(0, last + total) : last, total - 1);
  return (unit + 1) * unitBits - 1;
}

const EARLY_PARSING: Change = { since: '8.0.0', redisSince: '7.4.0', needsKeyOfType: 'string' };

export const bitcount = command(
  {
    name: 'bitcount',
    group: 'bitmap',
    since: '2.6.0',
    arity: -2,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), RANGE_ARGS],
    complexity: 'O(N)',
    changes: [
      EARLY_PARSING,
      { since: '8.0.0', form: { title: 'without an end', has: ['start'], omits: 'end' } },
    ],
    summary: 'Counts the 1 bits in a string or a range of it.',
  },
  memoized((call) => {
    const range = readRange(call, 2);
    const ref = asString(call, call.read(1));
    if (ref === NONE || range.reversed) return call.reply.integer(0);
    const value = call.db.stringAt(ref);
    const first = firstBit(range, value.length);
    const last = lastBit(range, value.length);
    if (first > last) return call.reply.integer(0);
    const wasm = call.keyspace.singleton(BitopsWasm);
    call.reply.integer(countBits(wasm, value.bytes, value.start, first, last));
  }, COMPUTED),
  { takesFastPath: true },
);

export const bitpos = command(
  {
    name: 'bitpos',
    group: 'bitmap',
    since: '2.8.7',
    arity: -3,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), integer('bit'), RANGE_ARGS],
    complexity: 'O(N)',
    changes: [EARLY_PARSING],
    summary: 'Returns the offset of the first 1 or 0 bit in a string or a range of it.',
  },
  (call) => {
    const bit = call.int(2);
    if (bit !== 0 && bit !== 1) throw BIT_NOT_BINARY;
    const range = readRange(call, 3);
    const ref = asString(call, call.read(1));
    if (ref === NONE) return call.reply.integer(-bit);
    const value = call.db.stringAt(ref);
    const first = firstBit(range, value.length);
    const last = lastBit(range, value.length);
    if (first > last) return call.reply.integer(-1);
    const wasm = call.keyspace.singleton(BitopsWasm);
    const found = findBit(wasm, value.bytes, value.start, first, last, bit);
    // Without an end in the request, the string counts as followed by zeros.
    const beyond = found === -1 && bit === 0 && !range.hasLast;
    call.reply.integer(beyond ? last + 1 : found);
  },
  { takesFastPath: true },
);
