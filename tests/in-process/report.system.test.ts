/** What `server.report` records. The tests in tests/console open such files. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import t from 'tap';
import { Redis as InProcessRedis } from 'valkey-ts/ioredis';
import { kept, startCluster, startServer } from '../helpers/library.js';
import { temporaryFolder } from '../helpers/program.js';
import { recordingIn, reportOf } from '../helpers/reports.js';
import { untilReply } from '../helpers/until.js';

/** Each event as a line, without the handshakes of clients. */
const linesOf = ({ events }) =>
  events
    .filter(({ words = [] }) => !/^(hello|client|info)$/i.test(words[0] ?? ''))
    .map(({ atMs, fault, keys, reply, text, words }) =>
      [atMs, ...(words ?? keys), text ?? '=>', reply?.replaceAll('\r\n', ' ').trim(), fault]
        .filter((part) => part !== undefined && part !== '')
        .join(' '),
    );

for (const [name, connect] of Object.entries({
  socket: (server) => new Redis(server.url, { protocol: 2 }),
  'in-process': (server) => new InProcessRedis({ server, protocol: 2 }),
})) {
  t.test(`each request of a ${name} client has its reply`, async (t) => {
    const { call, clock, server } = await startServer(t, { listen: true, recordCommands: true });
    const redis = kept(t, connect(server));
    const large = 'x'.repeat(3_000_000);
    await redis.pipeline().set('big', large).get('big').incr('n').set('s', 1, 'PX', 50).exec();
    const blocked = Promise.all([redis.blpop('jobs', 0), redis.incr('n')]);
    await untilReply(() => server.commands.matching({ command: 'blpop' }).length, /1/);
    await clock.advance(60);
    await call('GET', 's');
    await call('RPUSH', 'jobs', 'a');
    await blocked;
    await redis.multi().incr('n').exec();
    const report = reportOf(t, server);
    t.strictSame(linesOf(report).slice(2), [
      '0 incr n => :1',
      '0 set s 1 PX 50 => +OK',
      '0 blpop jobs 0 =>',
      '0 clock advances by 60 ms',
      '51 s expired',
      '60 GET s => $-1',
      '60 RPUSH jobs a => :1',
      '60 blpop jobs 0 => *2 $4 jobs $1 a',
      '60 incr n => :2',
      '60 multi => +OK',
      '60 incr n => +QUEUED',
      '60 exec => *1 :3',
    ]);
    const [set, get] = report.events.filter(({ keys }) => keys[0] === 'big');
    t.equal(set.words[2].length + set.cutBytes, large.length);
    t.strictSame([get.reply.length, get.cutReplyBytes], [4064, large.length + 12 - 4064]);
    t.matchStrict(report.keys, [{ name: 'n' }, { name: 'big', value: { length: large.length } }]);
    t.notMatch(server.commands.all.map(({ name }) => name).join(), 'rpush');
  });
}

t.test('faults and restarts are recorded, and a reset begins anew', async (t) => {
  const { call, clock, server } = await startServer(t, { recordCommands: true });
  await call('SET', 'forgotten', 1);
  server.reset();
  const client = server.client();
  server.faults.fail({ times: 1 }, 'ERR no');
  await client.call('PING').catch(() => {});
  server.faults.delay({ times: 1 }, 30);
  await Promise.all([client.call('ECHO', 'late'), clock.advance(30)]);
  server.faults.freeze().remove();
  server.faults.drop({ times: 1, when: 'after' });
  await client.call('INCR', 'n').catch(() => {});
  await server.restart();
  await call('GET', 'n');
  t.strictSame(linesOf(reportOf(t, server)), [
    '0 PING => -ERR no injected',
    '0 ECHO late => delayed 30 ms',
    '0 clock advances by 30 ms',
    '30 ECHO late => $4 late delayed 30 ms',
    '30 fault: frozen',
    '30 fault: no longer frozen',
    '30 INCR n => dropped after it ran',
    '30 restarted',
    '30 GET n => $1 1',
  ]);
});

t.test('passwords are left out, also of replies', async (t) => {
  const config = { requirepass: 'hunter2-a', primaryauth: 'hunter2-b' };
  const { server } = await startServer(t, { config, recordCommands: true });
  const client = server.client();
  for (const line of [
    'AUTH hunter2-a',
    'HELLO 3 AUTH default hunter2-a',
    'CONFIG SET requirepass hunter2-c',
    'CONFIG GET requirepass MASTERAUTH maxmemory',
    'CONFIG GET *',
    'ACL SETUSER ada on >hunter2-d',
    'ACL SETUSER ada <hunter2-e',
    'ACL SETUSER ada (>hunter2-f',
    'ACL LIST',
    'ACL GENPASS',
    ...['MULTI', 'CONFIG GET *pass', 'EXEC'],
  ]) {
    await client.call(...line.split(' ')).catch(() => {});
  }
  const report = reportOf(t, server);
  t.equal(report.events.length, 13);
  t.notMatch(JSON.stringify(report), /hunter2|[\da-f]{64}/);
  t.match(linesOf(report).join('\n'), /masterauth \$10 \(redacted\) \$9 maxmemory \$1 0/);
});

