/** Pub/Sub: SUBSCRIBE, PUBLISH and their variants, and PUBSUB, which lists and counts subscriptions. */
import { command, container } from '../../datatypes/command/command.js';
import { replyHelp } from '../../datatypes/command/help.js';
import { Destination } from '../../persistence/propagation.js';
import { globMatch } from '../../protocol/bytes/glob.js';
import { PushMessage } from '../../protocol/push.js';
import { SSUBSCRIBE_NOT_ALLOWED } from '../../protocol/refusals/clients.js';
import { wrongSubcommandArity } from '../../protocol/refusals/common.js';
import { type CommandFlag, key, pattern, text } from '../../protocol/spec.js';
import type { Client } from '../clients/state/client.js';
import { ReplyMode } from '../clients/state/options.js';
import { countOf, plainCount, type TopicKind } from '../clients/state/subscriptions.js';
import type { ServerCall } from '../server.js';

const SUBSCRIBING: readonly CommandFlag[] = ['loading', 'noscript', 'pubsub', 'stale'];
const PUBLISHING: readonly CommandFlag[] = ['fast', 'loading', 'pubsub', 'stale'];
const INSPECTING: readonly CommandFlag[] = ['loading', 'pubsub', 'stale'];

/** Confirms a change of subscriptions. The confirmation is a message, so it is sent even after CLIENT REPLY OFF. */
function confirm(call: ServerCall, event: string, kind: TopicKind, name: Uint8Array | null): void {
  const { client } = call;
  const message = new PushMessage([Buffer.from(event), name, reportedCount(client, kind)]);
  if (client.options.replyMode === ReplyMode.on) call.reply.shared(message.encoded(client.resp));
  else call.server.pushes.send(client, message);
}

/** The number of subscriptions in a confirmation: those to shard channels are counted apart. */
function reportedCount(client: Client, kind: TopicKind): number {
  return kind === 'shardChannel' ? countOf(client, kind) : plainCount(client);
}

function subscribeTo(call: ServerCall, event: string, kind: TopicKind): void {
  call.retainNames(call.argc - 1);
  for (let i = 1; i < call.argc; i++) {
    call.server.pubsub.subscribe(call.client, kind, call.bytes(i));
    confirm(call, event, kind, call.bytes(i));
  }
}

function unsubscribeFrom(call: ServerCall, event: string, kind: TopicKind): void {
  const { client, server } = call;
  const leave = (name: Uint8Array) => {
    server.pubsub.unsubscribe(client, kind, name);
    confirm(call, event, kind, name);
  };
  if (call.argc > 1) for (let i = 1; i < call.argc; i++) leave(call.bytes(i));
  // A client without subscriptions gets one confirmation without a name.
  else if (countOf(client, kind) === 0) confirm(call, event, kind, null);
  else for (const { name } of client.subscriptions?.[kind].values() ?? []) leave(name);
}

const subscribe = command(
  {
    name: 'subscribe',
    group: 'pubsub',
    since: '2.0.0',
    arity: -2,
    flags: SUBSCRIBING,
    args: [text('channel', { multiple: true })],
    complexity: 'O(N) for N channels.',
    summary: 'Subscribes to channels.',
  },
  (call: ServerCall) => subscribeTo(call, 'subscribe', 'channel'),
  { runsWhileSubscribed: true },
);

const unsubscribe = command(
  {
    name: 'unsubscribe',
    group: 'pubsub',
    since: '2.0.0',
    arity: -1,
    flags: SUBSCRIBING,
    args: [text('channel', { optional: true, multiple: true })],
    complexity: 'O(N) for N channels.',
    summary: 'Unsubscribes from the given channels, or from all channels.',
  },
  (call: ServerCall) => unsubscribeFrom(call, 'unsubscribe', 'channel'),
  { runsWhileSubscribed: true },
);

const psubscribe = command(
  {
    name: 'psubscribe',
    group: 'pubsub',
    since: '2.0.0',
    arity: -2,
    flags: SUBSCRIBING,
    args: [pattern('pattern', { multiple: true })],
    complexity: 'O(N) for N patterns.',
    summary: 'Subscribes to all channels whose names match patterns.',
  },
  (call: ServerCall) => subscribeTo(call, 'psubscribe', 'pattern'),
  { runsWhileSubscribed: true },
);

