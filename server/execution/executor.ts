/**
 * Runs requests: the gate's checks, the command, then statistics, MONITOR and propagation. Valkey: processCommand and
 * call.
 */

import type { Command } from '../../datatypes/command/command.js';
import type { HeapGuard } from '../../datatypes/heap.js';
import { OutOfMemoryError } from '../../datatypes/store/page-reserve.js';
import { parseSafeInteger } from '../../protocol/bytes/numbers.js';
import { internalErrorOf, isTooLongForText, TOO_LONG_FOR_TEXT } from '../../protocol/misuse.js';
import { transactionRefused } from '../../protocol/refusals/commands.js';
import {
  ARENA_FULL,
  HEAP_FULL,
  INTERNAL_ERROR,
  NO_MEMORY,
} from '../../protocol/refusals/common.js';
import { Refusal } from '../../protocol/refusals/refusal.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { Tracking } from '../client-tracking/tracking.js';
import type { CallMaker, ClientCall } from '../clients/call.js';
import type { Clients } from '../clients/clients.js';
import type { ClientPause } from '../clients/pause.js';
import type { Replies } from '../clients/replies.js';
import type { BlockedRequest, DeferredReply } from '../clients/state/blocked-request.js';
import type { Client } from '../clients/state/client.js';
import type { CommandQueue } from '../clients/state/command-queue.js';
import { ReplyMode } from '../clients/state/options.js';
import type { TrackingState } from '../clients/state/tracking-state.js';
import type { Transaction } from '../clients/state/transaction.js';
import type { Redirects } from '../cluster/redirects.js';
import { demandsOf } from '../command-table/demands.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import { printableNameOf } from '../command-table/unknown-command.js';
import type { ServerContext } from '../context/context.js';
import type { ServerEffects } from '../context/effects.js';
import type { ExpiryPolicy } from '../keyspace/expiry-policy.js';
import type { Maxmemory } from '../keyspace/maxmemory.js';
import type { SnapshotWait } from '../keyspace/snapshot-wait.js';
import type { Stats } from '../metrics/stats.js';
import type { Monitors } from '../pubsub/monitor.js';
import type { PushQueue } from '../pubsub/push-queue.js';
import type { DialectCommands } from '../redis/dialect-commands.js';
import type { ReplicaLimits } from '../replication/replica/limits.js';
import type { PrimaryStream } from '../replication/replica/primary-stream.js';
import type { Replication } from '../replication/replication.js';
import type { Access } from './access.js';
import type { Accounting } from './accounting.js';
import type { Gate } from './gate.js';
import type { HotKeys } from './hot-keys.js';
import type { Interceptor } from './interceptor.js';
import { propagateResults } from './results.js';
import { type CallStart, type CommandRunner, SuspendedCommands } from './suspended.js';
import { SHORT_REQUEST_BYTES, Timing } from './timing.js';
import type { UnitTime } from './unit-time.js';
import type { WatchedKeys } from './watched-keys.js';

/** Errors that redirect a client, or say that the cluster cannot serve its keys now. */
const REDIRECTION_CODES: ReadonlySet<string> = new Set([
  'REDIRECT',
  'MOVED',
  'ASK',
  'TRYAGAIN',
  'CROSSSLOT',
  'CLUSTERDOWN',
]);

