/** The habits of Compose: `up -d`, `down` and `status`, several checkouts, and edits of the project. */
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { checkout, FILE, fileAt } from '../helpers/checkout.js';
import { ROOT } from '../helpers/packed.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, needsOwnNetwork, project, VALKEY_TS } from '../helpers/project.js';
import { until, untilReply } from '../helpers/until.js';
import { ask } from '../helpers/wire.js';

t.test('up -d, status and down, from any directory of the project', async (t) => {
  const port = await freePort();
  const { cwd, valkey } = checkout(t, { 'src/index.js': '' });
  t.match(await valkey('status'), /^1 no servers run/);
  t.match(await valkey('down'), /^0 .*no servers run/);
  t.equal(existsSync(join(cwd, '.valkey')), false);
  const results = await Promise.all([1, 2, 3].map(() => valkey(`up -d --port ${port}`, 'src')));
  for (const result of results)
    t.matchStrict(result, new RegExp(`^0 .*listening at redis://localhost:${port}\n`, 's'));
  t.match(await valkey('up -d', 'src'), /^0 .*already run/);
  t.equal(await valkey('cli incr n', 'src'), '0 1');
  const status = await valkey('status', 'src');
  t.matchStrict(
    status,
    new RegExp(
      `^0 .*:${port}\n.*\nthe log is ${cwd}/.valkey/up.log\nthe data is kept in ${cwd}/.valkey$`,
      's',
    ),
  );
  t.match(await (await fetch(/console is at (\S+)/.exec(status)[1])).text(), '<title>');
  await ask(port, 'DEBUG', 'RESTART', '200').catch(() => {});
  await untilReply(() => ask(port, 'GET', 'n').catch(String), /\n1/);
  t.match(await valkey('down', 'src'), /^0 /);
  t.match(await valkey('status'), /^1 /);
  t.match(await valkey('cli ping'), /^1 The servers of this project do not run/);
  await valkey(`up -d --port ${port}`, 'src');
  t.equal(await valkey('cli incr n'), '0 2');
  t.match(await valkey('down --volumes'), /^0 .*deleted/s);
  t.equal(existsSync(join(cwd, '.valkey')), false);
  t.match(await valkey(`up -d --port ${port} --loadmodule missing.mjs`), /^1 .*missing.mjs/s);
  t.match(await valkey('up -d -- true'), /^1 .*does not support -d with a command/);
});

t.test('a command uses the running servers, if they are the wanted ones', async (t) => {
  const [port, other] = [await freePort(), await freePort()];
  const count = `require('./ask.cjs').ask({ host: 'cache.invalid', port: 6379 }, 'INCR', 'n').then(console.log)`;
  const { valkey, write } = checkout(t, {
    ...fileAt(port, { name: 'cache', addresses: [`localhost:${port}`, 'cache.invalid'] }),
    'count.cjs': count,
  });
  await valkey('up -d');
  for (const reply of [':1', ':2']) t.equal(await valkey('up -- node count.cjs'), `0 ${reply}`);
  t.match(await valkey('up --bundle -- true'), /^1 .*already run, but they have other settings/);
  t.match(
    await valkey('up -- true', '.', { JOBS_URL: 'redis://jobs.invalid' }),
    /^0 .*restarting .* do not serve jobs.invalid:6379/,
  );
  write(FILE, fileAt(other, { name: 'cache' })[FILE]);
  t.match(await valkey('up -- true'), /^0 .*restarting .* the project file, .* has changed/);
  t.match(await valkey('up -d'), /^0 .*already run/);
  t.match(await ask(other, 'GET', 'n'), /\n2/);
});

