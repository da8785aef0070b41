/** Where the connections of a run go, and what else a run leaves alone. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import http from 'node:http';
import http2 from 'node:http2';
import net from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from 'valkey-ts';
import { Authority } from '../helpers/certificates.js';
import { startDecoy } from '../helpers/decoy.js';
import { ROOT } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { exec, project, VALKEY_TS } from '../helpers/project.js';

const NODE = process.execPath;
const PRESET = [NODE, '--import', 'valkey-ts/register'];
const FILE = 'valkey-ts.config.json';
const IMPORTS = `import assert from 'node:assert/strict'; import { after, describe, test } from 'node:test';
  import Redis from 'ioredis'; import { useServer } from 'valkey-ts/node-test'; import { ask } from './ask.cjs';`;

t.test('useServer resets each server of the variables, and moves its clock', async (t) => {
  const main = `${IMPORTS}
    process.loadEnvFile();
    const [cache, jobs] = [new Redis(process.env.REDIS_URL), new Redis(process.env.JOBS_URL)];
    await jobs.ping();
    const tests = useServer({ clock: 'manual' });
    for (const round of [1, 2]) test('round', async () => {
      assert.equal(await jobs.incr('n'), 1);
      await cache.flushall();
      await jobs.set('short', 1, 'EX', 60);
      await tests.server.clock.advance(60_001);
      assert.deepEqual([await jobs.keys('*'), await cache.incr('m')], [['n'], 1]);
      assert.deepEqual(await tests.server.call('KEYS', '*'), ['m']);
    });`;
  const env = 'JOBS_URL=redis://jobs.invalid\nREDIS_URL=redis://cache.invalid';
  for (const files of [{}, { [FILE]: {} }]) {
    const { run } = project(t, { 'main.mjs': main, '.env': env, ...files });
    for (const command of [PRESET, exec(...PRESET), exec('--isolate', ...PRESET, '--test')])
      t.matchStrict(
        await run([...command, 'main.mjs']),
        { code: 0, stderr: /^$/ },
        command.join(' '),
      );
  }
});

t.test('tests.server is the main server, or the chosen one, whoever connects first', async (t) => {
  const main = `${IMPORTS}
    import { getServer } from 'valkey-ts/register';
    const tests = useServer({ server: process.env.CHOSEN?.replace('DEFAULT', 'localhost:6379') });
    test('test', async () => {
      for (const host of process.argv.slice(2)) await ask({ host, port: 6379 }, 'SET', host, '1');
      console.log('by name', await getServer('CACHE_URL').call('DBSIZE'));
      console.log('keys', (await tests.server.call('KEYS', '*')).join());
    });`;
  const { run, write } = project(t, { 'main.mjs': main });
  const hosts = ['cache.invalid', 'jobs.invalid', 'localhost'];
  for (const command of [PRESET, exec(...PRESET)]) {
    const output = async (env, order = hosts) => {
      const { stderr, stdout } = await run([...command, 'main.mjs', ...order], env);
      return stdout + stderr;
    };
    write('.env', 'CACHE_URL=redis://cache.invalid');
    const only = await output({}, ['localhost', 'cache.invalid']);
    t.match(only, 'by name 1\nkeys cache.invalid\n');
    t.match(only, "useServer({ server: 'localhost:6379' })");
    write('.env', 'CACHE_URL=redis://cache.invalid\nJOBS_URL=redis://jobs.invalid');
    t.match(
      await output({}),
      /by name 1\n.*Cannot tell which server(?=.*'CACHE_URL').*'JOBS_URL'/s,
    );
    t.match(await output({ CHOSEN: 'JOBS_URL' }), 'by name 1\nkeys jobs.invalid\n');
    t.match(await output({ CHOSEN: 'DEFAULT' }), 'keys localhost\n');
    t.match(await output({ CHOSEN: 'JOB' }), 'No server has the name JOB');
  }
});

t.test('useServer replaces the main server of a file, or the one that it names', async (t) => {
  const main = `${IMPORTS}
    const tests = useServer({ server: process.env.CHOSEN });
    for (const title of ['first', 'second'])
      test(title, async () => {
        for (const host of ['jobs.invalid', 'cache.invalid']) await ask({ host, port: 6379 }, 'INCR', host);
        console.log(title, JSON.stringify(tests.server.dump()), (await tests.server.call('CONFIG', 'GET', 'timeout'))[1]);
      });`;
  const servers = [
    { name: 'jobs', addresses: 'jobs.invalid', config: { timeout: 1 } },
    { name: 'cache', addresses: ['cache.invalid', 'localhost'], config: { timeout: 2 } },
  ];
  const { run } = project(t, { 'main.mjs': main, 'valkey-ts.config.json': { servers } });
  for (const command of [PRESET, exec(...PRESET)])
    for (const [env, expected] of [
      [{}, 'second {"cache.invalid":"1"} 2'],
      [{ REDIS_URL: 'redis://jobs.invalid' }, 'second {"jobs.invalid":"1"} 1'],
      [{ CHOSEN: 'jobs' }, 'second {"jobs.invalid":"1"} 1'],
    ])
      t.matchStrict((await run([...command, 'main.mjs'], env)).stdout, expected);
});

t.test('a file without addresses changes nothing about variables', async (t) => {
  const main = `${IMPORTS}
    console.log(process.env.REDIS_URL);
    process.env.JOBS_URL = 'redis://jobs.invalid';
    console.log(await ask({ host: 'jobs.invalid', port: 6379 }, 'PING'));`;
  for (const file of [{}, { listen: false, servers: [{ emulate: 'redis@7.0' }] }]) {
    const { run } = project(t, { 'main.mjs': main, 'valkey-ts.config.json': file });
    t.equal((await run([...PRESET, 'main.mjs'])).stdout, 'undefined\n+PONG\n');
  }
});

t.test('a server with a password or users accepts no login of the variables', async (t) => {
  const main = `import { ask } from './ask.cjs';
    if (process.argv[2]) (await import('valkey-ts/node-test')).useServer(JSON.parse(process.argv[2])).server;
    for (const login of [['current'], ['old'], ['admin', 'other']]) console.log((await ask(6379, 'AUTH', ...login)).slice(0, 4));`;
  const env = { REDIS_URL: 'redis://:old@localhost', ADMIN_URL: 'redis://admin:other@localhost' };
  const expected = { stdout: /^\+OK\n-WRO\n-WRO\n/ };
  for (const server of [
    { config: { requirepass: 'current' } },
    { users: { default: 'on >current' } },
  ]) {
    const { run } = project(t, { 'main.mjs': main, [FILE]: { servers: [server] } });
    for (const command of [exec(NODE), PRESET])
      t.matchStrict(await run([...command, 'main.mjs'], env), expected);
    const withoutFile = project(t, { 'main.mjs': main });
    t.matchStrict(
      await withoutFile.run([...PRESET, 'main.mjs', JSON.stringify(server)], env),
      expected,
    );
  }
});

t.test('the options of node.config.json and of an --env-file apply', async (t) => {
  const { run } = project(t, {
    'setup.cjs': 'globalThis.count = (globalThis.count ?? 0) + 1',
    'node.config.json': { nodeOptions: { require: ['./setup.cjs'], warnings: false } },
    'options.env': 'NODE_OPTIONS="--max-http-header-size=999"',
    'child.cjs': 'console.log(globalThis.count, require("node:http").maxHeaderSize)',
    'main.cjs': `require('./child.cjs'); require('node:child_process').execSync('node child.cjs', { stdio: 'inherit' })`,
    'parent.cjs': `require('node:child_process').fork('main.cjs', { execArgv: process.argv.slice(2) })`,
  });
  const all = [
    ['--config-file=node.config.json'],
    ['--experimental-default-config-file', '--env-file', 'options.env'],
  ];
  for (const flags of all) {
    const direct = [NODE, ...flags, 'main.cjs'];
    for (const env of [{}, { NODE_OPTIONS: '--no-deprecation' }]) {
      const { stdout } = await run(direct, env);
      t.matchStrict(stdout, env.NODE_OPTIONS ? /^undefined/ : /^1 /);
      for (const command of [
        exec('sh', '-c', direct.join(' ')),
        [...PRESET, '--', 'parent.cjs', ...flags],
      ])
        t.equal((await run(command, env)).stdout, stdout, command.join(' '));
    }
  }
});

t.test('a variable that refers to a usual one still leads to its server', async (t) => {
  const main = `require(${JSON.stringify(join(ROOT, 'node_modules/@next/env'))}).loadEnvConfig('.');
    const { hostname: host, port, pathname } = new URL(process.env.JOBS_URL);
    require('./ask.cjs').ask({ host, port: +port }, 'PING').then((reply) => console.log(reply, pathname));`;
  const env = `REDIS_PORT=6390\nJOBS_URL=redis://jobs.invalid:\${REDIS_PORT}/3`;
  const { run } = project(t, {
    'main.cjs': main,
    '.env': env,
    [FILE]: { servers: [{ addresses: 'a.invalid:7' }] },
  });
  for (const command of [exec(NODE), PRESET])
    t.strictSame(await run([...command, 'main.cjs']), {
      code: 0,
      stdout: '+PONG /3\n',
      stderr: '',
    });
});

t.test('packages that disagree keep their values outside Node too', async (t) => {
  const port = await freePort();
  const packagesAt = (address) => ({
    'api/.env': `REDIS_URL=redis://${address}/1`,
    'worker/.env.test': `REDIS_URL=redis://${address}/2`,
    'parent.cjs': `require('node:child_process').exec('echo $REDIS_URL', { cwd: 'worker' }, (_, text) => console.log(text))`,
  });
  const ping = `net.connect(${port}, '127.0.0.1').end('PING\\r\\n').pipe(process.stdout)`;
  const command = exec('sh', '-c', 'echo "[$REDIS_URL]"; env -i "$0" -e "$1"', NODE, ping);
  t.matchStrict(await project(t, packagesAt(`localhost:${port}`)).run(command), {
    stdout: '[]\n+PONG\r\n',
  });
  const { run } = project(t, packagesAt('cache.invalid'));
  t.matchStrict(await run(command), {
    code: 1,
    stdout: /^$/,
    stderr: /packages disagree on REDIS_URL \(api, worker\)/,
  });
  t.matchStrict(await run(exec('printenv', 'REDIS_URL'), {}, 'api'), {
    stdout: /^redis:\/\/127.0.0.1:\d+\/1\n/,
  });
  t.matchStrict(await run([...PRESET, 'parent.cjs']), {
    stdout: /^redis:\/\/127.0.0.1:\d{4,}\/2\n/,
  });
});

t.test('a value that another overrides counts in a dispute', async (t) => {
  const files = {
    'a/.env': 'BROKER=redis://prod.invalid',
    'a/.env.test': 'BROKER=memory://',
    'b/.env': 'BROKER=amqp://x',
  };
  t.matchStrict(await project(t, files).run(exec('true')), {
    code: 1,
    stderr: /the real prod.invalid:6379/,
  });
});

t.test('variables reach their servers in each form that a loader gives them', async (t) => {
  const env = [
    'REDIS_URL=redis://second.invalid/1',
    'REDIS_PORT=6380',
    'REDIS_JOBS_HOST=jobs.invalid',
    'LIMITS=redis://:a$word@limits.invalid',
  ];
  const servers = [
    { addresses: 'first.invalid' },
    { addresses: 'second.invalid', config: { requirepass: 'pear' } },
  ];
  const { run } = project(t, {
    '.env': env.join('\n'),
    'e2e.env': 'REDIS_URL=redis://second.invalid/7',
    [FILE]: { servers },
  });
  const print = async (code, ...flags) =>
    (
      await run(
        exec(
          'sh',
          '-c',
          'node "$@"',
          'sh',
          ...flags,
          '-e',
          `const { env } = process, { ask } = require('./ask.cjs'); ${code}`,
        ),
      )
    ).stdout;
  t.equal(await print('console.log(env.REDIS_URL)'), 'undefined\n');
  t.match(
    (await run(exec('printenv', 'REDIS_URL'))).stdout,
    /^redis:..default:pear@127.0.0.1:\d+\/1\n/,
  );
  t.equal(
    await print('console.log(env.REDIS_URL)', '--env-file=e2e.env'),
    'redis://second.invalid/7\n',
  );
  t.equal(
    await print("ask({ host: 'limits.invalid', port: 6379 }, 'AUTH', 'a$word').then(console.log)"),
    '+OK\n',
  );
  t.match(
    await print("process.execve('/usr/bin/env', ['env', 'printenv', 'LIMITS'])"),
    /^redis:..:a\$word@127.0.0.1:/,
  );
  const combined = project(t, { '.env': env.slice(1).join('\n') });
  const ping =
    "require('./ask.cjs').ask({ host: 'jobs.invalid', port: +process.env.REDIS_PORT }, 'PING').then(console.log)";
  t.equal((await combined.run(exec(NODE, '--env-file=.env', '-e', ping))).stdout, '+PONG\n');
});

t.test('--explain prints the table without passwords, and starts nothing', async (t) => {
  const { address, connections } = await startDecoy(t);
  const { cwd, run } = project(t, {
    '.env':
      'REDIS_URL=redis://:hidden@cache.invalid\nJOBS_URL=redis://jobs.invalid?password=hidden\nBAD=redis://hidden:123#x@bad',
    '.env.test': `JOBS_URL=redis://app:hidden@${address}/2`,
    '.env.production': 'LIMITS=redis://prod.invalid',
    [FILE]: { allow: ['STAGING_URL'] },
  });
  const before = readdirSync(cwd);
  const env = { STAGING_URL: 'rediss://:hidden@staging.invalid' };
  const explain = async (...args) => {
    const { code, stderr, stdout } = await run([...VALKEY_TS, ...args, '--', 'touch', 'ran'], env);
    t.strictSame([code, /hidden|prod/.test(stdout + stderr), readdirSync(cwd)], [0, false, before]);
    return stdout.replace(/ {2,}/g, '|') + stderr;
  };
  const ofExec = await explain('exec', '--explain', '--dir', 'data');
  for (const line of [
    `REDIS_URL (main)|single|a free port|${join(cwd, 'data')}`,
    'cache.invalid:6379|REDIS_URL|a variable',
    'jobs.invalid:6379|jobs.invalid:6379|an overridden variable',
    'STAGING_URL|the environment|staging.invalid:6379|the real server',
    `JOBS_URL|.env.test|${address}|JOBS_URL`,
    'JOBS_URL|.env|jobs.invalid:6379|jobs.invalid:6379 (overridden)',
    'VALKEY_URL|added|REDIS_URL',
  ])
    t.match(ofExec, `\n${line}\n`);
  t.match(ofExec, 'a run would be rejected: another process listens at');
  const ofUp = await explain('up', '--explain');
  t.match(ofUp, '\nJOBS_URL|.env|jobs.invalid:6379|JOBS_URL\n');
  t.notMatch(ofUp, '.env.test');
  t.equal(connections(), 0);
});

t.test('a filtered run of node --test ends', async (t) => {
  const main = `${IMPORTS} const redis = new Redis();
    describe('cache', () => { useServer({ addresses: 'localhost' }); test('answers', () => redis.ping()); });
    test('prices', { only: true }, () => {});`;
  const { run } = project(t, { 'main.mjs': main });
  for (const command of [PRESET, [NODE]])
    for (const filter of ['--test-only', '--test-name-pattern=prices', '--test-name-pattern=none'])
      t.equal((await run([...command, '--test', filter, 'main.mjs'])).code, 0);
});

t.test("getServer works while the project's data is loaded", async (t) => {
  const main = `const server = require('valkey-ts/register').getServer();
    const { port } = server;
    Promise.all([server.call('GET', 'k0'), require('./ask.cjs').ask(6379, 'GET', 'k1'), new (require('ioredis'))(port).get('k2')])
      .then((values) => { console.log(...values, server.port === port); process.exit(); });`;
  const { cwd, run } = project(t, {
    'main.cjs': main,
    [FILE]: { servers: [{ config: { dir: 'data' } }] },
  });
  const data = Object.fromEntries(Array.from({ length: 100_000 }, (_, i) => [`k${i}`, `${i}`]));
  await (await createServer({ config: { dir: join(cwd, 'data'), save: '1 1' }, data })).close();
  t.strictSame(await run([NODE, 'main.cjs']), { code: 0, stdout: '0 1 2 true\n', stderr: '' });
});

t.test("without isolation, a client does not reach another file's server", async (t) => {
  const file = (around) => `${IMPORTS} const redis = new Redis(); after(() => redis.disconnect());
    const block = () => {
      const tests = useServer();
      test('test', async () => assert.equal(await redis.incr('n'), +(await tests.server.call('GET', 'n'))));
    };
    ${around}`;
  const outcomeOf = (around) =>
    project(t, { 'a.mjs': file(around), 'b.mjs': file(around) }).run([
      ...PRESET,
      '--test',
      '--test-isolation=none',
      'a.mjs',
      'b.mjs',
    ]);
  t.matchStrict(await outcomeOf('block()'), {
    code: 1,
    stdout: /a.mjs.* both have a server outside describe/,
  });
  t.matchStrict(await outcomeOf("describe('block', block)"), { code: 0 });
});

t.test('a socket can connect again immediately', async (t) => {
  const main = `import { once } from 'node:events'; import { Socket } from 'node:net';
    let replies = 0;
    const socket = new Socket().on('data', () => (replies++, socket.destroy()));
    for (let i = 0; i < 3; i++) await once(socket.connect(6379, () => socket.write('PING\\r\\n')), 'close');
    console.log(replies);`;
  t.matchStrict(await project(t, { 'main.mjs': main }).run([...PRESET, 'main.mjs']), {
    stdout: /^3\n$/,
  });
});

t.test('a node that is down is no stranger to the others', async (t) => {
  const main = `import { ask } from './ask.cjs';
    await ask(6379, 'DEBUG', 'RESTART', '700');
    while ((await ask(6379, 'PING')) !== '+PONG');`;
  for (const server of [{ shards: 3 }, { replicas: 1, sentinel: { name: 'main' } }]) {
    const { run } = project(t, { 'main.mjs': main, [FILE]: { servers: [server] } });
    const { code, stderr } = await run(exec(NODE, 'main.mjs'));
    t.strictSame([code, /refused a server/.test(stderr)], [0, false], stderr);
  }
});

t.test('a REST request is rejected over HTTP/2 and behind a proxy', async (t) => {
  const authority = new Authority(t);
  const [ca, own] = [authority.cert, authority.issue('localhost')];
  const portOf = async (server) => {
    t.teardown(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return server.address().port;
  };
  const seen = [];
  const secure = { key: readFileSync(own.key), cert: readFileSync(own.cert), allowHTTP1: true };
  const port = await portOf(
    http2.createSecureServer(secure, (request, response) => {
      seen.push(`${request.httpVersion} ${request.url}`);
      response.end();
    }),
  );
  const proxyPort = await portOf(
    http.createServer().on('connect', (_, client) => {
      client.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
      client.pipe(net.connect(port, '127.0.0.1').on('error', () => {})).pipe(client);
    }),
  );
  const main = `const url = process.argv[2], headers = { 'Upstash-Encoding': 'base64' };
    const send = (path, headers) => fetch(url + path, { headers }).then((reply) => reply.text(), () => {});
    await send('/plain');
    await send('/rest', headers);
    await new Promise((done) => process.getBuiltinModule('https').get(url + '/old', { headers }, done).on('error', done));
    process.exit();`;
  const { run } = project(t, {
    'main.mjs': main,
    [FILE]: { listen: false, allow: [`localhost:${proxyPort}`] },
  });
  const url = `https://localhost:${port}`;
  const proxied = {
    NODE_USE_ENV_PROXY: '1',
    HTTPS_PROXY: `http://127.0.0.1:${proxyPort}`,
    https_proxy: `http://127.0.0.1:${proxyPort}`,
    NO_PROXY: '',
    no_proxy: '',
  };
  const requestsOf = async (command, env) => {
    const { stderr } = await run([...command, 'main.mjs', url], {
      NODE_EXTRA_CA_CERTS: ca,
      ...env,
    });
    return { requests: seen.splice(0).join(), stderr };
  };
  t.equal((await requestsOf([NODE], proxied)).requests, '2.0 /plain,2.0 /rest,1.1 /old');
  for (const command of [PRESET, exec(NODE)])
    for (const env of [{}, proxied])
      t.matchStrict(await requestsOf(command, env), {
        requests: /^2.0 \/plain$/,
        stderr: `refused a request to localhost:${port}`,
      });
  t.matchStrict(await requestsOf(PRESET, { ...proxied, KV_REST_API_URL: url }), {
    requests: /^$/,
    stderr: 'add localhost to NO_PROXY',
  });
});

t.test('the remedies of the guard work in the next run', async (t) => {
  const main = `console.log(await (await import('./ask.cjs')).ask(+process.argv[2], 'INCR', 'n'))`;
  const real = await createServer({ data: { n: 41 } });
  t.teardown(() => real.close());
  const { run, write } = project(t, { 'main.mjs': main });
  for (const command of [exec(NODE), PRESET]) {
    write(FILE, {});
    const again = () => run([...command, 'main.mjs', `${real.port}`]);
    const replies = [];
    for (const remedy of (await again()).stderr.match(/\{".*?\]\}(?= in|$)/gm)) {
      write(FILE, { ...JSON.parse(remedy), listen: false });
      await real.call('SET', 'n', 41);
      replies.push((await again()).stdout.trim());
    }
    t.strictSame(replies, [':1', ':42', ':42'], 'the harmless one comes first');
  }
});
