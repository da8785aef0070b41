/** The files of docs/deploy, as far as they can run without an init system and a container engine. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { LONG_RUN_ONLY } from '../../helpers/long-run.js';
import { freePort } from '../../helpers/ports.js';
import { startProgram, temporaryFolder } from '../../helpers/program.js';
import { until } from '../../helpers/until.js';
import { connect } from '../../helpers/wire.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const UNIT = join(ROOT, 'docs/deploy/valkey-ts.service');
const noSystemd = spawnSync('systemd-analyze', ['--version']).status !== 0 && 'needs systemd';

t.test('systemd-analyze finds nothing in the unit', { skip: noSystemd }, async (t) => {
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', UNIT], { encoding: 'utf8' });
  t.equal(status, 0);
  t.notMatch(stderr, 'valkey-ts.service');
});

t.test(
  "the unit's command runs with valkey.conf, and saves in its working directory",
  async (t) => {
    const [, words] = /^ExecStart=\S+ valkey-ts (.*)$/m.exec(readFileSync(UNIT, 'utf8'));
    const args = words.split(' ').map((word) => word.replace('/etc/valkey-ts/', ROOT));
    const program = startProgram(t, [...args, '--port', `${await freePort()}`]);
    await program.says('Ready to accept connections');
    program.process.kill('SIGTERM');
    t.equal((await program.ended()).code, 0);
    t.ok(statSync(join(program.directory, 'dump.rdb')).isFile());
  },
);

t.test('the sample sentinel.conf starts a Sentinel, also with its optional lines', async (t) => {
  const sample = readFileSync(join(ROOT, 'docs/deploy/sentinel.conf'), 'utf8');
  // Whatever runs at the sample's address on this machine must be left alone.
  const own = sample.replace('127.0.0.1 6379', `127.0.0.1 ${await freePort()}`);
  const full = own
    .replace(/^# (sentinel |requirepass )/gm, '$1')
    .replace(/\/usr\/local\S+/g, '/usr/bin/true');
  for (const text of [own, full]) {
    const file = join(t.testdir({ 'sentinel.conf': text }), 'sentinel.conf');
    const program = startProgram(t, [file, '--sentinel', '--port', `${await freePort()}`]);
    await program.says('+monitor master mymaster');
    t.notMatch(program.stdout(), 'sentinel.conf, line');
  }
});

// It installs the dependencies from the registry. The folder `root` stands for the image's file system.
t.test("the Dockerfile's steps give a healthy server of a plain user", LONG_RUN_ONLY, async (t) => {
  const [root, context] = [temporaryFolder(t), temporaryFolder(t)];
  chmodSync(root, 0o755);
  const isRoot = process.getuid() === 0;
  const owner = isRoot ? '1000:1000' : `${process.getuid()}:${process.getgid()}`;
  const text = readFileSync(join(ROOT, 'docs/deploy/Dockerfile'), 'utf8')
    .replaceAll('\\\n', '')
    .replace(/ \/(tmp|data)\b/g, ` ${root}/$1`)
    .replaceAll('1000:1000', owner);
  const step = (name: string) => new RegExp(`^${name} (.*)$`, 'm').exec(text)[1];
  const port = await freePort();
  const env = {
    ...process.env,
    NODE_OPTIONS: '',
    PATH: `${root}/bin:${process.env.PATH}`,
    npm_config_prefix: root,
    npm_config_prefer_offline: 'true',
    VALKEY_PORT: `${port}`,
  };
  execFileSync('npm', ['pack', '--pack-destination', context], { cwd: ROOT, env, stdio: 'pipe' });
  mkdirSync(step('COPY').split(' ')[1], { recursive: true });
  execFileSync('sh', ['-ec', `cp ${step('COPY')}; ${step('RUN')}`], { cwd: context, env });

  const [uid, gid] = step('USER').split(':').map(Number);
  const options = { cwd: step('WORKDIR'), env, uid, gid };
  const [checker, ...check] = JSON.parse(step('HEALTHCHECK').split(' CMD ')[1]);
  const isHealthy = () => spawnSync(checker, check, options).status === 0;
  t.notOk(isHealthy());
  const [entry] = JSON.parse(step('ENTRYPOINT'));
  const server = spawn(entry, ['--port', `${port}`], { ...options, stdio: 'ignore' });
  t.teardown(() => server.kill('SIGKILL'));
  await until(isHealthy);
  const client = await connect(port);
  await client.send(['CONFIG', 'SET', 'requirepass', 'pw']);
  client.close();
  t.ok(isHealthy(), 'with a password too');
  server.kill('SIGTERM');
  t.same(await once(server, 'exit'), [0, null]);
  t.equal(statSync(join(step('VOLUME'), 'dump.rdb')).uid, uid);
});
