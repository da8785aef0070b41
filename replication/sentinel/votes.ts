/**
 * Which Sentinel may run a failover.
 *
 * Each Sentinel votes once in an epoch, and writes its vote to disk before it tells it. Whoever has the votes of more
 * than half of all known Sentinels, and at least `quorum`, is the leader: so an epoch has one leader at most, and the
 * address that it decides on belongs to this epoch alone.
 * Source: the election of Raft (Ongaro, Ousterhout, 2014), with a candidate for each primary.
 */
import type { ReplyValue } from '../../protocol/reply-decoder.js';
import type { Peer, Primary } from './instances.js';
import type { SentinelState } from './state.js';

/** The largest random delay of a failover attempt, so that Sentinels do not split the vote again. ms. */
export const MAX_DESYNC_MS = 1000;
/** A peer's reply is valid for this many `ask-period`. */
const VALID_PERIODS = 5;

export interface Vote {
  /** The ID of a Sentinel; empty for nobody. */
  readonly leader: string;
  readonly epoch: number;
}

/** Votes for a candidate, unless this Sentinel has voted in that epoch. @returns Its last vote. */
export function vote(
  state: SentinelState,
  primary: Primary,
  epoch: number,
  candidate: string,
): Vote {
  const { host, id, nowMs } = state;
  state.updateEpoch(epoch, primary);
  if (primary.leaderEpoch < epoch && state.epoch === epoch) {
    primary.recordVote(candidate, epoch);
    host.save();
    state.announce('+vote-for-leader', primary, `${candidate} ${epoch}`);
    // The other one gets time for its failover.
    if (candidate !== id) primary.failover.startedAtMs = nowMs + host.randomInt(MAX_DESYNC_MS);
  }
  return { leader: primary.leader, epoch: primary.leaderEpoch };
}

/**
 * Counts the votes in the epoch of the failover, with that of this Sentinel. @returns The leader's ID, if there is one.
 */
export function electedLeader(state: SentinelState, primary: Primary): string | undefined {
  const { epoch } = primary.failover;
  const counts = new Map<string, number>();
  const count = ({ leader, leaderEpoch }: Peer | Primary) => {
    if (leader !== '' && leaderEpoch === epoch) counts.set(leader, (counts.get(leader) ?? 0) + 1);
  };
  for (const peer of primary.peers.values()) count(peer);
  vote(state, primary, epoch, mostVoted(counts) ?? state.id);
  count(primary);
  const leader = mostVoted(counts);
  const votes = counts.get(leader ?? '') ?? 0;
  const majority = Math.floor((primary.peers.size + 1) / 2) + 1;
  return votes >= majority && votes >= primary.settings.quorum ? leader : undefined;
}

function mostVoted(counts: ReadonlyMap<string, number>): string | undefined {
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0];
}

/** Whether a peer's last answer is too old to count. */
export function isStale({ nowMs, periods }: SentinelState, peer: Peer): boolean {
  return nowMs - peer.repliedAtMs > periods['ask-period'] * VALID_PERIODS;
}

/** Asks the other Sentinels whether the primary is down, and for their votes while this one wants to be the leader. */
export function askPeers(state: SentinelState, primary: Primary, isAtOnce: boolean): void {
  const { nowMs, periods } = state;
  const { failover } = primary;
  // In a coordinated failover the primary is up, and the votes are still needed.
  if (!primary.isSdown && failover.stage !== 'wait_start') {
    // Reports of an earlier outage must not count toward the quorum of the next one.
    for (const peer of primary.peers.values()) peer.reportsPrimaryDown = false;
    return;
  }
  const period = periods['ask-period'];
  for (const peer of primary.peers.values()) {
    const silentMs = nowMs - peer.repliedAtMs;
    if (isStale(state, peer)) {
      peer.reportsPrimaryDown = false;
      peer.leader = '';
    }
    if (peer.link.isConnected && (isAtOnce || silentMs >= period)) askPeer(state, primary, peer);
  }
}

function askPeer(state: SentinelState, primary: Primary, peer: Peer): void {
  const { address, failover } = primary;
  const [epoch, candidate] = failover.isRunning ? [failover.epoch, state.id] : [state.epoch, '*'];
  state.sendCommand(
    peer,
    [
      ...['SENTINEL', 'is-master-down-by-addr', state.nameOf(address), String(address.port)],
      ...[String(epoch), candidate],
    ],
    (reply) => receiveDownReply(state, peer, reply),
  );
}

function receiveDownReply({ host, nowMs }: SentinelState, peer: Peer, reply: ReplyValue): void {
  if (!Array.isArray(reply) || reply.length !== 3) return;
  const [isDown, leader, epoch] = reply;
  if (typeof leader !== 'string' || typeof epoch !== 'number') return;
  peer.repliedAtMs = nowMs;
  peer.reportsPrimaryDown = isDown === 1;
  if (leader === '*') return;
  if (peer.leaderEpoch !== epoch) host.log('notice', `${peer.name} voted for ${leader} ${epoch}`);
  peer.leader = leader;
  peer.leaderEpoch = epoch;
}
