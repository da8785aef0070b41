/** INFO sentinel: the primaries that a Sentinel watches. */
import type { Primary } from '../../replication/sentinel/instances.js';
import type { SentinelState } from '../../replication/sentinel/state.js';
import type { InfoSection } from './section.js';

/** The numbers that stand for the points of SENTINEL SIMULATE-FAILURE. */
const AFTER_ELECTION = 1;
const AFTER_PROMOTION = 2;

export const SENTINEL: InfoSection = {
  name: 'sentinel',
  title: 'Sentinel',
  shown: 'default',
  lines(server) {
    if (server.sentinel === null) return '';
    const { scripts, sentinel } = server.sentinel;
    const { state, tilts } = sentinel;
    const { failures, nowMs, primaries, tiltSinceMs } = state;
    const tiltSeconds = state.isTilted ? Math.floor((nowMs - tiltSinceMs) / 1000) : -1;
    const flags =
      Number(failures.afterElection) * AFTER_ELECTION +
      Number(failures.afterPromotion) * AFTER_PROMOTION;
    const lines = [...primaries.values()].map(
      (primary, i) => `master${i}:${describe(state, primary)}\r\n`,
    );
    return `sentinel_masters:${primaries.size}\r
sentinel_tilt:${Number(state.isTilted)}\r
sentinel_tilt_since_seconds:${tiltSeconds}\r
sentinel_total_tilt:${tilts}\r
sentinel_running_scripts:${scripts.running.length}\r
sentinel_scripts_queue_length:${scripts.queue.length}\r
sentinel_simulate_failure_flags:${flags}\r
${lines.join('')}`;
  },
};

function describe(state: SentinelState, primary: Primary): string {
  const { address, isSdown, isOdown, name, peers, replicas } = primary;
  const status = isOdown ? 'odown' : isSdown ? 'sdown' : 'ok';
  return (
    `name=${name},status=${status},address=${state.nameOf(address)}:${address.port},` +
    `slaves=${replicas.size},sentinels=${peers.size + 1}`
  );
}
