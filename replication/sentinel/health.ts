/** SDOWN and ODOWN, and connections that have gone silent. */

import { type AnyInstance, Peer, Primary, primaryOf } from './instances.js';
import type { LinkKind } from './link.js';
import type { SentinelState } from './state.js';
import { isStale } from './votes.js';

/**
 * A Pub/Sub connection that is silent for this many `publish-period` is dead, as a Sentinel receives its own hellos
 * too.
 */
const SILENT_PERIODS = 3;
/**
 * A primary that reports the role of replica is SDOWN after `down-after-milliseconds` and this many periods of INFO.
 */
const ROLE_PERIODS = 2;
/** The state of a primary is known if its INFO is at most so many periods old. */
const VALID_INFOS = 2;

/** Whether the primary is up, and has recently called itself a primary. */
export function looksHealthy({ nowMs, periods }: SentinelState, primary: Primary): boolean {
  const { infoAtMs, isSdown, isOdown, role } = primary;
  const isKnown = nowMs - infoAtMs < periods['info-period'] * VALID_INFOS;
  return role === 'master' && !isSdown && !isOdown && isKnown;
}

/** Closes connections that seem open but bring nothing any more. */
export function closeDeadConnections(state: SentinelState, instance: AnyInstance): void {
  const { nowMs, periods } = state;
  const { link } = instance;
  const isOld = (channel: LinkKind) => {
    const openedAtMs = link.openedAtMs[channel];
    return openedAtMs > 0 && nowMs - openedAtMs > periods['min-link-reconnect-period'];
  };
  const close = (channel: LinkKind) => {
    state.host.close(link, channel);
    link.closed(channel);
  };
  const limitMs = primaryOf(instance).settings.downAfterMs / 2;
  const isUnanswered = link.pingPendingSinceMs > 0 && nowMs - link.pingPendingSinceMs > limitMs;
  if (isOld('commands') && isUnanswered && nowMs - link.lastPongAtMs > limitMs) close('commands');
  const silentMs = nowMs - link.pubsubActiveAtMs;
  if (isOld('pubsub') && silentMs > periods['publish-period'] * SILENT_PERIODS) close('pubsub');
}

/** Valkey: `sentinelCheckSubjectivelyDown`. */
export function checkSdown(state: SentinelState, instance: AnyInstance): void {
  const isDown = isSilent(state, instance) || isUnfitPrimary(state, instance);
  if (isDown === instance.isSdown) return;
  instance.isSdown = isDown;
  if (isDown) instance.sdownSinceMs = state.nowMs;
  else if (!(instance instanceof Peer)) instance.hasKilledScript = false;
  state.event('warning', isDown ? '+sdown' : '-sdown', instance);
}

function isSilent({ nowMs }: SentinelState, instance: AnyInstance): boolean {
  const { lastOkReplyAtMs, isConnected, pingPendingSinceMs } = instance.link;
  const sinceMs = pingPendingSinceMs || (isConnected ? nowMs : lastOkReplyAtMs);
  return nowMs - sinceMs > primaryOf(instance).settings.downAfterMs;
}

/** Whether a primary answers but is of no use: it calls itself a replica, or was restarted and is not ready. */
function isUnfitPrimary({ nowMs, periods }: SentinelState, instance: AnyInstance): boolean {
  if (!(instance instanceof Primary)) return false;
  const { rebootedAtMs, role, roleSinceMs, settings } = instance;
  const graceMs = settings.downAfterMs + periods['info-period'] * ROLE_PERIODS;
  if (role === 'slave' && nowMs - roleSinceMs > graceMs) return true;
  return rebootedAtMs > 0 && nowMs - rebootedAtMs > settings.rebootDownAfterMs;
}

/** Valkey: `sentinelCheckObjectivelyDown`. */
export function checkOdown(state: SentinelState, primary: Primary): void {
  const { isSdown, peers, settings } = primary;
  const reports =
    1 +
    [...peers.values()].filter((peer) => peer.reportsPrimaryDown && !isStale(state, peer)).length;
  const isOdown = isSdown && reports >= settings.quorum;
  if (isOdown === primary.isOdown) return;
  primary.isOdown = isOdown;
  if (!isOdown) return state.event('warning', '-odown', primary);
  state.event('warning', '+odown', primary, ` #quorum ${reports}/${settings.quorum}`);
  primary.odownSinceMs = state.nowMs;
}
