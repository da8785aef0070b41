/**
 * SORT and SORT_RO: sort the elements of a list, set or sorted set, by themselves or by the values of other keys (BY).
 *
 * The elements are copied first, then their weights are computed: numbers or, with ALPHA, strings. Elements with equal
 * numbers are sorted by their bytes, elements with equal strings keep their order.
 */

import { fewNumbers, ownText } from '../../protocol/bytes/byte-views.js';
import { commonPrefixLength, compareBytes } from '../../protocol/bytes/compare.js';
import { isHexadecimal, parseDouble } from '../../protocol/bytes/doubles.js';
import { SYNTAX_ERROR, WRONG_TYPE } from '../../protocol/refusals/common.js';
import {
  SORT_BY_DENIED,
  SORT_BY_IN_CLUSTER,
  SORT_GET_DENIED,
  SORT_GET_IN_CLUSTER,
  SORT_NOT_NUMERIC,
} from '../../protocol/refusals/keys.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { keySlot } from '../../protocol/slots.js';
import {
  type ArgumentSpec,
  block,
  integer,
  type KeySpec,
  key,
  keyArg,
  oneOf,
  pattern,
  word,
} from '../../protocol/spec.js';
import type { Change } from '../../protocol/versions.js';
import type { RequestArguments } from '../command/arguments.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, type FoundKey } from '../command/command.js';
import { memoized } from '../command/memoized.js';
import { HeapBytes } from '../heap.js';
import { patternSlot } from '../keyspace/slots.js';
import { NONE } from '../store/arena.js';
import { ByteStrings } from '../store/byte-strings.js';
import { Encoding, Type } from '../store/entry.js';
import { sortedRange } from '../store/partial-sort.js';
import { indexesBelow, sortedIndexes } from '../store/radix-sort.js';
import { PatternLookup, readPattern, type SortPattern } from './pattern.js';
import { type ElementVisitor, makeList, SORT_SOURCES, type SortElements } from './sources.js';

/** Bytes of a string that a number can hold exactly. */
const PREFIX_BYTES = 6;

/** The pattern for the element itself. */
const ELEMENT = readPattern(ownText('#'));

const PATTERNS_IN_CLUSTER: readonly Change[] = [
  {
    since: '8.0.0',
    redisSince: '7.4.0',
    form: {
      title: 'with BY in a cluster',
      matches: [/\*/, 'by-pattern'],
      onlyIn: 'cluster',
      error: SORT_BY_IN_CLUSTER,
    },
  },
  {
    since: '8.0.0',
    redisSince: '7.4.0',
    form: {
      title: 'with GET in a cluster',
      has: ['get-pattern'],
      onlyIn: 'cluster',
      error: SORT_GET_IN_CLUSTER,
    },
  },
];

const ARGUMENTS: readonly ArgumentSpec[] = [
  keyArg(),
  pattern('by-pattern', { token: 'BY', displayText: 'pattern', keySpec: 1, optional: true }),
  block('limit', [integer('offset'), integer('count')], { token: 'LIMIT', optional: true }),
  pattern('get-pattern', {
    token: 'GET',
    displayText: 'pattern',
    keySpec: 1,
    optional: true,
    multiple: true,
    multipleToken: true,
  }),
  oneOf('order', [word('ASC'), word('DESC')], { optional: true }),
  word('ALPHA', { optional: true, name: 'sorting' }),
];

const PATTERN_KEYS: KeySpec = {
  flags: ['RO', 'access'],
  begin: 'unknown',
  find: 'unknown',
};

const STORE_KEY: KeySpec = {
  flags: ['OW', 'update'],
  begin: 'unknown',
  find: 'unknown',
};

const COMPLEXITY = 'At most O(N log N) for N elements; O(N) if BY asks for no order.';

