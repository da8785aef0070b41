/** Debugging sessions: their effect on other clients and on the data. */
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { BytesClient } from '../../../helpers/bytes-client.js';
import { type StartedServer, startServer } from '../../../helpers/server.js';
import { encodeRequest } from '../../../helpers/wire.js';

const WRITES = "redis.call('incr', 'n')\nredis.call('incr', 'n')\nreturn redis.call('get', 'n')";
const STOPPED_AT_1 =
  "*2\r\n+* Stopped at 1, stop reason = step over\r\n+-> 1   redis.call('incr', 'n')\r\n";
const STOPPED_AT_2 =
  "*4\r\n+<command> incr n\r\n+<reply> 1\r\n+* Stopped at 2, stop reason = step over\r\n+-> 2   redis.call('incr', 'n')\r\n";

interface Debugger {
  readonly client: BytesClient;
  /** Sends a debugger command, and resolves to the output. */
  say(...words: string[]): Promise<string>;
  /** Output since the last command. */
  hear(): Promise<string>;
}

function debuggerOf({ server }: StartedServer): Debugger {
  const client = new BytesClient(server.engine);
  let heard = 0;
  const hear = async () => {
    await setImmediate();
    const text = client.text.slice(heard);
    heard = client.text.length;
    return text;
  };
  const say = (...words: string[]) => {
    client.write(encodeRequest(words).toString('latin1'));
    return hear();
  };
  return { client, say, hear };
}

/** Starts a server and a session that is stopped at the first line of a script. */
async function debugging(
  t: Test,
  mode: 'YES' | 'SYNC',
  script = WRITES,
): Promise<StartedServer & { debug: Debugger }> {
  const started = await startServer(t);
  const debug = debuggerOf(started);
  await debug.say('SCRIPT', 'DEBUG', mode);
  t.match(await debug.say('EVAL', script, '0'), 'Stopped at 1');
  return { ...started, debug };
}

t.test('with SCRIPT DEBUG SYNC all other clients wait', async (t) => {
  const started = await debugging(t, 'SYNC');
  const other = debuggerOf(started);
  t.equal(await started.debug.say('s'), STOPPED_AT_2);
  t.equal(await other.say('GET', 'n'), '');
  t.equal(await other.say('NOSUCH'), '');
  t.match(await started.debug.say('c'), '*1\r\n+<endsession>\r\n$1\r\n2\r\n');
  t.match(await other.hear(), /^\$1\r\n2\r\n-ERR unknown command 'NOSUCH'/);
});

t.test('a SYNC session ends when its client disconnects, and the script continues', async (t) => {
  const { debug, server } = await debugging(t, 'SYNC');
  const reply = server.client().call('GET', 'n');
  debug.client.disconnect();
  t.equal(await reply, '2');
});

t.test(
  'with SCRIPT DEBUG YES other clients are served, and do not see changes of the script',
  async (t) => {
    const { debug, call, server } = await debugging(t, 'YES');
    t.equal(await debug.say('s'), STOPPED_AT_2);
    t.equal(await call('GET', 'n'), null);
    t.equal(await call('SET', 'n', '70'), 'OK');
    t.match(await debug.say('c'), '*1\r\n+<endsession>\r\n$1\r\n2\r\n');
    t.equal(debug.client.isClosed, true);
    t.equal(await call('GET', 'n'), '70');
    t.equal(server.engine.context.stats.snapshots, 1, 'it counts as a fork');
  },
);

t.test('a client that debugs on a copy is not in CLIENT LIST', async (t) => {
  const { debug, call } = await debugging(t, 'YES');
  t.match(await call('INFO', 'clients'), 'connected_clients:0\r\n');
  debug.client.disconnect();
  t.match(await call('INFO', 'clients'), 'connected_clients:0\r\n');
});

t.test(
  'a copy has values of all types with expire times, and the same selected database',
  async (t) => {
    const started = await startServer(t);
    const { call } = started;
    await call('SELECT', '3');
    await call('SET', 's', 'text', 'EX', '100');
    await call('RPUSH', 'l', 'a', 'b');
    await call('HSET', 'h', 'f', 'v');
    await call('ZADD', 'z', '1', 'm');
    await call('SADD', 'e', '1');
    await call('XADD', 'x', '1-1', 'f', 'v');
    await call(
      'FUNCTION',
      'LOAD',
      "#!lua name=lib\nredis.register_function('f', function() return 1 end)",
    );
    const debug = debuggerOf(started);
    await debug.say('SELECT', '3');
    await debug.say('SCRIPT', 'DEBUG', 'YES');
    await debug.say('EVAL', 'return 1', '0');
    const said = async (...words: string[]) => (await debug.say('r', ...words)).split('\r\n')[2];
    t.equal(await said('get', 's'), '+<reply> "text"');
    t.equal(await said('ttl', 's'), '+<reply> 100');
    t.equal(await said('lrange', 'l', '0', '-1'), '+<reply> ["a","b"]');
    t.equal(await said('hgetall', 'h'), '+<reply> ["f","v"]');
    t.equal(await said('zscore', 'z', 'm'), '+<reply> "1"');
    t.equal(await said('smembers', 'e'), '+<reply> ["1"]');
    t.equal(await said('xrange', 'x', '-', '+'), '+<reply> [["1-1",["f","v"]]]');
  },
);

