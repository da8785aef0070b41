/** The parameters of Valkey 9.2, and CONFIG INFO. */

import t from 'tap';
import { Config } from '../../../server/config/config.js';
import { loadConfiguration } from '../../../server/config/file.js';
import { PARAMETERS } from '../../../server/config/parameters/table.js';
import { rewrittenText } from '../../../server/config/rewrite.js';
import { startForLines } from '../../helpers/lines.js';
import { recordLog } from '../../helpers/replicas.js';

const LINES = [
  'rdbcompression zstd',
  'repl-compression lz4',
  'repl-throttling-enabled yes',
  'forkless-infrastructure-enabled yes',
  'forkless-policy prefer-forkless',
  'cluster-replica-no-failover if-empty',
  'cluster-replica-priority 7',
  'maxmemory-scripts 5%',
  'priority-subnets 10.0.0.0/8,::1 192.168.0.1',
  'maxclients-reserved 10',
  'priority-preemptive-poll-interval-us 0',
  'tls-alt-cert-file "a.crt"',
  'tls-alt-key-file "a.key"',
  'tls-alt-key-file-pass "p"',
  'notify-keyspace-events "pK"',
];

function load(text: string): Config {
  const config = new Config();
  loadConfiguration(config, ['-'], { version: '', readStdin: () => text });
  return config;
}

t.test('a file of Valkey 9.2 loads, and is rewritten with the same lines', async (t) => {
  const lines = rewrittenText('', load(LINES.join('\n'))).split('\n');
  t.strictSame(
    LINES.filter((line) => !lines.includes(line)),
    [],
  );
});

t.test('a rewritten file has nothing that Valkey 9.1 refuses, unless that was set', async (t) => {
  const text = rewrittenText('', load('commandlog-reply-larger-than 2mb\nrepl-compression no'));
  t.match(text, 'commandlog-reply-larger-than 2097152\n');
  t.strictSame(
    LINES.filter((line) => text.includes(line.split(' ')[0])),
    [],
  );
});

t.test('CONFIG SET checks values, and warns of those that have no effect', async (t) => {
  const started = await startForLines(t);
  const { say } = started;
  const log = recordLog(started);
  for (const setting of [
    'priority-subnets 10.0.0.0/33',
    'priority-subnets host',
    'rdbcompression gzip',
    'cluster-replica-priority -1',
    'forkless-infrastructure-enabled yes',
  ]) {
    t.match(await say(`CONFIG SET ${setting}`), /^ERR CONFIG SET failed/, setting);
  }
  t.equal(await say('CONFIG SET rdbcompression lzf repl-compression no'), 'OK');
  t.equal(log(), '');
  await say('CONFIG SET rdbcompression lz4 REPL-COMPRESSION lz4');
  t.match(log(), /^[^\n]*'repl-compression' is set, but nothing[^\n]*\n?$/);
});

t.test('CONFIG INFO describes each type of parameter', async (t) => {
  const { expect, inBothProtocols } = await startForLines(t);
  await expect([
    [
      'CONFIG INFO PORT appendfsync port none',
      [
        [
          'name',
          'appendfsync',
          'type',
          'enum',
          'flags',
          [],
          'values',
          ['everysec', 'always', 'no'],
        ],
        ['name', 'port', 'type', 'numeric', 'flags', [], 'range', ['0', '65535']],
      ],
    ],
    [
      'CONFIG INFO masterauth primaryau* slaveof',
      [
        [
          'name',
          'masterauth',
          'type',
          'string',
          'flags',
          ['sensitive', 'alias'],
          'alias',
          'primaryauth',
        ],
        ['name', 'primaryauth', 'type', 'string', 'flags', ['sensitive'], 'alias', 'masterauth'],
        [
          'name',
          'slaveof',
          'type',
          'special',
          'flags',
          ['immutable', 'multi-arg', 'alias'],
          'alias',
          'replicaof',
        ],
      ],
    ],
    ['CONFIG INFO aof-disable*', []],
    [
      'CONFIG INFO aof-disable-auto-gc',
      [['name', 'aof-disable-auto-gc', 'type', 'bool', 'flags', ['hidden']]],
    ],
  ]);
  t.matchStrict(await inBothProtocols('CONFIG INFO shutdown-on-sigint'), [
    / enum .* values .* nosave /,
  ]);
  t.matchStrict(await inBothProtocols('CONFIG INFO tls-key-file'), [
    /^\*1 \*6 .* volatile$/,
    /^\*1 %3 /,
  ]);
});

t.test('each parameter that Valkey 9.1 lacks may be set to the value that it has', async (t) => {
  const config = new Config();
  const newer = config.get(['*']).filter(([name]) => PARAMETERS.get(name)?.since);
  t.ok(newer.some(([name]) => name === 'forkless-infrastructure-enabled'));
  for (const pair of newer) t.equal(config.set([pair]), undefined, pair[0]);
});
