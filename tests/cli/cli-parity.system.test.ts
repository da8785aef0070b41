/** `valkey-ts cli` and valkey-cli print the same bytes and exit with the same code. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createCluster } from '../../in-process/index.js';
import { Authority, noOpenssl, openssl } from '../helpers/certificates.js';
import { CLI, runClient, startClient } from '../helpers/cli.js';
import { freePort } from '../helpers/ports.js';
import { temporaryFolder } from '../helpers/program.js';
import { findReference, startReference } from '../helpers/reference.js';
import { oneOf, seeded } from '../helpers/seeded.js';
import { ask } from '../helpers/wire.js';

const skip = findReference() === null && 'it needs Valkey';
const BYTES = String.fromCharCode(...Array(256).keys());
const ESCAPED = Buffer.from(BYTES, 'latin1').toString('hex').replace(/../g, '\\x$&');
const FORMATS = [
  '--raw',
  '--no-raw',
  '--json',
  '-3',
  '-3 --no-raw',
  '-2 --json',
  '--csv',
  '-3 --csv',
  '-3 -d ;',
];

/** Runs `use` with the command line of each client. @returns The result of ours. */
async function compareRuns(t, name, use) {
  const { code, stdout } = await use([findReference().cli]);
  const ours = await use(CLI);
  // On a busy machine, a command may be slow enough for its duration to be printed.
  const untimed = (text) => text.replace(/^\(\d+\.\d\ds\)\n/gm, '');
  t.strictSame([ours.code, untimed(ours.stdout)], [code, untimed(stdout)], name, {
    stderr: ours.stderr,
  });
  return ours;
}

const compare = (t, line, input = '', options = {}) =>
  compareRuns(t, line, (cli) => runClient(t, [...cli, ...line.split(' ')], input, options));

t.test('commands from standard input, in every format', { skip }, async (t) => {
  const { port, wire } = await startReference(t);
  wire.close();
  const types = 'string integer double null array set map push verbatim true false'.split(' ');
  const lines = [
    ...[
      'flushall',
      `set "${ESCAPED}" "${ESCAPED}"`,
      `get "${ESCAPED}"`,
      'keys *',
      'get none',
      'echo ""',
    ],
    ...[
      'nosuch "\\xe4\\x01"',
      'echo \xe4\xff',
      'echo "open',
      'echo "a"b',
      "echo 'it\\'s'",
      'echo a\0b',
      '',
      ' \t',
      'ping\r',
      'echo a\rb',
    ],
    ...[
      '3 incr n',
      '0 ping',
      '-1 ping',
      '5',
      '"" ping',
      'incrby big 9223372036854775807',
      'zadd z 1e300 a inf b 0.1 c 3 d',
    ],
    ...[
      'zrange z 0 -1 withscores',
      'hgetall none',
      'smembers none',
      'lrange none 0 -1',
      'lpop none 1',
      'command info get set none',
    ],
    ...[
      'xadd s 1 a b',
      'xinfo stream s full',
      'info cluster',
      'info none',
      'client list id 0',
      'latency doctor',
      'cluster info',
    ],
    ...[
      'multi',
      'info cluster',
      'incr z',
      'select 2',
      'exec',
      'dbsize',
      `connect 127.0.0.1 ${port}`,
      'dbsize',
    ],
    ...['multi', 'select 0', 'discard', `connect 127.0.0.1 ${port}`, 'dbsize', 'select 0'],
    ...types.map((type) => `debug protocol ${type}`),
    ...[
      'client tracking on',
      'get n',
      'incr n',
      'ping',
      'subscribe a b',
      'psubscribe *',
      'ping',
      'get n',
      'ssubscribe c',
    ],
    ...[
      'unsubscribe',
      'punsubscribe',
      'ping',
      'sunsubscribe c',
      'subscribe',
      'unsubscribe',
      'reset',
      'hgetall none',
      'quit',
      'ping',
    ],
  ];
  for (const format of FORMATS) await compare(t, `-p ${port} ${format}`, lines.join('\n'));
  await compare(t, `-p ${port} -e -n 1`, 'nosuch\nset a 1\nclient kill skipme no\nping\nget a');
  await compare(t, `-p ${port} -a unneeded`, 'echo 1\necho 2');
  await compare(t, `-p ${port}`, 'subscribe a\n');
});

