/** `syslog-enabled`, with the system's logger and a /dev/log of the test's own. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { onOwnHost } from '../../helpers/own-host.js';
import { programCommand, startCommand, temporaryFolder } from '../../helpers/program.js';
import { until } from '../../helpers/until.js';
import { ask, connect } from '../../helpers/wire.js';

const RECEIVER = `import socket
log = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
log.bind('/dev/log')
print('ready')
while True: print(log.recv(9999).decode())`;
const skip =
  ['logger', 'python3'].some((name) => spawnSync(name, ['--version']).status !== 0) &&
  'it needs logger and python3';

async function startReceiver(t) {
  const receiver = startCommand(t, ['python3', '-u', '-c', RECEIVER]);
  t.teardown(() => rmSync('/dev/log'));
  await receiver.says('ready');
  return receiver;
}

const launch = (t, args: string[], path = process.env.PATH) =>
  startCommand(t, [
    'env',
    `PATH=${path}`,
    ...programCommand(),
    '--save',
    '',
    '--syslog-enabled',
    'yes',
    ...args,
  ]);
const loggerOf = (program) => Number(execFileSync('pgrep', ['-P', `${program.process.pid}`]));
const log = (level: number, text: string) =>
  ask(6379, 'EVAL', `server.log(${level}, ARGV[1])`, '0', text);

async function daemonize(t, args: string[], path?: string) {
  const program = launch(t, ['--daemonize', 'yes', '--pidfile', 'pid', ...args], path);
  const ended = await program.ended();
  const pid = Number(readFileSync(join(program.directory, 'pid'), 'utf8'));
  t.teardown(async () => {
    process.kill(pid, 'SIGTERM');
    await until(() =>
      ask(6379, 'PING').then(
        () => false,
        () => true,
      ),
    );
  });
  return { ...ended, pid };
}

await onOwnHost(t, import.meta.url, () => {
  const ownDev = `mount -t tmpfs none "$1" && cd "$1" && touch null urandom && ln -s /proc/self/fd fd &&
    mount --bind /dev/null null && mount --bind /dev/urandom urandom && mount -n --move "$1" /dev`;
  execFileSync('sh', ['-c', ownDev, 'sh', temporaryFolder(t)]);

  t.test('a daemon logs with its ident, facility and levels', { skip }, async (t) => {
    const { says, stdout } = await startReceiver(t);
    const args = ['--syslog-ident', '$(x) y', '--syslog-facility', 'local3', '--loglevel', 'debug'];
    const { code, pid, stderr } = await daemonize(t, args);
    t.strictSame([code, stderr], [0, '']);
    for (const level of [0, 1, 2, 3]) await log(level, `test ${level}`);
    await ask(6379, 'CONFIG', 'SET', 'loglevel', 'warning', 'log-format', 'json');
    await log(2, 'test hidden');
    await log(3, 'test é\n<0>last');
    await says('last');
    const lines = stdout()
      .match(/.*: <lua> test.*/g)
      .map((line) => line.replace(/>.{16}/, '>'));
    const tag = `$(x) y[${pid}]`;
    t.strictSame(lines, [
      ...[159, 158, 157, 156].map((priority, i) => `<${priority}>${tag}: <lua> test ${i}`),
      `<156>${tag}: <lua> test é <0>last`,
    ]);
  });

  t.test('a stalled logger does not block, and a dead one is replaced', { skip }, async (t) => {
    const receiver = await startReceiver(t);
    const program = launch(t, ['--logfile', '/dev/null']);
    await receiver.says('Ready to accept');
    process.kill(loggerOf(program), 'SIGSTOP');
    const flood = "for i = 1, 6000 do server.log(3, string.rep('x', 1000)) end return 1";
    t.equal(await ask(6379, 'EVAL', flood, '0'), ':1\r\n');
    process.kill(loggerOf(program), 'SIGCONT');
    await until(() => receiver.stdout().endsWith('messages were lost.\n'));
    process.kill(loggerOf(program), 'SIGKILL');
    await receiver.says('has ended (exit SIGKILL)');
    program.process.kill('SIGTERM');
    await receiver.says('ready to exit');
    t.equal((await program.ended()).code, 0);
  });

  t.test('a new logger does not keep the connections of I/O threads open', { skip }, async (t) => {
    const receiver = await startReceiver(t);
    const program = launch(t, ['--logfile', '/dev/null', '--io-threads', '2']);
    await receiver.says('Ready to accept');
    const wire = await connect(6379);
    await wire.send(['PING']);
    process.kill(loggerOf(program), 'SIGKILL');
    await receiver.says('has ended (exit SIGKILL)');
    const fds = `/proc/${loggerOf(program)}/fd`;
    const [, fd] = / fd=(\d+) /.exec(`${await wire.send(['CLIENT', 'INFO'])}`);
    t.equal(readlinkSync(join(fds, fd)), '/dev/null');
    t.equal(await ask(6379, 'CLIENT', 'KILL', 'TYPE', 'normal'), ':1\r\n');
    await wire.closed();
  });

  t.test('the supervisor of --shards and its nodes log too', { skip }, async (t) => {
    const { says, stdout } = await startReceiver(t);
    launch(t, ['--shards', '2', '--port', '7000']);
    await says('Ready: a cluster');
    t.equal(new Set(stdout().match(/valkey\[\d+\]/g)).size, 3);
  });

  t.test('the starting command reports a missing logger, and other warnings', async (t) => {
    const { code, stderr } = await daemonize(t, ['--watchdog-period', '9'], temporaryFolder(t));
    t.equal(code, 0);
    t.match(stderr, /^Nothing is sent to syslog.*not installed.\n.*'watchdog-period' is set/);
  });

  t.test('a logger without --prio-prefix gets plain lines', async (t) => {
    const bin = temporaryFolder(t);
    const script = `#!/bin/sh\ncase "$*" in *--*) exit 1;; esac\necho "$*" >${bin}/out\nexec /bin/cat >>${bin}/out`;
    writeFileSync(join(bin, 'logger'), script, { mode: 0o755 });
    writeFileSync(join(bin, 'out'), '');
    const program = launch(t, ['--logfile', 'log'], bin);
    const out = () => readFileSync(join(bin, 'out'), 'utf8');
    await until(() => out().includes('\nReady to accept'));
    t.match(out(), /^-t valkey\[\d+\] -p local0.notice\n/);
    program.process.kill('SIGTERM');
    t.match((await program.ended()).stderr, /\/dev\/log does not exist.\n.*have the level notice/);
  });
});
