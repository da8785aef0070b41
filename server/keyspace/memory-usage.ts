/**
 * How much memory the server uses: for INFO, MEMORY STATS and the `maxmemory` limit.
 *
 * Used memory is the sum of the arena's blocks, exact; objects kept outside the arena, estimated; clients with their
 * buffers; and a fixed amount for the server itself. The limit is checked before each command, so the sum must be
 * cheap: whatever is kept outside the arena is counted as it comes and goes (`Arena.outsideBytes`), and a client is
 * measured after each of its turns if there is a limit, and otherwise once a second (see client-cron.ts).
 * The links of the cluster bus may be thousands, so they are measured ten times a second.
 */
import os from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { containerLimit } from '../../runtime/cgroup.js';
import type { Clients } from '../clients/clients.js';
import type { ServerContext } from '../context/context.js';
import { Sampled } from '../metrics/sampled.js';

/** Estimated memory of an empty server: commands, settings, shared buffers. */
const STARTUP_BYTES = 1024 * 1024;
/** Measured memory of a connection apart from its client, mostly Node's socket. */
const CONNECTION_BYTES = 3500;
const PEAK_PERIOD_MS = 100;

/** On Linux, Node reads this from /proc. Without that, or without a free descriptor, the peak stands in for it. */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return process.resourceUsage().maxRSS * 1024;
  }
}

/** The resident memory of the whole process, and the part of it that is V8's heap. */
function measureProcess(): { readonly rssBytes: number; readonly heapBytes: number } {
  return { rssBytes: residentBytes(), heapBytes: getHeapStatistics().total_physical_size };
}

/** Measured before there is any data. */
const EMPTY_PROCESS = measureProcess();

/** Memory of the machine. It does not change, and `totalmem` reads a file. */
const SYSTEM_BYTES = os.totalmem();
const CONTAINER_BYTES = containerLimit();

/** The parts whose memory is not data, in bytes. Most are made later than `MemoryUsage`. */
export interface MemoryUsageParts {
  readonly clients: Clients;
  readonly aof: { readonly bufferBytes: number };
  readonly replication: { readonly backlogBytes: number; readonly surplusBytes: number };
  readonly primaryLink: { readonly pendingBytes: number };
  readonly cluster: { readonly bus: { readonly allQueueBytes: number } } | null;
  readonly slotMigrations: { readonly importBytes: number; readonly exportBytes: number } | null;
  readonly scripts: {
    readonly cache: { readonly memoryBytes: number };
    readonly functions: { readonly memoryBytes: number };
  };
}

/** Functions that return the memory of parts that are not data, in bytes. */
function memoryOfParts(parts: MemoryUsageParts) {
  return {
    replicationBacklog: (): number => parts.replication.backlogBytes,
    /**
     * The bytes that wait for replicas, or to be applied here. They do not count for eviction, whose deletions add to
     * them.
     */
    replicaBuffers: (): number => parts.replication.surplusBytes + parts.primaryLink.pendingBytes,
    clusterLinks: (): number => parts.cluster?.bus.allQueueBytes ?? 0,
    /** Clients that are nodes whose slots come here, or go there, with what waits for them. */
    slotImport: (): number => parts.slotMigrations?.importBytes ?? 0,
    slotExport: (): number => parts.slotMigrations?.exportBytes ?? 0,
    /** The buffer of the append-only file. It does not count for eviction. */
    appendOnlyBuffer: (): number => parts.aof.bufferBytes,
    scripts: (): number => parts.scripts.cache.memoryBytes,
    functions: (): number => parts.scripts.functions.memoryBytes,
  } as const;
}

export type MemoryParts = ReturnType<typeof memoryOfParts>;

/** What INFO and MEMORY STATS report about memory, all measured at the same time. In bytes. */
export interface MemoryReport {
  /** Stored data, tables, clients' buffers, and the server itself. */
  readonly usedBytes: number;
  readonly peakBytes: number;
  /** Clients other than replicas and nodes whose slots move, with their buffers, as last measured. */
  readonly clientsBytes: number;
  /** Everything but keys and values: the server, its clients, and the hash tables of the databases. */
  readonly overheadBytes: number;
  /** Keys and values. */
  readonly datasetBytes: number;
  /** Resident memory of the whole process. */
  readonly rssBytes: number;
  /** Resident memory of Node itself, including V8's heap. */
  readonly runtimeBytes: number;
}

