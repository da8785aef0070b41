/**
 * The append-only file of a running server: turns it on and off, writes it before replies are sent, and reports disk
 * errors, for which write commands are refused.
 *
 * If it is turned on while the server is running, it begins with a rewrite. Until that is complete, changes are written
 * to a temporary file, and after a crash the server still finds the old files.
 */

import type { DiskAppendFile } from '../../persistence/aof/append-file.js';
import { AofDirectory, StepError } from '../../persistence/aof/directory.js';
import { AofManifest, ManifestError } from '../../persistence/aof/manifest.js';
import { AofFatalError, AofWriter } from '../../persistence/aof/writer.js';
import { FileLock } from '../../persistence/file-lock.js';
import { systemErrorText } from '../../persistence/strerror.js';
import { isError } from '../../protocol/thrown.js';
import type { Replies } from '../clients/replies.js';
import type { ServerContext } from '../context/context.js';
import { StartRefused } from '../context/failures.js';
import type { ShutdownOptions } from '../context/lifecycle.js';
import { AofLoader, repairCommand } from './aof-load.js';
import type { AofReplayParts, SlicedWork } from './aof-replay.js';
import { AofRewrite, type AofRewriteParts, type BaseFormat } from './aof-rewrite.js';
import { LoadFailure } from './loading.js';

/** `waiting` means turned on, but the first rewrite is not complete. */
export type AppendOnlyState = 'off' | 'waiting' | 'on';

const REFUSED = 'Unable to turn on AOF. Check server logs.';

export interface AofParts extends AofReplayParts, AofRewriteParts {
  readonly replication: { readonly offset: number };
  readonly replies: Replies;
}

export class Aof {
  state: AppendOnlyState = 'off';
  manifest = new AofManifest();
  /** Total size of the current files. */
  totalBytes = 0;
  /** `totalBytes` after the last rewrite, or at the start. */
  baseBytes = 0;
  readonly writer: AofWriter;
  readonly rewrite: AofRewrite;

  private readonly context: ServerContext;
  private readonly parts: AofParts;
  private readonly lock = new FileLock();
  private isStarted = false;
  /** The directory whose unlisted files have been set aside. */
  private checkedPath = '';
  /** The part of `writer.appendedBytes` that is included in `totalBytes`. */
  private countedBytes = 0;
  /** Number of changes that could not be propagated, and how many of them a later base contains. */
  private lostChanges = 0;
  private recoveredChanges = 0;
  /** How many commands had run when `stop` closed complete files; otherwise -1. */
  private commandsAtStop = -1;

  constructor(context: ServerContext, parts: AofParts) {
    this.context = context;
    this.parts = parts;
    const { clock, config, log, latency } = context;
    const { rdbSave, replies } = parts;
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

  /** The folder and file names according to the current settings. */
  get directory(): AofDirectory {
    const { config, disk, log } = this.context;
    const names = {
      directory: config.path('dir'),
      folder: config.text('appenddirname'),
      prefix: config.text('appendfilename'),
    };
    return new AofDirectory(disk, names, (message) => log.warning(message));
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
    return this.state === 'off' ? null : (this.writer.writeError ?? this.writer.syncError);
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
    if (loader.position !== null) lifecycle.positionLoaded(loader.position);
    const seconds = ((clock.elapsedMs() - startMs) / 1000).toFixed(3);
    log.notice(`DB loaded from append only file: ${seconds} seconds`);
    return true;
  }

  /** The first step of `loadAtStart`, for a server that is going to replace the files. @internal */
  findFiles(): void {
    if (this.context.config.values.appendonly) this.lockAtStart();
    this.readManifest();
  }

  /** No AOF was loaded at the start: warns if the files on disk do not match `appendonly`. */
  noteStartFromRdb(hasRdb: boolean): void {
    const { config, log } = this.context;
    const { appendonly, dbfilename } = config.values;
    if (appendonly && hasRdb) {
      log.warning(
        `appendonly is on, but there is no AOF yet: it is created from the data of ${dbfilename}.`,
      );
    } else if (!appendonly && !hasRdb && !this.manifest.isEmpty) {
      log.warning(
        `appendonly is off and there is no ${dbfilename}: the server starts empty, although ${this.directory.path} holds an AOF.`,
      );
    }
  }

  /** Locks the files before loading, which may already change them by cutting off an incomplete end. */
  private lockAtStart(): void {
    try {
      this.lockFiles(this.directory);
    } catch (error) {
      throw this.startRefused(error);
    }
  }

  private startRefused(error: unknown): StartRefused {
    return new StartRefused(this.failureText(error), {
      cause: (isError(error) && error.cause) || error,
    });
  }

  /** @throws {StepError} When another server uses the files. */
  private lockFiles({ names, path }: AofDirectory): void {
    const holder = this.lock.take(names.directory, `${names.folder}/${names.prefix}`);
    if (holder === null) return;
    const cause = Object.assign(new Error(`${holder} uses them`), { code: 'ERR_VALKEY_LOCKED' });
    throw new StepError(`Can't use the append-only files in ${path}`, { cause });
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
    this.readManifest();
    this.removeHistory();
    yield* new AofLoader(this.context, this, this.parts).load();
    effects.dirty = 0;
    this.state = state;
    if (state !== 'off') effects.addSink(this.writer);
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
      this.openAtStart();
    } catch (error) {
      throw this.startRefused(error);
    }
    this.state = 'on';
    this.context.effects.addSink(this.writer);
  }

