/** The keys of a trial. Each is used mostly for one type, so that most requests find a value of their type. */

import { HASH_FORMAT } from '../../persistence/values/hash.js';
import { LIST_FORMAT } from '../../persistence/values/list.js';
import { PATH_HASH_FORMAT } from '../../persistence/values/path-hash.js';
import { SET_FORMAT } from '../../persistence/values/set.js';
import { SORTED_SET_FORMAT } from '../../persistence/values/sorted-set.js';
import { STREAM_FORMAT } from '../../persistence/values/stream.js';
import type { Pool } from '../helpers/request-generator.js';
import { KEYS, mixed, oneOf } from '../helpers/request-pools.js';

/** Keys by the group of commands that uses them. The keys of strings have unusual names. */
const KEYS_BY_GROUP: Readonly<Record<string, readonly string[]>> = {
  string: KEYS,
  list: ['l1', 'l2', 'l3'],
  set: ['m1', 'm2', 'm3'],
  'sorted-set': ['z1', 'z2', 'z3'],
  hash: ['h1', 'h2', 'h3'],
  stream: ['s1', 's2', 's3'],
  pathhash: ['p1', 'p2'],
};
const SAME_GROUP: Readonly<Record<string, string>> = {
  bitmap: 'string',
  hyperloglog: 'string',
  geo: 'sorted-set',
};

const READERS = [
  ['list', LIST_FORMAT.readers],
  ['set', SET_FORMAT.readers],
  ['sorted-set', SORTED_SET_FORMAT.readers],
  ['hash', HASH_FORMAT.readers],
  ['stream', STREAM_FORMAT.readers],
  ['pathhash', PATH_HASH_FORMAT.readers],
] as const;

const anyKey = oneOf(...Object.values(KEYS_BY_GROUP).flat());

/** Generates keys for the commands of a group, and sometimes keys of another type. */
export function keysFor(group: string): Pool {
  const own = KEYS_BY_GROUP[SAME_GROUP[group] ?? group];
  return own === undefined ? anyKey : mixed(oneOf(...own), oneOf(...own), oneOf(...own), anyKey);
}

/** The keys for a value with this type byte in RDB format. */
export function keysForType(type: number): readonly string[] {
  const [group] = READERS.find(([, readers]) => readers.some(([byte]) => byte === type)) ?? [
    'string',
  ];
  return KEYS_BY_GROUP[group] ?? KEYS;
}
