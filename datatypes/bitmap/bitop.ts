/** BITOP. */
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { BITOP_NOT_OF_SEVERAL } from '../../protocol/refusals/strings.js';
import { key, keyArg, oneOf, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import { NONE, type Ref } from '../store/arena.js';
import { type BitOperation, BitopsWasm, PIECE_BYTES } from '../store/bitops-wasm.js';
import { Encoding, NEVER, Type, ValueView } from '../store/entry.js';
import { asString } from '../string/value.js';

/** Argument index of the first source key. */
const FIRST_SOURCE = 3;
/** Results from this size on may reuse the memory of the old value. */
const LONG_BYTES = 64 * 1024;

type Operation = BitOperation | 'not';

const OPERATIONS: readonly Operation[] = ['and', 'or', 'xor', 'not'];

/** @throws {Refusal} SYNTAX_ERROR */
function readOperation(call: Call): Operation {
  for (const operation of OPERATIONS) if (call.is(1, operation)) return operation;
  throw SYNTAX_ERROR;
}

/** Views of the source strings; empty for missing keys. */
export function readSources(call: Call): ValueView[] {
  const sources: ValueView[] = [];
  for (let i = FIRST_SOURCE; i < call.argc; i++) {
    const ref = asString(call, call.read(i));
    call.heap.reserve(HeapBytes.object);
    const view = new ValueView();
    sources.push(ref === NONE ? view : call.keyspace.entries.view(ref, view));
  }
  return sources;
}

/** Writes the result of the operation to `into`, which is as long as the longest source. */
function combine(
  call: Call,
  operation: Operation,
  sources: readonly ValueView[],
  into: ValueView,
): void {
  const wasm = call.keyspace.singleton(BitopsWasm);
  const [first, ...others] = sources as [ValueView, ...ValueView[]];
  for (let done = 0; done < into.length; done += PIECE_BYTES) {
    const length = Math.min(PIECE_BYTES, into.length - done);
    const endOf = ({ start, end }: ValueView) => Math.min(start + done + length, end);
    wasm.begin(first.bytes, first.start + done, endOf(first), length);
    if (operation === 'not') wasm.invert(length);
    else {
      for (const other of others) {
        wasm.combine(operation, other.bytes, other.start + done, endOf(other), length);
      }
    }
    wasm.finish(into.bytes, into.start + done, length);
  }
}

/** A new entry for the key in argument 2, with a string of `length` bytes. It is in no database yet. */
function newDestination(call: Call, length: number): Ref {
  const { entries } = call.keyspace;
  const access = call.keyspace.accessClock.initial();
  const start = call.start(2);
  const end = call.end(2);
  return entries.create(call.buffer, start, end, Type.string, Encoding.raw, NEVER, access, length);
}

/**
 * Whether a long result can be written in place of the destination's old value, to save memory. The old value may be
 * one of the sources, as each piece is read before it is written.
 */
function fitsInPlace(call: Call, previous: Ref, length: number): boolean {
  const { entries } = call.keyspace;
  if (previous === NONE || length < LONG_BYTES || entries.type(previous) !== Type.string)
    return false;
  if (entries.hasExpiry(previous) || !entries.isUnshared(previous)) return false;
  const room = entries.room(previous);
  return length <= room && room < 2 * length;
}

export const bitop = command(
  {
    name: 'bitop',
    group: 'bitmap',
    since: '2.6.0',
    arity: -4,
    flags: ['write', 'denyoom'],
    keys: [key(2, ['OW', 'update']), key(3, ['RO', 'access'], -1)],
    args: [
      oneOf('operation', [word('AND'), word('OR'), word('XOR'), word('NOT')]),
      keyArg('destkey'),
      keyArg('key', { multiple: true, keySpec: 1 }),
    ],
    complexity: 'O(N)',
    summary: 'Combines strings with a bitwise operator and stores the result.',
  },
  (call) => {
    const operation = readOperation(call);
    if (operation === 'not' && call.argc !== FIRST_SOURCE + 1) throw BITOP_NOT_OF_SEVERAL;
    const sources = readSources(call);
    const length = sources.reduce((longest, source) => Math.max(longest, source.length), 0);
    const { db, keyspace, buffer } = call;
    const start = call.start(2);
    const end = call.end(2);
    if (length === 0) {
      if (db.delete(buffer, start, end)) call.changed(2, EventClass.generic, 'del');
      return call.reply.integer(0);
    }
    const previous = call.write(2);
    if (fitsInPlace(call, previous, length)) {
      keyspace.entries.setLength(previous, length);
      keyspace.entries.setEncoding(previous, Encoding.raw);
      keyspace.entries.setAccess(previous, keyspace.accessClock.initial());
      combine(call, operation, sources, keyspace.entries.view(previous, new ValueView()));
    } else {
      const next = newDestination(call, length);
      combine(call, operation, sources, keyspace.entries.view(next, new ValueView()));
      // Only now, as the old value may be one of the sources.
      db.putEntry(keyspace.keyHash(buffer, start, end), previous, next);
    }
    call.changed(2, EventClass.string, 'set');
    call.reply.integer(length);
  },
);
