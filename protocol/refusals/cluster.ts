/** Errors about clusters. */
import { type Refusal, refusal } from './refusal.js';

export const NO_CLUSTER = refusal('ERR', 'This instance has cluster support disabled');

export const CROSS_SLOT = refusal('CROSSSLOT', "Keys in request don't hash to the same slot");

export const SLOT_NOT_SERVED = refusal('CLUSTERDOWN', 'Hash slot not served');

export const CLUSTER_DOWN = refusal('CLUSTERDOWN', 'The cluster is down');

export const CLUSTER_READS_ONLY = refusal(
  'CLUSTERDOWN',
  'The cluster is down and only accepts read commands',
);

export const TRY_AGAIN = refusal('TRYAGAIN', 'Multiple keys request during rehashing of slot');

/** Sends a client to another node: for good with MOVED, or for this request with ASK. */
export function redirect(code: 'MOVED' | 'ASK', slot: number, host: string, port: number): Refusal {
  return refusal(code, `${slot} ${host}:${port}`);
}
