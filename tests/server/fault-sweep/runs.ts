/** All combinations of an operation, a moment, a fault and a cut link. */
import { OPERATIONS } from './operations.js';

export interface Run {
  readonly name: string;
  readonly operation: string;
  readonly moment: string;
  /** `stop` lasts until the others have recovered. `restart` keeps the memory, and `crash` only the files. */
  readonly fault: 'stop' | 'restart' | 'crash' | 'failover' | 'forced failover';
  readonly victim: string;
  readonly storage: 'memory' | 'rdb' | 'aof';
  /** Two names with a slash between them, or `nothing`. */
  readonly cut: string;
}

const FAULTS = [
  ['stop', 'memory'],
  ['restart', 'memory'],
  ['restart', 'aof'],
  ['crash', 'aof'],
  ['crash', 'rdb'],
  ['failover', 'memory'],
  ['forced failover', 'memory'],
];

function faultsOf({ hasOnlyFailovers, isCluster, needsFiles, victims }) {
  const all = victims.flatMap((victim) =>
    FAULTS.map(([fault, storage]) => ({ fault, storage, victim })),
  );
  // A failover swaps a replica with its primary, so it counts for both. A Sentinel has no data files.
  const partnerOf = (victim) => (victim === 'primary' ? 'replica' : `${victim}-replica`);
  return all
    .filter(({ fault }) => fault.endsWith('failover') || !hasOnlyFailovers)
    .filter(({ fault }) => fault !== 'forced failover' || isCluster)
    .filter(
      ({ fault, victim }) => !fault.endsWith('failover') || !victims.includes(partnerOf(victim)),
    )
    .filter(({ storage, victim }) => victim !== 'sentinel' || storage === 'memory')
    .map((one) => (needsFiles && one.storage === 'memory' ? { ...one, storage: 'rdb' } : one));
}

export const RUNS: readonly Run[] = Object.entries(OPERATIONS).flatMap(([operation, facts]) => {
  const { from, idleLinks = [], links } = facts;
  const moments = Object.keys(facts.moments);
  return moments.slice(from ? moments.indexOf(from) : 0).flatMap((moment) =>
    faultsOf(facts).flatMap(({ fault, storage, victim }) =>
      ['nothing', ...(fault === 'crash' && storage === 'rdb' ? [] : [...links, ...idleLinks])].map(
        (cut) => {
          const name = `${operation}, at ${moment}: ${fault} of ${victim}, ${storage}, ${cut} cut`;
          return { cut, fault, moment, name, operation, storage, victim };
        },
      ),
    ),
  );
});
