/** Commands of modules that work in steps, or sleep. */
import t from 'tap';
import { command, refusal } from '../../modules/module.js';
import { startServer } from '../helpers/server.js';
import { until } from '../helpers/until.js';

const TIMED_OUT = refusal('ERR', 'too late');

/** `WORK spin|sleep timeout` goes on until `finish` is called. */
async function start(t, options = {}) {
  const state = { running: 0, isDone: false, wakes: [] };
  const work = command({ name: 'WORK', arity: 3, flags: [] }, (call, host) => {
    const sleeps = call.is(1, 'sleep');
    function* steps() {
      state.running++;
      try {
        while (!state.isDone) yield sleeps ? (wake) => state.wakes.push(wake) : undefined;
        return (reply) => reply.ok();
      } finally {
        state.running--;
      }
    }
    host.replyInSteps(call, steps(), { timeoutMs: call.int(2), timedOut: TIMED_OUT });
  });
  const may = command({ name: 'MAY', arity: 3, flags: [] }, (call, host) =>
    call.reply.integer(Number(host.callerOf(call).mayAccess(call.text(2), call.text(1)))),
  );
  const modules = [{ name: 'mine', version: 1, commands: [work, may] }];
  const finish = () => {
    state.isDone = true;
    for (const wake of state.wakes) wake();
  };
  return { ...(await startServer(t, { modules, ...options })), state, finish };
}

t.test('many clients wait at once, with their pipelines, and outside the slow log', async (t) => {
  const config = { 'slowlog-log-slower-than': 200_000 };
  const { call, finish, server, state } = await start(t, { clock: 'system', config });
  const replies = Array.from({ length: 50 }, (_, i) => {
    const client = server.client();
    return [client.call('WORK', i % 2 ? 'spin' : 'sleep', 0), client.call('INCR', 'n')];
  });
  await until(() => state.running === 50);
  await t.rejects(call('WORK', 'spin', 250), /too late/);
  t.equal(await call('GET', 'n'), null);
  finish();
  t.equal((await Promise.all(replies.flat())).filter((reply) => reply === 'OK').length, 50);
  t.equal(await call('GET', 'n'), '50');
  t.notOk((await call('SLOWLOG', 'GET')).some((entry) => entry[3][0] === 'WORK'));
});

t.test('the time limit holds in a transaction', async (t) => {
  const { call, state } = await start(t, { clock: 'system' });
  await t.rejects(call('EVAL', "return server.call('WORK', 'spin', 5)", 0), /too late/);
  t.equal(state.running, 0);
});

t.test('on a manual clock, the limit ends by its time or by real time', async (t) => {
  const { call, server, state } = await start(t);
  await t.rejects(call('WORK', 'sleep', 10), /too late/);
  const late = t.rejects(call('WORK', 'sleep', 3_600_000), /too late/);
  await server.clock.advance(3_600_000);
  await late;
  t.equal(state.running, 0);
});

t.test('work is given up when its client goes, or the server closes', async (t) => {
  const { call, server, state } = await start(t, { clock: 'system' });
  const client = server.client();
  const id = await client.call('CLIENT', 'ID');
  const killed = t.rejects(client.call('WORK', 'spin', 0), /Connection is closed/);
  await until(() => state.running === 1);
  await call('CLIENT', 'KILL', 'ID', id);
  await until(() => state.running === 0);
  const closed = t.rejects(
    server.client().call('WORK', 'sleep', 3_600_000),
    /Connection is closed/,
  );
  await until(() => state.running === 1);
  await server.close();
  await Promise.all([killed, closed]);
  t.equal(state.running, 0);
});

t.test('a prefix is allowed only if every key with it is', async (t) => {
  const { call, server } = await start(t);
  const patterns = ['~doc:*', '%R~log*', '~one', '~a?', '~star\\*', '~b[*', '(~other:* +get)'];
  await call('ACL', 'SETUSER', 'ann', 'on', 'nopass', '+@all', ...patterns);
  const client = server.client();
  await client.call('AUTH', 'ann', 'any');
  const prefixes = ['doc:', 'doc:1', 'log', 'doc', '', 'one', 'ab', 'star*', 'b*', 'other:'];
  const allowed = async (access) => {
    const replies = await Promise.all(prefixes.map((one) => client.call('MAY', access, one)));
    return prefixes.filter((_, i) => replies[i] === 1);
  };
  t.strictSame(await allowed('read'), ['doc:', 'doc:1', 'log']);
  t.strictSame(await allowed('write'), ['doc:', 'doc:1']);
});
