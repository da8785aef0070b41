/**
 * BGREWRITEAOF: replaces the files of the append-only file by a new base with a snapshot of the data.
 *
 * When the snapshot begins, a new incremental file is opened for further changes. Once the base is complete, these two
 * files contain all data, and the older files can be deleted.
 *
 * Manifests are written in the background, because that may take the disk tens of milliseconds. Only renaming them, and
 * switching to the next file with an fsync of the last few writes, is done synchronously.
 */

import type { AofDraft } from '../../persistence/aof/draft.js';
import { AofEncoder } from '../../persistence/aof/encoder.js';
import type { AofFile, AofManifest } from '../../persistence/aof/manifest.js';
import { newTemporaryName } from '../../persistence/disk.js';
import { BackgroundFile, BlockingFile, FileFailure } from '../../persistence/durable-file.js';
import type { Snapshot, SnapshotParts, SnapshotSink } from '../../persistence/snapshot.js';
import type { SnapshotRun } from '../../persistence/snapshot-run.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { traceOf } from '../../runtime/thrown.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import type { SnapshotJob } from '../context/dataset-gate.js';
import type { Aof } from './aof.js';
import { failureText } from './aof-messages.js';
import { AofRewriteDelay } from './aof-rewrite-delay.js';
import type { RdbSave } from './rdb-save.js';

/** The format of a base file. */
export type BaseFormat = 'rdb' | 'aof';

const UNWRITTEN = 'Cannot rewrite the AOF before what waits to be written to it is written.';
/** While writes are rejected, a rewrite that has failed is tried again after this time. */
const RECOVERY_RETRY_MS = 1000;

/** The state of a rewrite in progress. */
interface Running {
  readonly run: SnapshotRun;
  readonly file: BackgroundFile;
  readonly format: BaseFormat;
  readonly temporaryName: string;
  /** The prepared manifest with the new base, and its files. */
  readonly draft: AofDraft;
  /** See `Aof.beginBase`. */
  readonly onInstalled: () => void;
}

export interface AofRewriteParts {
  readonly rdbSave: RdbSave;
}

export class AofRewrite implements SnapshotJob {
  /** Whether a rewrite begins as soon as no other background save or transaction is in progress. */
  isScheduled = false;
  /** Whether the last rewrite succeeded. */
  lastSucceeded = true;
  /** Duration of the last rewrite; -1 before the first. */
  lastSeconds = -1;
  /** Number of rewrites started. */
  count = 0;
  readonly delay: AofRewriteDelay;
  /** Bytes that the last rewrite wrote early because commands were about to change them. */
  lastCopyOnWriteBytes = 0;

