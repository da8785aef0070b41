/** Intersections, unions and differences of sets, and their STORE forms. */
import { NUMKEYS_BEYOND_ARGUMENTS } from '../../protocol/refusals/collections.js';
import { NUMKEYS_NOT_POSITIVE } from '../../protocol/refusals/common.js';
import { integer, key, keyArg } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command } from '../command/command.js';
import { COMPUTED_FROM_ALL, COMPUTED_FROM_COUNTED, memoized } from '../command/memoized.js';
import { readLimit, readPositive } from '../command/options.js';
import { HeapBytes } from '../heap.js';
import { NONE } from '../store/arena.js';
import type { Dict } from '../store/dict.js';
import { ElementBatch } from '../store/dict-segment.js';
import type { MemberVisitor } from '../store/encodings/member-table.js';
import { Encoding, Type } from '../store/entry.js';
import { replyMember, replyMembers } from './reply.js';
import { type SetValue, SetValues } from './value.js';

const sinter = command(
  {
    name: 'sinter',
    group: 'set',
    since: '1.0.0',
    arity: -2,
    flags: ['readonly'],
    tips: ['nondeterministic_output_order'],
    keys: [key(1, ['RO', 'access'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'At most O(K × N) for K sets, the smallest of N members.',
    summary: 'Computes the intersection of sets.',
  },
  memoized((call) => {
    const sets = readExistingSets(call, 1, call.argc);
    if (sets === null) return call.reply.set(0);
    replyVisited(call, (visit) => intersect(sets, visit));
  }, COMPUTED_FROM_ALL),
  { takesFastPath: true },
);

const sinterstore = command(
  {
    name: 'sinterstore',
    group: 'set',
    since: '1.0.0',
    arity: -3,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['OW', 'update']), key(2, ['RO', 'access'], -1)],
    args: [keyArg('destination'), keyArg('key', { multiple: true, keySpec: 1 })],
    complexity: 'At most O(K × N) for K sets, the smallest of N members.',
    summary: 'Computes the intersection of sets and stores it.',
  },
  (call) => {
    const sets = readExistingSets(call, 2, call.argc);
    if (sets === null) return store(call, null, 'sinterstore');
    const smallest = bySize(sets)[0] as SetValue;
    const integers = smallest.encoding === Encoding.intset;
    const result = resultOf(call).begin(
      integers ? Encoding.intset : Encoding.listpack,
      smallest.size,
    );
    intersect(sets, addTo(result, true));
    const { setMaxIntsetEntries } = call.keyspace.settings;
    if (!integers && result.size <= setMaxIntsetEntries && result.hasOnlyIntegers()) {
      result.convert(Encoding.intset);
    }
    store(call, result, 'sinterstore');
  },
);

const sintercard = command(
  {
    name: 'sintercard',
    group: 'set',
    since: '7.0.0',
    arity: -3,
    flags: ['movablekeys', 'readonly'],
    keys: [
      { flags: ['RO', 'access'], begin: { index: 1 }, find: { countAt: 0, first: 1, step: 1 } },
    ],
    args: [
      integer('numkeys'),
      keyArg('key', { multiple: true }),
      integer('limit', { token: 'LIMIT', optional: true }),
    ],
    complexity: 'At most O(K × N) for K sets, the smallest of N members.',
    summary: 'Counts the members in the intersection of sets, up to an optional limit.',
  },
  memoized((call) => {
    const count = readKeyCount(call);
    const limit = readLimit(call, 2 + count);
    const sets = readExistingSets(call, 2, 2 + count);
    call.reply.integer(sets === null ? 0 : countCommon(call, sets, limit));
  }, COMPUTED_FROM_COUNTED),
  { takesFastPath: true },
);

/** Reads argument 1, the number of keys that follow. */
function readKeyCount(call: Call): number {
  const count = readPositive(call, 1, NUMKEYS_NOT_POSITIVE);
  if (count > call.argc - 2) throw NUMKEYS_BEYOND_ARGUMENTS;
  return count;
}

function countCommon({ keyspace }: Call, sets: readonly SetValue[], limit: number): number {
  const [smallest, ...others] = bySize(sets) as [SetValue, ...SetValue[]];
  if (smallest.dict !== null && others.every(({ dict }) => dict !== null))
    return smallest.dict.countShared(
      others.map(({ dict }) => dict as Dict),
      keyspace.singleton(ElementBatch),
      limit,
    );
  // One of them is small, and the smallest is no larger.
  let count = 0;
  smallest.forEachCompared(
    others,
    true,
    () => count++,
    () => count >= limit,
  );
  return Math.min(count, limit);
}

const sunion = command(
  {
    name: 'sunion',
    group: 'set',
    since: '1.0.0',
    arity: -2,
    flags: ['readonly'],
    tips: ['nondeterministic_output_order'],
    keys: [key(1, ['RO', 'access'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N members in all sets together.',
    summary: 'Computes the union of sets.',
  },
  memoized((call) => replyResult(call, union(call, readSets(call, 1), false)), COMPUTED_FROM_ALL),
  { takesFastPath: true },
);

const sunionstore = command(
  {
    name: 'sunionstore',
    group: 'set',
    since: '1.0.0',
    arity: -3,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['OW', 'update']), key(2, ['RO', 'access'], -1)],
    args: [keyArg('destination'), keyArg('key', { multiple: true, keySpec: 1 })],
    complexity: 'O(N) for N members in all sets together.',
    summary: 'Computes the union of sets and stores it.',
  },
  (call) => store(call, union(call, readSets(call, 2), true), 'sunionstore'),
);

const sdiff = command(
  {
    name: 'sdiff',
    group: 'set',
    since: '1.0.0',
    arity: -2,
    flags: ['readonly'],
    tips: ['nondeterministic_output_order'],
    keys: [key(1, ['RO', 'access'], -1)],
    args: [keyArg('key', { multiple: true })],
    complexity: 'O(N) for N members in all sets together.',
    summary: 'Returns the members of the first set that are in none of the others.',
  },
  memoized((call) => {
    const sets = readSets(call, 1);
    const [first, ...rest] = sets;
    const others = rest.filter((set) => set !== null);
    if (!first || !prefersLookups(first, others))
      return replyResult(call, difference(call, sets, false));
    replyVisited(call, (visit) => first.forEachCompared(bySize(others).reverse(), false, visit));
  }, COMPUTED_FROM_ALL),
  { takesFastPath: true },
);

const sdiffstore = command(
  {
    name: 'sdiffstore',
    group: 'set',
    since: '1.0.0',
    arity: -3,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['OW', 'update']), key(2, ['RO', 'access'], -1)],
    args: [keyArg('destination'), keyArg('key', { multiple: true, keySpec: 1 })],
    complexity: 'O(N) for N members in all sets together.',
    summary: 'Stores the members of the first set that are in none of the others.',
  },
  (call) => store(call, difference(call, readSets(call, 2), true), 'sdiffstore'),
);

