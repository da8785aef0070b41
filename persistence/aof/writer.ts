/**
 * Writes the AOF while the server runs. Propagated requests are buffered, written once per iteration of the event
 * loop, before its replies are sent, and synced as `appendfsync` says:
 *
 * - always: one fsync per iteration, and replies wait for it.
 * - everysec: an fsync per second in the background.
 * - no: the system decides.
 *
 * A write never waits for an unfinished fsync, as it does in Valkey for up to two seconds: its reply would be sent
 * meanwhile, and the end of the process alone would lose it.
 *
 * What could not be written stays in the buffer and is tried again. A long transaction is written before it is
 * complete, as buffering it would take its memory again.
 *
 * A failed fsync is not tried again, because the system may have dropped the bytes. The host must replace the files.
 */

import { integerLength } from '../../protocol/bytes/numbers.js';
import { blockThread } from '../../runtime/event-loop.js';
import { Destination, type PropagationSink } from '../propagation.js';
import { AppendBuffer } from './append-buffer.js';
import type { AppendFile } from './append-file.js';
import { OWN_LINE, positionLine, type StreamPosition } from './position-line.js';

export interface AofWriterSettings {
  readonly appendfsync: 'always' | 'everysec' | 'no';
  readonly noAppendfsyncOnRewrite: boolean;
  readonly aofTimestampEnabled: boolean;
}

/** What the writer needs from the server. */
export interface AofWriterHost {
  readonly settings: AofWriterSettings;
  /** ms since 1970. */
  now(): number;
  /** Monotonic time, ms. */
  elapsedMs(): number;
  notice(message: string): void;
  warning(message: string): void;
  /** Adds a sample to the latency monitor. */
  addLatency(event: string, ms: number): void;
  /** Whether a snapshot or an AOF rewrite is in progress. */
  isSaving(): boolean;
  /** The text of a system error. */
  errorText(error: unknown): string;
  /** The replication offset: up to there, all changes have been passed to `write`. */
  offset(): number;
  /** Requests a call of `flush` at the end of this event loop iteration. */
  scheduleFlush(): void;
  /** `syncedOffset` has grown. */
  synced(): void;
  /** `syncError` has been set. */
  syncFailed(): void;
}

/** The server must exit, as it cannot keep the guarantee of `appendfsync always`. The message is for the log. */
export class AofFatalError extends Error {}

/** With this many bytes buffered, they are written before the iteration ends. */
const LONG_BYTES = 64 * 1024 * 1024;
const SYNC_PERIOD_MS = 1000;
/** An fsync that takes longer than this is logged. */
const SLOW_SYNC_MS = 2000;
const ERROR_LOG_PERIOD_MS = 30_000;
const NO_DATABASE = -1;
const NO_SPACE = 'No space left on device';

export class AofWriter implements PropagationSink {
  readonly destination = Destination.appendOnlyFile;
  /** Size of the current file, in bytes. */
  fileBytes = 0;
  /** Total number of bytes written to all files. */
  appendedBytes = 0;
  /** Number of writes that found an fsync unfinished for two seconds: `aof_delayed_fsync`. */
  delayedSyncs = 0;
  /** Number of unfinished fsyncs in the background: at most one. */
  pendingSyncs = 0;
  /** Error of the last write; null after success. */
  writeError: string | null = null;
  /** The error of the first fsync that failed. No later one counts, until `reset`. */
  syncError: string | null = null;
  /** Delay added to each write, in ms: DEBUG AOF-FLUSH-SLEEP. */
  flushDelayMs = 0;
  /** Number of requests received so far. */
  requestsReceived = 0;

