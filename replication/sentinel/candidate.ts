/** Which replica becomes the new primary. */
import type { Primary, Replica } from './instances.js';
import type { SentinelState } from './state.js';

/** A replica must have answered within this many periods, and be cut off for at most so many `down-after`. */
const VALID_PINGS = 5;
const VALID_INFOS = 3;
const MAX_DOWN_AFTERS = 10;

/** The best replica that is up, knows its primary's data as far as possible, and may be promoted. */
export function bestReplica(state: SentinelState, primary: Primary): Replica | undefined {
  const fit = [...primary.replicas.values()].filter((replica) => isFit(state, primary, replica));
  return fit.sort(compare)[0];
}

function isFit({ nowMs, periods }: SentinelState, primary: Primary, replica: Replica): boolean {
  const { infoAtMs, isDown, link, linkDownMs, priority } = replica;
  if (isDown || !link.isConnected || priority === 0) return false;
  const pingLimitMs = periods['ping-period'] * VALID_PINGS;
  if (nowMs - link.aliveAtMs > pingLimitMs) return false;
  // While the primary is down, replicas are asked more often.
  const infoLimitMs = primary.isDown ? pingLimitMs : periods['info-period'] * VALID_INFOS;
  if (nowMs - infoAtMs > infoLimitMs) return false;
  const downMs = primary.isDown ? nowMs - primary.downSinceMs : 0;
  return linkDownMs <= downMs + primary.settings.downAfterMs * MAX_DOWN_AFTERS;
}

/** Lowest priority first, then greatest offset, then smallest run ID; without an ID last. */
function compare(a: Replica, b: Replica): number {
  return a.priority - b.priority || b.offset - a.offset || compareIds(a.runId, b.runId);
}

function compareIds(a: string, b: string): number {
  if (a === '' || b === '') return b.length - a.length;
  return a < b ? -1 : Number(a > b);
}