const sort = command(
  {
    name: 'sort',
    group: 'generic',
    since: '1.0.0',
    arity: -2,
    flags: ['denyoom', 'movablekeys', 'write'],
    acl: ['dangerous', 'list', 'set', 'sortedset'],
    keys: [key(1, ['RO', 'access']), PATTERN_KEYS, STORE_KEY],
    args: [...ARGUMENTS, keyArg('destination', { token: 'STORE', optional: true, keySpec: 2 })],
    complexity: COMPLEXITY,
    changes: PATTERNS_IN_CLUSTER,
    summary:
      'Sorts the elements of a list, set or sorted set, and returns them or stores them as a list.',
  },
  (call) => sortKey(call, true),
  { findKeys: findSortKeys },
);

const sortRo = command(
  {
    name: 'sort_ro',
    group: 'generic',
    since: '7.0.0',
    arity: -2,
    flags: ['movablekeys', 'readonly'],
    acl: ['dangerous', 'list', 'set', 'sortedset'],
    keys: [key(1, ['RO', 'access']), PATTERN_KEYS],
    args: ARGUMENTS,
    complexity: COMPLEXITY,
    changes: PATTERNS_IN_CLUSTER,
    summary: 'Like SORT, but read-only: it has no STORE option.',
  },
  memoized((call) => sortKey(call, false), { isComputed: true, keys: keysWithoutPatterns }),
  { findKeys: () => [1] },
);

export const SORT_COMMANDS: readonly Command[] = [sort, sortRo];

/** The key, and the key after the last STORE. Keys that BY and GET name are unknown before the command runs. */
function findSortKeys(call: RequestArguments): readonly (number | FoundKey)[] {
  let storeAt = 0;
  for (let i = 2; i < call.argc; i++) {
    if (call.is(i, 'limit')) i += 2;
    else if (call.is(i, 'get') || call.is(i, 'by')) i++;
    else if (call.is(i, 'store') && i + 1 < call.argc) storeAt = ++i;
  }
  return storeAt === 0 ? [1] : [1, { index: storeAt, flags: ['OW', 'update'] }];
}

/** The key, unless BY or GET may name others, or be forbidden to the next user. */
function keysWithoutPatterns(call: Call): readonly number[] {
  for (let i = 2; i < call.argc; i++) if (call.is(i, 'by') || call.is(i, 'get')) return [];
  return [1];
}

interface SortOptions {
  descending: boolean;
  alpha: boolean;
  /** The pattern of BY; null to sort by the elements themselves. */
  by: SortPattern | null;
  readonly gets: SortPattern[];
  offset: number;
  /** Negative for all. */
  count: number;
  /** Argument index of the key to store to; 0 for none. */
  storeAt: number;
}

/** Reads the options from argument 2 on. @throws {Refusal} SYNTAX_ERROR, NOT_AN_INTEGER. */
function readSortOptions(call: Call, stores: boolean): SortOptions {
  const options: SortOptions = {
    descending: false,
    alpha: false,
    by: null,
    gets: [],
    offset: 0,
    count: -1,
    storeAt: 0,
  };
  for (let i = 2; i < call.argc; i++) {
    const left = call.argc - i - 1;
    if (call.is(i, 'asc')) options.descending = false;
    else if (call.is(i, 'desc')) options.descending = true;
    else if (call.is(i, 'alpha')) options.alpha = true;
    else if (call.is(i, 'limit') && left >= 2) {
      options.offset = call.int(++i);
      options.count = call.int(++i);
    } else if (stores && call.is(i, 'store') && left >= 1) options.storeAt = ++i;
    else if (call.is(i, 'by') && left >= 1) {
      options.by = readPattern(call.bytes(++i));
      if (!options.by.hasStar) continue;
      checkPattern(call, i, SORT_BY_IN_CLUSTER);
      if (!call.mayReadAllKeys) throw SORT_BY_DENIED;
    } else if (call.is(i, 'get') && left >= 1) {
      const pattern = readPattern(call.bytes(++i));
      if (!pattern.isElement) checkPattern(call, i, SORT_GET_IN_CLUSTER);
      if (!call.mayReadAllKeys) throw SORT_GET_DENIED;
      call.heap.reserve(2 * HeapBytes.object);
      options.gets.push(pattern);
    } else throw SYNTAX_ERROR;
  }
  return options;
}

