/** The inputs behind the security fixes of Valkey 9.2.2. That of a Sentinel's hellos is in tests/replication/sentinel. */
import t from 'tap';
import { createCluster } from '../../in-process/index.js';
import { RdbWriter } from '../../persistence/rdb/writer.js';
import { lineWords } from '../../protocol/split-words.js';
import { configurationLines, readDirective } from '../../replication/sentinel/configuration.js';
import { Sentinel } from '../../replication/sentinel/sentinel.js';
import { Config } from '../../server/config/config.js';
import { rewrittenText } from '../../server/config/rewrite.js';
import { closing } from '../helpers/closing.js';
import { runSession } from '../helpers/debugger-session.js';
import { dumpPayload } from '../helpers/dump-payload.js';
import { startServer } from '../helpers/server.js';
import { ask, connect } from '../helpers/wire.js';

t.test('SCRIPT DEBUG concerns only its own client (CVE-2026-125939)', async (t) => {
  const { port } = await startServer(t, { listen: true });
  const other = await connect(port);
  await other.send(['SCRIPT', 'DEBUG', 'YES']);
  t.equal(`${await ask(port, 'EVAL', 'return 1', '0')}`, ':1\r\n');
  other.close();
  const session = {
    name: '',
    mode: 'yes',
    before: [],
    begin: ['EVAL', 'return 7', '0'],
    commands: ['continue'],
  } as const;
  t.match((await runSession(port, session)).join(''), /Stopped at 1.*<endsession>/s);
});

t.test('RESTORE rejects a hash that repeats an expired field (CVE-2026-125940)', async (t) => {
  const { call } = await startServer(t);
  const hashOf = (...fields: string[]) => {
    const pairs = fields.map((field) => Buffer.from(`\x01${field}\x01v\x01${'\0'.repeat(7)}`));
    return dumpPayload(22, Buffer.concat([Buffer.of(fields.length), ...pairs]));
  };
  t.equal(await call('RESTORE', 'sound', 0, hashOf('a', 'b')), 'OK');
  await t.rejects(call('RESTORE', 'k', 0, hashOf('a', 'a')), /Bad data format/);
});

t.test('FUNCTION RESTORE rejects a library of 4 GiB (CVE-2026-125941)', async (t) => {
  const { call } = await startServer(t);
  const body = new RdbWriter(null);
  body.byte(0xc3);
  body.length(2);
  body.length(2 ** 32 + 1);
  body.raw(Buffer.from('\0#'));
  await t.rejects(call('FUNCTION', 'RESTORE', dumpPayload(245, body.take())), /^ERR/);
  t.strictSame(await call('FUNCTION', 'LIST'), []);
});

t.test('the debugger prints a deep table after failed evaluations (CVE-2026-125943)', async (t) => {
  const { port } = await startServer(t, { listen: true });
  const begin = ['EVAL', `local t = ${'{'.repeat(15)}7${'}'.repeat(15)}\nreturn 1`, '0'];
  const commands = ['step', ...Array(100).fill('eval )'), 'print t', 'continue'];
  const heard = await runSession(port, { name: '', mode: 'sync', before: [], begin, commands });
  t.match(heard.at(-2), '{{{{<max recursion level reached');
});

t.test('an odd host name stays one word in sentinel.conf (CVE-2026-125945)', async (t) => {
  const host = { resolve: () => '', isResolving: () => false, save() {}, log() {}, publish() {} };
  for (const name of ['a\nsentinel notification-script m /bin/sh', 'a b', "a'b", 'a"b', '#a']) {
    const sentinel = new Sentinel(host);
    Object.assign(sentinel.state.settings, { resolveHostnames: true, announceHostnames: true });
    readDirective(sentinel.state, ['monitor', 'm', name, '6379', '1']);
    sentinel.receiveHello(`${name},26379,${'b'.repeat(40)},0,m,${name},6379,0`);
    const text = rewrittenText('', new Config(), { sentinel: configurationLines(sentinel.state) });
    const named = text
      .split('\n')
      .map(lineWords)
      .filter((words) => words[2] === 'm' && words.length > 4);
    t.strictSame(
      named.map((words) => words.slice(1, 4)),
      [
        ['monitor', 'm', name],
        ['known-sentinel', 'm', name],
      ],
    );
  }
});

t.test('HSETEX rejects a negative number of fields (CVE-2026-125946)', async (t) => {
  const { call } = await startServer(t);
  for (const rest of [['-9223372036854775808'], ['-9223372036854775807', 'f', 'v']])
    await t.rejects(
      call('HSETEX', 'k', 'NX', 'EX', 100, 'FIELDS', ...rest),
      /numfields should be greater than 0/,
    );
  t.equal(await call('DBSIZE'), 0);
});

for (const emulate of ['valkey', 'valkey@9.1', 'redis']) {
  t.test(`a script cannot call CLUSTER REPLICATE (CVE-2026-125947): ${emulate}`, async (t) => {
    const cluster = closing(
      t,
      await createCluster({ clock: 'manual', emulate, shards: 1, replicas: 1 }),
    );
    const script = "return redis.call('CLUSTER', 'REPLICATE', 'NO', 'ONE')";
    await t.rejects(cluster.nodes[1].call('EVAL', script, 0), /not allowed from script/);
  });
}
