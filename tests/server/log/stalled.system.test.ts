/** Nobody reads standard output and standard error, which the program shares with others. */
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { startClient } from '../../helpers/cli.js';
import { closing } from '../../helpers/closing.js';
import { IS_FULL_RUN } from '../../helpers/long-run.js';
import { NEEDS_PROC } from '../../helpers/platform.js';
import { freePort } from '../../helpers/ports.js';
import { programCommand, startServing, temporaryFolder } from '../../helpers/program.js';
import { PYTHON } from '../../helpers/project.js';
import { until, untilReply } from '../../helpers/until.js';
import { ask, CONNECTION_LOST, connect } from '../../helpers/wire.js';

const fixture = (name: string) =>
  fileURLToPath(new URL(`../../../../tests/fixtures/${name}`, import.meta.url));
const skip = NEEDS_PROC.skip || (!existsSync(PYTHON) && 'it needs Python');
const O_NONBLOCK = 0o4000;
/** More than the system and the thread's ring hold, and less than the log's buffer. */
const LINES = 1500;
const FLOOD = `for i = 1, ${LINES} do server.log(server.LOG_WARNING, 'line ' .. i .. ('x'):rep(900)) end`;
const NUMBERS = Array.from({ length: LINES }, (_, i) => i + 1);
const NOISY_MODULE = `export default { name: 'noisy', version: 1, commands: [] };
  for (const print of [console.log, console.error]) print('y'.repeat(400_000));
  process.on('exit', () => console.error('last words'));`;
/** The command of `exec`. It does not outlive the test's directory. */
const WAITS = ['--', 'sh', '-c', 'while [ -e noisy.mjs ]; do sleep 0.1; done'];

const PROGRAMS = {
  'a server': [],
  'a server with a module that prints': ['--loadmodule', './noisy.mjs'],
  '--shards': ['--shards', '1'],
  exec: WAITS,
};
const KINDS = ['socket', 'non-blocking socket', 'pipe', 'terminal', 'pipe that cannot be reopened'];

/** Resolves when the program has logged more than its output takes, and has answered afterwards. */
async function flooded(t, kind: string, name: string, options: string[] = []) {
  const [cwd, port] = [temporaryFolder(t), await freePort()];
  writeFileSync(join(cwd, 'noisy.mjs'), NOISY_MODULE);
  const node = kind.endsWith('reopened') ? ['--import', fixture('without-proc.mjs')] : options;
  const command = [
    ...[PYTHON, fixture('stalled-output.py'), kind, ...programCommand(process.execPath, node)],
    ...(name === 'exec' ? ['exec'] : []),
    ...['--port', `${port}`, '--save', '', '--enable-debug-command', 'yes', '--pidfile', 'pid'],
    ...PROGRAMS[name],
  ];
  const program = startClient(t, command, { cwd, env: { PATH: process.env.PATH } });
  await untilReply(() => ask(port, 'GET', 'k').catch(String), /^\$-1/);
  const wire = closing(t, await connect(port));
  await wire.send(['EVAL', FLOOD, '0']);
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
  const flags = /^flags:\s(\d+)/m.exec(readFileSync(`/proc/${program.child.pid}/fdinfo/9`, 'utf8'));
  const isNonBlocking = (Number.parseInt(flags[1], 8) & O_NONBLOCK) !== 0;
  // Node makes the standard descriptors of each child blocking.
  const hasChildren = name === 'exec' || name === '--shards';
  t.equal(isNonBlocking, kind.startsWith('non-blocking') && !hasChildren, 'the shared mode');
  return { ...program, cwd, wire };
}

function preloading(t, code: string): string[] {
  const path = join(temporaryFolder(t), 'preload.cjs');
  writeFileSync(path, code);
  return ['--require', path];
}

const numbersIn = (output: string) => [...output.matchAll(/line (\d+)x/g)].map(([, i]) => +i);

for (const kind of KINDS) {
  for (const name of Object.keys(PROGRAMS)) {
    if (!IS_FULL_RUN && kind !== 'socket' && name !== 'a server') continue;
    t.test(`${name} serves and stops with a stalled ${kind}`, { skip }, async (t) => {
      const { child, cwd } = await flooded(t, kind, name);
      child.kill('SIGTERM');
      t.strictSame(await once(child, 'exit'), [name === 'exec' ? 143 : 0, null]);
      t.notOk(existsSync(join(cwd, 'pid')));
    });
  }

  for (const [request, last] of [
    [['SHUTDOWN'], /bye bye/],
    [['DEBUG', 'SEGFAULT'], /BUG REPORT END/],
  ] as const) {
    if (!IS_FULL_RUN && kind !== 'socket') continue;
    t.test(`a late reader of a ${kind} gets all lines up to ${request}`, { skip }, async (t) => {
      const { child, ended, wire } = await flooded(t, kind, 'a server');
      const lost = t.rejects(wire.send(request), CONNECTION_LOST);
      child.stdin.end();
      await lost;
      const { stdout } = await ended;
      t.strictSame(numbersIn(stdout), NUMBERS);
      t.matchStrict(stdout.slice(stdout.lastIndexOf('xxx')), last);
    });
  }
}

