/**
 * Saves the data to the RDB file: for SAVE, BGSAVE, save points and SHUTDOWN.
 *
 * A background save is a snapshot that is written in slices, between the requests of clients; see `Snapshot`.
 */

import { dirname, join } from 'node:path';
import { newTemporaryName } from '../../persistence/disk.js';
import {
  BackgroundFile,
  BlockingFile,
  FileFailure,
  type SnapshotTarget,
} from '../../persistence/durable-file.js';
import { FilesTaken } from '../../persistence/file-claim.js';
import {
  ALL_CONTENTS,
  type FileMetadata,
  type RdbContents,
} from '../../persistence/rdb-encoder.js';
import type { Snapshot, SnapshotParts, SnapshotSink } from '../../persistence/snapshot.js';
import type { SnapshotRun } from '../../persistence/snapshot-run.js';
import { nextIteration } from '../../runtime/event-loop.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { traceOf } from '../../runtime/thrown.js';
import { VERSION } from '../../runtime/version.js';
import type { ServerContext } from '../context/context.js';
import type { SnapshotJob } from '../context/dataset-gate.js';
import type { ShutdownOptions } from '../context/lifecycle.js';
import type { MemoryUsage } from '../keyspace/memory-usage.js';
import { RdbOwnership, type RdbOwnershipParts } from './rdb-ownership.js';

const CHECK_PERIOD_MS = 100;
/** Minimum time between a failed background save and the next automatic one. */
const RETRY_DELAY_SECONDS = 5;
/** The final save begins with a slice of this length, in which most datasets of tests are written. */
const FINAL_SLICE_MS = 8;

/** A background save in progress. */
interface Running {
  readonly run: SnapshotRun;
  readonly file: SnapshotTarget;
  /** Called once at the end, with whether it succeeded; null unless it is for replicas. */
  readonly onEnd: ((succeeded: boolean) => void) | null;
  readonly dirtyBefore: number;
  /** Whether it was cancelled or has failed, so that its result must be ignored. */
  isAborted: boolean;
}

export interface RdbSaveParts extends RdbOwnershipParts {
  readonly memoryUsage: MemoryUsage;
}

export class RdbSave implements SnapshotJob {
  /** Time of the last successful save, initially the start of the server. ms since 1970. */
  lastSavedAtMs: number;
  /** Whether the last background save succeeded. */
  lastSucceeded = true;
  /** The system's error from the last save that failed. */
  lastFailure: unknown;
  /** Number of saves started. */
  saveCount = 0;
  /** Duration of the last background save; -1 before the first. */
  lastSeconds = -1;
  /** Bytes that the last background save wrote early because commands were about to change them. */
  lastCopyOnWriteBytes = 0;
  /** Whether a background save begins as soon as nothing blocks it. */
  isScheduled = false;
  readonly ownership: RdbOwnership;

  private readonly context: ServerContext;
  private readonly memoryUsage: MemoryUsage;
  private running: Running | null = null;
  /** The last attempt and the last success, on the scale of `steadyNow`. */
  private triedAtMs = 0;
  private savedAtMs: number;
  /** Whether the last background save has failed only because the file had not been handed over yet. */
  private awaitsFile = false;
  /** The save before the exit, while it is being written. */
  private finalSave: { readonly run: SnapshotRun; readonly file: BlockingFile } | null = null;

  constructor(context: ServerContext, parts: RdbSaveParts) {
    this.context = context;
    this.memoryUsage = parts.memoryUsage;
    this.ownership = new RdbOwnership(context, parts, () => {
      if (this.running?.file instanceof BackgroundFile) this.abort();
    });
    this.lastSavedAtMs = context.startedAtMs;
    this.savedAtMs = context.upSinceMs;
    context.cron.every('saves', () => this.check(), CHECK_PERIOD_MS);
  }

  /** Whether a background save is in progress. */
  get inProgress(): boolean {
    return this.running !== null;
  }

  /** The snapshot of the background save in progress; null without one. */
  get snapshot(): Snapshot | null {
    return this.running?.run.snapshot ?? null;
  }

  /** Seconds since the background save in progress began; -1 without one. */
  get currentSeconds(): number {
    return this.running?.run.seconds ?? -1;
  }

