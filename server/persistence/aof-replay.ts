/**
 * Replays one file of an AOF: its RDB part, if it has one, and then its requests. The file is only read.
 *
 * Requests run without the checks of the gate, and are not propagated. During a slow script the event loop continues,
 * so that clients still get replies, e.g. the error LOADING.
 */

import { readPositionLine, type StreamPosition } from '../../persistence/aof/position-line.js';
import { AofRead, AofReader } from '../../persistence/aof/reader.js';
import { type Disk, readHead } from '../../persistence/disk.js';
import { RdbFile } from '../../persistence/rdb-file.js';
import { RdbFailure } from '../../persistence/rdb-load.js';
import { equalsIgnoreCase } from '../../protocol/bytes/bytes.js';
import { PackedRequests } from '../../protocol/packed-requests.js';
import { DB_OUT_OF_RANGE, wrongArity } from '../../protocol/refusals/common.js';
import { Refusal } from '../../protocol/refusals/refusal.js';
import { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { CallMaker, ClientCall } from '../clients/call.js';
import type { Clients } from '../clients/clients.js';
import { missingModule } from '../command-table/missing-module.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import {
  printableNameOf,
  unknownCommandOf,
  unknownSubcommandOf,
} from '../command-table/unknown-command.js';
import type { ServerContext } from '../context/context.js';
import { errorForLog } from '../log/user-data.js';
import {
  type DialectCommands,
  type FailedAttempt,
  leftOutError,
} from '../redis/dialect-commands.js';
import type { Loading } from './loading.js';
import { isUnsupported } from './replay-errors.js';

/** The start of an RDB file: a name, then the version of the format. */
const RDB_HEAD = /^((REDIS|VALKEY)[0-9]{3}|VCS)/;
const RDB_HEAD_BYTES = 9;
/** Number of commands between two updates of the progress, and two readings of the clock. */
const COMMANDS_PER_PROGRESS = 16;
/** Limits a slice when the clock stands still. */
const MAX_RDB_STEPS = 32;

/** Work that is done in slices. It yields the minimum length of the pause before the next slice, in ms. */
export type SlicedWork<T> = Generator<number, T>;

export interface AofReplayParts {
  readonly clients: Clients;
  readonly commands: CommandTable;
  readonly dialectCommands: Pick<DialectCommands, 'refused'>;
  readonly loading: Loading;
  readonly makeCall: CallMaker;
  /** `resumeLoading` runs a slice of a suspended script. */
  readonly scripts: { resumeLoading(): void };
}

export interface ReplayOptions {
  /** The replay stops before the first timestamp annotation that is later. Seconds since 1970. */
  readonly untilSeconds?: number;
  /** Selects commands that are looked up, but not run. */
  readonly skips?: (entry: CommandEntry) => boolean;
}

/** Where and why the replay of a file has stopped. */
export interface FileEnd {
  /** Never `request`. A file that ends within a transaction is `truncated`. */
  readonly read: AofRead;
  /** The offset of the first request or annotation that was not read. */
  readonly offset: number;
  /** The length of the part that was applied: it ends with a complete request or transaction. */
  readonly validBytes: number;
  readonly isInTransaction: boolean;
  readonly hasTimestamps: boolean;
  /** The replication ID and offset of the data; null unless the file ends with a `#REPL` annotation. */
  readonly position: StreamPosition | null;
}

/** The file is intact, but this server cannot apply a request. The message is a line for the log. */
export class ReplayFailure extends Error {
  /** Where the request, or its transaction, begins. */
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(message);
    this.offset = offset;
  }
}

