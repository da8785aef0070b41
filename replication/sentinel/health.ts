/** Whether an instance is down: in the eyes of this Sentinel, and of enough of them. */

import { type AnyInstance, Peer, Primary, primaryOf } from './instances.js';
import type { Channel } from './link.js';
import type { SentinelState } from './state.js';
import { isStale } from './votes.js';

/** A connection for hellos that is silent for so many `publish-period` is dead: a Sentinel hears its own hellos too. */
const SILENT_PERIODS = 3;
/** A primary that calls itself a replica gets this many periods of INFO to change its mind. */
const ROLE_PERIODS = 2;

/** Closes connections that seem open but bring nothing any more. */
export function closeDeadConnections(state: SentinelState, instance: AnyInstance): void {
  const { nowMs, periods } = state;
  const { link } = instance;
  const isOld = (channel: Channel) => {
    const openedAtMs = link.openedAtMs[channel];
    return openedAtMs > 0 && nowMs - openedAtMs > periods['min-link-reconnect-period'];
  };
  const close = (channel: Channel) => {
    state.host.close(link, channel);
    link.closed(channel);
  };
  const limitMs = primaryOf(instance).settings.downAfterMs / 2;
  const isUnanswered = link.unansweredSinceMs > 0 && nowMs - link.unansweredSinceMs > limitMs;
  if (isOld('commands') && isUnanswered && nowMs - link.answeredAtMs > limitMs) close('commands');
  const silentMs = nowMs - link.heardAtMs;
  if (isOld('hellos') && silentMs > periods['publish-period'] * SILENT_PERIODS) close('hellos');
}

/** Works out `isDown`, and reports a change. */
export function checkDown(state: SentinelState, instance: AnyInstance): void {
  const isDown = isSilent(state, instance) || isUnfitPrimary(state, instance);
  if (isDown === instance.isDown) return;
  instance.isDown = isDown;
  if (isDown) instance.downSinceMs = state.nowMs;
  else if (!(instance instanceof Peer)) instance.hasKilledScript = false;
  state.event('warning', isDown ? '+sdown' : '-sdown', instance);
}

function isSilent({ nowMs }: SentinelState, instance: AnyInstance): boolean {
  const { aliveAtMs, isConnected, unansweredSinceMs } = instance.link;
  const sinceMs = unansweredSinceMs || (isConnected ? nowMs : aliveAtMs);
  return nowMs - sinceMs > primaryOf(instance).settings.downAfterMs;
}

/** Whether a primary answers but is of no use: it calls itself a replica, or was restarted and is not ready. */
function isUnfitPrimary({ nowMs, periods }: SentinelState, instance: AnyInstance): boolean {
  if (!(instance instanceof Primary)) return false;
  const { rebootedAtMs, role, roleSinceMs, settings } = instance;
  const patienceMs = settings.downAfterMs + periods['info-period'] * ROLE_PERIODS;
  if (role === 'slave' && nowMs - roleSinceMs > patienceMs) return true;
  return rebootedAtMs > 0 && nowMs - rebootedAtMs > settings.rebootDownAfterMs;
}

/** Works out `isDownForAll`, and reports a change. */
export function checkDownForAll(state: SentinelState, primary: Primary): void {
  const { isDown, peers, settings } = primary;
  const witnesses =
    1 + [...peers.values()].filter((peer) => peer.saysDown && !isStale(state, peer)).length;
  const isDownForAll = isDown && witnesses >= settings.quorum;
  if (isDownForAll === primary.isDownForAll) return;
  primary.isDownForAll = isDownForAll;
  if (!isDownForAll) return state.event('warning', '-odown', primary);
  state.event('warning', '+odown', primary, ` #quorum ${witnesses}/${settings.quorum}`);
  primary.downForAllSinceMs = state.nowMs;
}
