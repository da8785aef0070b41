/**
 * Passes the RDB file from a replica to a primary of the same data, if both use one directory.
 *
 * Each side speaks by holding a lock whose name is the message, so a message ends with its sender. The primary holds a request for
 * each of its replication IDs. A replica with such an ID gives up the file, and holds an offer that names the state in which it
 * left it. That lets the primary replace a file which it has never read, but not one that a third server has written since.
 * A primary offers a file from before its own ID in the same way, so that a replica can replace it after a failover.
 */
import { hash } from 'node:crypto';
import type { DiskLock } from '../../persistence/disk.js';
import type { ReplicationIds } from '../../replication/replication-ids.js';
import { orElse } from '../../runtime/probes.js';
import type { ServerContext } from '../context/context.js';

/** Matches the names of requests and offers. */
export const HANDOVER_NAME = /^handover-[0-9a-f]{40}$/;

/** For the present replication ID of the primary, and for the one before its promotion. */
const REQUESTS = ['request', 'request of a successor'] as const;

export class Handover {
  private readonly context: ServerContext;
  private readonly history: () => ReplicationIds;
  /** By name. Null while another server holds the same request. */
  private readonly requests = new Map<string, DiskLock | null>();
  private offered: DiskLock | null = null;

  constructor(context: ServerContext, history: () => ReplicationIds) {
    this.context = context;
    this.history = history;
  }

  get isAsking(): boolean {
    return this.requests.size > 0;
  }

  /** Whether a primary wants the file from this replica. One that has branched off does not get it while the old history continues. */
  isWanted(hasLink: boolean): boolean {
    const { id } = this.history();
    return this.isHeld(id, REQUESTS[0]) || (!hasLink && this.isHeld(id, REQUESTS[1]));
  }

  ask(): void {
    const names = this.history().all.map((id, i) => this.nameOf(id, REQUESTS[i] as string));
    if (this.requests.keys().some((name) => !names.includes(name))) this.withdraw();
    for (const name of names) this.requests.set(name, this.requests.get(name) ?? this.hold(name));
  }

  /** @param state - That of the file: see `FileClaim`. */
  offer(state: string): void {
    this.withdraw();
    this.offered = this.hold(this.nameOf(this.history().id, state));
  }

  get isOffering(): boolean {
    return this.offered !== null;
  }

  isOffered(state: string): boolean {
    return this.history().all.some((id) => this.isHeld(id, state));
  }

  withdraw(): void {
    for (const lock of [...this.requests.values(), this.offered]) lock?.release();
    this.requests.clear();
    this.offered = null;
  }

  private hold(name: string): DiskLock | null {
    const { config, disk } = this.context;
    return orElse(null, () => disk.lock(config.path('dir'), name));
  }

  private isHeld(id: string, message: string): boolean {
    const { config, disk } = this.context;
    return orElse(false, () => disk.isLocked(config.path('dir'), this.nameOf(id, message)));
  }

  private nameOf(id: string, message: string): string {
    return `handover-${hash('sha1', `${id} ${message} ${this.context.config.values.dbfilename}`)}`;
  }
}
