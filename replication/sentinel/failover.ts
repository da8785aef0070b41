/**
 * The failover of a primary, step by step.
 *
 * | stage | until |
 * |---|---|
 * | `wait_start` | this Sentinel is elected |
 * | `select_slave` | there is a replica to promote; without one, the failover ends |
 * | `send_slaveof_noone` | it is told to be a primary |
 * | `wait_promotion` | it says that it is one: from then on clients are sent there |
 * | `reconf_slaves` | the other replicas follow it, `parallel-syncs` at a time |
 * | `update_config` | the old primary is a replica among others |
 *
 * Up to `wait_promotion` a timeout ends it, and all stays as it was.
 */
import { bestReplica } from './candidate.js';
import type { FailoverStage, MonitoredReplica, Primary } from './instances.js';
import { changeAddress } from './membership.js';
import { endPause, sendFailoverTo, sendReplicaof } from './server-commands.js';
import type { SentinelState } from './state.js';
import { askPeers, electedLeader, MAX_DESYNC_MS } from './votes.js';

/** The command FAILOVER needs at least this much time. */
const MIN_FAILOVER_COMMAND_MS = 1000;

/** Begins a failover in a new epoch. */
export function startFailover(state: SentinelState, primary: Primary): void {
  const { failover } = primary;
  state.epoch++;
  failover.epoch = state.epoch;
  failover.enter('wait_start', state.nowMs);
  state.announce('+new-epoch', primary, String(state.epoch));
  state.event('warning', '+try-failover', primary);
  failover.startedAtMs = state.nowMs + state.host.randomInt(MAX_DESYNC_MS);
}

/** Starts a failover on ODOWN, unless the last attempt began less than twice `failover-timeout` ago. */
export function startFailoverIfDue(state: SentinelState, primary: Primary): void {
  const { failover, isOdown, settings } = primary;
  if (!isOdown || failover.isRunning) return;
  const earliestMs = failover.startedAtMs + settings.failoverTimeoutMs * 2;
  if (state.nowMs >= earliestMs) {
    startFailover(state, primary);
    askPeers(state, primary, true);
  } else if (failover.loggedStartMs !== failover.startedAtMs) {
    failover.loggedStartMs = failover.startedAtMs;
    const date = dateText(state.dateMs + earliestMs - state.nowMs);
    state.host.log('notice', `Next failover delay: I will not start a failover before ${date}`);
  }
}

/** `Wed Dec 23 18:59:06 2026`, in local time. */
function dateText(atMs: number): string {
  const [weekday, month, day, year, time] = new Date(atMs).toString().split(' ');
  return `${weekday} ${month} ${Number(day)} ${time} ${year}`.replace(/ (\d) /, '  $1 ');
}

/** Takes the next step, if it is due. */
export function continueFailover(state: SentinelState, primary: Primary): void {
  STEPS[primary.failover.stage](state, primary);
}

const STEPS: Record<FailoverStage, (state: SentinelState, primary: Primary) => void> = {
  none: () => {},
  wait_start: waitForVotes,
  select_slave: select,
  send_slaveof_noone: (state, primary) =>
    primary.failover.isCoordinated ? sendFailover(state, primary) : sendPromotion(state, primary),
  wait_promotion: (state, primary) => {
    if (isOverdue(state, primary)) abort(state, primary, '-failover-abort-slave-timeout');
  },
  reconf_slaves: reconfigureReplicas,
  update_config: switchToPromoted,
};

function isOverdue({ nowMs }: SentinelState, { failover, settings }: Primary): boolean {
  return nowMs - failover.stageSinceMs > settings.failoverTimeoutMs;
}

function abort(state: SentinelState, primary: Primary, event: string): void {
  state.event('warning', event, primary);
  primary.failover.end(state.nowMs);
}

function waitForVotes(state: SentinelState, primary: Primary): void {
  const { failover, settings } = primary;
  const isLeader = electedLeader(state, primary) === state.id;
  if (!isLeader && !failover.isForced) {
    const limitMs = Math.min(state.periods['election-timeout'], settings.failoverTimeoutMs);
    if (state.nowMs - failover.startedAtMs > limitMs) {
      abort(state, primary, '-failover-abort-not-elected');
    }
    return;
  }
  state.event('warning', '+elected-leader', primary);
  if (state.failures.afterElection) state.host.crash();
  failover.enter('select_slave', state.nowMs);
  state.event('warning', '+failover-state-select-slave', primary);
}

function select(state: SentinelState, primary: Primary): void {
  const replica = bestReplica(state, primary);
  if (replica === undefined) {
    abort(state, primary, '-failover-abort-no-good-slave');
    return;
  }
  state.event('warning', '+selected-slave', replica);
  primary.failover.promoted = replica;
  primary.failover.enter('send_slaveof_noone', state.nowMs);
  state.event('notice', '+failover-state-send-slaveof-noone', replica);
}

function sendPromotion(state: SentinelState, primary: Primary): void {
  const { promoted } = primary.failover;
  if (promoted?.link.isConnected) {
    sendReplicaof(state, promoted, null);
    waitForPromotion(state, primary, promoted);
  } else if (isOverdue(state, primary)) {
    abort(state, primary, '-failover-abort-slave-timeout');
  }
}

