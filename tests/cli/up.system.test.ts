/** `valkey-ts up`, and what `exec`, the preset and `cli` do beside it. */
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runningUp } from '../../project/development.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, needsOwnNetwork, OWN_NETWORK, project, VALKEY_TS } from '../helpers/project.js';

const FILE = 'valkey-ts.config.json';
const up = (...args) => [...VALKEY_TS, 'up', ...args];
const cli = (...args) => [...VALKEY_TS, 'cli', ...args];

/** A project whose first server has these keys, and a free port. */
async function projectWith(t, server = {}, others = [], keys = {}) {
  const port = await freePort();
  const made = project(t, {
    [FILE]: { servers: [{ addresses: `localhost:${port}`, ...server }, ...others], ...keys },
  });
  const start = async (args = [], directory = '.') => {
    const child = made.start(up(...args), {}, directory);
    const exited = once(child, 'exit');
    let printed = '';
    child.stderr.on('data', (text) => (printed += text));
    while (!printed.includes('the data is kept') && child.exitCode === null)
      await Promise.race([once(child.stderr, 'data'), exited]);
    const stop = async (signal) => {
      if (signal) child.kill(signal);
      return (await exited)[0];
    };
    return { pid: child.pid, printed, stop };
  };
  const ask = async (...args) => {
    const { stderr, stdout } = await made.run(cli(...args));
    return (stdout + stderr).trim();
  };
  return { ...made, ask, port, start };
}

t.test('it keeps every write beside the project file, whatever that says', async (t) => {
  const config = {
    save: '',
    appendonly: 'no',
    appendfsync: 'no',
    dir: 'fixtures',
    requirepass: 'sesame',
  };
  const { ask, cwd, port, run, start } = await projectWith(
    t,
    { clock: 'manual', config, data: { runs: '10' } },
    [],
    { listen: false },
  );
  mkdirSync(join(cwd, 'sub dir'));
  const first = await start([], 'sub dir');
  t.equal(
    first.printed.replace(/:\d+\/\n/, ':PORT/\n'),
    `valkey-ts: up does not use a dir that is set in a file. To choose one, pass --dir
valkey-ts: listening at redis://localhost:${port}
valkey-ts: the console is at http://127.0.0.1:PORT/
valkey-ts: the data is kept in ${cwd}/.valkey\n`,
  );
  t.equal(await ask('incr', 'runs'), '11');
  t.equal(await ask('config', 'get', 'appendfsync'), 'appendfsync\neverysec');
  t.ok(Number.parseInt(await ask('time'), 10) > Date.now() / 1000 - 600);
  await first.stop('SIGKILL');
  const second = await start();
  t.equal(await ask('incr', 'runs'), '12');
  t.equal(await second.stop('SIGINT'), 0);
  const third = await start();
  await ask('shutdown');
  t.equal(await third.stop(), 0);
  t.hasStrict(await run(up('--', 'sh', '-c', '"$@" incr runs; exit 3', 'sh', ...cli())), {
    code: 3,
    stdout: '13\n',
  });
  t.equal(readFileSync(join(cwd, '.valkey/.gitignore'), 'utf8'), '*\n');
  t.strictSame(
    ['fixtures', 'sub dir/.valkey'].filter((name) => existsSync(join(cwd, name))),
    [],
  );
});

t.test('without a project file, it serves localhost:6379', needsOwnNetwork(), async (t) => {
  const { run } = project(t);
  const command = [...OWN_NETWORK, ...up('--', ...cli('incr', 'runs'))];
  t.matchStrict(await run(command), {
    stdout: '1\n',
    stderr: /listening at redis:..localhost:6379\n/,
  });
  t.hasStrict(await run(command), { code: 0, stdout: '2\n' });
});

t.test('a cluster, a Sentinel and a server without a local address survive a crash', async (t) => {
  const first = await freePorts(4);
  const [a, b, primary, sentinel] = [0, 1, 2, 3].map((i) => `localhost:${first + i}`);
  const others = [
    { addresses: [a, b], shards: 2 },
    { addresses: primary, replicas: 1, sentinel: { name: 'main', addresses: sentinel } },
  ];
  const { ask, start } = await projectWith(t, { addresses: 'cache.invalid' }, others);
  t.match(await ask('ping'), /has no plain address on this machine. Start it with valkey-ts up/);
  for (const count of ['1', '2']) {
    const { printed, stop } = await start();
    t.match(
      printed,
      /127.0.0.1:\d+\n.*not on this machine.*cache.invalid:6379\n.*\n.*\(cluster\), .*\(cluster\)\n.*\n.*, .*\(Sentinel\)\n/,
    );
    for (const [key, ...address] of [
      ['a'],
      ['a', '-c', '-p', `${first}`],
      ['b', '-c', '-p', `${first}`],
      ['a', '-p', `${first + 2}`],
    ])
      t.equal(await ask(...address, 'incr', key), count);
    await stop('SIGKILL');
  }
});

