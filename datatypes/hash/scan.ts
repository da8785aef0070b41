/** HSCAN. */
import { integer, key, keyArg, pattern, word } from '../../protocol/spec.js';
import { command } from '../command/command.js';
import { matchesPattern, readScanCursor, readScanOptions } from '../keys/scan.js';
import { NONE } from '../store/arena.js';
import { FieldParts } from '../store/encodings/field-table.js';
import { readHash } from './value.js';

export const hscan = command(
  {
    name: 'hscan',
    group: 'hash',
    since: '2.8.0',
    arity: -3,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      integer('cursor'),
      pattern('pattern', { token: 'MATCH', optional: true }),
      integer('count', { token: 'COUNT', optional: true }),
      word('NOVALUES', { actualSince: '8.0.0', redisSince: '7.4.0', optional: true }),
    ],
    complexity: 'O(COUNT) for one call; O(N) to scan all N elements.',
    changes: [{ since: '8.0.0', redisSince: '7.4.0', needsKeyOfType: 'hash' }],
    summary: 'Returns the next batch of hash fields for a cursor.',
  },
  (call) => {
    const { reply } = call;
    const cursor = readScanCursor(call, 2);
    const hash = readHash(call, 1);
    if (hash.ref === NONE) return reply.emptyScan();
    const options = readScanOptions(call, 3, 'hash');
    // The next cursor is replied before the fields, but known only after them.
    const header = reply.defer();
    let count = 0;
    const parts = options.namesOnly ? FieldParts.names : FieldParts.both;
    const next = hash.replySome(reply, parts, cursor, options.count, (bytes, start, end) => {
      const matches = matchesPattern(call, options, bytes, start, end);
      if (matches) count += options.namesOnly ? 1 : 2;
      return matches;
    });
    reply.resolveScan(header, next, count);
  },
  { takesFastPath: true },
);
