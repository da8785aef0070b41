/** Connects to an instance, and periodically sends it PING, INFO and hellos. */

import { ReplyError, type ReplyValue } from '../../protocol/reply-decoder.js';
import { HELLO_CHANNEL, sendHello } from './hellos.js';
import { receiveInfo } from './info.js';
import { type AnyInstance, Peer, Primary, primaryOf } from './instances.js';
import type { LinkKind } from './link.js';
import type { SentinelState } from './state.js';

/** With so many requests without a reply, no more are sent. */
const MAX_PENDING_COMMANDS = 100;
/** The period of INFO for replicas during ODOWN or a failover, or while their link is down. */
const FAST_INFO_PERIOD_MS = 1000;
/** How much of the ID is in the names of connections. */
const SHORT_ID = 8;

/** Opens the connections that are missing, once in a `ping-period`. */
export function connect(state: SentinelState, instance: AnyInstance): void {
  const { host, nowMs, periods } = state;
  const { address, link } = instance;
  if (link.isConnected || address.port === 0) return;
  // An instance cannot be late with its reply before the first attempt to reach it.
  if (state.isResolving(address)) link.reset(nowMs);
  if (nowMs - link.connectTriedAtMs < periods['ping-period']) return;
  link.connectTriedAtMs = nowMs;
  // The name may lead to another IP address than before.
  instance.address = { ...address, ip: host.resolve(address.host) || address.ip };
  if (instance.address.ip === '') return;
  if (link.openedAtMs.commands === 0) {
    open(state, instance, 'commands');
    ping(state, instance);
  }
  if (!(instance instanceof Peer) && link.openedAtMs.pubsub === 0) {
    open(state, instance, 'pubsub');
    link.pubsubActiveAtMs = nowMs;
    state.send(instance, 'pubsub', ['SUBSCRIBE', HELLO_CHANNEL]);
  }
}

/** Opens a connection, logs in and gives it a name: `sentinel-<8 characters>-cmd`. */
function open(state: SentinelState, instance: AnyInstance, channel: LinkKind): void {
  const { host, id, nowMs } = state;
  const { address, link } = instance;
  link.openedAtMs[channel] = nowMs;
  host.open(link, channel, address);
  const send = (words: readonly string[]) =>
    channel === 'commands'
      ? state.sendCommand(instance, words)
      : state.send(instance, channel, words);
  const login = loginTo(state, instance);
  if (login.length > 0) send(['AUTH', ...login]);
  if (channel === 'pubsub') link.setupReplies = login.length > 0 ? 2 : 1;
  const kind = channel === 'commands' ? 'cmd' : 'pubsub';
  send(['CLIENT', 'SETNAME', `sentinel-${id.slice(0, SHORT_ID)}-${kind}`]);
}

/** User and password, or the password alone; empty where none is needed. */
function loginTo({ host, settings }: SentinelState, instance: AnyInstance): readonly string[] {
  const { authPass, authUser } = primaryOf(instance).settings;
  const { sentinelPass, sentinelUser } = settings;
  const ofPeers = sentinelPass === '' ? ['', host.password] : [sentinelUser, sentinelPass];
  const [user = '', password = ''] = instance instanceof Peer ? ofPeers : [authUser, authPass];
  if (password === '') return [];
  return user === '' ? [password] : [user, password];
}

/** Sends what is due. */
export function sendPeriodicCommands(state: SentinelState, instance: AnyInstance): void {
  const { nowMs, periods } = state;
  const { link, helloSentAtMs } = instance;
  if (!link.isConnected || link.pendingCommands.length >= MAX_PENDING_COMMANDS * link.refCount)
    return;
  if (!(instance instanceof Peer) && nowMs - instance.infoAtMs > infoPeriod(state, instance)) {
    state.sendCommand(instance, ['INFO'], (reply) => {
      if (typeof reply === 'string') receiveInfo(state, instance, reply);
    });
  }
  const pingPeriod = Math.min(primaryOf(instance).settings.downAfterMs, periods['ping-period']);
  if (nowMs - link.lastPongAtMs > pingPeriod && nowMs - link.pingedAtMs > pingPeriod / 2) {
    ping(state, instance);
  }
  const isDue = nowMs - helloSentAtMs > periods['publish-period'];
  if (isDue && !isPaused(instance)) sendHello(state, instance);
}

function infoPeriod({ periods }: SentinelState, server: Exclude<AnyInstance, Peer>): number {
  if (server instanceof Primary) return periods['info-period'];
  const { linkDownMs, primary } = server;
  const isTroubled = primary.isOdown || primary.failover.isRunning || linkDownMs !== 0;
  return isTroubled ? FAST_INFO_PERIOD_MS : periods['info-period'];
}

/** Whether the instance has paused writes, which would block PUBLISH. */
function isPaused(instance: AnyInstance): boolean {
  if (instance instanceof Peer) return false;
  if (instance.failoverState === 'running') return true;
  return (
    instance instanceof Primary && instance.failover.isCoordinated && !instance.failover.isDecided
  );
}

function ping(state: SentinelState, instance: AnyInstance): void {
  const { link } = instance;
  link.pingedAtMs = state.nowMs;
  if (link.pingPendingSinceMs === 0) link.pingPendingSinceMs = state.nowMs;
  state.sendCommand(instance, ['PING'], (reply) => receivePong(state, instance, reply));
}

function receivePong(state: SentinelState, instance: AnyInstance, reply: ReplyValue): void {
  const { link } = instance;
  const text = typeof reply === 'string' ? reply : errorText(reply);
  link.lastPongAtMs = state.nowMs;
  if (/^(PONG|LOADING|MASTERDOWN)/.test(text)) {
    link.lastOkReplyAtMs = state.nowMs;
    link.pingPendingSinceMs = 0;
    if (instance instanceof Primary && text === 'PONG') instance.rebootedAtMs = 0;
  } else if (text.startsWith('BUSY')) {
    killScript(state, instance);
  }
}

function errorText(reply: ReplyValue): string {
  return reply instanceof ReplyError ? reply.message : '';
}

/** A script that runs for so long that the server counts as down is ended, if it has not written yet. */
function killScript(state: SentinelState, instance: AnyInstance): void {
  if (instance instanceof Peer || !instance.isSdown || instance.hasKilledScript) return;
  state.sendCommand(instance, ['SCRIPT', 'KILL']);
  instance.hasKilledScript = true;
}
