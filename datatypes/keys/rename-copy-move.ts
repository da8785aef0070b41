/** RENAME, RENAMENX, COPY and MOVE. */

import { equalBytes } from '../../protocol/bytes/compare.js';
import { DB_OUT_OF_RANGE, NO_SUCH_KEY, SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { SAME_OBJECT } from '../../protocol/refusals/keys.js';
import { integer, key, keyArg, word } from '../../protocol/spec.js';
import { FIXED_VERSION } from '../../protocol/versions.js';
import { ArgumentList } from '../command/argument-list.js';
import type { RequestArguments } from '../command/arguments.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { readInt32 } from '../command/options.js';
import type { Database } from '../keyspace/database.js';
import { NONE, type Ref } from '../store/arena.js';
import { FieldTable } from '../store/encodings/field-table.js';
import { Type } from '../store/entry.js';

/** The functions of modules that follow a renaming, by the code of a type: `keyspace.singleton(RenameHooks)`. */
export class RenameHooks {
  readonly byType: (((call: Call) => void) | undefined)[] = [];
}

export const rename = command(
  {
    name: 'rename',
    group: 'generic',
    since: '1.0.0',
    arity: 3,
    flags: ['write'],
    acl: ['keyspace'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['OW', 'update'])],
    args: [keyArg(), keyArg('newkey', { keySpec: 1 })],
    complexity: 'O(1)',
    summary: 'Renames a key, replacing any key that already has the new name.',
  },
  (call) => {
    renameKey(call, true);
    call.reply.ok();
  },
  FAST_PATH,
);

export const renamenx = command(
  {
    name: 'renamenx',
    group: 'generic',
    since: '1.0.0',
    arity: 3,
    flags: ['fast', 'write'],
    acl: ['keyspace'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['OW', 'insert'])],
    args: [keyArg(), keyArg('newkey', { keySpec: 1 })],
    complexity: 'O(1)',
    summary: 'Renames a key unless the new name is already in use.',
  },
  (call) => call.reply.integer(renameKey(call, false) ? 1 : 0),
  FAST_PATH,
);

/** Returns whether the key was renamed. @throws {Refusal} NO_SUCH_KEY. */
function renameKey(call: Call, replace: boolean): boolean {
  const { db, effects, keyspace } = call;
  const source = call.write(1);
  if (source === NONE) throw NO_SUCH_KEY;
  if (sameKeys(call)) return false;
  const taken = call.write(2);
  if (taken !== NONE && !replace) return false;
  const hook = keyspace.singleton(RenameHooks).byType[keyspace.entries.type(source)];
  putCopy(call, source, db, 2, taken, true);
  db.deleteEvenExpired(call.buffer, call.start(1), call.end(1));
  effects.changed(db, call.bytes(1), 0);
  effects.changed(db, call.bytes(2), 1);
  effects.notify(db, EventClass.generic, 'rename_from', call.bytes(1));
  effects.notify(db, EventClass.generic, 'rename_to', call.bytes(2));
  hook?.(call);
  return true;
}

function sameKeys(call: Call): boolean {
  const { buffer } = call;
  return equalBytes(buffer, call.start(1), call.end(1), buffer, call.start(2), call.end(2));
}

/**
 * Sets the key in argument `i` of `target` to the value and the expire time of `source`.
 *
 * @param taken - The key's current entry, or NONE.
 * @param moves - Whether the caller deletes the source afterwards. The value is then reused instead of copied.
 */
function putCopy(
  call: Call,
  source: Ref,
  target: Database,
  i: number,
  taken: Ref,
  moves: boolean,
  isNew = true,
): void {
  const { entries } = call.keyspace;
  const atMs = entries.expireAtMs(source);
  const next = moves
    ? target.withKey(call.bytes(i), source, atMs)
    : target.copyWithKey(call.bytes(i), source, atMs);
  entries.setAccess(next, call.keyspace.accessClock.initial());
  target.deleteAndAdd(taken, next, isNew);
}

export const copy = command(
  {
    name: 'copy',
    group: 'generic',
    since: '6.2.0',
    arity: -3,
    flags: ['denyoom', 'write'],
    acl: ['keyspace'],
    keys: [key(1, ['RO', 'access']), key(2, ['OW', 'update'])],
    args: [
      keyArg('source'),
      keyArg('destination', { keySpec: 1 }),
      integer('destination-db', { token: 'DB', optional: true }),
      word('REPLACE', { optional: true }),
    ],
    complexity: 'At most O(N) for a value of N elements.',
    summary: 'Copies a value to another key, optionally in another database.',
  },
  (call) => call.reply.integer(copyKey(call) ? 1 : 0),
  { databases: databasesOfCopy },
);

