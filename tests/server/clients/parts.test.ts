/** The classes of `server/clients/`, tested without a server. */
import t, { type Test } from 'tap';
import { WRONG_PASSWORD } from '../../../protocol/refusals/clients.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import { Acl } from '../../../server/acl/acl.js';
import { DEFAULT_USER } from '../../../server/acl/user.js';
import { Authentication } from '../../../server/clients/authentication.js';
import { Denials } from '../../../server/clients/denials.js';
import { ClientEviction } from '../../../server/clients/eviction.js';
import { HeldClients } from '../../../server/clients/held-clients.js';
import { ClientPause } from '../../../server/clients/pause.js';
import { memoryOf } from '../../../server/clients/state/memory.js';
import { CommandTable } from '../../../server/command-table/table.js';
import { COMMANDS } from '../../../server/commands/index.js';
import { connectClient, makeClients, makeReplies, startContext } from '../../helpers/context.js';

function startReplies(t: Test, settings = {}) {
  const started = startContext(t, settings);
  const clients = makeClients(started.context);
  return { ...started, clients, replies: makeReplies(started.context, clients) };
}

t.test('Clients numbers connections from 3, and notifies its listeners', async (t) => {
  const { context } = startContext(t);
  const clients = makeClients(context);
  clients.make(null);
  const events: string[] = [];
  clients.whenConnected(({ id }) => events.push(`+${id}`));
  clients.whenGone(({ id }) => events.push(`-${id}`));
  const { client, transport } = connectClient(clients);
  connectClient(clients);
  clients.closeNow(client);
  clients.forget(client);
  t.strictSame(events, ['+3', '+4', '-3']);
  t.strictSame([clients.size, clients.get(3), transport.isClosed], [1, undefined, true]);
  clients.isClosed = true;
  t.equal(connectClient(clients).client.closed, true, 'a closed server accepts no connection');
});

t.test('Clients counts the memory of the connected clients', async (t) => {
  const { context } = startContext(t);
  const clients = makeClients(context);
  const { client } = connectClient(clients);
  const alone = clients.countMemory();
  t.equal(alone, memoryOf(client));
  client.identity.name = 'x'.repeat(1000);
  t.equal(clients.countMemory(), alone + 1000);
  clients.closeNow(client);
  t.equal(clients.notedBytes, 0);
});

t.test('HeldClients resumes clients in the order in which they were held', async (t) => {
  const { context } = startContext(t);
  const clients = makeClients(context);
  const held = new HeldClients(clients);
  const [a, b, c] = [1, 2, 3].map(() => connectClient(clients).client);
  for (const client of [c, a, b]) if (client) held.hold(client);
  if (a) clients.closeNow(a);
  held.release();
  t.strictSame(
    [clients.toResume.next(), clients.toResume.next(), clients.toResume.next()],
    [c, b, undefined],
  );
  t.strictSame([b?.paused, c?.paused, held.size], [false, false, 0]);
});

t.test('Pause ends after the longest requested time', async (t) => {
  const changes: boolean[] = [];
  const { context, clock } = startContext(t, {}, {}, { pauseChanged: (is) => changes.push(is) });
  const pause = new ClientPause(context, { clients: makeClients(context), slotMigrations: null });
  pause.begin('client', 'all', 100);
  pause.begin('client', 'write', 50);
  t.equal(pause.scope, 'all', 'the wider scope stays');
  await clock.advance(99);
  t.equal(pause.longest?.remainingMs, 1);
  await clock.advance(1);
  t.strictSame([pause.scope, pause.longest, changes], [null, null, [true, true, false]]);
});

t.test('Replies sends the replies of a turn together, after earlier ones', async (t) => {
  const { clients, replies } = startReplies(t);
  const { client, transport } = connectClient(clients);
  replies.outputOf(client).integer(7);
  replies.begin(client);
  t.equal(transport.text, ':7\r\n');
  clients.serving = client;
  replies.outputOf(client).ok();
  replies.outputOf(client).integer(1);
  clients.serving = null;
  replies.end(client);
  t.equal(transport.text, ':7\r\n', 'replies wait for the end of the round');
  replies.flush();
  t.equal(transport.text, ':7\r\n+OK\r\n:1\r\n');
});