const punsubscribe = command(
  {
    name: 'punsubscribe',
    group: 'pubsub',
    since: '2.0.0',
    arity: -1,
    flags: SUBSCRIBING,
    args: [pattern('pattern', { optional: true, multiple: true })],
    complexity: 'O(N) for N patterns.',
    summary: 'Unsubscribes from the given patterns, or from all patterns.',
  },
  (call: ServerCall) => unsubscribeFrom(call, 'punsubscribe', 'pattern'),
  { runsWhileSubscribed: true },
);

const ssubscribe = command(
  {
    name: 'ssubscribe',
    group: 'pubsub',
    since: '7.0.0',
    arity: -2,
    flags: SUBSCRIBING,
    keys: [key(1, ['not_key'], -1)],
    args: [text('shardchannel', { multiple: true })],
    complexity: 'O(N) for N shard channels.',
    summary: 'Subscribes to shard channels, which map to cluster slots.',
  },
  (call: ServerCall) => {
    if (!call.mayBlock) throw SSUBSCRIBE_NOT_ALLOWED;
    subscribeTo(call, 'ssubscribe', 'shardChannel');
  },
  { runsWhileSubscribed: true },
);

const sunsubscribe = command(
  {
    name: 'sunsubscribe',
    group: 'pubsub',
    since: '7.0.0',
    arity: -1,
    flags: SUBSCRIBING,
    keys: [key(1, ['not_key'], -1)],
    args: [text('shardchannel', { optional: true, multiple: true })],
    complexity: 'O(N) for N shard channels.',
    summary: 'Unsubscribes from the given shard channels, or from all shard channels.',
  },
  (call: ServerCall) => unsubscribeFrom(call, 'sunsubscribe', 'shardChannel'),
  { runsWhileSubscribed: true },
);

/**
 * Sends a message to other servers: to replicas, or to the nodes of the cluster. @param isSharded - To the own shard.
 */
function propagatePublish(call: ServerCall, isSharded: boolean): void {
  const { cluster, context } = call.server;
  if (cluster === null) context.effects.forcePropagation(Destination.replicas);
  else cluster.now.publish(call.bytes(1), call.bytes(2), isSharded);
}

const publish = command(
  {
    name: 'publish',
    group: 'pubsub',
    since: '2.0.0',
    arity: 3,
    flags: PUBLISHING,
    args: [text('channel'), text('message')],
    complexity: 'O(N + P) for N receivers and P patterns that have subscribers.',
    summary: 'Sends a message to a channel and returns the number of receivers.',
  },
  (call: ServerCall) => {
    propagatePublish(call, false);
    call.reply.integer(call.server.pubsub.publish(call.bytes(1), call.bytes(2)));
  },
  { takesFastPath: true, mayReplicate: true },
);

const spublish = command(
  {
    name: 'spublish',
    group: 'pubsub',
    since: '7.0.0',
    arity: 3,
    flags: PUBLISHING,
    keys: [key(1, ['not_key'])],
    args: [text('shardchannel'), text('message')],
    complexity: 'O(N) for N receivers.',
    summary: 'Sends a message to a shard channel and returns the number of receivers.',
  },
  (call: ServerCall) => {
    propagatePublish(call, true);
    call.reply.integer(call.server.pubsub.publishToShard(call.bytes(1), call.bytes(2)));
  },
  { takesFastPath: true, mayReplicate: true },
);

/** Writes the names that have subscribers: those that match the pattern in argument 2, or all. */
function replyNames(call: ServerCall, kind: TopicKind): void {
  if (call.argc > 3) throw wrongSubcommandArity(call.text(1), 'PUBSUB');
  const mark = call.reply.defer();
  let count = 0;
  for (const name of call.server.pubsub.names(kind)) {
    if (call.argc === 3 && !matches(call, name)) continue;
    call.reply.bulk(name);
    count++;
  }
  call.reply.resolveArray(mark, count);
}

function matches(call: ServerCall, name: Uint8Array): boolean {
  return globMatch(call.buffer, call.start(2), call.end(2), name, 0, name.length, false);
}

