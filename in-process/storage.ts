/** The part of the standalone server's lifecycle that concerns its files, for one run of an in-process server. */

import type { ValkeyErrorCode } from '../api/index.js';
import { StartRefused } from '../runtime/failures.js';
import { onFatalSignal } from '../runtime/fatal-signals.js';
import { onExit } from '../runtime/process-end.js';
import { fileErrorText } from '../runtime/strerror.js';
import { startThreadPool } from '../runtime/thread-pool.js';
import { codeOf } from '../runtime/thrown.js';
import { persists } from '../server/config/config.js';
import { LoadFailure } from '../server/persistence/loading.js';
import type { Server } from '../server/server.js';
import { checkDataFiles, claimDataFiles } from '../server/startup/data-files.js';
import { checkStoredLayout } from '../server/startup/stored-data.js';
import type { Warnings } from './warnings.js';

const LOCKED = 'ERR_VALKEY_LOCKED';

export class Storage {
  private readonly engine: Server;
  private readonly warnings: Warnings;
  /** A server that has not loaded its files must not replace them with a final save. */
  private isOwner = false;
  private cancelSaveAtExit: (() => void) | null = null;
  private cancelSaveAtSignal: (() => void) | null = null;
  /** Set if the option `replicaOf` is going to make the server a replica. */
  willFollow = false;
  /** Whether it was the owner until a restart stopped it. */
  private awaitsRestart = false;
  /** Whether `saveAndStop` has begun the shutdown that is in progress. */
  isSaving = false;
  private saving: Promise<void> | null = null;
  /** Ends the wait for a shutdown when the server stops in another way. */
  private onStop = (): void => {};

  constructor(engine: Server, warnings: Warnings) {
    this.engine = engine;
    this.warnings = warnings;
  }

  /** Loads the files, and starts the server. @throws {Error} With a `code`, and the reason that the log would have. */
  async load(isFirst: boolean): Promise<void> {
    const { warnings } = this;
    const logged = warnings.collect();
    try {
      this.claim(
        isFirst && !this.engine.context.config.isPrivate ? checkDataFiles : claimDataFiles,
      );
      await this.engine.lifecycle.startFromDisk();
    } catch (cause) {
      throw startFailure(cause, logged().join(' '));
    }
    for (const message of logged()) warnings.report(message);
  }

  /** Starts the server without loading. If it has an AOF, the caller must rewrite that. @throws {Error} As `load`. */
  startEmpty(): void {
    try {
      this.claim(claimDataFiles);
      this.engine.lifecycle.start();
    } catch (cause) {
      throw startFailure(cause, this.warnings.last);
    }
  }

  private claim(claimFiles: typeof claimDataFiles): void {
    if (persists(this.engine.context.config.values)) startThreadPool();
    claimFiles(this.engine, this.willFollow);
  }

  /** Before a restart: writes an AOF that awaits its rewrite, because the server may be closed before it returns. */
  completeAof(): void {
    const { aof, context, turns } = this.engine;
    const isPending = aof.state === 'waiting' || aof.lacksChanges;
    if (isPending && context.dataset.isSavable && context.dataset.isSettled && !turns.isServing)
      aof.rewriteFromMemory();
  }

  /** Call it once the server has the data that belongs in its files. */
  own(): void {
    if (this.engine.clients.isClosed) return;
    this.isOwner = true;
    const { config, cron } = this.engine.context;
    if (config.isPrivate) return;
    this.cancelSaveAtExit = onExit(this.atExit);
    this.watchSignals();
    cron.every('signals', () => this.watchSignals());
  }

  /** A listener postpones a signal until the event loop runs. A server whose AOF has all data needs none. */
  private watchSignals(): void {
    const { aof, context } = this.engine;
    const { appendonly, save } = context.config.values;
    // Without one, process 1 of a container would ignore the signal, and be killed later.
    const isWanted = save.length > 0 || (appendonly && (!aof.isComplete || process.pid === 1));
    if (this.isOwner && isWanted) {
      this.cancelSaveAtSignal ??= onFatalSignal(this.atExit);
    } else {
      this.cancelSaveAtSignal?.();
      this.cancelSaveAtSignal = null;
    }
  }

  /** Call it when the server has stopped. */
  release(isRestart: boolean): void {
    this.onStop();
    if (!this.isOwner) return;
    this.awaitsRestart = isRestart;
    this.isOwner = false;
    this.cancelSaveAtExit?.();
    this.watchSignals();
  }

  /** The server is closed. If a restart has stopped this engine, no other has its data. @throws {Error} */
  endRestart(saves: boolean): void {
    const { context, rdbSave } = this.engine;
    const isWanted = saves && this.awaitsRestart && context.config.values.save.length > 0;
    this.awaitsRestart = false;
    if (!isWanted || !context.dataset.isSavable) return;
    const isSaved = !rdbSave.ownership.isSavedAtEnd() || rdbSave.save();
    // That releases the lock of the file again.
    rdbSave.stop();
    if (isSaved) return;
    const message = `Cannot save the data: ${this.warnings.last}`;
    throw failure('ERR_VALKEY_SAVE', message, rdbSave.lastFailure);
  }

