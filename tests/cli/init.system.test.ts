import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, project, VALKEY_TS } from '../helpers/project.js';

const INIT = [...VALKEY_TS, 'init'];
const FILE = 'valkey-ts.config.json';

t.test('exec serves what init has written', async (t) => {
  const port = await freePorts(8);
  const redis = (offset: number, command: string, target = 6379) => ({
    image: 'redis:7',
    command,
    ports: [`${port + offset}:${target}`],
  });
  const services = {
    locked: redis(0, '--requirepass $PW --dir /gone --appendonly yes'),
    copy: redis(1, '--replicaof locked 6379 --masterauth $PW'),
    main: redis(2, 'redis-server'),
    watch: redis(3, '--sentinel monitor shop main 6379 1', 26379),
    cluster: { image: 'grokzen/redis-cluster', ports: [`${port + 4}-${port + 6}:7000-7002`] },
    rest: {
      image: 'hiett/serverless-redis-http',
      ports: [`${port + 7}:80`],
      environment: ['SRH_MODE=env', 'SRH_TOKEN=token', 'SRH_CONNECTION_STRING=redis://:$PW@locked'],
    },
  };
  const { cwd, run } = project(t, {
    'docker-compose.yml': { services },
    '.env': 'PW=sesame',
    'package.json': { scripts: { test: 'jest' } },
    'go.mod': '',
  });
  const { code, stderr, stdout } = await run(INIT);
  t.equal(code, 0);
  t.matchStrict(
    stdout,
    /locked: redis@7.4 at .*container: dir\n.* up -d\n.*\n {2}.* exec -- COMMAND\n.*must not start the containers.\n$/s,
  );
  t.matchStrict(stdout, /reads its secrets from:\n {2}\$PW\n/);
  t.notOk((stdout + stderr + readFileSync(join(cwd, FILE))).includes('sesame'));
  const requests = [
    [port, 'AUTH', 'sesame'],
    [port + 1, 'SET', 'k', 'v'],
    [port + 3, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'shop'],
    [port + 4, 'GET', 'foo'],
  ];
  const script = `Promise.all(${JSON.stringify(requests)}.map((one) => require('./ask.cjs').ask(...one)))
    .then((replies) => console.log(replies.join('\\n')))
    .then(() => fetch('http://localhost:${port + 7}/set/k/v?_token=token'))
    .then((response) => response.text()).then(console.log)`;
  const served = await run([...VALKEY_TS, 'exec', '--', process.execPath, '-e', script]);
  t.strictSame(served.stdout.trim().split('\n'), [
    '+OK',
    "-READONLY You can't write against a read only replica.",
    `${port + 2}`,
    `-MOVED 12182 127.0.0.1:${port + 6}`,
    '{"result":"OK"}',
  ]);
  rmSync(join(cwd, '.env'));
  const missing = { code: 1, stderr: /requirepass: the variable PW is not set/ };
  t.matchStrict(await run(exec('--', 'true')), missing);
  t.matchStrict(await run(['node', '--import=valkey-ts/register', '-e', '']), missing);
});

t.test('init writes nothing after an error, and never overwrites', async (t) => {
  const { cwd, run, write } = project(t, {
    'empty.yml': '',
    'db.yml': { services: { db: { image: 'redis' } } },
  });
  const fails = async (args: string[], stderr: RegExp) =>
    t.matchStrict(await run([...INIT, ...args]), { code: 1, stderr });
  await fails([], /has no compose.yaml/);
  await fails(['db.yml', 'gone.yml'], /gone.yml: no such file/);
  await fails(['empty.yml'], /no Redis or Valkey server in empty.yml/);
  await fails(['--shards', '3'], /unknown option/);
  t.matchStrict(await run([...INIT, '--help']), { code: 0, stdout: /^Usage: valkey-ts init/ });
  t.notOk(existsSync(join(cwd, FILE)));
  write(FILE, 'mine');
  await fails(['db.yml'], /already exists/);
  t.equal(readFileSync(join(cwd, FILE), 'utf8'), 'mine');
});

t.test('an unpublished port is served, and --no-listen does without it', async (t) => {
  const [free, decoy] = [await freePort(), await startDecoy(t)];
  const withoutPreload = (...requests) => [
    'env',
    'NODE_OPTIONS=',
    process.execPath,
    'requests.cjs',
    ...requests,
  ];
  const { cwd, run, write } = project(t, { 'go.mod': '' });
  const initAt = (port: number) => {
    rmSync(join(cwd, FILE), { force: true });
    write('compose.yaml', { services: { db: { image: 'redis', command: `--port ${port}` } } });
    return run(INIT);
  };
  await initAt(free);
  const direct = await run(exec('--', ...withoutPreload(`${free} INCR n`, 'REDIS_PORT INCR n')));
  t.strictSame(direct, { code: 0, stdout: '[":1",":2"]\n', stderr: '' });
  const together = await Promise.all(
    [1, 2, 3].map(() => run(exec('--no-listen', '--', ...withoutPreload('REDIS_PORT INCR n')))),
  );
  t.strictSame(
    together.map(({ stdout }) => stdout),
    Array(3).fill('[":1"]\n'),
  );
  const requests = ['REDIS_PORT INCR n', '6379 INCR n'];
  const preset = await run(['node', '--import=valkey-ts/register', 'requests.cjs', ...requests]);
  t.equal(preset.stdout, '[":1",":2"]\n');
  await initAt(decoy.port);
  const client = ['node', 'requests.cjs', ...requests, `${decoy.port} INCR n`];
  t.equal((await run(exec('--no-listen', ...client))).stdout, '[":1",":2",":3"]\n');
  t.matchStrict(await run(exec(...client)), { code: 1, stderr: /another process listens/ });
  t.equal(decoy.connections(), 0);
});

