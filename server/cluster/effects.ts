/** Carries out what the cluster's logic decides about replication, clients and keys. */

import type { ClientPause } from '../clients/pause.js';
import type { ServerContext } from '../context/context.js';
import type { Pubsub } from '../pubsub/pubsub.js';
import type { FullSyncReceiver } from '../replication/replica/full-sync.js';
import type { MissingData } from '../replication/replica/missing-data.js';
import type { PrimaryLink } from '../replication/replica/primary-link.js';
import type { Replication } from '../replication/replication.js';
import type { ShutdownWait } from '../replication/shutdown-wait.js';
import type { ClusterEffects, ModuleTraffic } from './cluster.js';
import { replicationPortOf } from './endpoint.js';

export interface EffectsParts {
  readonly blockedClients: { awaitsReplicas(command: string): boolean };
  readonly context: ServerContext;
  readonly fullSync: Pick<FullSyncReceiver, 'isReceiving'>;
  readonly missingData: Pick<MissingData, 'isNewInShard' | 'isUnfit' | 'joinedShard' | 'onSynced'>;
  readonly modules: ModuleTraffic;
  readonly pause: ClientPause;
  readonly pubsub: Pubsub;
  readonly primaryLink: PrimaryLink;
  readonly replication: Replication;
  readonly shutdownWait: Pick<ShutdownWait, 'offset'>;
}

export function clusterEffects(parts: EffectsParts): ClusterEffects {
  const { context, fullSync, missingData, pause, primaryLink, pubsub, replication } = parts;
  return {
    modules: parts.modules,
    replicateFrom(primary, needsFullSync) {
      if (needsFullSync) missingData.joinedShard();
      primaryLink.setPrimary({
        host: primary.ip,
        port: replicationPortOf(primary, context.config.values),
      });
    },
    promote() {
      missingData.isNewInShard = false;
      primaryLink.promote();
    },
    replicationOffset() {
      if (!context.isReplica) return replication.offset;
      return missingData.isNewInShard ? 0 : (primaryLink.position?.offset ?? 0);
    },
    isStreamSettled: () =>
      !context.effects.isMidTransaction && !parts.blockedClients.awaitsReplicas('cluster|setslot'),
    lacksData: () => context.isReplica && missingData.isUnfit,
    whenSynced(listener) {
      missingData.onSynced = listener;
    },
    primarySilentMs() {
      const { downSinceMs, heardAtMs, state } = primaryLink.handshake;
      if (state === 'none') return 0;
      const nowMs = context.peerClock.elapsedMs();
      if (state === 'connected') return nowMs - heardAtMs;
      return downSinceMs < 0 ? Number.POSITIVE_INFINITY : nowMs - downSinceMs;
    },
    endStalledSync() {
      const { handshake } = primaryLink;
      const nowMs = context.peerClock.elapsedMs();
      const isStalled = nowMs - handshake.heardAtMs > context.config.values.clusterNodeTimeout;
      if (!fullSync.isReceiving || !isStalled) return;
      context.log.warning('PRIMARY <-> REPLICA sync: Given up, as the primary is out of reach');
      handshake.fail(nowMs);
    },
    failOverOnShutdown: (isEligible) => failOverOnShutdown(parts, isEligible),
    areWritesPaused: () => pause.scope !== null || context.effects.isSuspended,
    pauseWrites: (forMs) => pause.begin('failover', 'write', forMs),
    resumeWrites: () => pause.end('failover'),
    deliver({ channel, message, type }) {
      if (type === 'publish') pubsub.publish(channel, message);
      else pubsub.publishToShard(channel, message);
    },
  };
}

const MIN_AUTO_FAILOVER_VERSION = 0x09_00_00;

function failOverOnShutdown(
  { context: { log }, replication, shutdownWait }: EffectsParts,
  isEligible: (nodeId: string) => boolean,
): void {
  const { all } = replication.replicas;
  if (all.some(({ replconf }) => replconf.version < MIN_AUTO_FAILOVER_VERSION)) {
    log.notice('Unable to perform auto failover on shutdown since there are legacy replicas.');
    return;
  }
  const successor = all.find(
    ({ ackOffset, state, replconf }) =>
      state === 'online' && ackOffset >= shutdownWait.offset && isEligible(replconf.nodeId),
  );
  if (successor === undefined) {
    log.notice('Unable to find a replica to perform the auto failover on shutdown.');
    return;
  }
  const { nodeId } = successor.replconf;
  replication.tellReplicas(['CLUSTER', 'FAILOVER', 'FORCE', 'REPLICAID', nodeId]);
  log.notice(`Perform auto failover to replica ${nodeId} on shutdown.`);
}
