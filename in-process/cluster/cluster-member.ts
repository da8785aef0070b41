/** A server that is a node of a test's cluster. It has no `nodes.conf`: a restart hands its state on in memory. */

import type { CloseOptions } from '../../api/index.js';
import type { ClusterNode } from '../../cluster/node.js';
import { type SavedState, savedState } from '../../cluster/saved-state.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import type { Clock } from '../../runtime/clock.js';
import type { ServerCluster } from '../../server/cluster/cluster.js';
import type { MemoryAddress } from '../network/server-network.js';
import { withoutSyncDelay } from '../replica.js';
import { ValkeyServer } from '../valkey-server.js';
import { clusterOf, settle } from './agreement.js';

export class ClusterMember<C extends Clock = Clock> extends ValkeyServer<C> {
  /** All nodes of the cluster, this one among them. */
  nodes: readonly ValkeyServer[] = [];
  /** Its own slots and role. During a restart, those of the previous engine. */
  myself: ClusterNode | null = null;
  /** Called when the node would save `nodes.conf`, in a cluster that keeps its data. */
  onStateChange: (() => void) | null = null;

  get cluster(): ServerCluster {
    return clusterOf(this);
  }

  /** Begins as a node, with what it would have read from its `nodes.conf`. */
  join(saved: SavedState, ofModules = new Map<string, string>()): void {
    const { cluster, engine } = this;
    cluster.inMemory = ofModules;
    cluster.file = {
      load: () => saved,
      save: () => this.onStateChange?.(),
      lastSave: { isOk: true, atMs: 0 },
      saveAgain: () => {},
      whenSafe: (work) => work(),
    };
    cluster.load();
    this.myself = cluster.state.myself;
    // It may have won an election while the previous engine was saving.
    if (this.myself.isPrimary) engine.primaryLink.promote();
    cluster.start(() => ({ tcp: this.port, tls: this.tlsPort }));
    const port = engine.context.config.values.clusterPort;
    const bus: MemoryAddress = { host: LOOPBACK_ADDRESS, port, isInMemory: true };
    cluster.bus.listen(bus);
  }

  override close(options?: CloseOptions): Promise<void> {
    const { cluster, engine } = this;
    const { background, isReplica } = engine.context;
    // The next startup would return the keys of migrated slots to their owner, which may have deleted them since.
    if (this.onStateChange !== null && !this.isClosed && !isReplica && !engine.turns.isServing)
      background.run(() => cluster.cleaner.cleanNow(() => true));
    return super.close(options);
  }

  override reset(): void {
    throw new Error('Cannot reset the server: it is a node of a cluster. Use cluster.reset()');
  }

  override saveRole(): () => void {
    const saved = savedState(this.cluster.state);
    const ofModules = new Map(this.cluster.inMemory);
    const restoreLogin = this.saveLogin();
    return () => {
      restoreLogin();
      this.join(saved, ofModules);
    };
  }

  /** While another node is closed or cut off, the cluster may not be able to settle. */
  override async rejoin(): Promise<void> {
    const engines = this.nodes.map(({ engine }) => engine);
    const isReachable = (one: (typeof engines)[number]) =>
      !one.clients.isClosed && engines.every((other) => !this.network.isImpaired(one, other));
    if (!engines.every(isReachable)) return;
    await withoutSyncDelay(engines, () => settle('restart the node', this.nodes));
  }
}
