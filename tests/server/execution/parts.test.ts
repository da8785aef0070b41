/** The classes of `server/execution/`, tested without a server. */
import t, { type Test } from 'tap';
import { command } from '../../../datatypes/command/command.js';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { NOAUTH } from '../../../protocol/refusals/clients.js';
import { SYNTAX_ERROR } from '../../../protocol/refusals/common.js';
import { LOADING } from '../../../protocol/refusals/persistence.js';
import { BUSY_WITH_SCRIPT } from '../../../protocol/refusals/scripts.js';
import { Request } from '../../../protocol/request.js';
import type { CommandSpec } from '../../../protocol/spec.js';
import { ClientCall } from '../../../server/clients/call.js';
import { HeldClients } from '../../../server/clients/held-clients.js';
import type { Client } from '../../../server/clients/state/client.js';
import { type CommandEntry, CommandTable } from '../../../server/command-table/table.js';
import { Accounting } from '../../../server/execution/accounting.js';
import { Executor } from '../../../server/execution/executor.js';
import { Gate, type GateParts } from '../../../server/execution/gate.js';
import { Timing } from '../../../server/execution/timing.js';
import { UnitTime } from '../../../server/execution/unit-time.js';
import { WatchedKeys } from '../../../server/execution/watched-keys.js';
import { CommandLog } from '../../../server/metrics/command-log.js';
import { connectClient, makeClients, makeReplies, startContext } from '../../helpers/context.js';
import { setString } from '../../helpers/keyspace.js';

const SPEC: CommandSpec = {
  name: 'read',
  group: 'string',
  since: '1.0.0',
  arity: 2,
  flags: ['readonly', 'fast'],
  complexity: 'O(1)',
  summary: 'Reads.',
};

/** Commands for the tests: one that replies, one with an error reply, one that throws an exception. */
const COMMANDS = new CommandTable([
  command(SPEC, (call) => call.reply.integer(call.argc)),
  command({ ...SPEC, name: 'refuse' }, () => {
    throw SYNTAX_ERROR;
  }),
  command({ ...SPEC, name: 'write', flags: ['write'] }, (call) => {
    call.reply.integer(1);
    throw new Error('oh');
  }),
]);

const entryOf = (name: string) => COMMANDS.named(name) as CommandEntry;

/** Parts for a gate that refuses nothing, except for the given ones. */
function openParts(reasons: Partial<GateParts> = {}): GateParts {
  return {
    dialectCommands: { moduleHints: { note() {} }, pinnedFor: () => null, unknown: () => null },
    rules: { appliesTo: () => false },
    access: { refuse: () => null },
    clients: { closeNow() {} },
    redirects: null,
    pause: { scope: null },
    maxmemory: { refuse: () => null },
    expiryPolicy: { varies: false },
    rdbSave: { refusesWrites: false },
    aof: { diskError: null },
    replication: { replicas: { lacksMinReplicas: false } },
    replicaLimits: {
      isStale: false,
      redirects: () => false,
      redirect: () => null,
      refuseStale: () => null,
      refuseWrite: () => null,
    },
    monitors: { count: 0 },
    tracking: { clientCount: 0, limit() {} },
    ...reasons,
  };
}

t.test('Gate checks the reasons to refuse a request in the order of Valkey', async (t) => {
  const { context } = startContext(t);
  const { client } = connectClient(makeClients(context));
  client.limits.authenticated = false;
  context.dataset.beginLoad('blocking');
  const gate = new Gate(context, openParts());
  const refusal = (...request: string[]) =>
    gate.refuse(client, COMMANDS.named(request[0] ?? ''), Request.of(request));
  t.equal(refusal('read', 'k'), NOAUTH);
  client.limits.authenticated = true;
  t.equal(refusal('read')?.message, "ERR wrong number of arguments for 'read' command");
  t.equal(refusal('read', 'k'), LOADING);
  t.equal(
    refusal('none', 'k')?.message,
    "ERR unknown command 'none', with args beginning with: 'k' ",
  );
});

t.test(
  'Gate refuses commands while a slow script runs, and writes when the disk fails',
  async (t) => {
    const { context } = startContext(t);
    const { client } = connectClient(makeClients(context));
    const gate = new Gate(context, openParts({ aof: { diskError: 'No space left on device' } }));
    const refusal = (name: string) => gate.refuse(client, entryOf(name), Request.of([name, 'k']));
    t.equal(refusal('read'), null);
    t.match(refusal('write')?.message, /^MISCONF .*No space left on device/);
    t.equal(gate.allowsFastPath(client), false);
    context.busy = BUSY_WITH_SCRIPT;
    t.equal(refusal('read'), BUSY_WITH_SCRIPT);
  },
);

