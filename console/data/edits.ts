/** What each type of value is called, and the requests that change it. */
import { ReplyError } from '../../protocol/reply-decoder.js';
import { type Reply, type Request, withoutErrors } from './replies.js';
import { textOf, wordsOf } from './text.js';
import { BLOOM_TYPE, JSON_TYPE, type Reading, type Row, scoreText } from './values.js';

export interface Change {
  readonly key: string;
  /** Several run as a transaction. */
  readonly requests: readonly Request[];
  /** A request, and the reply that it must still get. */
  readonly guard?: readonly [Request, string];
  /** The error when the guard fails, or the last reply is null or 0. Without it, those replies are fine. */
  readonly conflict?: string;
  /** For a request that drops the key's time to live, which is then set again. */
  readonly restoresTtl?: boolean;
}

export interface Kind {
  readonly label: string;
  /** What `Value.length` counts. */
  readonly unit: string;
  readonly columns: readonly string[];
  /** The labels of the inputs for a new element, or for the value of a new key. */
  readonly inputs: readonly string[];
  /** Adds an element. @throws {Error} When the inputs are not valid. */
  add(key: string, inputs: readonly string[]): Change;
  /** The index of the cell that `edit` changes. */
  readonly editedCell?: number;
  /** For a string or a document, the row has the old text. */
  edit?(key: string, row: Row, text: string): Change;
  remove?(key: string, row: Row): Change;
}

const CHANGED = 'Somebody else has changed this meanwhile, so nothing was saved. Reload it first.';
/** A list has no command that removes by index: the element is replaced by this, which is then removed. */
const REMOVED = '\0removed in the console\0';

const one = (key: string, ...request: Request): Change => ({ key, requests: [request] });
const guarded = (change: Change, request: Request, reply: string): Change => ({
  ...change,
  guard: [request, reply],
  conflict: CHANGED,
});

const STRING: Kind = {
  label: 'string',
  unit: 'byte',
  columns: [],
  inputs: ['Value'],
  add: (key, inputs) => one(key, 'SET', key, ...inputs),
  edit: (key, { cells: [old = ''] }, text) => ({
    ...one(key, 'SET', key, text, 'IFEQ', old, 'KEEPTTL'),
    conflict: CHANGED,
  }),
};

const HASH: Kind = {
  label: 'hash',
  unit: 'field',
  columns: ['Field', 'Value'],
  inputs: ['Field', 'Value'],
  add: (key, inputs) => ({ ...one(key, 'HSETNX', key, ...inputs), conflict: 'That field exists.' }),
  editedCell: 1,
  edit(key, { cells: [field = '', old = ''], ttlMs = -1 }, text) {
    const start = ttlMs < 0 ? ['HSET', key] : ['HSETEX', key, 'KEEPTTL', 'FIELDS', 1];
    return guarded(one(key, ...start, field, text), ['HGET', key, field], old);
  },
  remove: (key, { cells: [field = ''] }) => one(key, 'HDEL', key, field),
};

const LIST: Kind = {
  label: 'list',
  unit: 'element',
  columns: ['Index', 'Value'],
  inputs: ['Value'],
  add: (key, inputs) => one(key, 'RPUSH', key, ...inputs),
  editedCell: 1,
  edit: (key, { cells: [index = '', old = ''] }, text) =>
    guarded(one(key, 'LSET', key, index, text), ['LINDEX', key, index], old),
  remove(key, { cells: [index = '', old = ''] }) {
    const requests = [
      ['LSET', key, index, REMOVED],
      ['LREM', key, 1, REMOVED],
    ];
    return guarded({ key, requests }, ['LINDEX', key, index], old);
  },
};

const SET: Kind = {
  label: 'set',
  unit: 'member',
  columns: ['Member'],
  inputs: ['Member'],
  add: (key, inputs) => ({ ...one(key, 'SADD', key, ...inputs), conflict: 'That member exists.' }),
  editedCell: 0,
  edit(key, { cells: [old = ''] }, text) {
    // Added first: a set that is empty for a moment loses its time to live.
    const requests = [['SADD', key, text], ...(text === old ? [] : [['SREM', key, old]])];
    return guarded({ key, requests }, ['SISMEMBER', key, old], '1');
  },
  remove: (key, { cells }) => one(key, 'SREM', key, ...cells),
};

const SORTED_SET: Kind = {
  label: 'zset',
  unit: 'member',
  columns: ['Score', 'Member'],
  inputs: ['Score', 'Member'],
  add: (key, inputs) => ({
    ...one(key, 'ZADD', key, 'NX', ...inputs),
    conflict: 'That member exists.',
  }),
  editedCell: 0,
  edit: (key, { cells: [old = '', member = ''] }, score) =>
    guarded(one(key, 'ZADD', key, score, member), ['ZSCORE', key, member], old),
  remove: (key, { cells: [, member = ''] }) => one(key, 'ZREM', key, member),
};