  /** Whether write commands are refused because the last background save failed. */
  get refusesWrites(): boolean {
    if (this.lastSucceeded || this.awaitsFile) return false;
    const { stopWritesOnBgsaveError, save } = this.context.config.values;
    return stopWritesOnBgsaveError && save.length > 0;
  }

  /** Saves synchronously. Returns false if that failed; the error is logged. */
  save(): boolean {
    const { context, running } = this;
    // Replicas that wait for the file would be sent this one, which is newer than their offset.
    if (running?.onEnd && running.file instanceof BackgroundFile) this.abort();
    this.saveCount++;
    let file: BlockingFile | null = null;
    const name = newTemporaryName('', 'rdb');
    try {
      this.ownership.awaitHandover();
      this.ownership.take();
      file = new BlockingFile(this.fileOptions(name));
      context.dataset.snapshotNow(this.snapshotParts(file));
      file.commit(this.path);
    } catch (error) {
      file?.discard();
      this.logFailure(error, name);
      return false;
    }
    context.log.notice('DB saved on disk');
    this.markSaved(context.effects.dirty);
    return true;
  }

  /** Starts a background save; `DatasetGate.maySnapshot` must hold. */
  start(onEnd: Running['onEnd'] = null, contents = ALL_CONTENTS): void {
    const { path } = this;
    this.context.dataset.admit(this);
    const name = newTemporaryName('', 'rdb');
    this.saveCount++;
    this.isScheduled = false;
    this.triedAtMs = this.context.steadyMs;
    const options = this.fileOptions(name);
    const file = new BackgroundFile(options, (failure) => this.fail(failure, name));
    this.begin(file, { name, path }, onEnd, contents);
    this.context.log.notice(`Background saving started by pid ${process.pid}`);
  }

  /** As `start`, but writes the data to the connections of replicas. The RDB file stays as it is. */
  sendTo(target: SnapshotTarget, contents: RdbContents, onEnd: (succeeded: boolean) => void): void {
    this.context.dataset.admit(this);
    this.begin(target, { name: '', path: '' }, onEnd, contents);
  }

  /** Writes the rest of the background save in progress at once, as far as possible. */
  hurry(): void {
    this.running?.run.hurry();
  }

  /** `name` is the temporary name of the RDB file, and `path` its final place. Both are empty when it is not written. */
  private begin(
    file: SnapshotTarget,
    { name, path }: { readonly name: string; readonly path: string },
    onEnd: Running['onEnd'],
    contents: RdbContents,
  ): void {
    const { config, dataset, effects, stats } = this.context;
    if (config.values.forklessPolicy === 'require-fork') stats.snapshots++;
    const run = dataset.snapshot(this.snapshotParts(file, contents, onEnd !== null), {
      onDone: () => void this.commit(file, name, path),
      onFailure: (error) => this.fail(error, name),
    });
    this.running = { run, file, onEnd, dirtyBefore: effects.dirty, isAborted: false };
  }

  /** BGSAVE CANCEL: cancels the background save in progress, or else a scheduled one. Returns which, or null. */
  cancel(): 'running' | 'scheduled' | null {
    const { log } = this.context;
    if (this.running !== null) {
      log.notice('Background saving will be aborted due to user request');
      this.abort();
      return 'running';
    }
    if (!this.isScheduled) return null;
    log.notice('Scheduled background saving will be cancelled due to user request');
    this.isScheduled = false;
    return 'scheduled';
  }

  /** Cancels the background save in progress, if there is one, and deletes its file. */
  abort(): void {
    const { running } = this;
    if (running === null) return;
    running.isAborted = true;
    running.run.stop();
    running.file.discard();
    this.ended();
    this.context.log.notice('Background saving cancelled');
    running.onEnd?.(false);
  }

  /** Called when the server closes. */
  stop(): void {
    this.abort();
    this.abortFinalSave();
    this.ownership.release();
  }

  private async commit(file: SnapshotTarget, name: string, path: string): Promise<void> {
    const { running } = this;
    try {
      if (name !== '') this.ownership.take();
      await file.commit(path);
    } catch (error) {
      if (this.running === running) this.fail(error, name);
      return;
    }
    if (running === null || running.isAborted) return;
    if (name !== '') {
      this.context.log.notice('DB saved on disk');
      this.lastSucceeded = true;
    }
    this.ended();
    if (name !== '') {
      this.markSaved(running.dirtyBefore);
      this.context.log.notice('Background saving terminated with success');
    }
    running.onEnd?.(true);
  }

