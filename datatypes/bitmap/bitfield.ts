/** BITFIELD: reads and changes integers of any width in a string. */
import { parseBigInt64, parseSafeInteger } from '../../protocol/bytes/numbers.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import {
  BITFIELD_RO_WRITES,
  INVALID_BITFIELD_TYPE,
  INVALID_OVERFLOW_TYPE,
} from '../../protocol/refusals/strings.js';
import {
  block,
  integer,
  type KeyFlag,
  key,
  keyArg,
  oneOf,
  text,
  word,
} from '../../protocol/spec.js';
import type { RequestArguments } from '../command/arguments.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import { NONE, type Ref } from '../store/arena.js';
import { asString } from '../string/value.js';
import {
  type BitString,
  type IntegerType,
  Overflow,
  readInteger,
  sumOf,
  valueToSet,
  writeInteger,
} from './integers.js';
import { checkBitOffset, widenString } from './value.js';

type Kind = 'get' | 'set' | 'incrby';

/** One subcommand of a request. */
interface Operation {
  readonly kind: Kind;
  readonly type: IntegerType;
  /** Offset of the integer's first bit. */
  readonly offset: number;
  /** The value to set or add, an int64; 0 for `get`. */
  readonly operand: number | bigint;
  readonly overflow: Overflow;
}

const SIGNED_MARK = 0x69;
const UNSIGNED_MARK = 0x75;
const HASH_MARK = 0x23;
const NO_BITS: BitString = { bytes: new Uint8Array(0), start: 0, end: 0 };

/** Argument `i` as `i1` to `i64` or `u1` to `u63`. @throws {Refusal} INVALID_BITFIELD_TYPE */
function readType(call: Call, i: number): IntegerType {
  const mark = call.buffer[call.start(i)];
  const signed = mark === SIGNED_MARK;
  const bits = parseSafeInteger(call.buffer, call.start(i) + 1, call.end(i));
  const isType = signed || mark === UNSIGNED_MARK;
  // Written so that NaN is refused as well.
  if (!isType || !(bits >= 1 && bits <= (signed ? 64 : 63))) throw INVALID_BITFIELD_TYPE;
  return { signed, bits };
}

/** Argument `i` as a bit offset. `#2` is the offset of the third integer of `bits` bits. @throws {Refusal} */
function readOffset(call: Call, i: number, bits: number): number {
  const { buffer } = call;
  const [start, end] = [call.start(i), call.end(i)];
  const counted = buffer[start] === HASH_MARK && start < end;
  const first = counted ? start + 1 : start;
  const unit = counted ? bits : 1;
  const near = parseSafeInteger(buffer, first, end) * unit;
  const offset = Number.isSafeInteger(near) ? near : exactOffset(buffer, first, end, unit);
  checkBitOffset(call, offset);
  return offset;
}

/** The offset when it is beyond 2^53, or NaN when the argument is no integer. */
function exactOffset(bytes: Uint8Array, start: number, end: number, unit: number): number {
  const number = parseBigInt64(bytes, start, end);
  if (number === null) return Number.NaN;
  // Like Valkey, whose int64 product may overflow.
  return Number(BigInt.asIntN(64, number * BigInt(unit)));
}

function readOverflow(call: Call, i: number): Overflow {
  if (call.is(i, 'wrap')) return Overflow.wrap;
  if (call.is(i, 'sat')) return Overflow.saturate;
  if (call.is(i, 'fail')) return Overflow.fail;
  throw INVALID_OVERFLOW_TYPE;
}

/** Argument `i` as an int64: a number if that is exact. */
function readOperand(call: Call, i: number): number | bigint {
  const value = parseSafeInteger(call.buffer, call.start(i), call.end(i));
  return Number.isNaN(value) ? call.bigint(i) : value;
}

/** Reads the name of a subcommand, all of whose arguments must follow. @throws {Refusal} SYNTAX_ERROR */
function readKind(call: Call, i: number): Kind {
  const left = call.argc - i - 1;
  if (call.is(i, 'get') && left >= 2) return 'get';
  if (call.is(i, 'set') && left >= 3) return 'set';
  if (call.is(i, 'incrby') && left >= 3) return 'incrby';
  throw SYNTAX_ERROR;
}

/** Reads all subcommands. @throws {Refusal} */
function readOperations(call: Call): Operation[] {
  const operations: Operation[] = [];
  let overflow: Overflow = Overflow.wrap;
  let i = 2;
  while (i < call.argc) {
    if (call.is(i, 'overflow') && i + 1 < call.argc) {
      overflow = readOverflow(call, i + 1);
      i += 2;
      continue;
    }
    const kind = readKind(call, i);
    const type = readType(call, i + 1);
    const offset = readOffset(call, i + 2, type.bits);
    const operand = kind === 'get' ? 0 : readOperand(call, i + 3);
    call.heap.reserve(HeapBytes.object);
    operations.push({ kind, type, offset, operand, overflow });
    i += kind === 'get' ? 3 : 4;
  }
  return operations;
}