function sendFailover(state: SentinelState, primary: Primary): void {
  const { failover, link, settings } = primary;
  const leftMs = settings.failoverTimeoutMs - (state.nowMs - failover.stageSinceMs);
  if (leftMs < MIN_FAILOVER_COMMAND_MS) {
    abort(state, primary, '-failover-abort-master-timeout');
  } else if (link.isConnected && failover.promoted !== null) {
    sendFailoverTo(state, primary, failover.promoted.address, leftMs);
    waitForPromotion(state, primary, failover.promoted);
  }
}

function waitForPromotion(
  state: SentinelState,
  primary: Primary,
  promoted: MonitoredReplica,
): void {
  state.event('notice', '+failover-state-wait-promotion', promoted);
  primary.failover.enter('wait_promotion', state.nowMs);
}

/** A replica says that it is a primary. @returns Whether that ends `wait_promotion`. */
export function promotionSeen(state: SentinelState, replica: MonitoredReplica): boolean {
  const { primary } = replica;
  const { failover, settings } = primary;
  if (failover.stage !== 'wait_promotion' || failover.promoted !== replica) return false;
  // The new address and its epoch are written and told together.
  primary.configEpoch = failover.epoch;
  failover.enter('reconf_slaves', state.nowMs);
  state.host.save();
  state.event('warning', '+promoted-slave', replica);
  if (state.failures.afterPromotion) state.host.crash();
  if (failover.isCoordinated) {
    endPause(state, primary);
    endPause(state, replica);
  }
  state.event('warning', '+failover-state-reconf-slaves', primary);
  if (settings.clientReconfigScript !== '') {
    state.host.runScript(reconfigWords(state, primary, 'leader', replica));
  }
  return true;
}

/** The arguments of `client-reconfig-script`: the name, who calls, and from where to where clients must move. */
export function reconfigWords(
  state: SentinelState,
  { address, name, settings }: Primary,
  caller: 'leader' | 'observer',
  to: Pick<MonitoredReplica, 'address'>,
): string[] {
  const places = [address, to.address].flatMap((each) => [state.nameOf(each), String(each.port)]);
  return [settings.clientReconfigScript, name, caller, 'start', ...places];
}

function reconfigureReplicas(state: SentinelState, primary: Primary): void {
  const { failover, replicas, settings } = primary;
  const { promoted } = failover;
  if (promoted === null) return;
  const others = [...replicas.values()].filter((replica) => replica !== promoted);
  for (const replica of others) checkReconfTimeout(state, replica);
  let running = others.filter(isReconfiguring).length;
  for (const replica of others) {
    if (running >= settings.parallelSyncs) break;
    if (replica.reconfiguration !== 'none' || !replica.link.isConnected) continue;
    reconfigureReplica(state, replica, promoted, '+slave-reconf-sent');
    running++;
  }
  endIfDone(state, primary, promoted, others);
}

function isReconfiguring({ reconfiguration }: MonitoredReplica): boolean {
  return reconfiguration === 'sent' || reconfiguration === 'inprog';
}

function reconfigureReplica(
  state: SentinelState,
  replica: MonitoredReplica,
  promoted: MonitoredReplica,
  event: string,
): void {
  sendReplicaof(state, replica, promoted.address);
  replica.reconfiguration = 'sent';
  replica.reconfiguredAtMs = state.nowMs;
  state.event('notice', event, replica);
}

/**
 * A replica that ignores REPLICAOF must not occupy one of `parallel-syncs`. It is reconfigured again after the
 * failover.
 */
function checkReconfTimeout(state: SentinelState, replica: MonitoredReplica): void {
  const limitMs = state.periods['slave-reconf-timeout'];
  if (replica.reconfiguration !== 'sent' || state.nowMs - replica.reconfiguredAtMs <= limitMs) {
    return;
  }
  state.event('notice', '-slave-reconf-sent-timeout', replica);
  replica.reconfiguration = 'done';
}

function endIfDone(
  state: SentinelState,
  primary: Primary,
  promoted: MonitoredReplica,
  others: readonly MonitoredReplica[],
): void {
  const isLate = isOverdue(state, primary);
  // The promoted replica may come back. If not, the next failover replaces it.
  if (promoted.isSdown && !isLate) return;
  const isDone = others.every(
    ({ isSdown, reconfiguration }) => isSdown || reconfiguration === 'done',
  );
  if (isLate) state.event('warning', '+failover-end-for-timeout', primary);
  if (!isLate && !isDone) return;
  state.event('warning', '+failover-end', primary);
  primary.failover.enter('update_config', state.nowMs);
  if (!isLate) return;
  for (const replica of others) {
    const isTold = replica.reconfiguration === 'done' || replica.reconfiguration === 'sent';
    if (isTold || !replica.link.isConnected) continue;
    reconfigureReplica(state, replica, promoted, '+slave-reconf-sent-be');
  }
}

function switchToPromoted(state: SentinelState, primary: Primary): void {
  const { address } = primary.failover.promoted ?? primary;
  announceSwitch(state, primary, state.nameOf(address), address.port);
  changeAddress(state, primary, address);
}

/** Tells clients where the primary is now. */
export function announceSwitch(
  state: SentinelState,
  primary: Primary,
  host: string,
  port: number,
): void {
  const { address, name } = primary;
  const from = `${state.nameOf(address)} ${address.port}`;
  state.announce('+switch-master', primary, `${name} ${from} ${host} ${port}`);
}
