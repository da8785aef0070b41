/**
 * `nodes.conf` on disk: loaded at the start, and saved in the background whenever the cluster's logic asks for it.
 *
 * The event loop never waits for the disk. What nobody may hear of before it is on disk waits instead: a node that has
 * forgotten its vote after a crash could vote twice.
 */
import { dirname } from 'node:path';
import { readNodesConf, writeNodesConf } from '../../cluster/format/nodes-conf.js';
import type { Durability } from '../../cluster/host.js';
import type { SavedState } from '../../cluster/saved-state.js';
import { inheritAccess, newTemporaryName, writeWhole } from '../../persistence/disk.js';
import { readTextFile } from '../../persistence/text-file.js';
import { queueMicrotask } from '../../runtime/event-loop.js';
import { StartRefused } from '../../runtime/failures.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { codeOf } from '../../runtime/thrown.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import { SaveRetry } from '../context/save-retry.js';

/** An error that goes on is logged this often. */
const LOG_AGAIN_MS = 30_000;
/** These say nothing about the disk, and end when a client disconnects. */
const NO_DESCRIPTOR = ['EMFILE', 'ENFILE'];

interface Waiting {
  /** The number of the save after which it goes on. */
  readonly save: number;
  readonly work: () => void;
}

export class NodesFile {
  /** For CLUSTER INFO: whether the last save has succeeded, and the date of the last one that has. */
  readonly lastSave = { isOk: true, atMs: 0 };
  private readonly context: ServerContext;
  private readonly state: () => SavedState;
  /** Saves have numbers from 1 on. The last that was begun, that was finished, that is waited for, and to be synced. */
  private begun = 0;
  private finished = 0;
  private awaited = 0;
  private synced = 0;
  private isWanted = false;
  private isSaving = false;
  /** Whether something has changed since the last save began, and who has asked for a save all the same. */
  private hasChanges = false;
  private readonly askers: ((failure: string) => void)[] = [];
  private readonly waiting: Waiting[] = [];
  /** Counts only the saves that had changes. */
  private readonly retry: SaveRetry;
  private loggedAtMs = Number.NEGATIVE_INFINITY;

  /** @param state - What is to be saved, as it is now. */
  constructor(context: ServerContext, state: () => SavedState) {
    this.context = context;
    this.state = state;
    this.retry = new SaveRetry(context.clock);
    context.cron.every('nodes.conf', () => {
      if (this.retry.isDue && !this.isSaving) this.saveSoon('none');
    });
  }

  private get path(): string {
    const { values } = this.context.config;
    return filePath(values, values.clusterConfigFile);
  }

  /**
   * Reads the file.
   *
   * @returns Null when there is none, or when it is empty: this node is new.
   * @throws {StartRefused} When it cannot be read, or is damaged.
   */
  load(): SavedState | null {
    const { config, disk, log } = this.context;
    const { clusterConfigFile: name, tlsCluster } = config.values;
    let text: string;
    try {
      text = readTextFile(this.path, disk);
      // A process that was killed may not have synced its last save, which other nodes are about to hear of.
      disk.syncFolder(dirname(this.path));
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return null;
      throw new StartRefused(
        `Loading the cluster node config from ${name}: ${systemErrorText(error)}`,
      );
    }
    if (text === '') return null;
    try {
      return readNodesConf(text, tlsCluster, (warning) => log.warning(warning));
    } catch (error) {
      const { message } = error as Error;
      throw new StartRefused(
        `Unrecoverable error: corrupted cluster config file "${name}": ${message}`,
      );
    }
  }

  /**
   * Saves the state as it is when the current event has been handled. Saves that are asked for meanwhile become one.
   *
   * @param durability - What work that is given to `whenSafe` from now on waits for.
   */
  save(durability: Durability): void {
    this.hasChanges = true;
    this.saveSoon(durability);
  }

  /**
   * Saves although nothing may have changed. Then no harm is done if that fails, and the server goes on.
   *
   * @param failed - Gets the system's text for the error, before what waits in `whenSafe` goes on.
   */
  saveAgain(failed: (failure: string) => void = () => {}): void {
    this.askers.push(failed);
    this.saveSoon('synced');
  }

