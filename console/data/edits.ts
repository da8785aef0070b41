/** What each type of value is called, and the requests that change it. */
import { type Change, Conflict, type Edited, type ExpectedReply } from './changes.js';
import { compactJson, memberChanges } from './json-edits.js';
import type { CommandWords } from './replies.js';
import { textOf, wordsOf } from './text.js';
import {
  BLOOM_TYPE,
  byType,
  COUNT_MIN_TYPE,
  CUCKOO_TYPE,
  isUnchanged,
  JSON_TYPE,
  type KeyFacts,
  type Row,
  SERIES_TYPE,
  type Shown,
  T_DIGEST_TYPE,
  TOP_K_TYPE,
} from './values.js';

/** How the values of a type are shown. */
export interface KeyKind {
  readonly label: string;
  /** The unit of `Value.length`. */
  readonly unit: string;
  readonly columns: readonly string[];
  /** Whether a filter can select its elements, by their names. */
  readonly isFiltered?: boolean;
  /** Whether it cannot list its items, but can estimate the count of a given one. */
  readonly hasLookup?: boolean;
}

/** A type whose values can also be created and changed. */
export interface EditableKind extends KeyKind {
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

const CHANGED = 'This has changed since the page read it, or it has expired, so nothing was done.';
const GONE = 'The key has expired or was deleted, so nothing was added.';
/** A list has no command that removes by index: the element is replaced by this, which is then removed. */
const REMOVED = '\0removed in the console\0';

const one = (key: string, ...request: CommandWords): Change => ({ key, requests: [request] });
const guarded = (
  change: Change,
  request: CommandWords,
  reply: string,
  conflict = CHANGED,
): Change => ({
  ...change,
  guard: { checks: [[request, reply]], conflict: new Conflict(conflict) },
});

/** @param plan - Returns a change that runs only if these checks hold. */
function edited(parts: readonly Edited[], plan: (checks: ExpectedReply[]) => Change): Change {
  return {
    ...plan(parts.map(([request, before]) => [request, before])),
    results: parts.map(([request, , after]) => [request, after]),
    over: (now) =>
      edited(
        parts.map(([request, , after], i) => [request, `${now[i]}`, after]),
        plan,
      ),
  };
}

const guardedEdit = (change: Change, ...parts: Edited[]): Change =>
  edited(parts, (checks) => ({ ...change, guard: { checks, conflict: new Conflict(CHANGED) } }));

const STRING: EditableKind = {
  label: 'string',
  unit: 'byte',
  columns: [],
  inputs: ['Value'],
  add: (key, inputs) => one(key, 'SET', key, ...inputs),
  edit: (key, { cells: [old = ''] }, text) =>
    edited([[['GET', key], old, text]], ([check]) => ({
      ...one(key, 'SET', key, text, 'IFEQ', `${check?.[1]}`, 'KEEPTTL'),
      conflict: CHANGED,
    })),
};

const HASH: EditableKind = {
  label: 'hash',
  unit: 'field',
  columns: ['Field', 'Value'],
  isFiltered: true,
  inputs: ['Field', 'Value'],
  add: (key, inputs) => ({ ...one(key, 'HSETNX', key, ...inputs), conflict: 'That field exists.' }),
  editedCell: 1,
  edit(key, { cells: [field = '', old = ''] }, text) {
    // FXX, because WATCH does not notice that the field expires.
    const change = one(key, 'HSETEX', key, 'FXX', 'KEEPTTL', 'FIELDS', 1, field, text);
    return guardedEdit({ ...change, conflict: CHANGED }, [['HGET', key, field], old, text]);
  },
  remove: (key, { cells: [field = '', old = ''], hiddenBytes }) =>
    hiddenBytes
      ? guarded(one(key, 'HDEL', key, field), ['HSTRLEN', key, field], `${hiddenBytes}`)
      : guarded(one(key, 'HDEL', key, field), ['HGET', key, field], old),
};

const LIST: EditableKind = {
  label: 'list',
  unit: 'element',
  columns: ['Index', 'Value'],
  inputs: ['Value'],
  add: (key, inputs) => one(key, 'RPUSH', key, ...inputs),
  editedCell: 1,
  edit: (key, { cells: [index = '', old = ''] }, text) =>
    guardedEdit(one(key, 'LSET', key, index, text), [['LINDEX', key, index], old, text]),
  remove(key, { cells: [index = '', old = ''] }) {
    const requests = [
      ['LSET', key, index, REMOVED],
      ['LREM', key, 1, REMOVED],
    ];
    return guarded({ key, requests }, ['LINDEX', key, index], old);
  },
};

const SET: EditableKind = {
  label: 'set',
  unit: 'member',
  columns: ['Member'],
  isFiltered: true,
  inputs: ['Member'],
  add: (key, inputs) => ({ ...one(key, 'SADD', key, ...inputs), conflict: 'That member exists.' }),
  editedCell: 0,
  edit(key, { cells: [old = ''] }, text) {
    if (text === old) return { key, requests: [] };
    // Added first: a set that is empty for a moment loses its time to live.
    const requests = [
      ['SADD', key, text],
      ['SREM', key, old],
    ];
    const isMember: ExpectedReply = [['SISMEMBER', key, old], '1'];
    const change = guarded({ key, requests }, isMember[0], isMember[1]);
    const exists = new Conflict('That member exists. Merging the two leaves one member fewer.', {
      action: 'Merge',
      change,
    });
    const checks: ExpectedReply[] = [isMember, [['SISMEMBER', key, text], '0', exists]];
    const results = checks.map(([request], i): ExpectedReply => [request, `${i}`]);
    return { key, requests, results, guard: { checks, conflict: new Conflict(CHANGED) } };
  },
  remove: (key, { cells }) => one(key, 'SREM', key, ...cells),
};

const SORTED_SET: EditableKind = {
  label: 'zset',
  unit: 'member',
  columns: ['Score', 'Member'],
  isFiltered: true,
  inputs: ['Score', 'Member'],
  add: (key, inputs) => ({
    ...one(key, 'ZADD', key, 'NX', ...inputs),
    conflict: 'That member exists.',
  }),
  editedCell: 0,
  edit: (key, { cells: [old = '', member = ''] }, score) =>
    guardedEdit(one(key, 'ZADD', key, score, member), [['ZSCORE', key, member], old, score]),
  remove: (key, { cells: [old = '', member = ''] }) =>
    guarded(one(key, 'ZREM', key, member), ['ZSCORE', key, member], old),
};

const STREAM: EditableKind = {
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

const PATH_HASH: EditableKind = {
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
    guardedEdit(one(key, 'PHSET', key, path, 'FIELDS', 1, field, text), [
      ['PHGET', key, path, field],
      old,
      text,
    ]),
  remove: (key, { cells: [path = '', field = '', old = ''] }) =>
    guarded(one(key, 'PHDEL', key, path, field), ['PHGET', key, path, field], old),
};

const DOCUMENT: EditableKind = {
  label: 'JSON',
  unit: 'byte',
  columns: [],
  inputs: ['Document'],
  add: (key, inputs) => one(key, 'JSON.SET', key, '$', ...inputs),
  edit(key, { cells: [old = ''] }, text) {
    const next = compactJson(text);
    const steps = memberChanges(key, old, next);
    if (steps !== null)
      return guardedEdit(
        { key, requests: steps.map(({ request }) => request) },
        ...steps.flatMap(({ parts }) => parts),
      );
    const whole = { ...one(key, 'JSON.SET', key, '$', text), restoresTtl: true };
    return guardedEdit(whole, [['JSON.GET', key], old, next]);
  },
};

const BLOOM: EditableKind = {
  label: 'bloom',
  unit: 'item',
  columns: [],
  inputs: ['Item'],
  add: (key, inputs) => one(key, 'BF.ADD', key, ...inputs),
};

const SERIES: EditableKind = {
  label: 'series',
  unit: 'sample',
  columns: ['Time', 'Value'],
  inputs: ['Timestamp in ms, or * for now', 'Value'],
  add: (key, inputs) => one(key, 'TS.ADD', key, ...inputs),
  remove: (key, { cells: [time = ''] }) => one(key, 'TS.DEL', key, time, time),
};

const COUNTS = ['Estimate', 'Item'];

/** By the names of TYPE. */
export const KINDS = byType<KeyKind>([
  ['string', STRING],
  ['hash', HASH],
  ['list', LIST],
  ['set', SET],
  ['zset', SORTED_SET],
  ['stream', STREAM],
  ['pathhash', PATH_HASH],
  [JSON_TYPE, DOCUMENT],
  [BLOOM_TYPE, BLOOM],
  [SERIES_TYPE, SERIES],
  [CUCKOO_TYPE, { label: 'cuckoo', unit: 'item', columns: COUNTS, hasLookup: true }],
  [COUNT_MIN_TYPE, { label: 'count-min', unit: 'occurrence', columns: COUNTS, hasLookup: true }],
  [TOP_K_TYPE, { label: 'top-k', unit: 'item', columns: COUNTS }],
  [T_DIGEST_TYPE, { label: 't-digest', unit: 'observation', columns: ['Quantile', 'Estimate'] }],
]);

export function isEditable(kind: KeyKind | undefined): kind is EditableKind {
  return kind !== undefined && 'add' in kind;
}

export function createKey(key: string, kind: EditableKind, inputs: readonly string[]): Change {
  return guarded(kind.add(key, inputs), ['EXISTS', key], '0', 'That key exists.');
}

/** Adds an element, but does not bring back a key that has expired or was deleted. */
export function addElement(key: string, type: string, inputs: readonly string[]): Change {
  return guarded((KINDS.get(type) as EditableKind).add(key, inputs), ['TYPE', key], type, GONE);
}

/** @param shown - What the key must still be. */
export function deleteKey(key: string, shown?: Shown): Change {
  const change = one(key, 'UNLINK', key);
  if (shown === undefined) return change;
  const conflict = new Conflict(
    'This key has changed since the page read it, so it was not deleted.',
    { action: 'Delete anyway', change },
  );
  return { ...change, guard: { conflict, holds: () => isUnchanged(key, shown) } };
}

export function renameKey(key: string, name: string): Change {
  return { ...one(key, 'RENAMENX', key, name), conflict: 'A key of that name exists.' };
}

/**
 * @param seconds - Empty for no time to live; null to leave it as it is.
 * @param facts - What the key must still be.
 * @throws {Error} Unless it is above 0, which would delete the key.
 */
export function expireKey(
  key: string,
  seconds: string | null,
  { expiresAtMs, type }: Pick<KeyFacts, 'expiresAtMs' | 'type'>,
): Change {
  const gone = 'The key has expired or was deleted, so nothing was saved.';
  if (type === 'none') throw new Conflict(gone);
  if (seconds === null) return guarded({ key, requests: [] }, ['TYPE', key], type, gone);
  const ms = Math.round(Number(seconds) * 1000);
  const isLasting = seconds.trim() === '';
  if (!isLasting && !(ms > 0)) throw new Error('Give a number of seconds above 0, or nothing.');
  const plain = isLasting
    ? one(key, 'PERSIST', key)
    : { ...one(key, 'PEXPIRE', key, ms), conflict: gone };
  const renewed = new Conflict(
    'The expiry has changed since the page read it, so nothing was saved.',
    {
      action: 'Save anyway',
      change: guarded(plain, ['TYPE', key], type, gone),
    },
  );
  const checks: ExpectedReply[] = [
    [['TYPE', key], type],
    [['PEXPIRETIME', key], `${expiresAtMs ?? -1}`, renewed],
  ];
  return { ...plain, guard: { checks, conflict: new Conflict(gone) } };
}
