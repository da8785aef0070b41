/** Moves slots between nodes of a test's cluster, step by step, as tools do it by CLUSTER SETSLOT and MIGRATE. */
import type { SlotRange } from '../../../datatypes/keyspace/slots.js';
import { LOOPBACK_ADDRESS } from '../../clients/process-transport.js';
import { createInternalClient } from '../internal-client.js';
import { LocalConnection } from '../local-connection.js';
import type { ValkeyServer } from '../valkey-server.js';
import { clusterOf } from './begin.js';

/** Each step of a move waits for replicas, so many slots move at a time. */
const SLOTS_AT_ONCE = 50;
const KEYS_AT_ONCE = 100;
const TIMEOUT_MS = 60_000;

/** @param nodes - All that are not closed. */
export async function moveSlots(
  nodes: readonly ValkeyServer[],
  ranges: readonly SlotRange[],
  to: ValkeyServer,
): Promise<void> {
  const slots = ranges.flatMap(([first, last]) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i),
  );
  const moveNext = async () => {
    for (let slot = slots.shift(); slot !== undefined; slot = slots.shift()) {
      const owner = clusterOf(to).state.slots.ownerOf(slot);
      const from = nodes.find((node) => clusterOf(node).state.self.id === owner?.id);
      if (from === undefined) throw new Error(`Cannot move slot ${slot}: no node serves it`);
      if (from !== to) await moveSlot(slot, from, to);
    }
  };
  await Promise.all(Array.from({ length: SLOTS_AT_ONCE }, moveNext));
}

async function moveSlot(slot: number, from: ValkeyServer, to: ValkeyServer): Promise<void> {
  const connect = ({ engine }: ValkeyServer) => new LocalConnection(engine, createInternalClient);
  const [source, target] = [connect(from), connect(to)];
  const [sourceId, targetId] = [clusterOf(from).state.self.id, clusterOf(to).state.self.id];
  const { requirepass } = to.engine.context.config.values;
  const login = requirepass === '' ? [] : ['AUTH', requirepass];
  const address = [LOOPBACK_ADDRESS, to.port, '', 0, TIMEOUT_MS];
  try {
    await target.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', sourceId);
    await source.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', targetId);
    for (;;) {
      const keys = await source.call('CLUSTER', 'GETKEYSINSLOT', slot, KEYS_AT_ONCE);
      if (!Array.isArray(keys) || keys.length === 0) break;
      await source.call('MIGRATE', ...address, ...login, 'KEYS', ...(keys as string[]));
    }
    await target.call('CLUSTER', 'SETSLOT', slot, 'NODE', targetId);
    await source.call('CLUSTER', 'SETSLOT', slot, 'NODE', targetId);
  } finally {
    source.close();
    target.close();
  }
}
