/** Where a request is to be served: here, elsewhere, or nowhere for now. */

import { slotRanges } from '../datatypes/keyspace/slot-set.js';
import type { ClusterNode } from './node.js';
import type { ClusterState } from './state.js';

/** The facts of a request that decide its route. A transaction counts as one request with all keys of its queue. */
export interface RoutedRequest {
  /** The slot of all its keys; null if they are in several. */
  readonly slot: number | null;
  readonly writes: boolean;
  /** Whether its keys are channels of sharded Pub/Sub. */
  readonly isShardPubsub: boolean;
  readonly isMigrate: boolean;
  /** After READONLY, replicas may answer reads. */
  readonly allowsReplicas: boolean;
  /** After ASKING, a slot that is on its way here counts as being here. */
  readonly isAsking: boolean;
  /** Asked only for a migrating slot. */
  keys(): RequestKeys;
}

export interface RequestKeys {
  /** How many of the keys exist here, and how many do not. */
  readonly existing: number;
  readonly missing: number;
  /** Whether there are at least two different ones. */
  readonly areSeveral: boolean;
  /** Whether another database takes part: COPY and MOVE cannot know what has moved there. */
  readonly areInSeveralDatabases: boolean;
}

export type Route =
  | { readonly type: 'here' }
  | { readonly type: 'moved' | 'ask'; readonly slot: number; readonly node: ClusterNode }
  | { readonly type: 'crossSlot' | 'slotNotServed' | 'tryAgain' }
  /** The state is `fail`: all requests are refused, or only writes. */
  | { readonly type: 'down' | 'readsOnly' };

const HERE: Route = { type: 'here' };
const TRY_AGAIN: Route = { type: 'tryAgain' };

/** Tells for each slot whether requests are served here with no further question: 1, or 0 for `routeOf` to be asked. */
export function fillServedSlots({ isOk, myself, slots }: ClusterState, served: Uint8Array): void {
  served.fill(0);
  if (!isOk) return;
  for (const [first, last] of slotRanges(myself.slots)) served.fill(1, first, last + 1);
  for (const slot of [...slots.migrating.keys(), ...slots.importing.keys()]) served[slot] = 0;
}

export function routeOf(state: ClusterState, request: RoutedRequest): Route {
  const { myself, slots } = state;
  const { slot } = request;
  if (slot === null) return { type: 'crossSlot' };
  const owner = slots.ownerOf(slot);
  if (owner === null) return { type: 'slotNotServed' };
  const ownPrimary = myself.primary ?? myself;
  const mayKnowKeys = myself.isPrimary || request.allowsReplicas;
  const target = owner === ownPrimary ? slots.migrating.get(slot) : undefined;
  const isMigrating = mayKnowKeys && target !== undefined;
  const isImporting = mayKnowKeys && !isMigrating && slots.importing.has(slot);
  const keys = isMigrating || isImporting ? request.keys() : null;
  if (keys?.areInSeveralDatabases) return TRY_AGAIN;
  if (!state.isOk) {
    const refusal = refusalWhenDown(state, request);
    if (refusal !== null) return refusal;
  }
  if (keys !== null && request.isMigrate && myself.isPrimary) return HERE;
  const missing = request.isShardPubsub ? 0 : (keys?.missing ?? 0);
  if (target !== undefined && isMigrating && missing > 0) {
    return keys?.existing ? TRY_AGAIN : { type: 'ask', slot, node: target };
  }
  if (isImporting && request.isAsking) return keys?.areSeveral && missing > 0 ? TRY_AGAIN : HERE;
  const mayRead = (request.allowsReplicas || request.isShardPubsub) && !request.writes;
  if (owner === myself || (mayRead && owner === myself.primary)) return HERE;
  return { type: 'moved', slot, node: owner };
}

function refusalWhenDown({ settings }: ClusterState, request: RoutedRequest): Route | null {
  if (request.isShardPubsub) return settings.allowPubsubshardWhenDown ? null : { type: 'down' };
  if (!settings.allowReadsWhenDown) return { type: 'down' };
  return request.writes ? { type: 'readsOnly' } : null;
}