/** The sets of the keys in arguments `from` to `to`; null for a missing key. @throws {Refusal} WRONG_TYPE. */
function readSets(call: Call, from: number, to = call.argc): (SetValue | null)[] {
  const values = call.keyspace.singleton(SetValues);
  const sets: (SetValue | null)[] = [];
  // The list is copied, filtered and sorted.
  call.heap.reserve((to - from) * 2 * HeapBytes.slot);
  for (let i = from; i < to; i++) {
    const ref = call.readAs(i, Type.set);
    if (ref !== NONE) call.heap.reserve(HeapBytes.view);
    sets.push(ref === NONE ? null : values.at(call.keyspace, i).open(ref));
  }
  return sets;
}

/** As `readSets`, but returns null when any key is missing. */
function readExistingSets(call: Call, from: number, to: number): SetValue[] | null {
  const found = readSets(call, from, to);
  const sets = found.filter((set) => set !== null);
  return sets.length === found.length ? sets : null;
}

function bySize(sets: readonly SetValue[]): SetValue[] {
  return [...sets].sort((one, other) => one.size - other.size);
}

/** A visitor that adds each member to `result`. Only a result that is not stored may share the members' blocks. */
function addTo(result: SetValue, stored: boolean): MemberVisitor {
  return (bytes, start, end, block, hash) => {
    try {
      result.add(bytes, start, end, stored ? NONE : block, hash);
    } catch (error) {
      result.drop();
      throw error;
    }
  };
}