t.test('random nested replies, in every format', { skip }, async (t) => {
  const { port } = await startReference(t);
  const random = seeded(t);
  const value = (depth) => {
    const kind = depth === 0 ? 0 : random.int(4);
    if (kind === 0)
      return oneOf(random, [
        '1',
        "''",
        "'a'",
        'true',
        '{double=0.5}',
        "{ok='b'}",
        "{err='ERR c'}",
        '{set={1, 2}}',
      ]);
    const values = Array.from({ length: oneOf(random, [0, 1, 1, 1, 2, 10]) }, () =>
      value(depth - 1),
    );
    return kind === 1 ? `{${values}}` : `{map={${values}}}`;
  };
  const input = Array.from({ length: 200 }, () => `eval "return ${value(4)}" 0\n`).join('');
  for (const format of FORMATS) await compare(t, `-p ${port} ${format}`, input);
});

t.test('options, arguments and failures', { skip }, async (t) => {
  const cwd = temporaryFolder(t);
  const { port } = await startReference(t, ['--unixsocket', join(cwd, 'socket')]);
  const closed = await freePort();
  writeFileSync(join(cwd, 'a.lua'), "return {KEYS, ARGV, '\xe4'}", 'latin1');
  await ask(port, 'DEBUG', 'POPULATE', '50');
  await ask(port, 'SET', 'a\0\n', '1');
  const lines = [
    ...[
      'ping',
      'echo -x',
      'echo é',
      'quit',
      '-x echo',
      '-r 3 -i 0.01 ping',
      '-r 0 ping',
      '-n 1 dbsize',
      '-t 5 -h localhost ping',
    ],
    ...[
      '-s socket ping',
      '-s none ping',
      `-u valkey://localhost:${port}/1 dbsize`,
      '-u http://localhost ping',
      '-a unneeded ping',
    ],
    ...[
      'nosuch',
      '-e nosuch',
      '-e -r 2 ping',
      '-e monitor x',
      'subscribe',
      'shutdown x',
      '--json --raw hgetall none',
      '-r 2 quit',
    ],
    ...[
      '--scan --pattern key:*',
      '--scan --no-raw',
      '--json --scan --pattern key:1*',
      '--scan -n 99',
    ],
    ...[
      '--scan --count 500 --csv --pattern key:*',
      '--scan --count 0',
      `-p ${port}\r ping`,
      `-u redis://localhost:${port}/1/cache dbsize`,
    ],
    ...['--no-raw --eval a.lua k , a , b', '--no-raw --eval a.lua k', '--eval none.lua'],
    ...[
      '-2 -3 ping',
      '-c -s socket ping',
      '-p x ping',
      '-p 65536 ping',
      '-t -1 ping',
      '--nosuch',
      '-n',
    ],
    ...[`-p ${closed} ping`, `-p ${closed} --scan`],
  ];
  for (const line of lines) await compare(t, `-p ${port} ${line}`, BYTES, { cwd });
  for (const input of [
    '',
    'ping',
    `*2\r\n$4\r\necho\r\n$256\r\n${BYTES}\r\n`.repeat(5000),
    'nosuch\nping\n',
  ])
    await compare(t, `-p ${port} --pipe`, input);
  if (process.platform !== 'linux') return;
  await compareRuns(t, 'an argument that is not UTF-8', (cli) =>
    runClient(t, ['/bin/sh', '-c', `"$@" -p ${port} echo "$(printf 'a\\377')"`, 'sh', ...cli]),
  );
});

