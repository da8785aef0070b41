/**
 * The append-only file of a running server: turns it on and off, writes it before replies are sent, and reports disk
 * errors, for which write commands are refused.
 *
 * If it is turned on while the server is running, it begins with a rewrite. Until that is complete, changes are written
 * to a temporary file, and after a crash the server still finds the old files.
 *
 * After a failed fsync, the last file may have a hole that only a power cut would show. So the AOF begins anew in the
 * same way, and writes are rejected until then. A marker makes the next startup do that, if this server ends first.
 */

import { AofFatalError, AofWriter } from '../../persistence/aof/writer.js';
import { inheritAccess, withFile } from '../../persistence/disk.js';
import { StartRefused } from '../../runtime/failures.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { isError } from '../../runtime/thrown.js';
import type { Clients } from '../clients/clients.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import type { ServerContext } from '../context/context.js';
import type { ShutdownOptions } from '../context/lifecycle.js';
import { AofFiles } from './aof-files.js';
import { AofLoader } from './aof-load.js';
import { failureText } from './aof-messages.js';
import type { AofReplayParts, SlicedWork } from './aof-replay.js';
import { AofRewrite, type AofRewriteParts, type BaseFormat } from './aof-rewrite.js';

/** `waiting` means turned on, but the first rewrite is not complete. */
export type AppendOnlyState = 'off' | 'waiting' | 'on';

const REFUSED = 'Unable to turn on AOF. Check server logs.';

export interface AofParts extends AofReplayParts, AofRewriteParts {
  readonly replication: { readonly offset: number };
  readonly clients: Clients;
  readonly replies: Replies;
}

export class Aof {
  state: AppendOnlyState = 'off';
  /** Total size of the current files. */
  totalBytes = 0;
  /** `totalBytes` after the last rewrite, or at the start. */
  baseBytes = 0;
  /** The error of the fsync because of which the files are being replaced; otherwise null. */
  recoversFrom: string | null = null;
  readonly files: AofFiles;
  readonly writer: AofWriter;
  readonly rewrite: AofRewrite;

  private readonly context: ServerContext;
  private readonly parts: AofParts;
  private isStarted = false;
  /** The part of `writer.appendedBytes` that is included in `totalBytes`. */
  private countedBytes = 0;
  /** Number of changes that could not be propagated, and how many of them a later base contains. */
  private lostChanges = 0;
  private recoveredChanges = 0;
  /** How many commands had run when `stop` closed complete files; otherwise -1. */
  private commandsAtStop = -1;
  /** The clients whose writes are in the buffer. */
  private readonly writers: Client[] = [];

  constructor(context: ServerContext, parts: AofParts) {
    this.context = context;
    this.parts = parts;
    const { clock, config, log, latency } = context;
    const { rdbSave, replies } = parts;
    this.files = new AofFiles(context);
    this.writer = new AofWriter({
      settings: config.values,
      now: () => clock.now(),
      elapsedMs: () => clock.elapsedMs(),
      notice: (message) => log.notice(message),
      warning: (message) => log.warning(message),
      addLatency: (event, ms) => latency.note(event, ms),
      isSaving: () => rdbSave.inProgress || this.rewrite.inProgress,
      errorText: systemErrorText,
      offset: () => parts.replication.offset,
      scheduleFlush: () => replies.flushSoon(),
      synced: () => context.lifecycle.aofSynced(),
      syncFailed: () => this.files.markUnsynced(),
    });
    this.rewrite = new AofRewrite(context, this, parts);
    config.onChange('appendonly', () => this.settingChanged());
    context.cron.every('append-only file', () => this.tick());
  }

  /** Memory of the buffer, in bytes. */
  get bufferBytes(): number {
    return this.state === 'off' ? 0 : this.writer.bufferBytes;
  }

  get baseFormat(): BaseFormat {
    return this.context.config.values.aofUseRdbPreamble ? 'rdb' : 'aof';
  }

  /** The replication offset up to which all changes are in the files on disk; -1 while these are not complete. */
  get syncedOffset(): number {
    return this.state === 'on' && !this.lacksChanges ? this.writer.syncedOffset : -1;
  }

