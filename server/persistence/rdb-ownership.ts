/**
 * Decides whether a server may replace its RDB file. One with save points claims it at startup, and any other at its first
 * write. So does one that starts as a replica, because its primary may run in the same directory, and start later.
 * When the two change roles, the file follows the primary: see `Handover`.
 */

import { FileFailure } from '../../persistence/durable-file.js';
import { FileClaim, FilesTaken } from '../../persistence/file-claim.js';
import { headOf } from '../../persistence/rdb-head.js';
import type { ReplicationIds } from '../../replication/replication-ids.js';
import { blockThread } from '../../runtime/event-loop.js';
import { orElse } from '../../runtime/probes.js';
import { filePath } from '../config/file-path.js';
import type { ServerContext } from '../context/context.js';
import { Handover } from './handover.js';

/** Constructed later; do not use in the constructor. */
export interface RdbOwnershipParts {
  readonly replication: {
    readonly ids: ReplicationIds;
    readonly offset: number;
    readonly buffer: unknown;
  };
  readonly primaryLink: { readonly fullSyncs: number; readonly isUp: boolean };
}

const ADVICE = {
  used: 'Stop that server, or give this one another dir or dbfilename',
  changed: 'Move that file away, or give this server another dir or dbfilename',
};

const HANDOVER_PERIOD_MS = 100;
/** How long a command or a shutdown waits for a replica to give up the file. */
const MAX_WAIT_MS = 2000;
const WAIT_STEP_MS = 10;

export class RdbOwnership {
  readonly claim: FileClaim;
  /** Whether the server has loaded its files as a replica without an AOF. One in its directory may be its primary's. */
  startedAsGuest = false;
  private readonly context: ServerContext;
  private readonly parts: RdbOwnershipParts;
  private readonly handover: Handover;
  private readonly stopWriting: () => void;
  /** Whether the present request for the file has been waited for in vain. */
  private hasWaited = false;

  /** @param stopWriting - Cancels a background save of the file. */
  constructor(context: ServerContext, parts: RdbOwnershipParts, stopWriting: () => void) {
    this.context = context;
    this.parts = parts;
    this.stopWriting = stopWriting;
    this.handover = new Handover(context, () => parts.replication.ids);
    const { config, cron } = context;
    cron.every('the handover of the RDB file', () => this.followRole(), HANDOVER_PERIOD_MS);
    this.claim = new FileClaim(context.dataLocks, () => ({
      directory: config.path('dir'),
      name: config.values.dbfilename,
      paths: () => [this.path],
      isSuperseded: (state) => this.isSuperseded || this.handover.isOffered(state),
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

  /** Whether this primary has asked for the file, and waits for it. It accepts writes meanwhile. */
  get isAsking(): boolean {
    return this.handover.isAsking;
  }

  /** Call it before the file is replaced or deleted. @throws {FilesTaken | FileFailure} */
  take(): void {
    const { claim, context, handover, parts } = this;
    if (context.isReplica && !claim.isHeld && handover.isWanted(parts.primaryLink.isUp))
      throw new FilesTaken('used');
    try {
      claim.take();
      handover.withdraw();
    } catch (error) {
      if (!(error instanceof FilesTaken)) throw new FileFailure('open', error);
      const hasRelatives = !context.isReplica && parts.replication.buffer !== null;
      if (!handover.isAsking) this.hasWaited = false;
      if (hasRelatives && error.obstacle === 'used') handover.ask();
      else handover.withdraw();
      throw error;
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

  /** Blocks while a replica gives up the file, for a save that cannot be put off. */
  awaitHandover(): void {
    const isPending = (): boolean =>
      this.obstacle() !== undefined && this.isAsking && !this.hasWaited;
    for (let ms = WAIT_STEP_MS; isPending(); ms += WAIT_STEP_MS) {
      blockThread(WAIT_STEP_MS);
      this.hasWaited = ms >= MAX_WAIT_MS;
    }
  }

  roleChanged(): void {
    const { config, isReplica } = this.context;
    this.hasDataOfFile();
    this.handover.withdraw();
    if (!isReplica && config.values.save.length > 0 && !config.isPrivate) this.obstacle();
  }

  /** A file from before this primary's replication ID does not show a replica that it gets that data. An offer does. */
  replicaAttaches(): void {
    const { claim, context, handover, parts } = this;
    if (context.isReplica || handover.isAsking || !this.hasDataOfFile()) return;
    orElse(undefined, () => {
      const head = headOf(context.disk, this.path);
      if (head !== null && head.position?.id !== parts.replication.ids.id)
        handover.offer(claim.state);
    });
  }

  linkIsUp(): void {
    this.hasDataOfFile();
    this.followRole();
  }

  /** A server has only two replication IDs, so this is called at each change of them, before it forgets that of the file. */
  private hasDataOfFile(): boolean {
    return !this.context.config.isPrivate && orElse(false, () => this.claim.noteIfKnown());
  }

  /** A primary that has asked for the file tries to take it, and a replica gives it to such a primary. */
  followRole(): void {
    const { claim, context, handover } = this;
    const { config, dataset, isReplica, log } = context;
    // The final save has taken the file for good.
    if (dataset.phase === 'stopping' || config.isPrivate) return;
    if (handover.isAsking && this.obstacle() === undefined && claim.isHeld)
      log.notice(`This primary has taken over ${this.path}`);
    if (!isReplica || !(claim.isHeld || handover.isOffering)) return;
    if (!handover.isWanted(this.parts.primaryLink.isUp)) return handover.withdraw();
    if (!claim.isHeld) return;
    this.stopWriting();
    orElse(undefined, () => handover.offer(claim.state));
    claim.release();
    log.notice(`This replica leaves ${this.path} to its primary`);
  }

  release(): void {
    this.handover.withdraw();
    this.claim.release();
  }

  explain({ message, obstacle }: FilesTaken): string {
    const hope = this.isAsking ? ', and will give it up if it becomes a replica of this one' : '';
    return `Can't use ${this.path}: ${message}${hope}. ${ADVICE[obstacle]}`;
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
