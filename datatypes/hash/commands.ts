/** The plain hash commands, and the list of all. */

import { wrongArity } from '../../protocol/refusals/common.js';
import { block, type CommandSpec, key, keyArg, text } from '../../protocol/spec.js';
import { type Call, EventClass } from '../command/call.js';
import { type Command, command, FAST_PATH } from '../command/command.js';
import { memoized } from '../command/memoized.js';
import { FieldParts } from '../store/encodings/field-table.js';
import { HASH_EXPIRY_COMMANDS, listForFound, propagateFields } from './expiry.js';
import { HASH_INCREMENT_COMMANDS } from './increment.js';
import { hrandfield } from './random.js';
import { hscan } from './scan.js';
import { HASH_TTL_COMMANDS } from './ttl.js';
import { readHash, replyValue, writeHash } from './value.js';
import { HASH_WITH_EXPIRY_COMMANDS } from './with-expiry.js';

/** Sets the fields and values from argument 2 on. Returns the number of new fields. */
function setPairs(call: Call): number {
  if (call.argc % 2 !== 0) throw wrongArity(call.text(0).toLowerCase());
  const hash = writeHash(call, 1);
  hash.prepare(call, 1, 2);
  hash.expectPuts((call.argc - 2) >>> 1);
  const { buffer } = call;
  let added = 0;
  for (let i = 2; i < call.argc; i += 2) {
    const isNew = hash.put(
      buffer,
      call.start(i),
      call.end(i),
      buffer,
      call.start(i + 1),
      call.end(i + 1),
    );
    if (isNew) added++;
  }
  hash.writeBack(call.db);
  hash.notifyOverwritten(call, 1);
  call.changed(1, EventClass.hash, 'hset', (call.argc - 2) >>> 1);
  return added;
}

const hset = command(
  {
    name: 'hset',
    group: 'hash',
    since: '2.0.0',
    arity: -4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [keyArg(), block('data', [text('field'), text('value')], { multiple: true })],
    complexity: 'O(N) for N fields.',
    summary: 'Sets hash fields and returns the number of new fields.',
  },
  (call) => call.reply.integer(setPairs(call)),
  FAST_PATH,
);

const hmset = command(
  {
    name: 'hmset',
    group: 'hash',
    since: '2.0.0',
    arity: -4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'update'])],
    args: [keyArg(), block('data', [text('field'), text('value')], { multiple: true })],
    complexity: 'O(N) for N fields.',
    summary: 'Sets fields of a hash.',
  },
  (call) => {
    setPairs(call);
    call.reply.ok();
  },
  FAST_PATH,
);

const hsetnx = command(
  {
    name: 'hsetnx',
    group: 'hash',
    since: '2.0.0',
    arity: 4,
    flags: ['denyoom', 'fast', 'write'],
    keys: [key(1, ['RW', 'insert'])],
    args: [keyArg(), text('field'), text('value')],
    complexity: 'O(1)',
    summary: 'Sets a hash field unless it already exists.',
  },
  (call) => {
    const { buffer, effects } = call;
    const hash = writeHash(call, 1);
    if (hash.find(buffer, call.start(2), call.end(2))) return call.reply.integer(0);
    // A replica may still have an expired field, for which HSETNX would do nothing: it gets an HSET instead.
    const mayDiffer = hash.isVolatile;
    hash.create(call, 1);
    hash.put(buffer, call.start(2), call.end(2), buffer, call.start(3), call.end(3));
    hash.writeBack(call.db);
    hash.notifyOverwritten(call, 1);
    call.changed(1, EventClass.hash, 'hset');
    if (mayDiffer && effects.propagates) {
      effects.propagateAs(['HSET', call.bytes(1), call.bytes(2), call.bytes(3)]);
    }
    call.reply.integer(1);
  },
  FAST_PATH,
);

const hget = command(
  {
    name: 'hget',
    group: 'hash',
    since: '2.0.0',
    arity: 3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('field')],
    complexity: 'O(1)',
    summary: 'Reads one field of a hash.',
  },
  (call) => replyValue(call, readHash(call, 1), 2),
  FAST_PATH,
);

const hmget = command(
  {
    name: 'hmget',
    group: 'hash',
    since: '2.0.0',
    arity: -3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO', 'access'])],
    args: [keyArg(), text('field', { multiple: true })],
    complexity: 'O(N) for N fields.',
    summary: 'Reads several fields of a hash.',
  },
  (call) => {
    const hash = readHash(call, 1);
    call.reply.array(call.argc - 2);
    for (let i = 2; i < call.argc; i++) replyValue(call, hash, i);
  },
  FAST_PATH,
);