t.test('its lock says whether it runs, and not its process ID', async (t) => {
  const { cwd, start, write } = await projectWith(t, {});
  const { stop } = await start();
  const record = runningUp(join(cwd, '.valkey'));
  write('.valkey/up.json', { ...record, pid: 2 ** 22 + 1 });
  t.strictSame(runningUp(join(cwd, '.valkey')).addresses, record.addresses);
  await stop('SIGKILL');
  write('.valkey/up.json', { ...record, pid: process.pid });
  t.equal(runningUp(join(cwd, '.valkey')), undefined);
});

t.test('tests neither see nor change its data', async (t) => {
  const { ask, port, run, start } = await projectWith(t, { config: { dir: '.valkey' } });
  const script = ['-e', `require('./ask.cjs').ask(${port}, 'INCR', 'a').then(console.log)`];
  const { stop } = await start();
  await ask('set', 'a', '100');
  const own = `this project's own development server, valkey-ts up, listens at localhost:${port}`;
  const beside = await run(exec('--', 'node', ...script));
  t.hasStrict(beside, { code: 1, stdout: '' });
  t.matchStrict(beside.stderr, new RegExp(`${own}.*--no-listen.* down\n`, 's'));
  t.matchStrict(await run(up()), {
    code: 1,
    stderr: /^valkey-ts: this project's servers already run/,
  });
  const tests = [
    exec('--no-listen', '--', 'node', ...script),
    ['node', '--require=valkey-ts/register', ...script],
  ];
  for (const command of tests) t.equal((await run(command)).stdout, ':1\n');
  await stop('SIGTERM');
  t.matchStrict(await run(exec('--', 'node', ...script)), {
    stdout: ':1\n',
    stderr: /has the data of valkey-ts up/,
  });
  t.matchStrict(await run(up('--', ...exec('--', 'node', ...script))), {
    code: 1,
    stderr: new RegExp(own),
  });
  t.equal((await run(up('--', ...cli('get', 'a')))).stdout, '100\n');
});

t.test('exec --dir keeps its data despite the file, and shares it with up', async (t) => {
  const { run } = await projectWith(t, { config: { save: '', appendonly: 'no' } });
  const count = async (...command) =>
    (await run([...command, '--', ...cli('incr', 'runs')])).stdout;
  const withDir = exec('--dir', '.valkey');
  const counts = [];
  for (const command of [withDir, withDir, up(), withDir, up()])
    counts.push(await count(...command));
  t.equal(counts.join(''), '1\n2\n3\n4\n5\n');
  t.match(
    (await run(exec('--dir', 'other', '--save', '', '--', 'true'))).stderr,
    /read, but not kept/,
  );
});

t.test('options that contradict it are rejected', async (t) => {
  const { cwd, run } = project(t);
  for (const args of [['--no-listen'], ['--isolate'], ['--appendonly', 'no'], ['--appendfsync=no']])
    t.matchStrict(await run(up(...args)), { code: 1, stderr: /^error: up does not support --/ });
  t.match((await run(up('--help'))).stdout, /^Usage: valkey-ts up /);
  t.equal(existsSync(join(cwd, '.valkey')), false);
});

t.test(
  'cli takes the login of the first server, unless it is given an address or a login',
  async (t) => {
    const users = { default: 'off', app: 'on >first ~* +@all', other: 'on >second +@all' };
    const { ask, port, start } = await projectWith(t, { users });
    await start();
    t.equal(await ask('acl', 'whoami'), 'app');
    t.equal(await ask('--user', 'other', 'acl', 'whoami'), 'other');
    t.match(await ask('--user', 'other', '-a', 'wrong', 'ping'), /WRONGPASS/);
    t.match(await ask('-p', `${port}`, 'acl', 'whoami'), /^NOAUTH/);
  },
);
