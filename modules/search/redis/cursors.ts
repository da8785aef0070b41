/** The rows that FT.AGGREGATE … WITHCURSOR has not yet sent. They are those of the moment of the query. */
import type { Keyspace } from '../../module.js';
import type { AggregatePlan } from '../aggregate/parser.js';
import type { AggregateRow } from '../aggregate/stages.js';
import type { RowValue } from '../aggregate/values.js';
import type { SearchIndex } from '../index/search-index.js';
import type { ReplyTarget } from '../query/list-reply.js';
import { Cost, type CpuSteps, WorkBudget } from '../store/work-budget.js';
import { failure } from '../syntax/arguments.js';
import type { PendingReply } from '../syntax/replies.js';
import { redisRowsReply } from './replies.js';

/** The most cursors of one index. */
export const MAX_CURSORS = 128;
const BYTES_PER_VALUE = 48;

interface Cursor {
  readonly id: number;
  readonly index: SearchIndex;
  readonly plan: AggregatePlan;
  readonly rows: readonly AggregateRow[];
  readonly maxIdleMs: number;
  /** The heap that the cursor's rows take. */
  readonly bytes: number;
  count: number;
  sent: number;
  expiresAtMs: number;
}

function bytesOf(value: RowValue): number {
  if (typeof value === 'object')
    return value.reduce<number>((sum, one) => sum + bytesOf(one), BYTES_PER_VALUE);
  return BYTES_PER_VALUE + (typeof value === 'string' ? value.length : 0);
}

export class Cursors {
  private readonly keyspace: Keyspace;
  private readonly byId = new Map<number, Cursor>();

  constructor(keyspace: Keyspace) {
    this.keyspace = keyspace;
  }

  countOf(index: SearchIndex): number {
    this.sweep();
    return [...this.byId.values()].filter((cursor) => cursor.index === index).length;
  }

  /** Keeps rows, and makes the reply with the first of them. */
  *open(
    target: ReplyTarget,
    index: SearchIndex,
    plan: AggregatePlan,
    rows: readonly AggregateRow[],
    { count, maxIdleMs }: NonNullable<AggregatePlan['cursor']>,
  ): CpuSteps<PendingReply> {
    const { heap, random } = this.keyspace;
    const budget = new WorkBudget();
    let bytes = 0;
    for (const { fields, values } of rows.length < count ? [] : rows) {
      bytes += bytesOf([values, fields]);
      if (budget.shouldYield(Cost.lookup)) yield;
    }
    if (this.countOf(index) >= MAX_CURSORS) throw failure('Too many cursors allocated for index');
    heap.retain(bytes);
    let id = 0;
    while (id === 0 || this.byId.has(id)) id = random.int(2 ** 31);
    return yield* this.read(target, {
      id,
      index,
      plan,
      rows,
      maxIdleMs,
      bytes,
      count,
      sent: 0,
      expiresAtMs: 0,
    });
  }

  /** @throws {Refusal} When the index has no such cursor. */
  get(index: SearchIndex, id: number): Cursor {
    this.sweep();
    const cursor = this.byId.get(id);
    if (cursor?.index !== index) throw failure(`Cursor not found, id: ${id}`);
    return cursor;
  }

  /** As in Redis, a cursor ends with the first reply that is not full. */
  *read(target: ReplyTarget, cursor: Cursor): CpuSteps<PendingReply> {
    const rows = cursor.rows.slice(cursor.sent, cursor.sent + cursor.count);
    const goesOn = rows.length === cursor.count;
    // If the reply fails, its rows must not be skipped in silence.
    this.delete(cursor);
    const writeRows = yield* redisRowsReply(target, cursor.plan, rows);
    cursor.sent += rows.length;
    cursor.expiresAtMs = this.keyspace.clock.now() + cursor.maxIdleMs;
    if (goesOn) {
      this.byId.set(cursor.id, cursor);
      this.keyspace.arena.outsideBytes += cursor.bytes;
    }
    return (reply) => {
      reply.array(2);
      writeRows(reply);
      reply.integer(goesOn ? cursor.id : 0);
    };
  }

  delete({ bytes, id }: Cursor): void {
    if (this.byId.delete(id)) this.keyspace.arena.outsideBytes -= bytes;
  }

  /** Frees those that were idle for too long, or whose index is gone. */
  sweep(): void {
    for (const cursor of this.byId.values()) {
      if (cursor.index.isClosed || cursor.expiresAtMs < this.keyspace.clock.now())
        this.delete(cursor);
    }
  }
}
