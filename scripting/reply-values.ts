/** Converts the result of a script to a reply. */
import { untilZero } from '../protocol/bytes/bytes.js';
import { formatDouble } from '../protocol/bytes/doubles.js';
import { type Refusal, scriptError } from '../protocol/refusals/refusal.js';
import type { ReplyWriter } from '../protocol/reply.js';
import { toInteger } from './machine/numbers.js';
import { Table } from './machine/table.js';
import type { LuaValue } from './machine/values.js';

/** Slots of the Lua stack that nested tables may use in Valkey, which limits their depth. */
const MAX_SLOTS = 7995;
const ARRAY_SLOTS = 1;
const MAP_SLOTS = 3;
const FORMAT_LENGTH = 3;
/** Larger integers are written as BigInts. */
const TWO_53 = 2 ** 53;

/** Makes a text fit for a line of a reply: up to a zero byte, as in C, and with spaces for line ends. */
function oneLine(text: string): string {
  return untilZero(text).replace(/[\r\n]/g, ' ');
}

/** A table that is partly written: an array by index, a map or set by position. */
interface OpenTable {
  readonly table: Table;
  readonly kind: 'array' | 'map' | 'set';
  /** Slots of Valkey's Lua stack used by this table and those around it. */
  readonly slots: number;
  /** Number of elements left. */
  left: number;
  /** For an array: the last index written. */
  index: number;
  /** For a map or set: the last key written. */
  key: LuaValue;
  /** For a map: whether the value of `key` is next. */
  expectsValue: boolean;
}

/**
 * Writes Lua values as replies.
 *
 * Tables may be nested thousands of levels deep, so the position in each is kept in a list and not on JavaScript's
 * stack.
 */
export class ReplyValues {
  private readonly reply: ReplyWriter;
  /** Whether the script called `redis.setresp(3)`: only then are booleans written as such. */
  private readonly hasBooleans: boolean;
  /** Whether `big_number` and `verbatim_string` are special fields, as they are since Redis 7.0. */
  private readonly hasAllTypes: boolean;
  private readonly openTables: OpenTable[] = [];
  /** Errors written, except those of `errorsCountedBefore`. */
  readonly errors: Refusal[] = [];
  /** Number of errors written that a command had made, and that were counted then. */
  errorsCountedBefore = 0;

  constructor(reply: ReplyWriter, hasBooleans: boolean, hasAllTypes = true) {
    this.reply = reply;
    this.hasBooleans = hasBooleans;
    this.hasAllTypes = hasAllTypes;
  }

  write(value: LuaValue): void {
    const { openTables } = this;
    this.begin(value, 0);
    for (let open = openTables.at(-1); open !== undefined; open = openTables.at(-1)) {
      if (open.left === 0) openTables.pop();
      else this.begin(this.next(open), open.slots);
    }
  }

  /** Writes a value; of a table only the header. @param slots - Slots used by the tables around it. */
  private begin(value: LuaValue, slots: number): void {
    const { reply } = this;
    if (slots >= MAX_SLOTS) return reply.error(STACK_LIMIT);
    if (typeof value === 'string') return reply.latin1(value);
    if (typeof value === 'number') return this.integer(value);
    if (typeof value === 'boolean') return this.boolean(value);
    if (value instanceof Table) return this.table(value, slots);
    reply.nil();
  }

  /** Returns the next value of a table. */
  private next(open: OpenTable): LuaValue {
    const { table } = open;
    if (open.kind === 'array') {
      open.left--;
      open.index++;
      return table.get(open.index);
    }
    if (open.expectsValue) {
      open.expectsValue = false;
      open.left--;
      return table.get(open.key);
    }
    open.key = table.keyAt(table.positionAfter(open.key));
    if (open.kind === 'map') open.expectsValue = true;
    else open.left--;
    return open.key;
  }

  private integer(value: number): void {
    const whole = toInteger(value);
    // Adding 0 turns -0 into 0.
    if (whole > -TWO_53 && whole < TWO_53) return this.reply.integer(whole + 0);
    this.reply.integer(BigInt(whole));
  }

  private boolean(value: boolean): void {
    if (this.hasBooleans) this.reply.boolean(value);
    else if (value) this.reply.integer(1);
    else this.reply.nil();
  }

  private table(table: Table, slots: number): void {
    const { reply } = this;
    const error = table.getString('err');
    if (typeof error === 'string') return this.error(error, table);
    const status = table.getString('ok');
    if (typeof status === 'string') return reply.simple(oneLine(status));
    const double = table.getString('double');
    if (typeof double === 'number') return reply.decimal(formatDouble(double));
    const map = table.getString('map');
    if (map instanceof Table) return this.pairs(map, 'map', slots);
    const set = table.getString('set');
    if (set instanceof Table) return this.pairs(set, 'set', slots);
    if (!this.hasAllTypes) return this.array(table, slots);
    const digits = table.getString('big_number');
    if (typeof digits === 'string') return reply.bigNumber(oneLine(digits));
    const verbatim = table.getString('verbatim_string');
    if (verbatim instanceof Table && this.verbatim(verbatim)) return;
    this.array(table, slots);
  }

  /** An error that a command had made was counted then. */
  private error(text: string, table: Table): void {
    const refusal = scriptError(untilZero(text));
    if (table.getString('ignore_error_stats_update') === true) {
      this.reply.raw(refusal.bytes);
      this.errorsCountedBefore++;
    } else {
      this.reply.error(refusal);
      this.errors.push(refusal);
    }
  }

  /** An array ends at the first nil. */
  private array(table: Table, around: number): void {
    let left = 0;
    while (table.get(left + 1) !== undefined) left++;
    this.reply.array(left);
    const slots = around + ARRAY_SLOTS;
    this.openTables.push({
      table,
      kind: 'array',
      slots,
      left,
      index: 0,
      key: undefined,
      expectsValue: false,
    });
  }

  private pairs(table: Table, kind: 'map' | 'set', around: number): void {
    const left = countOf(table);
    if (kind === 'map') this.reply.map(left);
    else this.reply.set(left);
    const slots = around + MAP_SLOTS;
    this.openTables.push({
      table,
      kind,
      slots,
      left,
      index: 0,
      key: undefined,
      expectsValue: false,
    });
  }

  private verbatim(verbatim: Table): boolean {
    const text = verbatim.getString('string');
    const format = verbatim.getString('format');
    if (typeof text !== 'string' || typeof format !== 'string') return false;
    const letters = format.slice(0, FORMAT_LENGTH).padEnd(FORMAT_LENGTH);
    this.reply.verbatim(letters, text);
    return true;
  }
}

const STACK_LIMIT = scriptError('ERR reached lua stack limit');

/** Number of keys of a table. */
function countOf(table: Table): number {
  let count = 0;
  for (let at = table.positionAfter(undefined); at >= 0; count++) {
    at = table.positionAfter(table.keyAt(at));
  }
  return count;
}
