/**
 * The string that a HyperLogLog is stored as.
 *
 *   bytes 0-3    HYLL
 *   byte 4       the form of the registers: 0 dense, 1 sparse
 *   bytes 5-7    unused
 *   bytes 8-15   the cached estimate, lowest byte first; its highest bit is set when registers have changed since
 *   then         the registers
 */
import { ownText } from '../../protocol/bytes/byte-views.js';
import { equalBytes } from '../../protocol/bytes/compare.js';
import { moveBytes } from '../../protocol/bytes/native-copy.js';
import { INVALID_HYPERLOGLOG, NOT_A_HYPERLOGLOG } from '../../protocol/refusals/strings.js';
import { widenString } from '../bitmap/value.js';
import type { Call } from '../command/call.js';
import { NONE, type Ref } from '../store/arena.js';
import { BitopsWasm } from '../store/bitops-wasm.js';
import { ValueView } from '../store/entry.js';
import { asString } from '../string/value.js';
import { REGISTERS } from './element-hash.js';
import { DENSE_BYTES, denseRegister, Histogram, raiseDense, writeDense } from './registers.js';
import { forEachRun, joinRuns, SPARSE_VALUE_MAX, SparseChange } from './sparse.js';

const MAGIC = ownText('HYLL');
const FORM_AT = 4;
const ESTIMATE_AT = 8;
/** The byte whose highest bit says that the cached estimate is invalid. */
const STALE_AT = 15;
const STALE = 0x80;
const HEADER_BYTES = 16;
const DENSE_LENGTH = HEADER_BYTES + DENSE_BYTES;
/** The registers of an empty HyperLogLog in the sparse form: a single run. */
const ALL_ZEROS = [0x7f, 0xff] as const;

const Form = { dense: 0, sparse: 1 } as const;

/** Scratch memory. A keyspace owns one. */
class Scratch {
  /** The registers of a value during its conversion to the dense form, a byte each. */
  readonly registers = new Uint8Array(REGISTERS);
  readonly histogram = new Histogram();
  readonly change = new SparseChange();
}

/** The most bytes by which an element makes the sparse form longer. */
const BYTES_PER_ELEMENT = 3;
const MAX_RESERVED_BYTES = 48;

/** Returns `ref` if it is a HyperLogLog or NONE. @throws {Refusal} WRONG_TYPE, NOT_A_HYPERLOGLOG */
export function asHyperLogLog(call: Call, ref: Ref): Ref {
  if (asString(call, ref) === NONE) return NONE;
  const { bytes, start, length } = call.db.stringAt(ref);
  if (length < HEADER_BYTES || !equalBytes(bytes, start, start + 4, MAGIC, 0, 4))
    throw NOT_A_HYPERLOGLOG;
  const form = bytes[start + FORM_AT] as number;
  if (form > Form.sparse) throw NOT_A_HYPERLOGLOG;
  if (form === Form.dense && length !== DENSE_LENGTH) throw NOT_A_HYPERLOGLOG;
  return ref;
}

/** A HyperLogLog that a command reads or changes. Valid during one call. */
export class HyperLogLog {
  private readonly call: Call;
  private readonly scratch: Scratch;
  private readonly view = new ValueView();
  private ref: Ref;

  /** @param ref - Checked by `asHyperLogLog`, and not NONE. */
  constructor(call: Call, ref: Ref) {
    this.call = call;
    this.ref = ref;
    this.scratch = call.keyspace.singleton(Scratch);
    this.refreshView();
  }

  /** Sets the key in argument 1, which must not exist, to an empty HyperLogLog with room for `elements`. */
  static create(call: Call, elements: number): HyperLogLog {
    const length = HEADER_BYTES + ALL_ZEROS.length;
    const reserved = Math.min(elements * BYTES_PER_ELEMENT, MAX_RESERVED_BYTES);
    const { bytes, start } = widenString(call, NONE, length + reserved);
    for (let i = 0; i < MAGIC.length; i++) bytes[start + i] = MAGIC[i] as number;
    bytes[start + FORM_AT] = Form.sparse;
    bytes[start + HEADER_BYTES] = ALL_ZEROS[0];
    bytes[start + HEADER_BYTES + 1] = ALL_ZEROS[1];
    const value = new HyperLogLog(call, call.db.peek(call.buffer, call.start(1), call.end(1)));
    value.resize(length);
    return value;
  }

  get isDense(): boolean {
    return this.view.bytes[this.view.start + FORM_AT] === Form.dense;
  }

  /** The registers are `bytes[registersStart, end)`. */
  get bytes(): Uint8Array {
    return this.view.bytes;
  }

  get end(): number {
    return this.view.end;
  }

  get registersStart(): number {
    return this.view.start + HEADER_BYTES;
  }

  /** The arena page that contains the value, to read and write 64-bit words. */
  private get page(): DataView {
    return this.call.keyspace.arena.views[this.view.block >>> 16] as DataView;
  }

  private get wasm(): BitopsWasm {
    return this.call.keyspace.singleton(BitopsWasm);
  }

  private refreshView(): void {
    this.call.keyspace.entries.view(this.ref, this.view);
  }

  private resize(length: number): void {
    this.ref = this.call.db.resizeString(this.ref, length);
    this.refreshView();
  }

  /** Makes the value safe to change in place. To be called before any change. */
  makeWritable(): void {
    this.resize(this.view.length);
  }

