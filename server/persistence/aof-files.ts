/** Which files the AOF of a server consists of: finds and locks them, and deletes those that are no longer needed. */
import { AofDirectory, StepError } from '../../persistence/aof/directory.js';
import { AofDraft } from '../../persistence/aof/draft.js';
import { AofManifest, ManifestError } from '../../persistence/aof/manifest.js';
import { FileClaim } from '../../persistence/file-claim.js';
import type { ServerContext } from '../context/context.js';
import { failureText, repairCommand } from './aof-messages.js';
import { LoadFailure } from './loading.js';

const CLEANUP_PERIOD_MS = 1000;

export class AofFiles {
  manifest = new AofManifest();
  /** Whether files may be left that could not be deleted. */
  needsCleanup = false;

  readonly claim: FileClaim;

  private readonly context: ServerContext;
  private drafts = 0;
  private isManifestRead = true;
  /** The locked directory, whose unlisted files have been set aside. */
  private checkedPath = '';
  /** What this server knows of the marker of a failed fsync. An `outdated` one may exist, and must be deleted. */
  private marker: 'unknown' | 'written' | 'outdated' = 'unknown';

  constructor(context: ServerContext) {
    this.context = context;
    this.claim = new FileClaim(context.dataLocks, () => {
      const { directory } = this;
      const paths = () => directory.namedFiles().map(({ name }) => directory.pathOf(name));
      return { directory: directory.names.directory, name: directory.lockName, paths };
    });
    context.cron.every('AOF cleanup', () => this.retryCleanup(), CLEANUP_PERIOD_MS);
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

  /** False if only the AOF or only the RDB file has a name of its own. The other may then be another server's. */
  get goesWithRdb(): boolean {
    const { config } = this.context;
    const isUsual = config.isDefault('appenddirname') && config.isDefault('appendfilename');
    return isUsual === config.isDefault('dbfilename');
  }

  /** A new file gets the permissions of the one that it follows. */
  currentPath(kind: 'base' | 'lastIncrement'): string | undefined {
    const file = this.manifest[kind];
    return file === null ? undefined : this.directory.pathOf(file.name);
  }

  /** @throws {StepError} When the files are another server's. */
  lock(): void {
    try {
      this.claim.take();
    } catch (cause) {
      throw new StepError(`Can't use the AOF in ${this.directory.path}`, { cause });
    }
  }

  release(): void {
    this.claim.release();
    this.checkedPath = '';
  }

  /**
   * @param isNeeded - Whether the data is in the AOF. If not, an error of the system is left to `makeFolder`.
   * @throws {LoadFailure} When the manifest cannot be read. The reason is logged.
   */
  readManifest(isNeeded = true): void {
    const { log } = this.context;
    this.claim.noteRead();
    try {
      this.manifest = this.directory.readManifest();
    } catch (error) {
      if (!isNeeded && !(error instanceof ManifestError)) {
        this.isManifestRead = false;
        return log.warning(`${failureText(error)}. That matters only if appendonly is turned on.`);
      }
      this.logFailure(error);
      if (error instanceof ManifestError) {
        const command = repairCommand(this.directory);
        log.warning(`If the manifest is empty or zeroed, rebuild it with: ${command}`);
      }
      throw new LoadFailure();
    }
  }

  /** Creates the folder if necessary, locks its files, and sets aside those that its manifest does not list. */
  makeFolder(): void {
    const { directory } = this;
    const isChecked = directory.path === this.checkedPath;
    this.lock();
    try {
      directory.make(!isChecked);
    } catch (cause) {
      const { folder } = directory.names;
      throw new StepError(`Can't open or create append-only dir ${folder}`, { cause });
    }
    if (!this.isManifestRead) this.manifest = directory.readManifest();
    this.isManifestRead = true;
    if (!isChecked) {
      for (const name of directory.unlisted()) directory.setAside(name);
      this.checkedPath = directory.path;
      this.needsCleanup = true;
    }
    directory.skipUnlistedNumbers(this.manifest);
  }

  newDraft(): AofDraft {
    return new AofDraft(this.directory, ++this.drafts);
  }

  logFailure(error: unknown): void {
    const { log } = this.context;
    if (error instanceof ManifestError) for (const entry of error.entries) log.warning(entry);
    else log.warning(failureText(error));
  }

  /** Records a failed fsync for the next startup. If that fails too, it can be called again. */
  markUnsynced(): void {
    if (this.marker === 'written') return;
    const { directory } = this;
    try {
      directory.touch(directory.unsyncedName);
      this.marker = 'written';
    } catch {
      this.marker = 'unknown';
    }
  }

  /** Records whether the RDB file has newer data than these files: see `checkDataFiles`. */
  markOutdated(isOutdated: boolean): void {
    const { directory } = this;
    try {
      if (!isOutdated) directory.remove(directory.outdatedName);
      else if (
        !this.manifest.isEmpty ||
        (this.goesWithRdb && directory.has(directory.manifestName))
      )
        directory.touch(directory.outdatedName);
    } catch (error) {
      this.context.log.verbose(failureText(error));
    }
  }

  /** The files have been replaced. */
  unmark(): void {
    const { directory } = this;
    this.marker = directory.remove(directory.unsyncedName) ? 'unknown' : 'outdated';
    this.needsCleanup ||= this.marker === 'outdated';
  }

  /** Whether the manifest lists history files, i.e. files replaced by a rewrite, and they are to be deleted. */
  get hasHistory(): boolean {
    return this.manifest.history.length > 0 && !this.context.config.values.aofDisableAutoGc;
  }

  /**
   * Deletes the history files, once the manifest is on disk. Returns a manifest that lists only those which remain, so
   * that neither an error nor a crash leaves a file that no manifest knows.
   */
  deleteHistory(directory: AofDirectory, logs = true): AofManifest {
    const manifest = this.manifest.copy();
    manifest.history = manifest.history.filter(({ name }) => {
      if (manifest.files.some((file) => file.name === name)) return false;
      if (logs) this.context.log.notice(`Removing the history file ${name} in the background`);
      return !directory.remove(name);
    });
    return manifest;
  }

  /** Deletes all files that the AOF no longer needs. No rewrite may be running. What fails is tried again. */
  cleanUp(isRetry = false): void {
    const { directory } = this;
    try {
      this.needsCleanup = !directory.removeUnfinished();
      if (this.marker === 'outdated') this.unmark();
      if (!this.hasHistory) return;
      // It may be the sync of this manifest that has failed.
      if (isRetry) directory.writeManifest(this.manifest);
      const manifest = this.deleteHistory(directory, !isRetry);
      directory.writeManifest(manifest);
      this.manifest = manifest;
      this.needsCleanup ||= this.hasHistory;
    } catch (error) {
      if (!isRetry) this.logFailure(error);
      this.needsCleanup = true;
    }
  }

  private retryCleanup(): void {
    const isDue = this.needsCleanup && this.context.dataset.maySnapshot;
    if (isDue && this.directory.path === this.checkedPath) this.cleanUp(true);
  }
}