export interface ExecutorParts {
  readonly commands: CommandTable;
  readonly dialectCommands: Pick<DialectCommands, 'refused' | 'reworded'>;
  readonly clients: Clients;
  readonly replies: Pick<Replies, 'outputOf' | 'error'>;
  readonly pushes: Pick<PushQueue, 'isWaiting' | 'release'>;
  readonly gate: Pick<Gate, 'session' | 'refuse' | 'allowsFastPath'>;
  /** Null for a server without a cluster. */
  readonly redirects: Pick<Redirects, 'isServedHere'> | null;
  readonly replicaLimits: Pick<ReplicaLimits, 'holds' | 'isReadOnlyFor'>;
  readonly primaryStream: Pick<PrimaryStream, 'holds' | 'requestFailed'>;
  readonly replication: Pick<Replication, 'refuseReply'>;
  readonly access: Pick<Access, 'isLimited' | 'allowsAtOnce' | 'refuseQueued'>;
  readonly maxmemory: Pick<Maxmemory, 'hasRoomFor'>;
  readonly snapshotWait: Pick<SnapshotWait, 'holds' | 'reclaim'>;
  readonly pause: Pick<ClientPause, 'scope' | 'held' | 'holds'>;
  readonly expiryPolicy: Pick<ExpiryPolicy, 'varies' | 'choose'>;
  readonly watchedKeys: Pick<WatchedKeys, 'endTransaction'>;
  readonly monitors: Pick<Monitors, 'count' | 'feed'>;
  readonly tracking: Pick<Tracking, 'clientCount' | 'remember'>;
  readonly accounting: Pick<Accounting, 'record'>;
  readonly hotKeys: Pick<HotKeys, 'gap' | 'sample'>;
  readonly unitTime: Pick<UnitTime, 'begin' | 'end'>;
  readonly makeCall: CallMaker;
}

export class Executor implements CommandRunner {
  readonly timing: Timing;
  readonly suspended: SuspendedCommands;
  /** Gets all requests in place of `execute`; set only by the test API. */
  interceptor: Interceptor | null = null;
  running: CommandEntry | null = null;

  private readonly context: ServerContext;
  private readonly parts: ExecutorParts;
  private readonly clients: Clients;
  private readonly gate: ExecutorParts['gate'];
  private readonly access: ExecutorParts['access'];
  private readonly pushes: ExecutorParts['pushes'];
  private readonly effects: ServerEffects;
  private readonly heap: HeapGuard;
  private readonly stats: Stats;
  /** The calls of requests that just came, of blocked requests that are rerun, and of requests in a transaction. */
  private readonly call: ClientCall;
  private readonly rerunCall: ClientCall;
  private readonly queuedCall: ClientCall;
  /** The client for which `Gate.allowsFastPath` has held in this turn; null after any request that passed the gate. */
  private fastPathClient: Client | null = null;
  /** Whether each command of that client still needs a check of ACL, its key's slot, or `maxmemory`. */
  private isLimited = false;
  /** Whether that client may only read. */
  private isReadOnly = false;
  /** How many error replies are already counted for some command: EXEC does not fail when one of its commands does. */
  private attributedErrors = 0;

  constructor(context: ServerContext, parts: ExecutorParts) {
    const { clients, makeCall } = parts;
    this.context = context;
    this.parts = parts;
    this.clients = clients;
    this.gate = parts.gate;
    this.access = parts.access;
    this.pushes = parts.pushes;
    this.effects = context.effects;
    this.heap = context.keyspace.heap;
    this.stats = context.stats;
    this.timing = new Timing(context);
    this.suspended = new SuspendedCommands(context, parts, this);
    const nobody = clients.make(null);
    this.call = makeCall(nobody);
    this.rerunCall = makeCall(nobody);
    this.queuedCall = makeCall(nobody);
    this.call.mayBlock = true;
    this.rerunCall.mayBlock = true;
  }

  /** Called before the first request of a turn. @param atMs - On the scale of `Clock.elapsedMs`. */
  beginTurn(atMs: number): void {
    this.timing.beginTurn(atMs);
  }

  /** Called after the last request of a turn. */
  endTurn(): void {
    this.fastPathClient = null;
    this.timing.endTurn();
  }

  /** Runs a request. An unexpected exception is logged and counted, and the client gets an error reply. */
  serve(client: Client, request: Request, entry = this.parts.commands.resolve(request)): void {
    const { reply } = this.clients;
    const sentBytes = client.stats.netOutputBytes;
    const repliedBytes = reply.pendingBytes;
    try {
      if (this.interceptor === null) this.execute(client, request, entry);
      else this.interceptor.execute(client, request, entry);
    } catch (error) {
      const refusal = isTooLongForText(error) ? TOO_LONG_FOR_TEXT : INTERNAL_ERROR;
      if (refusal === INTERNAL_ERROR) this.context.unexpected('in a request', error);
      const hasReply =
        client.stats.netOutputBytes !== sentBytes || reply.pendingBytes !== repliedBytes;
      this.giveUp(client, request, entry, hasReply ? null : refusal);
    }
  }