t.test('Replies.flushEarly sends what waits for the end of the round', async (t) => {
  const { clients, replies } = startReplies(t);
  const { client, transport } = connectClient(clients);
  replies.outputOf(client).integer(7);
  t.equal(transport.text, '');
  replies.flushEarly();
  t.equal(transport.text, ':7\r\n');
});

t.test('Replies.withCurrentClient writes replies for another client', async (t) => {
  const { clients, replies } = startReplies(t);
  const [one, other] = [connectClient(clients), connectClient(clients)];
  clients.serving = one.client;
  clients.reply.integer(1);
  replies.withCurrentClient(other.client, () => clients.reply.integer(2));
  clients.reply.integer(3);
  clients.serving = null;
  replies.end(one.client);
  replies.flush();
  t.strictSame([one.transport.text, other.transport.text], [':1\r\n:3\r\n', ':2\r\n']);
});

t.test('Replies.error counts the error, and closeAfter closes the connection', async (t) => {
  const { context, clients, replies } = startReplies(t);
  const { client, transport } = connectClient(clients);
  replies.error(client, SYNTAX_ERROR);
  replies.closeAfter(client);
  t.strictSame([transport.text, transport.isClosed], ['-ERR syntax error\r\n', true]);
  t.equal(context.stats.errorsByCode.get('ERR'), 1);
});

t.test('OutputLimits closes a client above the hard limit, or the soft one for long', async (t) => {
  const { context, clock, clients, replies, logged } = startReplies(t, {
    'client-output-buffer-limit': 'normal 100000 50000 2',
  });
  const [slow, slower] = [connectClient(clients), connectClient(clients)];
  slow.transport.heldBytes = 80_000;
  slower.transport.heldBytes = 200_000;
  for (const { client } of [slow, slower]) replies.limits.check(client);
  t.strictSame([slow.transport.isClosed, slower.transport.isClosed], [false, true]);
  await clock.advance(2000);
  context.refreshClock();
  replies.limits.check(slow.client);
  t.equal(slow.transport.isClosed, false);
  await clock.advance(1000);
  context.refreshClock();
  replies.limits.check(slow.client, true);
  t.equal(slow.transport.isClosed, true);
  t.match(logged.at(-1), /^Client id=2 .* closed for overcoming of output buffer limits\.$/);
});

t.test('ClientEviction closes the largest clients without CLIENT NO-EVICT', async (t) => {
  const { context } = startContext(t, { 'maxmemory-clients': '1mb' });
  const clients = makeClients(context);
  const eviction = new ClientEviction(context, clients);
  const connected = [900_000, 500_000, 700_000].map((bytes) => {
    const { client } = connectClient(clients);
    client.input.bytes = new Uint8Array(bytes);
    return client;
  });
  const [protectedOne] = connected;
  if (protectedOne) protectedOne.options.noEvict = true;
  eviction.check();
  t.strictSame(
    connected.map(({ closed }) => closed),
    [false, true, true],
  );
  t.equal(context.stats.evictedClients, 2);
});

t.test('Authentication requires the password once requirepass is set', async (t) => {
  const { context } = startContext(t);
  const { config } = context;
  const clients = makeClients(context);
  const acl = new Acl(context, new CommandTable(COMMANDS));
  const denials = new Denials(context, clients, acl.log);
  const accounts = { closeWithdrawn() {} };
  const authentication = new Authentication(config, { accounts, acl, clients, denials });
  const before = connectClient(clients).client;
  config.set([['requirepass', 'secret']]);
  const after = connectClient(clients).client;
  t.strictSame([before.limits.authenticated, after.limits.authenticated], [true, false]);
  const logIn = (password: string) =>
    authentication.authenticate(after, DEFAULT_USER, password, Buffer.from('auth'));
  t.throws(() => logIn('wrong'), WRONG_PASSWORD);
  t.equal(after.limits.authenticated, false);
  logIn('secret');
  t.equal(after.limits.authenticated, true);
});
