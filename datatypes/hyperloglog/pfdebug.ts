/** PFDEBUG and PFSELFTEST. */
import {
  HYPERLOGLOG_NOT_SPARSE,
  INVALID_HYPERLOGLOG,
  NO_SUCH_KEY_TO_DEBUG,
  SIMD_NOT_ON_OR_OFF,
  selfTestFailed,
  unknownPfdebugSubcommand,
} from '../../protocol/refusals/strings.js';
import { key, keyArg, text } from '../../protocol/spec.js';
import type { Random } from '../../runtime/random.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { NONE } from '../store/arena.js';
import { hashElement, INDEX_BITS, REGISTERS, RUN_BITS } from './element-hash.js';
import { DENSE_BYTES, denseRegister, Histogram, raiseDense, writeDense } from './registers.js';
import { isLongZeros, runBytes, runLength, runValue } from './sparse.js';
import { asHyperLogLog, HyperLogLog } from './value.js';

/** `PFDEBUG SIMD ON|OFF`: replies as Valkey does, but there is nothing to switch. */
function replySimd(call: Call): void {
  if (call.is(2, 'on')) call.reply.simple('enabled');
  else if (call.is(2, 'off')) call.reply.simple('disabled');
  else throw SIMD_NOT_ON_OR_OFF;
}

/** Converts to the dense form, and propagates the request. Returns false when the value is already dense. */
function makeDense(call: Call, value: HyperLogLog): boolean {
  if (value.isDense) return false;
  value.makeDense();
  if (call.effects.hasListeners) call.effects.changed(call.db, call.bytes(2), 1);
  else call.effects.dirty++;
  return true;
}

function replyRegisters(call: Call, value: HyperLogLog): void {
  makeDense(call, value);
  call.reply.array(REGISTERS);
  for (let i = 0; i < REGISTERS; i++) call.reply.integer(value.register(i));
}

/** Replies with the sparse form: `z:n` and `Z:n` are short and long runs of zeros, `v:value,n` other runs. */
function replyRuns(call: Call, value: HyperLogLog): void {
  if (value.isDense) throw HYPERLOGLOG_NOT_SPARSE;
  const { bytes, end } = value;
  const runs: string[] = [];
  for (let at = value.registersStart; at < end; at += runBytes(bytes[at] as number)) {
    const byte = bytes[at] as number;
    const length = runLength(bytes, at, end);
    if (length === 0) throw INVALID_HYPERLOGLOG;
    const count = runValue(byte);
    if (count > 0) runs.push(`v:${count},${length}`);
    else runs.push(`${isLongZeros(byte) ? 'Z' : 'z'}:${length}`);
  }
  call.reply.text(runs.join(' '));
}

export const pfdebug = command(
  {
    name: 'pfdebug',
    group: 'hyperloglog',
    since: '2.8.9',
    arity: 3,
    flags: ['write', 'denyoom', 'admin'],
    acl: ['dangerous'],
    keys: [key(2, ['RW', 'access'])],
    args: [text('subcommand'), keyArg()],
    complexity: 'N/A',
    summary: 'Shows the internal state of a HyperLogLog.',
    internal: true,
  },
  (call) => {
    if (call.is(1, 'simd')) return replySimd(call);
    const ref = call.write(2);
    if (ref === NONE) throw NO_SUCH_KEY_TO_DEBUG;
    const value = new HyperLogLog(call, asHyperLogLog(call, ref));
    value.makeWritable();
    if (call.is(1, 'getreg')) replyRegisters(call, value);
    else if (call.is(1, 'decode')) replyRuns(call, value);
    else if (call.is(1, 'encoding')) call.reply.simple(value.isDense ? 'dense' : 'sparse');
    else if (call.is(1, 'todense')) call.reply.integer(makeDense(call, value) ? 1 : 0);
    else throw unknownPfdebugSubcommand(call.text(1));
  },
);

const ROUNDS = 20;
const ELEMENTS = 100_000;
/** The largest relative error: five times the standard error, which is 1.04 / sqrt(registers). */
const TOLERANCE = (5 * 1.04) / Math.sqrt(REGISTERS);

/** Checks that registers with random values read back as written. */
function checkPacking(random: Random): void {
  const packed = new Uint8Array(DENSE_BYTES);
  const plain = new Uint8Array(REGISTERS);
  for (let round = 0; round < ROUNDS; round++) {
    for (let i = 0; i < REGISTERS; i++) {
      plain[i] = random.int(RUN_BITS + 2);
      writeDense(packed, 0, i, plain[i] as number);
    }
    for (let i = 0; i < REGISTERS; i++) {
      if (denseRegister(packed, 0, i) !== plain[i])
        throw selfTestFailed(`Register ${i} should be ${plain[i]}`);
    }
  }
}

/** Checks the estimate at each power of ten. */
function checkEstimates(random: Random): void {
  const packed = new Uint8Array(DENSE_BYTES);
  const element = Buffer.alloc(8);
  const histogram = new Histogram();
  element.writeUInt32LE(random.uint32(), 4);
  for (let count = 1, checkAt = 10; count <= ELEMENTS; count++) {
    element.writeUInt32LE(count, 0);
    const place = hashElement(element, 0, element.length);
    raiseDense(packed, 0, place & (REGISTERS - 1), place >>> INDEX_BITS);
    if (count < checkAt) continue;
    checkAt *= 10;
    histogram.clear();
    for (let i = 0; i < REGISTERS; i++) histogram.add(denseRegister(packed, 0, i));
    const estimate = Number(histogram.estimate());
    if (Math.abs(estimate - count) > Math.ceil(count * TOLERANCE))
      throw selfTestFailed(`Estimate of ${count} elements is ${estimate}`);
  }
}

export const pfselftest = command(
  {
    name: 'pfselftest',
    group: 'hyperloglog',
    since: '2.8.9',
    arity: 1,
    flags: ['admin'],
    acl: ['dangerous'],
    complexity: 'N/A',
    summary: 'Runs a self-test of the HyperLogLog implementation.',
    internal: true,
  },
  (call) => {
    checkPacking(call.random);
    checkEstimates(call.random);
    call.reply.ok();
  },
);