  /** @param refused - Why the request must not run, if that is known already. */
  execute(
    client: Client,
    request: Request,
    known: CommandEntry | undefined,
    refused: Refusal | null = null,
  ): void {
    const { call } = this;
    const entry = client.mustObey ? this.parts.commands.resolveObeyed(request, known) : known;
    call.reply = this.clients.reply;
    if (entry?.takesFastPath && refused === null && this.maySkipGate(client, request, entry)) {
      const { transaction } = client;
      if (transaction?.isOpen) enqueue(transaction, client, call.reply, request, entry);
      else this.runFast(call, client, request, entry);
      return;
    }
    this.admit(call, client, request, entry, refused);
    this.fastPathClient = null;
  }

  /** Whether a command on the fast path may run, or be queued, without asking the gate. */
  private maySkipGate(client: Client, request: Request, entry: CommandEntry): boolean {
    if (!entry.arityFits(request.argc) || request.maxWireBytes >= SHORT_REQUEST_BYTES) return false;
    if (client.transaction?.isOpen && (entry.isNoMulti || entry.runsInMulti)) return false;
    if (this.fastPathClient !== client) {
      const isWatched = this.timing.isExact || this.clients.tracer !== null;
      if (isWatched || !this.gate.allowsFastPath(client)) return false;
      this.fastPathClient = client;
      this.isLimited =
        this.access.isLimited(client) ||
        this.parts.redirects !== null ||
        this.context.config.values.maxmemory !== 0;
      this.isReadOnly = this.parts.replicaLimits.isReadOnlyFor(client);
    }
    if (this.isReadOnly && entry.isWrite) return false;
    return !this.isLimited || this.passesQuickChecks(client, request, entry);
  }

  private passesQuickChecks(client: Client, request: Request, entry: CommandEntry): boolean {
    const { maxmemory, redirects } = this.parts;
    const isHere = redirects === null || client.mustObey || redirects.isServedHere(entry, request);
    return (
      isHere && this.access.allowsAtOnce(client, entry, request) && maxmemory.hasRoomFor(entry)
    );
  }

  /** As `admit` and `run`, without all that is not needed on the fast path. */
  private runFast(call: ClientCall, client: Client, request: Request, entry: CommandEntry): void {
    const { clients, effects, timing } = this;
    const { reply } = call;
    const replyStart = reply.pendingBytes;
    const dirtyBefore = effects.dirty;
    reply.resp = client.resp;
    this.bindCall(call, client, request, entry);
    clients.executing = client;
    this.attributedErrors = reply.errors;
    if (!entry.hasBoundedTime) timing.endBatch();
    this.heap.beginWork();
    effects.begin(call.db.id);
    try {
      this.running = entry;
      try {
        entry.run(call);
        if (effects.propagatesResults) propagateResults(call, entry, dirtyBefore);
      } catch (error) {
        this.failed(call, entry, error, replyStart, dirtyBefore);
      }
      this.running = null;
      this.count(call, entry);
      if (reply.errors !== this.attributedErrors) this.countFailure(call, entry);
      const replyBytes = reply.pendingBytes - replyStart;
      if (!entry.hasBoundedTime || !timing.addToBatch(entry, replyBytes)) {
        this.timeLast(call, entry, replyBytes);
      }
    } catch (error) {
      this.failedAfter(entry, error);
    }
    effects.end(request, dirtyBefore);
    clients.executing = null;
    if (this.pushes.isWaiting) this.pushes.release(client);
  }

  /** Reruns a blocked request. The gate let it pass before, and MONITOR has shown it. */
  runAgain(blocked: BlockedRequest): void {
    const { rerunCall } = this;
    const { client } = blocked;
    this.timing.readClock();
    rerunCall.reply = this.parts.replies.outputOf(client);
    rerunCall.blocked = blocked;
    this.admit(rerunCall, client, blocked.request, blocked.entry, null);
    if (client.paused) client.postponed = blocked;
    else if (!client.blocked) this.clients.tracer?.unblocked(client);
  }