  /** Whether the files may lack a change that could not be propagated for lack of memory. A rewrite repairs that. */
  get lacksChanges(): boolean {
    return this.state !== 'off' && this.lostChanges > this.recoveredChanges;
  }

  /** See `Lifecycle.propagationFailed`. */
  changeLost(): void {
    if (this.state !== 'off' && !this.lacksChanges) {
      this.context.log.warning(
        'A change of the data may not have got into the append-only file, which is therefore rewritten.',
      );
    }
    this.lostChanges++;
  }

  /** Called when the snapshot for a new base begins. Returns a function to call when the base is in use. */
  beginBase(): () => void {
    const { lostChanges } = this;
    return () => {
      this.recoveredChanges = lostChanges;
      this.context.lifecycle.datasetStored('aof');
      this.context.lifecycle.aofSynced();
    };
  }

  /** The last error in writing or syncing, for which write commands are refused; null without one. */
  get diskError(): string | null {
    const { recoversFrom, state, writer } = this;
    return state === 'off' ? null : (writer.writeError ?? writer.syncError ?? recoversFrom);
  }

  /**
   * Loads the files when the server starts. Resolves to false if the AOF is turned off, or has no files yet.
   *
   * @throws {LoadFailure} When the data cannot be loaded. The reason is logged.
   * @throws {StartRefused} When another server uses the files.
   */
  async loadAtStart(): Promise<boolean> {
    const { clock, config, lifecycle, log } = this.context;
    const { loading } = this.parts;
    this.findFiles();
    if (!config.values.appendonly) return false;
    const startMs = clock.elapsedMs();
    const loader = new AofLoader(this.context, this, this.parts);
    const slices = loader.load();
    let slice = slices.next();
    try {
      for (; !slice.done; slice = slices.next()) await loading.pause(loading.current, slice.value);
    } finally {
      slices.return(false);
    }
    if (!slice.value) return false;
    this.writer.followsRedis = loading.isOfRedis;
    if (loader.position !== null) lifecycle.positionLoaded(loader.position);
    const seconds = ((clock.elapsedMs() - startMs) / 1000).toFixed(3);
    log.notice(`DB loaded from append only file: ${seconds} seconds`);
    return true;
  }

  /** The first step of `loadAtStart`, for a server that is going to replace the files. */
  findFiles(): void {
    const { appendonly } = this.context.config.values;
    if (appendonly) this.lockAtStart();
    this.files.readManifest(appendonly);
  }

  /** No AOF was loaded at the start: warns if it is going to be created from an RDB file. */
  noteStartFromRdb(hasRdb: boolean): void {
    const { config, log } = this.context;
    const { appendonly, dbfilename } = config.values;
    if (appendonly && hasRdb) {
      log.warning(
        `appendonly is on, but there is no AOF yet: it is created from the data of ${dbfilename}.`,
      );
    }
  }

  /** Locks the files before loading, which may already change them by cutting off an incomplete end. */
  private lockAtStart(): void {
    try {
      this.files.lock();
    } catch (error) {
      throw this.startRefused(error);
    }
  }

  private startRefused(error: unknown): StartRefused {
    return new StartRefused(failureText(error), {
      cause: (isError(error) && error.cause) || error,
    });
  }

  /**
   * DEBUG LOADAOF: replaces the data by that in the files.
   *
   * @throws {LoadFailure} When it cannot be loaded. The append-only file is then turned off.
   */
  *reload(): SlicedWork<void> {
    const { effects } = this.context;
    this.flush();
    const { state } = this;
    this.state = 'off';
    effects.removeSink(this.writer);
    this.parts.loading.empty();
    this.files.readManifest();
    yield* new AofLoader(this.context, this, this.parts).load();
    effects.dirty = 0;
    if (state !== 'off') this.enter(state);
    if (this.files.hasHistory && !this.rewrite.inProgress) this.files.cleanUp();
  }

  /**
   * Opens the append-only file for writing when the server starts, if it is turned on.
   *
   * @throws {StartRefused} When that fails.
   */
  start(): void {
    this.isStarted = true;
    if (!this.context.config.values.appendonly) return;
    try {
      this.files.makeFolder();
      if (this.files.manifest.isEmpty) this.createAtStart();
      else if (this.syncAtStart()) this.continueAtStart();
      else this.replaceAtStart();
    } catch (error) {
      throw this.startRefused(error);
    }
  }