/** Creates an executor with a gate that refuses nothing, and without monitors. */
function startExecutor(t: Test) {
  const { context, clock, logged } = startContext(t);
  const clients = makeClients(context);
  const accounting = new Accounting(context, new CommandLog(context.config.values, context.arena));
  const executor = new Executor(context, {
    commands: COMMANDS,
    dialectCommands: {
      pinnedFor: () => null,
      refused: (_call, _entry, refusal) => refusal,
      reworded: (refusal) => refusal,
    },
    clients,
    replies: makeReplies(context, clients),
    pushes: { isWaiting: false, release() {} },
    gate: new Gate(context, openParts()),
    redirects: null,
    replicaLimits: { holds: () => false, isReadOnlyFor: () => false },
    primaryStream: { holds: () => false, requestFailed() {} },
    replication: { refuseReply() {} },
    access: { isLimited: () => false, allowsAtOnce: () => true, refuseQueued: () => null },
    maxmemory: { hasRoomFor: () => true },
    pause: { scope: null, held: new HeldClients(clients), holds: () => false },
    snapshotWait: { holds: () => false, reclaim: () => {} },
    expiryPolicy: { varies: false, choose() {} },
    watchedKeys: new WatchedKeys(context, clients),
    monitors: { count: 0, feed() {} },
    tracking: { clientCount: 0, remember() {} },
    accounting,
    hotKeys: { gap: 0, sample() {} },
    unitTime: { begin() {}, end() {} },
    makeCall: (client: Client, reply = clients.reply) => new ClientCall(context, client, reply),
  });
  const { client } = connectClient(clients);
  /** Runs requests in one turn. Returns the replies as a byte string. */
  const run = (...requests: string[][]): string => {
    executor.beginTurn(clock.elapsedMs());
    clients.serving = client;
    for (const request of requests) executor.serve(client, Request.of(request));
    clients.serving = null;
    executor.endTurn();
    return clients.reply.consume((bytes, start, end) => bytes.toString('latin1', start, end));
  };
  return { context, executor, client, run, logged };
}

t.test('Executor counts calls and failures, and continues after an exception', async (t) => {
  const { context, client, run, logged } = startExecutor(t);
  t.equal(run(['read', 'k'], ['refuse', 'k']), ':2\r\n-ERR syntax error\r\n');
  t.strictSame([entryOf('read').calls, entryOf('refuse').failedCalls], [1, 1]);
  t.match(
    run(['write', 'k'], ['read', 'k']),
    /^-ERR .*\r\n:2\r\n$/,
    'the incomplete reply is discarded',
  );
  t.matchStrict(logged, [/^Unexpected error in command 'write': Error: oh/]);
  t.equal(context.stats.commandsProcessed, 4);
  t.equal(client.stats.commandsProcessed, 4);
});

t.test('Timing divides the time of a turn between its short commands', async (t) => {
  const { context, clock } = startContext(t);
  const timing = new Timing(context);
  const [one, other] = [new CommandTable([command(SPEC, () => {})]), COMMANDS].map(
    (table) => table.named('read') as CommandEntry,
  );
  if (one === undefined || other === undefined) throw new Error('There is no such command');
  const before = other.usec;
  timing.beginTurn(clock.elapsedMs());
  t.notOk(timing.addToBatch(one, 10), 'the first call is timed by itself');
  t.ok(timing.addToBatch(one, 10));
  t.ok(timing.addToBatch(other, 10));
  await clock.advance(4);
  timing.endTurn();
  t.strictSame([one.usec, other.usec - before, context.stats.commandsUsec], [2000, 2000, 4000]);
  context.config.set([['latency-monitor-threshold', '1']]);
  t.equal(timing.isShort(one, Request.of(['read', 'k'])), false, 'single calls must be measured');
});

t.test('Accounting adds a slow command to the command log, and its latency', async (t) => {
  const { context } = startContext(t, {
    'commandlog-execution-slower-than': '1000',
    'latency-monitor-threshold': '5',
  });
  const log = new CommandLog(context.config.values, context.arena);
  const accounting = new Accounting(context, log);
  const clients = makeClients(context);
  const call = new ClientCall(context, connectClient(clients).client, clients.reply);
  call.request = Request.of(['read', 'k']);
  accounting.record(call, entryOf('read'), 999, 10);
  accounting.record(call, entryOf('read'), 7000, 10);
  t.strictSame(
    log.latest('slow', 10).map(({ amount, address }) => [amount, address]),
    [[7000, '127.0.0.1:0']],
  );
  t.equal(context.latency.events.get('fast-command')?.worstMs, 7);
  log.reset('slow');
});

t.test('UnitTime is constant in a transaction, and advances in a slow script', async (t) => {
  const { context, clock } = startContext(t);
  const time = new UnitTime(context, () => 3);
  const start = time.micros;
  time.begin(clock.elapsedMs());
  await clock.advance(20);
  t.equal(time.micros, start);
  context.busy = BUSY_WITH_SCRIPT;
  t.equal(time.micros, start + 23_000);
  context.busy = null;
  time.end();
  t.equal(time.micros, start + 20_000);
});

t.test('WatchedKeys detects watched keys that have changed or expired', async (t) => {
  const { context, clock } = startContext(t);
  const clients = makeClients(context);
  const watched = new WatchedKeys(context, clients);
  const [a, b, c] = [1, 2, 3].map(() => connectClient(clients).client);
  if (a === undefined || b === undefined || c === undefined) throw new Error('No clients');
  const database = context.keyspace.databases[0] as Database;
  setString(database, 'short', 'v', 10);
  watched.watch(a, Buffer.from('k'));
  watched.watch(b, Buffer.from('short'));
  watched.watch(c, Buffer.from('other'));
  context.effects.changed(database, Buffer.from('k'), 1);
  await clock.advance(11);
  context.refreshClock();
  t.strictSame(
    [a, b, c].map(({ transaction }) => transaction?.watchedKeyChanged),
    [true, false, false],
  );
  t.strictSame(
    [a, b, c].map((client) => watched.hasExpiredSince(client)),
    [false, true, false],
  );
  for (const client of [b, c]) clients.closeNow(client);
  t.strictSame([watched.keyCount, watched.clientCount], [0, 0]);
  t.equal(context.effects.hasListeners, false);
});
