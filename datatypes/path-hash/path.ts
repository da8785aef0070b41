/**
 * One path of a path hash, with its fields: a block of the arena.
 *
 *   word 0   reference count (the arena's): snapshots share a path until it changes
 *   word 1   its fields: a listpack of names and values in the order of insertion, or the head of a `FieldTable`
 *   word 2   1 if they are a table
 *   word 3   length of the path; then the path
 */

import { copied } from '../../protocol/bytes/byte-views.js';
import { NONE, type Ref } from '../store/arena.js';
import { type CollectionMemory, filled } from '../store/collection.js';
import { FieldTable } from '../store/encodings/field-table.js';
import { Listpack } from '../store/encodings/listpack.js';
import { NEVER, ValueView } from '../store/entry.js';
import type { HashFunction } from '../store/hash-function.js';
import { NamedBlock, nameLayout } from '../store/records/named-block.js';

const FIELDS = 1;
const IS_TABLE = 2;
export const PATH_NAME = nameLayout(3);

/** Beyond either limit the fields become a table, and stay one. */
const MAX_PACKED_FIELDS = 128;
const MAX_PACKED_BYTES = 8192;

/** The bytes are valid until the path changes. */
export type FieldVisitor = (field: Uint8Array, value: Uint8Array) => void;

/** Shows one path after the other. Only a path with a single owner may be changed. */
export class StoredPath extends NamedBlock {
  private readonly hash: HashFunction;
  private readonly packView: Listpack;
  private readonly tableView: FieldTable;
  private readonly view = new ValueView();

  constructor(memory: CollectionMemory) {
    super(memory.arena, PATH_NAME);
    this.hash = memory.hash;
    this.packView = new Listpack(memory.arena);
    this.tableView = new FieldTable(memory);
  }

  /** Turns to a new path without fields. */
  createEmpty(name: Uint8Array): this {
    this.create(name, 0, name.length);
    this.fields = this.packView.create().block;
    return this;
  }

  /** Turns to a new path with the same name and fields. */
  createCopy(): this {
    const { isTable, name } = this;
    const fields = isTable ? this.table.duplicate().head : this.arena.clone(this.fields);
    try {
      this.create(name, 0, name.length);
    } catch (error) {
      if (isTable) this.tableView.open(fields).free();
      else this.arena.release(fields);
      throw error;
    }
    this.fields = fields;
    this.words[this.at + IS_TABLE] = Number(isTable);
    return this;
  }

  get isShared(): boolean {
    return this.arena.references(this.block) > 1;
  }

  /** The number of fields. */
  get size(): number {
    return this.isTable ? this.table.size : this.pack.count / 2;
  }

  /** The value of a field, valid until the path changes; null if there is no such field. */
  get(field: Uint8Array): Uint8Array | null {
    if (this.isTable) {
      const ref = this.table.find(this.hashOf(field), field, 0, field.length);
      return ref === NONE ? null : bytesOf(this.tableView.viewValue(ref, this.view));
    }
    const at = this.findPacked(field);
    return at === 0 ? null : this.packedAt(this.packView.next(at));
  }

  /** Returns whether the field is new. */
  set(field: Uint8Array, value: Uint8Array): boolean {
    if (!this.isTable && !this.fitsPacked(field.length + value.length)) this.convert();
    if (this.isTable) return this.setInTable(this.table, field, value);
    const at = this.findPacked(field);
    const { packView } = this;
    if (at === 0) {
      packView.append(field, 0, field.length);
      packView.append(value, 0, value.length);
    } else packView.replace(packView.next(at), value, 0, value.length);
    this.fields = packView.block;
    return at === 0;
  }

  /** Removes a field, which must exist. */
  remove(field: Uint8Array): void {
    if (this.isTable) {
      const { table } = this;
      const hash = this.hashOf(field);
      table.remove(hash, table.find(hash, field, 0, field.length));
      return;
    }
    this.packView.remove(this.findPacked(field), 2);
    this.fields = this.packView.block;
  }