  private readonly atExit = (): void => {
    this.saveAtExit();
    this.engine.context.disk.unlockAll();
  };

  private saveAtExit(): void {
    const { aof, context, rdbSave } = this.engine;
    const { config, dataset, effects } = context;
    if (!dataset.isSavable || !this.mustSave) return;
    rdbSave.removeUnfinished();
    // Nothing asynchronous runs any more, such as `process.emitWarning`.
    if (this.warnings.output === null)
      this.warnings.report = (message) => process.stderr.write(`valkey-ts: ${message}\n`);
    const logged = this.warnings.collect();
    aof.rewrite.abort();
    dataset.abortJob();
    const needsRdb =
      config.values.save.length > 0 && effects.dirty > 0 && rdbSave.ownership.isSavedAtEnd();
    const results = [aof.beforeShutdown(new Set()), !needsRdb || rdbSave.save()];
    const reason = logged().join(' ');
    if (results.includes(false))
      process.stderr.write(`valkey-ts: Cannot save the data at exit: ${reason}\n`);
  }

  /** Whether `close` has to save. */
  get mustSave(): boolean {
    const { context } = this.engine;
    // After `Server.stop`, as at the end of a suite, the phase is `stopping` without a shutdown.
    const isRunning = context.dataset.phase !== 'stopping' || context.shutdown.inProgress;
    return this.isOwner && isRunning && persists(context.config.values);
  }

  /** Shuts the server down as SIGTERM does, without waiting for replicas. @throws {Error} The server keeps running. */
  saveAndStop(): Promise<void> {
    this.saving ??= this.shutDown().finally(() => {
      this.saving = null;
    });
    return this.saving;
  }

  private async shutDown(): Promise<void> {
    const { aof, clients, context, rdbSave, turns } = this.engine;
    const advice =
      'The server keeps running. Call close() again, or close({ save: false }) to discard the unsaved writes';
    // A listener or a custom command may have called `close`.
    if (turns.isServing) await Promise.resolve();
    if (context.effects.isMidTransaction) {
      throw failure(
        'ERR_VALKEY_BUSY',
        `Cannot save the data: a script is running. ${advice}`,
        undefined,
      );
    }
    // The shutdown would be refused during the first rewrite. Without one, it writes the AOF itself.
    aof.rewrite.abort();
    const logged = this.warnings.collect();
    rdbSave.lastFailure = undefined;
    this.isSaving = true;
    const isSaved = await new Promise<boolean>((resolve) => {
      this.onStop = () => resolve(false);
      context.shutdown.cleanups.push(() => resolve(true));
      context.shutdown.begin(new Set(['now']), '', () => resolve(false));
    });
    this.isSaving = false;
    const reason = logged()
      .filter((line) => !line.includes('Check the logs'))
      .join(' ');
    if (isSaved) return;
    throw failure(
      'ERR_VALKEY_SAVE',
      `Cannot save the data: ${reason} ${clients.isClosed ? 'The server has stopped' : advice}`,
      rdbSave.lastFailure ?? context.shutdown.cause ?? new Error(reason),
    );
  }
}

/** Warnings for the settings that would do something in the standalone server, but not in this one. */
export function ignoredSettings({ context }: Server): string[] {
  const { logfile, unixsocket } = context.config.values;
  return [
    logfile !== '' &&
      "The parameter 'logfile' has no effect in an in-process server. Use the option onWarning.",
    unixsocket !== '' &&
      "The parameter 'unixsocket' has no effect in an in-process server. Use the option addresses.",
  ].filter((text) => text !== false);
}

function startFailure(cause: unknown, reason: string): unknown {
  if (cause instanceof LoadFailure)
    return failure('ERR_VALKEY_LOAD', `Cannot load the data: ${reason}`, new Error(reason));
  if (!(cause instanceof StartRefused)) return cause;
  const code = codeOf(cause.cause) === LOCKED ? LOCKED : 'ERR_VALKEY_START';
  return failure(code, cause.message, cause.cause ?? cause);
}

/**
 * @param warn - Is told of data that stays unused, because the directory also has some in the server's own layout.
 * @throws {Error} When the server would start empty beside data.
 */
export function checkLayout(...args: Parameters<typeof checkStoredLayout>): void {
  try {
    checkStoredLayout(...args);
  } catch (cause) {
    throw startFailure(cause, '');
  }
}

/** For an error of the system before the files are loaded. */
export function unreadable(cause: unknown): Error {
  return failure('ERR_VALKEY_LOAD', `Cannot load the data: ${fileErrorText(cause)}`, cause);
}

export function failure(code: ValkeyErrorCode, message: string, cause: unknown): Error {
  return Object.assign(new Error(message, { cause }), { code });
}