  /** Ends a blocked request with a reply, without running it again. */
  finish(blocked: BlockedRequest, answer: DeferredReply): void {
    const { rerunCall } = this;
    const { client, entry, request } = blocked;
    const reply = this.parts.replies.outputOf(client);
    reply.resp = client.resp;
    const { errors } = reply;
    if (client.options.replyMode === ReplyMode.on) answer(reply);
    if (reply.errors > errors && reply.lastError)
      this.clients.tracer?.failed(client, reply.lastError);
    this.clients.tracer?.unblocked(client);
    this.endRequest(client, entry);
    rerunCall.client = client;
    rerunCall.request = request;
    rerunCall.blocked = blocked;
    this.count(rerunCall, entry);
    this.parts.accounting.record(rerunCall, entry, 0, 0);
  }

  /** Runs requests of a transaction, within its EXEC. */
  runQueue({ client, reply }: ClientCall, queue: CommandQueue): void {
    const { queuedCall } = this;
    const { unitTime } = this.parts;
    queuedCall.client = client;
    queuedCall.reply = reply;
    queuedCall.mustObey = client.mustObey;
    unitTime.begin(this.timing.lastReadMs);
    try {
      for (let next = queue.take(); next !== undefined; next = queue.take()) {
        const { request, entry } = next;
        const refused = this.access.refuseQueued(client, entry, request);
        if (refused !== null) {
          this.parts.replies.error(client, refused, request);
          continue;
        }
        queuedCall.request = request;
        queuedCall.entry = entry;
        queuedCall.db = client.db;
        this.parts.snapshotWait.reclaim();
        this.run(queuedCall, entry);
        if (this.suspended.isSuspending) return this.suspended.addRest(queue);
        this.context.requestCopies.release(request);
      }
    } finally {
      unitTime.end();
    }
  }

  /** Runs a command that a script calls. Its reply goes to a writer of the script. */
  runInner(call: ClientCall, entry: CommandEntry): void {
    const { attributedErrors } = this;
    this.parts.snapshotWait.reclaim();
    this.run(call, entry, true);
    this.attributedErrors = attributedErrors;
  }

  /** Asks the gate: a request runs, is queued or held, or is refused. */
  private admit(
    call: ClientCall,
    client: Client,
    request: Request,
    entry: CommandEntry | undefined,
    faulty: Refusal | null,
  ): void {
    const { clients, gate, pushes, suspended } = this;
    const { pause, replicaLimits } = this.parts;
    const { reply } = call;
    reply.resp = client.resp;
    // Read before the command, so that PSYNC gets its reply. After that, a reply would corrupt the replication stream.
    const { isReplica } = client;
    const wantsReply = client.options.replyMode === ReplyMode.on && !isReplica;
    const unwantedFrom = wantsReply ? null : reply.defer();
    const bytesBefore = reply.pendingBytes;
    const errorsBefore = reply.errors;
    if (gate.session?.holds(client) || (client.isPrimary && this.parts.primaryStream.holds(client)))
      return;
    if (entry !== undefined && replicaLimits.holds(client, demandsOf(client, entry, request))) {
      pause.held.hold(client);
      return;
    }
    if (entry !== undefined && this.parts.snapshotWait.holds(client, entry, request)) return;
    const refused = faulty ?? gate.refuse(client, entry, request);
    if (refused !== null || entry === undefined) {
      this.refuse(
        client,
        request,
        entry,
        this.parts.dialectCommands.reworded(refused ?? INTERNAL_ERROR),
      );
    } else if (pause.scope !== null && pause.holds(client, entry, request)) return;
    else if (client.transaction?.isOpen && !entry.runsInMulti) {
      enqueue(client.transaction, client, reply, request, entry);
    } else {
      this.bindCall(call, client, request, entry);
      const outer = clients.executing;
      clients.executing = client;
      this.run(call, entry);
      clients.executing = outer;
      if (suspended.isSuspending) return suspended.suspended(client, unwantedFrom);
      if (client.waiting !== null) return pushes.release(client);
    }
    if (isReplica && reply.pendingBytes > bytesBefore) {
      const error = reply.errors > errorsBefore ? reply.lastError : null;
      this.parts.replication.refuseReply(client, entry?.fullName ?? '<unknown>', error);
    }
    const isUnwanted = isReplica || client.options.replyMode !== ReplyMode.on;
    if (unwantedFrom !== null && isUnwanted) reply.rewind(unwantedFrom);
    this.endRequest(client, entry);
    if (pushes.isWaiting) pushes.release(client);
  }

