/** Watchers: each checks one promise that the server must keep in every trial. */
import type { Database } from '../../datatypes/keyspace/database.js';
import { isCollection } from '../../datatypes/store/collection.js';
import type { Server } from '../../server/server.js';
import type { Stage } from './stage.js';

export interface Watcher {
  readonly promise: string;
  /** @returns A description of the fault; null if there is none. */
  look(stage: Stage): string | null;
}

/** The limits for one step: a thousand times the cost of a usual one. */
const MAX_CPU_MS = 2000;
const MAX_HEAP_BYTES = 100 * 1024 * 1024;

/** Checked after each step. */
export const STEP_WATCHERS: readonly Watcher[] = [
  {
    promise: 'No unexpected error occurs',
    look: ({ server, unexpected }) =>
      unexpected[0] ??
      (server.context.stats.unexpectedErrors > 0 ? 'The error was counted, but not logged' : null),
  },
  {
    promise: 'Clients receive only complete replies',
    look: ({ visitors }) =>
      [...visitors.values()].find(({ fault }) => fault !== null)?.fault ?? null,
  },
  {
    promise: 'No step takes too much CPU time',
    look: ({ cost }) => (cost.cpuMs > MAX_CPU_MS ? `A step took ${cost.cpuMs} ms` : null),
  },
  {
    promise: 'Other clients get replies',
    look: (stage) => (stage.answersOthers() || mayHold(stage.server) ? null : 'PING got no reply'),
  },
  {
    promise: 'No request fills the heap',
    look: ({ cost }) =>
      cost.heapBytes > MAX_HEAP_BYTES ? `The heap grew by ${cost.heapBytes} bytes` : null,
  },
  {
    promise: 'OOM means that nothing changed',
    look: ({ changedByOom }) => changedByOom[0] ?? null,
  },
  { promise: 'All data structures are consistent', look: ({ server }) => structureFault(server) },
];

/** Checked at the end, when all clients are disconnected, the server is closed and its data is deleted. */
export const END_WATCHERS: readonly Watcher[] = [
  {
    promise: 'All memory is released',
    look: ({
      server: {
        context: { arena },
      },
    }) =>
      leftovers({
        blocks: arena.liveBlocks,
        bytes: arena.usedBytes,
      }),
  },
  {
    promise: 'No state of disconnected clients is left',
    look: ({ server: { blockedClients, clients, pause, pubsub, watchedKeys } }) =>
      leftovers({
        clients: clients.size,
        'blocked clients': blockedClients.count,
        'keys that clients wait for': blockedClients.keyCount,
        'clients with a timeout': blockedClients.timedCount,
        'watched keys': watchedKeys.keyCount,
        'paused clients': pause.held.size,
        channels: pubsub.count('channel'),
        patterns: pubsub.count('pattern'),
      }),
  },
  {
    promise: 'All files are closed',
    look: ({ disk }) => leftovers({ 'open files': disk.openFiles }),
  },
];

/** Whether other clients may get no reply: during CLIENT PAUSE or debugging, with a full disk, or after a shutdown. */
function mayHold({ aof, clients, gate, pause }: Server): boolean {
  const isHeld = pause.scope !== null || gate.session !== null;
  return isHeld || clients.isClosed || aof.diskError !== null;
}

/** Lists the counts that are not zero; null if all are. */
function leftovers(counts: Readonly<Record<string, number>>): string | null {
  const left = Object.entries(counts).filter(([, count]) => count !== 0);
  return left.length === 0 ? null : left.map(([name, count]) => `${name}: ${count}`).join(', ');
}

function structureFault({ context: { keyspace } }: Server): string | null {
  try {
    for (const database of keyspace.databases) if (database.keys.size > 0) checkAll(database);
    return null;
  } catch (error) {
    return String(error);
  }
}

/** A data structure that can check its invariants. */
interface Checked {
  check?(): void;
}

function checkAll(database: Database): void {
  const { expires, keys, keyspace, keysWithVolatileFields: volatile, listedKeys } = database;
  const { collections, entries } = keyspace;
  for (const table of [keys, expires, volatile, listedKeys]) table.check();
  keys.forEach((ref) => {
    if (!isCollection(entries.encoding(ref))) return;
    const value: Checked & { readonly table: Checked | null } = collections.peek(
      entries.type(ref),
      entries.value(ref),
    );
    value.check?.();
    value.table?.check?.();
  });
}
