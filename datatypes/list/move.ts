/** Commands that move an element from one list to another: LMOVE, RPOPLPUSH and their blocking forms. */
import { double, key, keyArg, oneOf, word } from '../../protocol/spec.js';
import { BLOCKING_IN_SCRIPTS } from '../command/blocking.js';
import { type Call, EventClass } from '../command/call.js';
import { command, FAST_PATH } from '../command/command.js';
import { readTimeout } from '../command/options.js';
import { NONE, type Ref } from '../store/arena.js';
import { ByteStrings } from '../store/byte-strings.js';
import { offsetOf } from '../store/encodings/list-node.js';
import { textBytes } from '../store/encodings/listpack-format.js';
import { Type } from '../store/entry.js';
import { readEnd } from './pop.js';
import { End, elementsPopped, listsOf } from './value.js';

export const lmove = command(
  {
    name: 'lmove',
    group: 'list',
    since: '6.2.0',
    arity: 5,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['RW', 'insert'])],
    args: [
      keyArg('source'),
      keyArg('destination', { keySpec: 1 }),
      oneOf('wherefrom', [word('LEFT'), word('RIGHT')]),
      oneOf('whereto', [word('LEFT'), word('RIGHT')]),
    ],
    complexity: 'O(1)',
    summary: 'Moves an element from either end of one list to either end of another.',
  },
  (call) => {
    const from = readEnd(call, 3);
    const to = readEnd(call, 4);
    if (!move(call, from, to)) call.reply.nil();
  },
  FAST_PATH,
);

export const rpoplpush = command(
  {
    name: 'rpoplpush',
    group: 'list',
    since: '1.2.0',
    arity: 3,
    flags: ['denyoom', 'write'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['RW', 'insert'])],
    args: [keyArg('source'), keyArg('destination', { keySpec: 1 })],
    complexity: 'O(1)',
    summary: 'Moves the last element of one list to the head of another.',
  },
  (call) => {
    if (!move(call, End.tail, End.head)) call.reply.nil();
  },
  FAST_PATH,
);

export const blmove = command(
  {
    name: 'blmove',
    group: 'list',
    since: '6.2.0',
    arity: 6,
    flags: ['blocking', 'denyoom', 'write'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['RW', 'insert'])],
    args: [
      keyArg('source'),
      keyArg('destination', { keySpec: 1 }),
      oneOf('wherefrom', [word('LEFT'), word('RIGHT')]),
      oneOf('whereto', [word('LEFT'), word('RIGHT')]),
      double('timeout'),
    ],
    complexity: 'O(1)',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: 'Like LMOVE, but blocks while the source list is empty.',
  },
  (call) => {
    const from = readEnd(call, 3);
    const to = readEnd(call, 4);
    const timeoutMs = readTimeout(call, 5);
    if (!move(call, from, to)) return waitForSource(call, timeoutMs);
    if (!call.effects.propagates) return;
    const ends = [call.bytes(3), call.bytes(4)];
    call.effects.propagateAs(['LMOVE', call.bytes(1), call.bytes(2), ...ends]);
  },
);

export const brpoplpush = command(
  {
    name: 'brpoplpush',
    group: 'list',
    since: '2.2.0',
    arity: 4,
    flags: ['blocking', 'denyoom', 'write'],
    keys: [key(1, ['RW', 'access', 'delete']), key(2, ['RW', 'insert'])],
    args: [keyArg('source'), keyArg('destination', { keySpec: 1 }), double('timeout')],
    complexity: 'O(1)',
    changes: [BLOCKING_IN_SCRIPTS],
    summary: 'Like RPOPLPUSH, but blocks while the source list is empty.',
  },
  (call) => {
    const timeoutMs = readTimeout(call, 3);
    if (!move(call, End.tail, End.head)) return waitForSource(call, timeoutMs);
    if (!call.effects.propagates) return;
    call.effects.propagateAs(['RPOPLPUSH', call.bytes(1), call.bytes(2)]);
  },
);

/** Blocks until the source is a list. A call that may not block gets nil, not the nil array that a timeout replies. */
function waitForSource(call: Call, timeoutMs: number): void {
  if (!call.mayBlock) return call.reply.nil();
  call.blockForKeys({ firstKeyAt: 1, endKeysAt: 2, type: Type.list, timeoutMs });
}

/** Scratch memory for the element that is moved. A keyspace owns one. */
class MoveScratch {
  readonly element = new ByteStrings();
}

/**
 * Moves an element from the list in argument 1 to the list in argument 2, which may be the same, and replies with it.
 * Returns false, without a reply, when the source is missing.
 */
function move(call: Call, from: End, to: End): boolean {
  const source = call.writeAs(1, Type.list);
  if (source === NONE) return false;
  const target = call.writeAs(2, Type.list);
  const lists = listsOf(call.keyspace);
  const node = lists.takeLong(source, from);
  let left = source;
  if (node === null) left = moveCopy(call, source, target, from, to);
  else {
    lists.pushNode(target === NONE ? lists.create(call, 2, 0) : target, to, node);
    const start = offsetOf(node.block);
    call.reply.bulkFrom(node.block, lists.nodes.pageOf(node.block), start, start + node.bytes);
  }
  call.changed(2, EventClass.list, to === End.head ? 'lpush' : 'rpush', 0);
  elementsPopped(call, 1, left, from, 1);
  return true;
}

/** Returns the entry of the source, which may be another one afterwards. */
function moveCopy(call: Call, source: Ref, target: Ref, from: End, to: End): Ref {
  const lists = listsOf(call.keyspace);
  const cursor = lists.open(source);
  cursor.moveTo(from === End.head ? 0 : cursor.length - 1);
  cursor.read();
  const element = call.keyspace.singleton(MoveScratch).element.clear();
  element.add(cursor.source, cursor.start, cursor.end);
  cursor.close();
  const length = element.end(0);
  const left = lists.removeEnd(call.db, source, from);
  let into = target === source ? left : target;
  if (into === NONE) into = lists.create(call, 2, textBytes(length));
  into = lists.pushBytes(call.db, into, to, element.bytes, 0, length);
  call.reply.bulk(element.bytes, 0, length);
  element.clear();
  return target === source ? into : left;
}
