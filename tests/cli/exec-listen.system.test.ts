/** `valkey-ts exec --listen`, and the topologies of `valkey-ts.config.json`. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, needsOwnNetwork, OWN_NETWORK, project } from '../helpers/project.js';

const FILE = 'valkey-ts.config.json';
const PYTHON = ['python3', 'raw_requests.py'];
const HAS_IPV6 = Object.values(networkInterfaces())
  .flat()
  .some(({ address }) => address === '::1');
const IPV6 = HAS_IPV6 ? '::1' : '127.0.0.1';
const local = (...ports) => ports.map((port) => `localhost:${port}`);
const resultOf = (run) => (run.code === 0 && run.stderr === '' ? JSON.parse(run.stdout) : run);

t.test('by default it listens at port 6379, on loopback only', needsOwnNetwork(), async (t) => {
  const { run } = project(t);
  const requests = ['6379 INCR n', `${IPV6}:6379 INCR n`, '127.0.0.2:6379 PING'];
  const result = await run([...OWN_NETWORK, ...exec('--listen', ...PYTHON, ...requests)]);
  t.strictSame(resultOf(result), [':1', ':2', 'ConnectionRefusedError']);
  t.matchStrict(
    await run([...OWN_NETWORK, ...exec('--listen', '--', ...exec('--listen', 'echo', 'ran'))]),
    {
      code: 1,
      stdout: /^$/,
      stderr: /^valkey-ts: another run of valkey-ts exec listens at localhost:6379/,
    },
  );
});

t.test('each local address gets a socket, and the server reports them', async (t) => {
  const port = await freePorts(3);
  const { cwd, run, write } = project(t);
  const addresses = ['cache.invalid', ...local(port, port + 1), join(cwd, 'listed.sock')];
  write(FILE, { listen: true, servers: [{ addresses }, { addresses: local(port + 2) }] });
  const targets = [port, `${IPV6}:${port + 1}`, 'listed.sock', 'option.sock', port + 2];
  const requests = [
    ...targets.map((target) => `${target} INCR n`),
    ...['port', 'bind', 'unixsocket'].map((name) => `${port} CONFIG GET ${name}`),
  ];
  const settings = [`${port}`, HAS_IPV6 ? '127.0.0.1 ::1' : '127.0.0.1', join(cwd, 'option.sock')];
  await run(['python3', '-c', 'import socket; socket.socket(socket.AF_UNIX).bind("listed.sock")']);
  for (const client of [PYTHON, ['node', 'requests.cjs']]) {
    const result = await run(exec('--unixsocket', 'option.sock', ...client, ...requests));
    t.strictSame(resultOf(result), [':1', ':2', ':3', ':4', ':1', ...settings], client[0]);
  }
  t.strictSame(
    ['listed.sock', 'option.sock'].filter((name) => existsSync(join(cwd, name))),
    [],
  );
  const env = {
    REDIS_URL: `rediss://localhost:${port + 1}/3`,
    VALKEY_URL: 'redis://cache.invalid/1',
  };
  const { stdout } = await run(exec('node', '-p', 'child_process.execSync("env").toString()'), env);
  t.strictSame(stdout.match(/^(REDIS|VALKEY)_URL.*/gm).sort(), [
    `REDIS_URL=${env.REDIS_URL}`,
    `VALKEY_URL=redis://127.0.0.1:${port}/1`,
  ]);
});

t.test('the command does not start if an address is taken', async (t) => {
  const decoy = await startDecoy(t);
  const port = await freePort();
  const { cwd, run, write } = project(t, { notes: 'precious' });
  const path = join(cwd, 'taken.sock');
  for (const target of [{ path }, { host: IPV6, port }]) {
    const server = createServer().listen(target);
    t.teardown(() => server.close());
    await once(server, 'listening');
  }
  for (const address of [join(cwd, 'notes'), path, ...local(port, decoy.port)]) {
    write(FILE, { listen: true, servers: [{ addresses: address }] });
    t.matchStrict(await run(exec('echo', 'ran')), {
      code: 1,
      stdout: /^$/,
      stderr: new RegExp(`(cannot listen|another process listens) at ${address}[:.] `),
    });
  }
  t.matchStrict(await run(exec('--no-listen', 'node', 'requests.cjs', `${decoy.port} PING`)), {
    code: 0,
    stdout: /PONG/,
    stderr: /^$/,
  });
  t.strictSame(
    [decoy.connections(), existsSync(path), readFileSync(join(cwd, 'notes'), 'utf8')],
    [0, true, 'precious'],
  );
});

t.test('cluster nodes take the listed ports in order, and announce them', async (t) => {
  const port = await freePorts(9);
  const servers = [{ addresses: local(port + 2, port, port + 1), shards: 3, replicas: 1 }];
  const requests = ['b', 'c', 'a'].map((key) => `${IPV6}:${port + 2} INCR ${key}`);
  const { run } = project(t, { [FILE]: { servers } });
  const { stderr, stdout } = await run(
    exec('--listen', `--http-port=${port + 3}`, ...PYTHON, ...requests),
  );
  t.strictSame(JSON.parse(stdout), [
    ':1',
    `-MOVED 7365 127.0.0.1:${port}`,
    `-MOVED 15495 127.0.0.1:${port + 1}`,
  ]);
  t.equal(stderr, `valkey-ts: the console is at http://localhost:${port + 3}\n`);
});

