/**
 * CLUSTER FAILOVER: a failover while the primary is up.
 *
 * The replica sends MFSTART. The primary pauses writes and reports its replication offset. When the replica has reached
 * it, an election follows at once. So no write is lost.
 */
import { without } from '../datatypes/keyspace/slot-set.js';
import { replacePrimary, resetElection } from './election.js';
import { sendPing } from './gossip.js';
import { type ClusterNode, nameOf } from './node.js';
import type { Sender } from './packet.js';
import { endManualFailover } from './roles.js';
import type { ClusterState, ManualFailover } from './state.js';

/** A primary pauses writes for at most this many times `cluster-manual-failover-timeout`. */
const PAUSE_TIMEOUTS = 2;

/** `force` skips the handshake with the primary, `takeover` also the election. */
export type FailoverMode = 'usual' | 'force' | 'takeover';
/** Why CLUSTER FAILOVER is refused. */
export type FailoverRefusal = 'not-a-replica' | 'unknown-primary' | 'primary-is-down';

/** CLUSTER FAILOVER. @returns Why not; undefined if it began. */
export function startManualFailover(
  state: ClusterState,
  mode: FailoverMode,
): FailoverRefusal | undefined {
  const { nowMs, myself, settings } = state;
  const { primary } = myself;
  if (!myself.isReplica) return 'not-a-replica';
  if (primary === null) return 'unknown-primary';
  const isLinked = primary.contact.outbound?.isOpen === true && !primary.isFailed;
  if (mode === 'usual' && !isLinked) return 'primary-is-down';
  endManualFailover(state);
  if (mode === 'takeover') {
    state.bumpEpochIfBehind();
    replacePrimary(state, primary);
    return undefined;
  }
  state.manualFailover = {
    endsAtMs: nowMs + settings.manualFailoverTimeoutMs,
    replica: null,
    primaryOffset: null,
    canStart: false,
  };
  if (mode === 'force') allowElection(state, state.manualFailover);
  else state.send(primary, { type: 'mfStart', sender: state.sender() });
  return undefined;
}

/** MFSTART. */
export function receiveManualFailover(state: ClusterState, replica: ClusterNode): void {
  const { nowMs, myself, settings } = state;
  if (!myself.isPrimary || replica.primary !== myself) return;
  endManualFailover(state);
  const { manualFailoverTimeoutMs: limitMs } = settings;
  state.manualFailover = {
    endsAtMs: nowMs + limitMs,
    replica,
    primaryOffset: null,
    canStart: false,
  };
  state.host.pauseWrites(limitMs * PAUSE_TIMEOUTS);
  state.host.log('notice', `Manual failover requested by replica ${nameOf(replica)}.`);
  if (replica.contact.outbound?.isOpen) sendPing(state, replica.contact.outbound, 'ping');
}

/** Takes the offset that the replica must reach from the first packet of the paused primary whose slots it agrees with. */
export function receivePausedOffset(
  { host, manualFailover, myself }: ClusterState,
  node: ClusterNode,
  sender: Sender,
): void {
  if (manualFailover === null || myself.primary !== node || !sender.isPaused) return;
  if (manualFailover.primaryOffset !== null) return;
  // The claim to an imported slot may need a higher epoch first. An election now would leave that slot behind.
  if (without(sender.slots, node.slots).some((bits) => bits !== 0)) return;
  const { replicationOffset: offset } = sender;
  manualFailover.primaryOffset = offset;
  host.log('notice', `Received replication offset for paused primary manual failover: ${offset}`);
}

/** Takes the next step, if it is due. */
export function continueManualFailover(state: ClusterState): void {
  const { host, manualFailover, nowMs } = state;
  if (manualFailover === null) return;
  if (nowMs > manualFailover.endsAtMs) {
    state.host.log('warning', 'Manual failover timed out.');
    endManualFailover(state);
  } else if (
    manualFailover.primaryOffset !== null &&
    !manualFailover.canStart &&
    manualFailover.primaryOffset === host.replicationOffset()
  ) {
    state.host.log(
      'notice',
      'All primary replication stream processed, manual failover can start.',
    );
    allowElection(state, manualFailover);
  }
}

/** A new election begins at once, whatever became of the last one. */
function allowElection(state: ClusterState, manualFailover: ManualFailover): void {
  manualFailover.canStart = true;
  resetElection(state, 'a new manual failover');
}

/** Pings the replica of a manual failover, so that it gets the paused offset. */
export function sendPausedOffset(state: ClusterState): void {
  const link = state.manualFailover?.replica?.contact.outbound;
  if (link?.isOpen) sendPing(state, link, 'ping');
}
