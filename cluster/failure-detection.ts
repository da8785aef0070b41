/** Failure detection: PFAIL after `cluster-node-timeout`, and FAIL when a quorum of primaries reports it. */
import { type ClusterNode, nameOf } from './node.js';
import { NodeFlag } from './packet.js';
import type { ClusterState } from './state.js';

/** A failure report is valid for this many node timeouts. A primary with slots keeps FAIL for as long. */
const FAIL_VALIDITY_TIMEOUTS = 2;

/** Marks a node as PFAIL if it has sent nothing for `cluster-node-timeout` since a PING. */
export function markPfailIfSilent(state: ClusterState, node: ClusterNode): void {
  const { nowMs, myself, settings } = state;
  if (node.contact.pingSentAtMs === 0 || node.isPfailOrFail) return;
  if (
    nowMs - Math.max(node.contact.pingSentAtMs, node.contact.dataReceivedAtMs) <=
    settings.nodeTimeoutMs
  )
    return;
  node.setFlag(NodeFlag.pfail, true);
  state.changed();
  if (!myself.isVotingPrimary) state.host.log('notice', `NODE ${nameOf(node)} possibly failing.`);
  markFailedIfQuorum(state, node);
}

/** The senders of a node's failure reports. Expired reports are dropped. */
export function reportersOf(
  { nowMs, settings }: ClusterState,
  { failureReports }: ClusterNode,
): readonly ClusterNode[] {
  for (const [reporter, atMs] of failureReports) {
    if (nowMs - atMs > settings.nodeTimeoutMs * FAIL_VALIDITY_TIMEOUTS)
      failureReports.delete(reporter);
  }
  return [...failureReports.keys()];
}

/** Turns PFAIL into FAIL if a quorum agrees. Valkey: `markNodeAsFailingIfNeeded`. */
export function markFailedIfQuorum(state: ClusterState, node: ClusterNode): void {
  if (!node.has(NodeFlag.pfail)) return;
  const { nodes, myself } = state;
  const reports = reportersOf(state, node).filter(({ isVotingPrimary }) => isVotingPrimary).length;
  if (reports + (myself.isVotingPrimary ? 1 : 0) < nodes.quorum) return;
  state.host.log('notice', `Marking node ${nameOf(node)} as failing (quorum reached).`);
  broadcastFail(state, node);
}

/** Marks a node as failed, and has all others do the same. */
export function broadcastFail(state: ClusterState, node: ClusterNode): void {
  markFailed(state, node);
  state.broadcast({ type: 'fail', sender: state.sender(), failedId: node.id });
}

/** A FAIL packet is believed without counting reports. */
export function receiveFail(state: ClusterState, sender: ClusterNode, failedId: string): void {
  const failed = state.nodes.get(failedId);
  if (failed === undefined || failed.isMyself || failed.isFailed) return;
  state.host.log('notice', `FAIL message received from ${nameOf(sender)} about ${nameOf(failed)}`);
  markFailed(state, failed);
}

export function markFailed(state: ClusterState, node: ClusterNode): void {
  node.setFlag(NodeFlag.pfail, false);
  node.setFlag(NodeFlag.fail, true);
  node.contact.failedAtMs = state.nowMs;
  if (state.myself.primary === node) state.myself.setFlag(NodeFlag.myPrimaryFail, true);
  state.changed();
}

/** Clears PFAIL, and FAIL if it may. Valkey: `clearNodeFailureIfNeeded`. */
export function receivePong(state: ClusterState, node: ClusterNode): void {
  node.contact.pongReceivedAtMs = state.nowMs;
  node.contact.pingSentAtMs = 0;
  if (node.has(NodeFlag.pfail)) {
    node.setFlag(NodeFlag.pfail, false);
    state.changed();
  }
  if (!node.isFailed) return;
  // A primary with slots keeps FAIL for two node timeouts, so that a failover can finish.
  if (node.isVotingPrimary && isFailureRecent(state, node)) return;
  clearFailed(state, node, clearReason(node));
}

export function isFailureRecent({ nowMs, settings }: ClusterState, node: ClusterNode): boolean {
  return nowMs - node.contact.failedAtMs <= settings.nodeTimeoutMs * FAIL_VALIDITY_TIMEOUTS;
}

function clearReason({ isReplica, isVotingPrimary }: ClusterNode): string {
  if (isVotingPrimary) return 'is reachable again and nobody is serving its slots after some time';
  return `${isReplica ? 'replica' : 'primary without slots'} is reachable again`;
}

/** @param reason - For the log. */
export function clearFailed(state: ClusterState, node: ClusterNode, reason: string): void {
  node.setFlag(NodeFlag.fail, false);
  if (state.myself.primary === node) state.myself.setFlag(NodeFlag.myPrimaryFail, false);
  state.host.log('notice', `Clear FAIL state for node ${nameOf(node)}: ${reason}.`);
  state.changed();
}