/** @param slotError - For a pattern in argument `i` that may name keys of other slots than that of the sorted key. */
function checkPattern(call: Call, i: number, slotError: Refusal): void {
  const pattern = call.bytes(i);
  call.checkDerivedKeys(
    pattern,
    patternSlot(pattern) === keySlot(call.bytes(1)) ? null : slotError,
  );
}

function sortKey(call: Call, stores: boolean): void {
  const options = readSortOptions(call, stores);
  try {
    sortBy(call, options);
  } finally {
    call.keyspace.singleton(SortScratch).clear();
  }
}

function sortBy(call: Call, options: SortOptions): void {
  const ref = call.read(1);
  const type = ref === NONE ? Type.list : call.keyspace.entries.type(ref);
  const source = ref === NONE ? undefined : SORT_SOURCES.get(type);
  if (ref !== NONE && source === undefined) throw WRONG_TYPE;
  const from = source?.open(call.keyspace, ref) ?? NO_ELEMENTS;
  const { elements } = call.keyspace.singleton(SortScratch);
  const collect: ElementVisitor = (bytes, start, end) => elements.add(bytes, start, end);
  const span = spanOf(options, from.size);
  const skipsSorting = options.by !== null && !options.by.hasStar;
  let chosen: Uint32Array;
  if (skipsSorting && (type !== Type.set || (options.storeAt === 0 && !call.isFromScript))) {
    from.show(span.from, span.count, source?.ordered === true && options.descending, collect);
    chosen = indexesBelow(elements.count);
  } else {
    // A set has no order. To store the same list on every replica, and for scripts, its elements are sorted after all.
    const sorting = skipsSorting ? { ...options, by: null, alpha: true } : options;
    from.show(0, from.size, false, collect);
    const hasOrder =
      type === Type.list ||
      (type === Type.set && call.keyspace.entries.encoding(ref) !== Encoding.hashtable);
    const to = span.from + span.count;
    chosen = sorting.alpha
      ? rangeByStrings(call, elements, sorting, { from: span.from, to, hasOrder })
      : firstByNumbers(call, elements, sorting, to).subarray(span.from);
  }
  if (options.storeAt > 0) storeSorted(call, elements, chosen, options);
  else replySorted(call, elements, chosen, options);
}

/** Scratch memory for strings. A keyspace owns one. */
class SortScratch {
  readonly elements = new ByteStrings();
  /** The strings to sort by. */
  readonly weights = new ByteStrings();
  /** The values that GET finds. */
  readonly found = new ByteStrings();

  clear(): void {
    this.elements.clear();
    this.weights.clear();
    this.found.clear();
  }
}

const NO_ELEMENTS: SortElements = { size: 0, show: () => {} };

/** Applies LIMIT to `size` elements. */
function spanOf({ offset, count }: SortOptions, size: number): { from: number; count: number } {
  const from = Math.min(Math.max(0, offset), size);
  return { from, count: count < 0 ? size - from : Math.min(count, size - from) };
}