  private openAtStart(): void {
    const { directory } = this;
    const { log } = this.context;
    this.makeFolder(directory);
    directory.removeTemporary();
    const manifest = this.manifest.copy();
    let isNew = false;
    if (manifest.isEmpty) {
      const format = this.baseFormat;
      const base = manifest.addBase(directory.names.prefix, format);
      this.rewrite.writeBaseNow(directory.vacate(base.name), format);
      log.notice(`Creating AOF base file ${base.name} on server start`);
      isNew = true;
    }
    const last = manifest.lastIncrement;
    // New writes must not go into a file that precedes an unlisted one.
    const isContinued = last !== null && last.sequence === manifest.incrementSequence;
    const file = isContinued ? last : manifest.addIncrement(directory.names.prefix);
    this.openIncrement(directory, file.name, isContinued ? 'a' : 'w');
    if (isNew || !isContinued) directory.writeManifest(manifest);
    this.manifest = manifest;
    if (isNew && this.context.keyspace.size > 0) this.measureBase();
    log.notice(
      `${isContinued ? 'Opening' : 'Creating'} AOF incr file ${file.name} on server start`,
    );
    this.removeHistory();
  }

  /** Creates the folder if necessary, locks its files, and sets aside those that its manifest does not list. @throws {StepError} */
  makeFolder(directory = this.directory): void {
    this.lockFiles(directory);
    try {
      directory.make();
    } catch (cause) {
      const { folder } = directory.names;
      throw new StepError(`Can't open or create append-only dir ${folder}`, { cause });
    }
    if (directory.path !== this.checkedPath) {
      for (const name of directory.unlisted()) directory.setAside(name);
      this.checkedPath = directory.path;
    }
    directory.skipUnlistedNumbers(this.manifest);
  }

  /** Opens an incremental file for further changes. @throws {StepError} */
  openIncrement(directory: AofDirectory, name: string, flags: 'a' | 'w'): void {
    const file = directory.openIncrement(name, flags);
    this.writer.open(file, file.size);
  }

  /** @throws {LoadFailure} When the manifest cannot be read. The reason is logged. */
  private readManifest(): void {
    try {
      this.manifest = this.directory.readManifest();
    } catch (error) {
      this.logFailure(error);
      if (error instanceof ManifestError) {
        const command = repairCommand(this.directory);
        this.context.log.warning(`If the manifest is empty or zeroed, rebuild it with: ${command}`);
      }
      throw new LoadFailure();
    }
  }

  /** Whether the manifest lists history files, i.e. files replaced by a rewrite, and they are to be deleted. */
  get hasHistory(): boolean {
    return this.manifest.history.length > 0 && !this.context.config.values.aofDisableAutoGc;
  }

  /** Deletes the history files, and removes them from the manifest. */
  removeHistory(): void {
    if (!this.hasHistory) return;
    const { directory } = this;
    this.deleteHistory(directory);
    directory.writeManifest(this.manifest);
  }

  /** Deletes the history files, and removes them from the manifest in memory. */
  deleteHistory(directory: AofDirectory): void {
    for (const { name } of this.manifest.history) {
      if (this.manifest.files.some((file) => file.name === name)) continue;
      this.context.log.notice(`Removing the history file ${name} in the background`);
      directory.remove(name);
    }
    this.manifest.history = [];
  }

  /** Returns the log message for an error. */
  failureText(error: unknown): string {
    if (!(error instanceof StepError)) return isError(error) ? error.message : String(error);
    return `${error.message}: ${systemErrorText(error.cause)}`;
  }

  logFailure(error: unknown): void {
    const { log } = this.context;
    if (error instanceof ManifestError) for (const entry of error.entries) log.warning(entry);
    else log.warning(this.failureText(error));
  }

