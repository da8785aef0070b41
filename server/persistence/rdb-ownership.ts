/**
 * Decides whether a server may replace its RDB file. One with save points claims it at startup, and any other at its first
 * write. So does one that starts as a replica, because its primary may run in the same directory, and start later.
 */
import { FileFailure } from '../../persistence/durable-file.js';
import { FileClaim, FilesTaken } from '../../persistence/file-claim.js';
import { headOf } from '../../persistence/rdb-head.js';
import type { ReplicationIds } from '../../replication/replication-ids.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';

/** Constructed later; do not use in the constructor. */
export interface RdbOwnershipParts {
  readonly replication: { readonly ids: ReplicationIds; readonly offset: number };
  readonly primaryLink: { readonly fullSyncs: number };
}

const ADVICE = {
  used: 'Stop that server, or give this one another dir or dbfilename',
  changed: 'Move that file away, or give this server another dir or dbfilename',
};

export class RdbOwnership {
  readonly claim: FileClaim;
  /** Whether the server has loaded its files as a replica without an AOF. One in its directory may be its primary's. */
  startedAsGuest = false;
  private readonly context: ServerContext;
  private readonly parts: RdbOwnershipParts;

  constructor(context: ServerContext, parts: RdbOwnershipParts) {
    this.context = context;
    this.parts = parts;
    const { config, disk } = context;
    this.claim = new FileClaim(disk, () => ({
      directory: config.path('dir'),
      name: config.values.dbfilename,
      paths: () => [this.path],
      isSuperseded: () => this.isSuperseded,
    }));
    config.onChange('save', () => {
      const mustOwn = config.values.save.length > 0 && !context.isReplica && !config.isPrivate;
      return mustOwn ? this.obstacle() : undefined;
    });
  }

  get isGuest(): boolean {
    return this.startedAsGuest && this.context.isReplica;
  }

  get path(): string {
    const { values } = this.context.config;
    return filePath(values, values.dbfilename);
  }

  /** Whether the file has an earlier state of this server's data, as when its primary wrote it. */
  private get isSuperseded(): boolean {
    const { ids, offset } = this.parts.replication;
    const position = headOf(this.context.disk, this.path)?.position;
    return !!position && ids.includes(position) && position.offset <= offset;
  }

  /** Call it before the file is replaced or deleted. @throws {FilesTaken | FileFailure} */
  take(): void {
    try {
      this.claim.take();
    } catch (error) {
      throw error instanceof FilesTaken ? error : new FileFailure('open', error);
    }
  }

  /** Claims the file, or says why it is another server's. An error of the system is left to the save. */
  obstacle(): string | undefined {
    try {
      this.take();
    } catch (error) {
      if (error instanceof FilesTaken) return this.explain(error);
    }
    return undefined;
  }

  explain({ message, obstacle }: FilesTaken): string {
    return `Can't use ${this.path}: ${message}. ${ADVICE[obstacle]}`;
  }

  /** Whether this is a replica that must leave the file to another server. That is logged. */
  staysInMemory(): boolean {
    const obstacle = this.context.isReplica ? this.obstacle() : undefined;
    if (obstacle === undefined) return false;
    const { config, log } = this.context;
    const state = config.values.appendonly
      ? 'keeps its data only in its AOF'
      : 'serves from memory, and does not save';
    log.warning(`This replica ${state}. ${obstacle}`);
    return true;
  }

  /** Whether the save points call for a save when the server ends. A guest that has got no data yet leaves the file alone. */
  isSavedAtEnd(): boolean {
    const hasNews = this.context.effects.dirty > 0 || this.parts.primaryLink.fullSyncs > 0;
    return (!this.isGuest || this.claim.isHeld || hasNews) && !this.staysInMemory();
  }
}
