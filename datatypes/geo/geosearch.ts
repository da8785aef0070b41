/** GEOSEARCH and GEOSEARCHSTORE. */
import { block, double, integer, key, keyArg, oneOf, text, word } from '../../protocol/spec.js';
import { type Command, command } from '../command/command.js';
import { COMPUTED, memoized } from '../command/memoized.js';
import { readSortedSet } from '../sorted-set/value.js';
import { UNIT_ARGUMENT, UPPERCASE_UNITS } from './distance.js';
import { readSearch } from './options.js';
import { runSearch } from './search.js';

/** The arguments that both commands share: centre, shape, order and count. */
const SEARCH_ARGUMENTS = [
  oneOf(
    'from',
    [
      text('member', { token: 'FROMMEMBER' }),
      block('fromlonlat', [double('longitude'), double('latitude')], { token: 'FROMLONLAT' }),
    ],
    { optional: true },
  ),
  oneOf('by', [
    block('circle', [double('radius', { token: 'BYRADIUS' }), UNIT_ARGUMENT]),
    block('box', [double('width', { token: 'BYBOX' }), double('height'), UNIT_ARGUMENT]),
    block(
      'polygon',
      [
        integer('num-vertices', { token: 'BYPOLYGON' }),
        block('vertices', [double('longitude'), double('latitude')], { multiple: true }),
      ],
      { since: '9.0.0' },
    ),
  ]),
  oneOf('order', [word('ASC'), word('DESC')], { optional: true }),
  block('count-block', [integer('count', { token: 'COUNT' }), word('ANY', { optional: true })], {
    optional: true,
  }),
];

const COMPLEXITY =
  'O(log N + M) for a set of N members, M of them in the geohash cells that cover the shape.';

const geosearch = command(
  {
    name: 'geosearch',
    group: 'geo',
    since: '6.2.0',
    arity: -7,
    flags: ['readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [
      keyArg(),
      ...SEARCH_ARGUMENTS,
      word('WITHCOORD', { optional: true }),
      word('WITHDIST', { optional: true }),
      word('WITHHASH', { optional: true }),
    ],
    complexity: COMPLEXITY,
    changes: [UPPERCASE_UNITS],
    summary: 'Returns the members inside a circle, a box or a polygon.',
  },
  memoized((call) => {
    const set = readSortedSet(call, 1);
    runSearch(call, set, readSearch(call, set, 0), 'geosearch');
  }, COMPUTED),
  { takesFastPath: true },
);

const geosearchstore = command(
  {
    name: 'geosearchstore',
    group: 'geo',
    since: '6.2.0',
    arity: -8,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['OW', 'update']), key(2, ['RO', 'access'])],
    args: [
      keyArg('destination'),
      keyArg('source', { keySpec: 1 }),
      ...SEARCH_ARGUMENTS,
      word('STOREDIST', { optional: true }),
    ],
    complexity: COMPLEXITY,
    changes: [UPPERCASE_UNITS],
    summary: 'Stores the members inside a circle, a box or a polygon as a sorted set.',
  },
  (call) => {
    const set = readSortedSet(call, 2);
    runSearch(call, set, readSearch(call, set, 1), 'geosearchstore');
  },
);

export const GEO_SEARCH_COMMANDS: readonly Command[] = [geosearch, geosearchstore];