t.test('a server starts and stops with a non-blocking full socket', { skip }, async (t) => {
  const { child } = await flooded(t, 'non-blocking full socket', 'a server');
  child.kill('SIGTERM');
  t.strictSame(await once(child, 'exit'), [0, null]);
});

t.test('a late reader of that socket gets the lines of startup first', { skip }, async (t) => {
  const { child, ended, wire } = await flooded(t, 'non-blocking full socket', 'a server');
  let output = '';
  child.stdout.on('data', (text) => (output += text));
  child.stdin.end();
  await until(() => output.includes('line 1x'));
  await t.rejects(wire.send(['SHUTDOWN']), CONNECTION_LOST);
  const { stdout } = await ended;
  t.strictSame(numbersIn(stdout), NUMBERS);
  t.matchStrict(stdout.slice(0, stdout.indexOf('line 1x')), /is starting[\s\S]*Ready to accept/);
});

t.test('startup waits for the reader of a blocking socket that is full', { skip }, async (t) => {
  const [cwd, port] = [temporaryFolder(t), await freePort()];
  const server = [...programCommand(process.execPath, []), '--port', `${port}`, '--save', ''];
  const command = [PYTHON, fixture('stalled-output.py'), 'full socket', ...server];
  const { child, ended } = startClient(t, command, { cwd, env: { PATH: process.env.PATH } });
  await until(() => /sock|unix/.test(readFileSync(`/proc/${child.pid}/wchan`, 'utf8')));
  child.stdin.end();
  await untilReply(() => ask(port, 'GET', 'k').catch(String), /^\$-1/);
  child.kill('SIGTERM');
  t.matchStrict((await ended).stdout, /is starting[\s\S]*Ready to accept[\s\S]*bye bye/);
});

t.test('a process that cannot interrupt its blocked thread kills itself', { skip }, async (t) => {
  const code = `const { kill } = process;
    process.kill = (pid, signal) => signal === 'SIGURG' || kill(pid, signal);`;
  const { child, cwd } = await flooded(t, 'socket', 'a server', preloading(t, code));
  child.kill('SIGTERM');
  t.strictSame(await once(child, 'exit'), [null, 'SIGKILL']);
  t.notOk(existsSync(join(cwd, 'pid')));
});

t.test('a line that comes before the thread runs survives a kill', async (t) => {
  let stdout = '';
  // On a busy machine, the thread may be running before the request arrives.
  for (let tries = 0; tries < 5 && !stdout.includes('first line'); tries++) {
    const { port, program } = await startServing(t, []);
    await ask(port, 'EVAL', "server.log(server.LOG_WARNING, 'first line')", '0');
    program.process.kill('SIGKILL');
    ({ stdout } = await program.ended());
  }
  t.matchStrict(stdout, /first line/);
});

t.test("a module's output at exit is written", async (t) => {
  const path = join(temporaryFolder(t), 'noisy.mjs');
  writeFileSync(path, NOISY_MODULE);
  const { program } = await startServing(t, ['--loadmodule', path]);
  program.process.kill('SIGTERM');
  t.matchStrict((await program.ended()).stderr, /^y{400000}\nlast words\n$/);
});

for (const [when, failure] of Object.entries({
  immediately: 'throw new Error("no threads")',
  later: 'super("throw new Error(`no threads`)", { eval: true, execArgv: [] })',
})) {
  t.test(`if the thread fails ${when}, the log is written without it`, { skip }, async (t) => {
    const code = `const threads = require('node:worker_threads');
      threads.Worker = class extends threads.Worker { constructor() { ${failure}; } };`;
    const { program } = await startServing(t, [], preloading(t, code));
    await until(() => program.process.stderr.bytesRead > 0);
    program.process.kill('SIGTERM');
    const { stderr, stdout } = await program.ended();
    t.matchStrict(stdout, /^.*Valkey is starting[\s\S]*bye bye/);
    t.matchStrict(stderr, /A stalled reader of the log can block the server.*no threads/);
  });
}
