/**
 * How a replica becomes the primary when its own has failed: it asks all primaries that have slots for their votes.
 *
 * Replicas wait before they ask, those with less data longer. So the best one usually gets the votes, and two do not
 * ask at the same time. Each primary votes once in an epoch. So an epoch has at most one winner.
 */

import { invariant } from '../runtime/invariant.js';
import { isFailureRecent } from './failure-detection.js';
import { broadcastPong } from './gossip.js';
import { verifySlotsWithData } from './leftover-keys.js';
import { type ClusterNode, nameOf } from './node.js';
import { NodeFlag, type Packet, type Sender, type VoteDenial } from './packet.js';
import { becomePrimary } from './roles.js';
import { sendUpdateIfStale } from './slot-claims.js';
import type { ClusterState, Election } from './state.js';

const MAX_STEP_MS = 500;
/** The extra delay of a replica that has never synced: it may not know the other replicas' offsets yet. */
const WITHOUT_DATA_MS = 500;
const MIN_AUTH_TIMEOUT_MS = 2000;
const LOG_PERIOD_MS = 1000;
const PASSING_DENIALS: readonly VoteDenial[] = ['req-epoch-old', 'already-voted', 'stale-config'];
const NO_DATA =
  'Replication offset is 0, or the data is missing: this replica has not synced with its primary.';
const DATA_TOO_OLD =
  'Disconnected from primary for longer than allowed. ' +
  "Please check the 'cluster-replica-validity-factor' configuration option.";

/** Schedules an election, requests votes, or wins. Valkey: `clusterHandleReplicaFailover`. */
export function continueElection(state: ClusterState): void {
  const { nowMs, myself } = state;
  const { primary } = myself;
  const isManual = state.manualFailover?.canStart === true;
  const isOff = !primary?.isFailed || state.settings.replicaNoFailover === 'yes';
  if (primary === null || !myself.isReplica || (isOff && !isManual)) {
    state.cantFailover.reason = '';
    return;
  }
  if (state.declinesFailover && !isManual) {
    logCantFailover(state, NO_DATA);
    return;
  }
  if (!hasFreshData(state)) {
    logCantFailover(state, DATA_TOO_OLD);
    return;
  }
  if (isMidSync(state, primary)) {
    logCantFailover(state, 'A full sync is replacing the data.');
    return;
  }
  // The votes of a manual failover are valid only while the primary pauses writes.
  if (state.election?.isManual && !state.manualFailover?.canStart) {
    resetElection(state, 'news that the primary has failed');
  }
  giveUpIfLost(state);
  const limitMs = Math.max(state.settings.nodeTimeoutMs * 2, MIN_AUTH_TIMEOUT_MS);
  if (state.election === null || nowMs - state.election.startsAtMs > limitMs * 2) {
    state.election = scheduleElection(state);
    // Other replicas compare their offsets with this one.
    broadcastPong(state, (node) => node.primary === primary);
  }
  const { election } = state;
  if (election.epoch === 0) logNewRanks(state, election);
  if (election.epoch === 0 && updateStart(state, election)) {
    state.host.log(
      'notice',
      'Myself become the best ranked replica, initiate the election immediately.',
    );
  }
  if (nowMs < election.startsAtMs) {
    logCantFailover(state, 'Waiting the delay before I can start a new failover.');
  } else if (nowMs - election.startsAtMs > limitMs) {
    logCantFailover(state, 'Failover attempt expired.', election);
  } else if (election.epoch === 0) {
    requestVotes(state, election);
  } else if (election.voters.size >= state.nodes.quorum) {
    win(state, primary, election);
  } else {
    logCantFailover(state, 'Waiting for votes, but majority still not reached.', election);
  }
}

/** Logs why this replica cannot fail over yet: when the reason changes, and once a second. */
function logCantFailover(
  state: ClusterState,
  reason: string,
  counted: Election | null = null,
): void {
  const { cantFailover, host, nodes, nowMs } = state;
  const { loggedAtMs, reason: former } = cantFailover;
  const periodMs =
    reason === DATA_TOO_OLD || reason === NO_DATA ? LOG_PERIOD_MS * 10 : LOG_PERIOD_MS;
  if (reason === former && nowMs - loggedAtMs < periodMs) return;
  cantFailover.reason = reason;
  cantFailover.loggedAtMs = nowMs;
  host.log('notice', `Currently unable to failover: ${reason}`);
  if (counted === null) return;
  const votes = `Number of votes received so far: ${counted.voters.size}`;
  host.log('notice', `Needed quorum: ${nodes.quorum}. ${votes}`);
}