t.test('init reads standard input and --env-file', async (t) => {
  const db = { image: 'redis', command: '--requirepass $A$B' };
  const { cwd, start } = project(t, { '.env': 'A=wrong', a: 'A=1', b: 'B=2' });
  const child = start([...INIT, '--env-file', 'a', '--env-file=b', '-']);
  child.stdin.end(JSON.stringify({ services: { db } }));
  t.strictSame(await once(child, 'exit'), [0, null]);
  t.strictSame(JSON.parse(readFileSync(join(cwd, FILE), 'utf8')).servers[0].config, {
    requirepass: [
      { env: 'A', file: 'a' },
      { env: 'B', file: 'b' },
    ],
  });
});

t.test('without a server at the root, init names the files that have one', async (t) => {
  const services = { db: { image: 'redis' } };
  const { run, write } = project(t, {
    'compose.test.yml': { services },
    'tests/a b/docker-compose.yml': { services },
    '.devcontainer/compose.yaml': { services: { db: { image: `redis:\${TAG:?}` } } },
    '.github/workflows/ci.yml': { on: 'push', jobs: { test: { services } } },
    '.github/workflows/docs.yml': { name: 'redis', on: 'push', jobs: { docs: {} } },
    'docker/compose.yaml': { services: { db: { image: 'postgres' } } },
  });
  const expected = [
    'compose.test.yml',
    "'tests/a b/docker-compose.yml'",
    '.devcontainer/compose.yaml',
    '.github/workflows/ci.yml',
  ];
  for (const reason of [/has no compose.yaml/, /Found no Redis/]) {
    const result = await run(INIT);
    t.strictSame(result.stdout.match(/(?<=^ {2}\S+ \S+ init ).*/gm), expected);
    t.matchStrict(result, { code: 1, stdout: /exec needs no file/, stderr: reason });
    write('compose.yaml', { services: { db: { image: 'postgres' } } });
  }
});

t.test('init ends with its advice, and groups notes that are alike', async (t) => {
  const { run, write } = project(t);
  t.matchStrict(
    (await run(['sh', '-c', '"$@" 2>&1', 'sh', ...INIT])).stdout,
    /exec -- COMMAND\n.*\n$/,
  );
  const node = (port) => ({
    image: 'redis',
    command: `redis-server /etc/${port}.conf --port ${port}`,
  });
  write('compose.yaml', { services: { a: node(7001), b: node(7002), c: node(7003) } });
  const notes = (await run(INIT)).stdout.match(/(?<=changed:\n).*(?=\nWrote)/s)[0];
  t.matchStrict(
    notes,
    /^ {2}a, b, c: \/etc\/7001.conf \(also \/etc\/7002.conf, \/etc\/7003.conf\) was not found/,
  );
  t.matchStrict(notes, /^.*\n {2}a, b, c: port 7001 \(also 7002, 7003\) is not published.*$/);
});

t.test("init suggests the project's package manager", async (t) => {
  const cases = [
    [{ 'pnpm-lock.yaml': '' }, 'pnpm exec'],
    [{ 'app/bun.lock': '' }, 'bunx'],
    [{ 'package.json': { packageManager: 'yarn@4.0.0' } }, 'yarn'],
    [{ 'package-lock.json': '' }, 'npx'],
  ] as const;
  for (const [files, runner] of cases) {
    const { run, write } = project(t, { ...files, 'app/package.json': {} });
    t.notMatch((await run(INIT, {}, 'app')).stdout, runner, 'not where it would download');
    write('node_modules/.bin/valkey-ts', '');
    const { stdout } = await run(INIT, {}, 'app');
    t.equal(stdout.split('\n').at(-3), `  ${runner} valkey-ts exec -- COMMAND`);
  }
  const { run } = project(t, { 'app/pyproject.toml': '' });
  t.matchStrict((await run(INIT, {}, 'app')).stdout, /exec --listen -- COMMAND\n/);
});

t.test('a configuration file named init starts a server', async (t) => {
  const { start } = project(t, { init: `port ${await freePort()}\nbind 127.0.0.1\nsave ""` });
  let log = '';
  for await (const chunk of start(INIT).stdout) {
    log += chunk;
    if (log.includes('Ready to accept')) break;
  }
  t.matchStrict(log, /Ready to accept/);
});
