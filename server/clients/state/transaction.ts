/** Transactions: the requests queued between MULTI and EXEC, and watched keys. */

import type { HeapGuard } from '../../../datatypes/heap.js';
import { TableKey } from '../../../datatypes/keyspace/key-table.js';
import type { Request } from '../../../protocol/request.js';
import type { RequestCopies } from '../../../protocol/request-copies.js';
import { SumOfDemands } from '../../command-table/demands.js';
import type { CommandEntry } from '../../command-table/table.js';
import type { Client } from './client.js';
import { CommandQueue } from './command-queue.js';

export class WatchedKey extends TableKey {
  /** The clients that watch the key, each with whether the key had already expired when WATCH was called. */
  readonly watchers = new Map<Client, boolean>();
}

/** Measured memory of a client's reference to a watched key. */
const WATCH_BYTES = 40;

interface TransactionContext {
  readonly keyspace: { readonly heap: HeapGuard };
  readonly requestCopies: RequestCopies;
}

/** A client's transaction. Created by its first MULTI or WATCH, and reused from then on. */
export class Transaction {
  /** Whether requests are being queued: after MULTI, until EXEC or DISCARD. */
  isOpen = false;
  /** Whether a request could not be queued, so that EXEC replies EXECABORT. */
  isAborted = false;
  /** Whether a watched key changed, so that EXEC replies null. */
  watchedKeyChanged = false;
  queue = new CommandQueue();
  readonly watched: WatchedKey[] = [];
  /** What the queued requests demand together. */
  demands = new SumOfDemands();
  /** The database that the last queued SELECT chooses; -1 without one. */
  selected = -1;
  /** The hash slot of the last EXEC or script whose keys were checked; null if it had none. */
  slot: number | null = null;
  /** Size of the requests from MULTI on, in RESP. */
  private wireBytes = 0;
  private readonly copies: RequestCopies;
  private readonly heap: HeapGuard;

  constructor({ keyspace, requestCopies }: TransactionContext) {
    this.heap = keyspace.heap;
    this.copies = requestCopies;
  }

  get memoryBytes(): number {
    return this.queue.memoryBytes + this.watched.length * WATCH_BYTES;
  }

  /** Size of the requests since MULTI, which EXEC has yet to run; 0 when the transaction is not open. */
  get openBytes(): number {
    return this.isOpen ? this.wireBytes : 0;
  }

  /** MULTI: requests are queued from now on. */
  open(multi: Request): void {
    this.isOpen = true;
    this.wireBytes = multi.wireBytes;
  }

  /** Queues a copy of a request, unless EXEC will fail anyway. */
  add(request: Request, entry: CommandEntry): void {
    this.wireBytes += request.wireBytes;
    if (this.isAborted || this.watchedKeyChanged) return;
    this.queue.add(request, entry, this.copies, this.heap);
    this.demands.add(entry.demandsOf(request));
  }

  /** Called when a request could not be queued. */
  abort(): void {
    this.isAborted = true;
    this.empty();
  }

  /** Ends the transaction. Watched keys are removed by `WatchedKeys`. */
  close(): void {
    this.isOpen = false;
    this.isAborted = false;
    this.watchedKeyChanged = false;
    this.empty();
  }

  private empty(): void {
    this.queue = new CommandQueue();
    this.demands = new SumOfDemands();
    this.selected = -1;
  }
}
