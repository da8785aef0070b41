/** Which replica becomes the new primary. */
import type { MonitoredReplica, Primary } from './instances.js';
import type { SentinelState } from './state.js';

/**
 * To be promoted, a replica must have replied within this many periods, and its link may be down for at most this many
 * times `down-after-milliseconds`.
 */
const VALID_PINGS = 5;
const VALID_INFOS = 3;
const MAX_DOWN_AFTERS = 10;

/** The replica to promote. Valkey: `sentinelSelectReplica`. */
export function bestReplica(state: SentinelState, primary: Primary): MonitoredReplica | undefined {
  const fit = [...primary.replicas.values()].filter((replica) => isFit(state, primary, replica));
  return fit.sort(compare)[0];
}

function isFit(
  { nowMs, periods }: SentinelState,
  primary: Primary,
  replica: MonitoredReplica,
): boolean {
  const { infoAtMs, isSdown, link, linkDownMs, priority } = replica;
  if (isSdown || !link.isConnected || priority === 0) return false;
  const pingLimitMs = periods['ping-period'] * VALID_PINGS;
  if (nowMs - link.lastOkReplyAtMs > pingLimitMs) return false;
  // While the primary is down, replicas are asked more often.
  const infoLimitMs = primary.isSdown ? pingLimitMs : periods['info-period'] * VALID_INFOS;
  if (nowMs - infoAtMs > infoLimitMs) return false;
  const downMs = primary.isSdown ? nowMs - primary.sdownSinceMs : 0;
  return linkDownMs <= downMs + primary.settings.downAfterMs * MAX_DOWN_AFTERS;
}

/** Lowest priority first, then greatest offset, then smallest run ID; without an ID last. */
function compare(a: MonitoredReplica, b: MonitoredReplica): number {
  return a.priority - b.priority || b.offset - a.offset || compareIds(a.runId, b.runId);
}

function compareIds(a: string, b: string): number {
  if (a === '' || b === '') return b.length - a.length;
  return a < b ? -1 : Number(a > b);
}