const STREAM: Kind = {
  label: 'stream',
  unit: 'entry',
  columns: ['ID', 'Fields'],
  inputs: ['Fields and values'],
  add(key, [line = '']) {
    const words = wordsOf(textOf(line, true)) ?? [];
    if (words.length > 0 && words.length % 2 === 0) return one(key, 'XADD', key, '*', ...words);
    throw new Error('Write fields and values in turn: name "Ada Lovelace" born 1815');
  },
  remove: (key, { cells: [id = ''] }) => one(key, 'XDEL', key, id),
};

const PATH_HASH: Kind = {
  label: 'pathhash',
  unit: 'path',
  columns: ['Path', 'Field', 'Value'],
  inputs: ['Path', 'Field', 'Value'],
  add: (key, [path = '', ...pair]) => ({
    ...one(key, 'PHSET', key, path, 'FNX', 'FIELDS', 1, ...pair),
    conflict: 'That field exists.',
  }),
  editedCell: 2,
  edit: (key, { cells: [path = '', field = '', old = ''] }, text) =>
    guarded(
      one(key, 'PHSET', key, path, 'FIELDS', 1, field, text),
      ['PHGET', key, path, field],
      old,
    ),
  remove: (key, { cells: [path = '', field = ''] }) => one(key, 'PHDEL', key, path, field),
};

const DOCUMENT: Kind = {
  label: 'JSON',
  unit: 'byte',
  columns: [],
  inputs: ['Document'],
  add: (key, inputs) => one(key, 'JSON.SET', key, '$', ...inputs),
  edit: (key, { cells: [old = ''] }, text) => ({
    ...guarded(one(key, 'JSON.SET', key, '$', text), ['JSON.GET', key], old),
    restoresTtl: true,
  }),
};

const BLOOM: Kind = {
  label: 'bloom',
  unit: 'item',
  columns: [],
  inputs: ['Item'],
  add: (key, inputs) => one(key, 'BF.ADD', key, ...inputs),
};

/** By the names of TYPE. */
export const KINDS: ReadonlyMap<string, Kind> = new Map([
  ['string', STRING],
  ['hash', HASH],
  ['list', LIST],
  ['set', SET],
  ['zset', SORTED_SET],
  ['stream', STREAM],
  ['pathhash', PATH_HASH],
  [JSON_TYPE, DOCUMENT],
  [BLOOM_TYPE, BLOOM],
]);

export function createKey(key: string, kind: Kind, inputs: readonly string[]): Change {
  return { ...kind.add(key, inputs), guard: [['EXISTS', key], '0'], conflict: 'That key exists.' };
}

export const deleteKey = (key: string) => one(key, 'UNLINK', key);

export function renameKey(key: string, name: string): Change {
  return { ...one(key, 'RENAMENX', key, name), conflict: 'A key of that name exists.' };
}

/** @param seconds - Empty for no time to live. @throws {Error} Unless it is above 0, which would delete the key. */
export function expireKey(key: string, seconds: string): Change {
  if (seconds.trim() === '') return one(key, 'PERSIST', key);
  const ms = Math.round(Number(seconds) * 1000);
  if (!(ms > 0)) throw new Error('Give a number of seconds above 0, or nothing.');
  return { ...one(key, 'PEXPIRE', key, ms), conflict: 'The key is gone.' };
}

/** A write to another element of the key aborts a transaction too, and is no conflict. */
const MAX_ATTEMPTS = 5;

/** @throws {Error} When it is refused, or conflicts with another client's change. */
export function* applyChange(change: Change): Reading<void> {
  const { conflict, guard, key, requests } = change;
  if (guard === undefined) {
    const last = withoutErrors(yield [...requests]).at(-1);
    if (conflict !== undefined && !last) throw new Error(conflict);
    return;
  }
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const expiry = change.restoresTtl ? [['PEXPIRETIME', key]] : [];
    const replies = yield [['UNWATCH'], ['WATCH', key], guard[0], ...expiry];
    const [, , now, expiresAt = -1] = withoutErrors(replies);
    if (!isSame(now, guard[1])) throw new Error(conflict);
    const restore = Number(expiresAt) < 0 ? [] : [['PEXPIREAT', key, `${expiresAt}`]];
    // On its own: if MULTI is refused, the requests must not run without it.
    withoutErrors(yield [['MULTI']]);
    const results = withoutErrors(yield [...requests, ...restore, ['EXEC']]).at(-1);
    if (Array.isArray(results)) return void withoutErrors(results);
  }
  throw new Error('The key is being changed all the time, so nothing was saved.');
}

function isSame(reply: Reply | undefined, expected: string): boolean {
  const value = Array.isArray(reply) ? reply[0] : reply;
  if (value === null || value instanceof ReplyError) return false;
  return (typeof value === 'number' ? scoreText(value) : value) === expected;
}