/** Writes each name in the arguments with its number of subscribers. */
function replyCounts(call: ServerCall, kind: TopicKind): void {
  call.reply.array((call.argc - 2) * 2);
  for (let i = 2; i < call.argc; i++) {
    const name = call.bytes(i);
    call.reply.bulk(name);
    call.reply.integer(call.server.pubsub.listeners(kind, name));
  }
}

const pubsubChannels = command(
  {
    name: 'pubsub|channels',
    group: 'pubsub',
    since: '2.8.0',
    arity: -2,
    flags: INSPECTING,
    args: [pattern('pattern', { optional: true })],
    complexity:
      'O(N) for N channels that have subscribers, each of which is matched against the pattern.',
    summary: 'Lists the channels that have subscribers.',
  },
  (call: ServerCall) => replyNames(call, 'channel'),
);

const pubsubNumsub = command(
  {
    name: 'pubsub|numsub',
    group: 'pubsub',
    since: '2.8.0',
    arity: -2,
    flags: INSPECTING,
    args: [text('channel', { optional: true, multiple: true })],
    complexity: 'O(N) for N channels.',
    summary: 'Counts the subscribers to each of the given channels.',
  },
  (call: ServerCall) => replyCounts(call, 'channel'),
);

const pubsubNumpat = command(
  {
    name: 'pubsub|numpat',
    group: 'pubsub',
    since: '2.8.0',
    arity: 2,
    flags: INSPECTING,
    complexity: 'O(1)',
    summary: 'Counts the patterns that have subscribers.',
  },
  (call: ServerCall) => call.reply.integer(call.server.pubsub.count('pattern')),
);

const pubsubShardChannels = command(
  {
    name: 'pubsub|shardchannels',
    group: 'pubsub',
    since: '7.0.0',
    arity: -2,
    flags: INSPECTING,
    args: [pattern('pattern', { optional: true })],
    complexity:
      'O(N) for N shard channels that have subscribers, each of which is matched against the pattern.',
    summary: 'Lists the shard channels that have subscribers.',
  },
  (call: ServerCall) => replyNames(call, 'shardChannel'),
);

const pubsubShardNumsub = command(
  {
    name: 'pubsub|shardnumsub',
    group: 'pubsub',
    since: '7.0.0',
    arity: -2,
    flags: INSPECTING,
    args: [text('shardchannel', { optional: true, multiple: true })],
    complexity: 'O(N) for N shard channels.',
    summary: 'Counts the subscribers to each of the given shard channels.',
  },
  (call: ServerCall) => replyCounts(call, 'shardChannel'),
);

const PUBSUB_HELP: readonly string[] = [
  'CHANNELS [<pattern>]',
  '    List the channels that have subscribers: all, or those that match a glob.',
  'NUMPAT',
  '    Count the patterns that have subscribers.',
  'NUMSUB [<channel> ...]',
  '    Count the subscribers of each channel. Those of patterns are left out.',
  'SHARDCHANNELS [<pattern>]',
  '    As CHANNELS, for shard channels.',
  'SHARDNUMSUB [<shardchannel> ...]',
  '    As NUMSUB, for shard channels.',
];

const pubsubHelp = command(
  {
    name: 'pubsub|help',
    group: 'pubsub',
    since: '6.2.0',
    actualSince: '6.0.0',
    arity: 2,
    flags: ['loading', 'stale'],
    complexity: 'O(1)',
    summary: 'Lists the subcommands of PUBSUB.',
  },
  (call) => replyHelp(call, 'PUBSUB', PUBSUB_HELP),
);

const pubsub = container(
  {
    name: 'pubsub',
    group: 'pubsub',
    since: '2.8.0',
    arity: -2,
    flags: [],
    complexity: 'Varies by subcommand.',
    summary: 'Groups the subcommands that inspect subscriptions.',
  },
  [pubsubChannels, pubsubHelp, pubsubNumpat, pubsubNumsub, pubsubShardChannels, pubsubShardNumsub],
);

export const PUBSUB_COMMANDS = [
  subscribe,
  unsubscribe,
  psubscribe,
  punsubscribe,
  ssubscribe,
  sunsubscribe,
  publish,
  spublish,
  pubsub,
];