function databasesOfCopy(call: RequestArguments): Iterable<number> {
  const found = new ArgumentList();
  for (let i = 3; i < call.argc; i++) {
    if (call.is(i, 'db') && i + 1 < call.argc) found.push(++i);
    else if (!call.is(i, 'replace')) return [];
  }
  return found;
}

function copyKey(call: Call): boolean {
  const { target, replace } = readCopyOptions(call);
  if (target === call.db && sameKeys(call)) throw SAME_OBJECT;
  const source = call.read(1);
  if (source === NONE) return false;
  const taken = call.write(2, target);
  if (taken !== NONE && !replace) return false;
  // Valkey before 9.1.3 leaves expired fields out, but only on the primary.
  const mayOmit = call.isFromForeignPrimary && call.originVersion < FIXED_VERSION;
  if (mayOmit && hasExpiredFields(call, source)) call.resultVaries();
  putCopy(call, source, target, 2, taken, false);
  call.effects.changed(target, call.bytes(2), 1);
  call.effects.notify(target, EventClass.generic, 'copy_to', call.bytes(2));
  return true;
}

function hasExpiredFields({ clock, keyspace }: Call, ref: Ref): boolean {
  if (!keyspace.entries.hasVolatileFields(ref)) return false;
  const table = keyspace.collections.viewer(Type.hash, FieldTable);
  return table.open(keyspace.entries.value(ref)).expiries.earliestMs < clock.now();
}

/** Reads `[DB index] [REPLACE]` from argument 3 on. */
function readCopyOptions(call: Call): { target: Database; replace: boolean } {
  let target = call.db;
  let replace = false;
  for (let i = 3; i < call.argc; i++) {
    if (call.is(i, 'replace')) replace = true;
    else if (call.is(i, 'db') && i + 1 < call.argc) target = readDatabase(call, ++i);
    else throw SYNTAX_ERROR;
  }
  return { target, replace };
}

/** The database whose number is argument `i`. @throws {Refusal} DB_OUT_OF_RANGE. */
function readDatabase(call: Call, i: number): Database {
  const database = call.keyspace.use(readInt32(call, i));
  if (database === undefined) throw DB_OUT_OF_RANGE;
  return database;
}

export const move = command(
  {
    name: 'move',
    group: 'generic',
    since: '1.0.0',
    arity: -3,
    flags: ['fast', 'write'],
    acl: ['keyspace'],
    keys: [key(1, ['RW', 'access', 'update'])],
    args: [keyArg(), integer('db'), word('REPLACE', { since: '9.2.0', optional: true })],
    complexity: 'O(1)',
    changes: [{ since: '9.2.0', arity: 3 }],
    summary: 'Transfers a key to another database. Overwrites an existing key only with REPLACE.',
  },
  (call) => call.reply.integer(moveKey(call) ? 1 : 0),
  { ...FAST_PATH, databases: () => [2] },
);

function moveKey(call: Call): boolean {
  const { db, effects } = call;
  const replaces = call.argc === 4 && call.is(3, 'replace');
  if (call.argc > 3 && !replaces) throw SYNTAX_ERROR;
  if (replaces) effects.usedNewerSyntax('translated');
  const target = readDatabase(call, 2);
  if (target === db) throw SAME_OBJECT;
  const source = call.write(1);
  if (source === NONE) return false;
  const taken = call.write(1, target);
  if (taken !== NONE && !replaces) return false;
  putCopy(call, source, target, 1, taken, true, false);
  db.deleteEvenExpired(call.buffer, call.start(1), call.end(1));
  effects.changed(db, call.bytes(1), 0);
  effects.changed(target, call.bytes(1), 1);
  effects.notify(db, EventClass.generic, 'move_from', call.bytes(1));
  effects.notify(target, EventClass.generic, 'move_to', call.bytes(1));
  // Valkey 9.1 does not know REPLACE.
  if (taken !== NONE) effects.propagateAs(['UNLINK', call.bytes(1)], target);
  if (replaces) effects.propagateAs(['MOVE', call.bytes(1), call.bytes(2)]);
  return true;
}