t.test(
  'it stops with down, or without its directory, but not at a hangup without a terminal',
  async (t) => {
    const port = await freePort();
    const { cwd, start, valkey } = checkout(t, fileAt(port));
    const endings = [
      [[], () => valkey('down')],
      [['--', 'sleep', '1000'], () => valkey('down')],
      [[], () => rmSync(join(cwd, '.valkey'), { recursive: true, maxRetries: 9 })],
    ];
    for (const [args, end] of endings) {
      const child = start([...VALKEY_TS, 'up', ...args]);
      const exited = once(child, 'exit');
      await until(async () => (await valkey('status')).startsWith('0'));
      child.kill('SIGHUP');
      t.match(await valkey('cli ping'), /^0 PONG/);
      t.equal(child.exitCode, null);
      await end();
      await exited;
    }
  },
);

t.test('checkouts run side by side, and none finds the servers of another', async (t) => {
  const port = await freePorts(3);
  const files = fileAt(`\${REDIS_PORT:-${port}}`);
  const [main, second] = [
    checkout(t, files),
    checkout(t, { ...files, '.env': `REDIS_PORT=${port + 1}` }),
  ];
  main.write('trees/a/.git', `gitdir: ${main.cwd}/.git/worktrees/a`);
  main.write(`trees/a/${FILE}`, files[FILE]);
  await main.valkey('up -d');
  await main.valkey('cli set owner main');
  t.matchStrict(
    await main.valkey('cli flushall', 'trees/a'),
    new RegExp(`^1 .* port ${port} is that of ${main.cwd}`),
  );
  t.matchStrict(
    await main.valkey('up -d', 'trees/a'),
    new RegExp(`^1 .*the valkey-ts up of ${main.cwd} listens.*\n.*--port`),
  );
  t.match(
    await main.valkey(`up --port ${port + 2} -- printenv REDIS_URL`, 'trees/a', {
      REDIS_URL: `redis://localhost:${port}`,
    }),
    `0 redis://127.0.0.1:${port + 2}`,
  );
  await main.valkey('down --volumes', 'trees/a');
  t.match(await second.valkey('up -d'), `localhost:${port + 1}`);
  t.strictSame(
    [await main.valkey('cli get owner'), await second.valkey('cli dbsize')],
    ['0 main', '0 0'],
  );
  second.write(FILE, fileAt(`\${MISSING}`)[FILE]);
  t.match(
    await second.valkey('up -d'),
    /^1 .*servers\[0\].addresses\[0\]: the variable MISSING is not set/,
  );
  t.match(await second.valkey('down'), /^0 .*have stopped/);
});

t.test('tests run beside the ports of up, and do not reach them', async (t) => {
  const port = await freePorts(2);
  const config = { 'http-port': port + 1, 'rest-token': 'secret' };
  const flush = `fetch(process.env.KV_REST_API_URL + '/flushall', { headers: { authorization: 'Bearer secret' } }).then((reply) => reply.text()).then(console.log)`;
  const { run, valkey } = checkout(t, fileAt(port, { config }, { listen: false }));
  await valkey('up -d');
  await valkey('cli set a 1');
  for (const command of [exec('node'), ['node', '-r', 'valkey-ts/register']])
    t.matchStrict(
      await run([...command, '-e', flush], { KV_REST_API_URL: `http://localhost:${port + 1}` }),
      { code: 0, stdout: /"OK"/ },
    );
  t.equal(await valkey('cli get a'), '0 1');
});

t.test('no run starts empty beside the data of the last one', async (t) => {
  const port = await freePort();
  const { cwd, run, valkey, write } = checkout(t, { 'api/.valkey/.gitignore': '*' });
  const count = (options = '', directory = '.') =>
    valkey(`up --port ${port}${options} -- ${VALKEY_TS.join(' ')} cli incr n`, directory);
  t.match(await count('', 'api'), /^0 1\n/);
  write(FILE, { listen: false });
  t.match(await count('', 'api'), /^0 2\n/);
  const rejection = await count();
  t.match(rejection, /^1 .*an earlier run has kept data in/);
  await run(['sh', '-c', / {4}(mv .*)/.exec(rejection)[1]]);
  t.match(await count(), /^0 3\n/);
  t.match(await count(' --dir elsewhere'), /^0 1\n/);
  t.match(await count(), /^1 .*the last run has kept its data in \S+elsewhere/);
  t.match(await valkey('down --volumes'), /^1 .*nothing was deleted/s);
  t.ok(existsSync(join(cwd, 'elsewhere/appendonlydir')));
  t.match(await count(' --dir .valkey'), /^0 4\n/);
  t.match(await count(), /^0 5\n/);
});

