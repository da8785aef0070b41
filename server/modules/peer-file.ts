/** What a module keeps about its cluster: a file beside `nodes.conf`, with the module's name as its ending. */
import { dirname, join } from 'node:path';
import { readWholeFile } from '../../persistence/disk.js';
import { BackgroundFile } from '../../persistence/durable-file.js';
import { systemErrorText } from '../../persistence/strerror.js';
import { codeOf } from '../../protocol/thrown.js';
import { filePath, newTemporaryName } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';

export class PeerFile {
  private readonly context: ServerContext;
  private readonly name: string;
  /** Who waits for the next save. */
  private readonly waiting: (() => void)[] = [];
  private isSaving = false;

  constructor(context: ServerContext, name: string) {
    this.context = context;
    this.name = name;
  }

  private get path(): string {
    const { values } = this.context.config;
    return filePath(values, `${values.clusterConfigFile}.${this.name}`);
  }

  /** Empty if there is no file. Other nodes have the same, so one that cannot be read is only logged. */
  load(): string {
    try {
      return readWholeFile(this.path).toString();
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') this.warn('read', error);
      return '';
    }
  }

  /** Saves that are asked for during one become one. */
  save(text: () => string, done: () => void): void {
    this.waiting.push(done);
    if (!this.isSaving) void this.saveAll(text);
  }

  private async saveAll(text: () => string): Promise<void> {
    const { background, disk } = this.context;
    this.isSaving = true;
    while (this.waiting.length > 0) {
      const waiting = this.waiting.splice(0);
      const { path } = this;
      const temporaryPath = join(dirname(path), newTemporaryName('nodes', this.name));
      const file = new BackgroundFile({ disk, temporaryPath, syncsInPieces: false }, () => {});
      try {
        file.write(Buffer.from(text()));
        await file.commit(path);
      } catch (error) {
        file.discard();
        this.warn('write', (error as Error).cause ?? error);
      }
      for (const done of waiting) background.run(done);
    }
    this.isSaving = false;
  }

  private warn(action: string, error: unknown): void {
    const name = `${this.context.config.values.clusterConfigFile}.${this.name}`;
    this.context.log.warning(`Could not ${action} ${name}: ${systemErrorText(error)}`);
  }
}
