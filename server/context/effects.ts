/**
 * The effects of commands: changes of keys (see key-changes.ts), and propagation to replicas and the append-only file.
 *
 * An execution unit is a command, or a transaction or script with all its commands. When it ends, its requests are
 * propagated as a whole, and then `Lifecycle.afterExecutionUnit` runs, e.g. to serve blocked clients.
 */

import type { Effects } from '../../datatypes/command/call.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import { Destination, Propagation, type PropagationSink } from '../../persistence/propagation.js';
import type { Request } from '../../protocol/request.js';
import { type Words, wordsAfter } from '../../protocol/words.js';
import { KeyChanges } from './key-changes.js';
import type { Lifecycle } from './lifecycle.js';

export class ServerEffects extends KeyChanges implements Effects {
  propagates = false;
  /** Whether the unit is unfinished while the event loop goes on: a slow script, or MIGRATE. */
  isSuspended = false;

  /** The `Destination` bits that commands may be propagated to. A script can restrict them with `redis.set_repl`. */
  destinations: number = Destination.all;

  private readonly propagation = new Propagation();
  private readonly lifecycle: Lifecycle;
  private isMuted = false;
  /** Nested commands that are running, e.g. 2 for a command within EXEC. */
  private depth = 0;
  /** Whether `finishUnit` must run when the unit ends. */
  private hasWorkAtEnd = false;
  /** Tasks of `afterUnit`. */
  private postponed: (() => void)[] = [];
  /** The index of the running command's database. */
  private database = 0;
  /** Whether the unit propagates each request alone: see `propagateSeparately`. */
  private isSeparate = false;
  /** Whether the running command has propagated other requests, or nothing, in place of its own. */
  isReplaced = false;
  propagatesResults = false;
  /** The arguments that `propagateArgumentAs` has replaced in the running command's request, by index. */
  private replacedArguments: Map<number, string> | null = null;
  /** The `Destination` bits to propagate the running command to even if it changes no data. */
  private forcedDestinations = 0;

  constructor(lifecycle: Lifecycle, reportError: (error: unknown) => void) {
    super(reportError);
    this.lifecycle = lifecycle;
  }

  /** Has `Lifecycle.afterExecutionUnit` run when the current unit ends. */
  notifyAtUnitEnd(): void {
    this.hasWorkAtEnd = true;
  }

  /** How many requests were propagated so far. */
  get propagatedCount(): number {
    return this.propagation.totalCount;
  }

  /** Whether the unit has made changes that are not propagated yet. */
  get hasPendingWrites(): boolean {
    return this.propagation.isPending;
  }

  /** Whether no command is running. */
  get isIdle(): boolean {
    return this.depth === 0;
  }

  /** Turns propagation off while the append-only file is loaded: its commands are in there already. */
  set muted(muted: boolean) {
    this.isMuted = muted;
    this.propagates = !muted && this.propagation.hasSinks;
  }

  /**
   * Whether a transaction or script is running or suspended, so that only a part of its changes is in the data.
   * A snapshot must not begin then; see `afterTransaction`.
   */
  get isMidTransaction(): boolean {
    return this.depth > 1 || this.isSuspended;
  }

  /** Runs `task` when no transaction or script is halfway: now, or when the unit ends. */
  afterTransaction(task: () => void): void {
    if (this.isMidTransaction) this.afterUnit(task);
    else task();
  }

  /** Runs `task` when the current unit has ended and is propagated; outside of commands, now. */
  afterUnit(task: () => void): void {
    if (this.depth === 0) return task();
    this.postponed.push(task);
    this.hasWorkAtEnd = true;
  }

  /** Marks the unit as suspended: the event loop goes on before its script ends. */
  suspendUnit(): void {
    this.isSuspended = true;
    this.hasWorkAtEnd = true;
  }

  addSink(sink: PropagationSink): void {
    this.propagation.add(sink);
    this.propagates = !this.isMuted;
  }

  removeSink(sink: PropagationSink): void {
    this.propagation.remove(sink);
    this.propagates = !this.isMuted && this.propagation.hasSinks;
  }

  /** Called before each command. @param database - Index of its database. */
  begin(database: number): void {
    this.depth++;
    this.database = database;
    this.isReplaced = false;
    this.propagatesResults = false;
    this.forcedDestinations = 0;
  }

