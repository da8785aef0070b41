/** The fields of MEMORY STATS. */
import type { MemoryReport } from '../keyspace/memory-usage.js';
import type { Server } from '../server.js';
import { allocatorFigures } from './allocator.js';

/** A size in bytes or a count; a ratio or a percentage; or the fields of a database. */
type MemoryField =
  | number
  | { readonly ratio: number }
  | { readonly fields: readonly (readonly [name: string, bytes: number])[] };
export type MemoryFields = readonly (readonly [name: string, value: MemoryField])[];

/** `part` divided by `whole`; 1 if `whole` is 0. */
export function ratioOf(part: number, whole: number): number {
  return whole === 0 ? 1 : part / whole;
}

const ratio = (part: number, whole: number) => ({ ratio: ratioOf(part, whole) });
const percentage = (part: number, whole: number) => ({
  ratio: whole <= 0 ? 0 : (part / whole) * 100,
});

export function memoryStats(server: Server): MemoryFields {
  const { memoryUsage } = server;
  const { keyspace } = server.context;
  const usage = memoryUsage.report();
  const { usedBytes: used, peakBytes: peak, datasetBytes: dataset } = usage;
  const net = Math.max(0, used - memoryUsage.startupBytes);
  const keys = keyspace.size;
  return [
    ['peak.allocated', peak],
    ['total.allocated', used],
    ['startup.allocated', memoryUsage.startupBytes],
    ...partFields(server, usage),
    ...databaseFields(server),
    ['overhead.total', usage.overheadBytes],
    ['db.dict.rehashing.count', 0],
    ['keys.count', keys],
    ['keys.bytes-per-key', keys === 0 ? 0 : Math.floor(net / keys)],
    ['dataset.bytes', dataset],
    ['dataset.percentage', percentage(dataset, net)],
    ['peak.percentage', percentage(used, peak)],
    ...allocatorFields(server, usage),
  ];
}

function partFields(
  { memoryUsage, primaryLink, replication }: Server,
  { clientsBytes }: MemoryReport,
): MemoryFields {
  const { parts } = memoryUsage;
  return [
    ['replication.backlog', parts.replicationBacklog()],
    ['replicas.repl.buffer', primaryLink.pendingBytes],
    ['clients.slaves', replication.surplusBytes],
    ['clients.normal', clientsBytes],
    ['cluster.links', parts.clusterLinks()],
    ['cluster.slot_import', parts.slotImport()],
    ['cluster.slot_export', parts.slotExport()],
    ['aof.buffer', parts.appendOnlyBuffer()],
    ['lua.caches', parts.scripts()],
    ['functions.caches', parts.functions()],
  ];
}

/** The tables of the databases that were ever used. Tables grow in place, so rehashing never takes memory. */
function databaseFields({ context: { keyspace } }: Server): MemoryFields {
  const shown = keyspace.databases.filter(({ wasUsed }) => wasUsed);
  const tables = keyspace.databases.reduce(
    (sum, { keys, expires }) => sum + keys.overheadBytes + expires.overheadBytes,
    0,
  );
  return [
    ...shown.map(({ id, keys, expires }) => {
      const fields = [
        ['overhead.hashtable.main', keys.overheadBytes],
        ['overhead.hashtable.expires', expires.overheadBytes],
      ] as const;
      return [`db.${id}`, { fields }] as const;
    }),
    ['overhead.db.hashtable.lut', tables],
    ['overhead.db.hashtable.rehashing', 0],
  ];
}

function allocatorFields({ context: { arena } }: Server, usage: MemoryReport): MemoryFields {
  const { active, allocated, resident } = allocatorFigures(arena, usage);
  const rss = usage.rssBytes;
  return [
    ['allocator.allocated', allocated],
    ['allocator.active', active],
    ['allocator.resident', resident],
    ['allocator.muzzy', arena.pool.spareBytes],
    ['allocator-fragmentation.ratio', ratio(active, allocated)],
    ['allocator-fragmentation.bytes', active - allocated],
    ['allocator-rss.ratio', ratio(resident, active)],
    ['allocator-rss.bytes', resident - active],
    ['rss-overhead.ratio', ratio(rss, resident)],
    ['rss-overhead.bytes', rss - resident],
    ['fragmentation', ratio(rss, allocated)],
    ['fragmentation.bytes', rss - allocated],
  ];
}
