/** Passes the data of a stopped engine, and what it knew about that data, to the engine that replaces it. */

import type { Config } from '../server/config/config.js';
import type { Server } from '../server/server.js';
import { withData } from './direct-access.js';
import { PrivateDisk } from './private-disk.js';
import type { KeptData, RestartFacts, RestartSource } from './restart-source.js';
import { flush, restore } from './restore.js';
import { Snapshot } from './snapshot.js';

/** @param startup - The settings that the next engine gets. */
export function factsOf(previous: Server, startup: Config): RestartFacts {
  const { config, disk } = previous.context;
  const dir = disk instanceof PrivateDisk ? disk.path : startup.path('dir');
  const isGone = disk instanceof PrivateDisk && !disk.exists;
  const aof = previous.aof.isCurrent && config.path('dir') === dir && !isGone ? 'current' : 'stale';
  return {
    aof: startup.values.appendonly ? aof : 'none',
    mayHaveRdb: !config.isPrivate || disk.stat(previous.rdbSave.path) !== null,
    isMemoryWhole: previous.context.dataset.hasAllData,
  };
}

/** Call it before `next` loads anything: a replica keeps expired keys, and the position that its files record. */
export function inheritRole(next: Server, previous: Server, kept: KeptData): void {
  const hasSameData = kept === 'all' && previous.context.dataset.hasAllData;
  next.missingData.inherit(previous.missingData, hasSameData);
  if (hasSameData) next.rdbSave.ownership.claim.inherit(previous.rdbSave.ownership.claim);
  const { downSinceMs } = previous.primaryLink.handshake;
  if (hasSameData && downSinceMs >= 0)
    next.primaryLink.handshake.downSinceMs = downSinceMs + previous.context.peerClock.omittedMs;
  if (kept !== 'none')
    next.context.config.override('replicaof', previous.context.config.values.replicaof || 'no one');
}

/** Fills an engine that has started, unless it has loaded its files. @throws {Error} */
export function inheritData(next: Server, previous: Server, source: RestartSource): void {
  if (source === 'files') return;
  if (source === 'nothing') {
    flush(next);
    return rewriteAof(next);
  }
  // Hidden keys and unfinished imports belong to the offset too: the replicas have them, or the primary relies on them.
  const { importedSlots, replication } = previous.lifecycle.datasetExtras();
  restore(next, Snapshot.take(previous, true), { expiry: 'unchanged' });
  for (const slots of importedSlots) next.lifecycle.slotImportLoaded(slots);
  if (importedSlots.length > 0) rewriteAof(next);
  if (replication !== null) next.lifecycle.positionLoaded(replication);
}

/** @throws {Error} */
export function rewriteAof(engine: Server): void {
  if (!withData(engine, () => engine.aof.rewriteFromMemory()))
    throw new Error('Cannot restart the server: the append-only file cannot be rewritten');
}

/** The warning for DEBUG CRASH-AND-RECOVER. */
export function crashWarning(
  { context }: Server,
  source: RestartSource,
  { aof }: RestartFacts,
): string {
  const losses = {
    none: `the changes since the last save (${context.effects.dirty})`,
    stale: 'the changes that the outdated AOF is missing',
    current: 'no keys, because the AOF is complete',
  };
  const loss = source === 'nothing' ? `all keys (${context.keyspace.size})` : losses[aof];
  return `DEBUG CRASH-AND-RECOVER discards ${loss}. Settings and users return to those of startup.`;
}