t.test('logins', { skip }, async (t) => {
  const { port } = await startReference(t, [
    '--requirepass',
    'pé',
    '--user',
    'u',
    'on',
    '>a/@',
    '+@all',
  ]);
  const url = (login) => `-u redis://${login}@127.0.0.1:${port}`;
  for (const login of [
    '-2',
    '-a pé',
    '-e -a wrong',
    '--user u --pass a/@',
    url('u:a/%40'),
    url('p%C3%A9'),
    '--json',
  ])
    await compare(t, `-p ${port} ${login} acl whoami`);
  for (const env of [{ REDISCLI_AUTH: 'pé' }, { REDISCLI_AUTH: 'wrong', VALKEYCLI_AUTH: 'pé' }])
    await compare(t, `-p ${port} ping`, '', { env });
  await compare(t, `-p ${port} --scan`);
  await compare(t, `-p ${port} -n 1`, 'ping\nauth p\xc3\xa9\nset a 1\nselect 0\nget a\n');
});

t.test('messages, MONITOR and SHUTDOWN', { skip }, async (t) => {
  for (const [line, input, ready] of [
    ['subscribe a b', '', '2'],
    ['--json psubscribe *', '', '1'],
    ['--no-raw', 'subscribe a\n', '(integer) 1'],
    ['monitor', '', 'OK'],
    ['--raw', 'monitor\n', 'OK'],
  ]) {
    await compareRuns(t, line, async (cli) => {
      const { port } = await startReference(t);
      const { child, ended, says } = startClient(t, [...cli, '-p', `${port}`, ...line.split(' ')]);
      child.stdin.write(input);
      await says(ready);
      await ask(port, 'PUBLISH', 'a', `${BYTES} end`);
      await says(' end');
      t.strictSame(await runClient(t, [...cli, '-p', `${port}`, 'shutdown']), {
        code: 0,
        stdout: '',
        stderr: '',
      });
      const { code, stdout } = await ended;
      return { code, stdout: stdout.replace(/^[\d.]+ \[.*?\]/gm, '') };
    });
  }
});

t.test('redirections', { skip }, async (t) => {
  const cluster = await createCluster({ shards: 2 });
  t.teardown(() => cluster.close());
  const [first, second] = cluster.nodes;
  const slot = await first.call('CLUSTER', 'KEYSLOT', 'b');
  await second.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', await first.call('CLUSTER', 'MYID'));
  await first.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', await second.call('CLUSTER', 'MYID'));
  for (const line of ['get a', '-c -e -r 2 set a 1', '-c set b 2'])
    await compare(t, `-p ${first.port} ${line}`);
  const { stdout } = await compare(t, `-p ${first.port} -c`, 'get a\nget b\n');
  t.equal(stdout.match(/Redirected/g).length, 3);
});

t.test('TLS', { skip: skip || noOpenssl }, async (t) => {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('unrelated');
  const port = await freePort();
  openssl('rehash', authority.folder);
  await startReference(
    t,
    `--tls-port ${port} --tls-cert-file ${cert} --tls-key-file ${key} --tls-ca-cert-file ${authority.cert}`.split(
      ' ',
    ),
  );
  const own = `--cert ${cert} --key ${key}`;
  for (const [line, code] of [
    [`--tls ${own} --cacert ${authority.cert} --sni name`, 0],
    [`--tls ${own} --cacertdir ${authority.folder}`, 0],
    [`-u rediss://localhost:${port} ${own} --insecure`, 0],
    [`--tls ${own}`, 1],
    [`--tls ${own} --cacert ${new Authority(t).cert}`, 1],
    [`--tls ${own} --cacertdir none`, 1],
    ['--tls --cacert none', 1],
    ['-2', 1],
  ])
    t.equal((await compare(t, `-p ${port} ${line} ping`)).code, code);
  const withPublicCa = (line) =>
    runClient(t, [...CLI, ...`-p ${port} --tls ${own} ${line}`.split(' ')], '', {
      env: { NODE_EXTRA_CA_CERTS: authority.cert },
    });
  t.matchStrict(await withPublicCa('ping'), { code: 1, stderr: /does not match/ });
  t.equal((await withPublicCa('--sni unrelated ping')).stdout, 'PONG\n');
});
