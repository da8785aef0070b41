/**
 * Where Valkey's design also loses data or stays down. `valkey.system.test.ts` shows each of these with Valkey, and
 * docs/replication.md lists them. An exception excuses one kind of finding; the run's other checks still apply.
 */
import type { Outcome } from './trial.js';
import { TAGS } from './workload.js';

const hasLogged = ({ log }: Outcome, text: string) => log.some((line) => line.includes(text));
const wasPromoted = (outcome: Outcome, name = '') =>
  hasLogged(outcome, `${name}: Setting secondary replication ID`);
/** In a Sentinel failover, the primary has failed before the fault is injected. */
const isPlanned = ({ run }: Outcome) =>
  run.operation !== 'Sentinel failover' &&
  run.fault === 'failover' &&
  run.cut === 'nothing' &&
  run.victim.endsWith('-replica');
const isLoss = (finding: string) => /^(lost|unconfirmed):/.test(finding);

export const EXCEPTIONS: Record<string, (outcome: Outcome, finding: string) => boolean> = {
  'a failover loses writes that the replica has not confirmed': (outcome, finding) =>
    finding.startsWith('unconfirmed:') && wasPromoted(outcome) && !isPlanned(outcome),

  'a failover loses the part of a migration that the replica has not received'(outcome, finding) {
    const { cut, operation } = outcome.run;
    const hasMissedIt = (name) =>
      cut === `${name}/${name}-replica` && wasPromoted(outcome, `${name}-replica`);
    const isOldCopy = operation === 'migration by key' && finding.endsWith('is back');
    if (!finding.startsWith(`lost: ${TAGS[0]}`)) return false;
    return hasMissedIt('target') || (isOldCopy && hasMissedIt('source'));
  },

  'a primary that recovers from outdated files rolls its replicas back'(outcome, finding) {
    const { run, victim } = outcome;
    const isOutdated = run.storage === 'rdb' || !victim.hasAof;
    // Neither Sentinel nor a cluster with `cluster-replica-validity-factor 0` asks how old a replica's files are.
    const isEligible =
      run.operation === 'Sentinel failover' ||
      (run.operation === 'change to a failing shard' && victim.isLinked);
    const isPrimary = victim.isPrimary || (isEligible && wasPromoted(outcome, ` ${run.victim}`));
    return isLoss(finding) && run.fault === 'crash' && isOutdated && isPrimary;
  },

  'a forced failover promotes a replica without its data': ({ run, victim }, finding) =>
    isLoss(finding) && run.fault === 'forced failover' && !victim.isLinked,

  'a forced failover splits a shard whose primary is just taking over slots': ({ run }, finding) =>
    /^(split|alone): target/.test(finding) &&
    run.fault === 'forced failover' &&
    /ms away.* at (epoch raised|taken|nearly released):/.test(run.name),

  'a cluster does not elect a replica that has had no link since startup'({ run }, finding) {
    if (run.operation !== 'automatic cluster failover' || run.victim !== 'replica') return false;
    // At that moment, the former primary has just started.
    return (
      finding.startsWith('unserved:') &&
      run.fault === (run.moment === 'returned' ? 'stop' : 'crash')
    );
  },
};

export function exceptionFor(outcome: Outcome, finding: string): string | undefined {
  return Object.keys(EXCEPTIONS).find((name) => EXCEPTIONS[name](outcome, finding));
}