/** Whether a promotion would end a load, or find the data gone that a manual failover has counted on. */
function isMidSync({ host, manualFailover }: ClusterState, primary: ClusterNode): boolean {
  const agreedOffset = primary.isFailed ? 0 : (manualFailover?.primaryOffset ?? 0);
  return host.isLoading() || host.replicationOffset() < agreedOffset;
}

/** Whether this node had its primary's data recently enough for `cluster-replica-validity-factor`. */
function hasFreshData(state: ClusterState): boolean {
  const { handedOverAtMs, host, manualFailover, nowMs, settings } = state;
  if (manualFailover?.canStart) return true;
  const { nodeTimeoutMs, replicaValidityFactor, replicationPingPeriodMs } = settings;
  const limitMs = nodeTimeoutMs * (replicaValidityFactor + 1) + replicationPingPeriodMs;
  const ageMs = Math.min(host.primarySilentMs(), nowMs - handedOverAtMs);
  return replicaValidityFactor === 0 || ageMs <= limitMs;
}

/** The unit of all delays. */
function stepMs({ settings }: ClusterState): number {
  return settings.failoverDelayMs ?? Math.min(Math.floor(settings.nodeTimeoutMs / 30), MAX_STEP_MS);
}

function scheduleElection(state: ClusterState): Election {
  const { host, manualFailover, nowMs } = state;
  const election: Election = {
    isManual: manualFailover?.canStart === true,
    startsAtMs: nowMs,
    epoch: 0,
    voters: new Set(),
    deniers: new Set(),
    rank: 0,
    primaryRank: 0,
  };
  if (manualFailover === null) {
    const step = stepMs(state);
    const isRandom = state.settings.failoverDelayMs === undefined;
    election.startsAtMs += step + (isRandom ? host.randomInt(Math.max(step, 1)) : 0);
    if (host.replicationOffset() === 0) election.startsAtMs += WITHOUT_DATA_MS;
    if (updateStart(state, election)) {
      host.log(
        'notice',
        'This is the best ranked replica and can initiate the election immediately.',
      );
    }
  }
  const { primaryRank, rank, startsAtMs } = election;
  state.host.log(
    'notice',
    `Start of election delayed for ${startsAtMs - nowMs} milliseconds ` +
      `(rank #${rank}, primary rank #${primaryRank}, offset ${host.replicationOffset()}, ` +
      `replica priority ${state.myself.extensions.replicaPriority}).`,
  );
  return election;
}

/**
 * Moves the start if other replicas turn out to be better, or other primaries to have failed too.
 *
 * @returns Whether the start is now, as this replica turned out to be the best.
 */
function updateStart(state: ClusterState, election: Election): boolean {
  if (state.manualFailover !== null) return false;
  const [rank, primaryRank] = [rankOf(state), primaryRankOf(state)];
  const steps = (rank - election.rank) * 2 + primaryRank - election.primaryRank;
  election.startsAtMs += steps * stepMs(state);
  election.rank = rank;
  election.primaryRank = primaryRank;
  if (election.startsAtMs <= state.nowMs || !isBestRanked(state, election)) return false;
  election.startsAtMs = state.nowMs;
  return true;
}

/** Tells the log what `updateStart` is about to change. */
function logNewRanks(state: ClusterState, election: Election): void {
  if (state.manualFailover !== null) return;
  const log = (name: string, rank: number, steps: number) => {
    if (steps === 0) return;
    const delay = `added ${steps * stepMs(state)} milliseconds of delay`;
    state.host.log('notice', `${name} rank updated to #${rank}, ${delay}.`);
  };
  const [rank, primaryRank] = [rankOf(state), primaryRankOf(state)];
  log('Replica', rank, (rank - election.rank) * 2);
  log('Failed primary', primaryRank, primaryRank - election.primaryRank);
}

