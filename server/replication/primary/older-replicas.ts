/**
 * Keeps replicas from before Valkey 9.2 from drifting: they would skip a request that they do not know, and go on.
 *
 * Most newer commands are propagated as older ones. When that is not possible, older replicas are disconnected before
 * the request enters the stream. From then on they get no part of the backlog that has it, and no full sync while the
 * data needs RDB 81. A request that only valkey-ts executes correctly excludes every Valkey replica in the same way.
 */
import { RDB_VERSION } from '../../../persistence/rdb/dump-payload.js';
import { rdbVersionFor } from '../../../persistence/values/formats.js';
import { REPLICA_TOO_OLD } from '../../../protocol/refusals/replication.js';
import {
  isOlderServer,
  type Replconf,
  type Replica,
  type Replicas,
} from '../../../replication/replicas.js';
import type { ReplicationBuffer } from '../../../replication/replication-buffer.js';
import type { ServerContext } from '../../context/context.js';

/** A refused replica asks again each second. */
const LOG_PERIOD_MS = 60_000;

export interface OlderReplicasOwner {
  readonly replicas: Replicas;
  readonly buffer: ReplicationBuffer | null;
  drop(replica: Replica, reason: string): void;
}

export class OlderReplicas {
  private readonly context: ServerContext;
  private readonly owner: OlderReplicasOwner;
  private loggedAtMs = -Infinity;

  constructor(context: ServerContext, owner: OlderReplicasOwner) {
    this.context = context;
    this.owner = owner;
  }

  /**
   * The running request needs Valkey 9.2 or, with `isOwn`, valkey-ts. It is about to be appended to the stream, or marked
   * as applied.
   */
  streamGetsNewerRequest(isOwn = false): void {
    if (isOwn) this.exclude('valkeySyntaxFrom', isOtherServer, 'valkey-ts');
    this.exclude('olderSyntaxFrom', isOlderServer, 'Valkey 9.2 or later');
  }

  private exclude(
    from: 'olderSyntaxFrom' | 'valkeySyntaxFrom',
    isExcluded: (replconf: Replconf) => boolean,
    needed: string,
  ): void {
    const { owner } = this;
    const { buffer } = owner;
    if (buffer === null || buffer[from] === Infinity) return;
    // The offset is set after the unit, to the request's end. Its start would not do: a replica may have got the SELECT
    // before it elsewhere.
    buffer[from] = Infinity;
    this.context.effects.afterUnit(() => {
      buffer[from] = buffer.written;
    });
    for (const replica of owner.replicas.all) {
      if (!isExcluded(replica.replconf)) continue;
      owner.drop(replica, `the replication stream has a command that needs ${needed}`);
    }
  }

  private needsOwn(replconf: Replconf, offset: number): boolean {
    return isOtherServer(replconf) && offset < (this.owner.buffer?.valkeySyntaxFrom ?? 0);
  }

  /** Whether a replica understands the stream from `offset` on. */
  canFollow(replconf: Replconf, offset: number): boolean {
    if (this.needsOwn(replconf, offset)) return false;
    // Once this server has left a Redis, no replica is told that the writes in its backlog are Redis'.
    const { followsRedis, hasFollowedRedis } = this.context.emulation;
    const understandsAll = !isOlderServer(replconf) && followsRedis === hasFollowedRedis;
    return understandsAll || offset >= (this.owner.buffer?.olderSyntaxFrom ?? 0);
  }

  /** The log line for a PSYNC that the backlog covers, but the replica could not follow; otherwise null. */
  whyFullResync(replconf: Replconf, offset: number, name: string): string | null {
    if (this.canFollow(replconf, offset)) return null;
    const needed = this.needsOwn(replconf, offset) ? 'valkey-ts' : 'Valkey 9.2 or later';
    return `Partial resynchronization not accepted: replica ${name} lacks commands that need ${needed}`;
  }

  /** @throws {Refusal} REPLICA_TOO_OLD if the replica could not load the RDB of a full sync. */
  checkMayLoad(replconf: Replconf, name: string): void {
    if (this.canLoad(replconf)) return;
    const { clock, log } = this.context;
    const nowMs = clock.elapsedMs();
    if (nowMs - this.loggedAtMs >= LOG_PERIOD_MS) {
      this.loggedAtMs = nowMs;
      log.warning(
        `Can't store keys of type pathhash in RDB version ${RDB_VERSION}: replica ${name} is refused until it runs Valkey 9.2 or they are deleted`,
      );
    }
    throw REPLICA_TOO_OLD;
  }

  /** Disconnects those of the waiting replicas that could not load a snapshot taken now, and returns the others. */
  keepAbleToLoad(waiting: readonly Replica[]): readonly Replica[] {
    return waiting.filter((replica) => {
      if (this.canLoad(replica.replconf)) return true;
      this.owner.drop(replica, 'the data has path hashes, which need Valkey 9.2 or later');
      return false;
    });
  }

  private canLoad(replconf: Replconf): boolean {
    if (replconf.parts !== 'all' || !isOlderServer(replconf)) return true;
    return rdbVersionFor(this.context.keyspace) === RDB_VERSION;
  }
}

/** Whether a replica is a server other than valkey-ts, which alone announces `capa any-back-lengths`. */
function isOtherServer({ capaAnyBackLengths, capaPsync2 }: Replconf): boolean {
  return capaPsync2 && !capaAnyBackLengths;
}