/** Whether a file of an AOF begins with an RDB part, or should do so according to its name. */
export function hasRdbPart(disk: Disk, path: string): boolean {
  const head = readHead(disk, path, RDB_HEAD_BYTES).toString('latin1');
  return RDB_HEAD.test(head) || (path.endsWith('.base.rdb') && !/^[*#]/.test(head));
}

export class AofReplay {
  /** The number of requests that have got an error, and were skipped. */
  failedRequests = 0;

  private readonly context: ServerContext;
  private readonly parts: AofReplayParts;
  private readonly options: ReplayOptions;
  private readonly reply: ReplyWriter;
  /** The name of the current file, the progress before it, and the length of its part that has been applied. */
  private name = '';
  private bytesBefore = 0;
  private validBytes = 0;
  /** The requests read since MULTI; null outside of a transaction. */
  private transaction: PackedRequests | null = null;
  /** The requests of the running transaction that have not run yet. */
  private rest: PackedRequests | null = null;
  /** The number of error replies before the running request. */
  private errorsBefore = 0;
  /** Whether the part of the AOF has begun that this server has appended to one of Redis. */
  private isOwn = false;

  constructor(context: ServerContext, parts: AofReplayParts, options: ReplayOptions = {}) {
    this.context = context;
    this.parts = parts;
    this.options = options;
    this.reply = new ReplyWriter(context.arena);
  }

  /**
   * Loads the RDB part at the beginning of a file. Returns the offset of its end.
   *
   * @throws {RdbFailure} When it is damaged or unsupported. Other errors are those of the system, and HEAP_FULL.
   */
  *loadRdb(path: string): SlicedWork<number> {
    const { loading } = this.parts;
    const { disk } = this.context;
    if (readHead(disk, path, 1).length === 0) throw new RdbFailure('The RDB file is empty');
    const file = disk.open(path, 'r');
    const rules = { empties: false, replaces: false, dropsExpired: false };
    const bytesBefore = loading.loadedBytes;
    try {
      const source = new RdbFile(file, loading.verifiesChecksums);
      const loader = loading.makeLoader(rules, source);
      for (let steps = 1; !loader.isDone; steps++) {
        source.feed(loader, loading.stepBytes);
        loading.loadedBytes = bytesBefore + source.offset;
        if (!loader.isDone && (loading.isSliceOver || steps % MAX_RDB_STEPS === 0)) yield 0;
      }
      loading.summarize(loader, source);
      return source.offset;
    } finally {
      file.close();
    }
  }

  /**
   * Runs the requests of a file from `offset` on.
   *
   * @throws {ReplayFailure} Other errors are those of the system.
   */
  *runRequests(path: string, name: string, offset: number): SlicedWork<FileEnd> {
    const file = this.context.disk.open(path, 'r');
    const call = this.makeCall();
    this.name = name;
    this.bytesBefore = this.parts.loading.loadedBytes - offset;
    this.validBytes = offset;
    this.transaction = null;
    this.rest = null;
    try {
      const reader = new AofReader(file, offset, this.options.untilSeconds);
      const read = yield* this.runAll(call, reader);
      this.isOwn ||= reader.hasOwnAnnotation;
      this.parts.loading.loadedBytes = this.bytesBefore + reader.offset;
      const isInTransaction = this.transaction !== null;
      const isComplete = read === AofRead.end && !isInTransaction;
      const annotation = isComplete ? reader.annotationBefore : null;
      return {
        read: read === AofRead.end && isInTransaction ? AofRead.truncated : read,
        offset: reader.offset,
        validBytes: this.validBytes,
        isInTransaction,
        hasTimestamps: reader.hasTimestamps,
        position: annotation && readPositionLine(annotation.text, annotation.offset),
      };
    } finally {
      file.close();
      // The file may contain WATCH or SUBSCRIBE.
      this.parts.clients.forget(call.client);
    }
  }

  /** Returns what the reader has found in place of a further request. */
  private *runAll(call: ClientCall, reader: AofReader): SlicedWork<AofRead> {
    const { loading } = this.parts;
    const { config, clock, keyspace } = this.context;
    const intervalBytes = config.values.loadingProcessEventsIntervalBytes;
    let pausedAtBytes = reader.offset;
    let pausedAtCount = 0;
    for (let count = 1; ; count++) {
      const read = reader.next();
      if (read !== AofRead.request) return read;
      this.isOwn ||= reader.hasOwnAnnotation;
      this.handle(call, reader.request);
      if (this.context.busy !== null || this.rest !== null) yield* this.runRest(call);
      if (this.transaction === null) this.validBytes = reader.offset;
      const delayMs = loading.delayMs(count - pausedAtCount);
      const isDue = reader.offset - pausedAtBytes >= intervalBytes || delayMs >= 1;
      if (!isDue && count % COMMANDS_PER_PROGRESS !== 0) continue;
      loading.loadedBytes = this.bytesBefore + reader.offset;
      if (!isDue && !loading.isSliceOver) continue;
      pausedAtBytes = reader.offset;
      if (isDue) pausedAtCount = count;
      yield delayMs;
      clock.refresh();
      keyspace.forgetHashes();
    }
  }

  /** Creates the call for all requests of a file, with a client of its own. */
  private makeCall(): ClientCall {
    const call = this.parts.makeCall(this.parts.clients.make(null), this.reply);
    call.client.login.isAuthenticated = true;
    call.mustObey = true;
    return call;
  }

  /** Runs a request, or keeps it until the EXEC of its transaction. */
  private handle(call: ClientCall, request: Request): void {
    const command = request.argc === 1 ? transactionCommandOf(request) : '';
    if (isHdelWithoutFields(request)) {
      this.context.log.warning(
        `Skipping an HDEL without fields in the append only file ${this.name}`,
      );
    } else if (command === 'multi' && this.transaction === null) {
      this.transaction = new PackedRequests();
    } else if (command === 'exec' && this.transaction !== null) {
      this.rest = this.transaction;
      this.transaction = null;
    } else if (command === 'discard' && this.transaction !== null) {
      this.transaction = null;
    } else if (this.transaction !== null) {
      this.check(request);
      this.transaction.push(request);
    } else {
      this.run(call, request);
    }
  }

  /** Finishes a slow script, and runs the requests of a transaction. No client can read the data in between. */
  private *runRest(call: ClientCall): SlicedWork<void> {
    const { loading, scripts } = this.parts;
    for (let count = 1; ; count++) {
      while (this.context.busy !== null) {
        yield 0;
        scripts.resumeLoading();
        if (this.context.busy === null) this.finish(call);
      }
      const request = this.rest?.shift()?.request;
      if (request === undefined) break;
      if (count % COMMANDS_PER_PROGRESS === 0 && loading.isSliceOver) yield 0;
      this.run(call, request);
    }
    this.rest = null;
  }

  private run(
    call: ClientCall,
    request: Request,
    isByRedis = this.parts.loading.isOfRedis && !this.isOwn,
  ): void {
    const entry = this.check(request);
    if (this.options.skips?.(entry)) return;
    call.replaysRedis = isByRedis && /^json\./i.test(entry.fullName);
    const { client, reply } = call;
    this.errorsBefore = reply.errors;
    call.request = request;
    call.db = client.db;
    call.entry = entry;
    let attempts: FailedAttempt[] | undefined;
    try {
      entry.run(call);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // Redis appends only what has succeeded. Versions up to 3.0.0 appended their own requests without an annotation.
      if (call.replaysRedis) return this.run(call, request, false);
      // Further requests would go to the wrong database.
      if (error === DB_OUT_OF_RANGE) throw this.tooFewDatabases();
      attempts = [{ entry, refusal: error }];
      const refused = this.parts.dialectCommands.refused(call, entry, error, attempts);
      if (refused === null) attempts = undefined;
      else reply.error(refused);
    }
    if (this.context.busy === null) this.finish(call, attempts);
  }

  /** Called when a request has ended. Logs an error reply, and drops the reply. */
  private finish(call: ClientCall, attempts?: readonly FailedAttempt[]): void {
    const { reply } = call;
    try {
      if (reply.errors !== this.errorsBefore && reply.lastError !== null) {
        this.failed(call, reply.lastError, attempts);
      }
    } finally {
      reply.discard();
    }
  }

  /** Returns the command of a request. @throws {ReplayFailure} When it is unknown, or has the wrong arity. */
  private check(request: Request): CommandEntry {
    const entry = this.parts.commands.resolveObeyed(request);
    let refusal: Refusal | null = null;
    if (entry === undefined) refusal = leftOutError(request) ?? unknownCommandOf(request);
    else if (entry.subcommands !== null && request.argc > 1) refusal = unknownSubcommandOf(request);
    else if (!entry.arityFits(request.argc)) refusal = wrongArity(entry.fullName);
    if (entry !== undefined && refusal === null) return entry;
    const module = missingModule(
      printableNameOf(request).replace(/\..*|^[^.]*$/, ''),
      this.parts.commands,
    );
    const remedy = module
      ? `. Start with "loadmodule ${module.name}", or with ${module.option}`
      : '';
    throw this.failure(
      `Error reading the append only file ${this.name}, error: ${textOf(refusal)}${remedy}`,
    );
  }

  /**
   * Logs and counts an error reply.
   *
   * @param attempts - Undefined if the command has run, and has replied with the error: a script, or a write that was
   *   applied in part.
   * @throws {ReplayFailure} For a write that this server cannot run, and with `propagation-error-behavior panic`.
   */
  private failed(call: ClientCall, refusal: Refusal, attempts?: readonly FailedAttempt[]): void {
    const { config, log, stats } = this.context;
    const entry = call.entry as CommandEntry;
    const shown = refusal.code === 'ERR' ? textOf(refusal) : `-${refusal.message}`;
    log.warning(
      `== CRITICAL == This server is sending an error to its AOF-loading-client: '${errorForLog(shown, config.values)}' after processing the command '${entry.fullName}'`,
    );
    stats.errorRepliesToPeers++;
    if (refusal.code === 'OOM') {
      throw this.failure(`FATAL: Cannot load the append only file: ${refusal.message}`);
    }
    if (config.values.propagationErrorBehavior === 'panic') {
      throw this.failure(
        `This server panicked sending an error to its AOF-loading-client after processing the command '${entry.fullName}'`,
      );
    }
    const mustRun = (entry.isWrite || entry.runsScript) && !config.values.aofLoadSkipErrors;
    if (mustRun && attempts?.every((attempt) => isUnsupported(attempt, this.copyOf(call)))) {
      throw this.failure(
        `FATAL: A write in the append only file ${this.name} cannot be applied: this server does not support that form of '${entry.fullName}'. To start without it, set 'aof-load-skip-errors' to yes, and then run BGREWRITEAOF.`,
      );
    }
    this.failedRequests++;
  }

  private copyOf({ client, entry, mustObey, reply, request }: ClientCall): ClientCall {
    return Object.assign(this.parts.makeCall(client, reply), { entry, mustObey, request });
  }

  private tooFewDatabases(): ReplayFailure {
    const { length } = this.context.keyspace.databases;
    return this.failure(
      `FATAL: The append only file ${this.name} was created by a server with more than ${length} databases. Exiting`,
    );
  }

  private failure(message: string): ReplayFailure {
    return new ReplayFailure(message, this.validBytes);
  }
}

/** Returns the message of a refusal without its code. */
function textOf(refusal: Refusal | null): string {
  return refusal === null ? '' : refusal.message.slice(refusal.code.length + 1);
}

const TRANSACTION_COMMANDS = ['multi', 'exec', 'discard'];

/** Returns `multi`, `exec` or `discard` for such a request, otherwise an empty string. */
function transactionCommandOf({ bytes, starts, ends }: Request): string {
  const [start = 0, end = 0] = [starts[0], ends[0]];
  return TRANSACTION_COMMANDS.find((command) => equalsIgnoreCase(bytes, start, end, command)) ?? '';
}

/** Release 0.1.0 wrote this request for an HSETEX with a time in the past that found no field. It changed nothing. */
function isHdelWithoutFields({ argc, bytes, starts, ends }: Request): boolean {
  return argc === 2 && equalsIgnoreCase(bytes, starts[0] ?? 0, ends[0] ?? 0, 'hdel');
}