  private createAtStart(): void {
    const { keyspace, log } = this.context;
    this.writeFiles();
    if (keyspace.size === 0) this.baseBytes = this.totalBytes = 0;
    log.notice(`Creating AOF base file ${this.files.manifest.base?.name} on server start`);
    log.notice(`Creating AOF incr file ${this.files.manifest.lastIncrement?.name} on server start`);
  }

  /** Further writes must not be confirmed before the loaded ones are on disk. Returns whether they are. */
  private syncAtStart(): boolean {
    const { writer } = this;
    const { directory, manifest } = this.files;
    if (directory.has(directory.unsyncedName)) return false;
    try {
      directory.syncAll(manifest);
    } catch (error) {
      writer.syncFailed(error);
    }
    return writer.syncError === null;
  }

  private continueAtStart(): void {
    const { directory } = this.files;
    const manifest = this.files.manifest.copy();
    const last = manifest.lastIncrement;
    // New writes must not go into a file that precedes an unlisted one.
    const isContinued = last !== null && last.sequence === manifest.incrementSequence;
    const { name } = isContinued ? last : manifest.addIncrement(directory.names.prefix);
    this.openIncrement(name, isContinued ? 'a' : 'w');
    if (!isContinued) directory.writeManifest(manifest);
    this.files.manifest = manifest;
    this.context.log.notice(
      `${isContinued ? 'Opening' : 'Creating'} AOF incr file ${name} on server start`,
    );
    this.enter('on');
    this.files.cleanUp();
  }

  /** If the disk still fails, the server starts, and rejects writes. */
  private replaceAtStart(): void {
    this.context.log.warning('An fsync of the AOF has failed: rewriting it on server start.');
    try {
      this.writeFiles();
    } catch (error) {
      this.files.logFailure(error);
      this.beginRecovery(systemErrorText((isError(error) && error.cause) || error));
    }
  }

  private enter(state: 'on' | 'waiting'): void {
    if (this.state === 'off') this.context.effects.addSink(this.writer);
    this.state = state;
  }

  /** Opens an incremental file for further changes. @throws {StepError} */
  openIncrement(name: string, flags: 'a' | 'w'): void {
    const replaces = flags === 'w' ? this.files.currentPath('lastIncrement') : undefined;
    const file = this.files.directory.openIncrement(name, flags, replaces);
    this.writer.open(file, file.initialBytes);
  }

  /** Stops appending to the files, and schedules their replacement. */
  private beginRecovery(error: string): void {
    if (this.recoversFrom === null)
      this.context.log.warning('Writes are rejected until the AOF is rewritten.');
    this.rewrite.abort();
    this.writer.close();
    this.writer.reset();
    this.recoversFrom = error;
    this.enter('waiting');
    this.rewrite.isScheduled = true;
  }

  /** A new base and its manifest are on disk. */
  baseInstalled(baseBytes: number): void {
    if (this.recoversFrom !== null)
      this.context.log.notice('AOF write error looks solved. The server can write again.');
    this.recoversFrom = null;
    this.writer.followsRedis = false;
    this.baseBytes = this.totalBytes = baseBytes + this.writer.fileBytes;
    this.enter('on');
    if (this.writer.syncError === null) this.files.unmark();
  }

  /** A command of this client has ended, and its changes are in the buffer. */
  noteWriter(client: Client): void {
    const { writer, writers } = this;
    if (writer.bufferedBytes > 0 && writers.at(-1) !== client && !client.isPrimary)
      writers.push(client);
  }

  /**
   * Writes the buffer to the file. Called before replies are sent. A client whose write does not get there is closed without
   * its reply. The write stays in memory and is tried again, so an error would be as false as OK.
   *
   * @returns False if that failed in a way that ends the server, so that no replies may be sent.
   */
  flush(): boolean {
    if (this.state === 'off') return true;
    const before = this.countedBytes;
    try {
      this.writer.flush();
    } catch (error) {
      if (!(error instanceof AofFatalError)) throw error;
      this.context.log.warning(error.message);
      this.context.shutdown.end(1, error);
      return false;
    }
    this.countedBytes = this.writer.appendedBytes;
    this.totalBytes += this.countedBytes - before;
    for (let client = this.writers.pop(); client !== undefined; client = this.writers.pop())
      if (this.writer.writeError !== null) this.parts.clients.closeNow(client);
    return true;
  }