  private saveSoon(durability: Durability): void {
    if (durability !== 'none') this.awaited = this.begun + 1;
    if (durability === 'synced') this.synced = this.begun + 1;
    this.isWanted = true;
    if (this.isSaving) return;
    this.isSaving = true;
    queueMicrotask(() => void this.saveAll());
  }

  /** Runs `work` when all saves so far are as safe as they have to be: now, if they are. */
  whenSafe(work: () => void): void {
    if (this.finished >= this.awaited) work();
    else this.waiting.push({ save: this.awaited, work });
  }

  private async saveAll(): Promise<void> {
    while (this.isWanted) {
      this.isWanted = false;
      const isRetry = !this.hasChanges && this.askers.length === 0;
      const isFailing = this.retry.failingSinceMs !== null;
      const hasChanges = this.hasChanges || isFailing;
      this.hasChanges = false;
      const askers = this.askers.splice(0);
      const save = ++this.begun;
      const text = writeNodesConf(this.state());
      try {
        const isSynced = this.synced > this.finished || isFailing;
        await this.write(Buffer.from(text, 'latin1'), isSynced);
        this.retry.succeeded();
        Object.assign(this.lastSave, { isOk: true, atMs: this.context.clock.now() });
      } catch (error) {
        this.lastSave.isOk = false;
        const { cause, message } = error as Error;
        if (!isRetry) this.context.log.warning(message);
        if (hasChanges) {
          if (this.mayWait(cause, this.retry.failed())) {
            this.askers.unshift(...askers);
            break;
          }
          if (!this.mayGoOn()) return;
        }
        for (const failed of askers) failed(systemErrorText(cause));
      }
      this.finished = save;
      this.context.background.run(() => this.goOn());
    }
    this.isSaving = false;
  }

  /** Whether to keep serving clients, and to hold the messages to other nodes, until a descriptor is free. */
  private mayWait(cause: unknown, sinceMs: number): boolean {
    const { clock, config } = this.context;
    const { clusterConfigSaveBehavior, clusterNodeTimeout } = config.values;
    if (clusterConfigSaveBehavior !== 'sync' || !NO_DESCRIPTOR.includes(codeOf(cause)))
      return false;
    return this.waiting.length === 0 || clock.elapsedMs() - sinceMs < clusterNodeTimeout;
  }

  private goOn(): void {
    while ((this.waiting[0]?.save ?? Number.POSITIVE_INFINITY) <= this.finished) {
      this.waiting.shift()?.work();
    }
  }

  /**
   * Writes a new file and puts it in place of the old one.
   *
   * Only what waits for the disk is left to another thread. All else takes a few microseconds, and on a busy machine
   * each change of threads takes milliseconds.
   */
  private async write(bytes: Buffer, isSynced: boolean): Promise<void> {
    const { disk } = this.context;
    const { path } = this;
    const folder = dirname(path);
    const temporary = `${folder}/${newTemporaryName('nodes', 'conf')}`;
    let step = 'open temp cluster config file';
    try {
      const file = disk.open(temporary, 'w');
      try {
        step = 'write tmp cluster config file';
        inheritAccess(disk, file, path);
        writeWhole(file, bytes);
        step = 'sync tmp cluster config file';
        // Always: after a power cut, the name could otherwise lead to a file without its contents.
        await file.syncAsync();
      } finally {
        file.close();
      }
      step = 'rename tmp cluster config file';
      disk.rename(temporary, path);
      step = 'sync cluster config file dir';
      if (isSynced) await disk.syncFolderAsync(folder);
    } catch (error) {
      disk.discard(temporary);
      throw new Error(`Could not ${step}: ${systemErrorText(error)}`, { cause: error });
    }
  }

  /** A change could not be written. Ends the server, unless the settings allow it to go on. */
  private mayGoOn(): boolean {
    const { clock, config, log, shutdown } = this.context;
    if (config.values.clusterConfigSaveBehavior === 'sync') {
      log.warning("Fatal: can't update cluster config file.");
      shutdown.end(1);
      return false;
    }
    const nowMs = clock.elapsedMs();
    if (nowMs - this.loggedAtMs > LOG_AGAIN_MS) {
      log.warning(
        'Cluster config updated even though writing the cluster config file to disk failed.',
      );
      this.loggedAtMs = nowMs;
    }
    return true;
  }
}