  /** Makes `call` the call of a request that a client sent. */
  private bindCall(call: ClientCall, client: Client, request: Request, entry: CommandEntry): void {
    call.request = request;
    call.client = client;
    call.db = client.db;
    call.entry = entry;
    call.mustObey = client.mustObey;
    client.stats.lastCommand = entry.command;
  }

  private refuse(
    client: Client,
    request: Request,
    entry: CommandEntry | undefined,
    refused: Refusal,
  ): void {
    const { replies, watchedKeys } = this.parts;
    const { transaction } = client;
    client.stats.lastCommand = namedCommand(entry, request);
    if (entry && client.stats.lastCommand !== null) entry.rejectedCalls++;
    if (client.mustObey) this.reportDivergence(client, refused, entry, request);
    if (transaction?.isOpen) transaction.abort();
    if (!entry?.isExec) return replies.error(client, refused);
    watchedKeys.endTransaction(client);
    // A redirection is sent as it is, not wrapped in EXECABORT, so that the client can follow it.
    replies.error(
      client,
      REDIRECTION_CODES.has(refused.code) ? refused : transactionRefused(refused),
    );
  }

  /** A request has ended: so does what CLIENT REPLY SKIP, CLIENT CACHING and ASKING set for one request. */
  endRequest(client: Client, entry: CommandEntry | undefined): void {
    const { options, tracking, transaction } = client;
    if (options.replyMode === ReplyMode.skip) options.replyMode = ReplyMode.on;
    if (options.replyMode === ReplyMode.skipNext) options.replyMode = ReplyMode.skip;
    if (transaction?.isOpen) return;
    if (tracking?.cachingChosen) endCachingChoice(tracking, entry);
    if (options.isAsking && entry?.fullName !== 'asking') options.isAsking = false;
  }

  /** Bytes of the arguments of the command that a client is running. */
  argumentBytesOf(client: Client): number {
    const { call } = this;
    const blocked = client.waiting ?? client.postponed;
    if (blocked !== null) return blocked.argumentBytes;
    return this.running === null || call.client !== client ? 0 : call.request.argumentBytes;
  }

  /**
   * Runs a command that has passed the gate, and counts and times it.
   *
   * Nothing is thrown once it has begun: what a command did stays done, is propagated and has its reply, even if what
   * follows fails.
   *
   * @param isInner - Whether a script calls it.
   */
  private run(call: ClientCall, entry: CommandEntry, isInner = false): void {
    const { effects, timing } = this;
    const { expiryPolicy } = this.parts;
    const { client, reply } = call;
    const isShort = timing.isShort(entry, call.request);
    if (isInner) timing.readClock();
    else if (!isShort) timing.endBatch();
    this.attributedErrors = reply.errors;
    const startMs = timing.lastReadMs;
    const usecBefore = isShort ? 0 : this.stats.commandsUsec;
    const replyStart = reply.pendingBytes;
    const dirtyBefore = effects.dirty;
    if (expiryPolicy.varies) expiryPolicy.choose(client);
    const outer = this.running;
    this.heap.beginWork();
    effects.begin(call.db.id);
    try {
      this.perform(call, entry, replyStart);
      this.running = outer;
      const replyBytes = reply.pendingBytes - replyStart;
      if (this.suspended.isSuspending) {
        this.suspended.add(call, entry, { startMs, usecBefore, replyBytes, dirtyBefore, outer });
        timing.readClock();
        return;
      }
      // A command whose client is blocked is counted when it is over.
      if (client.waiting !== null) timing.readClock();
      else {
        this.count(call, entry);
        if (reply.errors !== this.attributedErrors) this.countFailure(call, entry);
        if (!isShort) this.time(call, entry, startMs, usecBefore, replyBytes);
        else if (isInner || !timing.addToBatch(entry, replyBytes))
          this.timeLast(call, entry, replyBytes);
      }
      this.feedMonitors(call, entry);
    } catch (error) {
      this.failedAfter(entry, error);
    }
    effects.end(call.request, dirtyBefore);
  }