  private readonly host: AofWriterHost;
  private file: AppendFile | null = null;
  private readonly buffer = new AppendBuffer();
  private database = NO_DATABASE;
  /** Whether the base is from Redis. Our requests must then be told from those that Redis has appended. */
  followsRedis = false;
  /** Time of the last annotation, in seconds since 1970. */
  private annotatedSeconds = 0;
  private syncedBytes = 0;
  /** The replication offsets up to which the changes were written to the file, and are certainly on disk. */
  private offsetWritten = 0;
  private offsetSynced = 0;
  /** The offset up to which an fsync has succeeded. Of fsyncs that overlap, only one reports an error, so it counts when all have ended. */
  private offsetCovered = 0;
  /** Called when the fsync in the background has ended. */
  private readonly afterSyncs: (() => void)[] = [];
  /** Number of truncations. An fsync that began before one does not cover what was written after it. */
  private truncations = 0;
  private syncedAtMs = 0;
  /** When the unfinished fsync began, or was last reported as slow. */
  private syncingSinceMs = 0;
  private errorLoggedAtMs = -Infinity;
  /** Position of the last MULTI: `appendedBytes` plus the bytes buffered at that time. */
  private transactionStart = 0;
  /** Whether MULTI was received but not yet its EXEC. */
  private isInTransaction = false;

  constructor(host: AofWriterHost) {
    this.host = host;
  }

  get isOpen(): boolean {
    return this.file !== null;
  }

  /** The replication offset up to which all changes are on disk. */
  get syncedOffset(): number {
    // The offset also advances by requests that go to replicas only, such as PING and PUBLISH.
    return this.isIdle && this.pendingSyncs === 0 ? this.host.offset() : this.offsetSynced;
  }

  get bufferedBytes(): number {
    return this.buffer.used;
  }

  /** Memory of the buffer, in bytes. */
  get bufferBytes(): number {
    return this.buffer.capacity;
  }

  /**
   * Writes to `file` from now on, which has `size` bytes already. These and the previous file must be on disk.
   */
  open(file: AppendFile, size: number): void {
    this.close();
    this.file = file;
    this.fileBytes = size;
    this.syncedBytes = size;
    this.syncedAtMs = this.host.elapsedMs();
    if (this.buffer.used === 0) this.database = NO_DATABASE;
  }

  /**
   * Syncs the file before the next one is opened: a power cut could otherwise leave a gap between the two. Returns
   * whether all of it is on disk.
   */
  seal(): boolean {
    if (!this.isSynced && this.file !== null) this.syncNow(this.file);
    return this.isSynced && this.syncError === null;
  }

  /** Also for an fsync of the directory. */
  syncFailed(error: unknown): void {
    if (this.syncError !== null) return;
    this.syncError = this.host.errorText(error);
    this.host.warning(`Fail to fsync the AOF file: ${this.syncError}`);
    this.host.syncFailed();
  }

  /** Closes the file. Buffered bytes stay in the buffer. */
  close(): void {
    this.file?.close();
    this.file = null;
  }

  /** Drops the buffered bytes and all errors. */
  reset(): void {
    this.buffer.empty();
    this.isInTransaction = false;
    this.database = NO_DATABASE;
    this.writeError = null;
    this.syncError = null;
    this.offsetWritten = 0;
    this.offsetSynced = 0;
    this.offsetCovered = 0;
  }

  write(database: number, bytes: Uint8Array, start: number, end: number): void {
    // Without a file, a rewrite is about to start, whose snapshot will contain this change.
    if (this.file === null) return;
    const { used } = this.buffer;
    if (used === 0) this.host.scheduleFlush();
    if (database === NO_DATABASE && !this.isInTransaction)
      this.transactionStart = this.appendedBytes + used;
    try {
      this.append(database, bytes, start, end);
    } catch (error) {
      this.removeLast(this.buffer.used - used);
      throw error;
    }
    this.requestsReceived++;
    if (database === NO_DATABASE) this.isInTransaction = !this.isInTransaction;
    if (this.buffer.used >= LONG_BYTES) this.writeEarly(this.file);
  }

  private append(database: number, bytes: Uint8Array, start: number, end: number): void {
    this.buffer.beginPiece();
    if (this.host.settings.aofTimestampEnabled) this.annotate();
    if (database !== this.database && database !== NO_DATABASE) this.select(database);
    this.buffer.last.copy(bytes, start, end);
  }

  discardTransaction(): void {
    if (!this.isInTransaction) return;
    this.isInTransaction = false;
    this.removeLast(this.appendedBytes + this.buffer.used - this.transactionStart);
  }

