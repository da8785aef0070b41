/**
 * Moves loaded keys to the owners of their slots, before the nodes form a cluster, which would delete them. Such keys
 * remain when a cluster stops during a migration, or crashes between a migration and the next save.
 */
import { scanKeys, slotsWithKeys } from '../../../datatypes/keyspace/slot-keys.js';
import type { Ref } from '../../../datatypes/store/arena.js';
import { copied } from '../../../protocol/bytes/byte-views.js';
import type { ReplyValue } from '../../../protocol/reply-decoder.js';
import type { RequestArgument } from '../../../protocol/request-writer.js';
import { failure } from '../storage.js';
import type { ValkeyServer } from '../valkey-server.js';
import { type ClusterLayout, ownersIn } from './layout.js';

const KEYS_AT_ONCE = 1000;

/** @param sources - The nodes whose keys must not be lost. @internal */
export function moveStrayKeys(
  nodes: readonly ValkeyServer[],
  sources: readonly ValkeyServer[],
  layout: ClusterLayout,
): void {
  const owners = ownersIn(layout);
  const ownerOf = (slot: number) => nodes[owners[slot] as number] as ValkeyServer;
  for (const from of sources) {
    const { databases, hiddenSlots } = from.engine.context.keyspace;
    // An unfinished import is hidden. Its source still has those keys.
    const slots = slotsWithKeys(databases).filter(
      (slot) => ownerOf(slot) !== from && !hiddenSlots?.has(slot),
    );
    if (slots.length === 0) continue;
    for (const slot of slots) copySlot(slot, from, ownerOf(slot));
    for (const owner of new Set(slots.map(ownerOf))) persist(owner);
    for (const slot of slots) run(from, 0, 'CLUSTER', 'FLUSHSLOT', slot, 'SYNC');
    persist(from);
  }
}

/** A key that the owner has too keeps its value there, unless the owner had not finished importing it. */
function copySlot(slot: number, from: ValkeyServer, to: ValkeyServer): void {
  const { databases, entries } = from.engine.context.keyspace;
  const isIncomplete = to.engine.context.keyspace.hiddenSlots?.has(slot);
  for (const database of databases.filter(({ keys }) => keys.size > 0)) {
    const { id } = database;
    let cursor = slot;
    do {
      const keys: Uint8Array[] = [];
      const collect = (ref: Ref) => keys.push(copied(entries.key(ref)));
      cursor = scanKeys(database, cursor, KEYS_AT_ONCE, collect, [slot, slot]);
      for (const key of keys) {
        if (!isIncomplete && run(to, id, 'EXISTS', key) === 1) continue;
        const expireAtMs = Math.max(0, Number(run(from, id, 'PEXPIRETIME', key)));
        const payload = run(from, id, 'DUMP', key) as Uint8Array | null;
        if (payload !== null) run(to, id, 'RESTORE', key, expireAtMs, payload, 'REPLACE', 'ABSTTL');
      }
    } while (cursor !== 0);
  }
}

function run(node: ValkeyServer, db: number, ...words: RequestArgument[]): ReplyValue {
  return node.inDatabase(db, (client) => client.unchecked(() => client.runAll(words)));
}

function persist({ engine: { aof, context, rdbSave }, warnings }: ValkeyServer): void {
  const { appendonly } = context.config.values;
  const isWritten = appendonly ? aof.flush() && aof.diskError === null : rdbSave.save();
  if (!isWritten)
    throw failure(
      'ERR_VALKEY_START',
      `Cannot start a cluster: ${warnings.last}`,
      rdbSave.lastFailure,
    );
  if (appendonly) aof.writer.syncNow();
}
