/**
 * Under a container's limit, writers wait for a snapshot that lags.
 *
 * Each old value that is changed or evicted goes to the snapshot's queue, even if the disk or the replica has no room. Clients
 * first get less time (see urgency.ts), which does not help if the receiver is what is slow. Valkey has no such wait.
 */
import type { SnapshotGuard } from '../../datatypes/keyspace/snapshot-guard.js';
import type { Request } from '../../protocol/request.js';
import type { Clients } from '../clients/clients.js';
import { HeldClients } from '../clients/held-clients.js';
import { type Client, INTERNAL_CLIENT_ID } from '../clients/state/client.js';
import { demandsOf } from '../command-table/demands.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { MemoryUsage } from './memory-usage.js';

const CHECK_MS = 5;
/** A snapshot fails if writers have waited this long without its receiver taking this much. */
const STALL = { ms: 5000, bytes: 4_000_000 } as const;
const STALLED =
  "writers have waited 5 seconds for a disk or replica to take 4 MB, and the container's memory cannot hold more of the snapshot";
/** Beyond this much input, the socket of a waiting client is not read. */
const MAX_INPUT_BYTES = 64 * 1024;

/** @internal */
export interface SnapshotWaitParts {
  readonly clients: Clients;
  readonly memoryUsage: MemoryUsage;
}

/** @internal */
export class SnapshotWait {
  /** The `used_memory` that fits in the container. The program sets it. */
  fittingBytes = Number.POSITIVE_INFINITY;

  private readonly context: ServerContext;
  private readonly memoryUsage: MemoryUsage;
  private readonly held: HeldClients;
  /** Each client that has waited may run one request, so that the first in line cannot starve the others. */
  private readonly waited = new WeakSet<Client>();
  private readonly unread = new Set<Client>();
  private isChecking = false;
  /** What a snapshot had delivered when it last made progress, and how long writers have waited since. */
  private readonly progress = new WeakMap<SnapshotGuard, { bytes: number; waitedMs: number }>();

  constructor(context: ServerContext, { clients, memoryUsage }: SnapshotWaitParts) {
    this.context = context;
    this.memoryUsage = memoryUsage;
    this.held = new HeldClients(clients);
  }

  /** The queue may take the pool's reserve, and half of the room that the data leaves. A replica cannot slow its primary down. */
  get isLagging(): boolean {
    const { arena, isReplica, keyspace } = this.context;
    if (keyspace.snapshot === null || isReplica) return false;
    const freeBytes = Math.max(0, this.fittingBytes - this.memoryUsage.currentBytes);
    return keyspace.snapshot.overflowBytes > arena.pool.reserveBytes + freeBytes / 2;
  }

  /** Whether the request has to wait; if so, its client is held. */
  holds(client: Client, entry: CommandEntry, request: Request): boolean {
    if (this.context.keyspace.snapshot === null || this.waited.delete(client)) return false;
    const isExempt = client.mustObey || client.id === INTERNAL_CLIENT_ID;
    if (isExempt || !client.limits.authenticated || !this.isLagging) return false;
    const { isWrite, mayReplicate } = demandsOf(client, entry, request);
    // PUBLISH changes no key, but a script without flags may.
    if (!isWrite && !(mayReplicate && (entry.runsScript || entry.isExec))) return false;
    this.held.hold(client);
    this.waited.add(client);
    this.checkSoon();
    return true;
  }

  /** Whether a client's socket must not be read for now. Reading resumes by itself. */
  stopsReading(client: Client): boolean {
    if (!this.isChecking || !isBackedUp(client)) return false;
    this.unread.add(client);
    return true;
  }

  private checkSoon(): void {
    if (this.isChecking) return;
    this.isChecking = true;
    this.context.background.later(CHECK_MS, () => {
      this.isChecking = false;
      this.check();
      if (this.held.size + this.unread.size > 0) this.checkSoon();
    });
  }

  private check(): void {
    for (const client of this.unread) {
      if (isBackedUp(client)) continue;
      this.unread.delete(client);
      if (!client.closed) client.transport?.resumeReading();
    }
    const { snapshot } = this.context.keyspace;
    if (snapshot !== null && this.held.size > 0 && this.isLagging) this.failIfStalled(snapshot);
    if (!this.isLagging) this.held.release();
  }

  /** It counts checks, so a pause of this process is not blamed on the receiver. */
  private failIfStalled(snapshot: SnapshotGuard): void {
    const last = this.progress.get(snapshot);
    if (last === undefined || snapshot.deliveredBytes >= last.bytes + STALL.bytes)
      this.progress.set(snapshot, { bytes: snapshot.deliveredBytes, waitedMs: 0 });
    else if (last.waitedMs >= STALL.ms) snapshot.fail(STALLED);
    else last.waitedMs += CHECK_MS;
  }
}

const isBackedUp = ({ closed, input, paused }: Client): boolean =>
  paused && !closed && input.unservedBytes > MAX_INPUT_BYTES;
