/** Pools and templates for random requests of the commands that Valkey 9.2 has added. */
import type { Pool } from './request-generator.js';
import { between, COMMON_POOLS, mixed, oneOf } from './request-pools.js';
import { STREAM_POOLS } from './stream-requests.js';

const path = oneOf('', 'a', 'ab', 'abc', 'abd', 'b', '\u00ff\u0000', 'a'.repeat(70));
const number = mixed(between(-20, 20), COMMON_POOLS.integer, COMMON_POOLS.double);

export const CURRENT_POOLS: Readonly<Record<string, Pool>> = {
  path,
  query: path,
  prefix: path,
  lowerbound: number,
  upperbound: number,
  number,
  'xdelex.key': STREAM_POOLS.stream,
  'xackdel.key': STREAM_POOLS.stream,
  'xdelex.id': STREAM_POOLS.ID,
  'xackdel.id': STREAM_POOLS.ID,
  numids: between(0, 3),
  references: oneOf('keepref', 'delref', 'acked'),
  // A hash may keep its order while its fields expire.
  'field-time': oneOf('4102444800000', '1'),
};

export const CURRENT_TEMPLATES: readonly (readonly [number, string])[] = [
  [20, 'phset {key} {path} fields 2 {field} {string} {field} {string}'],
  [5, 'phmset {key} {path} fields 1 {field} {string} {path} fields 1 {field} {string}'],
  [4, 'phmget {key} {path} fields 2 {field} {field} {path} fields 1 {field}'],
  [4, 'phprefixes {key} {path} withvalues'],
  [4, 'phpathscan {key} 0 prefix {path} count 1000'],
  [3, 'phscan {key} {path} 0 count 1000'],
  [8, 'xdelex {stream} {references} ids 2 {entry} {entry}'],
  [8, 'xackdel {stream} {group} {references} ids 2 {entry} {entry}'],
  [4, 'xackdel {stream} {group} {references} ids 3 120-2 120-1 120-0'],
  [4, 'increx {key} byint {number} lbound {number} ubound {number} saturate'],
  [4, 'increx {key} byfloat {number} ubound {number}'],
  [2, 'config info {parameter} {parameter}'],
  [4, 'hpexpireat {key} {field-time} fields 1 {field}'],
];