/** Visits the members that are in all sets. */
function intersect(sets: readonly SetValue[], visit: MemberVisitor): void {
  const [smallest, ...others] = bySize(sets) as [SetValue, ...SetValue[]];
  smallest.forEachCompared(others, true, visit);
}

class ResultSets extends SetValues {}

/** The object for the result of an operation. To construct one takes longer than to combine small sets. */
function resultOf({ keyspace }: Call): SetValue {
  return keyspace.singleton(ResultSets).at(keyspace, 0);
}

/**
 * An empty set for the result of an operation on `sets`.
 *
 * @param stored - Whether the result becomes a value. If it is only replied, it starts as a table, which is faster.
 * @param expected - About how many members the result will have.
 */
function beginResult(
  call: Call,
  sets: readonly (SetValue | null)[],
  stored: boolean,
  expected: number,
): SetValue {
  const integers = sets.every((set) => set === null || set.encoding === Encoding.intset);
  const result = resultOf(call);
  return result.begin(stored || integers ? Encoding.intset : Encoding.hashtable, expected);
}

function union(call: Call, sets: readonly (SetValue | null)[], stored: boolean): SetValue {
  const least = sets.reduce((most, set) => Math.max(most, set?.size ?? 0), 0);
  const { setMaxIntsetEntries, setMaxListpackEntries } = call.keyspace.settings;
  const isLarge = least > Math.max(setMaxIntsetEntries, setMaxListpackEntries);
  const result = isLarge
    ? resultOf(call).begin(Encoding.hashtable, least)
    : beginResult(call, sets, stored, least);
  for (const set of sets) set?.forEach(addTo(result, stored));
  return result;
}

/**
 * The members of the first set that no other set has. Either looks up each member in the other sets, or removes all
 * their members from a copy, whichever is less work.
 */
function difference(call: Call, sets: readonly (SetValue | null)[], stored: boolean): SetValue {
  const [first, ...rest] = sets;
  const others = rest.filter((set) => set !== null);
  if (!first || others.some((other) => other.value === first.value))
    return beginResult(call, sets, stored, 0);
  const result = beginResult(call, sets, stored, first.size);
  if (prefersLookups(first, others)) {
    const largestFirst = bySize(others).reverse();
    first.forEachCompared(largestFirst, false, addTo(result, stored));
    return result;
  }
  first.forEach(addTo(result, stored));
  for (const set of others) {
    if (result.size === 0) break;
    set.forEach((bytes, start, end, _block, hash) => {
      result.remove(bytes, start, end, hash);
    });
  }
  return result;
}

/** False also if `first` is among the others. */
function prefersLookups(first: SetValue, others: readonly SetValue[]): boolean {
  const lookups = Math.floor((first.size * (others.length + 1)) / 2);
  const removals = others.reduce((sum, set) => sum + set.size, first.size);
  return lookups <= removals && others.every(({ value }) => value !== first.value);
}

/** Replies with a set of the members that `find` visits. */
function replyVisited({ reply }: Call, find: (visit: MemberVisitor) => void): void {
  const header = reply.defer();
  const write = replyMember(reply);
  let count = 0;
  find((bytes, start, end, block, hash) => {
    write(bytes, start, end, block, hash);
    count++;
  });
  reply.resolveSet(header, count);
}

/** Replies with a set that has no entry, and frees it. */
function replyResult(call: Call, result: SetValue): void {
  call.reply.set(result.size);
  replyMembers(call.reply, result);
  result.drop();
}

/** Sets the key in argument 1 to `result`, or deletes the key when `result` is empty or null. */
function store(call: Call, result: SetValue | null, event: string): void {
  const { db, reply } = call;
  if (result === null || result.size === 0) {
    result?.drop();
    if (db.delete(call.buffer, call.start(1), call.end(1))) {
      call.changed(1, EventClass.generic, 'del');
    }
    return reply.integer(0);
  }
  result.fit();
  result.addTo(call, 1, call.write(1));
  call.changed(1, EventClass.set, event);
  reply.integer(result.size);
}

export const SET_OPERATION_COMMANDS: readonly Command[] = [
  sinter,
  sinterstore,
  sintercard,
  sunion,
  sunionstore,
  sdiff,
  sdiffstore,
];