  /**
   * Called after each command. Propagates its request if it changed data.
   *
   * @param dirtyBefore - The dirty counter before the command.
   */
  end(request: Request, dirtyBefore: number): void {
    if (this.propagates && !this.isReplaced) {
      // SAVE lowers the counter, and is no change.
      const all = this.dirty > dirtyBefore ? Destination.all : this.forcedDestinations;
      const destinations = all & this.destinations;
      if (destinations !== 0) this.queueRequest(request, destinations);
    }
    this.isReplaced = false;
    this.replacedArguments = null;
    this.forcedDestinations = 0;
    this.depth--;
    if (this.depth === 0 && this.hasWorkAtEnd) this.finishUnit();
  }

  private queueRequest(request: Request, destinations: number): void {
    const { propagation } = this;
    const isAlone = this.depth === 1 && !propagation.isPending;
    this.hasWorkAtEnd = true;
    if (this.replacedArguments !== null) {
      this.queueWords(this.database, replaced(request, this.replacedArguments), destinations);
      return;
    }
    try {
      if (isAlone) propagation.propagateAlone(this.database, request, destinations);
      else propagation.queue(this.database, request, destinations);
    } catch (error) {
      this.abandonPropagation(error);
    }
  }

  /** Drops all requests of the unit, as one of them could not be queued or written. */
  private abandonPropagation(error: unknown): void {
    this.reportError(error);
    this.attempt(() => this.propagation.discardUnit());
    this.attempt(() => this.lifecycle.propagationFailed());
  }

  private queueWords(database: number, request: Words, destinations?: number): void {
    try {
      this.propagation.queueWords(database, request, destinations);
    } catch (error) {
      this.abandonPropagation(error);
    }
  }

  private propagatePending(): void {
    try {
      this.propagation.propagatePending();
    } catch (error) {
      this.abandonPropagation(error);
      this.attempt(() => this.propagation.propagatePending());
    }
  }

  /** Ends a unit without a command, e.g. a slice of active expiry. */
  endBackgroundUnit(): void {
    if (this.hasWorkAtEnd && this.depth === 0) this.finishUnit();
  }

  /** Propagates the unit, tells the lifecycle, and runs postponed tasks. */
  private finishUnit(): void {
    this.hasWorkAtEnd = false;
    this.isSuspended = false;
    this.isSeparate = false;
    if (this.propagation.isPending) this.propagatePending();
    try {
      this.lifecycle.afterExecutionUnit();
    } catch (error) {
      this.reportError(error);
    }
    if (this.postponed.length === 0) return;
    for (const task of this.postponed.splice(0)) this.attempt(task);
  }

  private attempt(task: () => void): void {
    try {
      task();
    } catch (error) {
      this.reportError(error);
    }
  }

  propagateAs(request: Words, database?: Database): void {
    this.isReplaced = true;
    if (!this.propagates) return;
    this.queueWords(database?.id ?? this.database, request, this.destinations);
    this.hasWorkAtEnd = true;
  }

  usedNewerSyntax(how: 'translated' | 'verbatim' | 'own'): void {
    const isSent = this.propagates && (this.destinations & Destination.replicas) !== 0;
    this.lifecycle.newerSyntaxUsed(isSent && how !== 'translated', how === 'own');
  }

  propagateArgumentAs(i: number, text: string): void {
    this.replacedArguments ??= new Map();
    this.replacedArguments.set(i, text);
  }

  /** @param destinations - `Destination` bits. Default: all. */
  propagateBefore(database: Database, request: Words, destinations?: number): void {
    if (!this.propagates) return;
    this.queueWords(database.id, request, destinations);
    // Outside of commands, each request is a unit of its own.
    if (this.depth === 0 || this.isSeparate) this.propagatePending();
    else this.hasWorkAtEnd = true;
  }

  propagateSeparately(): void {
    if (this.isMidTransaction) return;
    this.isSeparate = true;
    this.hasWorkAtEnd = true;
  }

  propagateNothing(): void {
    this.isReplaced = true;
  }

  /** Propagates the running command to `destinations` even if it changes no data, e.g. PUBLISH to replicas. */
  forcePropagation(destinations: number = Destination.all): void {
    this.forcedDestinations = destinations;
  }
}

function replaced(request: Request, texts: ReadonlyMap<number, string>): Words {
  return wordsAfter([], request.argc, (i) => texts.get(i) ?? request.argument(i));
}
