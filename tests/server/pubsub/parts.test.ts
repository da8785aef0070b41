/**
 * Pub/Sub and the parts that send their messages through it: notifications and client tracking. Tested without a
 * server.
 */
import t, { type Test } from 'tap';
import { EventClass } from '../../../datatypes/command/call.js';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { Tracking } from '../../../server/client-tracking/tracking.js';
import { Notifications } from '../../../server/keyspace/notifications.js';
import { Pubsub } from '../../../server/pubsub/pubsub.js';
import { PushQueue } from '../../../server/pubsub/push-queue.js';
import { connectClient, makeClients, makeReplies, startContext } from '../../helpers/context.js';

const bytes = (text: string) => Buffer.from(text);

function startPubsub(t: Test, settings = {}) {
  const { context } = startContext(t, settings);
  const clients = makeClients(context);
  const replies = makeReplies(context, clients);
  const pushes = new PushQueue(clients, replies);
  return { context, clients, replies, pushes, pubsub: new Pubsub(context, clients, pushes) };
}

t.test('Pubsub sends a message to subscribers of the channel and matching patterns', async (t) => {
  const { context, clients, replies, pubsub } = startPubsub(t);
  const [one, other] = [connectClient(clients), connectClient(clients)];
  pubsub.subscribe(one.client, 'channel', bytes('news'));
  pubsub.subscribe(other.client, 'pattern', bytes('n*'));
  t.equal(pubsub.publish(bytes('news'), bytes('hi')), 2);
  t.equal(pubsub.publish(bytes('weather'), bytes('hi')), 0);
  replies.flush();
  t.equal(one.transport.text, '*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$2\r\nhi\r\n');
  t.equal(other.transport.text, '*4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$2\r\nhi\r\n');
  for (const { client } of [one, other]) clients.closeNow(client);
  t.strictSame([pubsub.count('channel'), pubsub.count('pattern'), pubsub.clientCount], [0, 0, 0]);
  t.equal(context.arena.outsideBytes, 0);
});

t.test('PushQueue delays a message of a client to itself until after the reply', async (t) => {
  const { clients, replies, pushes, pubsub } = startPubsub(t);
  const { client, transport } = connectClient(clients);
  client.resp = 3;
  pubsub.subscribe(client, 'channel', bytes('c'));
  clients.executing = client;
  pubsub.publish(bytes('c'), bytes('m'));
  t.equal(pushes.isWaiting, true);
  replies.outputOf(client).integer(1);
  clients.executing = null;
  pushes.release(client);
  replies.flush();
  t.equal(transport.text, ':1\r\n>3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n');
});

t.test('Notifications publishes the events selected by notify-keyspace-events', async (t) => {
  const { context, clients, replies, pubsub } = startPubsub(t, {
    'notify-keyspace-events': 'E$',
  });
  new Notifications(context, pubsub);
  const { client, transport } = connectClient(clients);
  pubsub.subscribe(client, 'pattern', bytes('*'));
  const database = context.keyspace.databases[0] as Database;
  context.effects.notify(database, EventClass.string, 'set', bytes('k'));
  context.effects.notify(database, EventClass.list, 'rpush', bytes('k'));
  replies.flush();
  t.match(transport.text, /^\*4\r\n.*__keyevent@0__:set\r\n\$1\r\nk\r\n$/s);
  context.config.set([['notify-keyspace-events', '']]);
  t.equal(context.effects.hasListeners, false);
});

t.test('Tracking sends one invalidation message for each key that a client read', async (t) => {
  const { context, clients, replies, pushes } = startPubsub(t);
  const tracking = new Tracking(context, { clients, replies, pushes });
  const { client, transport } = connectClient(clients);
  client.resp = 3;
  const options = { broadcasts: false, optIn: false, optOut: false, noLoop: false, redirection: 0 };
  tracking.enable(client, options, []);
  tracking.table.add('k', client.id);
  const database = context.keyspace.databases[0] as Database;
  for (const key of ['other', 'k', 'k']) context.effects.changed(database, bytes(key), 1);
  replies.flush();
  t.equal(transport.text, '>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n');
  tracking.disable(client);
  t.equal(context.effects.hasListeners, false, 'effects have no listener any more');
});
