/** The reply about an instance: a map of its fields. */
import type { ReplyWriter } from '../../../protocol/reply.js';
import {
  type AnyInstance,
  MonitoredReplica,
  Peer,
  Primary,
} from '../../../replication/sentinel/instances.js';
import type { SentinelState } from '../../../replication/sentinel/state.js';
import { replyText } from './shared.js';

type Fields = readonly (readonly [name: string, value: string | number])[];

export function replyInstance(
  reply: ReplyWriter,
  state: SentinelState,
  instance: AnyInstance,
): void {
  const fields = [...commonFields(state, instance), ...fieldsOfKind(state, instance)];
  reply.map(fields.length);
  for (const [name, value] of fields) {
    reply.text(name);
    replyText(reply, String(value));
  }
}

/** Replies with all instances, except replicas with `replica-announced no`. */
export function replyInstances(
  reply: ReplyWriter,
  state: SentinelState,
  instances: Iterable<AnyInstance>,
): void {
  const shown = [...instances].filter(
    (instance) => !(instance instanceof MonitoredReplica) || instance.isAnnounced,
  );
  reply.array(shown.length);
  for (const instance of shown) replyInstance(reply, state, instance);
}

function commonFields(state: SentinelState, instance: AnyInstance): Fields {
  const { nowMs } = state;
  const { address, isSdown, link, name, runId } = instance;
  const { lastOkReplyAtMs, lastPongAtMs, pingPendingSinceMs, refCount, pendingCommands } = link;
  const stage: Fields =
    instance instanceof Primary && instance.failover.isRunning
      ? [['failover-state', instance.failover.stage]]
      : [];
  return [
    ['name', name],
    ['ip', state.nameOf(address)],
    ['port', address.port],
    ['runid', runId],
    ['flags', flagsOf(instance).join(',')],
    ['link-pending-commands', pendingCommands.length],
    ['link-refcount', refCount],
    ...stage,
    ['last-ping-sent', pingPendingSinceMs === 0 ? 0 : nowMs - pingPendingSinceMs],
    ['last-ok-ping-reply', nowMs - lastOkReplyAtMs],
    ['last-ping-reply', nowMs - lastPongAtMs],
    ...(isSdown ? ([['s-down-time', nowMs - instance.sdownSinceMs]] as const) : []),
  ];
}

function flagsOf(instance: AnyInstance): readonly string[] {
  const { isSdown, kind, link } = instance;
  const flags: Record<string, boolean> = {
    s_down: isSdown,
    o_down: instance instanceof Primary && instance.isOdown,
    [kind]: true,
    disconnected: !link.isConnected,
  };
  if (instance instanceof Peer) flags.master_down = instance.reportsPrimaryDown;
  if (instance instanceof Primary) {
    const { failover } = instance;
    flags.failover_in_progress = failover.isRunning;
    flags.force_failover = failover.isForced;
    flags.coordinated_failover = failover.isCoordinated;
  }
  if (instance instanceof MonitoredReplica) {
    flags.promoted = instance.primary.failover.promoted === instance;
    flags[`reconf_${instance.reconfiguration}`] = instance.reconfiguration !== 'none';
  }
  if (!(instance instanceof Peer)) flags.script_kill_sent = instance.hasKilledScript;
  if (instance instanceof Primary) flags.master_reboot = instance.rebootedAtMs > 0;
  return Object.keys(flags).filter((flag) => flags[flag]);
}

function fieldsOfKind(state: SentinelState, instance: AnyInstance): Fields {
  const { nowMs } = state;
  if (instance instanceof Peer) {
    return [
      ['down-after-milliseconds', instance.primary.settings.downAfterMs],
      ['last-hello-message', nowMs - instance.helloAtMs],
      ['voted-leader', instance.leader || '?'],
      ['voted-leader-epoch', instance.leaderEpoch],
    ];
  }
  const { infoAtMs, role, roleSinceMs } = instance;
  const { downAfterMs } = (instance instanceof Primary ? instance : instance.primary).settings;
  const isOdown = instance instanceof Primary && instance.isOdown;
  return [
    ...(isOdown ? ([['o-down-time', nowMs - instance.odownSinceMs]] as const) : []),
    ['down-after-milliseconds', downAfterMs],
    ['info-refresh', infoAtMs === 0 ? 0 : nowMs - infoAtMs],
    ['role-reported', role],
    ['role-reported-time', nowMs - roleSinceMs],
    ...(instance instanceof Primary ? ofPrimary(instance) : ofReplica(instance)),
  ];
}

function ofPrimary({ configEpoch, peers, replicas, settings }: Primary): Fields {
  const { clientReconfigScript, notificationScript } = settings;
  const scripts: Fields = [
    ['notification-script', notificationScript],
    ['client-reconfig-script', clientReconfigScript],
  ];
  return [
    ['config-epoch', configEpoch],
    ['num-slaves', replicas.size],
    ['num-other-sentinels', peers.size],
    ['quorum', settings.quorum],
    ['failover-timeout', settings.failoverTimeoutMs],
    ['parallel-syncs', settings.parallelSyncs],
    ...scripts.filter(([, path]) => path !== ''),
  ];
}

function ofReplica(replica: MonitoredReplica): Fields {
  return [
    ['master-link-down-time', replica.linkDownMs],
    ['master-link-status', replica.isLinkUp ? 'ok' : 'err'],
    ['master-host', replica.primaryHost || '?'],
    ['master-port', replica.primaryPort],
    ['slave-priority', replica.priority],
    ['slave-repl-offset', replica.offset],
    ['replica-announced', Number(replica.isAnnounced)],
  ];
}