  /**
   * Writes the buffer to the file. Called before replies are sent.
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
    return true;
  }

  private tick(): void {
    if (this.state !== 'off' && !this.writer.isIdle) this.flush();
    this.rewrite.tick();
  }

  private settingChanged(): string | undefined {
    if (!this.isStarted) return undefined;
    if (!this.context.config.values.appendonly) {
      if (this.state !== 'off') this.turnOff();
      return undefined;
    }
    if (this.state !== 'off') return undefined;
    if (this.turnOn()) return undefined;
    this.turnOff();
    return REFUSED;
  }

  /** A full sync is about to replace the dataset: turns the AOF off until `resume`. */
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
    const { directory } = this;
    const reuse = (name: string) => {
      directory.moveIn(rdbPath as string, name);
      this.context.log.notice(`Reused RDB file from primary sync as AOF base file: ${name}`);
    };
    if (rdbPath !== null && aofUseRdbPreamble) {
      this.rewrite.abort();
      if (this.replaceFiles('rdb', reuse)) return;
    }
    // If the rewrite cannot start, it stays scheduled.
    this.turnOn();
  }

  /**
   * Replaces all files by a base with the present data, synchronously. Returns false if that fails.
   *
   * @param makeBase - Puts the base into the folder under this name.
   */
  private replaceFiles(format: BaseFormat, makeBase: (name: string) => void): boolean {
    const { directory, writer } = this;
    const { prefix } = directory.names;
    let manifest: AofManifest;
    let increment: DiskAppendFile | null = null;
    try {
      this.makeFolder(directory);
      manifest = this.manifest.copy();
      makeBase(manifest.addBase(prefix, format).name);
      manifest.retireIncrements(0);
      increment = directory.openIncrement(manifest.addIncrement(prefix).name, 'w');
      directory.writeManifest(manifest);
    } catch (error) {
      this.logFailure(error);
      increment?.close();
      // The manifest on disk may be the new one, which does not list the file that is written.
      this.lostChanges++;
      return false;
    }
    this.manifest = manifest;
    writer.reset();
    writer.open(increment, 0);
    this.recoveredChanges = this.lostChanges;
    this.measureBase();
    if (this.state === 'off') this.context.effects.addSink(writer);
    this.state = 'on';
    this.context.lifecycle.datasetStored('aof');
    try {
      this.removeHistory();
    } catch (error) {
      this.logFailure(error);
    }
    return true;
  }

  /** The base is new, and holds all data. */
  private measureBase(): void {
    this.baseBytes = this.directory.sizeOf(this.manifest.base?.name ?? '');
    this.totalBytes = this.baseBytes;
  }

  private turnOff(): void {
    const { log } = this.context;
    this.flush();
    try {
      this.writer.syncNow();
    } catch (error) {
      log.warning(`Fail to fsync the AOF file: ${systemErrorText(error)}`);
    }
    this.context.effects.removeSink(this.writer);
    this.writer.close();
    this.writer.reset();
    this.state = 'off';
    if (this.rewrite.isScheduled) {
      this.rewrite.isScheduled = false;
      log.notice('AOF was disabled but there is a scheduled AOF background, cancel it.');
    }
    this.rewrite.abort();
    this.lock.release();
    this.context.lifecycle.aofSynced();
  }

  /** Turns the append-only file on. Returns false if the first rewrite could not be started: it is then scheduled. */
  private turnOn(): boolean {
    const { dataset, effects, log } = this.context;
    if (this.rewrite.inProgress) {
      log.notice(
        'AOF was enabled but there is already an AOF rewriting in background. Stopping background AOF and starting a rewrite now.',
      );
      this.rewrite.abort();
    }
    this.state = 'waiting';
    effects.addSink(this.writer);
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
    const wasFirstRewrite = this.state === 'waiting' && this.rewrite.inProgress;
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

  /** Replaces the files after data has changed without being appended. If that fails, it is retried later. @internal */
  rewriteFromMemory(): boolean {
    if (this.state === 'off') return true;
    this.flush();
    this.rewrite.abort();
    return this.rewriteNow();
  }

  private rewriteNow(): boolean {
    const { baseFormat: format, directory, rewrite } = this;
    return this.replaceFiles(format, (name) =>
      rewrite.writeBaseNow(directory.vacate(name), format),
    );
  }

  /** At shutdown: appends the replication ID and offset, so that a partial resync is possible after the restart. */
  writePosition(): void {
    this.flush();
    if (!this.isComplete) return;
    const position = this.context.lifecycle.datasetExtras().replication;
    if (position !== null) this.writer.endWith(position);
  }

  private get isComplete(): boolean {
    return this.state === 'on' && !this.lacksChanges && this.diskError === null;
  }

  /** After `stop`: whether the files have all data. @internal */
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
    this.lock.release();
    this.state = 'off';
  }
}