  /** Sends a command that has run to all MONITOR clients. */
  private feedMonitors(call: ClientCall, entry: CommandEntry): void {
    const { monitors } = this.parts;
    if (monitors.count > 0 && !entry.isHiddenFromMonitors && call.blocked === null) {
      monitors.feed(call, entry);
    }
  }

  /** Runs a command's function. @param replyStart - Bytes that were pending when it began. */
  private perform(call: ClientCall, entry: CommandEntry, replyStart: number): void {
    const { tracking } = this.parts;
    const dirtyBefore = this.effects.dirty;
    const { tracer } = this.clients;
    this.running = entry;
    try {
      tracer?.performs(call, call.client, entry);
      entry.run(call);
      if (this.effects.propagatesResults) propagateResults(call, entry, dirtyBefore);
      if (entry.isTracked && tracking.clientCount > 0) {
        tracking.remember(call.client.origin, call, entry);
      }
    } catch (error) {
      this.failed(call, entry, error, replyStart, dirtyBefore);
    }
    tracer?.performed(call.client);
  }

  close(call: ClientCall, entry: CommandEntry, start: CallStart): void {
    const { reply } = call;
    this.count(call, entry);
    if (reply.errors !== this.attributedErrors) this.countFailure(call, entry);
    this.time(call, entry, start.startMs, start.usecBefore, start.replyBytes);
    this.feedMonitors(call, entry);
    this.effects.end(call.request, start.dirtyBefore);
  }

  private count(call: ClientCall, entry: CommandEntry): void {
    const { hotKeys } = this.parts;
    entry.calls++;
    // The commands of a script are its caller's.
    call.client.origin.stats.commandsProcessed++;
    this.stats.commandsProcessed++;
    if (hotKeys.gap > 0 && --hotKeys.gap === 0) hotKeys.sample(call, entry);
  }

  private countFailure({ client, reply, request }: ClientCall, entry: CommandEntry): void {
    this.attributedErrors = reply.errors;
    entry.failedCalls++;
    if (reply.lastError === null) return;
    this.stats.countError(reply.lastError);
    this.clients.tracer?.failed(client, reply.lastError, request);
    const { executing } = this.clients;
    if (executing?.mustObey) this.reportDivergence(executing, reply.lastError, entry, request);
  }

  /** A request of the primary, or of the source of a slot migration, has failed here. */
  private reportDivergence(
    client: Client,
    error: Refusal,
    entry: CommandEntry | undefined,
    request: Request,
  ): void {
    const command = entry?.fullName ?? printableNameOf(request);
    if (client.slotSource !== null) client.slotSource.requestFailed(error, command);
    else this.parts.primaryStream.requestFailed(error, command, entry);
  }

  ignoreEarlierErrors(reply: ReplyWriter): void {
    this.attributedErrors = reply.errors;
  }

  /** Times and records a call that has just ended, and has run no other commands. */
  private timeLast(call: ClientCall, entry: CommandEntry, replyBytes: number): void {
    const usec = this.timing.measure(entry, replyBytes);
    if (this.timing.mayReachThreshold(usec, replyBytes))
      this.parts.accounting.record(call, entry, usec, replyBytes);
    else if (this.context.config.values.latencyTracking) entry.recordLatency(usec);
  }