  private tick(): void {
    const { writer } = this;
    if (this.state !== 'off' && !writer.isIdle && !this.flush()) return;
    if (this.state !== 'off' && writer.syncError !== null && this.context.dataset.isSettled)
      this.beginRecovery(writer.syncError);
    if (this.recoversFrom !== null) this.files.markUnsynced();
    this.rewrite.tick();
  }

  private settingChanged(): string | undefined {
    if (!this.isStarted) return undefined;
    if (!this.context.config.values.appendonly) {
      if (this.state !== 'off') this.turnOff();
      if (!this.rewrite.inProgress) this.files.release();
      return undefined;
    }
    if (this.state !== 'off') return undefined;
    if (this.turnOn()) return undefined;
    this.turnOff();
    this.files.release();
    return REFUSED;
  }

  /** A full sync is about to replace the dataset: turns the AOF off until `resume`. Its files stay locked. */
  suspend(): void {
    if (this.state !== 'off') this.turnOff();
  }

  /**
   * Restarts the AOF from the current dataset, if `appendonly` is set and it is off. Valkey: restartAOFAfterSYNC.
   *
   * @param rdbPath - An RDB file of exactly this dataset, to reuse as the base. Without one, a rewrite makes the base.
   */
  resume(rdbPath: string | null = null): void {
    const { appendonly, aofUseRdbPreamble } = this.context.config.values;
    if (!this.isStarted || this.state !== 'off' || !appendonly) return;
    const { directory } = this.files;
    const reuse = (name: string) => {
      const { disk } = this.context;
      const base = this.files.currentPath('base');
      withFile(disk, rdbPath as string, 'r', (file) => inheritAccess(disk, file, base));
      directory.moveIn(rdbPath as string, name);
      this.context.log.notice(`Reused RDB file from primary sync as AOF base file: ${name}`);
    };
    if (rdbPath !== null && aofUseRdbPreamble) {
      this.rewrite.abort();
      const isReused = this.tryReplacing(() => this.replaceFiles('rdb', reuse));
      this.writer.followsRedis = isReused && this.parts.loading.isOfRedis;
      if (isReused) return;
    }
    // If the rewrite cannot start, it stays scheduled.
    this.turnOn();
  }

  /** Returns false if `replace` fails. The files then lack the present data. */
  private tryReplacing(replace: () => void): boolean {
    try {
      this.files.makeFolder();
      replace();
    } catch (error) {
      this.files.logFailure(error);
      this.lostChanges++;
      return false;
    }
    return this.writer.syncError === null;
  }

  private writeFiles(): void {
    const { baseFormat: format, rewrite } = this;
    const { directory } = this.files;
    this.replaceFiles(format, (name) => rewrite.writeBaseNow(directory.pathOf(name), format));
  }

  /**
   * Replaces all files by a base with the present data, synchronously. If it throws, the old files are still in use.
   *
   * @param makeBase - Puts the base into the folder under this name.
   */
  private replaceFiles(format: BaseFormat, makeBase: (name: string) => void): void {
    const { writer } = this;
    const { directory } = this.files;
    const [draft, manifest] = [this.files.newDraft(), this.files.manifest.copy()];
    const base = manifest.addBase(directory.names.prefix, format);
    manifest.retireIncrements(0);
    const increment = manifest.addIncrement(directory.names.prefix);
    let baseBytes: number;
    try {
      draft.announce([base, increment]);
      makeBase(base.name);
      baseBytes = directory.sizeOf(base.name);
      draft.createIncrement(increment.name, this.files.currentPath('lastIncrement'));
      draft.stageNow(manifest);
      draft.openFolder();
      draft.adopt();
    } catch (error) {
      draft.discard();
      this.files.needsCleanup = true;
      throw error;
    }
    this.files.manifest = manifest;
    this.recoveredChanges = this.lostChanges;
    writer.reset();
    try {
      draft.syncFolder();
    } catch (error) {
      writer.syncFailed(error);
    }
    writer.open(draft.takeIncrement(), 0);
    if (writer.syncError !== null) return this.enter('on');
    this.baseInstalled(baseBytes);
    this.context.lifecycle.datasetStored('aof');
    this.files.cleanUp();
  }