  /** Removes the last `bytes` bytes received, from the buffer and, if necessary, from the file. */
  private removeLast(bytes: number): void {
    this.database = NO_DATABASE;
    const waiting = Math.min(bytes, this.buffer.used);
    this.buffer.removeLast(waiting);
    const written = bytes - waiting;
    if (written === 0) return;
    this.file?.truncate(this.fileBytes - written);
    this.noteWritten(-written);
    this.syncedBytes = Math.min(this.syncedBytes, this.fileBytes);
    this.truncations++;
  }

  /** Errors are ignored here: the write is tried again at the end of the iteration, which reports them. */
  private writeEarly(file: AppendFile): void {
    if (this.writeError !== null) return;
    const { written } = this.buffer.writeTo(file);
    this.noteWritten(written);
    this.buffer.drop(written);
  }

  private annotate(): void {
    const seconds = Math.floor(this.host.now() / 1000);
    if (seconds <= this.annotatedSeconds) return;
    this.annotatedSeconds = seconds;
    this.buffer.last.text(`#TS:${seconds}\r\n`);
  }

  private select(database: number): void {
    this.database = database;
    const buffer = this.buffer.last;
    if (this.followsRedis) buffer.text(OWN_LINE);
    buffer.text(`*2\r\n$6\r\nSELECT\r\n$${integerLength(database)}\r\n`);
    buffer.integer(database);
    buffer.text('\r\n');
  }

  /**
   * Writes the buffer, and syncs if `appendfsync` requires it now.
   *
   * @throws {AofFatalError} Under `always`, when writing or syncing fails.
   */
  flush(): void {
    const { file } = this;
    if (file === null) return;
    if (this.buffer.used > 0) {
      if (this.pendingSyncs > 0) this.reportSlowSync();
      if (!this.writeBuffer(file)) return;
    }
    if (!this.isSynced) this.syncIfDue(file);
  }

  /** Appends the `#REPL` annotation with the replication ID and offset. Nothing may be buffered. */
  endWith(position: StreamPosition): void {
    const { file, fileBytes } = this;
    if (file === null || this.buffer.used > 0) return;
    const line = Buffer.from(positionLine(position, fileBytes));
    try {
      if (file.write(line, 0, line.length) < line.length) file.truncate(fileBytes);
      else this.noteWritten(line.length);
      this.seal();
    } catch (error) {
      this.host.warning(
        `Cannot note the replication offset in the AOF file: ${this.host.errorText(error)}`,
      );
    }
  }

  /** Whether nothing is left to write or to sync. */
  get isIdle(): boolean {
    return this.buffer.used === 0 && this.isSynced && this.syncError === null;
  }

  /** Returns the system's error, if this call has one. */
  private syncNow(file: AppendFile): unknown {
    try {
      if (this.syncError === null) file.sync();
    } catch (error) {
      this.syncFailed(error);
      return error;
    }
    this.noteSynced(this.fileBytes, this.offsetWritten);
    return undefined;
  }

  /** Whether everything written is on disk. */
  get isSynced(): boolean {
    return this.fileBytes === this.syncedBytes;
  }

  /** Resolves when everything written so far is on disk, or could not be brought there; `isSynced` tells which. */
  async syncSoon(): Promise<void> {
    const ended = () => new Promise<void>((resolve) => this.afterSyncs.push(resolve));
    if (this.pendingSyncs > 0) await ended();
    if (this.file !== null && !this.isSynced) this.startSync(this.file);
    if (this.pendingSyncs > 0) await ended();
  }

  private reportSlowSync(): void {
    const nowMs = this.host.elapsedMs();
    if (nowMs - this.syncingSinceMs < SLOW_SYNC_MS) return;
    this.syncingSinceMs = nowMs;
    this.delayedSyncs++;
    this.host.notice(
      'Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF buffer without waiting for fsync to complete, this may slow down the server.',
    );
  }

  /** Writes the buffer. Returns false when a part could not be written. */
  private writeBuffer(file: AppendFile): boolean {
    const { host } = this;
    const startMs = host.elapsedMs();
    const { written, error } = this.buffer.writeTo(file);
    if (this.flushDelayMs > 0) blockThread(this.flushDelayMs);
    this.noteWriteTime(host.elapsedMs() - startMs);
    if (written < this.buffer.used) {
      this.writeFailed(file, written, error);
      return false;
    }
    if (this.writeError !== null) {
      host.notice('AOF write error looks solved. The server can write again.');
      this.writeError = null;
    }
    this.noteWritten(written);
    this.buffer.empty();
    this.offsetWritten = host.offset();
    return true;
  }