t.test('two clients can debug with SCRIPT DEBUG YES at the same time', async (t) => {
  const started = await startServer(t);
  const [one, two] = [debuggerOf(started), debuggerOf(started)];
  for (const debug of [one, two]) {
    await debug.say('SCRIPT', 'DEBUG', 'YES');
    t.equal(await debug.say('EVAL', WRITES, '0'), STOPPED_AT_1);
  }
  t.equal(await one.say('s'), STOPPED_AT_2);
  t.equal(await two.say('s'), STOPPED_AT_2);
  t.match(await one.say('c'), '$1\r\n2\r\n');
  t.match(await two.say('c'), '$1\r\n2\r\n');
});

t.test('server.close() ends a session of SCRIPT DEBUG SYNC', async (t) => {
  const { debug, server } = await debugging(t, 'SYNC');
  await debug.say('s');
  await server.close();
  t.equal(debug.client.isClosed, true);
});

t.test('server.close() ends a session of SCRIPT DEBUG YES', async (t) => {
  const { debug, server } = await debugging(t, 'YES');
  await server.close();
  t.equal(debug.client.isClosed, true);
});

t.test('a debugger command can arrive in several parts', async (t) => {
  const { debug } = await debugging(t, 'SYNC', 'local a = 1\nreturn a');
  for (const piece of ['*', '1\r', '\n$4', '\r\nst', 'ep', '\r']) debug.client.write(piece);
  t.equal(await debug.hear(), '');
  debug.client.write('\n');
  t.match(await debug.hear(), '* Stopped at 2');
});

t.test('malformed input ends the session', async (t) => {
  const wrong = ['step\r\n', '\r\n', '*0\r\n', '*-1\r\n', '*1\r\n$0\r\n\r\n', '*1\r\n:5\r\n'];
  for (const bytes of [...wrong, '*1\r\n$1\r\nwxx', '*99999999\r\n', '*1\r\n$99999999\r\n']) {
    const { debug } = await debugging(t, 'SYNC', 'local a = 1\nreturn a');
    debug.client.write(bytes);
    const end = '*1\r\n+<endsession>\r\n-ERR protocol error script: on @user_script:1.\r\n';
    t.equal(await debug.hear(), end, JSON.stringify(bytes));
    t.equal(debug.client.isClosed, true);
  }
});

t.test('SCRIPT DEBUG NO turns debugging off, RESET does not', async (t) => {
  const debug = debuggerOf(await startServer(t));
  await debug.say('SCRIPT', 'DEBUG', 'SYNC');
  await debug.say('SCRIPT', 'DEBUG', 'NO');
  t.equal(await debug.say('EVAL', 'return 7', '0'), ':7\r\n');
  await debug.say('SCRIPT', 'DEBUG', 'SYNC');
  await debug.say('RESET');
  t.match(await debug.say('EVAL', 'return 7', '0'), '* Stopped at 1');
});

t.test('SCRIPT DEBUG does not apply to FCALL', async (t) => {
  const started = await startServer(t);
  await started.call(
    'FUNCTION',
    'LOAD',
    "#!lua name=lib\nredis.register_function('f', function() return 1 end)",
  );
  const debug = debuggerOf(started);
  await debug.say('SCRIPT', 'DEBUG', 'SYNC');
  t.equal(await debug.say('FCALL', 'f', '0'), ':1\r\n');
});

t.test('a script in a transaction can be debugged', async (t) => {
  const debug = debuggerOf(await startServer(t));
  await debug.say('SCRIPT', 'DEBUG', 'SYNC');
  await debug.say('MULTI');
  t.equal(await debug.say('EVAL', 'return 1', '0'), '+QUEUED\r\n');
  t.match(await debug.say('EXEC'), '* Stopped at 1');
  t.match(await debug.say('s'), '+<endsession>\r\n:1\r\n');
  t.equal(debug.client.isClosed, true);
});

t.test('evaluated code has a time limit', async (t) => {
  const started = await debugging(t, 'SYNC', 'return 1');
  let elapsed = 0;
  started.clock.elapsedMs = () => (elapsed += 10);
  t.equal(
    await started.debug.say('e', 'while true do end'),
    '*1\r\n+<error> the evaluation took too long\r\n',
  );
});

t.test(
  'a debugged script that runs for too long is BUSY for other clients, which can kill it',
  async (t) => {
    const started = await debugging(t, 'SYNC', 'local a = 1\nwhile true do a = a + 1 end');
    let elapsed = 0;
    started.clock.elapsedMs = () => (elapsed += 10);
    t.equal(await started.debug.say('c'), '');
    elapsed += 5000;
    t.match(await debuggerOf(started).say('PING'), /^-BUSY /);
    t.equal(await debuggerOf(started).say('SCRIPT', 'KILL'), '+OK\r\n');
    await started.clock.advance(1);
    t.match(await started.debug.hear(), /^\*1\r\n\+<endsession>\r\n-ERR .*Script killed by user/);
  },
);

t.test('a table that contains itself many times is truncated', async (t) => {
  const lines = ['local t = {}', 'for i = 1, 20 do t[i] = t end', 'return 1'];
  const { debug } = await debugging(t, 'SYNC', lines.join('\n'));
  await debug.say('b', '3');
  await debug.say('c');
  t.match(await debug.say('p', 't'), '*2\r\n+<value> {{{{{{{{{{<max recursion level reached!');
});
