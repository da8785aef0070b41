/**
 * Keeps a primary that may have lost data from serving while a replica has more.
 *
 * A process restarts long before the cluster would notice its absence. It would come back as the primary with its last
 * RDB file, or with nothing, and its replicas would copy that. So the best replica takes over first. The supervisor knows
 * that the primary's process is gone, so TAKEOVER cannot leave two primaries, and it needs no majority: it also works
 * with one or two shards.
 */

import type { DumpHead } from '../../persistence/rdb-head.js';
import { type Clock, sleep } from '../../runtime/clock.js';
import type { Config } from '../../server/config/config.js';
import type { ReplicaStatus, ReportedOffset } from '../serve/shard-node.js';
import { savedStateOf, selfIn, storedIn } from './folders.js';
import { NodeProcess } from './node-process.js';
import { RemoteReplica } from './remote-replica.js';

const POLL_MS = 50;
/** A wait for replicas is logged this often. */
const LOG_AGAIN_MS = 10_000;
/** Beyond two node timeouts, the time that an election may take. */
const ELECTION_MS = 5000;

export interface TakeoverParts {
  readonly config: Config;
  readonly clock: Clock;
  readonly nodes: readonly NodeProcess[];
  readonly isStopping: boolean;
  /** Whether a node that is down will be started again. */
  isExpected(node: NodeProcess): boolean;
  warn(text: string): void;
}

type Replica = NodeProcess | RemoteReplica;

/** Whether a copy of the data is newer than the primary's RDB file. Without a common replication ID, `orElse` says. */
function isAhead(position: ReportedOffset | null, dump: DumpHead | null, orElse: boolean): boolean {
  if (position === null) return false;
  if (dump === null) return true;
  return position.id === dump.position?.id ? position.offset > dump.position.offset : orElse;
}

export class Takeover {
  private readonly parts: TakeoverParts;
  private readonly primary: NodeProcess;
  private readonly dump: DumpHead | null;

  /** @param primary - A node whose process does not run. It may turn out to be a replica. */
  constructor(parts: TakeoverParts, primary: NodeProcess) {
    this.parts = parts;
    this.primary = primary;
    this.dump = storedIn(primary.plan.folder, parts.config).dump;
  }

  /**
   * Resolves when the node may start: it has all that its replicas have, or one of them has taken its place.
   *
   * @param hasJustEnded - False when the whole cluster starts.
   */
  async run(hasJustEnded: boolean): Promise<void> {
    const { clock, config } = this.parts;
    // A write is in the AOF before any replica gets it.
    if (config.values.appendonly && storedIn(this.primary.plan.folder, config).hasAof) return;
    const replicas = this.replicas();
    let best: Replica | undefined;
    await this.until('its replicas to answer', async () => {
      const statuses = await Promise.all(replicas.map((replica) => replica.ask()));
      // The cluster was faster.
      if (statuses.some((status) => status?.isReplica === false)) return true;
      if (replicas.some((one, i) => this.isAwaited(one, statuses[i], hasJustEnded))) return false;
      const offsetAt = (i: number) => statuses[i]?.position?.offset ?? 0;
      const ahead = [...replicas.keys()].filter((i) => this.hasMore(replicas[i], statuses[i]));
      best = replicas[ahead.sort((a, b) => offsetAt(b) - offsetAt(a))[0] ?? -1];
      if (best === undefined) return true;
      if ((await best.ask({ kind: 'takeOver' }))?.isReplica === false) return true;
      const hasRefused = best instanceof RemoteReplica && best.refusal !== null;
      best = undefined;
      return hasRefused;
    });
    if (best !== undefined) return this.follow(best, replicas);
    const refusing = replicas.find((one) => one instanceof RemoteReplica && one.refusal !== null);
    if (!(refusing instanceof RemoteReplica)) return;
    const refusal = `The ${refusing.name} cannot be told to take over (${refusing.refusal})`;
    if (!hasJustEnded) return this.parts.warn(`${refusal}: the ${this.primary.name} starts.`);
    const waitMs = 2 * config.values.clusterNodeTimeout + ELECTION_MS;
    this.parts.warn(`${refusal}: the ${this.primary.name} waits ${waitMs} ms for a failover.`);
    const endMs = clock.elapsedMs() + waitMs;
    await this.until('a failover', async () => clock.elapsedMs() > endMs);
  }

  /** The replicas that the node knew when it ended; none if it had no slots. */
  private replicas(): Replica[] {
    const { config, nodes } = this.parts;
    const state = savedStateOf(this.primary.plan, config);
    const { id, slots } = selfIn(state);
    if (state.hasNeverRun || slots.every((bits) => bits === 0)) return [];
    return state.nodes
      .filter(({ primaryId }) => primaryId === id)
      .map(
        (one) => nodes.find((node) => node.id === one.id) ?? new RemoteReplica(one, config.values),
      );
  }

  /** Whether it is too early to decide, as this replica may have the best data and cannot say so yet. */
  private isAwaited(
    replica: Replica,
    status: ReplicaStatus | null | undefined,
    hasJustEnded: boolean,
  ): boolean {
    if (status) return status.isLoading;
    if (!(replica instanceof NodeProcess)) return false;
    if (replica.phase === 'serving' && hasJustEnded) return true;
    return this.parts.isExpected(replica) && this.hasNewerFile(replica);
  }

  private hasMore(replica: Replica | undefined, status: ReplicaStatus | null | undefined): boolean {
    if (!status || status.isUnfit) return false;
    if (status.wasLinked) return isAhead(status.position, this.dump, true);
    // The replica has restarted since it was linked, and has only what it saved.
    if (replica instanceof NodeProcess) return this.hasNewerFile(replica);
    return isAhead(status.position, this.dump, false);
  }

  private hasNewerFile({ plan }: NodeProcess): boolean {
    const { config } = this.parts;
    if (config.values.appendonly && storedIn(plan.folder, config).hasAof) return true;
    const own = storedIn(plan.folder, config).dump;
    // Without save points the file is left from a full sync, and would bring back keys of any age.
    if (config.values.save.length === 0 || (own?.isEmpty && this.dump === null)) return false;
    const isLater = (own?.savedAtSeconds ?? 0) > (this.dump?.savedAtSeconds ?? 0);
    return isAhead(own?.position ?? null, this.dump, isLater);
  }

  /** A replica that has not heard of the takeover yet would still copy the old primary. */
  private async follow(successor: Replica, replicas: readonly Replica[]): Promise<void> {
    const { primary } = this;
    this.parts.warn(`The ${successor.name} has taken over from the ${primary.name}.`);
    const others = replicas.filter((one) => one instanceof NodeProcess);
    await this.until('its replicas to follow the new primary', async () => {
      const statuses = await Promise.all(others.map((one) => one.ask()));
      return statuses.every((status) => status?.primaryId !== primary.id);
    });
  }

  /** To give up would lose data, so this ends only with the cluster. The log says what is waited for. */
  private async until(what: string, holds: () => Promise<boolean>): Promise<void> {
    const { clock } = this.parts;
    let loggedAtMs = clock.elapsedMs();
    while (!this.parts.isStopping && !(await holds())) {
      if (clock.elapsedMs() - loggedAtMs > LOG_AGAIN_MS) {
        this.parts.warn(`The ${this.primary.name} stays down, waiting for ${what}.`);
        loggedAtMs = clock.elapsedMs();
      }
      await sleep(clock, POLL_MS);
    }
  }
}
