/** Whether the cluster can serve requests, as far as this node sees it. */
import { SLOT_COUNT } from '../datatypes/keyspace/slots.js';
import type { ClusterNode } from './node.js';
import { type ClusterState, STARTING_MS } from './state.js';

/** A primary that comes back from a minority waits a node timeout, but at least and at most this long. */
const SHORTEST_RETURN_MS = 500;
const MAX_RETURN_MS = 5000;

/** Looks anew whether this node serves clients. */
export function updateHealth(state: ClusterState): void {
  const { minorityAtMs, nodes, nowMs, self, settings } = state;
  const hasMajority = nodes.isMajority((node) => isReachable(state, node));
  // At first nobody has answered yet.
  if (!hasMajority && !state.isNew) state.minorityAtMs = nowMs;
  const reason = hasMajority ? uncovered(state) : 'I am part of a minority partition.';
  const isUp = reason === '';
  if (isUp !== state.isUp) {
    // Others may have replaced a primary meanwhile: it must have time to hear of that.
    if (isUp && self.isPrimary) {
      const { nodeTimeoutMs } = settings;
      const returnMs = Math.min(Math.max(nodeTimeoutMs, SHORTEST_RETURN_MS), MAX_RETURN_MS);
      if (state.isNew || (minorityAtMs > 0 && nowMs - minorityAtMs < returnMs)) return;
    }
    state.isUp = isUp;
    state.changes++;
    state.host.log(isUp ? 'notice' : 'warning', `Cluster state changed: ${isUp ? 'ok' : 'fail'}`);
  }
  if (reason === state.downReason || state.isNew) return;
  state.downReason = reason;
  if (!isUp) state.host.log('warning', `Cluster is currently down: ${reason}`);
}

/** Why requests may be for nobody, in words; empty if there is no such reason. */
function uncovered(state: ClusterState): string {
  if (!state.settings.requireFullCoverage || isCovered(state)) return '';
  return "At least one hash slot is not served by any available node. Please check the 'cluster-require-full-coverage' configuration.";
}

/** Whether a node answers. After a start nobody knows before it has. */
function isReachable({ startedAtMs }: ClusterState, node: ClusterNode): boolean {
  return node.isMyself || (!node.isOutOfReach && node.contact.pongReceivedAtMs >= startedAtMs);
}

/**
 * A process that stood still for so long that others have given it up is like one that starts: if it is a primary, it
 * may have been replaced. So it refuses requests until it knows better.
 */
export function noticeStandstill(state: ClusterState, forMs: number): void {
  // With a short node timeout, a busy machine is no reason to refuse requests for even longer.
  if (forMs <= Math.max(state.settings.nodeTimeoutMs, STARTING_MS)) return;
  state.startedAtMs = state.nowMs;
  state.isUp = false;
  state.changes++;
  state.host.log('warning', `This process stood still for ${Math.round(forMs)} ms`);
}

/** Whether each slot has an owner that has not failed. */
function isCovered({ nodes }: ClusterState): boolean {
  let covered = 0;
  for (const { isFailed, slotCount } of nodes.list) if (!isFailed) covered += slotCount;
  return covered === SLOT_COUNT;
}
