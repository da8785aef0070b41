/**
 * Pub/Sub: channels, patterns and shard channels with their subscribers.
 *
 * Publishing costs one look-up, one match for each pattern that has subscribers, and a copy of the message for each
 * client that gets it. The message is encoded once for each version of the protocol.
 */

import { copied, ownText } from '../../protocol/bytes/byte-views.js';
import { BytesMap } from '../../protocol/bytes/bytes-map.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import { NameMap } from '../../protocol/bytes/name-map.js';
import { PushMessage } from '../../protocol/push.js';
import type { Clients } from '../clients/clients.js';
import type { Client } from '../clients/state/client.js';
import {
  countOf,
  TOPIC_KINDS,
  type Topic,
  type TopicKind,
  totalCount,
} from '../clients/state/subscriptions.js';
import type { ServerContext } from '../context/context.js';
import type { PushQueue } from './push-queue.js';

/** Memory of a name with its first subscriber, beside the bytes of the name. As measured. */
const TOPIC_BYTES = 450;

const word = (text: string): Uint8Array => ownText(text, 'latin1');
const MESSAGE = word('message');
const PATTERN_MESSAGE = word('pmessage');
const SHARD_MESSAGE = word('smessage');
const SHARD_UNSUBSCRIBED = word('sunsubscribe');

export class Pubsub {
  /** Clients with any subscription. */
  clientCount = 0;
  /** Called for each message to a shard channel. `bytes`: its size for all subscribers together. */
  onShardMessage: ((channel: Uint8Array, bytes: number) => void) | null = null;

  private readonly context: ServerContext;
  private readonly pushes: PushQueue;
  private readonly topics: { readonly [kind in TopicKind]: BytesMap<Topic> };
  /** The values of `topics.pattern`. Each message visits them all, which is faster in a Set. */
  private readonly patterns = new Set<Topic>();
  private nextTopicId = 0;

  constructor(context: ServerContext, clients: Clients, pushes: PushQueue) {
    this.context = context;
    this.pushes = pushes;
    clients.whenGone((client) => this.forget(client));
    const { hash } = context.keyspace;
    const make = () => new BytesMap<Topic>((bytes, start, end) => hash.hash(bytes, start, end));
    this.topics = { channel: make(), pattern: make(), shardChannel: make() };
  }

  /** Whether any channel or pattern has subscribers. */
  get hasListeners(): boolean {
    return this.topics.channel.size + this.topics.pattern.size > 0;
  }

  /** Names of a kind that have subscribers. */
  count(kind: TopicKind): number {
    return this.topics[kind].size;
  }

  /** The names of a kind that have subscribers, in no particular order. */
  *names(kind: TopicKind): Generator<Uint8Array> {
    for (const { name } of this.topics[kind].values()) yield name;
  }

  /** Subscribers of a name. */
  listeners(kind: TopicKind, name: Uint8Array): number {
    return this.topics[kind].get(name)?.clients.size ?? 0;
  }

  /** Subscribes a client to a name. A copy of the name is kept. */
  subscribe(client: Client, kind: TopicKind, name: Uint8Array): void {
    // A transaction continues after its client was closed, and nothing would remove the subscription.
    if (client.closed) return;
    const topics = this.topics[kind];
    let topic = topics.get(name);
    if (topic === undefined) {
      topic = { id: this.nextTopicId++, name: copied(name), clients: new Set() };
      topics.add(topic.name, topic);
      if (kind === 'pattern') this.patterns.add(topic);
      this.context.arena.outsideBytes += TOPIC_BYTES + name.length;
    }
    if (client.subscriptions === null) {
      client.subscriptions = {
        channel: new NameMap(),
        pattern: new NameMap(),
        shardChannel: new NameMap(),
      };
      this.clientCount++;
    }
    client.subscriptions[kind].set(topic.id, topic);
    if (this.context.emulation.isValkey92 && !topic.clients.has(client))
      client.sharedNameBytes += name.length;
    topic.clients.add(client);
  }

  /** Ends a client's subscription, if there is one. */
  unsubscribe(client: Client, kind: TopicKind, name: Uint8Array): void {
    const topic = this.topics[kind].get(name);
    if (topic === undefined || !topic.clients.has(client)) return;
    client.subscriptions?.[kind].delete(topic.id);
    this.leave(client, kind, topic);
    if (totalCount(client) === 0) this.forget(client);
  }

  /** Ends the subscriptions to shard channels that this server does not have any more, and tells the subscribers. */
  endShardSubscriptions(isGone: (channel: Uint8Array) => boolean): void {
    for (const { clients, name } of [...this.topics.shardChannel.values()]) {
      if (!isGone(name)) continue;
      for (const client of clients) {
        this.unsubscribe(client, 'shardChannel', name);
        const left = countOf(client, 'shardChannel');
        this.pushes.send(client, new PushMessage([SHARD_UNSUBSCRIBED, name, left]));
      }
    }
  }

  /** Ends all subscriptions of a client. */
  forget(client: Client): void {
    const { subscriptions } = client;
    if (subscriptions === null) return;
    client.subscriptions = null;
    this.clientCount--;
    for (const kind of TOPIC_KINDS) {
      for (const topic of subscriptions[kind].values()) this.leave(client, kind, topic);
    }
  }

  /** Sends a message to the subscribers of a channel and of all patterns that match it. @returns How many they are. */
  publish(channel: Uint8Array, message: Uint8Array): number {
    const count = this.deliver('channel', MESSAGE, channel, message);
    return this.topics.pattern.size === 0 ? count : count + this.deliverByPattern(channel, message);
  }

  /** Sends a message to the subscribers of a shard channel. @returns How many they are. */
  publishToShard(channel: Uint8Array, message: Uint8Array): number {
    const count = this.deliver('shardChannel', SHARD_MESSAGE, channel, message);
    if (count > 0 && this.onShardMessage !== null) {
      const { length } = new PushMessage([SHARD_MESSAGE, channel, message]).encoded(2);
      this.onShardMessage(channel, count * length);
    }
    return count;
  }

  private deliver(
    kind: TopicKind,
    mark: Uint8Array,
    channel: Uint8Array,
    message: Uint8Array,
  ): number {
    const topic = this.topics[kind].get(channel);
    if (topic === undefined) return 0;
    return this.send(topic, new PushMessage([mark, channel, message]));
  }

  private deliverByPattern(channel: Uint8Array, message: Uint8Array): number {
    let count = 0;
    for (const topic of this.patterns) {
      const { name } = topic;
      if (!globMatch(name, 0, name.length, channel, 0, channel.length, false)) continue;
      count += this.send(topic, new PushMessage([PATTERN_MESSAGE, name, channel, message]));
    }
    return count;
  }

  private send({ clients }: Topic, message: PushMessage): number {
    // Sending may close a client that is beyond its output limit, which then leaves the set.
    const count = clients.size;
    for (const client of clients) this.pushes.send(client, message);
    return count;
  }

  /** Takes a client off a topic, and drops the topic with its last subscriber. */
  private leave(client: Client, kind: TopicKind, topic: Topic): void {
    if (this.context.emulation.isValkey92) client.sharedNameBytes -= topic.name.length;
    topic.clients.delete(client);
    if (topic.clients.size > 0) return;
    this.topics[kind].delete(topic.name);
    this.patterns.delete(topic);
    this.context.arena.outsideBytes -= TOPIC_BYTES + topic.name.length;
  }
}