/** Sorts the elements. Returns the indexes of the first `count`. @throws {Refusal} SORT_NOT_NUMERIC. */
function firstByNumbers(
  call: Call,
  elements: ByteStrings,
  { by, descending, storeAt }: SortOptions,
  count: number,
): Uint32Array {
  const lookup = new PatternLookup(call);
  const numbers = fewNumbers(Float64Array, elements.count);
  const { bytes } = elements;
  const sign = descending ? -1 : 1;
  const endsAtZero = !call.speaksRedis || call.mustObey || call.predates({ redisSince: '8.8.0' });
  const read = endsAtZero ? numberOf : parseDouble;
  const readToStore: typeof read = (text, start, end) => {
    // Valkey 9.1.0 to 9.1.2 reject hexadecimal numbers, also as replicas.
    if (isHexadecimal(text, start, end)) call.effects.propagatesResults = true;
    return read(text, start, end);
  };
  const parse = storeAt > 0 ? readToStore : read;
  let isNumeric = true;
  for (let i = 0; i < numbers.length; i++) {
    const start = elements.start(i);
    const end = elements.end(i);
    let number = 0;
    if (by === null) number = parse(bytes, start, end);
    else if (lookup.find(by, bytes, start, end)) {
      number = parse(lookup.bytes, lookup.start, lookup.end);
    }
    isNumeric &&= !Number.isNaN(number);
    numbers[i] = sign * number;
  }
  if (!isNumeric) throw SORT_NOT_NUMERIC;
  return sortedIndexes(numbers, (one, other) => sign * compareStrings(elements, one, other), count);
}

/** Parses `bytes[start, end)`, up to a zero byte, as a number. Returns NaN when it is none. */
function numberOf(bytes: Uint8Array, start: number, end: number): number {
  return parseDouble(bytes, start, zeroIn(bytes, start, end));
}

function compareStrings(strings: ByteStrings, one: number, other: number): number {
  const { bytes } = strings;
  const start = strings.start(other);
  return compareBytes(
    bytes,
    strings.start(one),
    strings.end(one),
    bytes,
    start,
    strings.end(other),
  );
}

/** The index of the first zero byte in `bytes[start, end)`; `end` when there is none. */
function zeroIn(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end && bytes[at] !== 0) at++;
  return at;
}

/**
 * Sorts by strings. Missing ones come first. As in Valkey, a string ends at its first zero byte unless the
 * result is stored.
 *
 * @param hasOrder - Whether every server finds the elements in the same order. Valkey takes those of a sorted set from a hash table.
 */
function rangeByStrings(
  call: Call,
  elements: ByteStrings,
  { by, descending, storeAt }: SortOptions,
  {
    from,
    to,
    hasOrder,
  }: { readonly from: number; readonly to: number; readonly hasOrder: boolean },
): Uint32Array {
  const missing = new Uint8Array(elements.count);
  const strings = call.keyspace.singleton(SortScratch).weights;
  const lookup = new PatternLookup(call);
  const { bytes } = elements;
  for (let i = 0; i < elements.count; i++) {
    const exists = lookup.find(by ?? ELEMENT, bytes, elements.start(i), elements.end(i));
    if (!exists) missing[i] = 1;
    const { start } = lookup;
    const end = storeAt > 0 ? lookup.end : zeroIn(lookup.bytes, start, lookup.end);
    strings.add(lookup.bytes, start, exists ? end : start);
  }
  // The order of elements with equal weights differs between servers.
  if (by !== null && storeAt > 0) call.effects.propagatesResults = true;
  const sign = descending ? -1 : 1;
  const prefixes = prefixesOf(strings, missing);
  for (let i = 0; i < prefixes.length; i++) prefixes[i] = sign * (prefixes[i] as number);
  const compare = (one: number, other: number): number =>
    sign * compareStrings(strings, one, other);
  if (by === null || storeAt === 0 || !call.mustObey)
    return sortedIndexes(prefixes, compare, to).subarray(from);
  // A tie with the first element that is left out counts too.
  const sorted = sortedIndexes(prefixes, compare, Math.min(to + 1, elements.count));
  const tiesWithPrevious = (one: number, i: number): boolean => {
    const other = sorted[i] as number;
    const isTie = missing[one] === missing[other] && compare(one, other) === 0;
    return isTie && compareStrings(elements, one, other) !== 0;
  };
  const hasTie = sorted.subarray(1).some(tiesWithPrevious);
  // Without LIMIT, Valkey uses the C library's sort. Only some of those are stable, as ours is.
  const isLimited = to - from < elements.count;
  if (hasTie && !(isLimited && hasOrder)) call.resultVaries();
  if (!isLimited) return sorted;
  const byWeight = (one: number, other: number): number =>
    (prefixes[one] as number) - (prefixes[other] as number) || compare(one, other);
  return sortedRange(elements.count, byWeight, from, to);
}

