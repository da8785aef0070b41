/**
 * Loads the append-only file: its base, then its incremental files.
 *
 * Requests run without the checks of the gate, and are not propagated. During a slow script the event loop continues,
 * so that clients still get replies, e.g. the error LOADING. An incomplete request or transaction at the end of the
 * last file, left by a crash, is cut off if `aof-load-truncated` allows it.
 */

import { closeSync, openSync } from 'node:fs';
import type { AofDirectory } from '../../persistence/aof/directory.js';
import type { AofManifest } from '../../persistence/aof/manifest.js';
import { readPositionLine, type StreamPosition } from '../../persistence/aof/position-line.js';
import { AofRead, AofReader } from '../../persistence/aof/reader.js';
import { readFully, withFile } from '../../persistence/disk.js';
import { RdbFile } from '../../persistence/rdb-file.js';
import { systemErrorText } from '../../persistence/strerror.js';
import { equalsIgnoreCase } from '../../protocol/bytes/bytes.js';
import { PackedRequests } from '../../protocol/packed-requests.js';
import { DB_OUT_OF_RANGE, wrongArity } from '../../protocol/refusals/common.js';
import { Refusal } from '../../protocol/refusals/refusal.js';
import { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import type { CallMaker, ClientCall } from '../clients/call.js';
import type { Clients } from '../clients/clients.js';
import type { CommandEntry, CommandTable } from '../command-table/table.js';
import { unknownCommandOf, unknownSubcommandOf } from '../command-table/unknown-command.js';
import type { ServerContext } from '../context/context.js';
import { errorForLog } from '../log/user-data.js';
import { type DialectCommands, leftOutError } from '../redis/dialect-commands.js';
import type { Aof } from './aof.js';
import { LoadFailure, type Loading } from './loading.js';

/** The start of an RDB file: a name, then the version of the format. */
const RDB_HEAD = /^((REDIS|VALKEY)[0-9]{3}|VCS)/;
const RDB_HEAD_BYTES = 9;
/** Number of commands between two updates of the progress. */
const COMMANDS_PER_PROGRESS = 1024;

/** Work that is done in slices. It yields the minimum length of the pause before the next slice, in ms. */
export type SlicedWork<T> = Generator<number, T>;

export interface AofLoaderParts {
  readonly clients: Clients;
  readonly commands: CommandTable;
  readonly dialectCommands: Pick<DialectCommands, 'refused'>;
  readonly loading: Loading;
  readonly makeCall: CallMaker;
  /** `resumeLoading` runs a slice of a suspended script. */
  readonly scripts: { resumeLoading(): void };
}

export class AofLoader {
  private readonly context: ServerContext;
  private readonly parts: AofLoaderParts;
  private readonly owner: Aof;
  private readonly reply: ReplyWriter;
  /** Size of the files that are completely loaded. */
  private loadedFilesBytes = 0;
  /** The requests read since MULTI; null outside of a transaction. */
  private transaction: PackedRequests | null = null;
  /** The requests of the running transaction that have not run yet. */
  private rest: PackedRequests | null = null;
  /** The replication ID and offset of the loaded data; null unless the last file ends with a `#REPL` annotation. */
  position: StreamPosition | null = null;
  /** The number of error replies before the running request. */
  private errorsBefore = 0;
  private hasWarnedOfJson = false;

  constructor(context: ServerContext, owner: Aof, parts: AofLoaderParts) {
    this.context = context;
    this.parts = parts;
    this.owner = owner;
    this.reply = new ReplyWriter(context.arena);
  }

  /**
   * Loads all files of the manifest. A single file of an older version is moved into the folder first.
   *
   * @returns Whether there were any files.
   * @throws {LoadFailure} When the data cannot be loaded. The reason is logged.
   */
  *load(): SlicedWork<boolean> {
    const { effects } = this.context;
    const { loading } = this.parts;
    this.migrateOldFile();
    const { directory, manifest } = this.owner;
    if (manifest.isEmpty) return false;
    const totalBytes = this.measure(directory, manifest);
    effects.muted = true;
    loading.begin(totalBytes);
    try {
      yield* this.loadFiles(directory, manifest);
    } finally {
      effects.muted = false;
      loading.end();
    }
    return true;
  }

  private *loadFiles(directory: AofDirectory, manifest: AofManifest): SlicedWork<void> {
    const { clock, log } = this.context;
    const { files } = manifest;
    this.loadedFilesBytes = 0;
    for (const file of files) {
      const startMs = clock.elapsedMs();
      const bytes = directory.sizeOf(file.name);
      const wasCut = yield* this.loadFile(directory, file.name);
      this.loadedFilesBytes += bytes;
      const seconds = ((clock.elapsedMs() - startMs) / 1000).toFixed(3);
      const isLast = file === files.at(-1);
      if (wasCut && !isLast) {
        log.warning('Fatal error: the truncated file is not the last file');
        throw new LoadFailure(false);
      }
      const kind = file === manifest.base ? 'base' : 'incr';
      if (bytes > 0) log.notice(`DB loaded from ${kind} file ${file.name}: ${seconds} seconds`);
    }
    this.owner.baseBytes = manifest.base === null ? 0 : directory.sizeOf(manifest.base.name);
    this.owner.totalBytes = files.reduce((sum, { name }) => sum + directory.sizeOf(name), 0);
  }

  /** Returns the total size of the files. @throws {LoadFailure} When a file is missing. */
  private measure(directory: AofDirectory, manifest: AofManifest): number {
    let bytes = 0;
    for (const { name } of manifest.files) {
      try {
        bytes += directory.sizeOf(name);
      } catch (error) {
        this.context.log.warning(
          `Unable to obtain the AOF file ${name} length. stat: ${systemErrorText(error)}`,
        );
        throw new LoadFailure();
      }
    }
    return bytes;
  }

  /** Makes an append-only file from before Redis 7, which had no manifest, the base. */
  private migrateOldFile(): void {
    const { owner, context } = this;
    const { directory } = owner;
    const { oldFile, names } = directory;
    if (oldFile === null || !this.predatesManifests(directory)) return;
    const manifest = owner.manifest.copy();
    manifest.adoptBase(names.prefix);
    try {
      owner.makeFolder(directory);
      directory.writeManifest(manifest);
      directory.moveIn(oldFile, names.prefix);
      directory.sync();
    } catch (error) {
      owner.logFailure(error);
      throw new LoadFailure();
    }
    owner.manifest = manifest;
    context.log.notice(
      `Successfully migrated an old-style AOF file (${names.prefix}) into the AOF directory (${names.folder}).`,
    );
  }

  /** Whether there is no manifest yet, or the server ended between writing it and moving the old file. */
  private predatesManifests(directory: AofDirectory): boolean {
    const { manifest } = this.owner;
    const { prefix } = directory.names;
    if (directory.has(prefix)) return false;
    if (manifest.isEmpty) return !directory.has(directory.manifestName);
    return manifest.base?.name === prefix && manifest.increments.length === 0;
  }

  /** Loads a file. Returns whether its end was incomplete and was cut off. */
  private *loadFile(directory: AofDirectory, name: string): SlicedWork<boolean> {
    const path = directory.pathOf(name);
    const call = this.makeCall();
    this.position = null;
    let reader: AofReader | null = null;
    try {
      const offset = isRdb(path) ? yield* this.loadRdb(path) : 0;
      reader = new AofReader(path, offset);
      return yield* this.loadRequests(call, reader, name);
    } catch (error) {
      if (error instanceof LoadFailure) throw error;
      this.context.log.warning(
        `Unrecoverable error reading the append only file ${name}: ${systemErrorText(error)}`,
      );
      throw new LoadFailure(false);
    } finally {
      reader?.close();
      // The file may contain WATCH or SUBSCRIBE.
      this.parts.clients.forget(call.client);
    }
  }

  /** Loads the RDB part at the beginning of a file. Returns the offset of its end. */
  private *loadRdb(path: string): SlicedWork<number> {
    const { loading } = this.parts;
    const { log } = this.context;
    log.notice('Reading RDB base file on AOF loading...');
    const file = openSync(path, 'r');
    const rules = { empties: false, replaces: false, dropsExpired: false };
    try {
      const source = new RdbFile(file, loading.verifiesChecksums);
      const loader = loading.makeLoader(rules, source);
      while (!loader.isDone) {
        source.feed(loader);
        loading.loadedBytes = this.loadedFilesBytes + source.offset;
        yield 0;
      }
      loading.summarize(loader, source);
      return source.offset;
    } catch (error) {
      throw loading.failure(error);
    } finally {
      closeSync(file);
    }
  }

  private *loadRequests(call: ClientCall, reader: AofReader, name: string): SlicedWork<boolean> {
    const { loading, scripts } = this.parts;
    const { config, clock, keyspace } = this.context;
    const intervalBytes = config.values.loadingProcessEventsIntervalBytes;
    this.transaction = null;
    this.rest = null;
    let validBytes = reader.offset;
    let pausedAtBytes = reader.offset;
    let pausedAtCount = 0;
    for (let count = 1; ; count++) {
      const read = reader.next();
      if (read === AofRead.invalid) throw this.badFormat(name);
      if (read !== AofRead.request) {
        if (read !== AofRead.end || this.transaction !== null) {
          return this.truncate(name, validBytes);
        }
        this.readEnd(reader, name);
        return false;
      }
      this.handle(call, reader.request, name);
      while (this.context.busy !== null) {
        yield 0;
        scripts.resumeLoading();
        if (this.context.busy !== null) continue;
        this.finish(call, name);
        this.runRest(call, name);
      }
      if (this.transaction === null) validBytes = reader.offset;
      const delayMs = loading.delayMs(count - pausedAtCount);
      const isDue = reader.offset - pausedAtBytes >= intervalBytes || delayMs >= 1;
      if (!isDue && count % COMMANDS_PER_PROGRESS !== 0) continue;
      loading.loadedBytes = this.loadedFilesBytes + reader.offset;
      if (!isDue) continue;
      pausedAtBytes = reader.offset;
      pausedAtCount = count;
      yield delayMs;
      clock.refresh();
      keyspace.forgetHashes();
    }
  }

  private readEnd({ annotationBefore, fileBytes, offset }: AofReader, name: string): void {
    this.position =
      annotationBefore && readPositionLine(annotationBefore.text, annotationBefore.offset);
    // Cut off half an annotation, or the next request would be appended to it.
    if (offset < fileBytes) this.cut(name, offset);
  }

  /** Creates the call for all requests of a file, with a client of its own. */
  private makeCall(): ClientCall {
    const call = this.parts.makeCall(this.parts.clients.make(null), this.reply);
    call.client.login.isAuthenticated = true;
    call.mustObey = true;
    return call;
  }

  /** Runs a request, or keeps it until the EXEC of its transaction. */
  private handle(call: ClientCall, request: Request, name: string): void {
    const command = request.argc === 1 ? transactionCommandOf(request) : '';
    if (isHdelWithoutFields(request)) {
      this.context.log.warning(`Skipping an HDEL without fields in the append only file ${name}`);
    } else if (command === 'multi' && this.transaction === null) {
      this.transaction = new PackedRequests();
    } else if (command === 'exec' && this.transaction !== null) {
      this.rest = this.transaction;
      this.transaction = null;
      this.runRest(call, name);
    } else if (command === 'discard' && this.transaction !== null) {
      this.transaction = null;
    } else if (this.transaction !== null) {
      this.check(request, name);
      this.transaction.push(request);
    } else {
      this.run(call, request, name);
    }
  }

  /** Runs the remaining requests of a transaction, until a slow script is suspended. */
  private runRest(call: ClientCall, name: string): void {
    while (this.context.busy === null) {
      const request = this.rest?.shift()?.request;
      if (request === undefined) return;
      this.run(call, request, name);
    }
  }

  private run(call: ClientCall, request: Request, name: string): void {
    const entry = this.check(request, name);
    if (this.parts.loading.isOfRedis) this.warnOfJson(entry);
    const { client, reply } = call;
    this.errorsBefore = reply.errors;
    call.request = request;
    call.db = client.db;
    call.entry = entry;
    let refused: Refusal | null = null;
    try {
      entry.run(call);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // Further requests would go to the wrong database.
      if (error === DB_OUT_OF_RANGE) throw this.tooFewDatabases(name);
      refused = this.parts.dialectCommands.refused(call, entry, error);
      if (refused !== null) reply.error(refused);
    }
    if (this.context.busy === null) this.finish(call, name, refused !== null);
  }

  /** The file does not say which of its requests Redis wrote, and which this server has appended since. */
  private warnOfJson({ fullName }: CommandEntry): void {
    if (this.hasWarnedOfJson || !/^json\./i.test(fullName)) return;
    this.hasWarnedOfJson = true;
    this.context.log.warning(
      "The append only file began in Redis, and has JSON commands. They run with valkey-json's semantics, which differ from RedisJSON's: if Redis wrote them, rewrite the file there first.",
    );
  }

  /** Called when a request has ended. Logs an error reply, and drops the reply. */
  private finish({ entry, reply }: ClientCall, name: string, isRefused = false): void {
    if (reply.errors !== this.errorsBefore && reply.lastError !== null) {
      this.failed(reply.lastError, entry as CommandEntry, name, isRefused);
    }
    reply.discard();
  }

  /** Returns the command of a request. @throws {LoadFailure} When it is unknown, or has the wrong arity. */
  private check(request: Request, name: string) {
    const { log } = this.context;
    const entry = this.parts.commands.resolveObeyed(request);
    let refusal: Refusal | null = null;
    if (entry === undefined) refusal = leftOutError(request) ?? unknownCommandOf(request);
    else if (entry.subcommands !== null && request.argc > 1) refusal = unknownSubcommandOf(request);
    else if (!entry.arityFits(request.argc)) refusal = wrongArity(entry.fullName);
    if (entry !== undefined && refusal === null) return entry;
    log.warning(`Error reading the append only file ${name}, error: ${textOf(refusal)}`);
    throw new LoadFailure(false);
  }

  /**
   * Logs an error reply. There should be none, because the command succeeded when it was written to the file.
   *
   * @param isRefused - False for an error among the elements of a reply: the write has then been applied.
   * @throws {LoadFailure} When a write would be lost, and with `propagation-error-behavior panic`.
   */
  private failed(refusal: Refusal, entry: CommandEntry, name: string, isRefused: boolean): void {
    const { config, log, stats } = this.context;
    const shown = refusal.code === 'ERR' ? textOf(refusal) : `-${refusal.message}`;
    log.warning(
      `== CRITICAL == This server is sending an error to its AOF-loading-client: '${errorForLog(shown, config.values)}' after processing the command '${entry.fullName}'`,
    );
    stats.errorRepliesToPeers++;
    if (refusal.code === 'OOM') {
      log.warning(`FATAL: Cannot load the append only file: ${refusal.message}`);
    } else if (config.values.propagationErrorBehavior === 'panic') {
      log.warning(
        `This server panicked sending an error to its AOF-loading-client after processing the command '${entry.fullName}'`,
      );
    } else if (
      isRefused &&
      (entry.isWrite || entry.runsScript) &&
      !config.values.aofLoadSkipErrors
    ) {
      log.warning(
        `FATAL: A write in the append only file ${name} cannot be applied. To start without it, set 'aof-load-skip-errors' to yes, and then run BGREWRITEAOF.`,
      );
    } else return;
    throw new LoadFailure(false);
  }

  private tooFewDatabases(name: string): LoadFailure {
    const { keyspace, log } = this.context;
    log.warning(
      `FATAL: The append only file ${name} was created by a server with more than ${keyspace.databases.length} databases. Exiting`,
    );
    return new LoadFailure(false);
  }

  private badFormat(name: string): LoadFailure {
    this.context.log.warning(
      `Bad file format reading the append only file ${name}: make a backup of your AOF file, then use ./valkey-check-aof --fix <filename.manifest>`,
    );
    return new LoadFailure(false);
  }

  /** Cuts off an incomplete request or transaction at the end of the file. Returns true. @throws {LoadFailure} */
  private truncate(name: string, validBytes: number): boolean {
    const { config, log } = this.context;
    if (this.transaction !== null) {
      log.warning(`Revert incomplete MULTI/EXEC transaction in AOF file ${name}`);
      this.transaction = null;
    }
    if (!config.values.aofLoadTruncated) {
      log.warning(
        `Unexpected end of file reading the append only file ${name}. You can: 1) Make a backup of your AOF file, then use ./valkey-check-aof --fix <filename.manifest>. 2) Alternatively you can set the 'aof-load-truncated' configuration option to yes and restart the server.`,
      );
      throw new LoadFailure(false);
    }
    log.warning(`!!! Warning: short read while loading the AOF file ${name}!!!`);
    log.warning(`!!! Truncating the AOF ${name} at offset ${validBytes} !!!`);
    this.cut(name, validBytes);
    log.warning(`AOF ${name} loaded anyway because aof-load-truncated is enabled`);
    return true;
  }

  /** Leaves the first `bytes` bytes of a file. @throws {LoadFailure} */
  private cut(name: string, bytes: number): void {
    const { disk, log } = this.context;
    try {
      withFile(disk, this.owner.directory.pathOf(name), 'r+', (file) => file.truncate(bytes));
    } catch (error) {
      log.warning(`Error truncating the AOF file ${name}: ${systemErrorText(error)}`);
      throw new LoadFailure(false);
    }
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

function isRdb(path: string): boolean {
  const file = openSync(path, 'r');
  try {
    const bytes = Buffer.alloc(RDB_HEAD_BYTES);
    const head = bytes.toString('latin1', 0, readFully(file, bytes, 0, bytes.length, 0));
    return RDB_HEAD.test(head);
  } finally {
    closeSync(file);
  }
}
