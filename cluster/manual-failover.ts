/**
 * A failover that CLUSTER FAILOVER asks for while the primary lives.
 *
 * The replica asks its primary to hold back writes. The primary does, and tells how long its stream is. Once the
 * replica has all of it, an election follows at once. So no write is lost.
 */
import { replacePrimary, resetElection } from './election.js';
import { sendPing } from './gossip.js';
import { type ClusterNode, nameOf } from './node.js';
import type { Sender } from './packet.js';
import { endManualFailover } from './roles.js';
import type { ClusterState, ManualFailover } from './state.js';

/** A primary holds back writes for so many times `cluster-manual-failover-timeout`, unless it hears of the end. */
const PAUSE_TIMEOUTS = 2;

/** `takeover` asks nobody, `force` only the other primaries. */
export type FailoverMode = 'usual' | 'force' | 'takeover';
/** Why CLUSTER FAILOVER is refused. */
export type FailoverRefusal = 'not-a-replica' | 'unknown-primary' | 'primary-is-down';

/** CLUSTER FAILOVER. @returns Why not; undefined if it began. */
export function startManualFailover(
  state: ClusterState,
  mode: FailoverMode,
): FailoverRefusal | undefined {
  const { nowMs, self, settings } = state;
  const { primary } = self;
  if (!self.isReplica) return 'not-a-replica';
  if (primary === null) return 'unknown-primary';
  const isLinked = primary.contact.outgoing?.isOpen === true && !primary.isFailed;
  if (mode === 'usual' && !isLinked) return 'primary-is-down';
  endManualFailover(state);
  if (mode === 'takeover') {
    state.takeNewestEpoch();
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
  else state.send(primary, { type: 'manualFailover', sender: state.sender() });
  return undefined;
}

/** A replica wants to replace this primary. */
export function receiveManualFailover(state: ClusterState, replica: ClusterNode): void {
  const { nowMs, self, settings } = state;
  if (!self.isPrimary || replica.primary !== self) return;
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
  if (replica.contact.outgoing?.isOpen) sendPing(state, replica.contact.outgoing, 'ping');
}

/** The primary holds back writes: its offset is where the stream ends. */
export function learnPausedOffset(
  { host, manualFailover, self }: ClusterState,
  node: ClusterNode,
  sender: Sender,
): void {
  if (manualFailover === null || self.primary !== node || !sender.pausesWrites) return;
  if (manualFailover.primaryOffset !== null) return;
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

/** Tells the replica that waits for it where the stream of this primary ends. */
export function remindReplica(state: ClusterState): void {
  const link = state.manualFailover?.replica?.contact.outgoing;
  if (link?.isOpen) sendPing(state, link, 'ping');
}
