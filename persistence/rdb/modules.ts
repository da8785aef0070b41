/**
 * Module data in RDB files and DUMP payloads: the 64-bit id of a type, then parts that each begin with an opcode, then
 * the opcode 0. The opcodes let a server skip data that it does not understand.
 */
import { HeapBytes, type HeapGuard } from '../../datatypes/heap.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import { type Count, countOf } from '../../protocol/bytes/int64.js';
import { HEAP_FULL } from '../../protocol/refusals/common.js';
import type { RdbReader } from './reader.js';
import type { RdbWriter } from './writer.js';

/** Type bytes of module values: the old one, whose values cannot be skipped, and the current one. */
export const RDB_MODULE_1 = 6;
export const RDB_MODULE_2 = 7;

const NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const NAME_LENGTH = 9;
const VERSION_BITS = 10n;
const LETTER_BITS = 6n;

const PARTS_PER_CHECK = 4096;

const Part = { end: 0, signed: 1, unsigned: 2, float: 3, double: 4, string: 5 } as const;

/** The name of a module type by its id: nine characters of six bits, followed by ten bits of version. */
export function moduleTypeName(id: bigint): string {
  let name = '';
  let rest = id >> VERSION_BITS;
  for (let i = 0; i < NAME_LENGTH; i++) {
    name = NAME_LETTERS.charAt(Number(rest & 63n)) + name;
    rest >>= LETTER_BITS;
  }
  return name;
}

export function moduleTypeVersion(id: bigint): number {
  return Number(BigInt.asUintN(Number(VERSION_BITS), id));
}

export function moduleTypeId(name: string, version: number): bigint {
  let id = 0n;
  for (const letter of name) id = (id << LETTER_BITS) | BigInt(NAME_LETTERS.indexOf(letter));
  return (id << VERSION_BITS) | BigInt(version);
}

/** Writes the parts of a module's value. */
export class ModuleWriter {
  private readonly out: RdbWriter;

  constructor(out: RdbWriter) {
    this.out = out;
  }

  /** Writes an integer from 0 to 2^64 - 1. */
  unsigned(value: number | bigint): void {
    this.out.length(Part.unsigned);
    this.out.length(value);
  }

  /** Writes a signed 64-bit integer. */
  signed(value: number | bigint): void {
    this.out.length(Part.signed);
    this.out.length(value);
  }

  float(value: number): void {
    const bytes = Buffer.alloc(4);
    bytes.writeFloatLE(value);
    this.out.length(Part.float);
    this.out.raw(bytes);
  }

  double(value: number): void {
    this.out.length(Part.double);
    this.out.double(value);
  }

  string(bytes: Uint8Array): void {
    this.out.length(Part.string);
    this.out.string(bytes);
  }

  /** Begins a long string, which is not compressed. Calls to `append` must follow, with `length` bytes in total. */
  beginString(length: number): void {
    this.out.length(Part.string);
    this.out.length(length);
  }

  append(bytes: Uint8Array): void {
    this.out.raw(bytes);
  }
}

/** Ends the parts of a value. */
export function endModuleParts(out: RdbWriter): void {
  out.length(Part.end);
}

type PartValue = Count | Uint8Array;

/** Reads the parts of a module's value, in the order in which they were written. A wrong kind of part is an error. */
export class ModuleReader {
  private readonly kinds: number[] = [];
  private readonly values: PartValue[] = [];
  private next = 0;

  /**
   * Takes all parts of a value, so that a module never sees a value that has arrived in part. Returns null if the bytes
   * end or are invalid.
   */
  static take(reader: RdbReader, heap: HeapGuard): ModuleReader | null {
    const parts = new ModuleReader();
    for (let kind = reader.length(); !reader.failed; kind = reader.length()) {
      if (kind === Part.end) return parts;
      const value = readPart(reader, kind);
      if (value === null) return null;
      parts.kinds.push(kind);
      const count = parts.values.push(value);
      if (count % PARTS_PER_CHECK === 0 && !heap.hasRoom(count * HeapBytes.slot)) throw HEAP_FULL;
    }
    return null;
  }

  /** Makes the parts outlast the bytes that they were taken from. @internal */
  copyStrings(): void {
    for (const [i, value] of this.values.entries()) {
      if (typeof value === 'object') this.values[i] = copied(value);
    }
  }

  /** The number of parts that were not read yet. */
  get remaining(): number {
    return this.kinds.length - this.next;
  }

  /** Reads an unsigned integer. Returns a bigint only for values above 2^53. */
  unsigned(): number | bigint {
    return this.read(Part.unsigned) as Count;
  }

  /** Reads a signed integer. Returns a bigint only if its magnitude is above 2^53. */
  signed(): number | bigint {
    return this.read(Part.signed) as Count;
  }

  float(): number {
    return this.read(Part.float) as number;
  }

  double(): number {
    return this.read(Part.double) as number;
  }

  /** Reads a string. The bytes are valid only while the value is being read. */
  string(): Uint8Array {
    return this.read(Part.string) as Uint8Array;
  }

  private read(kind: number): PartValue {
    if (this.kinds[this.next] !== kind) {
      throw new RangeError(`part ${this.next + 1} is missing, or of another kind`);
    }
    return this.values[this.next++] as PartValue;
  }
}

function readPart(reader: RdbReader, kind: number): PartValue | null {
  if (kind === Part.string) return reader.string();
  if (kind === Part.unsigned) return countOf(reader.length64());
  if (kind === Part.signed) return countOf(BigInt.asIntN(64, reader.length64()));
  if (kind !== Part.float && kind !== Part.double) {
    reader.refuse(`Unknown opcode ${kind} in module data`);
    return null;
  }
  const at = reader.take(kind === Part.float ? 4 : 8);
  if (reader.failed) return null;
  return kind === Part.float ? reader.view.getFloat32(at, true) : reader.view.getFloat64(at, true);
}