/**
 * Converts strings to numbers that have the same order, and are equal where more bytes must be compared: the first
 * bytes of each string after the prefix that all of them share. Missing strings become -1.
 */
function prefixesOf(strings: ByteStrings, missing: Uint8Array): Float64Array {
  const prefixes = fewNumbers(Float64Array, strings.count);
  const { bytes } = strings;
  const shared = sharedBytes(strings, missing);
  for (let i = 0; i < prefixes.length; i++) {
    const start = strings.start(i) + shared;
    const end = strings.end(i);
    let prefix = 0;
    for (let at = start; at < start + PREFIX_BYTES; at++) {
      prefix = prefix * 256 + (at < end ? (bytes[at] as number) : 0);
    }
    prefixes[i] = missing[i] === 1 ? -1 : prefix;
  }
  return prefixes;
}

/** The length of the prefix that all strings share, except missing ones. */
function sharedBytes(strings: ByteStrings, missing: Uint8Array): number {
  const { bytes } = strings;
  const first = missing.indexOf(0);
  if (first < 0) return 0;
  const start = strings.start(first);
  let shared = strings.end(first) - start;
  for (let i = first + 1; i < strings.count && shared > 0; i++) {
    if (missing[i] === 1) continue;
    const own = strings.start(i);
    const most = Math.min(shared, strings.end(i) - own);
    shared = commonPrefixLength(bytes, own, bytes, start, most);
  }
  return shared;
}

function replySorted(
  call: Call,
  elements: ByteStrings,
  chosen: Uint32Array,
  { gets }: SortOptions,
): void {
  const { reply } = call;
  const lookup = new PatternLookup(call);
  const { bytes } = elements;
  reply.array(chosen.length * Math.max(1, gets.length));
  for (const i of chosen) {
    const [start, end] = [elements.start(i), elements.end(i)];
    if (gets.length === 0) reply.bulk(bytes, start, end);
    for (const get of gets) {
      if (lookup.find(get, bytes, start, end)) reply.bulk(lookup.bytes, lookup.start, lookup.end);
      else reply.nil();
    }
  }
}

/** Stores a list of the elements, or of the values that GET finds for them. A missing value becomes an empty string. */
function storeSorted(
  call: Call,
  elements: ByteStrings,
  chosen: Uint32Array,
  { gets, storeAt }: SortOptions,
): void {
  const count = chosen.length * Math.max(1, gets.length);
  if (count === 0) {
    if (call.db.delete(call.buffer, call.start(storeAt), call.end(storeAt))) {
      call.changed(storeAt, EventClass.generic, 'del');
    }
    return call.reply.integer(0);
  }
  const strings = gets.length === 0 ? elements : valuesOf(call, elements, chosen, gets);
  const indexes = gets.length === 0 ? chosen : indexesBelow(count);
  makeList(call, storeAt, call.write(storeAt), strings, indexes);
  call.changed(storeAt, EventClass.list, 'sortstore', count);
  call.reply.integer(count);
}

/** The values that the patterns of GET name for the chosen elements. */
function valuesOf(
  call: Call,
  elements: ByteStrings,
  chosen: Uint32Array,
  gets: readonly SortPattern[],
): ByteStrings {
  const lookup = new PatternLookup(call);
  const values = call.keyspace.singleton(SortScratch).found;
  for (const i of chosen) {
    for (const get of gets) {
      const exists = lookup.find(get, elements.bytes, elements.start(i), elements.end(i));
      values.add(lookup.bytes, lookup.start, exists ? lookup.end : lookup.start);
    }
  }
  return values;
}
