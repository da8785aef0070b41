/** The one file of `npm run executable`, on a machine without Node. */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { noOpenssl, openssl } from '../helpers/certificates.js';
import { closing } from '../helpers/closing.js';
import { get } from '../helpers/http.js';
import { FULL_RUN_ONLY } from '../helpers/long-run.js';
import { ROOT, run, USER_ENV } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { killAtTeardown, temporaryFolder } from '../helpers/program.js';
import { project } from '../helpers/project.js';
import { connectSecure } from '../helpers/tls-server.js';
import { until } from '../helpers/until.js';
import { connect } from '../helpers/wire.js';

/** The tests of the program that run again with the executable. */
const PROGRAM_TESTS = [
  'cli/main',
  'cli/exec-programs',
  'cli/cli',
  'cli/exec',
  'cli/shards',
  'cli/daemonize',
  'cli/surroundings',
  'cli/ping',
  'cli/systemd',
  'cli/image',
  'server/sentinel/file',
  'server/http/port',
  'modules/program',
];

const home = temporaryFolder(t);
chmodSync(home, 0o755);
const executable = join(home, 'valkey-ts');
const make = (...args: string[]) =>
  spawnSync(process.execPath, ['scripts/executable.mjs', ...args], {
    cwd: ROOT,
    env: USER_ENV,
    encoding: 'utf8',
  });
let made = make('--output', executable);
// Some installations of Node have only its binary.
if (made.stderr.includes('Name it with --node-license'))
  made = make('--output', executable, '--node-license', join(ROOT, 'LICENSE'));
const skip = /would not stand alone/.test(made.stderr) && 'this Node is linked to a shared library';
/** Nothing can be found by name, and nothing can be unpacked. */
const BARE = { PATH: '', HOME: '/nonexistent', TMPDIR: '/nonexistent' };
const isReady = (port: number) =>
  spawnSync(executable, ['--ping', `${port}`], { env: BARE }).status === 0;

t.test('It names the Node inside, and prints all licenses', { skip }, async (t) => {
  t.equal(made.status, 0, made.stderr);
  const outputOf = (word: string) => `${execFileSync(executable, [word], { env: BARE })}`;
  t.match(outputOf('--version'), new RegExp(`^Valkey server v=.* node=${process.versions.node} `));
  for (const name of ['valkey-ts', 'commander', 'fengari', 'Node.js']) {
    t.ok(outputOf('--licenses').split('\n').includes(name), name);
  }
});

t.test('It starts Node without a debugger for SIGUSR1', { skip }, async (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, 'own.mjs'), 'console.log(process.execArgv); process.exit();');
  const args = ['--port', `${await freePort()}`, '--loadmodule', './own.mjs'];
  t.match(`${execFileSync(executable, args, { cwd: folder, env: BARE })}`, /--disable-sigusr1/);
});

t.test('A Node that cannot be used is refused with the reason', async (t) => {
  const output = join(temporaryFolder(t), 'none');
  const refusalOf = (...args: string[]) => make(...args, '--output', output).stderr;
  t.match(refusalOf('--node', '/usr/bin/true'), /^Cannot make the executable: \S+ is no Node/);
  t.match(refusalOf('--nod', 'x'), /Unknown option '--nod'.*--node FILE/s);
  const { OLDER_NODE = '' } = process.env;
  if (existsSync(OLDER_NODE))
    t.match(refusalOf('--node', OLDER_NODE), /it needs Node >=26\.6, but/);
  // Like the launcher of a shared library, this file does not contain Node's code.
  const launcher = join(temporaryFolder(t), 'node');
  const facts = JSON.stringify(['/usr/bin/true', process.versions.node]);
  writeFileSync(launcher, `#!/bin/sh\necho '${facts}'`, { mode: 0o755 });
  t.match(refusalOf('--node', launcher), /would not stand alone: its code is in a shared library/);
  t.notOk(existsSync(output));
});

