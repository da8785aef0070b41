/** The commands that search paths by prefix: PHPATHCOUNT, PHPATHSCAN and PHPREFIXES. */

import { CURSOR_OF_OTHER_PREFIX } from '../../protocol/refusals/collections.js';
import { SYNTAX_ERROR } from '../../protocol/refusals/common.js';
import { INVALID_CURSOR } from '../../protocol/refusals/keys.js';
import { integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command } from '../command/command.js';
import { HeapBytes } from '../heap.js';
import {
  DEFAULT_SCAN_COUNT,
  fieldsArgument,
  OF_PATH_HASH,
  readOptions,
  readPathHash,
  replyAllFields,
  replyValues,
} from './shared.js';
import { NO_PREFIX, startsWith } from './value.js';

const SEARCHING = {
  ...OF_PATH_HASH,
  flags: ['readonly'],
  keys: [key(1, ['RO', 'access'])],
} as const;
const PREFIX = text('prefix', { token: 'PREFIX', optional: true });
const COUNT = integer('count', { token: 'COUNT', optional: true });

export const phpathcount = command(
  {
    ...SEARCHING,
    name: 'phpathcount',
    arity: -2,
    args: [keyArg(), PREFIX],
    complexity: 'O(1); with PREFIX O(log N + M) to count M of N paths.',
    summary: 'Counts the paths of a path hash, or those with a given prefix.',
  },
  (call) => {
    const { prefix = NO_PREFIX } = readOptions(call, 2, ['prefix']);
    const value = readPathHash(call);
    if (value === null || prefix.length === 0) return call.reply.integer(value?.pathCount ?? 0);
    let count = 0;
    for (const _ of value.withPrefix(prefix)) count++;
    call.reply.integer(count);
  },
);

/** A cursor is `0`, or `1:` and the last path returned in hexadecimal. Returns that path, or null. */
function readPathCursor(call: Call, i: number): Buffer | null {
  const cursor = call.text(i);
  if (cursor === '0') return null;
  if (cursor.length % 2 !== 0 || !/^1:[0-9a-f]*$/i.test(cursor)) throw INVALID_CURSOR;
  return Buffer.from(cursor.slice(2), 'hex');
}

export const phpathscan = command(
  {
    ...SEARCHING,
    name: 'phpathscan',
    arity: -3,
    args: [keyArg(), text('cursor'), PREFIX, COUNT],
    complexity: 'O(log N + COUNT) for N paths.',
    summary: 'Returns the next batch of the paths of a path hash for a cursor, in sorted order.',
  },
  (call) => {
    const { reply } = call;
    const options = readOptions(call, 3, ['prefix', 'count']);
    const { prefix = NO_PREFIX, count = DEFAULT_SCAN_COUNT } = options;
    const last = readPathCursor(call, 2);
    if (last !== null && !startsWith(last, prefix)) throw CURSOR_OF_OTHER_PREFIX;
    // The first name after another is that name with a zero byte.
    const from = last === null ? prefix : Buffer.concat([last, new Uint8Array(1)]);
    const names: Uint8Array[] = [];
    let next = '0';
    for (const { name } of readPathHash(call)?.withPrefix(prefix, from) ?? []) {
      if (names.length === count) {
        next = `1:${Buffer.from(names[count - 1] as Uint8Array).toString('hex')}`;
        break;
      }
      call.heap.reserve(HeapBytes.object);
      names.push(name);
    }
    reply.array(2);
    reply.latin1(next);
    reply.array(names.length);
    for (const name of names) reply.bulk(name);
  },
);

export const phprefixes = command(
  {
    ...SEARCHING,
    name: 'phprefixes',
    arity: -3,
    args: [
      keyArg(),
      text('query'),
      word('LENGTHS', { optional: true }),
      oneOf('values', [word('WITHVALUES'), fieldsArgument()], { optional: true }),
      COUNT,
      integer('max-path-bytes', { token: 'MAXPATHLEN', optional: true }),
      word('EXCLUDESELF', { optional: true }),
    ],
    complexity: 'O(B log N) for N paths, which branch or end at B places along the query.',
    summary: 'Returns the paths of a path hash that are prefixes of a query, longest first.',
  },
  (call) => {
    const { reply } = call;
    const allowed = [
      'lengths',
      'withvalues',
      'fields',
      'count',
      'maxpathlen',
      'excludeself',
    ] as const;
    const options = readOptions(call, 3, allowed);
    const { fields, withvalues, count, maxpathlen = Infinity } = options;
    if (fields && withvalues) throw SYNTAX_ERROR;
    const value = readPathHash(call);
    const length = Math.min(maxpathlen, call.length(2) - (options.excludeself ? 1 : 0));
    if (value === null || length < 0) return reply.emptyArray();
    const header = reply.defer();
    let found = 0;
    for (const path of value.prefixesOf(call.bytes(2).subarray(0, length))) {
      if (fields || withvalues) reply.array(2);
      if (options.lengths) reply.integer(path.name.length);
      else reply.bulk(path.name);
      if (withvalues) replyAllFields(call, path);
      if (fields) {
        reply.array(fields.to - fields.from);
        replyValues(call, path, fields);
      }
      if (++found === count) break;
    }
    reply.resolveArray(header, found);
  },
);
