/** Our Sentinel and Valkey's get the same requests, in both versions of the protocol, and reply the same. */

import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { needsPosix } from '../../helpers/platform.js';
import { freePort } from '../../helpers/ports.js';
import { findReference } from '../../helpers/reference.js';
import { startSentinel } from '../../helpers/sentinels.js';
import { slowTest } from '../../helpers/slow.js';
import { until } from '../../helpers/until.js';
import type { WireConnection } from '../../helpers/wire.js';

const OTHER = 'b'.repeat(40);

const REQUESTS = `
PING
ROLE
GET x
CONFIG GET port
PUBLISH news hello
SENTINEL
SENTINEL nonsense
SENTINEL MYID
SENTINEL MYID x
SENTINEL MASTERS
SENTINEL PRIMARY mymaster
SENTINEL MASTER constructor
SENTINEL REPLICAS mymaster
SENTINEL SLAVES x
SENTINEL SENTINELS mymaster
SENTINEL GET-MASTER-ADDR-BY-NAME mymaster
SENTINEL GET-PRIMARY-ADDR-BY-NAME x
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 PORT 0 *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 PORT x *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 x 0 *
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 PORT 5 ${OTHER}
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 PORT 5 cccc
SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 PORT 4 cccc
SENTINEL IS-PRIMARY-DOWN-BY-ADDR 127.0.0.1 1 5 cccc
SENTINEL FAILOVER mymaster
SENTINEL FAILOVER mymaster COORDINATED
SENTINEL FAILOVER mymaster soon
SENTINEL FAILOVER x
SENTINEL CKQUORUM mymaster
SENTINEL CKQUORUM x
SENTINEL MONITOR a 127.0.0.1 x x
SENTINEL MONITOR a 127.0.0.1 x 1
SENTINEL MONITOR a localhost 1 1
SENTINEL MONITOR a 127.0.0.1 1 0
SENTINEL MONITOR a 127.0.0.1 70000 1
SENTINEL MONITOR mymaster 127.0.0.1 1 1
SENTINEL MONITOR second 127.0.0.1 1 3
SENTINEL CKQUORUM second
SENTINEL SET second quorum 1
SENTINEL CKQUORUM second
SENTINEL SET second quorum x
SENTINEL SET second quorum 0
SENTINEL SET second quorum 2 parallel-syncs
SENTINEL SET second quorum 2 nonsense 5
SENTINEL SET second down-after-milliseconds 1000 failover-timeout 2000 parallel-syncs 3
SENTINEL SET second constructor 1
SENTINEL SET second auth-pass secret auth-user joe
SENTINEL SET second rename-command CONFIG guessed
SENTINEL SET second rename-command CONFIG
SENTINEL SET second master-reboot-down-after-period 0
SENTINEL SET second master-reboot-down-after-period -1
SENTINEL SET second notification-script /bin/true
SENTINEL SET x quorum 1
SENTINEL MASTER second
SENTINEL CONFIG GET *
SENTINEL CONFIG GET announce-* announce-ip
SENTINEL CONFIG SET announce-port 5000 announce-ip 10.0.0.1
SENTINEL CONFIG SET announce-port x
SENTINEL CONFIG SET announce-port 1 announce-port 2
SENTINEL CONFIG SET announce-port 1 announce-ip
SENTINEL CONFIG SET nonsense 1
SENTINEL CONFIG SET resolve-hostnames maybe
SENTINEL CONFIG SET loglevel nonsense
SENTINEL CONFIG DELETE all
SENTINEL CONFIG GET *port loglevel
SENTINEL DEBUG
SENTINEL DEBUG info-period 5000 ping-period 500
SENTINEL DEBUG constructor 1
SENTINEL DEBUG info-period 0
SENTINEL DEBUG info-period
SENTINEL PENDING-SCRIPTS
SENTINEL INFO-CACHE
SENTINEL INFO-CACHE mymaster x
SENTINEL SIMULATE-FAILURE help
SENTINEL SIMULATE-FAILURE nonsense
SENTINEL SIMULATE-FAILURE crash-after-election
SENTINEL SIMULATE-FAILURE crash-after-promotion crash-after-election
SENTINEL FLUSHCONFIG
SENTINEL RESET x
SENTINEL REMOVE x
SENTINEL REMOVE second
INFO sentinel
SENTINEL RESET *
`;