t.test('an edit of the variables keeps the data, or is rejected', async (t) => {
  const port = await freePorts(3);
  const { valkey, write } = checkout(t);
  const edit = (variables, options = '') => {
    write(
      '.env',
      Object.entries(variables)
        .map(([name, i]) => `${name}=redis://localhost:${port + i}`)
        .join('\n'),
    );
    return valkey(`up -d${options}`);
  };
  await edit({ REDIS_URL: 0, JOBS_URL: 1 });
  await ask(port, 'SET', 'owner', 'main');
  await ask(
    port + 1,
    'FUNCTION',
    'LOAD',
    "#!lua name=jobs\nserver.register_function('f', function() return 7 end)",
  );
  t.match(
    await edit({ REDIS_URL: 1, JOBS_URL: 0 }),
    /^0 .*restarting the servers, because \w+ has changed/,
  );
  t.match(await ask(port + 1, 'GET', 'owner'), 'main');
  await valkey('down');
  t.match(await edit({ REDIS_URL: 1, QUEUE_URL: 2 }), /^1 .*cannot tell/, 'functions are data');
  t.match(await edit({ CACHE_URL: 1, JOBS_URL: 0 }, ` --port ${port + 2}`), /^1 .*cannot tell/);
  t.match(await edit({ REDIS_URL: 1, QUEUE_URL: 0 }), /^0 /);
  t.match(await ask(port, 'FCALL', 'f', '0'), ':7');
});

t.test(
  'the files of a server keep their names, and up -d restarts one that was shut down',
  async (t) => {
    const port = await freePorts(2);
    const other = { name: 'b', addresses: `localhost:${port + 1}` };
    const { valkey, write } = checkout(t);
    for (const [i, config] of [
      {},
      { appendfilename: 'x.aof' },
      { appenddirname: 'x' },
      {},
    ].entries()) {
      write(FILE, { servers: [{ name: 'a', addresses: `localhost:${port}`, config }, other] });
      await valkey('up -d');
      t.match(await ask(port, 'INCR', 'n'), `:${i + 1}`);
    }
    await valkey('cli shutdown');
    await until(async () => /^1 .*\(shut down\)/s.test(await valkey('status')));
    t.match(await valkey('up -d'), /^0 .*restarting/);
    t.equal(await valkey('cli get n'), '0 4');
  },
);

t.test('only the primary that the Sentinels name has the data of the next run', async (t) => {
  const port = await freePorts(3);
  const sentinel = { name: 'main', addresses: `localhost:${port + 2}` };
  const { valkey } = checkout(
    t,
    fileAt(port, { addresses: [0, 1].map((i) => `localhost:${port + i}`), replicas: 1, sentinel }),
  );
  await valkey('up -d');
  await ask(port + 1, 'REPLICAOF', 'NO', 'ONE');
  await valkey('cli set owner first');
  await valkey('down');
  await valkey('up -d');
  t.equal(await valkey('cli get owner'), '0 first');
  await untilReply(() => ask(port + 2, 'SENTINEL', 'FAILOVER', 'main'), /OK/);
  await until(async () => (await valkey('cli config get port')) === `0 port\n${port + 1}`);
});