  private readonly context: ServerContext;
  private readonly rdbSave: RdbSave;
  private readonly owner: Aof;
  /** The next incremental file and its manifest, while they are being written before the snapshot begins. */
  private preparing: AofDraft | null = null;
  private running: Running | null = null;
  /** On the scale of `Clock.elapsedMs`. */
  private failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: ServerContext, owner: Aof, { rdbSave }: AofRewriteParts) {
    this.context = context;
    this.rdbSave = rdbSave;
    this.owner = owner;
    this.delay = new AofRewriteDelay(context);
  }

  get inProgress(): boolean {
    return this.running !== null || this.preparing !== null;
  }

  /** The snapshot of the rewrite in progress; null without one. */
  get snapshot(): Snapshot | null {
    return this.running?.run.snapshot ?? null;
  }

  /** Seconds since the snapshot began; -1 without one. */
  get currentSeconds(): number {
    return this.running?.run.seconds ?? -1;
  }

  /** Starts a rewrite; `DatasetGate.maySnapshot` must hold. Returns false if that fails; the error is logged. */
  start(): boolean {
    const { context, owner } = this;
    context.dataset.admit(this);
    this.isScheduled = false;
    try {
      owner.files.makeFolder();
      if (!this.flushBuffer()) throw new Error(UNWRITTEN);
      if (owner.state === 'waiting') this.openTemporary();
    } catch (error) {
      this.failedToStart(error);
      return false;
    }
    this.count++;
    context.stats.snapshots++;
    if (owner.state === 'on') void this.prepare(owner.baseFormat);
    else this.run(owner.baseFormat);
    return true;
  }

  private failedToStart(error: unknown): void {
    this.context.log.warning(failureText(error));
    this.countFailure();
  }

  /**
   * Writes the buffer to the current file. Returns false if that fails: the changes would then get into the next file,
   * and be applied again to a base that already contains them.
   */
  private flushBuffer(): boolean {
    const { owner } = this;
    return owner.state === 'off' || (owner.flush() && owner.writer.bufferedBytes === 0);
  }

  /** Opens a temporary file for further changes. It is deleted if the rewrite fails. */
  private openTemporary(): void {
    const { directory } = this.owner.files;
    const name = directory.temporaryIncrementName;
    this.owner.openIncrement(name, 'w');
    this.context.log.notice(`Creating AOF incr file ${name} on background rewrite`);
  }

  /** Creates the next incremental file, syncs it, its manifest and the current file, then starts the snapshot. */
  private async prepare(format: BaseFormat): Promise<void> {
    const { owner, context } = this;
    const draft = owner.files.newDraft();
    this.preparing = draft;
    try {
      const { file } = this.nextIncrement();
      draft.announce([file]);
      draft.createIncrement(file.name, owner.files.currentPath('lastIncrement'));
      draft.openFolder();
      await draft.stage(() => this.nextIncrement().manifest);
      await owner.writer.syncSoon();
    } catch (error) {
      if (draft.isDiscarded) return;
      draft.discard();
      this.preparing = null;
      this.failedToStart(error);
      return;
    }
    // The changes of a running script must all be in the base, or all in the next file.
    context.background.run(() =>
      context.effects.afterTransaction(() => this.switchFile(draft, format)),
    );
  }

  /** Returns the next incremental file, and a manifest that includes it. */
  private nextIncrement(): { file: AofFile; manifest: AofManifest } {
    const { manifest, directory } = this.owner.files;
    const next = manifest.copy();
    return { file: next.addIncrement(directory.names.prefix), manifest: next };
  }

  /** Begins the snapshot, and writes further changes to the next file. */
  private switchFile(draft: AofDraft, format: BaseFormat): void {
    if (draft.isDiscarded) return;
    const { owner, context } = this;
    this.preparing = null;
    if (!context.dataset.isSettled) {
      // A load has begun meanwhile.
      this.isScheduled = true;
      return draft.discard();
    }
    const { file, manifest } = this.nextIncrement();
    try {
      if (!this.flushBuffer() || !owner.writer.seal()) throw new Error(UNWRITTEN);
      draft.adopt();
    } catch (error) {
      draft.discard();
      return this.failedToStart(error);
    }
    owner.files.manifest = manifest;
    const increment = draft.takeIncrement((error) => owner.writer.syncFailed(error));
    owner.writer.open(increment, 0);
    context.log.notice(`Creating AOF incr file ${file.name} on background rewrite`);
    this.run(format);
  }

  /** Starts the snapshot for the base. */
  private run(format: BaseFormat): void {
    const { context } = this;
    const temporaryName = newTemporaryName('rewriteaof-bg-', 'aof');
    const file = new BackgroundFile(this.fileOptions(temporaryName), ({ cause }) =>
      this.fail(cause),
    );
    const run = context.dataset.snapshot(this.snapshotParts(file, format), {
      onDone: () => void this.finish(),
      onFailure: (error) => {
        context.log.warning(`Cannot write the AOF base file: ${traceOf(error)}`);
        this.fail(null);
      },
    });
    const draft = this.owner.files.newDraft();
    const onInstalled = this.owner.beginBase();
    this.running = { run, file, format, temporaryName, draft, onInstalled };
    context.log.notice(`Background append only file rewriting started by pid ${process.pid}`);
  }

  /** Writes a base synchronously: for a server that starts without an AOF, or ends with an incomplete one. */
  writeBaseNow(path: string, format: BaseFormat): void {
    const file = new BlockingFile(this.fileOptions(newTemporaryName('rewriteaof-bg-', 'aof')));
    try {
      this.context.dataset.snapshotNow(this.snapshotParts(file, format));
      file.commit(path);
    } catch (error) {
      file.discard();
      throw error;
    }
  }

  /** Cancels the rewrite in progress, if there is one. */
  abort(): void {
    const { preparing, running, context } = this;
    if (preparing === null && running === null) return;
    context.log.notice(`Killing running AOF rewrite child: ${process.pid}`);
    this.owner.files.needsCleanup = true;
    preparing?.discard();
    this.preparing = null;
    if (running === null) return;
    this.abandon(running);
    this.removeTemporaryIncrement(false);
    if (this.owner.state === 'waiting') this.isScheduled = true;
  }

  /** Stops a rewrite and deletes its files. */
  private abandon({ run, file, draft }: Running): void {
    run.stop();
    file.discard();
    draft.discard();
    this.ended();
  }

  /** Called when the snapshot is complete. */
  private async finish(): Promise<void> {
    const { running, context } = this;
    if (running === null) return;
    try {
      await running.file.end();
    } catch (error) {
      return this.failOn(running, error);
    }
    context.log.notice(`Successfully created the temporary AOF base file ${running.temporaryName}`);
    context.background.run(() => void this.nameFiles(running));
  }

  /** Renames the new files, and writes a manifest with them to disk. */
  private async nameFiles(running: Running): Promise<void> {
    const { owner, context } = this;
    const { draft, temporaryName } = running;
    if (draft.isDiscarded || !owner.flush()) return;
    try {
      const { base, files, lastIncrement } = this.manifestWithBase(running);
      draft.announce(files.filter(({ name }) => !owner.files.manifest.lists(name)));
      // After a power cut, files without any manifest would pass for an AOF that has lost it.
      if (owner.files.manifest.isEmpty) await draft.directory.syncAsync();
      if (draft.isDiscarded) return;
      draft.directory.moveIn(this.fileOptions(temporaryName).temporaryPath, base?.name ?? '');
      if (owner.state === 'waiting') {
        const temporary = draft.directory.temporaryIncrementName;
        draft.directory.moveIn(draft.directory.pathOf(temporary), lastIncrement?.name ?? '');
      }
      await draft.stage(() => this.manifestWithBase(running));
    } catch (error) {
      return this.failOn(running, error);
    }
    context.background.run(() => void this.installManifest(running));
  }

  /** Returns a manifest with the new base, and only the incremental file that was opened with it. */
  private manifestWithBase({ format }: Running): AofManifest {
    const { state } = this.owner;
    const { directory, manifest } = this.owner.files;
    const { prefix } = directory.names;
    const next = manifest.copy();
    next.addBase(prefix, format);
    if (state === 'waiting') next.addIncrement(prefix);
    next.retireIncrements(state === 'off' ? 0 : 1);
    return next;
  }

  /** Replaces the manifest. The old files are deleted only after the new manifest is safely on disk. */
  private async installManifest(running: Running): Promise<void> {
    const { owner, context } = this;
    const { draft } = running;
    if (draft.isDiscarded) return;
    try {
      const manifest = this.manifestWithBase(running);
      draft.adopt();
      owner.files.manifest = manifest;
      this.logNames(running);
      await draft.directory.syncAsync();
    } catch (error) {
      return this.failOn(running, error);
    }
    context.background.run(() => {
      if (draft.isDiscarded) return;
      this.succeed(running);
      void this.removeHistory(running);
    });
  }

  private logNames({ temporaryName }: Running): void {
    const { state } = this.owner;
    const { directory, manifest } = this.owner.files;
    const { log } = this.context;
    log.notice('Background AOF rewrite terminated with success');
    log.notice(
      `Successfully renamed the temporary AOF base file ${temporaryName} into ${manifest.base?.name}`,
    );
    if (state !== 'waiting') return;
    const from = directory.temporaryIncrementName;
    const to = manifest.lastIncrement?.name;
    log.notice(`Successfully renamed the temporary AOF incr file ${from} into ${to}`);
  }

  private succeed({ file }: Running): void {
    const { owner } = this;
    this.lastSucceeded = true;
    this.delay.succeeded();
    if (owner.state !== 'off') owner.baseInstalled(file.size);
  }

  private async removeHistory(running: Running): Promise<void> {
    const { owner, context } = this;
    const { draft } = running;
    try {
      if (owner.files.hasHistory) {
        const manifest = owner.files.deleteHistory(draft.directory);
        await draft.stage(() => manifest);
        if (draft.isDiscarded) return;
        draft.adopt();
        owner.files.manifest = manifest;
      }
    } catch (error) {
      if (draft.isDiscarded) return;
      draft.discard();
      owner.files.logFailure(error);
      owner.files.needsCleanup = true;
    }
    owner.files.needsCleanup ||= owner.files.hasHistory;
    this.ended();
    context.log.notice('Background AOF rewrite finished successfully');
    context.background.run(() => running.onInstalled());
  }

  private failOn(running: Running, error: unknown): void {
    if (running.draft.isDiscarded) return;
    if (error instanceof FileFailure) return this.fail(error.cause);
    this.context.log.warning(failureText(error));
    this.fail(null);
  }

  /** @param cause - The system's error; null if it is already logged. */
  private fail(cause: unknown): void {
    const { running, context } = this;
    if (running === null) return;
    this.abandon(running);
    if (cause !== null) {
      context.log.warning(
        `Write error writing append only file on disk: ${systemErrorText(cause)}`,
      );
    }
    context.log.warning('Background AOF rewrite terminated with error');
    this.removeTemporaryIncrement(true);
    this.countFailure();
  }

  private countFailure(): void {
    this.lastSucceeded = false;
    this.failedAtMs = this.context.clock.elapsedMs();
    this.owner.files.needsCleanup = true;
    this.delay.failuresInARow++;
    if (this.owner.state === 'waiting') this.isScheduled = true;
  }

  private ended(): void {
    const { running } = this;
    if (running === null) return;
    this.lastSeconds = running.run.seconds;
    this.lastCopyOnWriteBytes = running.run.snapshot.copyOnWriteBytes;
    this.running = null;
  }

  /** Deletes the file of `openTemporary`, which is useless without the base. */
  private removeTemporaryIncrement(logs: boolean): void {
    const { owner, context } = this;
    const { directory } = owner.files;
    if (owner.state === 'on') return;
    if (owner.state === 'waiting') {
      owner.writer.close();
      owner.writer.reset();
    }
    const name = directory.temporaryIncrementName;
    if (logs && owner.state === 'waiting')
      context.log.notice(`Removing the temp incr aof file ${name} in the background`);
    directory.remove(name);
  }

  /** Starts a rewrite if one is scheduled, or the file has grown enough. */
  tick(): void {
    if (!this.context.dataset.maySnapshot) return;
    if (this.isScheduled || this.owner.lacksChanges) {
      if (this.mayRetry) this.start();
    } else if (this.isGrown() && !this.delay.isActive()) {
      this.context.log.notice(`Starting automatic rewriting of AOF on ${this.growth}% growth`);
      this.start();
    }
  }

  private get mayRetry(): boolean {
    if (this.owner.recoversFrom === null) return !this.delay.isActive();
    return this.context.clock.elapsedMs() - this.failedAtMs >= RECOVERY_RETRY_MS;
  }

  /** Growth of the file since the last rewrite, in percent. */
  private get growth(): number {
    const { totalBytes, baseBytes } = this.owner;
    return Math.floor((totalBytes * 100) / (baseBytes || 1)) - 100;
  }

  private isGrown(): boolean {
    const { autoAofRewritePercentage, autoAofRewriteMinSize } = this.context.config.values;
    if (this.owner.state !== 'on' || autoAofRewritePercentage === 0) return false;
    if (this.owner.totalBytes <= autoAofRewriteMinSize) return false;
    return this.growth >= autoAofRewritePercentage;
  }

  private fileOptions(temporaryName: string) {
    const { values } = this.context.config;
    return {
      disk: this.context.disk,
      temporaryPath: filePath(values, temporaryName),
      replaces: this.owner.files.currentPath('base'),
      syncsInPieces: values.aofRewriteIncrementalFsync,
    };
  }

  private snapshotParts(sink: SnapshotSink, format: BaseFormat): SnapshotParts {
    const { config, keyspace } = this.context;
    const parts = {
      keyspace,
      sink,
      facts: this.rdbSave.facts(true),
      isFile: true,
      checksum: config.values.rdbchecksum,
      keyDelayUsec: () => Math.max(0, config.values.rdbKeySaveDelay),
    };
    if (format === 'rdb') return parts;
    const annotates = config.values.aofTimestampEnabled;
    return { ...parts, encoder: (of, out) => new AofEncoder(of, out, annotates) };
  }
}
