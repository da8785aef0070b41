/** The channels and patterns that one client is subscribed to. */

import type { NameMap } from '../../../protocol/bytes/name-map.js';
import type { Client } from './client.js';

export const TOPIC_KINDS = ['channel', 'pattern', 'shardChannel'] as const;
export type TopicKind = (typeof TOPIC_KINDS)[number];

/** A channel or pattern that has subscribers. */
export interface Topic {
  /** Its key in the `Subscriptions` of each client. */
  readonly id: number;
  readonly name: Uint8Array;
  readonly clients: Set<Client>;
}

export type Subscriptions = { readonly [kind in TopicKind]: NameMap<number, Topic> };

/** Memory of one subscription, without the name: that is shared by all subscribers. In bytes, as measured. */
const SUBSCRIPTION_BYTES = 50;

/** Subscriptions to channels and patterns: the count that replies to SUBSCRIBE and PSUBSCRIBE give. */
export function plainCount({ subscriptions }: Client): number {
  return subscriptions === null ? 0 : subscriptions.channel.size + subscriptions.pattern.size;
}

export function countOf({ subscriptions }: Client, kind: TopicKind): number {
  return subscriptions === null ? 0 : subscriptions[kind].size;
}

export function totalCount(client: Client): number {
  return plainCount(client) + countOf(client, 'shardChannel');
}

/** Memory of a client's subscriptions, in bytes. */
export function subscriptionBytes(client: Client): number {
  return totalCount(client) * SUBSCRIPTION_BYTES;
}
