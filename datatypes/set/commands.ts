/** The plain set commands, and the list of all. */
import { SYNTAX_ERROR, WRONG_TYPE } from '../../protocol/refusals/common.js';
import { integer, key, keyArg, pattern, text, word } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { memoized } from '../command/memoized.js';
import { matchesPattern, readScanCursor, readScanOptions } from '../keys/scan.js';
import { NONE, type Ref } from '../store/arena.js';
import { Type } from '../store/entry.js';
import { SET_OPERATION_COMMANDS } from './operations.js';
import { SET_RANDOM_COMMANDS } from './random.js';
import { replyMember, replyMembers } from './reply.js';
import { type SetValue, SetValues, setAt } from './value.js';

const sadd = command(
  {
    name: 'sadd',
    group: 'set',
    since: '1.0.0',
    arity: -3,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'insert'])],
    args: [keyArg(), text('member', { multiple: true })],
    complexity: 'O(N) for N elements.',
    summary: 'Adds members to a set, creating it if necessary.',
  },
  (call) => {
    const ref = call.writeAs(1, Type.set);
    const added = ref === NONE ? addToNew(call) : addTo(call, ref);
    if (added > 0) call.changed(1, EventClass.set, 'sadd', added);
    call.reply.integer(added);
  },
  FAST_PATH,
);

function addToNew(call: Call): number {
  const set = call.keyspace.singleton(SetValues).at(call.keyspace, 0);
  set.beginFor(call.argc - 2, call.buffer, call.start(2), call.end(2));
  const added = addMembers(call, set);
  set.addTo(call, 1);
  return added;
}

function addTo(call: Call, ref: Ref): number {
  const set = setAt(call, ref);
  set.prepareFor(call.argc - 2);
  const added = addMembers(call, set);
  set.writeBack(call.db, ref);
  return added;
}

/** Adds the members from argument 2 on. Returns the number of new ones. */
function addMembers(call: Call, set: SetValue): number {
  let added = 0;
  for (let i = 2; i < call.argc; i++) {
    if (set.add(call.buffer, call.start(i), call.end(i))) added++;
  }
  return added;
}

const srem = command(
  {
    name: 'srem',
    group: 'set',
    since: '1.0.0',
    arity: -3,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'delete'])],
    args: [keyArg(), text('member', { multiple: true })],
    complexity: 'O(N) for N members.',
    summary: 'Removes members from a set.',
  },
  (call) => {
    const ref = call.writeAs(1, Type.set);
    const removed = ref === NONE ? 0 : removeMembers(call, ref);
    call.reply.integer(removed);
  },
  FAST_PATH,
);

function removeMembers(call: Call, ref: Ref): number {
  const set = setAt(call, ref);
  let removed = 0;
  for (let i = 2; i < call.argc && set.size > 0; i++) {
    if (set.remove(call.buffer, call.start(i), call.end(i))) removed++;
  }
  set.writeBack(call.db, ref);
  if (removed > 0) call.changed(1, EventClass.set, 'srem', removed);
  if (set.size === 0) call.removeEmptied(1);
  return removed;
}

const sismember = command(
  {
    name: 'sismember',
    group: 'set',
    since: '1.0.0',
    arity: -3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg(), text('member'), word('XX', { since: '9.2.0', optional: true })],
    complexity: 'O(1)',
    changes: [{ since: '9.2.0', arity: 3 }],
    summary: 'Checks whether a set contains a member. With XX, returns -1 for a missing key.',
  },
  (call) => {
    if (call.argc > 3 && (call.argc > 4 || !call.is(3, 'xx'))) throw SYNTAX_ERROR;
    const ref = call.readAs(1, Type.set);
    if (ref === NONE && call.argc > 3) return call.reply.integer(-1);
    const has = ref !== NONE && setAt(call, ref).has(call.buffer, call.start(2), call.end(2));
    call.reply.integer(has ? 1 : 0);
  },
  FAST_PATH,
);