export class MemoryUsage {
  readonly startupBytes = STARTUP_BYTES;
  readonly totalSystemBytes = SYSTEM_BYTES;
  /** The container's memory limit as last read; 0 if there is none. */
  containerLimitBytes = CONTAINER_BYTES;
  readonly parts: MemoryParts;

  private readonly context: ServerContext;
  private readonly clients: Clients;
  /** `parts.clusterLinks`, as last measured. */
  private clusterLinkBytes = 0;
  private readonly process = new Sampled(measureProcess);
  private peak = 0;
  private peakMs: number;

  constructor(context: ServerContext, parts: MemoryUsageParts) {
    this.context = context;
    this.clients = parts.clients;
    this.parts = memoryOfParts(parts);
    this.peakMs = context.startedAtMs;
    context.cron.every('memory', () => this.note(), PEAK_PERIOD_MS);
    this.updatePeak(STARTUP_BYTES);
  }

  /** Resident memory of the whole process. */
  get rssBytes(): number {
    return this.process.value.rssBytes;
  }

  /** Used memory in bytes. Measures all clients. */
  get usedBytes(): number {
    this.clients.countMemory();
    return this.note();
  }

  /** Like `usedBytes`, but with clients as last measured: slightly out of date, and cheap. */
  private note(): number {
    this.clusterLinkBytes = this.parts.clusterLinks();
    const bytes = this.currentBytes;
    this.updatePeak(bytes);
    return bytes;
  }

  /** Like `note`, with the links of the cluster bus as last measured too. Does not update the peak. */
  get currentBytes(): number {
    const { arena } = this.context;
    return (
      this.fixedBytes +
      arena.usedBytes +
      arena.outsideBytes +
      arena.bufferBytes +
      this.clientBytes +
      this.partBytes
    );
  }

  get peakBytes(): number {
    this.updatePeak(this.usedBytes);
    return this.peak;
  }

  /** When the most memory was in use. ms since 1970. */
  get peakAtMs(): number {
    return this.peakMs;
  }

  /** Memory of all clients other than replicas, in bytes. Measures each of them. */
  get clientsBytes(): number {
    return this.clients.countMemory();
  }

  /** Used memory that does not count for eviction, in bytes. */
  get notCountedBytes(): number {
    const { appendOnlyBuffer, replicaBuffers, slotExport } = this.parts;
    const { arena, config } = this.context;
    // Beyond this bound, clients that do not read could make memory grow without end.
    const pinnedBytes = Math.min(arena.pinnedOnlyBytes, config.values.maxmemory);
    return (
      replicaBuffers() + slotExport() + appendOnlyBuffer() + pinnedBytes + arena.transientBytes
    );
  }

  /** The memory in use now. Takes the same time however many clients there are. */
  report(): MemoryReport {
    const usedBytes = this.note();
    const { clientBytes } = this;
    const clientsBytes = clientBytes - this.parts.slotImport() - this.parts.slotExport();
    let overheadBytes = this.fixedBytes + clientBytes + this.partBytes;
    for (const { keys, expires } of this.context.keyspace.databases) {
      overheadBytes += keys.overheadBytes + expires.overheadBytes;
    }
    const datasetBytes = Math.max(0, usedBytes - overheadBytes);
    const peakBytes = this.peak;
    const { rssBytes, heapBytes } = this.process.value;
    const runtimeBytes = EMPTY_PROCESS.rssBytes - EMPTY_PROCESS.heapBytes + heapBytes;
    return {
      usedBytes,
      peakBytes,
      clientsBytes,
      overheadBytes,
      datasetBytes,
      rssBytes,
      runtimeBytes,
    };
  }

  /** The server itself and its connections, without the clients' own memory. */
  private get fixedBytes(): number {
    return STARTUP_BYTES + this.clients.size * CONNECTION_BYTES;
  }

  private get clientBytes(): number {
    return this.clients.notedBytes - this.clients.excludedBytes;
  }

  private get partBytes(): number {
    const { parts } = this;
    return (
      parts.replicationBacklog() +
      parts.replicaBuffers() +
      this.clusterLinkBytes +
      (this.context.keyspace.memos?.bytes ?? 0) +
      parts.appendOnlyBuffer() +
      parts.scripts() +
      parts.functions()
    );
  }

  private updatePeak(bytes: number): void {
    if (bytes <= this.peak) return;
    this.peak = bytes;
    this.peakMs = this.context.clock.now();
  }
}