  /**
   * Raises register `index` to `count`. Returns false when it is at least that high already.
   *
   * @throws {Refusal} INVALID_HYPERLOGLOG
   */
  raise(index: number, count: number): boolean {
    const { view } = this;
    if (this.isDense) return raiseDense(view.bytes, view.start + HEADER_BYTES, index, count);
    if (count > SPARSE_VALUE_MAX) return this.raiseAsDense(index, count);
    const { change } = this.scratch;
    if (!change.find(view.bytes, view.start + HEADER_BYTES, view.end, index))
      throw INVALID_HYPERLOGLOG;
    if (change.value >= count) return false;
    change.compose(index, count);
    const growth = change.size - change.bytes;
    const { hllSparseMaxBytes } = this.call.keyspace.settings;
    if (growth > 0 && view.length + growth > hllSparseMaxBytes)
      return this.raiseAsDense(index, count);
    this.applyChange(growth);
    return true;
  }

  private raiseAsDense(index: number, count: number): boolean {
    this.makeDense();
    return raiseDense(this.view.bytes, this.registersStart, index, count);
  }

  /** Replaces the run by its replacement, which is `growth` bytes longer. */
  private applyChange(growth: number): void {
    const { change } = this.scratch;
    const { view } = this;
    const { length } = view;
    const at = change.at - view.start;
    const previous = change.previous - view.start;
    if (growth > 0) this.resize(length + growth);
    const { bytes, start } = view;
    const tail = start + at + change.bytes;
    if (growth !== 0 && tail < start + length) {
      moveBytes(bytes, tail + growth, tail, start + length);
    }
    // The replacement of a truncated run is truncated as well.
    const size = Math.min(change.size, length + growth - at);
    for (let i = 0; i < size; i++) bytes[start + at + i] = change.replacement[i] as number;
    const end = joinRuns(bytes, start + previous, start + length + growth);
    if (end !== view.end) this.resize(end - start);
  }

  /** Converts the sparse form to the dense one. @throws {Refusal} INVALID_HYPERLOGLOG */
  makeDense(): void {
    const registers = this.scratch.registers.fill(0);
    this.raiseToRuns(registers);
    this.resize(DENSE_LENGTH);
    const { bytes, start, end } = this.view;
    bytes[start + FORM_AT] = Form.dense;
    bytes.fill(0, start + HEADER_BYTES, end);
    registers.forEach((count, index) => {
      if (count > 0) writeDense(bytes, start + HEADER_BYTES, index, count);
    });
  }

  /** Copies the scratch registers to this value, which must be dense. */
  copyFromWasm(): void {
    const { bytes, end } = this.view;
    this.wasm.writeDense(bytes, this.registersStart, end);
  }

  /** Raises the scratch registers to at least the values of these. @throws {Refusal} INVALID_HYPERLOGLOG */
  mergeIntoWasm(): void {
    const { bytes, end } = this.view;
    if (this.isDense) this.wasm.raiseToDense(bytes, this.registersStart, end);
    else this.raiseToRuns(this.wasm.registers);
  }

  /** Raises `registers` to at least the values of the sparse ones. */
  private raiseToRuns(registers: Uint8Array): void {
    const { bytes, end } = this.view;
    const whole = forEachRun(bytes, this.registersStart, end, (first, length, value) => {
      if (value === 0) return;
      for (let i = first; i < first + length; i++)
        if (value > (registers[i] as number)) registers[i] = value;
    });
    if (!whole) throw INVALID_HYPERLOGLOG;
  }

  /** Register `index`. The value must be dense. */
  register(index: number): number {
    return denseRegister(this.view.bytes, this.registersStart, index);
  }

  /** The cached estimate; null when registers have changed since. */
  get cachedEstimate(): number | bigint | null {
    const { bytes, start } = this.view;
    if (((bytes[start + STALE_AT] as number) & STALE) !== 0) return null;
    const value = this.page.getBigUint64(start + ESTIMATE_AT, true);
    return value <= Number.MAX_SAFE_INTEGER ? Number(value) : value;
  }

  /** Computes the estimate. @throws {Refusal} INVALID_HYPERLOGLOG */
  estimate(): number | bigint {
    const { histogram } = this.scratch;
    const { bytes, end } = this.view;
    histogram.clear();
    if (this.isDense) {
      this.wasm.clearRegisters();
      this.wasm.raiseToDense(bytes, this.registersStart, end);
      this.wasm.countRegisters(histogram.counts);
    } else {
      const whole = forEachRun(bytes, this.registersStart, end, (_, length, value) =>
        histogram.add(value, length),
      );
      if (!whole) throw INVALID_HYPERLOGLOG;
    }
    return histogram.estimate();
  }

  cacheEstimate(estimate: number | bigint): void {
    this.page.setBigInt64(this.view.start + ESTIMATE_AT, BigInt(estimate), true);
  }

  invalidateCache(): void {
    const { bytes, start } = this.view;
    bytes[start + STALE_AT] = (bytes[start + STALE_AT] as number) | STALE;
  }
}

/** Clears the scratch registers, a byte each, to merge HyperLogLogs into. They are valid during one command. */
export function newRegisters(call: Call): Uint8Array {
  return call.keyspace.singleton(BitopsWasm).clearRegisters();
}

/** The estimate for the scratch registers. */
export function estimateRegisters(call: Call): number | bigint {
  const { histogram } = call.keyspace.singleton(Scratch);
  histogram.clear();
  call.keyspace.singleton(BitopsWasm).countRegisters(histogram.counts);
  return histogram.estimate();
}