t.test('It is the whole program, and writes no file', { skip }, async (t) => {
  const [folder, port, http] = [temporaryFolder(t), await freePort(), await freePort()];
  const module =
    "import { command } from 'valkey-ts/module';\nexport default { name: typeof command, version: 1, commands: [] };";
  writeFileSync(join(folder, 'own.mjs'), module);
  const args = `--port ${port} --http-port ${http} --rest-token token --io-threads 2 --bundle --loadmodule ./own.mjs --save`;
  const server = spawn(executable, [...args.split(' '), ''], { cwd: folder, env: BARE });
  killAtTeardown(t, server);
  let log = '';
  server.stdout.on('data', (text) => {
    log += text;
  });
  await until(() => isReady(port));
  const wire = closing(t, await connect(port));
  t.equal(`${await wire.send(['EVAL', 'return 6 * 7', '0'])}`, ':42\r\n');
  t.match(`${await wire.send(['MODULE', 'LIST'])}`, /search.*function/s);
  t.match((await get(http, '/')).body, /<title>valkey-ts/);
  t.equal((await get(http, '/echo/hello?_token=token')).body, '{"result":"hello"}');
  server.kill('SIGTERM');
  t.strictSame(await once(server, 'close'), [0, null]);
  t.notMatch(log, /I\/O thread/, 'no thread has failed');
  t.strictSame([readdirSync(folder), readdirSync(home)], [['own.mjs'], ['valkey-ts']]);
});

t.test(
  'Under the name valkey-sentinel it is a Sentinel, also in the background',
  { skip },
  async (t) => {
    const [folder, port] = [temporaryFolder(t), await freePort()];
    symlinkSync(executable, join(folder, 'valkey-sentinel'));
    writeFileSync(
      join(folder, 'sentinel.conf'),
      `port ${port}\ndaemonize yes\npidfile ${folder}/pid\n`,
    );
    execFileSync('valkey-sentinel', ['sentinel.conf'], {
      cwd: folder,
      env: { ...BARE, PATH: folder },
    });
    await until(() => isReady(port));
    const pid = Number(readFileSync(join(folder, 'pid'), 'utf8'));
    t.teardown(() => process.kill(pid, 'SIGKILL'));
    const wire = closing(t, await connect(port));
    t.match(`${await wire.send(['INFO', 'server'])}`, /_mode:sentinel/);
  },
);

t.test('It serves TLS, also with I/O threads', { skip: skip || noOpenssl }, async (t) => {
  const [folder, port, tlsPort] = [temporaryFolder(t), await freePort(), await freePort()];
  const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost'.split(' ');
  openssl(...request, '-keyout', join(folder, 'key'), '-out', join(folder, 'cert'));
  const args = `--port ${port} --tls-port ${tlsPort} --tls-cert-file cert --tls-key-file key --tls-auth-clients no --io-threads 2`;
  const server = spawn(executable, args.split(' '), { cwd: folder, env: BARE, stdio: 'ignore' });
  killAtTeardown(t, server);
  await until(() => isReady(port));
  const wire = await connectSecure(tlsPort, {
    ca: readFileSync(join(folder, 'cert')),
    servername: 'localhost',
  });
  t.teardown(() => wire.close());
  t.equal(`${await wire.send(['PING'])}`, '+PONG\r\n');
});

t.test('Its exec command redirects the connections of Node', { skip }, async (t) => {
  const port = await freePort();
  const script = `require('./ask.cjs').ask(${port}, 'PING').then(console.log)`;
  const command = [executable, 'exec', '--', process.execPath, '-e', script];
  const { code, stdout } = await project(t).run(command, {
    REDIS_URL: `redis://127.0.0.1:${port}`,
  });
  t.strictSame({ code, stdout }, { code: 0, stdout: '+PONG\n' });
});

for (const name of PROGRAM_TESTS) {
  t.test(`The tests of ${name} pass with it`, { skip: FULL_RUN_ONLY.skip || skip }, async (t) => {
    const variables = ['TAP_TIMEOUT=600', `VALKEY_TS_EXECUTABLE=${executable}`];
    const output = run(
      ROOT,
      'env',
      ...variables,
      process.execPath,
      `dist/tests/${name}.system.test.js`,
    );
    t.match(output, /^# \{ total: \d+, pass: \d+(, skip: \d+)? \}/m);
  });
}