/** How many replicas of the same primary should be preferred: by their offset, then their priority, then their ID. */
function rankOf({ host, myself }: ClusterState): number {
  const offset = host.replicationOffset();
  const rivals = [...(myself.primary?.replicas ?? [])].filter(
    (other) => other !== myself && !other.has(NodeFlag.fail | NodeFlag.noFailover),
  );
  return rivals.filter(({ extensions, id, replicationOffset }) => {
    const lead =
      replicationOffset - offset || myself.extensions.replicaPriority - extensions.replicaPriority;
    return lead > 0 || (lead === 0 && id < myself.id);
  }).length;
}

/** How many other failed primaries are replaced first, so that their replicas do not take votes from each other. */
function primaryRankOf({ nodes, nowMs, myself, settings }: ClusterState): number {
  const { nodeTimeoutMs, replicaValidityFactor } = settings;
  const limitMs = nodeTimeoutMs * replicaValidityFactor || Number.POSITIVE_INFINITY;
  return nodes.voters.filter(
    ({ contact, isFailed, replicas, shardId }) =>
      isFailed &&
      replicas.size > 0 &&
      nowMs - contact.failedAtMs <= limitMs &&
      shardId < myself.shardId,
  ).length;
}

/** Whether all replicas have marked the primary as FAIL and this one has rank 0, so that it needs no delay. */
function isBestRanked({ host, myself }: ClusterState, { primaryRank, rank }: Election): boolean {
  if (rank > 0 || primaryRank > 0 || host.replicationOffset() === 0) return false;
  return [...(myself.primary?.replicas ?? [])].every((one) => one.has(NodeFlag.myPrimaryFail));
}

function requestVotes(state: ClusterState, election: Election): void {
  const { currentEpoch, settings } = state;
  state.currentEpoch = Math.max(settings.failoverEpoch ?? currentEpoch + 1, currentEpoch, 1);
  settings.failoverEpoch = undefined;
  election.epoch = state.currentEpoch;
  state.changed('synced');
  const epochs = `epoch ${election.epoch}, node config epoch is ${state.myself.epoch}`;
  state.host.log('notice', `Starting a failover election for ${epochs}`);
  // Others may not have heard yet that the primary has failed. Later they know best, because they may have reached it again.
  const isNews = isFailureRecent(state, state.myself.primary ?? state.myself);
  const forceAck = state.manualFailover !== null || (isNews && isBestRanked(state, election));
  state.broadcast({ type: 'authRequest', sender: state.sender(forceAck) });
}

/** Gives up an election, so that the next one can begin at once. */
export function resetElection(state: ClusterState, cause: string, reason = ''): void {
  const epoch = state.election?.epoch ?? 0;
  state.election = null;
  if (epoch === 0) return;
  const progress = `Failover election in progress for epoch ${epoch}, but received ${cause}.`;
  state.host.log('warning', `${progress} Resetting the election${reason && ` since ${reason}`}.`);
}

/** Whether a node's answer is still awaited. */
function mayAnswer(
  { deniers, epoch, voters }: Election,
  { id, isVotingPrimary }: ClusterNode,
): boolean {
  return epoch > 0 && isVotingPrimary && !voters.has(id) && !deniers.has(id);
}

/** A primary voted for this replica. */
export function receiveVote(state: ClusterState, voter: ClusterNode, sender: Sender): void {
  const { election, host, nodes } = state;
  if (election === null || !mayAnswer(election, voter) || sender.currentEpoch < election.epoch)
    return;
  election.voters.add(voter.id);
  const count = `ACKs ${election.voters.size}, quorum ${nodes.quorum}`;
  host.log(
    'notice',
    `Failover auth ACK from ${nameOf(voter)} for epoch ${election.epoch} (${count})`,
  );
}

/** A primary has denied its vote. To count reasons that outlast the epoch would start one election after another. */
export function receiveDenial(
  { election, host }: ClusterState,
  voter: ClusterNode,
  { epoch, reason }: Extract<Packet, { readonly type: 'authNack' }>,
): void {
  if (election?.epoch !== epoch || !mayAnswer(election, voter)) return;
  const isPassing = PASSING_DENIALS.includes(reason);
  if (isPassing) election.deniers.add(voter.id);
  const denial = `auth NACK [${reason}] from ${nameOf(voter)} for epoch ${epoch}`;
  host.log('notice', `${isPassing ? 'Failover' : 'Ignoring failover'} ${denial}`);
}