  private noteWritten(bytes: number): void {
    this.fileBytes += bytes;
    this.appendedBytes += bytes;
  }

  private noteWriteTime(ms: number): void {
    const { host } = this;
    if (this.pendingSyncs > 0) host.addLatency('aof-write-pending-fsync', ms);
    else if (host.isSaving()) host.addLatency('aof-write-active-child', ms);
    else host.addLatency('aof-write-alone', ms);
    host.addLatency('aof-write', ms);
  }

  /** Removes a partial write, as the file must end with a complete request. */
  private writeFailed(file: AppendFile, written: number, cause: unknown): void {
    const { host } = this;
    const failure = written === 0 ? host.errorText(cause) : null;
    const nowMs = host.elapsedMs();
    const logs = nowMs - this.errorLoggedAtMs >= ERROR_LOG_PERIOD_MS;
    if (logs) {
      this.errorLoggedAtMs = nowMs;
      host.warning(
        failure === null
          ? `Short write while writing to the AOF file: (nwritten=${written}, expected=${this.buffer.used})`
          : `Error writing to the AOF file: ${failure}`,
      );
    }
    if (written > 0 && !this.removePartialWrite(file, logs)) {
      // The partial write stays in the file, and the rest will follow it.
      this.buffer.drop(written);
      this.noteWritten(written);
    }
    if (host.settings.appendfsync === 'always') {
      throw new AofFatalError(
        "Can't recover from AOF write error when the AOF fsync policy is 'always'. Exiting...",
        { cause },
      );
    }
    this.writeError = failure ?? NO_SPACE;
  }

  private removePartialWrite(file: AppendFile, logs: boolean): boolean {
    try {
      file.truncate(this.fileBytes);
      return true;
    } catch (error) {
      if (logs) {
        this.host.warning(
          `Could not remove short write from the append-only file.  The server may refuse to load the AOF the next time it starts.  ftruncate: ${this.host.errorText(error)}`,
        );
      }
      return false;
    }
  }

  private syncIfDue(file: AppendFile): void {
    const { host } = this;
    const { appendfsync, noAppendfsyncOnRewrite } = host.settings;
    if (appendfsync === 'no' || (noAppendfsyncOnRewrite && host.isSaving())) return;
    if (appendfsync === 'always') this.syncOrDie(file);
    else if (host.elapsedMs() - this.syncedAtMs >= SYNC_PERIOD_MS) this.startSync(file);
  }

  private syncOrDie(file: AppendFile): void {
    const { host } = this;
    const startMs = host.elapsedMs();
    const cause = this.syncNow(file);
    if (this.syncError !== null) {
      throw new AofFatalError(
        `Can't persist AOF for fsync error when the AOF fsync policy is 'always': ${this.syncError}. Exiting...`,
        { cause },
      );
    }
    host.addLatency('aof-fsync-always', host.elapsedMs() - startMs);
  }

  private startSync(file: AppendFile): void {
    if (this.pendingSyncs > 0 || this.syncError !== null) return;
    const { host, fileBytes, offsetWritten, truncations } = this;
    this.pendingSyncs++;
    this.syncingSinceMs = host.elapsedMs();
    this.syncedAtMs = this.syncingSinceMs;
    file.syncInBackground((error) => {
      this.pendingSyncs--;
      if (error !== null) this.syncFailed(error);
      else if (file === this.file && truncations === this.truncations)
        this.noteSynced(fileBytes, offsetWritten);
      else this.confirm();
      for (const task of this.afterSyncs.splice(0)) task();
    });
  }

  private noteSynced(bytes: number, offset: number): void {
    if (this.syncError !== null) return;
    this.syncedBytes = Math.max(this.syncedBytes, bytes);
    this.syncedAtMs = this.host.elapsedMs();
    this.offsetCovered = Math.max(this.offsetCovered, offset);
    this.confirm();
  }

  private confirm(): void {
    if (this.pendingSyncs > 0 || this.syncError !== null) return;
    this.offsetSynced = this.offsetCovered;
    this.host.synced();
  }
}
