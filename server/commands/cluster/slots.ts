/** CLUSTER ADDSLOTS, SETSLOT, KEYSLOT and the like: who owns which slot, and which keys are in it. */

import { assignSlots } from '../../../cluster/administration.js';
import { EventClass } from '../../../datatypes/command/call.js';
import { type Command, command } from '../../../datatypes/command/command.js';
import { HeapBytes } from '../../../datatypes/heap.js';
import { replyKey } from '../../../datatypes/keys/keys.js';
import { readSlot } from '../../../datatypes/keys/scan.js';
import { RemovalReason } from '../../../datatypes/keyspace/removal-reason.js';
import {
  countKeysInSlot,
  deleteKeysInSlot,
  visitKeysInSlot,
} from '../../../datatypes/keyspace/slot-keys.js';
import { endOfRun, markSlots, noSlots, slotRanges } from '../../../datatypes/keyspace/slot-set.js';
import {
  FLUSHSLOTS_WITH_KEYS,
  INVALID_SLOT,
  INVALID_SLOT_OR_COUNT,
  onlyWithPrimaries,
  slotIsBusy,
  slotIsRepeated,
  slotIsUnassigned,
  wrongRange,
} from '../../../protocol/refusals/cluster-commands.js';
import {
  SYNTAX_ERROR,
  wrongArity,
  wrongSubcommandArity,
} from '../../../protocol/refusals/common.js';
import { keySlot, SLOT_COUNT, type SlotRange } from '../../../protocol/slots.js';
import { block, integer, oneOf, text, word } from '../../../protocol/spec.js';
import type { ServerCluster } from '../../cluster/cluster.js';
import type { ServerCall } from '../../server.js';
import {
  ADMINISTRATION,
  hasKeys,
  inCluster,
  type NodeCommand,
  withoutCluster,
} from './in-cluster.js';
import { replyWhenSaved } from './saved-reply.js';
import { setSlot } from './set-slot.js';

/** The slots in argument 2 and all that follow, each as a range. */
function listedSlots(call: ServerCall): SlotRange[] {
  call.heap.reserve(call.argc * HeapBytes.setEntry);
  const slots = Array.from({ length: call.argc - 2 }, (_, i) => readSlot(call, i + 2));
  return slots.map((slot) => [slot, slot]);
}

/** The slots in ranges: each has a first and a last slot. A range is read when the one before it was checked. */
function* slotsInRanges(call: ServerCall): Generator<SlotRange> {
  if (call.argc % 2 === 1) throw wrongArity(`cluster|${call.word(1)}`);
  for (let i = 2; i < call.argc; i += 2) {
    const [first, last] = [readSlot(call, i), readSlot(call, i + 1)];
    if (first > last) throw wrongRange(first, last);
    yield [first, last];
  }
}

/** Gives slots to this node, or to nobody. All are checked before the first one changes. */
function assign(
  call: ServerCall,
  cluster: ServerCluster,
  ranges: Iterable<SlotRange>,
  isAdding: boolean,
): void {
  const { now } = cluster;
  const seen = noSlots();
  for (const [first, last] of ranges) {
    const unfit = endOfRun(now.state.slots.owned, first, !isAdding, last + 1);
    const repeated = endOfRun(seen, first, false, unfit);
    if (repeated < unfit) throw slotIsRepeated(repeated);
    if (unfit <= last) throw isAdding ? slotIsBusy(unfit) : slotIsUnassigned(unfit);
    markSlots(seen, first, last, true);
  }
  now.change((state) => assignSlots(state, slotRanges(seen), isAdding ? state.myself : null));
  replyWhenSaved(call, cluster);
}

/** @param names - For the error. */
function requirePrimary({ isValkey92, server }: ServerCall, names: string): void {
  if (isValkey92 && server.context.isReplica) throw onlyWithPrimaries(names);
}

const assigning =
  (
    names: string,
    read: (call: ServerCall) => Iterable<SlotRange>,
    isAdding: boolean,
  ): NodeCommand =>
  (call, cluster) => {
    requirePrimary(call, names);
    assign(call, cluster, read(call), isAdding);
  };

const addSlots = assigning('ADDSLOTS/DELSLOTS', listedSlots, true);
const deleteSlots = assigning('ADDSLOTS/DELSLOTS', listedSlots, false);
const addSlotRanges = assigning('ADDSLOTSRANGE/DELSLOTSRANGE', slotsInRanges, true);
const deleteSlotRanges = assigning('ADDSLOTSRANGE/DELSLOTSRANGE', slotsInRanges, false);

const flushSlots: NodeCommand = (call, cluster) => {
  requirePrimary(call, 'FLUSHSLOTS');
  if (hasKeys(call)) throw FLUSHSLOTS_WITH_KEYS;
  cluster.now.change((state) => assignSlots(state, slotRanges(state.myself.slots), null));
  replyWhenSaved(call, cluster);
};

