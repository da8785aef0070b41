/** Reads the data of a server for a report: small values as `dump` does, and others in pages, as the console does. */
import { type CommandWords, plainReply, type Reply } from '../../console/data/replies.js';
import type { RecordedKey } from '../../console/data/setup.js';
import {
  joinPages,
  type Reading,
  type Row,
  readValue,
  scoreText,
  type Value,
} from '../../console/data/values.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { NONE, type Ref } from '../../datatypes/store/arena.js';
import { NEVER } from '../../datatypes/store/entry.js';
import { byteString, latin1, toLatin1 } from '../../protocol/bytes/bytes.js';
import { ReplyError } from '../../protocol/reply-decoder.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import type { Server } from '../../server/server.js';
import { withData } from '../direct-access.js';
import { type Peek, plainValueOf } from '../dump.js';
import { type DumpedText, Expiring } from '../plain-values.js';
import { MAX_PART_BYTES } from './reply-tap.js';

export const MAX_DATA_BYTES = 5_000_000;
/** The most bytes that are recorded of one key, in whole pages. */
const MAX_VALUE_BYTES = 64 * 1024;
/** What remains of each cell of a row that is too large. */
export const CUT_CELL_BYTES = 132;
/** As the console's MEMORY USAGE. */
const SAMPLES = 100;
const MAX_NAMES = 10_000;
const PLAIN_TYPES = new Set(['string', 'list', 'set', 'zset', 'hash']);

/** Call its methods inside `withData` and `unobserved`. */
export class DataReader {
  readonly keys: RecordedKey[] = [];
  private readonly seen = new Set<string>();
  private room = MAX_DATA_BYTES;
  private endMs = 0;

  /** Sets for how long further keys are added. */
  allow(ms: number): void {
    this.endMs = elapsedNow() + ms;
  }

  get isFull(): boolean {
    return this.room <= 0 || elapsedNow() > this.endMs;
  }

  /** Adds a key, if it exists. */
  add(peek: Peek, database: Database, name: string): void {
    const ref = database.entryOf(latin1(name), 0, name.length);
    if (ref !== NONE) this.addEntry(peek, database, ref, name);
  }

  /** Adds the keys of a database while there is room. */
  addAll(peek: Peek, database: Database): void {
    const { entries } = database.keyspace;
    let cursor = 0;
    do {
      const refs: Ref[] = [];
      cursor = database.keys.scan(cursor, 20, (ref) => void refs.push(ref));
      for (const ref of refs) {
        const key = entries.key(ref);
        if (this.room > 0) this.addEntry(peek, database, ref, toLatin1(key, 0, key.length));
      }
    } while (cursor !== 0 && !this.isFull);
  }

  private addEntry(peek: Peek, database: Database, ref: Ref, name: string): void {
    const { id: db, keyspace } = database;
    if (this.seen.has(`${db} ${name}`) || database.hasExpired(ref) || keyspace.isHidden(ref))
      return;
    const type = keyspace.typeNames[keyspace.entries.type(ref)] as string;
    const bytes = keyspace.entryBytes(ref, SAMPLES);
    const isSmall = PLAIN_TYPES.has(type) && bytes <= MAX_PART_BYTES;
    const value = isSmall
      ? wholeValue(type, plainValueOf(keyspace, ref, peek))
      : firstPages(peek, name, type);
    const atMs = keyspace.entries.expireAtMs(ref);
    const [ttlMs, expiresAtMs] = atMs === NEVER ? [-1, -1] : [atMs - keyspace.clock.now(), atMs];
    const key = { db, name, type, ttlMs, expiresAtMs, bytes, value };
    this.seen.add(`${db} ${name}`);
    this.keys.push(key);
    this.room -= bytesOf(key);
  }
}

/** Some of the keys that a database has. */
export function namesIn(engine: Server, db: number): string[] {
  const { databases, entries } = engine.context.keyspace;
  const names: string[] = [];
  const add = (ref: Ref): void => void names.push(cellOf(entries.key(ref)));
  const scan = (cursor: number): number => databases[db]?.keys.scan(cursor, 100, add) ?? 0;
  withData(engine, () => {
    for (let cursor = scan(0); cursor !== 0 && names.length < MAX_NAMES;) cursor = scan(cursor);
  });
  return names;
}

export const bytesOf = (value: object): number => JSON.stringify(value).length;

const cellOf = (text: DumpedText): string =>
  typeof text === 'string' ? byteString(text) : toLatin1(text, 0, text.length);
const byFirstCell = (a: Row, b: Row): number => ((a.cells[0] ?? '') < (b.cells[0] ?? '') ? -1 : 1);

function wholeValue(type: string, plain: unknown): Value {
  const text = type === 'string' ? cellOf(plain as DumpedText) : null;
  const rows = text === null ? rowsOf(type, plain) : [];
  return { length: (text ?? rows).length, text, rows, notes: [], next: null };
}

function rowsOf(type: string, plain: unknown): Row[] {
  if (Array.isArray(plain)) return plain.map((item, i) => ({ cells: [`${i}`, cellOf(item)] }));
  if (type === 'set')
    return Array.from(plain as Set<DumpedText>, (member) => ({ cells: [cellOf(member)] })).sort(
      byFirstCell,
    );
  if (type === 'zset')
    return Array.from(plain as Map<DumpedText, number>, ([member, score]) => ({
      cells: [scoreText(score), cellOf(member)],
    }));
  const rows = Object.entries(plain ?? {}).map(([field, one]): Row => {
    const [value, ttlMs] = one instanceof Expiring ? [one.value, one.afterMs] : [one, -1];
    return { cells: [cellOf(field), cellOf(value)], ttlMs };
  });
  return rows.sort(byFirstCell);
}

function firstPages(peek: Peek, name: string, type: string): Value {
  const page = (cursor: string) => shortened(drive(readValue(name, type, cursor), peek));
  let value = page('');
  for (let bytes = bytesOf(value); value.next !== null && bytes < MAX_VALUE_BYTES;) {
    const next = page(value.next);
    value = joinPages(value, next);
    bytes += bytesOf(next);
  }
  return value;
}

function drive<T>(reading: Reading<T>, peek: Peek): T {
  let step = reading.next();
  while (!step.done) step = reading.next(step.value.map((request) => ask(peek, request)));
  return step.value;
}

function ask(peek: Peek, request: CommandWords): Reply {
  try {
    return plainReply(peek(...request.map((word) => latin1(`${word}`))));
  } catch (error) {
    if (error instanceof ReplyError) return error;
    throw error;
  }
}

/** Leaves out elements, and documents, that would take the room of many keys. */
function shortened(value: Value): Value {
  const cut = (row: Row): Row => {
    const largest = Math.max(...row.cells.slice(0, 1000).map(({ length }) => length));
    if (largest <= MAX_PART_BYTES) return row;
    const hiddenBytes = row.cells.reduce((sum, { length }) => sum + length, 0);
    return { ...row, cells: row.cells.map((cell) => cell.slice(0, CUT_CELL_BYTES)), hiddenBytes };
  };
  const text = (value.text?.length ?? 0) > 16 * MAX_VALUE_BYTES ? null : value.text;
  return { ...value, text, rows: value.rows.map(cut) };
}
