/** What `valkey-ts cli` does beyond cli-parity.system.test.ts. */
import { once } from 'node:events';
import { readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { CLI, IN_TERMINAL, runClient, startClient } from '../helpers/cli.js';
import { freePort } from '../helpers/ports.js';
import { programCommand, startServing, temporaryFolder } from '../helpers/program.js';
import { needsPython } from '../helpers/project.js';
import { ask } from '../helpers/wire.js';

const cli = (line) => [...CLI, ...line.split(' ')];

t.test('the names of the client, and a configuration file named cli', async (t) => {
  const [cwd, port] = [temporaryFolder(t), await freePort()];
  writeFileSync(join(cwd, 'cli'), `port ${port}\nrequirepass secret\n`);
  await startClient(t, CLI, { cwd }).says('Ready to accept');
  const args = ['--no-auth-warning', '-u', `redis://:secret@localhost:${port}`, 'ping'];
  const commands = ['valkey-cli', 'redis-cli'].map((name) => {
    symlinkSync(programCommand().at(-1), join(cwd, name));
    return programCommand().with(-1, join(cwd, name));
  });
  for (const command of [...commands, [...programCommand(), '--cli']])
    t.strictSame(await runClient(t, [...command, ...args], '', { cwd }), {
      code: 0,
      stdout: 'PONG\n',
      stderr: '',
    });
});

t.test('help answers from COMMAND DOCS, and leaves a transaction alone', async (t) => {
  const { port } = await startServing(t);
  const run = (line, input?) => runClient(t, cli(`-p ${port} ${line}`), input);
  t.matchStrict(await run('help set'), {
    code: 0,
    stdout:
      /^\n {2}SET key value \[NX .*\n {2}summary: \w.*\n {2}since: 1.0.0\n {2}group: string\n\n$/,
  });
  for (const [lines, stdout] of Object.entries({
    '? @STRING': /^\n {2}APPEND key value\n(?!.*(HSET|group:)).* MGET key \.\.\.\n/s,
    'help config': /CONFIG GET .*CONFIG SET /s,
    'help no such': /^The server has no such command.* @string/,
    'multi\nhelp client id\nincr n\nexec': /^OK\n\n {2}CLIENT ID\n.*\nQUEUED\n1\n$/s,
  }))
    t.matchStrict(await run('-3', lines), { stdout }, lines);
  t.matchStrict(await run('-2', 'acl setuser default -command\nhelp set\nping'), {
    stdout: /^OK\nPONG\n$/,
    stderr: /COMMAND DOCS, which failed: NOPERM/,
  });
});

t.test('errors and warnings say what is wrong', async (t) => {
  const { port } = await startServing(t);
  for (const [line, code, stderr] of [
    ['--cluster fix', 1, /'--cluster fix'.*--cluster create/],
    ['--count 5 ping', 0, /--count has no effect without --scan/],
    ['--bigkeys', 1, /does not support the option '--bigkeys'/],
    ['--pass=secret', 1, /'--pass=\.\.\.'/],
    ['-n one flushdb', 1, /Invalid number for -n/],
    ['sync', 1, /does not support SYNC/],
    ['--insecure ping', 0, /--insecure has no effect without --tls/],
    ['-a secret ping', 0, /may not be safe\.\nAUTH failed: ERR/],
    [
      `-p ${await freePort()} ping`,
      1,
      /^Could not connect to Valkey at 127.0.0.1:\d+: Connection refused\n$/,
    ],
  ])
    t.matchStrict(await runClient(t, cli(`-p ${port} ${line}`)), { code, stderr }, line);
  t.matchStrict(await runClient(t, cli('-h')), { code: 0, stdout: /^Usage: valkey-ts cli/ });
  t.matchStrict(await runClient(t, cli('-v')), { code: 0, stdout: /^valkey-cli 9\.2\.2 / });
});

t.test('a failed connection exits with 1 in every mode', async (t) => {
  const [{ port }, closed] = [await startServing(t), await freePort()];
  const modes = ['', '-x get', '--pipe', '--scan', '--rdb -', '--eval none', 'help set'];
  for (const [line, input, code] of [
    ...modes.map((mode) => [`-p ${closed} ${mode}`, 'ping\n', 1]),
    [`-p ${closed}`, '', 1],
    [`-p ${closed}`, `ping\nconnect 127.0.0.1 ${port}\nping`, 1],
    [`-p ${closed}`, `connect 127.0.0.1 ${port}\nping`, 0],
    [`-p ${port}`, `ping\nconnect 127.0.0.1 ${closed}\nquit`, 1],
  ]) {
    const expected = { code, stderr: /Could not connect/ };
    t.matchStrict(await runClient(t, cli(line.trim()), input), expected, `${line} ${input}`);
  }
});

t.test('a server that misbehaves ends the client', async (t) => {
  for (const [answer, line, stderr] of [
    [() => '', '--tls -t 0.1 ping', /Connection timed out/],
    [() => 'HTTP/1.1 400', 'ping', /Protocol error, got "H"/],
    [(port) => `-MOVED 1 :${port}\r\n`, '-c get a', /too many cluster redirections/],
  ]) {
    const server = createServer((socket) =>
      socket.on('error', () => {}).on('data', () => socket.write(answer(socket.localPort))),
    );
    t.teardown(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.matchStrict(await runClient(t, cli(`-p ${server.address().port} ${line}`)), {
      code: 1,
      stderr,
    });
  }
});

t.test('input and output that exceed the heap are streamed', async (t) => {
  const { port } = await startServing(t);
  const small = [
    ...programCommand(process.execPath, ['--max-old-space-size=20']),
    'cli',
    '-p',
    `${port}`,
  ];
  const value = 'x'.repeat(60_000_000);
  t.equal((await runClient(t, [...small, '-x', 'set', 'a'], value)).stdout, 'OK\n');
  t.ok((await runClient(t, [...small, '--json', 'get', 'a'])).stdout === `"${value}"\n`);
  const element = 'y'.repeat(40);
  const requests = `rpush l${` ${element}`.repeat(10)}\n`.repeat(100_000);
  t.matchStrict(await runClient(t, [...small, '--pipe'], requests), {
    code: 0,
    stdout: /errors: 0, replies: 100000\n$/,
  });
  const range = [...small, 'lrange', 'l', '0', '-1'];
  t.ok((await runClient(t, range)).stdout === `${element}\n`.repeat(1_000_000));
  const { child, ended } = startClient(t, range);
  child.stdout.destroy();
  t.strictSame(await ended, { code: 141, stdout: '', stderr: '' });
});

t.test('the prompt', needsPython(), async (t) => {
  const { port } = await startServing(t, ['--requirepass', 'secret']);
  const env = { HOME: temporaryFolder(t), TERM: 'xterm' };
  const start = async (line) => {
    const client = startClient(t, [...IN_TERMINAL, ...cli(line)], { env });
    const type = async (keys, ...expected) => {
      client.child.stdin.write(keys);
      for (const text of expected) await client.says(text);
    };
    await client.says(`127.0.0.1:${port}> `);
    return { ...client, type };
  };
  const first = await start(`-p ${port}`);
  await first.type('auth "secret\r', 'Invalid argument(s)', '> ');
  for (const line of [
    'auth secret',
    '1 acl setuser u >secret',
    'config set primaryauth secret',
    'acl setuser default nopass',
  ])
    await first.type(`${line}\r`, 'OK', '> ');
  await first.type('sele', 'sele');
  await first.type('\t', 'ct');
  await first.type(' 1\r', 'OK', '[1]> ');
  await first.type('multi\rdiscard\r', '[1](TX)> ', '[1]> ');
  await first.type('subscribe a\r', '(subscribed mode)> ');
  await ask(port, 'PUBLISH', 'a', '\x1b]0;title\x07');
  await first.type('', '3) "\\x1b]0;title\\a"', '(subscribed mode)> ');
  await first.type('\x03', 'not connected> ');
  await first.type('monitor\r', 'OK');
  await first.type('\x03', 'not connected> ');
  await first.type('"\\x1b]0;"\r', "(error) ERR unknown command '\\x1b]0;'", '[1]> ');
  await first.type(
    'hello 3\rclient tracking on\rget k\rincr k\rping\r',
    "-> invalidate: 'k'",
    'PONG',
    '> ',
  );
  await first.type('echo "\xc3\xa9\\x1b"\r', '"\\xc3\\xa9\\x1b"', '> ');
  await first.type('\x04');
  t.equal((await first.ended).code, 0);
  const path = join(env.HOME, '.valkey-ts_history');
  t.matchStrict(readFileSync(path, 'utf8'), /^acl setuser default nopass\nselect 1\nmulti\n/);
  t.equal(statSync(path).mode & 0o777, 0o600);
  const second = await start(`-p ${port} --raw`);
  await second.type('\x1b[A\r', '\n\xc3\xa9\\x1b\r\n', '> ');
  await second.type('\x03');
  t.equal((await second.ended).code, 0);
});

t.test('no command runs after a failed SELECT or login', async (t) => {
  const { port } = await startServing(t, ['--user', 'app', 'on', '>pw', '+ping']);
  await ask(port, 'SET', 'precious', '1');
  for (const [line, input] of [
    ['-n 16 flushdb'],
    ['-n -1 flushdb'],
    [`-u redis://localhost:${port}/16 flushdb`],
    ['-n 16', 'flushdb\n'],
    ['-n 16 --pipe', 'flushdb\r\n'],
    ['-2', 'select 16\nflushdb\n'],
    ['--user app --pass wrong flushdb'],
  ]) {
    t.equal((await runClient(t, cli(`-p ${port} ${line}`), input)).code, 1, line);
    t.equal(await ask(port, 'DBSIZE'), ':1\r\n');
  }
  t.matchStrict(await runClient(t, cli(`-p ${port} -a unneeded dbsize`)), {
    code: 0,
    stdout: /^1\n$/,
  });
  await ask(port, 'SET', 'precious\0other', '1');
  t.matchStrict(await runClient(t, cli(`-p ${port} --scan --pattern *other`)), {
    code: 1,
    stdout: /^$/,
    stderr: /zero byte/,
  });
});