const flushSlot: NodeCommand = (call) => {
  const slot = readSlot(call, 2);
  const { effects, keyspace } = call;
  const usual = keyspace.settings.lazyfreeLazyUserFlush ? 'async' : 'sync';
  const mode = call.argc > 3 ? call.word(3) : usual;
  if (call.argc > 4) throw wrongSubcommandArity(call.text(1), 'CLUSTER');
  if (mode !== 'sync' && mode !== 'async') throw SYNTAX_ERROR;
  const removal = mode === 'sync' ? RemovalReason.flushed : RemovalReason.unlinked;
  for (const database of keyspace.databases) {
    const deleted = deleteKeysInSlot(database, slot, removal, (ref) => {
      if (!effects.hasListeners) return;
      const key = keyspace.entries.key(ref);
      effects.changed(database, key, 0);
      effects.notify(database, EventClass.generic, 'del', key);
    });
    effects.dirty += deleted;
  }
  call.reply.ok();
};

const countKeys: NodeCommand = (call, { cleaner }) => {
  const slot = call.int(2);
  if (slot < 0 || slot >= SLOT_COUNT) throw INVALID_SLOT;
  call.reply.integer(cleaner.has(slot) ? 0 : countKeysInSlot(call.db, slot));
};

const getKeys: NodeCommand = (call, { cleaner }) => {
  const [slot, count] = [call.int(2), call.int(3)];
  if (slot < 0 || slot >= SLOT_COUNT || count < 0) throw INVALID_SLOT_OR_COUNT;
  const found = cleaner.has(slot) ? 0 : Math.min(count, countKeysInSlot(call.db, slot));
  call.reply.array(found);
  visitKeysInSlot(call.db, slot, found, (ref) => replyKey(call, ref));
};

export const SLOTS_COMMANDS: readonly Command[] = [
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|addslots',
      since: '3.0.0',
      arity: -3,
      args: [integer('slot', { multiple: true })],
      complexity: 'O(N) for N slots.',
      summary: 'Assigns unassigned slots to this node.',
    },
    addSlots,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|addslotsrange',
      since: '7.0.0',
      arity: -4,
      args: [block('range', [integer('start-slot'), integer('end-slot')], { multiple: true })],
      complexity: 'O(N) for N slots in the ranges.',
      summary: 'Assigns ranges of unassigned slots to this node.',
    },
    addSlotRanges,
  ),
  inCluster(
    {
      name: 'cluster|countkeysinslot',
      group: 'cluster',
      since: '3.0.0',
      arity: 3,
      flags: ['stale'],
      args: [integer('slot')],
      complexity: 'O(1)',
      summary: 'Counts the keys in a slot.',
    },
    countKeys,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|delslots',
      since: '3.0.0',
      arity: -3,
      args: [integer('slot', { multiple: true })],
      complexity: 'O(N) for N slots.',
      summary: 'Marks slots as unassigned on this node.',
    },
    deleteSlots,
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|delslotsrange',
      since: '7.0.0',
      arity: -4,
      args: [block('range', [integer('start-slot'), integer('end-slot')], { multiple: true })],
      complexity: 'O(N) for N slots in the ranges.',
      summary: 'Marks ranges of slots as unassigned on this node.',
    },
    deleteSlotRanges,
  ),
  inCluster(
    {
      name: 'cluster|flushslot',
      group: 'cluster',
      since: '9.0.0',
      arity: -3,
      flags: ['write', 'admin', 'no_async_loading'],
      acl: ['keyspace', 'dangerous'],
      args: [
        integer('slot'),
        oneOf('flush-type', [word('ASYNC'), word('SYNC')], { optional: true }),
      ],
      complexity: 'O(N) for a slot of N keys.',
      summary: 'Deletes all keys in a slot.',
    },
    flushSlot,
    { databases: 'all' },
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|flushslots',
      since: '3.0.0',
      arity: 2,
      complexity: 'O(1)',
      summary: 'Marks all slots of this node as unassigned.',
    },
    flushSlots,
  ),
  inCluster(
    {
      name: 'cluster|getkeysinslot',
      group: 'cluster',
      since: '3.0.0',
      arity: 4,
      flags: ['stale'],
      tips: ['nondeterministic_output'],
      args: [integer('slot'), integer('count')],
      complexity: 'O(N) for N keys in the reply.',
      summary: 'Lists the keys in a slot, up to a given count.',
    },
    getKeys,
  ),
  command(
    {
      name: 'cluster|keyslot',
      group: 'cluster',
      since: '3.0.0',
      arity: 3,
      flags: ['stale'],
      args: [text('key')],
      complexity: 'O(N) for a key of N bytes.',
      changes: [withoutCluster('9.1.0')],
      summary: 'Calculates which slot a key hashes to.',
    },
    (call) => {
      call.reply.integer(keySlot(call.bytes(2)));
    },
  ),
  inCluster(
    {
      ...ADMINISTRATION,
      name: 'cluster|setslot',
      since: '3.0.0',
      arity: -4,
      args: [
        integer('slot'),
        oneOf('subcommand', [
          text('importing', { displayText: 'node-id', token: 'IMPORTING' }),
          text('migrating', { displayText: 'node-id', token: 'MIGRATING' }),
          text('node', { displayText: 'node-id', token: 'NODE' }),
          word('STABLE'),
        ]),
        integer('timeout', { token: 'TIMEOUT', since: '8.0.0', optional: true }),
      ],
      complexity: 'O(1)',
      summary: 'Marks a slot as importing, migrating or stable, or assigns it to a node.',
    },
    setSlot,
    { mayReplicate: true },
  ),
];