/** After a split vote, the next election need not wait until this one has expired. Failed voters alone would end that one too. */
function giveUpIfLost(state: ClusterState): void {
  const { election, host, nodes } = state;
  if (election === null || election.deniers.size === 0) return;
  const { deniers, epoch, voters } = election;
  const dead = nodes.voters.filter((node) => node.isFailed && mayAnswer(election, node)).length;
  if (nodes.voters.length - deniers.size - dead >= nodes.quorum) return;
  const count = `ACKs ${voters.size}, NACKs ${deniers.size}, dead voters ${dead}`;
  host.log(
    'notice',
    `Failover election for epoch ${epoch} cannot reach quorum ${nodes.quorum} (${count}). Resetting the election.`,
  );
  state.election = null;
}

function win(state: ClusterState, primary: ClusterNode, { epoch, voters }: Election): void {
  const isMajority = voters.size * 2 > state.nodes.voters.length;
  invariant(epoch > 0 && isMajority, 'an election is won with a majority of the primaries');
  state.host.log('notice', "Failover election won: I'm the new primary.");
  state.myself.configEpoch = epoch;
  state.host.log('notice', `configEpoch set to ${epoch} after successful failover`);
  replacePrimary(state, primary);
}

/** Takes the slots that the primary has claimed. The own epoch must be a new one. */
export function replacePrimary(state: ClusterState, primary: ClusterNode): void {
  state.host.log(
    'notice',
    `Setting myself to primary in shard ${state.myself.shardId} after failover; my old primary is ${nameOf(primary)}`,
  );
  state.slots.releaseUnclaimed(primary);
  state.slots.assignAll(primary, state.myself);
  becomePrimary(state);
  verifySlotsWithData(state);
  broadcastPong(state);
}

/** Grants or denies a vote. Valkey: `clusterSendFailoverAuthIfNeeded`. */
export function receiveVoteRequest(
  state: ClusterState,
  replica: ClusterNode,
  sender: Sender,
): void {
  if (!state.myself.isVotingPrimary) return;
  const [name, epoch] = [nameOf(replica), sender.currentEpoch];
  const denied = denialOf(state, replica, sender);
  if (denied === null) {
    state.vote(epoch);
    state.host.log('notice', `Failover auth granted to ${name} for epoch ${epoch}`);
    state.send(replica, { type: 'authAck', sender: state.sender() });
    return;
  }
  const [reason, text] = denied;
  state.host.log('warning', `Failover auth denied to ${name}${text}`);
  if ((sender.flags & NodeFlag.authNackSupported) !== 0)
    state.send(replica, { type: 'authNack', sender: state.sender(), epoch, reason });
}

/** Why a vote is denied, with the end of the line for the log; null if it is granted. */
function denialOf(
  state: ClusterState,
  replica: ClusterNode,
  sender: Sender,
): [VoteDenial, string] | null {
  const { currentEpoch, lastVoteEpoch } = state;
  const epoch = sender.currentEpoch;
  if (replica.primary === state.myself) {
    state.challengedUntilMs = state.nowMs + state.settings.manualFailoverTimeoutMs;
    if (state.slots.granted.size > 0) return ['not-safe', ': my slots are being handed over'];
  }
  if (state.isInWritableDelay && !state.hasStalled)
    return ['not-safe', ': it is not safe to vote in this moment'];
  if (epoch < currentEpoch)
    return ['req-epoch-old', `: reqEpoch (${epoch}) < curEpoch(${currentEpoch})`];
  if (lastVoteEpoch >= epoch)
    return ['already-voted', `: already voted for epoch ${lastVoteEpoch}`];
  const inEpoch = ` for epoch ${epoch}`;
  if (replica.isPrimary) return ['req-is-primary', `${inEpoch}: it is a primary node`];
  if (replica.primary === null) return ['no-primary', `${inEpoch}: I don't know its primary`];
  if (!replica.primary.isFailed && !sender.forceAck)
    return ['primary-up', `${inEpoch}: its primary is up`];
  // A replica with a stale slot configuration gets an UPDATE, or it would be denied for ever.
  const outdated = sendUpdateIfStale(state, replica, sender.configEpoch, sender.slots);
  return outdated === '' ? null : ['stale-config', `: ${outdated}`];
}
