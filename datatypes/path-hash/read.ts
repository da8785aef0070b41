/** The commands that read the fields of given paths: PHGET, PHMGET, PHGETALL, PHPATHEXISTS and PHSCAN. */
import { block, integer, key, keyArg, pattern, text } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { matchesPattern, readScanCursor } from '../keys/scan.js';
import type { StoredPath } from './path.js';
import {
  DEFAULT_SCAN_COUNT,
  fieldsArgument,
  OF_PATH_HASH,
  readOptions,
  readPathHash,
  readPathsWithFields,
  replyAllFields,
  replyValues,
} from './shared.js';

const READING = {
  ...OF_PATH_HASH,
  flags: ['readonly', 'fast'],
  keys: [key(1, ['RO', 'access'])],
  complexity: 'O(log N + M) for N paths and M fields.',
} as const;

/** The path in argument 2; null if it or the key does not exist. */
function readPath(call: Call): StoredPath | null {
  return readPathHash(call)?.find(call.bytes(2)) ?? null;
}

export const phget = command(
  {
    ...READING,
    name: 'phget',
    arity: -4,
    args: [keyArg(), text('path'), text('field', { multiple: true })],
    summary: 'Reads fields at one path of a path hash.',
  },
  (call) => {
    const path = readPath(call);
    call.reply.array(call.argc - 3);
    replyValues(call, path, { from: 3, to: call.argc });
  },
  FAST_PATH,
);

export const phmget = command(
  {
    ...READING,
    name: 'phmget',
    arity: -6,
    args: [keyArg(), block('data', [text('path'), fieldsArgument()], { multiple: true })],
    complexity: 'O(M log N) for M fields and N paths.',
    summary: 'Reads fields at several paths of a path hash, and returns the values in one array.',
  },
  (call) => {
    const all = readPathsWithFields(call, 1);
    const value = readPathHash(call);
    call.reply.array(all.reduce((sum, { from, to }) => sum + to - from, 0));
    for (const one of all) replyValues(call, value?.find(call.bytes(one.pathAt)) ?? null, one);
  },
  FAST_PATH,
);

export const phgetall = command(
  {
    ...READING,
    name: 'phgetall',
    arity: 3,
    flags: ['readonly'],
    tips: ['nondeterministic_output_order'],
    args: [keyArg(), text('path')],
    summary: 'Returns all fields and values at one path of a path hash.',
  },
  (call) => replyAllFields(call, readPath(call)),
  FAST_PATH,
);

export const phpathexists = command(
  {
    ...READING,
    name: 'phpathexists',
    arity: 3,
    args: [keyArg(), text('path')],
    complexity: 'O(log N) for N paths.',
    summary: 'Checks whether a path hash has a path.',
  },
  (call) => call.reply.integer(readPath(call) === null ? 0 : 1),
  FAST_PATH,
);

export const phscan = command(
  {
    ...READING,
    name: 'phscan',
    arity: -4,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    args: [
      keyArg(),
      text('path'),
      integer('cursor'),
      pattern('pattern', { token: 'MATCH', optional: true }),
      integer('count', { token: 'COUNT', optional: true }),
    ],
    complexity: 'O(log N + COUNT) for N paths.',
    summary: 'Returns the next batch of the fields at one path of a path hash, for a cursor.',
  },
  (call) => {
    const { reply } = call;
    const cursor = readScanCursor(call, 3);
    const { match: matchAt = 0, count = DEFAULT_SCAN_COUNT } = readOptions(call, 4, [
      'match',
      'count',
    ]);
    const path = readPath(call);
    if (path === null) return reply.emptyScan();
    const header = reply.defer();
    let written = 0;
    const next = path.scan(cursor, count, (field, value) => {
      if (!matchesPattern(call, { matchAt }, field, 0, field.length)) return;
      reply.bulk(field);
      reply.bulk(value);
      written += 2;
    });
    reply.resolveScan(header, next, written);
  },
);