t.test('with exec --dir, data follows a name or a variable', async (t) => {
  const main = `(async () => { for (const host of process.argv.slice(2)) console.log(await require('./ask.cjs').ask({ host, port: 6379 }, 'INCR', host[0])); })()`;
  const { valkey, write } = checkout(t, { 'main.cjs': main });
  const counts = (servers, hosts, options = '', env = {}) => {
    write(FILE, { servers });
    return valkey(`exec --dir data${options} -- node main.cjs ${hosts}`, '.', env);
  };
  const [a, b] = [{ name: 'a', addresses: 'a1' }, { addresses: 'b1' }];
  t.equal(await counts([a, b], 'a1 a1 b1 j1', '', { JOBS: 'redis://j1' }), '0 :1\n:2\n:1\n:1');
  t.equal(
    await counts([b, { ...a, addresses: 'a2' }], 'a2 b1 j2', '', { JOBS: 'redis://j2' }),
    '0 :3\n:2\n:2',
  );
  const env = { JOBS: 'redis://j2' };
  t.match(
    await counts([b, { ...a, name: 'c' }], 'a1', '', env),
    /^1 .*\n.*\n {4}--moved a=c\n {4}--removed a\n/,
  );
  t.match(
    await counts([b, { ...a, name: 'c' }], 'a1', ' --removed a', env),
    /^0 :1\n.*no server has the data in data\./,
  );
  t.match(await counts([b, a], 'a1', '', env), /^0 :4\n/);
  t.match(await counts([b, a], 'a1', ' --moved x=a', env), /^1 .*no stored data is left for x/);
  write('data/valkey-ts-servers.json', '{');
  t.match(await counts([b, a], 'a1'), /^1 .*valkey-ts-servers.json is damaged/);
});

t.test('the directory of 2.0.0 opens, also after a failover and a crash', async (t) => {
  const port = await freePorts(4);
  const servers = [
    { name: 'cache', addresses: `localhost:${port}` },
    {
      name: 'jobs',
      addresses: [1, 2].map((i) => `localhost:${port + i}`),
      replicas: 1,
      sentinel: { name: 'main', addresses: `localhost:${port + 3}` },
    },
  ];
  const { cwd, valkey, write } = checkout(t, { [FILE]: { servers: servers.slice(1) } });
  cpSync(join(ROOT, 'tests/fixtures/releases/2.0.0/up'), join(cwd, '.valkey'), { recursive: true });
  t.match(
    await valkey('up -d'),
    /^1 .*cannot tell whose data is whose/,
    'the file has lost a server since',
  );
  const owners = () =>
    Promise.all([0, 1, 2].map(async (i) => (await ask(port + i, 'GET', 'owner')).split('\r\n')[1]));
  for (const order of [servers, servers.toReversed()]) {
    write(FILE, { servers: order });
    t.match(await valkey('up -d'), `localhost:${port + 1} (replica), `);
    t.strictSame(await owners(), ['cache', 'promoted', 'promoted']);
  }
  t.equal(existsSync(join(cwd, '.valkey/server-1/promoted')), false);
  t.match(readFileSync(join(cwd, '.valkey/server-1/roles.json'), 'utf8'), '"primary":1');
  await ask(port + 2, 'SET', 'owner', 'later');
  write(FILE, { servers: [{ name: 'jobs', addresses: `localhost:${port + 1}` }] });
  await valkey('up -d');
  t.match(
    await ask(port + 1, 'GET', 'owner'),
    'later',
    'without its replicas, it has the newest files',
  );
});

t.test(
  'on a full disk, up says so, and down --volumes frees the space',
  needsOwnNetwork(),
  async (t) => {
    const script = `
    mkdir small && mount -t tmpfs -o size=1m none small && cd small && echo {} > package.json
    fill() { cat /dev/zero > filler 2> /dev/null; }
    fill; "$@" up -d --port $0; rm filler
    "$@" up -d --port $0 2> /dev/null && cat .valkey/.gitignore && "$@" down 2> /dev/null
    : > .valkey/up.log; fill; "$@" up -d --port $0; rm filler
    "$@" up -d --port $0 2> /dev/null && "$@" cli set a 1; fill
    "$@" down --volumes 2> /dev/null; echo $? $(ls -A)`;
    const command = ['unshare', '-rm', 'sh', '-c', script, `${await freePort()}`, ...VALKEY_TS];
    const { stderr, stdout } = await project(t).run(command);
    t.equal(stdout, '*\nOK\n0 filler package.json\n');
    t.equal(stderr.match(/No space left on device/g).length, 2, stderr);
  },
);
