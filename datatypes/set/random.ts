/** SPOP and SRANDMEMBER. */

import { copied } from '../../protocol/bytes/byte-views.js';
import { INT64_MIN } from '../../protocol/bytes/numbers.js';
import {
  MUST_BE_POSITIVE,
  NOT_AN_INTEGER,
  OUT_OF_LONG_RANGE,
  SYNTAX_ERROR,
} from '../../protocol/refusals/common.js';
import { integer, key, keyArg } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { checkRandomCount } from '../command/options.js';
import { HeapBytes } from '../heap.js';
import { NONE, type Ref } from '../store/arena.js';
import type { MemberVisitor } from '../store/encodings/member-table.js';
import { Encoding, Type } from '../store/entry.js';
import { replyMember, replyMembers } from './reply.js';
import { type SetValue, setAt } from './value.js';

/** The most members in an SREM that is propagated for SPOP. */
const MEMBERS_PER_SREM = 1024;
/** When SPOP removes at least this many times the members it leaves, the rest is stored anew, maybe more compactly. */
const REBUILD_RATIO = 5;
/** A table with more than this many times the wanted members is sampled, any other set is walked through. */
const SAMPLING_RATIO = 3;

const spop = command(
  {
    name: 'spop',
    group: 'set',
    since: '1.0.0',
    arity: -2,
    flags: ['fast', 'write'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RW', 'access', 'delete'])],
    args: [keyArg(), integer('count', { since: '3.2.0', optional: true })],
    complexity: 'O(N) for N popped members.',
    summary: 'Removes random members from a set and returns them.',
  },
  (call) => {
    if (call.argc === 2) return popOne(call);
    if (call.argc > 3) throw SYNTAX_ERROR;
    const count = call.bigint(2, MUST_BE_POSITIVE);
    if (count < 0n) throw MUST_BE_POSITIVE;
    const ref = call.writeAs(1, Type.set);
    if (ref === NONE || count === 0n) return call.reply.set(0);
    const set = setAt(call, ref);
    if (count >= set.size) popAll(call, set);
    else popSome(call, ref, set, Number(count));
  },
  FAST_PATH,
);

function popOne(call: Call): void {
  const ref = call.writeAs(1, Type.set);
  if (ref === NONE) return call.reply.nil();
  const { effects, random } = call;
  const set = setAt(call, ref);
  const reply = replyMember(call.reply);
  set.pop(random, (bytes, start, end, block, hash) => {
    reply(bytes, start, end, block, hash);
    if (!effects.propagates) return;
    effects.propagateAs(['SREM', call.bytes(1), copied(bytes, start, end)]);
  });
  set.writeBack(call.db, ref);
  call.changed(1, EventClass.set, 'spop');
  if (set.size === 0) call.removeEmptied(1);
}

function popAll(call: Call, set: SetValue): void {
  const { size } = set;
  // Valkey runs SUNION for this case, which counts as a keyspace hit.
  call.keyspace.stats.hits++;
  call.reply.set(size);
  replyMembers(call.reply, set);
  call.changed(1, EventClass.set, 'spop', size);
  call.removeEmptied(1);
  if (!call.effects.propagates) return;
  const name = call.keyspace.settings.lazyfreeLazyServerDel ? 'UNLINK' : 'DEL';
  call.effects.propagateAs([name, call.bytes(1)]);
}

function popSome(call: Call, ref: Ref, set: SetValue, count: number): void {
  const reply = replyMember(call.reply);
  const popped = new PoppedMembers(call);
  call.reply.set(count);
  for (let i = 0; i < count; i++) {
    set.pop(call.random, (bytes, start, end, block, hash) => {
      reply(bytes, start, end, block, hash);
      popped.add(bytes, start, end);
    });
  }
  if (set.size * REBUILD_RATIO <= count) set.rebuild();
  set.writeBack(call.db, ref);
  popped.propagate();
  call.changed(1, EventClass.set, 'spop', count);
}

/** Collects the members that SPOP removes, and propagates them as SREM. */
class PoppedMembers {
  private readonly call: Call;
  private members: Uint8Array[] = [];

  constructor(call: Call) {
    this.call = call;
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    if (!this.call.effects.propagates) return;
    this.members.push(copied(bytes, start, end));
    if (this.members.length === MEMBERS_PER_SREM) this.propagate();
  }

  propagate(): void {
    if (this.members.length === 0) return;
    this.call.effects.propagateAs(['SREM', this.call.bytes(1), ...this.members]);
    this.members = [];
  }
}

const srandmember = command(
  {
    name: 'srandmember',
    group: 'set',
    since: '1.0.0',
    arity: -2,
    flags: ['readonly'],
    tips: ['nondeterministic_output'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), integer('count', { since: '2.6.0', optional: true })],
    complexity: 'O(N) for N members in the reply.',
    summary: 'Returns random members of a set.',
  },
  (call) => {
    if (call.argc > 3) throw SYNTAX_ERROR;
    if (call.argc === 2) return replyOne(call);
    const count = readSampleCount(call);
    const ref = call.readAs(1, Type.set);
    if (ref === NONE || count === 0) return call.reply.array(0);
    const set = setAt(call, ref);
    const reply = replyMember(call.reply);
    if (count >= set.size) {
      call.reply.array(set.size);
      replyMembers(call.reply, set);
      return;
    }
    if (count < 0) checkRandomCount(-count);
    call.reply.array(Math.abs(count));
    if (count < 0) drawAny(call, set, -count, reply);
    else if (set.encoding === Encoding.hashtable && count * SAMPLING_RATIO < set.size) {
      drawDistinct(call, set, count, reply);
    } else walkDistinct(call, set, count, reply);
  },
  { takesFastPath: true },
);

function replyOne(call: Call): void {
  const ref = call.readAs(1, Type.set);
  if (ref === NONE) return call.reply.nil();
  setAt(call, ref).random(call.random, replyMember(call.reply));
}

/** Reads argument 2. A negative count means that members may repeat. */
function readSampleCount(call: Call): number {
  const count = call.bigint(2, NOT_AN_INTEGER);
  if (count === INT64_MIN) throw OUT_OF_LONG_RANGE;
  return Number(count);
}

/** Visits `count` random members, which may repeat. */
function drawAny(call: Call, set: SetValue, count: number, visit: MemberVisitor): void {
  for (let i = 0; i < count && !call.reply.isDiscarding; i++) set.random(call.random, visit);
}

/** Draws random members of a table until `count` different ones are found. */
function drawDistinct(call: Call, set: SetValue, count: number, visit: MemberVisitor): void {
  call.heap.reserve(count * HeapBytes.setEntry);
  const drawn = new Set<Ref>();
  while (drawn.size < count) {
    set.random(call.random, (bytes, start, end, block, hash) => {
      if (drawn.has(block)) return;
      drawn.add(block);
      visit(bytes, start, end, block, hash);
    });
  }
}

/** Walks through the set and visits `count` different random members. Source: Knuth, TAOCP 3.4.2, algorithm S. */
function walkDistinct(call: Call, set: SetValue, count: number, visit: MemberVisitor): void {
  let left = set.size;
  let wanted = count;
  set.forEach((bytes, start, end, block, hash) => {
    if (call.random.int(left--) >= wanted) return;
    wanted--;
    visit(bytes, start, end, block, hash);
  });
}

export const SET_RANDOM_COMMANDS: readonly Command[] = [spop, srandmember];
