/** Random writes of every kind, on a few keys. */
import type { Random } from '../../runtime/random.js';
import { storedFacts } from './command-facts.js';
import { type GeneratorParts, type Pool, RequestGenerator } from './request-generator.js';
import {
  between,
  COMMON_POOLS,
  mixed,
  oddities,
  oneOf,
  SORTED_SET_POOLS,
} from './request-pools.js';
import { STREAM_POOLS, STREAM_TEMPLATES, STREAM_WEIGHTS } from './stream-requests.js';

const FACTS = storedFacts();

/** The weights of commands: how often they are sent. 0: never, e.g. because they choose random members. */
const WEIGHTS: Readonly<Record<string, number>> = {
  spop: 0,
  set: 30,
  sadd: 20,
  zadd: 20,
  hset: 20,
  rpush: 15,
  flushall: 0.1,
  flushdb: 0.3,
  swapdb: 0.5,
  del: 2,
  unlink: 2,
  getdel: 2,
  restore: 0,
  'restore-asking': 0,
  migrate: 0,
  blpop: 0,
  brpop: 0,
  blmove: 0,
  brpoplpush: 0,
  blmpop: 0,
  bzpopmin: 0,
  bzpopmax: 0,
  bzmpop: 0,
  randomkey: 0,
  pfdebug: 0,
  ...STREAM_WEIGHTS,
};

const TEMPLATES: readonly (readonly [number, string])[] = [
  [10, 'select {few}'],
  [10, 'set {key} {string} px {span}'],
  [10, 'set {key} {string} ex {span} get'],
  [6, 'setex {key} {span} {string}'],
  [6, 'psetex {key} {span} {string}'],
  [10, 'getex {key} ex {span}'],
  [4, 'getex {key} persist'],
  [10, 'expire {key} {span}'],
  [6, 'pexpire {key} {span} nx'],
  [6, 'expire {key} {long-ago}'],
  [4, 'pexpireat {key} {long-ago}'],
  [6, 'hexpire {key} {span} fields 2 {field} {field}'],
  [6, 'hpexpire {key} {span} gt fields 1 {field}'],
  [6, 'hexpireat {key} {long-ago} fields 1 {field}'],
  [6, 'hsetex {key} ex {span} fields 1 {field} {string}'],
  [6, 'hsetex {key} px {span} fnx fields 1 {field} {string}'],
  [6, 'hgetex {key} ex {span} fields 2 {field} {field}'],
  [4, 'hgetex {key} persist fields 1 {field}'],
  [4, 'spop {key}'],
  [8, 'spop {key} 100000'],
  [10, 'incrbyfloat {key} {score}'],
  [10, 'hincrbyfloat {key} {field} {score}'],
  [6, 'set {key} {few}'],
  [6, 'copy {key} {key} replace'],
  [6, 'move {key} {few}'],
  [6, 'sort {key} alpha store {key}'],
  [6, 'pfadd {key} {string} {string}'],
  [6, 'pfmerge {key} {key}'],
  // Blocking commands, with a short timeout in case all keys are empty.
  [2, 'blpop {key} {key} 0.001'],
  [2, 'brpop {key} 0.001'],
  [2, 'blmove {key} {key} left right 0.001'],
  [2, 'brpoplpush {key} {key} 0.001'],
  [2, 'blmpop 0.001 2 {key} {key} left count {few}'],
  [2, 'bzpopmin {key} 0.001'],
  [2, 'bzpopmax {key} {key} 0.001'],
  [2, 'bzmpop 0.001 2 {key} {key} max count {few}'],
  [3, 'lmpop 2 {key} {key} left count {few}'],
  [3, 'zmpop 2 {key} {key} min count {few}'],
  ...STREAM_TEMPLATES,
];

const POOLS: Readonly<Record<string, Pool>> = {
  ...COMMON_POOLS,
  member: mixed(between(-3, 12), oneOf('a', 'b', 'c', 'd', 'e', ''), COMMON_POOLS.string as Pool),
  ...SORTED_SET_POOLS,
  ...STREAM_POOLS,
  'by-pattern': oneOf('*', 'nosort'),
  'get-pattern': oneOf('*', '#', ''),
  span: oneOf('100000', '99999999', '5000000'),
  'long-ago': oneOf('1', '1000', '100000', '0', '-1'),
  field: oneOf('a', 'b', '7', '', '\u00ff\u0000', 'field', 'x'.repeat(70)),
  numfields: between(1, 3),
  few: between(0, 5),
  where: oneOf('before', 'AFTER', 'before', 'in'),
  'list-element': oneOf('a', '1', '', 'hello'),
  'list-count': between(-3, 3),
  'lset.index': between(-6, 6),
  'lindex.index': between(-6, 6),
  limit: mixed(between(0, 3), COMMON_POOLS.integer as Pool),
  'swapdb.index1': between(0, 3),
  'swapdb.index2': between(0, 3),
  index: between(0, 2),
};

/** @param more - Further templates, and their pools. */
export function writeGenerator(
  random: Random,
  more: Pick<GeneratorParts, 'pools' | 'templates'> = { pools: {}, templates: [] },
): RequestGenerator {
  const writes = [...FACTS].filter(
    ([, { info }]) => Array.isArray(info[1]) && info[1].includes('write'),
  );
  return new RequestGenerator({
    random,
    facts: FACTS,
    pools: { ...POOLS, ...more.pools },
    weights: new Map(writes.map(([name]) => [name, WEIGHTS[name] ?? 6])),
    templates: [...TEMPLATES, ...more.templates],
    oddities,
    mutateOneIn: 12,
  });
}