const smismember = command(
  {
    name: 'smismember',
    group: 'set',
    since: '6.2.0',
    arity: -3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('member', { multiple: true })],
    complexity: 'O(N) for N members.',
    summary: 'Checks which of the given members a set contains.',
  },
  (call) => {
    const ref = call.readAs(1, Type.set);
    const set = ref === NONE ? null : setAt(call, ref);
    call.reply.array(call.argc - 2);
    for (let i = 2; i < call.argc; i++) {
      call.reply.integer(set?.has(call.buffer, call.start(i), call.end(i)) ? 1 : 0);
    }
  },
  FAST_PATH,
);

const scard = command(
  {
    name: 'scard',
    group: 'set',
    since: '1.0.0',
    arity: 2,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Counts the members of a set.',
  },
  (call) => {
    const ref = call.readAs(1, Type.set);
    call.reply.integer(ref === NONE ? 0 : setAt(call, ref).size);
  },
  FAST_PATH,
);

const smembers = command(
  {
    name: 'smembers',
    group: 'set',
    since: '1.0.0',
    arity: 2,
    flags: ['readonly'],
    tips: ['nondeterministic_output_order'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg()],
    complexity: 'O(N) for a set of N members.',
    summary: 'Lists the members of a set.',
  },
  memoized((call) => {
    const ref = call.readAs(1, Type.set);
    if (ref === NONE) return call.reply.set(0);
    const set = setAt(call, ref);
    call.reply.set(set.size);
    replyMembers(call.reply, set);
  }),
  FAST_PATH,
);

const smove = command(
  {
    name: 'smove',
    group: 'set',
    since: '1.0.0',
    arity: 4,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['RW', 'insert'])],
    args: [keyArg('source'), keyArg('destination', { keySpec: 1 }), text('member')],
    complexity: 'O(1)',
    summary: 'Removes a member from one set and adds it to another.',
  },
  (call) => call.reply.integer(moveMember(call) ? 1 : 0),
  FAST_PATH,
);

function isSet(call: Call, ref: Ref): boolean {
  return call.keyspace.entries.type(ref) === Type.set;
}

function moveMember(call: Call): boolean {
  const { buffer, keyspace } = call;
  const from = call.write(1);
  const to = call.write(2);
  // Like Valkey, which does not check the destination's type when the source is missing.
  if (from === NONE) return false;
  if (!isSet(call, from) || (to !== NONE && !isSet(call, to))) throw WRONG_TYPE;
  const values = keyspace.singleton(SetValues);
  const source = values.at(keyspace, 0).open(from);
  if (from === to) return source.has(buffer, call.start(3), call.end(3));
  if (!source.remove(buffer, call.start(3), call.end(3))) return false;
  source.writeBack(call.db, from);
  call.changed(1, EventClass.set, 'srem');
  if (source.size === 0) call.removeEmptied(1);
  const target = values.at(keyspace, 1);
  if (to === NONE) target.beginFor(1, buffer, call.start(3), call.end(3));
  else target.open(to);
  const added = target.add(buffer, call.start(3), call.end(3));
  if (to === NONE) target.addTo(call, 2);
  else target.writeBack(call.db, to);
  if (added) call.changed(2, EventClass.set, 'sadd');
  return true;
}

const sscan = command(
  {
    name: 'sscan',
    group: 'set',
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
    ],
    complexity: 'O(COUNT) for one call; O(N) to scan all N elements.',
    summary: 'Returns the next batch of set members for a cursor.',
  },
  (call) => {
    const cursor = readScanCursor(call, 2);
    const ref = call.readAs(1, Type.set);
    if (ref === NONE) call.reply.emptyScan();
    else scanSet(call, ref, cursor);
  },
  { takesFastPath: true },
);

function scanSet(call: Call, ref: Ref, cursor: number): void {
  const { reply } = call;
  const options = readScanOptions(call, 3, 'set');
  const set = setAt(call, ref);
  const write = replyMember(reply);
  const header = reply.defer();
  let count = 0;
  const next = set.scan(cursor, options.count, (bytes, start, end, block, hash) => {
    if (!matchesPattern(call, options, bytes, start, end)) return;
    write(bytes, start, end, block, hash);
    count++;
  });
  reply.resolveScan(header, next, count);
}

export const SET_COMMANDS: readonly Command[] = [
  sadd,
  srem,
  sismember,
  smismember,
  scard,
  smembers,
  smove,
  sscan,
  ...SET_RANDOM_COMMANDS,
  ...SET_OPERATION_COMMANDS,
];