/** The length that the string needs for all integers to be written, in bytes; 0 when none is written. */
function writtenBytes(operations: readonly Operation[]): number {
  let bytes = 0;
  for (const { kind, type, offset } of operations) {
    if (kind !== 'get') bytes = Math.max(bytes, Math.floor((offset + type.bits - 1) / 8) + 1);
  }
  return bytes;
}

function replyReads(call: Call, operations: readonly Operation[]): void {
  const ref = asString(call, call.read(1));
  const bits = ref === NONE ? NO_BITS : call.db.stringAt(ref);
  call.reply.array(operations.length);
  for (const { offset, type } of operations) call.reply.integer(readInteger(bits, offset, type));
}

/**
 * Runs one subcommand and replies. Returns whether it counts as a change: it wrote another value, or any value to a
 * string that `grew`. An overflow with OVERFLOW FAIL writes nothing.
 */
function runOperation(call: Call, bits: BitString, operation: Operation, grew: boolean): boolean {
  const { kind, type, offset, operand, overflow } = operation;
  const previous = readInteger(bits, offset, type);
  if (kind === 'get') {
    call.reply.integer(previous);
    return false;
  }
  const next =
    kind === 'set' ? valueToSet(type, operand, overflow) : sumOf(type, previous, operand, overflow);
  if (next === null) {
    call.reply.nil();
    return false;
  }
  call.reply.integer(kind === 'set' ? previous : next);
  writeInteger(bits, offset, type, next);
  return grew || next !== previous;
}

function runWrites(call: Call, operations: readonly Operation[], length: number): void {
  const ref: Ref = asString(call, call.write(1));
  const grows = ref === NONE || call.db.stringAt(ref).length < length;
  const bits = widenString(call, ref, length);
  call.reply.array(operations.length);
  let changes = 0;
  for (const operation of operations) {
    if (runOperation(call, bits, operation, grows)) changes++;
  }
  // Even if all operations have failed, a string that has grown has changed. Before Valkey 9.2, that has no event.
  if (changes > 0 || (grows && call.isValkey92))
    call.changed(1, EventClass.string, 'setbit', changes || 1);
  else if (grows) call.effects.changed(call.db, call.bytes(1), 1);
}

const READ_ONLY: readonly KeyFlag[] = ['RO', 'access'];
const READ_AND_WRITE: readonly KeyFlag[] = ['RW', 'access', 'update'];

/** Whether a BITFIELD, valid or not, has no subcommand that writes: its key's flags depend on that. */
function onlyReads(call: RequestArguments): boolean {
  for (let i = 2; i < call.argc; i++) {
    if (call.is(i, 'get') && i + 2 < call.argc) i += 2;
    else if (call.is(i, 'overflow') && i + 1 < call.argc) i++;
    else return false;
  }
  return true;
}

const GET_PARTS = [text('encoding'), integer('offset')];

export const bitfield = command(
  {
    name: 'bitfield',
    group: 'bitmap',
    since: '3.2.0',
    arity: -2,
    flags: ['write', 'denyoom'],
    keys: [key(1, ['RW', 'access', 'update', 'variable_flags'])],
    args: [
      keyArg(),
      oneOf(
        'operation',
        [
          block('get-block', GET_PARTS, { token: 'GET' }),
          block('write', [
            oneOf('overflow-block', [word('WRAP'), word('SAT'), word('FAIL')], {
              token: 'OVERFLOW',
              optional: true,
            }),
            oneOf('write-operation', [
              block('set-block', [...GET_PARTS, integer('value')], { token: 'SET' }),
              block('incrby-block', [...GET_PARTS, integer('increment')], { token: 'INCRBY' }),
            ]),
          ]),
        ],
        { optional: true, multiple: true },
      ),
    ],
    complexity: 'O(N) for N operations.',
    summary: 'Reads, sets or increments integer fields at bit offsets in a string.',
  },
  (call) => {
    const operations = readOperations(call);
    const length = writtenBytes(operations);
    if (length === 0) replyReads(call, operations);
    else runWrites(call, operations, length);
  },
  {
    ...FAST_PATH,
    findKeys: (call) => [{ index: 1, flags: onlyReads(call) ? READ_ONLY : READ_AND_WRITE }],
  },
);

export const bitfieldRo = command(
  {
    name: 'bitfield_ro',
    group: 'bitmap',
    since: '6.0.0',
    arity: -2,
    flags: ['readonly', 'fast'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      block('get-block', GET_PARTS, {
        token: 'GET',
        optional: true,
        multiple: true,
        multipleToken: true,
      }),
    ],
    complexity: 'O(N) for N operations.',
    summary: 'Reads integer fields at bit offsets in a string.',
  },
  (call) => {
    const operations = readOperations(call);
    if (writtenBytes(operations) > 0) throw BITFIELD_RO_WRITES;
    replyReads(call, operations);
  },
  FAST_PATH,
);
