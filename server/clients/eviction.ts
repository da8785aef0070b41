/**
 * `maxmemory-clients`: closes the clients with the largest buffers when all clients together exceed it. Valkey:
 * evictClients.
 *
 * Memory is noted at the end of each turn. Before any client is closed, all of them are counted anew. Clients with
 * CLIENT NO-EVICT count but stay: when only such clients are left, the cron looks again.
 *
 * Clients are also closed when a load or a primary's stream needs the part of V8's heap that they hold.
 */
import { bytesWithin } from '../config/parameters/types.js';
import type { ServerContext } from '../context/context.js';
import type { Clients } from './clients.js';
import type { Client } from './state/client.js';
import { freedHeapBytesOf, isServerLink } from './state/memory.js';

/** A lower limit would keep all clients out. */
const MIN_LIMIT_BYTES = 128 * 1024;
const PERIOD_MS = 100;
/** Less of V8's heap than this is not worth any client's connection. */
const MIN_FREED_BYTES = 1024 * 1024;

export class ClientEviction {
  private readonly context: ServerContext;
  private readonly clients: Clients;
  /** The last check found the limit exceeded, and no evictable client. */
  private hasNoEvictable = false;
  /** Whether all clients must be recounted: their memory is not tracked while there is no limit. */
  private mustCount = true;

  constructor(context: ServerContext, clients: Clients) {
    this.context = context;
    this.clients = clients;
    context.config.onChange('maxmemory-clients', () => {
      this.mustCount = true;
      return undefined;
    });
    context.cron.every('client eviction', () => this.checkAgain(), PERIOD_MS);
  }

  /** Whether there is a limit. */
  get isOn(): boolean {
    return this.context.config.values.maxmemoryClients.amount !== 0;
  }

  /** Closes clients when their noted memory exceeds the limit. */
  check(): void {
    if (!this.isOn) return;
    const isExceeded = !this.hasNoEvictable && this.clients.limitedBytes >= this.limitBytes;
    if (this.mustCount || isExceeded) this.evict();
  }

  /** As `check`, before the request runs for which a client's query buffer has grown. */
  checkGrowthOf(client: Client): void {
    if (!this.isOn) return;
    this.clients.noteMemory(client);
    this.check();
  }

  /** As `check`, even when the last one found no evictable client. */
  private checkAgain(): void {
    this.hasNoEvictable = false;
    this.check();
  }

  /** Closes clients, the largest first, until all of them are within the limit. */
  private evict(): void {
    const { clients, limitBytes } = this;
    const { log } = this.context;
    this.hasNoEvictable = false;
    this.mustCount = false;
    clients.countMemory();
    if (clients.limitedBytes < limitBytes) return;
    for (const client of this.largestFirst()) {
      this.close(client);
      if (clients.limitedBytes < limitBytes) return;
    }
    this.hasNoEvictable = true;
    log.warning('Over client maxmemory after evicting all evictable clients');
  }

  /** Closes the clients that hold most of the heap, until `hasRoom` holds. That is slow, so each round frees half. */
  evictFromHeap(hasRoom: () => boolean): void {
    const { clients } = this;
    const holders = [...clients.values()]
      .filter((client) => isEvictable(client) && client !== clients.serving)
      .map((client) => ({ client, bytes: freedHeapBytesOf(client) }))
      .sort((one, other) => one.bytes - other.bytes);
    let left = holders.reduce((sum, { bytes }) => sum + bytes, 0);
    while (left >= MIN_FREED_BYTES && !hasRoom()) {
      this.context.log.warning('The data needs the JavaScript heap that clients hold');
      for (const goal = left / 2; left > goal;) {
        const { bytes, client } = holders.pop() as (typeof holders)[number];
        this.close(client);
        left -= bytes;
      }
    }
  }

  private close(client: Client): void {
    this.context.log.notice(`Evicting client: ${this.clients.describe(client)}`);
    this.context.stats.evictedClients++;
    this.clients.closeNow(client);
  }

  /** Infinite without a limit: also when it is a share of a `maxmemory` that is not set. */
  private get limitBytes(): number {
    const { maxmemory, maxmemoryClients } = this.context.config.values;
    const bytes = bytesWithin(maxmemoryClients, maxmemory);
    return bytes === 0 ? Number.POSITIVE_INFINITY : Math.max(bytes, MIN_LIMIT_BYTES);
  }

  private largestFirst(): Client[] {
    const evictable = [...this.clients.values()].filter(isEvictable);
    return evictable.sort((one, other) => other.stats.notedBytes - one.stats.notedBytes);
  }
}

/** Other servers, clients inside the process and those with CLIENT NO-EVICT stay. */
function isEvictable(client: Client): boolean {
  return !isServerLink(client) && !client.options.noEvict && client.transport?.isSocket === true;
}