  private fail(error: unknown, name: string): void {
    const { running } = this;
    if (running === null || running.isAborted) return;
    running.isAborted = true;
    running.run.stop();
    running.file.discard();
    this.logFailure(error, name);
    const staysInMemory = error instanceof FilesTaken && this.context.isReplica;
    if (name !== '' && !staysInMemory) this.markFailed(error instanceof FilesTaken);
    this.ended();
    this.context.log.warning('Background saving error');
    running.onEnd?.(false);
  }

  private ended(): void {
    const { running } = this;
    if (running === null) return;
    this.lastSeconds = running.run.seconds;
    this.lastCopyOnWriteBytes = running.run.snapshot.copyOnWriteBytes;
    this.running = null;
    const { context } = this;
    nextIteration(() =>
      context.attempt('after a save', () => context.lifecycle.backgroundSaveEnded()),
    );
  }

  private markFailed(isTaken: boolean): void {
    this.lastSucceeded = false;
    this.awaitsFile = isTaken && this.ownership.isAsking;
  }

  /** Called after a successful save. @param changes - The dirty counter when the saved data was current. */
  private markSaved(changes: number): void {
    const { context } = this;
    context.effects.dirty = Math.max(0, context.effects.dirty - changes);
    this.lastSavedAtMs = context.clock.now();
    this.savedAtMs = context.steadyMs;
    this.lastSucceeded = true;
    context.lifecycle.datasetStored('rdb');
  }

  /** Starts a background save if one is scheduled, or a save point is reached. */
  private check(): void {
    const { config, effects, log, steadyMs } = this.context;
    if (!this.context.dataset.maySnapshot) return;
    if (!this.lastSucceeded && steadyMs - this.triedAtMs <= RETRY_DELAY_SECONDS * 1000) return;
    if (this.isScheduled) return this.startUnlessInMemory();
    const elapsed = Math.floor(steadyMs / 1000) - Math.floor(this.savedAtMs / 1000);
    for (const { seconds, changes } of config.values.save) {
      if (effects.dirty < changes || elapsed <= seconds) continue;
      log.notice(`${changes} changes in ${seconds} seconds. Saving...`);
      return this.startUnlessInMemory();
    }
  }

  /** A failed save would make a replica reject PING. It tries again at its next save point. */
  private startUnlessInMemory(): void {
    const { context, ownership } = this;
    const obstacle = context.isReplica ? undefined : ownership.obstacle();
    if (obstacle !== undefined) {
      context.log.warning(`Cannot save the DB: ${obstacle}`);
      this.triedAtMs = context.steadyMs;
      return this.markFailed(true);
    }
    if (!ownership.staysInMemory()) return this.start();
    this.isScheduled = false;
    this.savedAtMs = context.steadyMs;
  }

  /** FLUSHALL: replaces the RDB file, and cancels a save in progress, as both contain the deleted data. */
  flushedAll(): void {
    this.abort();
    const { config, dataset, effects } = this.context;
    // After it is propagated, so that the replication offset in the file includes it. Not while the AOF is replayed.
    if (dataset.isLoading || dataset.isDropped) return;
    if (config.values.save.length > 0 && !this.ownership.staysInMemory())
      effects.afterUnit(() => this.save());
  }

  /** Saves if that is configured or asked for. Returns false to cancel the shutdown. */
  beforeShutdown(options: ShutdownOptions): boolean | Promise<boolean> {
    const { config, dataset, log } = this.context;
    if (this.running !== null) log.warning('There is a child saving an .rdb. Killing it!');
    dataset.abortJob();
    // Only a part of the data is loaded. It must not replace the complete file.
    if (dataset.isLoading || dataset.isAsyncLoading) return true;
    const isWanted =
      options.has('save') || (config.values.save.length > 0 && !options.has('nosave'));
    if (!isWanted) return true;
    if (dataset.isDropped) {
      log.warning(
        'Not saving before exiting: the dataset was dropped for a full sync that failed.',
      );
      return true;
    }
    if (!options.has('save') && !this.ownership.isSavedAtEnd()) return true;
    log.notice('Saving the final RDB snapshot before exiting.');
    return this.saveFinally().then((saved) => {
      if (saved) return true;
      const isForced = options.has('force');
      log.warning(`Error trying to save the DB${isForced ? '. Exit anyway.' : ", can't exit."}`);
      return isForced;
    });
  }

