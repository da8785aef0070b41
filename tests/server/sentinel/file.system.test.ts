/** The configuration file of a Sentinel: without one it does not start, and it is the same for the real program. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { findReference } from '../../helpers/reference.js';
import { type SentinelProcess, startSentinel } from '../../helpers/sentinels.js';

t.test('a Sentinel needs a file that it can write, without mistakes', async (t) => {
  const bare = await startProgram(t, ['--sentinel']).ended();
  t.equal(bare.code, 1);
  t.match(bare.stdout, 'Sentinel needs config file on disk to save state. Exiting...');
  const faulty = startSentinel(t, ['sentinel quorum 2']);
  await t.rejects(faulty, /at line 3\n>>> 'sentinel quorum 2'\nUnrecognized sentinel/);
});

t.test('a file of either program works for the other', async (t) => {
  if (findReference() === null) return t.plan(0, 'SKIPPED: set VALKEY_REFERENCE');
  const first = await startSentinel(t, [
    'sentinel monitor mymaster 127.0.0.1 1 2',
    'sentinel deny-scripts-reconfig no',
    `sentinel known-sentinel mymaster 127.0.0.1 2 ${'b'.repeat(40)}`,
    'sentinel known-slave mymaster 127.0.0.1 3',
  ]);
  const requests = [
    ['SET', 'mymaster', 'auth-pass', 'a "secret" \\ word', 'auth-user', 'joe'],
    ['SET', 'mymaster', 'rename-command', 'CONFIG', 'guessed', 'parallel-syncs', '4'],
    ['SET', 'mymaster', 'notification-script', '/bin/true'],
    ['CONFIG', 'SET', 'announce-ip', '10.0.0.1', 'sentinel-pass', 'another secret'],
    ['IS-MASTER-DOWN-BY-ADDR', '127.0.0.1', '1', '7', 'c'.repeat(40)],
  ];
  for (const words of requests) await first.call('SENTINEL', ...words);
  let before = first;
  for (const isReal of [true, false, true]) {
    await before.stop();
    const next = await startSentinel(t, ofSentinel(before), isReal);
    await next.call('SENTINEL', 'FLUSHCONFIG');
    t.strictSame(ofSentinel(next), ofSentinel(before));
    t.equal(await next.call('SENTINEL', 'MYID'), idIn(next));
    before = next;
  }
  t.ok(ofSentinel(before).length > 12);
});

t.test('a Sentinel starts with every file that it writes', async (t) => {
  const included = join(temporaryFolder(t), 'more.conf');
  writeFileSync(included, 'sentinel monitor other 127.0.0.1 5 1\nuser ada on nopass +ping\n');
  const first = await startSentinel(t, [
    `include ${included}`,
    'sentinel resolve-hostnames yes',
    'sentinel announce-hostnames yes',
    'sentinel monitor m localhost 1 1',
    // As written in the middle of a failover.
    'sentinel known-replica m 127.0.0.1 2',
    'sentinel known-replica m 127.0.0.1 2',
  ]);
  await first.call('ACL', 'SETUSER', "o'hara", '~a"b');
  await first.call('SENTINEL', 'MONITOR', '#à', '127.0.0.1', '3', '1');
  await first.call('SENTINEL', 'CONFIG', 'SET', 'resolve-hostnames', 'no');
  await first.stop();
  const lines = first.file.split('\n').filter((line) => !/^(port|dir) /.test(line));
  const second = await startSentinel(t, lines);
  await second.call('SENTINEL', 'FLUSHCONFIG');
  t.strictSame(ofSentinel(second), ofSentinel(first));
  t.equal(ofSentinel(second).filter((line) => /monitor|known-replica/.test(line)).length, 4);
  t.strictSame(await second.call('ACL', 'USERS'), ['ada', 'default', "o'hara"]);
});

/** The lines for a Sentinel, sorted. */
function ofSentinel({ file }: SentinelProcess): string[] {
  return file
    .split('\n')
    .filter((line) => line.startsWith('sentinel '))
    .sort();
}

function idIn({ file }: SentinelProcess): string | undefined {
  return /sentinel myid (\w+)/.exec(file)?.[1];
}
