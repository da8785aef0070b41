/** What a module keeps about its cluster: a file beside `nodes.conf`, with the module's name as its ending. */
import { dirname, join } from 'node:path';
import { newTemporaryName, readWholeFile, unlessMissing } from '../../persistence/disk.js';
import { BackgroundFile } from '../../persistence/durable-file.js';
import { systemErrorText } from '../../runtime/strerror.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import { SaveRetry } from '../context/save-retry.js';

export class PeerFile {
  private readonly context: ServerContext;
  private readonly name: string;
  /** Who waits for the next save. */
  private readonly waiting: ((failure: string | null) => void)[] = [];
  private isSaving = false;
  private readonly saveRetry: SaveRetry;
  private text = (): string => '';

  constructor(context: ServerContext, name: string) {
    this.context = context;
    this.name = name;
    this.saveRetry = new SaveRetry(context.clock);
  }

  private get path(): string {
    const { values } = this.context.config;
    return filePath(values, `${values.clusterConfigFile}.${this.name}`);
  }

  private get fileName(): string {
    return `${this.context.config.values.clusterConfigFile}.${this.name}`;
  }

  /** Empty if there is no file. @throws {Error} When it cannot be read. */
  load(): string {
    try {
      return unlessMissing(() => readWholeFile(this.context.disk, this.path))?.toString() ?? '';
    } catch (cause) {
      throw new Error(`Could not read ${this.fileName}: ${systemErrorText(cause)}`, { cause });
    }
  }

  /** See `ModuleCluster.save`. Saves that are asked for during one become one. */
  save(text: () => string, done: (failure: string | null) => void): void {
    this.waiting.push(done);
    if (!this.isSaving) void this.saveAll(text);
  }

  /** Repeats a save that has failed, if it is time to. */
  retry(): void {
    if (this.saveRetry.isDue && !this.isSaving) this.save(this.text, () => {});
  }

  private async saveAll(text: () => string): Promise<void> {
    const { background, config } = this.context;
    this.isSaving = true;
    while (this.waiting.length > 0) {
      const waiting = this.waiting.splice(0);
      const failure = await this.write(text);
      const isTolerated = config.values.clusterConfigSaveBehavior !== 'sync';
      for (const done of waiting) background.run(() => done(isTolerated ? null : failure));
    }
    this.isSaving = false;
  }

  /** Resolves to the text of the error, or to null. */
  private async write(text: () => string): Promise<string | null> {
    const { disk, log } = this.context;
    const { path } = this;
    const temporaryPath = join(dirname(path), newTemporaryName('nodes', this.name));
    const options = { disk, temporaryPath, replaces: path, syncsInPieces: false };
    const file = new BackgroundFile(options, () => {});
    try {
      file.write(Buffer.from(text()));
      await file.commit(path);
      this.saveRetry.succeeded();
      return null;
    } catch (error) {
      file.discard();
      const reason = systemErrorText((error as Error).cause ?? error);
      const failure = `Could not write ${this.fileName}: ${reason}`;
      if (this.saveRetry.failingSinceMs === null) log.warning(failure);
      this.saveRetry.failed();
      this.text = text;
      return failure;
    }
  }
}
