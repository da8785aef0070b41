/** Who does not answer, and who has failed because most primaries say so. */
import { type ClusterNode, nameOf } from './node.js';
import { NodeFlag } from './packet.js';
import type { ClusterState } from './state.js';

/** A report is valid for so many node timeouts, and a primary that is back stays failed for as long. */
const PATIENT_TIMEOUTS = 2;

/** Suspects a node that has neither answered nor sent anything for too long. */
export function checkReachable(state: ClusterState, node: ClusterNode): void {
  const { nowMs, self, settings } = state;
  if (node.contact.pingSentAtMs === 0 || node.isOutOfReach) return;
  if (nowMs - Math.max(node.contact.pingSentAtMs, node.contact.heardAtMs) <= settings.nodeTimeoutMs)
    return;
  node.mark(NodeFlag.suspected, true);
  state.changed();
  if (!self.votes) state.host.log('notice', `NODE ${nameOf(node)} possibly failing.`);
  markFailedIfAgreed(state, node);
}

/** Who has said lately that a node does not answer. Older reports are dropped. */
export function reportersOf(
  { nowMs, settings }: ClusterState,
  { reports }: ClusterNode,
): readonly ClusterNode[] {
  for (const [reporter, atMs] of reports) {
    if (nowMs - atMs > settings.nodeTimeoutMs * PATIENT_TIMEOUTS) reports.delete(reporter);
  }
  return [...reports.keys()];
}

/** A node has failed if this one cannot reach it either, and most primaries with slots agree. */
export function markFailedIfAgreed(state: ClusterState, node: ClusterNode): void {
  if (!node.has(NodeFlag.suspected)) return;
  const { nodes, self } = state;
  const reports = reportersOf(state, node).filter(({ votes }) => votes).length;
  if (reports + (self.votes ? 1 : 0) < nodes.majority) return;
  state.host.log('notice', `Marking node ${nameOf(node)} as failing (quorum reached).`);
  announceFailed(state, node);
}

/** Marks a node as failed, and has all others do the same. */
export function announceFailed(state: ClusterState, node: ClusterNode): void {
  markFailed(state, node);
  state.broadcast({ type: 'fail', sender: state.sender(), failedId: node.id });
}

/** Another node says that most agree on a failure. */
export function receiveFail(state: ClusterState, sender: ClusterNode, failedId: string): void {
  const failed = state.nodes.get(failedId);
  if (failed === undefined || failed.isMyself || failed.isFailed) return;
  state.host.log('notice', `FAIL message received from ${nameOf(sender)} about ${nameOf(failed)}`);
  markFailed(state, failed);
}

export function markFailed(state: ClusterState, node: ClusterNode): void {
  node.mark(NodeFlag.suspected, false);
  node.mark(NodeFlag.failed, true);
  node.contact.failedAtMs = state.nowMs;
  if (state.self.primary === node) state.self.mark(NodeFlag.seesPrimaryFailed, true);
  state.changed();
}

/** A node has answered a ping. */
export function answered(state: ClusterState, node: ClusterNode): void {
  const { nowMs, settings } = state;
  node.contact.pongReceivedAtMs = nowMs;
  node.contact.pingSentAtMs = 0;
  if (node.has(NodeFlag.suspected)) {
    node.mark(NodeFlag.suspected, false);
    state.changed();
  }
  if (!node.isFailed) return;
  // A replica may be about to replace it: only if none does, it is welcome with its slots.
  const waitedMs = nowMs - node.contact.failedAtMs;
  if (node.votes && waitedMs <= settings.nodeTimeoutMs * PATIENT_TIMEOUTS) return;
  clearFailed(state, node, returnOf(node));
}

function returnOf({ isReplica, votes }: ClusterNode): string {
  if (votes) return 'is reachable again and nobody is serving its slots after some time';
  return `${isReplica ? 'replica' : 'primary without slots'} is reachable again`;
}

/** @param reason - For the log. */
export function clearFailed(state: ClusterState, node: ClusterNode, reason: string): void {
  node.mark(NodeFlag.failed, false);
  if (state.self.primary === node) state.self.mark(NodeFlag.seesPrimaryFailed, false);
  state.host.log('notice', `Clear FAIL state for node ${nameOf(node)}: ${reason}.`);
  state.changed();
}
