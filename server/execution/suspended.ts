/**
 * Suspended commands: a slow script and the EXEC around it, or MIGRATE and the script or EXEC around it.
 *
 * The event loop goes on while they wait, and other clients are served. When the innermost has ended, they are counted
 * and timed, and their execution unit ends. Only one request at a time can be suspended.
 */
import { INTERNAL_ERROR } from '../../protocol/refusals/common.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Deferred } from '../../protocol/reply-buffer.js';
import type { CallMaker, ClientCall } from '../clients/call.js';
import type { Clients } from '../clients/clients.js';
import type { Client } from '../clients/state/client.js';
import type { CommandQueue } from '../clients/state/command-queue.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { PushQueue } from '../pubsub/push-queue.js';

/** The statistics at the start of a command, to compare with those at its end. */
export interface CallStart {
  readonly startMs: number;
  readonly usecBefore: number;
  readonly replyBytes: number;
  readonly dirtyBefore: number;
  /** The command that calls this one, such as EXEC or EVAL. */
  readonly outer: CommandEntry | null;
}

interface SuspendedCommand extends CallStart {
  readonly call: ClientCall;
  readonly entry: CommandEntry;
  /** The requests of a transaction that are to run after it. */
  rest: CommandQueue | null;
}

/** The methods of the executor that `SuspendedCommands` uses. */
export interface CommandRunner {
  /** The command that runs now; null between commands. */
  running: CommandEntry | null;
  /** Error replies so far are no failures of the command that goes on now, and writes to `reply`. */
  ignoreEarlierErrors(reply: ReplyWriter): void;
  /** Counts and times a command that has ended, and ends its unit of effects. */
  close(call: ClientCall, entry: CommandEntry, start: CallStart): void;
  runQueue(call: ClientCall, queue: CommandQueue): void;
  endRequest(client: Client, entry: CommandEntry | undefined): void;
}

export interface SuspendedParts {
  readonly clients: Clients;
  readonly pushes: Pick<PushQueue, 'isWaiting' | 'release'>;
  readonly makeCall: CallMaker;
}

export class SuspendedCommands {
  /** Whether the stack is unwinding: from `suspend` until all running commands have returned. */
  isSuspending = false;

  private readonly context: ServerContext;
  private readonly parts: SuspendedParts;
  private readonly runner: CommandRunner;
  /** The innermost first. */
  private readonly commands: SuspendedCommand[] = [];
  /** How many of them were added since `suspend`: they run within those that were there before. */
  private addedCount = 0;
  /** Whether CLIENT REPLY holds back the replies to the request. */
  private isUnwanted = false;

  constructor(context: ServerContext, parts: SuspendedParts, runner: CommandRunner) {
    this.context = context;
    this.parts = parts;
    this.runner = runner;
  }

  /** Suspends the running command, and with it the commands around it. */
  suspend(): void {
    if (!this.isSuspending) this.addedCount = 0;
    this.isSuspending = true;
  }

  /** Saves the state of a command while the stack unwinds. */
  add(call: ClientCall, entry: CommandEntry, start: CallStart): void {
    const kept = this.parts.makeCall(call.client, call.isFromScript ? call.reply : undefined);
    kept.isFromScript = call.isFromScript;
    kept.request = call.request.copy();
    kept.db = call.db;
    kept.entry = entry;
    this.commands.splice(this.addedCount++, 0, { ...start, call: kept, entry, rest: null });
    this.context.effects.suspendUnit();
  }

  /** Keeps the requests of a transaction that follow the unfinished one. */
  addRest(rest: CommandQueue): void {
    const last = this.commands[this.addedCount - 1];
    if (last !== undefined) last.rest = rest;
  }

  /**
   * All commands of the request have returned: its client is blocked until they have ended.
   *
   * @param unwantedFrom - Where their replies begin, when CLIENT REPLY holds them back; null when they are sent.
   */
  suspended(client: Client, unwantedFrom: Deferred | null): void {
    this.isSuspending = false;
    this.isUnwanted = unwantedFrom !== null;
    if (unwantedFrom !== null) this.parts.clients.reply.rewind(unwantedFrom);
    client.blocked = true;
  }

  /**
   * Goes on with the innermost command, in a turn of its client.
   *
   * @param proceed - Runs the command for a while. Returns whether it ended, and replied.
   */
  resume(client: Client, proceed: (call: ClientCall) => boolean): void {
    const { clients, pushes } = this.parts;
    const [innermost] = this.commands;
    if (innermost === undefined) return;
    const outer = clients.executing;
    clients.executing = client;
    const unwantedFrom = this.isUnwanted ? clients.reply.defer() : null;
    this.runner.running = innermost.entry;
    this.runner.ignoreEarlierErrors(innermost.call.reply);
    if (this.hasEnded(() => proceed(innermost.call))) this.finish(client);
    else this.isSuspending = false;
    if (unwantedFrom !== null) clients.reply.rewind(unwantedFrom);
    this.runner.running = null;
    clients.executing = outer;
    if (!client.blocked && pushes.isWaiting) pushes.release(client);
  }

  /** Ends the innermost command, which a script called. The script can go on then. */
  endInner(): void {
    const inner = this.commands.shift();
    const [script] = this.commands;
    if (inner === undefined || script === undefined) return;
    this.close(inner);
    this.runner.ignoreEarlierErrors(script.call.reply);
  }

  /** Ends a command that was taken off the list. */
  private close(left: SuspendedCommand): void {
    // The command's steps, or the commands that it called, have propagated their own effects.
    this.context.effects.propagateNothing();
    this.runner.close(left.call, left.entry, left);
    this.runner.running = left.outer;
  }

  /** An unexpected exception also ends the command, with an error reply. */
  private hasEnded(proceed: () => boolean): boolean {
    try {
      return proceed();
    } catch (error) {
      this.context.unexpected('in an unfinished command', error);
      this.parts.clients.reply.error(INTERNAL_ERROR);
      return true;
    }
  }

  /** Ends all commands, runs the rest of the transaction, and unblocks the client. */
  private finish(client: Client): void {
    const { clients } = this.parts;
    let entry: CommandEntry | undefined;
    for (let left = this.commands.shift(); left; left = this.commands.shift()) {
      this.close(left);
      entry = left.entry;
      if (left.rest === null) continue;
      this.runner.runQueue(left.call, left.rest);
      if (!this.isSuspending) continue;
      this.isSuspending = false;
      return;
    }
    this.runner.endRequest(client, entry);
    client.blocked = false;
    clients.toResume.add([client]);
  }
}
