/** The program as scripts and service managers see it: arguments, signals, exit codes, log. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import t from 'tap';
import { createServer } from '../../in-process/index.js';
import { backlogLimit } from '../../server/config/startup-checks.js';
import { closing } from '../helpers/closing.js';
import { LONG_RUN_ONLY } from '../helpers/long-run.js';
import { MANIFEST } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { type Program, startProgram, temporaryFolder } from '../helpers/program.js';
import { until } from '../helpers/until.js';
import { CONNECTION_LOST, connect } from '../helpers/wire.js';

const READY = 'Ready to accept connections tcp';

/** The messages in the log, without PID, role, time and level. */
function messages(log: string): string[] {
  return log
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => line.replace(/^\d+:[A-Z] \d\d \w{3} \d{4} [\d:.]+ [.\-*#] /, ''));
}

async function started(t: Tap, args: readonly string[] = [], input?: string) {
  const port = await freePort();
  const program = startProgram(t, ['--port', `${port}`, '--save', '', ...args], input);
  await program.says(READY);
  return { program, port };
}

type Tap = Parameters<typeof startProgram>[0];

/** Ends the program by a signal. Returns the messages that it logged from there on. */
async function endBy(program: Program, signal: NodeJS.Signals): Promise<string[]> {
  const before = program.stdout().length;
  program.process.kill(signal);
  const { stdout } = await program.ended();
  return messages(stdout.slice(before));
}

t.test('--version prints a line in the format that tools parse', async (t) => {
  for (const option of ['-v', '--version']) {
    const { code, stdout } = await startProgram(t, [option]).ended();
    t.equal(code, 0);
    t.match(stdout, /^Valkey server v=9\.2\.2 sha=\w{8}:0 malloc=\S+ bits=64 build=\w{16} /);
    t.ok(stdout.endsWith(` valkey-ts=${MANIFEST.version}\n`));
  }
});

t.test('--help prints how to start the program', async (t) => {
  const { code, stdout } = await startProgram(t, ['--help']).ended();
  t.equal(code, 0);
  t.match(stdout, /^Usage: valkey-ts \[\/path\/to\/valkey\.conf\]/);
  t.match(stdout, 'valkey-ts --port 7777');
  t.match(stdout, /--shards count.*--replicas count.*--join host:port/s);
});

t.test('--check-system is not supported, and exits with 1', async (t) => {
  const { code, stderr } = await startProgram(t, ['--check-system']).ended();
  t.equal(code, 1);
  t.match(stderr, '--check-system is not supported');
});

t.test('an invalid setting prints its line to standard error and exits with 1', async (t) => {
  const { code, stdout, stderr } = await startProgram(t, ['--port', 'ten']).ended();
  t.equal(code, 1);
  t.equal(stdout, '');
  t.equal(
    stderr,
    '\n*** FATAL CONFIG FILE ERROR (Version 9.2.2) ***\n' +
      'Reading the configuration file, at line 2\n' +
      `>>> 'port "ten"'\n` +
      "argument couldn't be parsed into an integer\n",
  );
});

t.test('a missing configuration file exits with 1', async (t) => {
  const { code, stdout } = await startProgram(t, ['/none/valkey.conf']).ended();
  t.equal(code, 1);
  t.strictSame(messages(stdout), [
    "Fatal error, can't open config file '/none/valkey.conf': No such file or directory",
  ]);
});

t.test('a log file that cannot be written exits with 1', async (t) => {
  const { code, stderr } = await startProgram(t, ['--logfile', '/none/log']).ended();
  t.equal(code, 1);
  t.match(stderr, "Can't open the log file: No such file or directory");
});

t.test('the log lists the steps of the start', async (t) => {
  const { program, port } = await started(t);
  t.strictSame(messages(program.stdout()), [
    'oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo',
    `Valkey version=9.2.2, bits=64, commit=00000000, modified=0, pid=${program.process.pid}, just started`,
    'Configuration loaded',
    `Running mode=standalone, port=${port}.`,
    'Server initialized',
    READY,
  ]);
});

t.test('the logo contains port and PID', async (t) => {
  const { program, port } = await started(t, ['--always-show-logo', 'yes']);
  t.match(program.stdout(), ` Port: ${port}\n`);
  t.match(program.stdout(), ` PID: ${program.process.pid}\n`);
});

t.test('settings come from a file, then standard input, then the command line', async (t) => {
  const file = join(temporaryFolder(t), 'valkey.conf');
  const port = await freePort();
  writeFileSync(file, 'maxclients 100\ntimeout 100\nhz 100\nsave ""\n');
  const program = startProgram(
    t,
    [file, '--timeout', '300', '--port', `${port}`, '-'],
    'timeout 200\nhz 200\nalways-show-logo yes\n',
  );
  await program.says(READY);
  t.match(messages(program.stdout())[0], 'Reading config from stdin');
  t.match(program.stdout(), ` Port: ${port}\n`);
});

t.test('without arguments it warns that it has no configuration file', async (t) => {
  const program = startProgram(t, []);
  await program.says('just started');
  await program.says('Warning: No config file specified, using the default config.');
});

t.test('SIGTERM ends the program with 0, and the log has the steps', async (t) => {
  const { program } = await started(t);
  const [signal, ...rest] = await endBy(program, 'SIGTERM');
  t.match(signal, /^\d+:signal-handler \(\d+\) Received SIGTERM scheduling shutdown\.\.\.$/);
  t.strictSame(rest, ['User requested shutdown...', 'Valkey is now ready to exit, bye bye...']);
  t.equal(program.process.exitCode, 0);
});

t.test('SIGINT ends the program like SIGTERM', async (t) => {
  const { program } = await started(t);
  const [signal, ...rest] = await endBy(program, 'SIGINT');
  t.match(signal, 'Received SIGINT scheduling shutdown...');
  t.strictSame(rest, ['User requested shutdown...', 'Valkey is now ready to exit, bye bye...']);
  t.equal(program.process.exitCode, 0);
});

t.test('a second SIGINT exits with 1 while an endless script delays the first', async (t) => {
  const { program, port } = await started(t, ['--busy-reply-threshold', '10']);
  const wire = await connect(port);
  void wire.send(['EVAL', 'while true do end', '0']).catch(() => {});
  await program.says('Slow script detected');
  const insisting = setInterval(() => program.process.kill('SIGINT'), 20);
  const { code, stdout } = await program.ended();
  clearInterval(insisting);
  wire.close();
  t.equal(code, 1);
  t.match(stdout, 'You insist... exiting now.');
});

t.test('SIGHUP and SIGUSR2 do nothing', async (t) => {
  const { program, port } = await started(t);
  program.process.kill('SIGHUP');
  program.process.kill('SIGUSR2');
  const wire = closing(t, await connect(port));
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
  t.equal(program.process.signalCode, null);
});

t.test('SIGUSR1 neither ends the program nor opens the debugger of Node', async (t) => {
  const { program, port } = await started(t);
  for (let i = 0; i < 3; i++) {
    program.process.kill('SIGUSR1');
    t.equal(`${await closing(t, await connect(port)).send(['PING'])}`, '+PONG\r\n');
  }
  program.process.kill('SIGTERM');
  t.matchStrict(await program.ended(), { code: 0, stderr: /^$/ });
});

t.test('SHUTDOWN ends the program, and logs the client', async (t) => {
  const { program, port } = await started(t);
  const wire = closing(t, await connect(port));
  const reply = wire.send(['SHUTDOWN', 'NOSAVE']);
  await t.rejects(reply, CONNECTION_LOST);
  const { code, stdout } = await program.ended();
  t.equal(code, 0);
  t.match(stdout, /User requested shutdown\.\.\. \(user request from 'id=\d+ addr=127\.0\.0\.1:/);
});

t.test('SHUTDOWN ABORT cancels the shutdown that a signal has scheduled', async (t) => {
  const server = closing(t, await createServer({ listen: false, clock: 'manual' }));
  await t.rejects(server.call('SHUTDOWN', 'ABORT'), { message: 'ERR No shutdown in progress.' });
  let ended = false;
  server.engine.context.shutdown.end = () => {
    ended = true;
  };
  server.engine.context.shutdown.schedule(new Set());
  t.equal(await server.call('SHUTDOWN', 'ABORT'), 'OK');
  await server.clock.advance(1000);
  t.notOk(ended);
  server.engine.context.shutdown.schedule(new Set());
  await server.clock.advance(1000);
  t.ok(ended);
});

t.test('a port in use exits with 1', async (t) => {
  const { port } = await started(t);
  const { code, stdout } = await startProgram(t, ['--port', `${port}`]).ended();
  t.equal(code, 1);
  t.strictSame(messages(stdout).slice(-2), [
    `Warning: Could not create server TCP listening socket *:${port}: bind: Address already in use`,
    `Failed listening on port ${port} (tcp), aborting.`,
  ]);
});

t.test('an unavailable address of bind is an error unless it begins with a minus', async (t) => {
  const port = `${await freePort()}`;
  const bind = ['--port', port, '--bind', '127.0.0.1'];
  const strict = await startProgram(t, [...bind, '192.0.2.1']).ended();
  t.equal(strict.code, 1);
  t.match(strict.stdout, `192.0.2.1:${port}: bind: Cannot assign requested address`);
  await startProgram(t, [...bind, '-192.0.2.1']).says(READY);
});

t.test('bind takes the name of a host', async (t) => {
  const { program, port } = await started(t, ['--bind', 'localhost']);
  const socket = net.connect(port, 'localhost');
  await once(socket, 'connect');
  socket.destroy();
  t.notMatch(program.stdout(), 'Could not create');
});

t.test('exits with 1 when there is nothing to listen on', async (t) => {
  const { code, stdout } = await startProgram(t, ['--port', '0']).ended();
  t.equal(code, 1);
  t.equal(messages(stdout).at(-1), 'Configured to not listen anywhere, exiting.');
});

t.test('the program starts without an available address if there is a Unix socket', async (t) => {
  const noAddress = ['--port', `${await freePort()}`, '--bind', '', '--save', ''];
  const { code, stdout } = await startProgram(t, noAddress).ended();
  t.equal(code, 1);
  t.equal(messages(stdout).at(-1), 'Configured to not listen anywhere, exiting.');
  const path = join(temporaryFolder(t), 'valkey.sock');
  await startProgram(t, [...noAddress, '--unixsocket', path]).says(
    'Ready to accept connections tcp',
  );
  const wire = closing(t, await connect(path));
  t.equal(`${await wire.send(['CONFIG', 'GET', 'bind'])}`, '*2\r\n$4\r\nbind\r\n$0\r\n\r\n');
});

t.test('a Unix socket has its permissions, and is removed when the server ends', async (t) => {
  const path = join(temporaryFolder(t), 'valkey.sock');
  const socket = ['--unixsocket', path, '--unixsocketperm', '700'];
  const program = startProgram(t, ['--port', '0', '--save', '', ...socket]);
  await program.says('Ready to accept connections unix');
  t.equal(statSync(path).mode & 0o777, 0o700);
  const wire = await connect(path);
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
  wire.close();
  const log = await endBy(program, 'SIGTERM');
  t.ok(log.includes('Removing the unix socket file.'));
  t.notOk(existsSync(path));
});

t.test('nobody can connect to a Unix socket before it has its group and permissions', async (t) => {
  const path = join(temporaryFolder(t), 'valkey.sock');
  const server = closing(t, await createServer({ listen: false }));
  const mode = () => statSync(path).mode & 0o777;
  let before: number | undefined;
  const setGroup = () => {
    before = mode();
  };
  await server.engine.listener.listenUnix(path, { permissions: 0o770, setGroup });
  t.equal(before, 0);
  t.equal(mode(), 0o770);
});

t.test('a Unix socket that a crash left behind is replaced', async (t) => {
  const path = join(temporaryFolder(t), 'valkey.sock');
  const args = ['--port', '0', '--save', '', '--unixsocket', path];
  const first = startProgram(t, args);
  await first.says('Ready to accept connections unix');
  first.process.kill('SIGKILL');
  await first.ended();
  t.ok(existsSync(path));
  await startProgram(t, args).says('Ready to accept connections unix');
});

t.test('pidfile is written at the start and removed at the end', async (t) => {
  const path = join(temporaryFolder(t), 'valkey.pid');
  const { program } = await started(t, ['--pidfile', path]);
  t.equal(readFileSync(path, 'utf8'), `${program.process.pid}\n`);
  const log = await endBy(program, 'SIGTERM');
  t.ok(log.includes('Removing the pid file.'));
  t.notOk(existsSync(path));
});

t.test('the server starts even if the PID file cannot be written', async (t) => {
  const { program } = await started(t, ['--pidfile', '/none/valkey.pid']);
  t.match(program.stdout(), 'Failed to write PID file: No such file or directory');
});

t.test('log lines follow log-format, loglevel and logfile', async (t) => {
  const json = await started(t, ['--log-format', 'json']);
  const first = JSON.parse(json.program.stdout().split('\n')[0] ?? '');
  t.equal(first.pid, json.program.process.pid);
  t.equal(first.message, 'oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo');

  const folder = temporaryFolder(t);
  const port = `${await freePort()}`;
  const quiet = startProgram(t, ['--dir', folder, '--logfile', 'a.log', '--port', port]);
  const log = join(folder, 'a.log');
  await until(() => existsSync(log) && readFileSync(log, 'utf8').includes(READY));
  t.equal(quiet.stdout(), '');
});

/** Connects when a server listens on this port, after as many attempts as it takes. */
async function connectLater(port: number) {
  for (;;) {
    const wire = await connect(port).catch(() => null);
    if (wire !== null) return wire;
    await setTimeout(10);
  }
}

t.test('a full disk behind standard output does not end the program', async (t) => {
  const port = await freePort();
  const args = ['--port', `${port}`, '--save', '', '--loglevel', 'debug'];
  const shell = ['-c', 'exec "$0" "$@" > /dev/full', process.execPath];
  const program = startProgram(t, args, '', shell, '/bin/sh');
  const wire = await connectLater(port);
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
  await t.rejects(wire.send(['SHUTDOWN']), CONNECTION_LOST);
  t.equal((await program.ended()).code, 0);
});

t.test('no log line is lost while nobody reads standard output', async (t) => {
  const { program, port } = await started(t);
  program.process.stdout?.pause();
  const wire = await connect(port);
  const script = "for i = 1, 2000 do server.log(server.LOG_WARNING, i .. ('x'):rep(900)) end";
  await wire.send(['EVAL', script, '0']);
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
  program.process.stdout?.resume();
  await t.rejects(wire.send(['SHUTDOWN']), CONNECTION_LOST);
  const lines = messages((await program.ended()).stdout).filter((line) => line.endsWith('xxx'));
  t.strictSame(
    lines.map((line) => Number.parseFloat(line.replace('<lua> ', ''))),
    Array.from({ length: 2000 }, (_, i) => i + 1),
  );
});

t.test('a named pipe as log file does not block the server', async (t) => {
  const folder = temporaryFolder(t);
  execFileSync('mkfifo', [join(folder, 'log')]);
  const port = await freePort();
  startProgram(t, ['--port', `${port}`, '--save', '', '--dir', folder, '--logfile', 'log']);
  const wire = closing(t, await connectLater(port));
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
});

const highBacklog = { skip: backlogLimit() < 1000 ? 'the system has a lower limit' : false };

t.test(
  'a thousand clients can connect at once, even while the server is busy',
  highBacklog,
  async (t) => {
    const { program, port } = await started(t);
    program.process.kill('SIGSTOP');
    const sockets = Array.from({ length: 1000 }, () => net.connect(port, '127.0.0.1'));
    t.teardown(() => sockets.map((socket) => socket.destroy()));
    const connected = await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    t.equal(connected.length, 1000);
  },
);

t.test('a tcp-backlog above the limit of the system is logged as a warning', async (t) => {
  const limit = backlogLimit();
  if (!Number.isFinite(limit)) return;
  const { program } = await started(t, ['--tcp-backlog', `${limit + 1}`]);
  t.matchStrict(
    program.stdout(),
    `# WARNING: The TCP backlog setting of ${limit + 1} cannot be enforced because ` +
      `/proc/sys/net/core/somaxconn is set to the lower value of ${limit}.\n`,
  );
});

t.test('twenty servers that start at the same time are all ready', LONG_RUN_ONLY, async (t) => {
  const servers = await Promise.all(Array.from({ length: 20 }, () => started(t)));
  t.equal(new Set(servers.map(({ port }) => port)).size, 20);
});

/** The command line of a process, as the system shows it: its title, if one was set. */
function titleOf({ process: child }: Program): string {
  const shown = readFileSync(`/proc/${child.pid}/cmdline`, 'latin1');
  return (shown.split('\0')[0] ?? '').trimEnd();
}

/** Sends CONFIG SET for one parameter. Returns the raw reply. */
async function configSet(port: number, name: string, value: string): Promise<string> {
  const wire = await connect(port);
  const reply = await wire.send(['CONFIG', 'SET', name, value]);
  wire.close();
  return reply.toString();
}

t.test('the title of the process follows proc-title-template', async (t) => {
  const { program, port } = await started(t, ['--proc-title-template', 'db {listen-addr}']);
  t.equal(titleOf(program), `db *:${port}`);
  await configSet(port, 'proc-title-template', '{tls-port} {port} {server-mode} ');
  t.equal(titleOf(program), `0 ${port}`);
  await configSet(port, 'bind', '127.0.0.1');
  await configSet(port, 'proc-title-template', '{listen-addr}');
  t.equal(titleOf(program), `127.0.0.1:${port}`);
});

t.test('a template that would leave the title empty is refused', async (t) => {
  const { program, port } = await started(t, ['--proc-title-template', 'db']);
  t.equal(
    await configSet(port, 'proc-title-template', '{server-mode}'),
    "-ERR CONFIG SET failed (possibly related to argument 'proc-title-template') - " +
      'template format is invalid or contains unknown variables\r\n',
  );
  t.equal(titleOf(program), 'db');
});

t.test('set-proc-title no does not change the title', async (t) => {
  const { program, port } = await started(t, ['--set-proc-title', 'no']);
  t.equal(await configSet(port, 'proc-title-template', 'db {port}'), '+OK\r\n');
  t.equal(titleOf(program), process.env.VALKEY_TS_EXECUTABLE ?? process.execPath);
});

t.test('oom-score-adj sets the score of the process', async (t) => {
  const values = ['--oom-score-adj-values', '5 6 7'];
  const { program, port } = await started(t, ['--oom-score-adj', 'yes', ...values]);
  const score = () => Number(readFileSync(`/proc/${program.process.pid}/oom_score_adj`, 'latin1'));
  const base = Number(readFileSync('/proc/self/oom_score_adj', 'latin1'));
  await configSet(port, 'timeout', '0');
  t.equal(score(), base + 5);
  await configSet(port, 'oom-score-adj-values', '9 9 9');
  t.equal(score(), base + 9);
  await configSet(port, 'oom-score-adj', 'no');
  t.equal(score(), base);
});

t.test('rename-command renames or disables a command', async (t) => {
  const renames = ['--rename-command', 'FLUSHDB', 'Badger', '--rename-command', 'get', ''];
  const { port } = await started(t, renames);
  const wire = closing(t, await connect(port));
  t.match(`${await wire.send(['FLUSHDB'])}`, /^-ERR unknown command 'FLUSHDB'/);
  t.equal(`${await wire.send(['badger'])}`, '+OK\r\n');
  t.match(`${await wire.send(['GET', 'k'])}`, /^-ERR unknown command 'GET'/);
  t.match(`${await wire.send(['INFO', 'commandstats'])}`, /cmdstat_flushdb:calls=1,/);
});

t.test('rename-command refuses unknown commands, and names that are in use', async (t) => {
  const nobody = await startProgram(t, ['--rename-command', 'nobody', 'x']).ended();
  t.match(nobody.stderr, /\nNo such command in rename-command\n$/);
  const taken = await startProgram(t, ['--rename-command', 'get', 'SET']).ended();
  t.match(taken.stderr, /\nTarget command name already exists\n$/);
});

t.test('DEBUG SEGFAULT ends the program by that signal, and the log has a report', async (t) => {
  const { program, port } = await started(t, ['--enable-debug-command', 'yes']);
  const wire = await connect(port);
  await wire.send(['CLIENT', 'SETNAME', 'secret']);
  await t.rejects(wire.send(['DEBUG', 'SEGFAULT']), CONNECTION_LOST);
  const { signal, stdout } = await program.ended();
  t.equal(signal, 'SIGSEGV');
  t.match(stdout, '\n=== VALKEY BUG REPORT START');
  t.match(stdout, '# valkey 9.2.2 crashed by signal: 11\n');
  t.match(stdout, /\n------ STACK TRACE ------\n +at (Object\.)?segfault /);
  t.match(stdout, /\n------ INFO OUTPUT ------\n# Server\n/);
  t.match(stdout, /\n------ CLIENT LIST OUTPUT ------\nid=\d+ .* name=\*redacted\* /);
  t.match(stdout, '\n=== VALKEY BUG REPORT END.');
});

t.test('DEBUG PANIC and SIGABRT end the program by SIGABRT', async (t) => {
  const debug = ['--enable-debug-command', 'yes'];
  const panic = await started(t, debug);
  const wire = await connect(panic.port);
  await t.rejects(wire.send(['DEBUG', 'PANIC']), CONNECTION_LOST);
  const { signal, stdout } = await panic.program.ended();
  t.equal(signal, 'SIGABRT');
  t.match(stdout, 'Guru Meditation: DEBUG PANIC called');
  const { program } = await started(t);
  program.process.kill('SIGABRT');
  const ended = await program.ended();
  t.equal(ended.signal, 'SIGABRT');
  t.match(ended.stdout, '# valkey 9.2.2 crashed by signal: 6\n');
});

t.test('crash-log-enabled no leaves the report out', async (t) => {
  const { program, port } = await started(t, [
    ...['--enable-debug-command', 'yes'],
    ...['--crash-log-enabled', 'no'],
  ]);
  const wire = await connect(port);
  await t.rejects(wire.send(['DEBUG', 'SEGFAULT']), CONNECTION_LOST);
  const { signal, stdout } = await program.ended();
  t.equal(signal, 'SIGSEGV');
  t.notMatch(stdout, 'crashed');
});

t.test('SIGALRM is logged, and the program continues', async (t) => {
  const { program, port } = await started(t);
  program.process.kill('SIGALRM');
  await program.says(':signal-handler (');
  t.match(program.stdout(), /:signal-handler \(\d+\) Received SIGALRM\n/);
  const wire = closing(t, await connect(port));
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
});

/** A group (name and ID) that this process may assign to files, and which is not its default group. */
function otherGroup(): readonly [name: string, number: number] | undefined {
  const lines = readFileSync('/etc/group', 'latin1').split('\n');
  const mine = process.getgroups?.() ?? [];
  return lines
    .map((line) => line.split(':'))
    .map(([name = '', , number]) => [name, Number(number)] as const)
    .find(([, number]) => {
      return number !== process.getgid?.() && (process.getuid?.() === 0 || mine.includes(number));
    });
}

const given = otherGroup();
const needsGroup = { skip: given === undefined ? 'needs a second group' : false };

t.test('a Unix socket belongs to unixsocketgroup', needsGroup, async (t) => {
  const [group = '', number] = given ?? [];
  const path = join(temporaryFolder(t), 'valkey.sock');
  const socket = ['--port', '0', '--save', '', '--unixsocket', path];
  const program = startProgram(t, [...socket, '--unixsocketgroup', group]);
  await program.says('Ready to accept connections unix');
  t.equal(statSync(path).gid, number);
});

t.test('an unknown unixsocketgroup exits with 1', async (t) => {
  const path = join(temporaryFolder(t), 'valkey.sock');
  const socket = ['--port', '0', '--save', '', '--unixsocket', path];
  const { code, stdout } = await startProgram(t, [
    ...socket,
    '--unixsocketgroup',
    'nobody here',
  ]).ended();
  t.equal(code, 1);
  t.match(stdout, "Failed opening Unix socket: getgrnam error for group 'nobody here': Success");
});

t.test('a server started by a test ends when the process of the test is killed', async (t) => {
  const port = await freePort();
  const helper = new URL('../helpers/program.js', import.meta.url).href;
  const script = `import { startProgram } from '${helper}';
    const program = startProgram({ teardown() {} }, ['--port', '${port}', '--save', '']);
    await program.says('${READY}');
    console.log(program.process.pid);`;
  const test = spawn(process.execPath, ['--input-type=module', '-e', script]);
  const [pid] = await once(test.stdout, 'data');
  const wire = await connect(port);
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
  test.kill('SIGKILL');
  await wire.closed();
  await until(() => !isAlive(Number(pid)));
});

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

t.test('the memory ratios of an almost empty server trip no alert', async (t) => {
  const client = closing(t, await connect((await started(t)).port));
  t.match(`${await client.send(['MEMORY', 'STATS'])}`, /allocator\.allocated\r\n:[1-9]/);
  await client.send(['SET', 'a', '1']);
  const ratios = [...`${await client.send(['INFO', 'memory'])}`.matchAll(/(\w+_ratio):(\S+)/g)];
  t.equal(ratios.length, 4);
  for (const [line, , ratio] of ratios) t.ok(Number(ratio) > 0.95 && Number(ratio) < 1.4, line);
});
