/** The classes of `server/network/`, tested without a server or sockets. */
import t, { type Test } from 'tap';
import { command } from '../../../datatypes/command/command.js';
import type { CommandSpec } from '../../../protocol/spec.js';
import type { Client } from '../../../server/clients/state/client.js';
import { CommandTable } from '../../../server/command-table/table.js';
import { Input } from '../../../server/network/input.js';
import { RoundRobin } from '../../../server/network/round-robin.js';
import { connectClient, makeClients, makeReplies, startContext } from '../../helpers/context.js';
import { until } from '../../helpers/until.js';

const SPEC: CommandSpec = {
  name: 'say',
  group: 'connection',
  since: '1.0.0',
  arity: 2,
  flags: ['fast'],
  complexity: 'O(1)',
  summary: 'Says.',
};

function startInput(t: Test, settings = {}) {
  const { context, clock } = startContext(t, settings);
  const clients = makeClients(context);
  const replies = makeReplies(context, clients);
  const served: string[] = [];
  const executor = {
    timing: { lastReadMs: 0, notePipeline: () => {} },
    serve: (client: Client, request: { argument(i: number): Uint8Array }) => {
      const word = Buffer.from(request.argument(1)).toString();
      if (word === 'block') client.blocked = true;
      served.push(`${client.id}: ${word}`);
    },
  };
  const resumed: Client[] = [];
  const snapshotWait = { stopsReading: () => false };
  const roundRobin = new RoundRobin(context, { replies, executor, snapshotWait }, (client) => {
    resumed.push(client);
    input.runPending(client);
  });
  const commands = new CommandTable([command(SPEC, () => {})]);
  const input = new Input(context, { commands, clients, replies, executor }, roundRobin);
  const receive = (client: Client, text: string) => {
    const bytes = Buffer.from(text);
    input.receive(client, bytes, bytes.length);
    bytes.fill(0);
  };
  return { context, clock, clients, replies, input, roundRobin, served, resumed, receive };
}

t.test('Input runs complete requests, and keeps an incomplete one', async (t) => {
  const { clients, served, receive } = startInput(t);
  const { client } = connectClient(clients);
  receive(client, '*2\r\n$3\r\nsay\r\n$1\r\na\r\nsay b\r\n*2\r\n$3\r\nsay\r\n$5\r\nhel');
  t.strictSame(served, ['2: a', '2: b']);
  receive(client, 'lo\r\n');
  t.strictSame([served.at(-1), client.input.unreadBytes], ['2: hello', 0]);
});

t.test('Input runs the requests after a blocked one later', async (t) => {
  const { clients, input, served, receive } = startInput(t);
  const { client } = connectClient(clients);
  receive(client, 'say block\r\nsay after\r\n');
  t.strictSame(served, ['2: block']);
  client.blocked = false;
  input.runPending(client);
  t.strictSame(served, ['2: block', '2: after']);
});

t.test(
  'Input replies to an invalid request with an error, and closes the connection',
  async (t) => {
    const { clients, replies, receive } = startInput(t);
    const { client, transport } = connectClient(clients);
    receive(client, '*1\r\nx\r\n');
    replies.flush();
    t.strictSame(
      [transport.text, client.closing],
      ["-ERR Protocol error: expected '$', got 'x'\r\n", true],
    );
  },
);

t.test('Input closes a client that sends more than client-query-buffer-limit', async (t) => {
  const { context, clients, receive } = startInput(t, { 'client-query-buffer-limit': '1mb' });
  const { client, transport } = connectClient(clients);
  receive(client, `*2\r\n$3\r\nsay\r\n$2000000\r\n${'x'.repeat(1_100_000)}`);
  t.strictSame([transport.isClosed, context.stats.queryBufferLimitDisconnections], [true, 1]);
});

t.test(
  'RoundRobin ends a turn after 16 KB and 400 requests, and serves other clients',
  async (t) => {
    const { clients, served, resumed, receive } = startInput(t);
    const [one, other] = [connectClient(clients).client, connectClient(clients).client];
    const padding = 'x'.repeat(100);
    receive(one, `say ${padding}\r\n`.repeat(1000));
    t.equal(served.length, 400);
    t.equal(one.input.awaitsTurn, true);
    receive(other, 'say hello\r\n');
    t.equal(served.at(-1), '3: hello');
    while (one.input.awaitsTurn) await new Promise((resolve) => setImmediate(resolve));
    t.equal(served.length, 1001);
    t.strictSame(resumed, [one, one]);
  },
);

t.test('RoundRobin runs a short pipeline in one turn', async (t) => {
  const { clients, served, receive } = startInput(t);
  receive(connectClient(clients).client, 'say a\r\n'.repeat(2000));
  t.equal(served.length, 2000);
});

t.test(
  'RoundRobin keeps iterations short while something is urgent, and loses no request',
  async (t) => {
    const { clients, context, receive, roundRobin, served } = startInput(t);
    const [whole, split] = [connectClient(clients).client, connectClient(clients).client];
    receive(split, '*2\r\n$3\r\nsay\r\n$5\r\nsp');
    context.stats.turnsUsec += 5000;
    receive(whole, 'say early\r\n');
    roundRobin.urgency = 1;
    receive(whole, 'say late\r\n');
    receive(split, 'lit\r\n');
    t.strictSame(served, ['2: early']);
    await until(() => served.length > 1);
    t.strictSame(served, ['2: early', '2: late', '3: split']);
  },
);
