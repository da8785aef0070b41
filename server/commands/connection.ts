/** PING, ECHO, SELECT, AUTH, QUIT and RESET. */

import { command, FAST_PATH } from '../../datatypes/command/command.js';
import { readInt32 } from '../../datatypes/command/options.js';
import { NO_PASSWORD_SET, RESET_OF_LINK } from '../../protocol/refusals/clients.js';
import {
  DB_OUT_OF_RANGE,
  NOT_AN_INTEGER,
  OUT_OF_INT_RANGE,
  SYNTAX_ERROR,
  wrongArity,
} from '../../protocol/refusals/common.js';
import { integer, text } from '../../protocol/spec.js';
import { DEFAULT_USER } from '../acl/user.js';
import type { Client } from '../clients/state/client.js';
import { isServerLink } from '../clients/state/memory.js';
import { ClientModes } from '../clients/state/options.js';
import type { Server, ServerCall } from '../server.js';
import { hello } from './hello.js';

const ping = command(
  {
    name: 'ping',
    group: 'connection',
    since: '1.0.0',
    arity: -1,
    flags: ['fast'],
    tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
    args: [text('message', { optional: true })],
    complexity: 'O(1)',
    summary: 'Replies with PONG, or with the given message.',
  },
  (call: ServerCall) => {
    if (call.argc > 2) throw wrongArity('ping');
    if (call.client.subscriptions !== null && call.client.resp === 2) replyAsMessage(call);
    else if (call.argc === 2) call.reply.bulk(call.buffer, call.start(1), call.end(1));
    else call.reply.pong();
  },
  { ...FAST_PATH, runsWhileSubscribed: true },
);

/** The reply to a RESP2 client with subscriptions, which takes every reply for a message. */
function replyAsMessage(call: ServerCall): void {
  call.reply.array(2);
  call.reply.text('pong');
  call.reply.bulk(call.argc === 2 ? call.bytes(1) : NO_BYTES);
}

const NO_BYTES = new Uint8Array(0);

const echo = command(
  {
    name: 'echo',
    group: 'connection',
    since: '1.0.0',
    arity: 2,
    flags: ['fast', 'loading', 'stale'],
    args: [text('message')],
    complexity: 'O(1)',
    summary: 'Replies with the given message.',
  },
  (call) => call.reply.bulk(call.buffer, call.start(1), call.end(1)),
  FAST_PATH,
);

const select = command(
  {
    name: 'select',
    group: 'connection',
    since: '1.0.0',
    arity: 2,
    flags: ['allow_busy', 'fast', 'loading', 'stale'],
    args: [integer('index')],
    complexity: 'O(1)',
    summary: 'Switches this connection to another database.',
  },
  (call: ServerCall) => {
    const index = readInt32(call, 1, NOT_AN_INTEGER, OUT_OF_INT_RANGE);
    const database = call.keyspace.use(index);
    if (database === undefined) throw DB_OUT_OF_RANGE;
    call.client.db = database;
    call.db = database;
    call.reply.ok();
  },
  { databases: () => [1] },
);

const auth = command(
  {
    name: 'auth',
    group: 'connection',
    since: '1.0.0',
    arity: -2,
    flags: ['allow_busy', 'fast', 'loading', 'no_auth', 'noscript', 'stale'],
    args: [text('username', { since: '6.0.0', optional: true }), text('password')],
    complexity: 'O(N) for a user with N passwords.',
    summary: 'Authenticates with a password and an optional username.',
    history: [['6.0.0', 'A user name may stand before the password.']],
  },
  (call: ServerCall) => {
    const { server, client } = call;
    if (call.argc > 3) throw SYNTAX_ERROR;
    const hasPassword =
      !server.authentication.needsNoPassword || server.authentication.isLenientTo(client);
    if (call.argc === 2 && !hasPassword) {
      throw NO_PASSWORD_SET;
    }
    const user = call.argc === 3 ? call.text(1) : DEFAULT_USER;
    server.authentication.authenticate(client, user, call.text(call.argc - 1), call.bytes(0));
    call.reply.ok();
  },
);

const quit = command(
  {
    name: 'quit',
    group: 'connection',
    since: '1.0.0',
    arity: -1,
    flags: ['allow_busy', 'fast', 'loading', 'no_auth', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary: 'Replies with OK and disconnects.',
  },
  (call: ServerCall) => {
    call.reply.ok();
    call.server.replies.closeAfter(call.client);
  },
  { runsWhileSubscribed: true, runsInMulti: true },
);

const reset = command(
  {
    name: 'reset',
    group: 'connection',
    since: '6.2.0',
    arity: 1,
    flags: ['allow_busy', 'fast', 'loading', 'no_auth', 'noscript', 'stale'],
    complexity: 'O(1)',
    summary: 'Restores this connection to its initial state.',
  },
  (call: ServerCall) => {
    if (isServerLink(call.client)) throw RESET_OF_LINK;
    resetClient(call.server, call.client);
    call.reply.resp = call.client.resp;
    call.reply.simple('RESET');
  },
  { runsWhileSubscribed: true, runsInMulti: true },
);

/** Gives the client the state of a new one, except for the name and version of its library. */
function resetClient(server: Server, client: Client): void {
  server.monitors.remove(client);
  server.pubsub.forget(client);
  server.tracking.disable(client);
  server.watchedKeys.endTransaction(client);
  server.authentication.reset(client);
  const [database] = server.context.keyspace.databases;
  if (database !== undefined) client.db = database;
  client.resp = 2;
  client.identity.name = '';
  client.options = new ClientModes();
}

export const CONNECTION_COMMANDS = [ping, echo, select, auth, hello, quit, reset];