  /** Visits about `count` fields from `cursor` on, or all of a listpack. Returns the next cursor, or 0 at the end. */
  scan(cursor: number, count: number, visit: FieldVisitor): number {
    if (this.isTable) {
      const { table, view } = this;
      return table.fields.scan(cursor, count, (ref) => {
        visit(bytesOf(table.viewField(ref, view)), bytesOf(table.viewValue(ref, view)));
      });
    }
    const { pack } = this;
    for (let at = pack.first(); at !== 0; at = pack.next(pack.next(at))) {
      visit(this.packedAt(at), this.packedAt(pack.next(at)));
    }
    return 0;
  }

  forEach(visit: FieldVisitor): void {
    let cursor = 0;
    do cursor = this.scan(cursor, this.size, visit);
    while (cursor !== 0);
  }

  /** Gives up the path. Its last owner frees the fields, about a thousand at each call. Returns whether it is done. */
  releaseSome(): boolean {
    if (!this.isShared) {
      if (!this.isTable) this.arena.release(this.fields);
      else if (!this.table.freeSome()) return false;
    }
    this.arena.release(this.block);
    return true;
  }

  /** Moves the fields off pages that are being emptied, some at each step. The path may change between steps. */
  *relocate(count: number): Generator<void> {
    this.open(this.block);
    this.arena.relocateRefAt(this.words, this.at + FIELDS);
    if (!this.isTable) return;
    const head = this.fields;
    const steps = this.table.relocate(count);
    while (this.open(this.block).isTable && this.table.head === head && !steps.next().done) yield;
  }

  /** Bytes in use, with the fields of a table estimated from `samples` of them. */
  bytes(samples: number): number {
    const { arena } = this;
    const own = arena.capacity(this.block) + arena.capacity(this.fields);
    return this.isTable ? own + this.table.bytes(samples) : own;
  }

  private get fields(): Ref {
    return (this.words[this.at + FIELDS] as number) >>> 0;
  }

  private set fields(block: Ref) {
    this.words[this.at + FIELDS] = block;
  }

  private get isTable(): boolean {
    return this.words[this.at + IS_TABLE] === 1;
  }

  private get pack(): Listpack {
    return this.packView.open(this.fields);
  }

  private get table(): FieldTable {
    return this.tableView.open(this.fields);
  }

  private hashOf(field: Uint8Array): number {
    return this.hash.hash(field, 0, field.length);
  }

  /** The position of a field in the listpack, at which `packView` then points; 0 if it is not there. */
  private findPacked(field: Uint8Array): number {
    const { pack } = this;
    return pack.find(pack.first(), field, 0, field.length, 1);
  }

  private packedAt(at: number): Uint8Array {
    const { packView } = this;
    packView.readText(at);
    const { source, start, end } = packView;
    // The digits of an integer are in memory that the next one overwrites.
    return packView.isInteger ? copied(source, start, end) : source.subarray(start, end);
  }

  private fitsPacked(addedBytes: number): boolean {
    return this.size < MAX_PACKED_FIELDS && this.pack.byteLength + addedBytes <= MAX_PACKED_BYTES;
  }

  private convert(): void {
    const { head } = filled(this.tableView.create(), (table) => {
      this.forEach((field, value) => {
        this.setInTable(table, field, value);
      });
    });
    this.arena.release(this.fields);
    this.fields = head;
    this.words[this.at + IS_TABLE] = 1;
  }

  private setInTable(table: FieldTable, field: Uint8Array, value: Uint8Array): boolean {
    const hash = this.hashOf(field);
    const ref = table.find(hash, field, 0, field.length);
    if (ref === NONE) table.add(hash, field, 0, field.length, value, 0, value.length, NEVER);
    else table.change(hash, ref, value, 0, value.length, NEVER);
    return ref === NONE;
  }
}

function bytesOf({ bytes, start, end }: ValueView): Uint8Array {
  return bytes.subarray(start, end);
}