  private turnOff(): void {
    const { log } = this.context;
    this.flush();
    this.writer.seal();
    this.recoversFrom = null;
    this.context.effects.removeSink(this.writer);
    this.writer.close();
    this.writer.reset();
    this.state = 'off';
    if (this.rewrite.isScheduled) {
      this.rewrite.isScheduled = false;
      log.notice('AOF was disabled but there is a scheduled AOF background, cancel it.');
    }
    this.rewrite.abort();
    this.context.lifecycle.aofSynced();
  }

  /** Turns the append-only file on. Returns false if the first rewrite could not be started: it is then scheduled. */
  private turnOn(): boolean {
    const { dataset, log } = this.context;
    if (this.rewrite.inProgress) {
      log.notice(
        'AOF was enabled but there is already an AOF rewriting in background. Stopping background AOF and starting a rewrite now.',
      );
      this.rewrite.abort();
    }
    this.enter('waiting');
    if (!dataset.maySnapshot) {
      this.rewrite.isScheduled = true;
      log.notice(
        'AOF was enabled but there is already another background operation. An AOF background was scheduled to start when possible.',
      );
      return true;
    }
    if (this.rewrite.start()) return true;
    log.warning(
      "The server needs to enable the AOF but can't trigger a background AOF rewrite operation. Check the above logs for more info about the error.",
    );
    return false;
  }

  /** Brings all changes to disk. Returns false to cancel the shutdown, because the files would lack some. */
  beforeShutdown(options: ShutdownOptions): boolean {
    const { log } = this.context;
    const isForced = options.has('force');
    const wasFirstRewrite =
      this.state === 'waiting' && this.rewrite.inProgress && this.recoversFrom === null;
    if (wasFirstRewrite) {
      log.warning(`Writing initial AOF${isForced ? '. Exit anyway.' : ", can't exit."}`);
      if (!isForced) return false;
    }
    if (this.rewrite.inProgress) {
      log.warning('There is a child rewriting the AOF. Killing it!');
      this.rewrite.abort();
    }
    if (this.state === 'off' || wasFirstRewrite || this.context.dataset.isDropped) return true;
    if (!this.flush()) return false;
    if (this.writer.isOpen) log.notice('Calling fsync() on the AOF file.');
    const isSynced = this.writer.seal() && this.writer.bufferedBytes === 0;
    if (isSynced && this.state === 'on' && !this.lacksChanges) return true;
    if (options.has('nosave')) return true;
    log.notice('The AOF lacks changes: rewriting it before exiting.');
    if (this.rewriteNow()) return true;
    log.warning(`The AOF is incomplete${isForced ? '. Exit anyway.' : ", can't exit."}`);
    return isForced;
  }

  /** Replaces the files after data has changed without being appended. If that fails, it is retried later. */
  rewriteFromMemory(): boolean {
    if (this.state === 'off') return true;
    this.flush();
    this.rewrite.abort();
    return this.rewriteNow();
  }

  private rewriteNow(): boolean {
    return this.tryReplacing(() => this.writeFiles());
  }

  /** At shutdown: appends the replication ID and offset, so that a partial resync is possible after the restart. */
  writePosition(): void {
    this.flush();
    if (!this.isComplete) return;
    const position = this.context.lifecycle.datasetExtras().replication;
    if (position !== null) this.writer.endWith(position);
  }

  get isComplete(): boolean {
    return this.state === 'on' && !this.lacksChanges && this.diskError === null;
  }

  /** After `stop`: whether the files have all data. */
  get isCurrent(): boolean {
    return this.commandsAtStop === this.context.stats.commandsProcessed;
  }

  /** Called when the server closes. */
  stop(): void {
    this.rewrite.abort();
    this.writePosition();
    if (this.isComplete && this.writer.bufferedBytes === 0)
      this.commandsAtStop = this.context.stats.commandsProcessed;
    this.writer.close();
    this.files.release();
    this.state = 'off';
  }
}
