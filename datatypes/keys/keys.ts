/** Commands for keys of any type: DEL, UNLINK, EXISTS, TOUCH, TYPE, RANDOMKEY, KEYS. */

import { globMatch, literalEnd } from '../../protocol/bytes/glob.js';
import { key, keyArg, pattern } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { forEachKey } from '../command/each-key.js';
import type { Database } from '../keyspace/database.js';
import { OnExpiry } from '../keyspace/expired-keys.js';
import { RemovalReason } from '../keyspace/removal-reason.js';
import { scanKeys } from '../keyspace/slot-keys.js';
import { NONE, type Ref } from '../store/arena.js';
import { ElementBatch } from '../store/dict-segment.js';
import { typeNameOf } from './type-names.js';

export const del = command(
  {
    name: 'del',
    group: 'generic',
    since: '1.0.0',
    arity: -2,
    flags: ['write'],
    acl: ['keyspace'],
    tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
    keys: [key(1, ['RM', 'delete'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity:
      'O(N) for N keys, plus O(M) for each collection of M elements that is not freed lazily.',
    summary: 'Deletes keys and returns the number deleted.',
  },
  (call) => deleteAll(call, RemovalReason.deleted),
  FAST_PATH,
);

export const unlink = command(
  {
    name: 'unlink',
    group: 'generic',
    since: '4.0.0',
    arity: -2,
    flags: ['fast', 'write'],
    acl: ['keyspace'],
    tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
    keys: [key(1, ['RM', 'delete'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N keys. Large values are freed afterwards, in slices between requests.',
    summary: 'Deletes keys, and frees the memory of large values in the background.',
  },
  (call) => deleteAll(call, RemovalReason.unlinked),
  FAST_PATH,
);

/** DEL and UNLINK. They differ only in how large values are freed. */
function deleteAll(call: Call, removal: RemovalReason): void {
  const deleted = forEachKey(call, 1, (_, i) => {
    if (!call.db.delete(call.buffer, call.start(i), call.end(i), removal)) return false;
    call.changed(i, EventClass.generic, 'del');
    return true;
  });
  call.reply.integer(deleted);
}

function isThere(call: Call, i: number): boolean {
  return call.inspect(i) !== NONE;
}

/** Updates the access time even for a client with CLIENT NO-TOUCH on. */
function touchKey(call: Call, i: number): boolean {
  return call.db.findForRead(call.buffer, call.start(i), call.end(i), true) !== NONE;
}

export const exists = command(
  {
    name: 'exists',
    group: 'generic',
    since: '1.0.0',
    arity: -2,
    flags: ['fast', 'readonly'],
    acl: ['keyspace'],
    tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
    keys: [key(1, ['RO'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N keys.',
    summary: 'Counts how many of the given keys exist. A repeated key counts each time.',
  },
  (call) => call.reply.integer(forEachKey(call, 1, isThere)),
  FAST_PATH,
);

export const touch = command(
  {
    name: 'touch',
    group: 'generic',
    since: '3.2.1',
    arity: -2,
    flags: ['fast', 'readonly'],
    acl: ['keyspace'],
    tips: ['request_policy:multi_shard', 'response_policy:agg_sum'],
    keys: [key(1, ['RO'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N keys.',
    summary: 'Marks keys as recently used and returns how many of them exist.',
  },
  (call) => call.reply.integer(forEachKey(call, 1, touchKey)),
  FAST_PATH,
);

export const type = command(
  {
    name: 'type',
    group: 'generic',
    since: '1.0.0',
    arity: 2,
    flags: ['fast', 'readonly'],
    acl: ['keyspace'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: "Returns a key's data type.",
  },
  (call) => {
    const ref = call.inspect(1);
    call.reply.simple(ref === NONE ? 'none' : typeNameOf(call, ref));
  },
  FAST_PATH,
);

export const randomkey = command(
  {
    name: 'randomkey',
    group: 'generic',
    since: '1.0.0',
    arity: 1,
    flags: ['readonly'],
    acl: ['keyspace'],
    tips: ['request_policy:all_shards', 'response_policy:special', 'nondeterministic_output'],
    complexity: 'O(1)',
    summary: 'Returns a key chosen at random.',
  },
  (call) => {
    const ref = randomEntry(call);
    if (ref === NONE) return call.reply.nil();
    replyKey(call, ref);
  },
);

/** After so many attempts RANDOMKEY may return an expired key: where these are kept, there may be no other. */
const MAX_RANDOM_TRIES = 100;

function randomEntry({ db, effects }: Call): Ref {
  const { keyspace, keys, expires } = db;
  for (let tries = 1; ; tries++) {
    const ref = keys.random(keyspace.random);
    if (ref !== NONE && db.keyspace.isHidden(ref)) {
      if (tries < MAX_RANDOM_TRIES) continue;
      return firstVisible(db);
    }
    if (ref === NONE || !db.isExpired(ref)) return ref;
    if (keyspace.onExpiry === OnExpiry.remove) {
      effects.propagateSeparately();
      db.expire(db.hashOf(ref), ref);
    } else if (tries >= MAX_RANDOM_TRIES && keys.size === expires.size) return ref;
  }
}

/** A key that clients may see, where most are hidden. */
function firstVisible(db: Database): Ref {
  let found: Ref = NONE;
  let cursor = 0;
  do {
    cursor = scanKeys(db, cursor, 1, (ref) => {
      if (found === NONE && !db.isExpired(ref)) found = ref;
    });
  } while (found === NONE && cursor !== 0);
  return found;
}

export const keys = command(
  {
    name: 'keys',
    group: 'generic',
    since: '1.0.0',
    arity: 2,
    flags: ['readonly'],
    acl: ['dangerous', 'keyspace'],
    tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
    args: [pattern('pattern')],
    complexity: 'O(N) for a database of N keys, each of which is matched against the pattern.',
    summary: 'Lists the keys whose names match a pattern.',
  },
  (call) => {
    const { buffer, db, reply } = call;
    const { arena, entries } = call.keyspace;
    const start = call.start(1);
    const end = call.end(1);
    const matchesAll = isStar(call, 1);
    const header = reply.defer();
    let count = 0;
    forEachCandidate(db, buffer, start, literalEnd(buffer, start, end), (ref) => {
      const page = arena.bytes[ref >>> 16] as Uint8Array;
      const from = entries.keyStart(ref);
      const to = from + entries.keyLength(ref);
      if (!matchesAll && !globMatch(buffer, start, end, page, from, to, false)) return;
      if (db.isExpired(ref) || db.keyspace.isHidden(ref)) return;
      reply.bulk(page, from, to);
      count++;
    });
    reply.resolveArray(header, count);
  },
);

/**
 * Visits the keys that begin with `prefix[start, end)`, and possibly others. Keys often begin alike, so the last four
 * bytes of the prefix are compared.
 */
function forEachCandidate(
  { keys, keyspace }: Database,
  prefix: Uint8Array,
  start: number,
  end: number,
  visit: (ref: Ref) => void,
): void {
  const { arena, entries } = keyspace;
  const length = end - start;
  const offset = Math.max(0, length - 4);
  let mask = 0;
  let wanted = 0;
  for (let i = end - 1; i >= start + offset; i--) {
    mask = (mask << 8) | 0xff;
    wanted = (wanted << 8) | (prefix[i] as number);
  }
  const batch = keyspace.singleton(ElementBatch);
  const { refs } = batch;
  keys.forEachBatch(batch, () => {
    const { count } = batch;
    for (let i = 0; i < count; i++) arena.readAhead(refs[i] as Ref);
    for (let i = 0; i < count; i++) {
      const ref = refs[i] as Ref;
      if (entries.keyLength(ref) < length) continue;
      const page = arena.views[ref >>> 16] as DataView;
      if (length === 0 || (page.getInt32(entries.keyStart(ref) + offset, true) & mask) === wanted) {
        visit(ref);
      }
    }
  });
}

/** Whether argument `i` is the pattern `*`, which needs no matching. */
export function isStar(call: Call, i: number): boolean {
  return call.length(i) === 1 && call.buffer[call.start(i)] === STAR;
}

const STAR = 0x2a;

/** Replies with the key of an entry. */
export function replyKey(call: Call, ref: Ref): void {
  const { arena, entries } = call.keyspace;
  const start = entries.keyStart(ref);
  const page = arena.bytes[ref >>> 16] as Uint8Array;
  call.reply.bulk(page, start, start + entries.keyLength(ref));
}
