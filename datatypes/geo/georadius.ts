/** GEORADIUS, GEORADIUSBYMEMBER and their read-only variants, which GEOSEARCH replaces. */
import {
  block,
  double,
  integer,
  type KeySpec,
  key,
  keyArg,
  oneOf,
  text,
  word,
} from '../../protocol/spec.js';
import type { Versioned } from '../../protocol/versions.js';
import type { RequestArguments } from '../command/arguments.js';
import type { Call } from '../command/call.js';
import { type Command, command, type FoundKey } from '../command/command.js';
import { COMPUTED, memoized } from '../command/memoized.js';
import { readSortedSet } from '../sorted-set/value.js';
import { UNIT_ARGUMENT, UPPERCASE_UNITS } from './distance.js';
import { type RadiusForm, readRadiusSearch } from './options.js';
import { runSearch } from './search.js';

function search(call: Call, form: RadiusForm): void {
  const set = readSortedSet(call, 1);
  runSearch(call, set, readRadiusSearch(call, set, form), 'georadiusstore');
}

/** The key, and the key after the last STORE or STOREDIST. */
function findRadiusKeys(call: RequestArguments): readonly (number | FoundKey)[] {
  let storeAt = 0;
  for (let i = 5; i + 1 < call.argc; i++) {
    if (call.is(i, 'store') || call.is(i, 'storedist')) storeAt = ++i;
  }
  return storeAt === 0 ? [1] : [1, { index: storeAt, flags: ['OW', 'update'] }];
}

/** The key that follows `keyword`, which is searched from argument `from` on. */
const storeKey = (keyword: string, from: number): KeySpec => ({
  flags: ['OW', 'update', 'variable_flags'],
  begin: { keyword, from },
  find: { last: 0, step: 1, limit: 0 },
});

/** The options for the contents, number and order of the results. */
const resultArguments = (anySince: Versioned) => [
  word('WITHCOORD', { optional: true }),
  word('WITHDIST', { optional: true }),
  word('WITHHASH', { optional: true }),
  block(
    'count-block',
    [integer('count', { token: 'COUNT' }), word('ANY', { ...anySince, optional: true })],
    { optional: true },
  ),
  oneOf('order', [word('ASC'), word('DESC')], { optional: true }),
];

const RESULT_ARGUMENTS = resultArguments({ since: '6.2.0' });
const RESULT_ARGUMENTS_BY_MEMBER = resultArguments({ actualSince: '6.2.0' });

const STORE_ARGUMENT = oneOf(
  'store',
  [
    keyArg('storekey', { token: 'STORE', displayText: 'key', keySpec: 1 }),
    keyArg('storedistkey', { token: 'STOREDIST', displayText: 'key', keySpec: 2 }),
  ],
  { optional: true },
);

const COMPLEXITY =
  'O(log N + M) for a set of N members, M of them in the geohash cells that cover the circle.';

const georadius = command(
  {
    name: 'georadius',
    group: 'geo',
    since: '3.2.0',
    arity: -6,
    flags: ['denyoom', 'movablekeys', 'write'],
    keys: [key(1, ['RO', 'access']), storeKey('STORE', 6), storeKey('STOREDIST', 6)],
    args: [
      keyArg(),
      double('longitude'),
      double('latitude'),
      double('radius'),
      UNIT_ARGUMENT,
      ...RESULT_ARGUMENTS,
      STORE_ARGUMENT,
    ],
    complexity: COMPLEXITY,
    changes: [UPPERCASE_UNITS, { since: '6.2.0', needsKeyOfType: 'zset' }],
    summary: 'Returns or stores the members within a radius of a point.',
  },
  (call) => search(call, { radiusAt: 4, stores: true }),
  { findKeys: findRadiusKeys },
);

const georadiusRo = command(
  {
    name: 'georadius_ro',
    group: 'geo',
    since: '3.2.10',
    arity: -6,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      double('longitude'),
      double('latitude'),
      double('radius'),
      UNIT_ARGUMENT,
      ...RESULT_ARGUMENTS,
    ],
    complexity: COMPLEXITY,
    changes: [UPPERCASE_UNITS, { since: '6.2.0', needsKeyOfType: 'zset' }],
    summary: 'Returns the members within a radius of a point.',
  },
  memoized((call) => search(call, { radiusAt: 4, stores: false }), COMPUTED),
);

const georadiusbymember = command(
  {
    name: 'georadiusbymember',
    group: 'geo',
    since: '3.2.0',
    arity: -5,
    flags: ['denyoom', 'movablekeys', 'write'],
    keys: [key(1, ['RO', 'access']), storeKey('STORE', 5), storeKey('STOREDIST', 5)],
    args: [
      keyArg(),
      text('member'),
      double('radius'),
      UNIT_ARGUMENT,
      ...RESULT_ARGUMENTS_BY_MEMBER,
      STORE_ARGUMENT,
    ],
    complexity: COMPLEXITY,
    changes: [UPPERCASE_UNITS, { since: '7.0.0', needsKeyOfType: 'zset' }],
    summary: 'Returns or stores the members within a radius of another member.',
  },
  (call) => search(call, { radiusAt: 3, stores: true }),
  { findKeys: findRadiusKeys },
);

const georadiusbymemberRo = command(
  {
    name: 'georadiusbymember_ro',
    group: 'geo',
    since: '3.2.10',
    arity: -5,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      text('member'),
      double('radius'),
      UNIT_ARGUMENT,
      ...RESULT_ARGUMENTS_BY_MEMBER,
    ],
    complexity: COMPLEXITY,
    changes: [UPPERCASE_UNITS, { since: '7.0.0', needsKeyOfType: 'zset' }],
    summary: 'Returns the members within a radius of another member.',
  },
  memoized((call) => search(call, { radiusAt: 3, stores: false }), COMPUTED),
);

export const GEO_RADIUS_COMMANDS: readonly Command[] = [
  georadius,
  georadiusRo,
  georadiusbymember,
  georadiusbymemberRo,
];
