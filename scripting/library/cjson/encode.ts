/** Encodes values as JSON. Nested tables are kept in a list of our own, not on JavaScript's stack. */

import { fail, MAX_STACK } from '../../auxiliary/arguments.js';
import { listExtent } from '../../auxiliary/list-extent.js';
import { TextBuilder } from '../../auxiliary/text-builder.js';
import { typeName } from '../../machine/describe.js';
import type { LuaError } from '../../machine/error.js';
import { formatGeneral, formatNumber, USUAL_PRECISION } from '../../machine/numbers.js';
import { Table } from '../../machine/table.js';
import type { Thread } from '../../machine/thread.js';
import { type LuaValue, Userdata } from '../../machine/values.js';
import { addQuoted } from './escapes.js';
import { type CjsonSettings, InvalidNumbers } from './settings.js';

const [QUOTE, COMMA, COLON] = [0x22, 0x2c, 0x3a];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

/** A table that is partly written, and the table around it. */
interface Level {
  readonly table: Table;
  /** Number of elements of an array; 0 for an object. */
  readonly length: number;
  /** Number of elements written; of an object the number of slots and nodes. */
  at: number;
  isEmpty: boolean;
  readonly depth: number;
  /** Number of values on the Lua stack in Valkey, which limits the depth too. */
  readonly used: number;
  readonly outer: Level | null;
}

export class JsonEncoder {
  private readonly thread: Thread;
  private readonly settings: CjsonSettings;
  private readonly out: TextBuilder;
  private level: Level | null = null;

  constructor(thread: Thread, settings: CjsonSettings) {
    this.thread = thread;
    this.settings = settings;
    this.out = new TextBuilder(thread.machine);
  }

  /** Returns a value as JSON, with as many pauses as necessary. @throws {LuaError} */
  encode(value: LuaValue): number {
    this.add(value);
    return this.goOn(this.thread);
  }

  private goOn(thread: Thread): number {
    for (let level = this.level; level !== null; level = this.level) {
      if (--thread.machine.budget < 0) {
        this.out.flush();
        return thread.pauseThen((later) => this.goOn(later));
      }
      if (!(level.length > 0 ? this.elements(level) : this.pairs(level))) continue;
      this.out.byte(level.length > 0 ? CLOSE_ARRAY : CLOSE_OBJECT);
      this.level = level.outer;
    }
    return thread.answer(this.out.end());
  }

  /** Writes a value; of a table only the opening bracket. */
  private add(value: LuaValue): void {
    if (typeof value === 'string') addQuoted(this.out, value);
    else if (typeof value === 'number') this.number(value);
    else if (value instanceof Table) this.open(value);
    else if (typeof value === 'boolean') this.out.copy(value ? 'true' : 'false');
    else if (value === undefined || (value instanceof Userdata && isNull(value))) {
      this.out.copy('null');
    } else throw this.refusal(value, 'type not supported');
  }

  private refusal(value: LuaValue, reason: string): LuaError {
    return fail(this.thread, `Cannot serialise ${typeName(value)}: ${reason}`);
  }

  private number(value: number): void {
    const { out } = this;
    const { numberPrecision } = this.settings;
    if (!Number.isFinite(value)) out.copy(this.invalidNumber(value));
    else if (numberPrecision !== USUAL_PRECISION) out.copy(formatGeneral(value, numberPrecision));
    else out.number(value);
  }

  private invalidNumber(value: number): string {
    const { encodeInvalidNumbers } = this.settings;
    if (encodeInvalidNumbers === InvalidNumbers.null) return 'null';
    if (encodeInvalidNumbers === InvalidNumbers.refused) {
      throw this.refusal(value, 'must not be NaN or Inf');
    }
    return Number.isNaN(value) ? 'nan' : formatNumber(value);
  }

  private open(table: Table): void {
    const outer = this.level;
    const depth = outer === null ? 1 : outer.depth + 1;
    const used = outer === null ? 1 : outer.used + (outer.length > 0 ? 1 : 2);
    if (depth > this.settings.encodeMaxDepth || used + 3 > MAX_STACK) {
      throw fail(this.thread, `Cannot serialise, excessive nesting (${depth})`);
    }
    const length = this.arrayLength(table);
    this.level = { table, length, at: 0, isEmpty: true, depth, used, outer };
    this.out.byte(length > 0 ? OPEN_ARRAY : OPEN_OBJECT);
  }

  /** The largest index of a table that is encoded as an array; 0 for an object. */
  private arrayLength(table: Table): number {
    const extent = listExtent(table);
    if (extent === null) return 0;
    const { largestIndex: largest, count } = extent;
    const { convertSparse, sparseRatio, sparseSafe } = this.settings;
    if (sparseRatio === 0 || largest <= count * sparseRatio || largest <= sparseSafe) {
      return largest;
    }
    if (!convertSparse) throw this.refusal(table, 'excessively sparse array');
    return 0;
  }

  /** Writes elements up to the next table. @returns Whether all are written. */
  private elements(level: Level): boolean {
    const { machine } = this.thread;
    const { table, length } = level;
    while (level.at < length) {
      if (level.at++ > 0) this.out.byte(COMMA);
      this.add(table.get(level.at));
      if (this.level !== level || --machine.budget < 0) return false;
    }
    return true;
  }

  /** As `elements`, for pairs. `at` counts the slots of the array part, then the nodes. */
  private pairs(level: Level): boolean {
    const { array, keys, values } = level.table;
    const slots = array.length - 1;
    const { machine } = this.thread;
    while (level.at < slots + values.length) {
      const at = level.at++;
      const value = at < slots ? array[at + 1] : values[at - slots];
      if (value === undefined) continue;
      if (!level.isEmpty) this.out.byte(COMMA);
      level.isEmpty = false;
      this.key(at < slots ? at + 1 : keys[at - slots]);
      this.add(value);
      if (this.level !== level || --machine.budget < 0) return false;
    }
    return true;
  }

  private key(key: LuaValue): void {
    if (typeof key === 'string') addQuoted(this.out, key);
    else if (typeof key === 'number') {
      this.out.byte(QUOTE);
      this.number(key);
      this.out.byte(QUOTE);
    } else throw this.refusal(key, 'table key must be a number or string');
    this.out.byte(COLON);
  }
}

/** Whether a userdata is `cjson.null`. */
function isNull(value: Userdata): boolean {
  return value.light && value.address === 0;
}