t.test('the file describes a primary with replicas and Sentinels', async (t) => {
  const port = await freePorts(5);
  const sentinel = { name: 'main', addresses: local(port + 2, port + 3, port + 4) };
  const servers = [
    { addresses: local(port, port + 1), config: { requirepass: 'pw' }, replicas: 1, sentinel },
  ];
  const { run } = project(t, { [FILE]: { servers } });
  const client = ['sentinel.mjs', `${port + 3}`];
  const preset = ['node', '--import', 'valkey-ts/register', ...client];
  const expected = { count: 1, replicas: 1, otherSentinels: 2 };
  t.hasStrict(resultOf(await run(exec('node', ...client))), expected, 'exec');
  t.hasStrict(resultOf(await run(preset)), expected, 'the preset');
  t.hasStrict(
    resultOf(await run(preset, { CLIENT: 'valkey-ts/ioredis' })),
    expected,
    'the drop-in',
  );
  const kept = exec('--listen', '--dir', 'data', 'node', ...client);
  t.hasStrict(
    JSON.parse((await run([...kept, '1'])).stdout),
    { count: 1, port: port + 1 },
    'a failover',
  );
  t.strictSame(
    resultOf(await run(kept)),
    { ...expected, count: 2, port: port + 1 },
    'its writes and roles are kept',
  );
  const lookup = `${IPV6}:${port + 4} SENTINEL GET-MASTER-ADDR-BY-NAME main`;
  t.strictSame(resultOf(await run(exec('--listen', ...PYTHON, lookup))), [`${port}`]);
  t.matchStrict(await run(exec('true')), {
    code: 0,
    stderr: /^valkey-ts: no client connected.*\n$/,
  });
  t.matchStrict(await run(exec('--shards=2', 'true')), { code: 1, stderr: /has a Sentinel/ });
});

const RENAMES = {
  'KEYS disabled': [['KEYS', '']],
  'FLUSHALL disabled': [['FLUSHALL', '']],
  'other commands renamed': ['DUMP', 'FUNCTION', 'PEXPIRETIME', 'RESTORE'].map((name) => [
    name,
    `MY-${name}`,
  ]),
};

for (const [title, renames] of Object.entries(RENAMES)) {
  const options = [
    '--dir',
    'data',
    '--appendonly',
    'yes',
    ...renames.flatMap((pair) => ['--rename-command', ...pair]),
  ];

  t.test(`a Sentinel's failover keeps the data with ${title}`, async (t) => {
    const port = await freePort();
    const sentinel = { name: 'main', addresses: local(port) };
    const servers = [
      { config: { requirepass: 'pw' }, data: { count: '5' }, replicas: 1, sentinel },
    ];
    const { run } = project(t, { [FILE]: { servers } });
    const client = exec(...options, '--', 'node', 'sentinel.mjs', `${port}`);
    t.hasStrict(JSON.parse((await run([...client, '1'])).stdout), { count: 6 });
    const second = await run(client);
    t.hasStrict(resultOf(second), { count: 7 }, `the second run: ${second.stderr}`);
  });

  t.test(`a cluster's replica starts with its primary's data with ${title}`, async (t) => {
    const { run } = project(t);
    const cluster = (replicas, ...command) =>
      run(exec(...options, '--shards=1', `--replicas=${replicas}`, '--', ...command));
    const replicaData = async () => resultOf(await cluster(1, 'node', 'cluster-replica.mjs'));
    const send = async (replicas, request) =>
      resultOf(await cluster(replicas, 'sh', '-c', `${PYTHON.join(' ')} "$REDIS_PORT ${request}"`));
    t.strictSame(await replicaData(), { count: null, keys: 0 });
    t.strictSame(await replicaData(), { count: '1', keys: 1 });
    t.strictSame(await send(0, 'DEL count'), [':1']);
    t.strictSame(
      await replicaData(),
      { count: null, keys: 0 },
      'a key that was deleted without it',
    );
    t.match((await send(1, renames[0][0]))[0], /^-ERR unknown command/);
  });
}

t.test(
  'a cluster announces what its names resolve to, but only to clients that use them',
  async (t) => {
    const port = await freePort();
    const layouts = [
      [
        { listen: true },
        [`localhost:${port}`, 'a:6379', 'b:6379', 'c:6379', 'x:6379', 'y:6379'],
        ['y:6379', 'c:6379'],
      ],
      [{}, ['all:7000', 'all:7001'], ['all:7001']],
    ];
    for (const [keys, addresses, seeds] of layouts) {
      const { run } = project(t, {
        'valkey-ts.config.json': { ...keys, servers: [{ addresses, shards: 3 }] },
      });
      const { stdout } = await run(exec('node', 'cluster-names.mjs', ...seeds), {
        REDIS_URL: seeds[0],
      });
      t.strictSame(JSON.parse(stdout), {
        keepsSeeds: true,
        states: Array(10).fill('ok'),
        values: ['a', 'b', 'c'],
        migrated: 'OK',
        forOthers: '127.0.0.1',
      });
    }
  },
);