/** Ages are left out: they differ by some ms. */
const withoutAges = (reply: string) =>
  reply
    .replace(/\$\d+\r\n\d+\r\n(?=\$\d+\r\n(role-reported|down-after|last-|num-|config))/g, '#\r\n')
    .replace(
      /(last-[a-z-]+|info-refresh|role-reported-time|link-pending-commands|s-down-time)\r\n(\$\d+\r\n\d+|#)/g,
      '$1 #',
    );

/** Nobody listens at the addresses. The flag `disconnected` is missing only while an attempt to connect is under way. */
const CONNECTING = /\nflags\r\n\$\d+\r\n(?![^\r]*disconnected)/;

/** The reply to a request, without ages. A report is asked for again if it was made during an attempt to connect. */
async function replyOf({ wire }: { wire: WireConnection }, words: string[]): Promise<string> {
  let reply = '';
  await until(async () => {
    reply = (await wire.send(words)).toString('latin1');
    return !CONNECTING.test(reply);
  });
  return withoutAges(reply);
}

t.test("requests get the replies of Valkey's Sentinel", async (t) => {
  if (findReference() === null) return t.plan(0, 'SKIPPED: set VALKEY_REFERENCE');
  const port = String(await freePort());
  const lines = [
    `sentinel myid ${'a'.repeat(40)}`,
    `sentinel monitor mymaster 127.0.0.1 ${port} 2`,
    `sentinel known-replica mymaster 127.0.0.1 ${await freePort()}`,
    `sentinel known-sentinel mymaster 127.0.0.1 ${await freePort()} ${OTHER}`,
  ];
  const [ours, real] = [await startSentinel(t, lines), await startSentinel(t, lines, true)];
  for (const resp of ['2', '3']) {
    for (const { wire } of [ours, real]) await wire.send(['HELLO', resp]);
    for (const line of REQUESTS.trim().split('\n')) {
      const words = line.replaceAll('PORT', port).split(' ');
      const [own, expected] = await Promise.all([replyOf(ours, words), replyOf(real, words)]);
      t.equal(own, expected, `RESP${resp}: ${line}`);
    }
  }
});

slowTest('control characters cannot get into the configuration file', async (t) => {
  const { call, file } = await startSentinel(t, ['sentinel monitor mymaster 127.0.0.1 1 2']);
  const evil = 'x\nsentinel notification-script mymaster /bin/evil';
  const refused = /control characters are not allowed/;
  t.matchStrict(String(await call('SENTINEL', 'MONITOR', evil, '127.0.0.1', '1', '1')), refused);
  t.matchStrict(String(await call('SENTINEL', 'SET', 'mymaster', 'auth-pass', evil)), refused);
  t.matchStrict(String(await call('SENTINEL', 'CONFIG', 'SET', 'announce-ip', evil)), refused);
  t.notMatch(file, /evil/);
});

t.test(
  'a script is told of events, and tried again when it asks for that',
  needsPosix('/bin/sh'),
  async (t) => {
    const sentinel = await startSentinel(t, [
      'sentinel deny-scripts-reconfig no',
      'sentinel monitor mymaster 127.0.0.1 1 2',
    ]);
    const { call, directory } = sentinel;
    const [script, notes] = [join(directory, 'notify.sh'), join(directory, 'notes')];
    t.match(
      String(await call('SENTINEL', 'SET', 'mymaster', 'notification-script', script)),
      /non existing or non executable/,
    );
    writeFileSync(script, `#!/bin/sh\necho "$@" >> ${notes}\nexit 1\n`);
    chmodSync(script, 0o755);
    t.equal(await call('SENTINEL', 'SET', 'mymaster', 'notification-script', 'notify.sh'), 'OK');
    await call('SENTINEL', 'DEBUG', 'script-retry-delay', '100');
    await until(() => {
      try {
        return readFileSync(notes, 'utf8').split('\n').length > 3;
      } catch {
        return false;
      }
    });
    t.match(
      readFileSync(notes, 'utf8'),
      /^\+set master mymaster 127\.0\.0\.1 1 notification-script/,
    );
    t.match(String(await call('SENTINEL', 'PENDING-SCRIPTS')), /notify\.sh/);
  },
);

t.test('a client hears of events', async (t) => {
  const { call, wire } = await startSentinel(t, ['sentinel monitor mymaster 127.0.0.1 1 2']);
  await wire.send(['HELLO', '3']);
  const subscribed = wire.nextPush();
  wire.socket.write('SUBSCRIBE +set\r\n');
  await subscribed;
  const event = wire.nextPush();
  t.equal(await call('SENTINEL', 'SET', 'mymaster', 'quorum', '1'), 'OK');
  t.match(String(await event), /master mymaster 127\.0\.0\.1 1 quorum 1/);
});

t.test('COMMAND DOCS says that SIMULATE-FAILURE needs a mode', async (t) => {
  const { call } = await startSentinel(t, []);
  const docs = String(await call('COMMAND', 'DOCS', 'sentinel|simulate-failure'));
  t.match(docs, /flags,multiple,.*token,CRASH-AFTER-ELECTION,.*-PROMOTION,.*token,HELP$/);
});

t.test('COMMAND describes all commands of a Sentinel', async (t) => {
  const { call, wire } = await startSentinel(t, []);
  const all = String(await wire.send(['COMMAND']));
  t.equal(all.split('\r\n')[0], `*${await call('COMMAND', 'COUNT')}`);
  t.match(all, /\r\nsentinel\r\n/);
});