t.test('passwords are left out of requests that are refused, and of their errors', async (t) => {
  const { server } = await startServer(t, { recordCommands: true });
  const client = server.client();
  const long = `hunter2-${'x'.repeat(200)}`;
  const requests = [
    'HELLO AUTH default hunter2',
    'HELLO 3 SETNAME auth AUTH default hunter2',
    'HELLO 3 AUTH ada wrong AUTH default hunter2',
    'CONFIG SET maxmemory requirepass hunter2',
    'CONFIG SET maxmemory rest-token hunter2',
    'CONFIG PUT masterauth hunter2',
    'ACL ADDUSER ada on >hunter2',
    'ACL DRYRUN default AUTH hunter2',
    'ACL SETUSER ada (+get >hunter2)',
    'COMMAND GETKEYS MIGRATE host 1 k 0 1 AUTH2 ada hunter2',
    'MIGRATE host 1 k 0 AUTH hunter2',
    `SENTINEL SET primary auth-pass ${long}`,
    ...['MULTI', 'ACL SETUSER ada <hunter2', 'EXEC'],
    ...['MULTI', 'ACL GENPASS 128', 'EXEC'],
  ].map((line) => line.split(' '));
  const errors = [];
  for (const words of [...requests, ['AUTH hunter2'], ['CONFIG', 'SET requirepass hunter2']]) {
    await client.call(...words).catch(({ message }) => errors.push(message));
  }
  const report = reportOf(t, server, { error: errors.join('\n') });
  t.equal(report.events.length, requests.length + 2);
  for (const line of [...linesOf(report), ...report.failure.split('\n')]) {
    t.notMatch(line, /hunter2|[\da-f]{32}/i);
  }
});

t.test('data that only looks like a password stays', async (t) => {
  const { server } = await startServer(t, { recordCommands: true });
  const [client, hash] = [server.client(), '12'.repeat(32)];
  for (const line of [`SET auth ${hash}`, 'MULTI', 'GET auth', 'EXEC', 'SETT auth 1']) {
    await client.call(...line.split(' ')).catch(() => {});
  }
  const lines = linesOf(reportOf(t, server)).join('\n');
  t.match(lines, `EXEC => *1 $64 ${hash}`);
  t.notMatch(lines, 'redacted');
});

t.test(
  'a report leaves idle times alone, so that a test evicts the same keys with it',
  async (t) => {
    const { call, clock, server } = await startServer(t, { data: { k: 'v' } });
    await clock.advance(50_000);
    reportOf(t, server);
    t.equal(await call('OBJECT', 'IDLETIME', 'k'), 50);
  },
);

t.test('a report has limits, and says what it lacks', async (t) => {
  const { call, server } = await startServer(t, { recordCommands: true });
  for (let i = 0; i < 10_050; i++) await call('SET', `k${i}`, 'v'.repeat(i < 200 ? 60_000 : 1));
  await call('SET', 'k0', 'used last');
  const { droppedEvents, droppedKeys, events, keys } = reportOf(t, server);
  t.strictSame([events.length, droppedEvents], [10_000, 51]);
  t.ok(droppedKeys > 0);
  t.equal(keys.length + droppedKeys, 10_050);
  t.equal(keys[0].name, 'k0');
  t.ok(JSON.stringify(keys).length < 5_200_000);
});

t.test('without recording it has the data, and no text can end an element', async (t) => {
  const text = '</script><script>alert("$&")</script>';
  const { server } = await startServer(t, { data: { [text]: text } });
  const path = server.report(join(temporaryFolder(t), 'r.html'), {
    title: text,
    error: `\x1b[31m${text}`,
  });
  t.notMatch(readFileSync(path, 'utf8'), '<script>alert(');
  t.match(readFileSync(path, 'utf8'), '\\u003cscript>alert(', 'a scanner can read the data');
  t.matchStrict(recordingIn(path), { title: text, events: null, keys: [{ name: text }] });
  t.equal(recordingIn(path).failure, text);
  t.throws(() => server.report(path, { titel: '' }), /titel/);
});

t.test('a cluster has one report', async (t) => {
  const cluster = await startCluster(t, { shards: 3, replicas: 1, recordCommands: true });
  await cluster.reset();
  for (const key of ['a', 'b', 'c', 'a']) await cluster.call('INCR', key);
  const report = reportOf(t, cluster);
  const increments = report.events.filter(({ words }) => words?.[0] === 'INCR');
  t.strictSame(
    increments.map(({ keys, node }) => `${keys} ${node}`),
    ['a node 2', 'b node 0', 'c node 1', 'a node 2'],
  );
  t.strictSame(
    [report.keys.map(({ name }) => name).sort(), report.droppedKeys],
    [['a', 'b', 'c'], 0],
  );
});
