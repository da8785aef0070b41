/** What the server inherits from whoever starts it: working directory, user, environment and its own path. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { freePort } from '../helpers/ports.js';
import {
  installProgram,
  programCommand,
  startCommand,
  startProgram,
  startServing,
  temporaryFolder,
} from '../helpers/program.js';
import { until } from '../helpers/until.js';
import { ask, connect } from '../helpers/wire.js';

const READY = 'Ready to accept connections';
const notRoot = process.getuid() !== 0 && 'needs root, to run as another user';

function untilThreadReads(port: number): Promise<void> {
  return until(async () => /^io_threaded_reads_processed:[1-9]/m.test(await ask(port, 'INFO')));
}

t.test('the working directory may have been deleted', async (t) => {
  const [dir, port] = [temporaryFolder(t), await freePort()];
  const inDeleted = ['/bin/sh', '-c', 'rmdir "$PWD" && exec "$@"', 'sh', ...programCommand()];
  const args = ['--port', `${port}`, '--dir', dir, '--io-threads', '2'];
  await startCommand(t, [...inDeleted, ...args]).says(READY);
  await untilThreadReads(port);
  t.equal(await ask(port, 'SAVE'), '+OK\r\n');
  t.ok(existsSync(join(dir, 'dump.rdb')));

  const other = await freePort();
  t.matchStrict(await startCommand(t, [...inDeleted, '--port', `${other}`]).ended(), {
    code: 1,
    stdout: /Can't create the lock .*No such file or directory. Choose another dir/,
  });
  await startCommand(t, [...inDeleted, '--port', `${other}`, '--save', '']).says(READY);
  t.equal(await ask(other, 'SET', 'a', '1'), '+OK\r\n', 'also without dir');
  t.match(await ask(other, 'SAVE'), /^-ERR/);
});

t.test('the working directory may be closed to the user', { skip: notRoot }, async (t) => {
  const { command, home } = installProgram(t);
  const dir = join(home, 'data');
  mkdirSync(dir);
  chmodSync(dir, 0o777);
  const port = await freePort();
  const words = ['setpriv', '--reuid=4321', '--regid=4321', '--clear-groups', ...command];
  words.push('--port', `${port}`);
  t.matchStrict(await startCommand(t, words).ended(), {
    code: 1,
    stdout: /could never save to .*: Permission denied. Make it writable/,
    stderr: /^$/,
  });
  const program = startCommand(t, [...words, '--dir', dir]);
  await program.says(READY);
  t.equal(await ask(port, 'SAVE'), '+OK\r\n');
  program.process.kill('SIGKILL');
  await program.ended();

  const below = ['/bin/sh', '-c', 'mkdir -m 777 open && cd open && exec "$@"', 'sh'];
  const inside = startCommand(t, [...below, ...words]);
  t.matchStrict(await inside.ended(), { code: 1, stdout: /Its full path is inaccessible/ });
  t.strictSame(readdirSync(join(inside.directory, 'open')), []);
  await startCommand(t, [...below, ...words, '--save', '']).says(READY);
});

t.test('I/O threads start after the program was replaced or deleted', async (t) => {
  const { binary, command, home } = installProgram(t);
  const [first, second] = [await freePort(), await freePort()];
  await startCommand(t, [...command, '--port', `${first}`]).says(READY);
  await startCommand(t, [...command, '--port', `${second}`]).says(READY);
  // A server may write its code cache into `home` until it has replied.
  await Promise.all([ask(first, 'PING'), ask(second, 'PING')]);
  rmSync(binary);
  copyFileSync('/bin/false', binary);
  t.equal(await ask(first, 'CONFIG', 'SET', 'io-threads', '2'), '+OK\r\n');
  await untilThreadReads(first);
  rmSync(home, { recursive: true });
  t.equal(await ask(second, 'CONFIG', 'SET', 'io-threads', '2'), '+OK\r\n');
  await untilThreadReads(second);
});

t.test(
  'a connection is closed if no descriptor is free to pass it to an I/O thread',
  { skip: spawnSync('prlimit', ['--version']).status !== 0 && 'it needs prlimit' },
  async (t) => {
    const { port, program } = await startServing(t, ['--io-threads', '2']);
    const first = await connect(port);
    t.teardown(() => first.close());
    await first.send(['PING']);
    const { pid } = program.process;
    const limit = (count: number) =>
      execFileSync('prlimit', [`--pid=${pid}`, `--nofile=${count}:`]);
    const used = readdirSync(`/proc/${pid}/fd`);
    let lowestFree = 0;
    while (used.includes(`${lowestFree}`)) lowestFree++;
    limit(lowestFree + 1);
    // A descriptor that was only in use for a moment lets one more connection through.
    await until(async () => {
      const wire = await connect(port);
      t.teardown(() => wire.close());
      return wire.send(['PING']).then(() => false, Boolean);
    });
    limit(lowestFree + 100);
    t.equal(await ask(port, 'PING'), '+PONG\r\n');
    t.equal(`${await first.send(['PING'])}`, '+PONG\r\n');
  },
);

t.test('a server without data runs the first command that reaches its port', async (t) => {
  const dir = temporaryFolder(t);
  const variants = [
    ['--io-threads', '2'],
    ['--bind', '127.0.0.2', 'localhost', '127.0.0.3'],
    ['--http-port', `${await freePort()}`, '--http-bind', 'localhost'],
    // The second start loads the empty AOF of the first.
    ['--appendonly', 'yes', '--dir', dir],
    ['--appendonly', 'yes', '--dir', dir],
  ];
  for (const args of variants) {
    const port = await freePort();
    const program = startProgram(t, ['--port', `${port}`, ...args]);
    let reply: string | undefined;
    // Without a pause between attempts, to be the first in the backlog.
    while (reply === undefined && program.process.exitCode === null) {
      reply = await ask(port, 'DBSIZE').catch(() => undefined);
    }
    t.equal(reply, ':0\r\n', args.join(' '));
    program.process.kill('SIGTERM');
    await program.ended();
  }
});

const noPgrep =
  ['pgrep', 'pidof'].some((name) => spawnSync(name, ['-h']).error) && 'needs pgrep and pidof';

t.test('pgrep -x and pidof find it by the name of its command', { skip: noPgrep }, async (t) => {
  const name = `server-${process.pid}`;
  const link = join(temporaryFolder(t), name);
  symlinkSync(programCommand().at(-1), link);
  const command = [...programCommand().slice(0, -1), link];
  const found = (...words: string[]) =>
    `${execFileSync(words[0], [...words.slice(1), name])}`.trim().split(/\s/).map(Number).sort();

  const port = await freePort();
  const server = startCommand(t, [...command, '--port', `${port}`]);
  await server.says(READY);
  t.strictSame(found('pgrep', '-x'), [server.process.pid]);
  t.strictSame(found('pidof'), [server.process.pid]);
  await ask(port, 'CONFIG', 'SET', 'proc-title-template', 'other {port}');
  t.strictSame(found('pgrep', '-x'), [server.process.pid], 'also with another title');
  server.process.kill('SIGKILL');
  await server.ended();

  const ports = ['--port', `${port}`, '--cluster-port', `${await freePort()}`];
  const cluster = startCommand(t, [...command, '--shards', '1', '--save', '', ...ports]);
  await cluster.says('Ready: a cluster');
  const [, node] = /process_id:(\d+)/.exec(await ask(port, 'INFO'));
  const both = [cluster.process.pid, Number(node)].sort();
  t.strictSame([found('pgrep', '-x'), found('pidof')], [both, both]);
});
