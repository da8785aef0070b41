/** OBJECT: the encoding of a value, and how recently or often it was used. */

import { LFU_POLICY, NO_LFU_POLICY } from '../../protocol/refusals/keys.js';
import { type CommandSpec, key, keyArg } from '../../protocol/spec.js';
import type { Call } from '../command/call.js';
import { command, container } from '../command/command.js';
import { replyHelp } from '../command/help.js';
import { NONE, type Ref } from '../store/arena.js';
import { encodingNameOf } from './encoding-names.js';

/**
 * The entry of the key in argument 2, or NONE. Counts a keyspace hit or miss, but does not update the access word and
 * sends no `keymiss` event.
 */
function findEntry(call: Call): Ref {
  const { stats } = call.keyspace;
  const ref = call.db.peek(call.buffer, call.start(2), call.end(2));
  if (ref === NONE) stats.misses++;
  else stats.hits++;
  return ref;
}

const OBJECT_SPEC = {
  group: 'generic',
  arity: 3,
  flags: ['readonly'],
  acl: ['keyspace'],
  tips: ['nondeterministic_output'],
  keys: [key(2, ['RO'])],
  args: [keyArg()],
  complexity: 'O(1)',
} satisfies Partial<CommandSpec>;

const encoding = command(
  {
    ...OBJECT_SPEC,
    name: 'object|encoding',
    since: '2.2.3',
    summary: 'Returns the name of the encoding in which a value is stored.',
  },
  (call) => {
    const ref = findEntry(call);
    if (ref === NONE) return call.reply.nil();
    call.reply.text(encodingNameOf(call, ref));
  },
);

const freq = command(
  {
    ...OBJECT_SPEC,
    name: 'object|freq',
    since: '4.0.0',
    summary: "Returns a key's LFU counter, a logarithmic measure of how often it is accessed.",
  },
  (call) => {
    const ref = findEntry(call);
    if (ref === NONE) return call.reply.nil();
    const { accessClock, entries } = call.keyspace;
    if (!accessClock.isLfu) throw NO_LFU_POLICY;
    call.reply.integer(accessClock.frequency(entries.access(ref)));
  },
);

const idletime = command(
  {
    ...OBJECT_SPEC,
    name: 'object|idletime',
    since: '2.2.3',
    summary: 'Returns how many seconds ago a key was last accessed.',
  },
  (call) => {
    const ref = findEntry(call);
    if (ref === NONE) return call.reply.nil();
    const { accessClock, entries } = call.keyspace;
    if (accessClock.isLfu) throw LFU_POLICY;
    call.reply.integer(accessClock.idleSeconds(entries.access(ref)));
  },
);

const refcount = command(
  {
    ...OBJECT_SPEC,
    name: 'object|refcount',
    since: '2.2.3',
    summary: "Returns a value's reference count, which is always 1.",
  },
  (call) => {
    if (findEntry(call) === NONE) return call.reply.nil();
    call.reply.integer(1);
  },
);

const HELP = [
  'ENCODING <key>',
  '    Name the encoding in which the value is kept in memory.',
  'FREQ <key>',
  '    Show the logarithmic LFU counter of the key. Needs an LFU maxmemory-policy.',
  'IDLETIME <key>',
  '    Show about how many seconds ago the key was last used. Needs a',
  '    maxmemory-policy other than LFU.',
  'REFCOUNT <key>',
  '    Show how many keys share the value.',
] as const;

const help = command(
  {
    name: 'object|help',
    group: 'generic',
    since: '6.2.0',
    actualSince: '6.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    acl: ['keyspace'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of OBJECT.',
  },
  (call) => replyHelp(call, 'OBJECT', HELP),
);

export const object = container(
  {
    name: 'object',
    group: 'generic',
    since: '2.2.3',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that inspect how a value is stored and accessed.',
  },
  [encoding, freq, help, idletime, refcount],
);
