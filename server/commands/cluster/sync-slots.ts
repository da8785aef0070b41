/** CLUSTER SYNCSLOTS: what the two nodes of a move say to each other, and a primary to its replicas. */
import { ID_BYTES } from '../../../cluster/format/packet-layout.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { ClusterState } from '../../../cluster/state.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import {
  MIGRATION_ON_REPLICA,
  OWNERS_DIFFER,
  onlyForMigrations,
  SLOT_IS_IMPORTED,
  SLOTS_IMPORTING,
  SLOTS_MIGRATING,
  SOURCE_IS_TARGET,
  SOURCE_IS_UNKNOWN,
} from '../../../protocol/refusals/slot-migration.js';
import { SlotImport } from '../../cluster/slot-migration/import.js';
import type { SlotMigrations } from '../../cluster/slot-migration/migrations.js';
import type { ServerCall } from '../../server.js';
import type { NodeCommand } from './in-cluster.js';
import { type NamedSlots, readSlotRanges } from './slot-ranges.js';

/** Requests of the target to the source. Here they come from a client that is no source. */
const FROM_TARGET: ReadonlySet<string> = new Set(['request-pause', 'request-failover']);

/** @throws {Refusal} When no slots can begin to move from or to this node. */
export function checkMayMigrate({ myself, slots }: ClusterState): void {
  if (myself.isReplica) throw MIGRATION_ON_REPLICA;
  if (slots.importing.size > 0) throw SLOTS_IMPORTING;
  if (slots.migrating.size > 0) throw SLOTS_MIGRATING;
}

export const syncSlots: NodeCommand = (call, { state }) => {
  const { slotMigrations } = call.server;
  if (slotMigrations === null) return;
  const subcommand = call.word(2);
  if (subcommand === 'establish') return establish(call, slotMigrations, state);
  if (subcommand === 'finish') return finish(call, slotMigrations);
  // A primary sends its replicas only those two.
  if (call.client.isPrimary || subcommand === 'capa') return;
  const { slotSource } = call.client;
  const source = slotSource instanceof SlotImport ? slotSource : null;
  switch (subcommand) {
    case 'ack':
    case 'snapshot-eof':
    case 'paused':
    case 'failover-granted':
      if (source === null) throw onlyForMigrations(subcommand);
      if (subcommand === 'ack') return source.acknowledged();
      return source.received(subcommand);
    default:
      if (source === null) {
        throw FROM_TARGET.has(subcommand) ? onlyForMigrations(subcommand) : SYNTAX_ERROR;
      }
      source.fail(
        FROM_TARGET.has(subcommand)
          ? 'Unexpected state machine transition'
          : 'Unknown SYNCSLOTS subcommand used',
      );
  }
};

function establish(call: ServerCall, migrations: SlotMigrations, state: ClusterState): void {
  if (!call.mustObey) checkMayMigrate(state);
  let source: ClusterNode | null = null;
  let name = '';
  let named: NamedSlots | null = null;
  for (let i = 3; i < call.argc;) {
    if (call.is(i, 'source')) {
      if (source !== null) throw SYNTAX_ERROR;
      const id = idAt(call, i + 1);
      if (!call.mustObey) source = sourceNode(state, id);
      i += 2;
    } else if (call.is(i, 'name') && name === '') {
      name = idAt(call, i + 1);
      i += 2;
    } else if (call.is(i, 'slotsrange') && named === null) {
      named = readSlotRanges(call, i + 1, state);
      for (const slot of named.ranges) if (migrations.isImporting(slot)) throw SLOT_IS_IMPORTED;
      i = named.next;
    } else throw SYNTAX_ERROR;
  }
  if (name === '' || named === null || (source === null && !call.mustObey)) throw SYNTAX_ERROR;
  if (source !== null && source !== named.owner) throw OWNERS_DIFFER;
  migrations.establish(name, named.ranges, source, call.mustObey ? null : call.client);
  call.server.context.effects.forcePropagation();
  call.reply.ok();
}

function sourceNode({ nodes }: ClusterState, id: string): ClusterNode {
  const node = nodes.get(id);
  if (node === undefined) throw SOURCE_IS_UNKNOWN;
  if (node.isMyself) throw SOURCE_IS_TARGET;
  return node;
}

function idAt(call: ServerCall, i: number): string {
  if (i >= call.argc || call.length(i) !== ID_BYTES) throw SYNTAX_ERROR;
  return call.text(i);
}

/** CLUSTER SYNCSLOTS FINISH STATE success|failed NAME id [MESSAGE text], in any order. */
function finish(call: ServerCall, migrations: SlotMigrations): void {
  if (!call.mustObey) throw onlyForMigrations('finish');
  const given = new Map<string, string>();
  for (let i = 3; i < call.argc; i += 2) {
    const word = call.word(i);
    const isKnown = word === 'state' || word === 'name' || word === 'message';
    if (!isKnown || given.has(word) || i + 1 >= call.argc) throw SYNTAX_ERROR;
    given.set(word, word === 'name' ? idAt(call, i + 1) : call.text(i + 1));
  }
  const name = given.get('name');
  const state = given.get('state')?.toLowerCase();
  if (name === undefined || state === undefined) throw SYNTAX_ERROR;
  if (state !== 'success' && state !== 'failed') throw SYNTAX_ERROR;
  // A replica or an AOF may have lost track of a move, e.g. by a restart: its keys are deleted by other requests.
  migrations.finish(name, state, given.get('message') ?? '');
  call.server.context.effects.forcePropagation();
  call.reply.ok();
}