const WHOLE_HASH_SPEC = {
  group: 'hash',
  arity: 2,
  flags: ['readonly'],
  tips: ['nondeterministic_output_order'],
  keys: [key(1, ['RO', 'access'])],
  args: [keyArg()],
  complexity: 'O(N) for a hash of N fields.',
} satisfies Partial<CommandSpec>;

const hgetall = command(
  {
    ...WHOLE_HASH_SPEC,
    name: 'hgetall',
    since: '2.0.0',
    summary: 'Returns all fields of a hash with their values.',
  },
  memoized((call) => {
    const hash = readHash(call, 1);
    call.reply.map(hash.visibleSize);
    hash.replyAll(call.reply, FieldParts.both);
  }),
  FAST_PATH,
);

const hkeys = command(
  {
    ...WHOLE_HASH_SPEC,
    name: 'hkeys',
    since: '2.0.0',
    summary: 'Lists the fields of a hash.',
  },
  memoized((call) => {
    const hash = readHash(call, 1);
    call.reply.array(hash.visibleSize);
    hash.replyAll(call.reply, FieldParts.names);
  }),
  FAST_PATH,
);

const hvals = command(
  {
    ...WHOLE_HASH_SPEC,
    name: 'hvals',
    since: '2.0.0',
    summary: 'Lists the values of a hash.',
  },
  memoized((call) => {
    const hash = readHash(call, 1);
    call.reply.array(hash.visibleSize);
    hash.replyAll(call.reply, FieldParts.values);
  }),
  FAST_PATH,
);

const hlen = command(
  {
    name: 'hlen',
    group: 'hash',
    since: '2.0.0',
    arity: 2,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg()],
    complexity: 'O(1)',
    summary: 'Counts the fields of a hash.',
  },
  (call) => call.reply.integer(readHash(call, 1).size),
  FAST_PATH,
);

const hexists = command(
  {
    name: 'hexists',
    group: 'hash',
    since: '2.0.0',
    arity: 3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg(), text('field')],
    complexity: 'O(1)',
    summary: 'Checks whether a hash contains a field.',
  },
  (call) => {
    const hash = readHash(call, 1);
    call.reply.integer(hash.find(call.buffer, call.start(2), call.end(2)) ? 1 : 0);
  },
  FAST_PATH,
);

const hstrlen = command(
  {
    name: 'hstrlen',
    group: 'hash',
    since: '3.2.0',
    arity: 3,
    flags: ['fast', 'readonly'],
    keys: [key(1, ['RO'])],
    args: [keyArg(), text('field')],
    complexity: 'O(1)',
    summary: "Returns the length of a field's value, in bytes.",
  },
  (call) => {
    const hash = readHash(call, 1);
    const found = hash.find(call.buffer, call.start(2), call.end(2));
    call.reply.integer(found ? hash.value.length : 0);
  },
  FAST_PATH,
);

const hdel = command(
  {
    name: 'hdel',
    group: 'hash',
    since: '2.0.0',
    arity: -3,
    flags: ['fast', 'write'],
    keys: [key(1, ['RW', 'delete'])],
    args: [keyArg(), text('field', { multiple: true })],
    complexity: 'O(N) for N fields.',
    summary: 'Deletes hash fields. Deleting the last field also deletes the key.',
  },
  (call) => {
    const hash = writeHash(call, 1);
    const found = listForFound(call, hash);
    let deleted = 0;
    for (let i = 2; i < call.argc && (deleted === 0 || hash.size > 0); i++) {
      if (!hash.remove(call.buffer, call.start(i), call.end(i))) continue;
      deleted++;
      found?.push(i);
    }
    hash.writeBack(call.db);
    if (deleted > 0) {
      call.changed(1, EventClass.hash, 'hdel', deleted);
      if (hash.size === 0) call.removeEmptied(1);
      if (found !== null && deleted < call.argc - 2) {
        propagateFields(call, ['HDEL', call.bytes(1)], found);
      }
    }
    call.reply.integer(deleted);
  },
  FAST_PATH,
);

export const HASH_COMMANDS: readonly Command[] = [
  hset,
  hmset,
  hsetnx,
  hget,
  hmget,
  hgetall,
  hkeys,
  hvals,
  hlen,
  hexists,
  hstrlen,
  hdel,
  hrandfield,
  hscan,
  ...HASH_INCREMENT_COMMANDS,
  ...HASH_EXPIRY_COMMANDS,
  ...HASH_TTL_COMMANDS,
  ...HASH_WITH_EXPIRY_COMMANDS,
];