  /** Saves in slices while all clients are paused, so that a second signal is handled. */
  private async saveFinally(): Promise<boolean> {
    const { dataset, effects, log } = this.context;
    const name = newTemporaryName('', 'rdb');
    this.saveCount++;
    let opened: BlockingFile | null = null;
    try {
      this.ownership.awaitHandover();
      this.ownership.take();
      const file = new BlockingFile(this.fileOptions(name));
      opened = file;
      await new Promise<void>((onDone, onFailure) => {
        const run = dataset.snapshot(this.snapshotParts(file), { onDone, onFailure });
        this.finalSave = { run, file };
        run.hurry(FINAL_SLICE_MS);
      });
      file.commit(this.path);
    } catch (error) {
      opened?.discard();
      this.logFailure(error, name);
      return false;
    } finally {
      this.finalSave = null;
    }
    log.notice('DB saved on disk');
    this.markSaved(effects.dirty);
    return true;
  }

  /** The shutdown is aborted, or the process exits at once: the final save never ends, and its file is deleted. */
  abortFinalSave(): void {
    this.finalSave?.run.stop();
    this.finalSave?.file.discard();
    this.finalSave = null;
  }

  /** Deletes unfinished files when the process exits at once. */
  removeUnfinished(): void {
    this.running?.file.discard();
    this.abortFinalSave();
  }

  /** Where `dbfilename` is now. CONFIG SET may change that during a save. */
  get path(): string {
    return this.ownership.path;
  }

  private fileOptions(name: string) {
    const { values } = this.context.config;
    return {
      disk: this.context.disk,
      temporaryPath: join(dirname(this.path), name),
      replaces: this.path,
      syncsInPieces: values.rdbSaveIncrementalFsync,
    };
  }

  private snapshotParts(
    sink: SnapshotSink,
    contents = ALL_CONTENTS,
    isForReplicas = false,
  ): SnapshotParts {
    const { config, keyspace } = this.context;
    return {
      keyspace,
      sink,
      facts: { ...this.facts(false, isForReplicas), contents },
      isFile: !isForReplicas,
      checksum: config.values.rdbchecksum && !contents.skipsChecksum,
      keyDelayUsec: () => Math.max(0, config.values.rdbKeySaveDelay),
    };
  }

  /** Returns the metadata for the header of an RDB file. */
  facts(isAofBase: boolean, isForReplicas = false): FileMetadata {
    const { clock, config } = this.context;
    const { memoryUsage } = this;
    const extras = this.context.lifecycle.datasetExtras();
    const { maxmemoryPolicy } = config.values;
    let access: FileMetadata['access'] = 'none';
    if (maxmemoryPolicy.endsWith('-lru')) access = 'idle';
    if (maxmemoryPolicy.endsWith('-lfu')) access = 'frequency';
    return {
      ...extras,
      serverVersion: VERSION,
      createdAtSeconds: Math.floor(clock.now() / 1000),
      usedMemoryBytes: memoryUsage.usedBytes,
      isAofBase,
      replication: isAofBase ? null : extras.replication,
      openSlots: isForReplicas ? extras.openSlots : '',
      access,
      contents: ALL_CONTENTS,
    };
  }

  private logFailure(error: unknown, name: string): void {
    const { config, log } = this.context;
    const { dir, dbfilename } = config.values;
    if (error instanceof FilesTaken) {
      this.lastFailure = error;
      return log.warning(`Cannot save the DB: ${this.ownership.explain(error)}`);
    }
    if (!(error instanceof FileFailure))
      return log.warning(`Cannot save the DB: ${traceOf(error)}`);
    this.lastFailure = error.cause;
    const text = systemErrorText(error.cause);
    if (error.step === 'open') {
      log.warning(
        `Failed opening the temp RDB file ${name} (in server root dir ${dir}) for saving: ${text}`,
      );
    } else if (error.step === 'rename') {
      log.warning(
        `Error moving temp DB file ${name} on the final destination ${dbfilename} (in server root dir ${dir}): ${text}`,
      );
    } else if (error.step === 'directory') {
      log.warning(`Failed to fsync directory while saving DB: ${text}`);
    } else log.warning(`Write error while saving DB to the disk(write): ${text}`);
  }
}