  /** Times a command by itself, with all that it ran. */
  private time(
    call: ClientCall,
    entry: CommandEntry,
    startMs: number,
    usecBefore: number,
    replyBytes: number,
  ): void {
    const { timing } = this;
    timing.readClock();
    const usec = Math.floor((timing.lastReadMs - startMs) * 1000);
    entry.usec += usec;
    this.stats.commandsUsec = usecBefore + usec;
    this.parts.accounting.record(call, entry, usec, replyBytes);
  }

  /** A command threw. Unless it was a `Refusal`, its partial reply is dropped, and an internal error sent instead. */
  private failed(
    call: ClientCall,
    entry: CommandEntry,
    error: unknown,
    replyStart: number,
    dirtyBefore: number,
  ): void {
    // OOM promises that nothing has changed.
    const isUnchanged = this.effects.dirty <= dirtyBefore || entry.runsScript || entry.isExec;
    if (error instanceof Refusal && (isUnchanged || error !== HEAP_FULL)) {
      if (error === HEAP_FULL) call.reply.truncate(replyStart);
      try {
        const refused = this.parts.dialectCommands.refused(call, entry, error);
        if (refused !== null) call.reply.error(refused);
      } catch (fault) {
        this.failed(call, entry, fault, replyStart, dirtyBefore);
      }
      return;
    }
    call.reply.truncate(replyStart);
    if (isTooLongForText(error) && this.effects.dirty <= dirtyBefore)
      return call.reply.error(TOO_LONG_FOR_TEXT);
    this.context.unexpected(`in command '${entry.fullName}'`, error);
    // The command may have changed data before the error, and such a change was not propagated.
    if (entry.mayReplicate) this.context.lifecycle.propagationFailed();
    const isOom = error instanceof OutOfMemoryError && isUnchanged;
    const noMemory = this.context.arena.hasPageNumbers() ? NO_MEMORY : ARENA_FULL;
    call.reply.error(isOom ? noMemory : internalErrorOf(error));
  }

  /** Counting or timing a command failed, or reporting it. */
  private failedAfter(entry: CommandEntry, error: unknown): void {
    this.context.unexpected(`after command '${entry.fullName}'`, error);
  }

  /** Ends a request that failed outside of its command. @param refusal - Null if its client has a reply already. */
  private giveUp(
    client: Client,
    request: Request,
    entry: CommandEntry | undefined,
    refusal: Refusal | null,
  ): void {
    this.abandonTurn();
    if (client.closed) return;
    if (refusal !== null && !client.blocked && !client.paused) {
      const { reply } = this.clients;
      const start = reply.defer();
      this.refuse(client, request, entry, refusal);
      if (client.options.replyMode !== ReplyMode.on) reply.rewind(start);
      this.endRequest(client, entry);
    }
    if (this.pushes.isWaiting) this.pushes.release(client);
  }

  /** Resets the state of the running command, however the last request ended. */
  abandonTurn(): void {
    this.running = null;
    this.clients.executing = null;
    this.fastPathClient = null;
    this.suspended.isSuspending = false;
  }
}

function enqueue(
  transaction: Transaction,
  client: Client,
  reply: ReplyWriter,
  request: Request,
  entry: CommandEntry,
): void {
  client.stats.lastCommand = entry.command;
  transaction.add(request, entry);
  if (entry.fullName === 'select') {
    const database = parseSafeInteger(request.bytes, request.starts[1] ?? 0, request.ends[1] ?? 0);
    if (client.db.keyspace.databases[database] !== undefined) transaction.selected = database;
  }
  reply.queued();
}

/** CLIENT CACHING sets what holds for the next command that is not CLIENT itself. */
function endCachingChoice(tracking: TrackingState, entry: CommandEntry | undefined): void {
  const isClient = entry?.fullName.split('|')[0] === 'client';
  if (!isClient) tracking.cachingChosen = false;
}

/** The command that a refused request was for, when it named one. */
function namedCommand(entry: CommandEntry | undefined, request: Request): Command | null {
  if (entry === undefined || (entry.subcommands !== null && request.argc > 1)) return null;
  return entry.command;
}
