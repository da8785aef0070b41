/** Metrics of the primaries that a Sentinel watches. */
import { type InfoFields, infoRecords } from '../../../protocol/info-fields.js';
import { noQuorum, quorumReached } from '../../../protocol/refusals/sentinel.js';
import type { Sentinel } from '../../../replication/sentinel/sentinel.js';
import type { Families } from './families.js';

export function addSentinel(metrics: Families, sentinel: Sentinel, info: InfoFields): void {
  const { nowMs, primaries } = sentinel.state;
  const lines = infoRecords(info, /^master(\d+)$/);
  const gauge = (name: string, help: string) => metrics.gauge(`sentinel_master_${name}`, help);
  for (const [i, primary] of [...primaries.values()].entries()) {
    const { configEpoch, link, name, peers, replicas, settings } = primary;
    const { address, status } = lines[i]?.[1] ?? {};
    const labels = { master_address: address, master_name: name };
    const add = (metric: string, help: string, value: number) =>
      gauge(metric, help).add(value, labels);
    gauge('status', 'Whether it is up').add(status === 'ok', { ...labels, master_status: status });
    add('slaves', 'Its known replicas', replicas.size);
    add('ok_slaves', 'Its replicas that are not down', countUp(replicas.values()));
    add('sentinels', 'Its known Sentinels, this one included', peers.size + 1);
    add('ok_sentinels', 'Its Sentinels that are not down', countUp(peers.values()) + 1);
    add('config_epoch', 'The epoch of its last failover', configEpoch);
    const silentSeconds = (nowMs - link.lastOkReplyAtMs) / 1000;
    add('last_ok_ping_reply_seconds', 'Time since its last valid reply to PING', silentSeconds);
    add('setting_ckquorum', 'Its quorum', settings.quorum);
    add('setting_down_after_milliseconds', 'Its down-after-milliseconds', settings.downAfterMs);
    add('setting_failover_timeout', 'Its failover-timeout, in ms', settings.failoverTimeoutMs);
    add('setting_parallel_syncs', 'Its parallel-syncs', settings.parallelSyncs);
    const { hasMajority, hasQuorum, usable } = sentinel.quorumOf(primary);
    const isOk = hasMajority && hasQuorum;
    const message = isOk ? quorumReached(usable) : noQuorum(usable, hasQuorum, hasMajority).message;
    gauge('ckquorum_status', 'SENTINEL CKQUORUM').add(isOk, { master_name: name, message });
  }
}

function countUp(instances: Iterable<{ readonly isSdown: boolean }>): number {
  return [...instances].filter(({ isSdown }) => !isSdown).length;
}
