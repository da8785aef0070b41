/** With no setting, a request from a test run reaches a test server or is rejected, and the project's files stay as they are. */
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import t from 'tap';
import { createCluster, createServer } from 'valkey-ts';
import { startDecoy } from '../helpers/decoy.js';
import { pack, projectWith } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { temporaryFolder } from '../helpers/program.js';
import {
  exec,
  needsOwnNetwork,
  needsPython,
  OWN_NETWORK,
  PYTHON,
  project,
  VALKEY_TS,
} from '../helpers/project.js';
import { findReference, needReference } from '../helpers/reference.js';
import { ask } from '../helpers/wire.js';

const NODE = process.execPath;
const PRESET = [NODE, '--import', 'valkey-ts/register'];
const tarball = pack(t);
const installed = (t, files = {}) => project(t, files, projectWith(t, tarball));

/** Every file of a project, apart from its packages. */
function filesIn(cwd: string) {
  const names = readdirSync(cwd).filter((name) => name !== 'node_modules');
  const within = (name) =>
    statSync(join(cwd, name)).isDirectory()
      ? readdirSync(join(cwd, name)).flatMap((one) => within(join(name, one)))
      : [name];
  return Object.fromEntries(
    names.flatMap(within).map((name) => [name, readFileSync(join(cwd, name), 'base64')]),
  );
}

/** A proxy like Upstash's in front of a server. */
async function restUrlFor(t, port: number) {
  const proxy = createHttpServer(async (request, response) => {
    await ask(port, ...(await json(request)));
    response.end('{"result":"OK"}');
  });
  t.teardown(() => proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${proxy.address().port}`;
}

const IN_NODE = ['ioredis', 'node-redis', 'BullMQ', 'GLIDE', 'Upstash', 'cleared child'];
const ALL = [...IN_NODE, 'Python', 'valkey-cli'];
const each = (clients, result) => Object.fromEntries(clients.map((name) => [name, result]));
/** The command, and what becomes of the clients if variables name the real server. */
const ENTRIES = {
  exec: [exec('--', NODE), 'not started'],
  'exec --no-listen': [exec('--no-listen', '--', NODE), each(ALL, 'served')],
  preset: [PRESET, each(ALL, 'served')],
  useServer: [[NODE], each(ALL, 'rejected')],
  useCluster: [[NODE], each(ALL, 'rejected')],
  'valkey-ts/ioredis': [[NODE], each(ALL, 'rejected')],
};

t.test('no entry lets a client reach the real server', needsPython(), async (t) => {
  const { cwd, run, write } = installed(t);
  const real = await needReference(t, ['--dir', cwd]);
  if (real === null) return;
  const [url, restUrl] = [`redis://127.0.0.1:${real.port}`, await restUrlFor(t, real.port)];
  write('real.json', { url, restUrl, cli: findReference().cli, python: PYTHON });
  await ask(real.port, 'HSET', 'bull:mail:1', 'name', 'waiting');
  await ask(real.port, 'LPUSH', 'bull:mail:wait', '1');
  await ask(real.port, 'SAVE');
  const variables = {
    CACHE_URL: url,
    UPSTASH_REDIS_REST_URL: restUrl,
    UPSTASH_REDIS_REST_TOKEN: 'token',
  };
  const before = filesIn(cwd);
  const outcomeOf = async (command, env) => {
    const { stderr, stdout } = await run(command, env);
    return /The command was not started/.test(stderr)
      ? 'not started'
      : JSON.parse(/results (.*)/.exec(stdout)?.[1] ?? JSON.stringify(stdout + stderr));
  };
  for (const [entry, [command, expected]] of Object.entries(ENTRIES)) {
    t.strictSame(
      await outcomeOf([...command, 'harmful.mjs', entry, 'variable'], variables),
      expected,
      `${entry}, by variables`,
    );
    const isChecked = entry === 'exec';
    t.strictSame(
      await outcomeOf(
        [...command, 'harmful.mjs', entry, 'fixed'],
        isChecked ? { REDIS_URL: url } : {},
      ),
      isChecked ? 'not started' : each(IN_NODE, 'rejected'),
      `${entry}, at a fixed address`,
    );
    t.match(await ask(real.port, 'DBSIZE'), /2/);
    t.strictSame(filesIn(cwd), before);
  }
  write('valkey-ts.config.json', { allow: [url, restUrl] });
  for (const entry of ['exec', 'preset', 'useServer']) {
    await ask(real.port, 'SET', 'precious', '1');
    const results = await outcomeOf(
      [...ENTRIES[entry][0], 'harmful.mjs', entry, 'variable'],
      variables,
    );
    t.matchStrict(results, each(ALL, 'served'), `${entry}, with allow`);
    t.match(await ask(real.port, 'DBSIZE'), /0/);
  }
});

t.test('the remedies of exec can be pasted', async (t) => {
  const real = await needReference(t);
  if (real === null) return;
  const { run } = installed(t, { 'backend/.env': `QUEUE=redis://localhost:${real.port}/1` });
  const command = exec(
    '--listen',
    '--port',
    `${await freePort()}`,
    '--',
    'sh',
    '-c',
    'echo "it\'s $QUEUE"',
  );
  const { code, stderr, stdout } = await run(command);
  t.strictSame([code, stdout], [1, '']);
  t.match(stderr, `another process listens at localhost:${real.port}.`);
  const [again, ...others] = stderr.match(/^ {4}[^{\n]+$/gm);
  t.strictSame(others, [], 'no command stops the server, which could lose its data');
  const started = { code: 0, stdout: /^it's redis:\/\/127.0.0.1:\d+\/1\n$/ };
  t.matchStrict(await run(['sh', '-c', again]), started);
  const ended = once(real.process, 'exit');
  real.process.kill();
  await ended;
  t.matchStrict(await run(command), { code: 0, stdout: `it's redis://localhost:${real.port}/1` });
});

t.test('exec checks each local address that it stands for, and holds none', async (t) => {
  const { address, connections, port } = await startDecoy(t);
  const startsWith = async (files, env = {}) =>
    (await project(t, files).run(exec('true'), env)).code === 0;
  const file = (content) => ({ 'valkey-ts.config.json': content });
  const listed = { servers: [{ addresses: address, listenIfFree: true }] };
  t.equal(await startsWith(file(listed)), false);
  t.equal(await startsWith(file({ ...listed, listen: true })), false);
  t.equal(await startsWith(file({ ...listed, listen: false })), true);
  t.equal(
    await startsWith(file({ servers: [{ addresses: 'cache.invalid' }] }), {
      REDIS_PORT: `${port}`,
    }),
    false,
  );
  t.equal(
    await startsWith({ '.env': `A=redis://${address}`, '.env.test': 'A=redis://a.invalid' }),
    false,
    'a program may load the other file',
  );
  t.equal(
    await startsWith({ ...file({ allow: ['A_URL'] }), '.env': `A_URL=redis://${address}` }),
    true,
  );
  t.equal(connections(), 0);
  const nested = await project(t).run(exec('--', ...exec('--', ...exec('true'))));
  t.equal(nested.code, 0, 'the server of an outer run is no obstacle');
});

t.test('the variables of .env files lead to the test server', async (t) => {
  const files = {
    '.git/HEAD': '',
    '.env':
      '\ufeffPASSWORD=pw\r\nexport BROKER="rediss://app:$PASSWORD@prod.invalid/1" # jobs\r\nREDIS_URL=redis://prod.invalid/2\r\nOFF=redis://prod.invalid\r\nSECRET=x',
    'api/.env.test':
      'REDIS_URL=redis://test.invalid/3\nOFF=\nSESSIONS=redis://second.invalid/4\nREAL_URL=redis://real.invalid',
    'api/.env.production': 'LIMITS=redis://prod.invalid/5',
    'api/.env.example': 'EXAMPLE=redis://prod.invalid',
    'api/assets/sky.env': '\x86'.repeat(1e6),
    'api/worker/.env': 'WORKER_REDIS_HOST=prod.invalid',
    'api/show.cjs': `require('node:child_process').execFile('env', (_, text) => {
      const env = Object.fromEntries(text.split('\\n').map((line) => line.split('=')));
      const ask = (name, ...words) => require('../ask.cjs').ask(+new URL(env[name]).port, ...words);
      Promise.all([ask('BROKER', 'AUTH', 'app', 'pw'), ask('SESSIONS', 'GET', 'name')]).then((replies) => console.log(JSON.stringify({ env, replies })));
    });`,
    'valkey-ts.config.json': {
      servers: [{}, { addresses: 'second.invalid', data: { name: 'second' } }],
      allow: ['real.invalid'],
    },
  };
  const { run } = project(t, files);
  for (const command of [
    exec(NODE),
    exec('--listen', '--port', `${await freePort()}`, NODE),
    PRESET,
  ]) {
    const { stderr, stdout } = await run(
      [...command, '-e', "require('./show.cjs'); setTimeout(() => {}, 0)"],
      {},
      'api',
    );
    const { env, replies } = JSON.parse(stdout || JSON.stringify(stderr));
    const names = [
      'BROKER',
      'REDIS_URL',
      'OFF',
      'SESSIONS',
      'LIMITS',
      'WORKER_REDIS_HOST',
      'REAL_URL',
      'SECRET',
      'EXAMPLE',
    ];
    t.strictSame(
      names.map((name) => env[name]?.replace(/127.0.0.1(:\d+)?/, 'test')),
      [
        'redis://app:pw@test/1',
        'redis://test/3',
        '',
        'redis://test/4',
        undefined,
        'test',
        undefined,
        undefined,
        undefined,
      ],
    );
    t.strictSame(replies, ['+OK', 'second']);
  }
});

t.test(
  'a program that falls back to localhost:6379 gets the variables',
  needsOwnNetwork(),
  async (t) => {
    const main = `require('valkey-ts/register');
    require('node:child_process').exec('echo "$REDIS_URL $REDIS_PORT"; node -p process.env.REDIS_URL', (_, text) => console.log(text));`;
    const beside = `net.createServer().listen(6379, () => child_process.fork('main.cjs').on('exit', process.exit))`;
    const { run } = project(t, {
      'main.cjs': main,
      'beside.cjs': `const net = require('net'), child_process = require('child_process'); ${beside}`,
    });
    t.matchStrict(await run([...OWN_NETWORK, NODE, 'beside.cjs']), {
      stdout: /^redis:\/\/127.0.0.1:(\d{4,}) \1\nundefined\n/,
    });
    t.matchStrict(await run([...OWN_NETWORK, NODE, 'main.cjs']), { stdout: ' \nundefined\n\n' });
    t.matchStrict(
      await run([
        ...OWN_NETWORK,
        NODE,
        '-e',
        `net.createServer().listen(6379, () => child_process.spawn(...${JSON.stringify([VALKEY_TS[0], exec('true').slice(1)])}, { stdio: 'inherit' }).on('exit', process.exit))`,
      ]),
      {
        code: 1,
        stderr: /another process listens at localhost:6379\./,
      },
    );
  },
);

t.test("Upstash's variables lead to the same data as the others", async (t) => {
  const main = `import { Redis } from '@upstash/redis'; import { ask } from './ask.cjs';
    Object.assign(process.env, { UPSTASH_REDIS_REST_URL: 'https://db.invalid', UPSTASH_REDIS_REST_TOKEN: 'secret', ...(process.argv[2] ? {} : process.env) });
    const redis = Redis.fromEnv({ retry: false });
    await redis.json.set('document', '$', { a: 1 });
    await redis.incr('n');
    const fixed = new Redis({ url: 'https://calm-fox-1.upstash.io', token: 'secret', retry: false });
    console.log(await ask(6379, 'GET', 'n'), await fixed.ping().catch((error) => error.cause.code));`;
  const { run } = installed(t, {
    'main.mjs': main,
    '.env': 'UPSTASH_REDIS_REST_URL=https://db.invalid\nUPSTASH_REDIS_REST_TOKEN=secret',
  });
  const helper =
    "data:text/javascript,import { createRequire } from 'node:module'; createRequire(process.cwd() + '/')('valkey-ts/node-test').useServer()";
  for (const command of [
    exec(NODE),
    exec('--isolate', 'env', 'MOCHA_WORKER_ID=0', NODE),
    PRESET,
    exec(...PRESET),
    [...PRESET, '--import', helper],
  ]) {
    for (const overrides of [[], ['overrides']])
      t.matchStrict(
        await run([...command, 'main.mjs', ...overrides]),
        { code: 0, stdout: /^1 ECONNREFUSED$/m },
        [...command, ...overrides].join(' '),
      );
  }
});

t.test('a standalone server that a test starts needs no allow', async (t) => {
  const port = await freePort();
  const main = `import 'valkey-ts/ioredis'; import { spawn } from 'node:child_process'; import { ask } from './ask.cjs';
    const [file, ...args] = ${JSON.stringify(VALKEY_TS)};
    const server = spawn(file, [...args, '--port', '${port}', '--save', '']);
    server.stdout.on('data', async (text) => /Ready to accept/.test(text) && (console.log(await ask(${port}, 'PING')), server.kill()));`;
  const TMPDIR = temporaryFolder(t);
  t.matchStrict(await project(t, { 'main.mjs': main }).run([NODE, 'main.mjs'], { TMPDIR }), {
    stdout: '+PONG\n',
    stderr: '',
  });
  t.strictSame(readdirSync(TMPDIR), []);
});

t.test("test servers read the project's data, and never change it", async (t) => {
  const persistence = { appendonly: true, save: '1 1' };
  const main = `import { test } from 'node:test'; import { Cluster, Redis } from 'ioredis';
    const [helper] = process.argv.slice(2);
    if (helper) (await import('valkey-ts/node-test')).useServer({ reset: false });
    test('test', async () => {
      const [redis, cluster] = [new Redis(), new Cluster([{ host: '127.0.0.1', port: 7000 }])];
      console.log('counts', await redis.incr('n'), await cluster.incr('n'));
      for (const one of [redis, ...cluster.nodes()]) await one.flushall().then(() => one.save());
      for (const one of [redis, cluster]) one.disconnect();
    });`;
  const fileWith = (one, other) => ({
    listen: false,
    servers: [
      { config: { ...persistence, ...one } },
      { addresses: 'localhost:7000', shards: 2, config: { ...persistence, ...other } },
    ],
  });
  const { cwd, run, write } = project(t, {
    'main.mjs': main,
    'valkey.conf': 'dir data\nappendonly yes',
  });
  const data = { n: 41 };
  await (await createServer({ config: { ...persistence, dir: join(cwd, 'data') }, data })).close();
  await (
    await createCluster({ shards: 2, config: { ...persistence, dir: join(cwd, 'nodes') }, data })
  ).close();
  const TMPDIR = temporaryFolder(t);
  const check = async (file, command, stdout) => {
    write('valkey-ts.config.json', file);
    const before = [filesIn(cwd), readdirSync(cwd)];
    t.matchStrict(await run(command, { TMPDIR }), { code: 0, stdout }, command.join(' '));
    t.strictSame([filesIn(cwd), readdirSync(cwd), readdirSync(TMPDIR)], [...before, []]);
  };
  for (const command of [
    [...PRESET, 'main.mjs'],
    [...PRESET, 'main.mjs', 'useServer'],
  ]) {
    await check(fileWith({ dir: 'data' }, { dir: 'nodes' }), command, /counts 42 42/);
    await check(fileWith({ dir: 'missing' }), command, /counts 1 1/);
  }
  await check(fileWith(), exec(NODE, 'main.mjs'), /counts 1 1/);
  await check(fileWith(), exec('valkey.conf', '--', NODE, 'main.mjs'), /counts 42 1/);
});

t.test('a test server does not pass requests on to a real one', async (t) => {
  const { address, bytes, port } = await startDecoy(t);
  const main = `import { ask } from './ask.cjs';
    await ask(6379, 'SET', 'k', 'v');
    console.log(await ask(6379, 'MIGRATE', '127.0.0.1', '${port}', 'k', '0', '60000', 'REPLACE'));`;
  const { run, write } = project(t, { 'main.mjs': main });
  for (const command of [exec(NODE), PRESET])
    t.matchStrict(await run([...command, 'main.mjs']), {
      stdout: /^-IOERR/,
      stderr: new RegExp(`refused .* ${address}, which is not a test server`),
    });
  t.equal(bytes(), 0);
  write('valkey-ts.config.json', { allow: [address] });
  await run(exec(NODE, 'main.mjs'));
  t.ok(bytes() > 0);
});

t.test('a second run with the same dir does not start', async (t) => {
  const { run } = project(t);
  const standalone = [...VALKEY_TS, '--port', `${await freePort()}`, '--dir', 'data'];
  for (const second of [exec('--dir', 'data', 'echo', 'started'), standalone]) {
    const { code, stderr, stdout } = await run(exec('--dir', 'data', '--', ...second));
    t.equal(code, 1);
    t.match(stdout + stderr, /Can't use \S+data(.dump.rdb)?: .* uses it/);
    t.notMatch(stdout, /^started|Ready to accept/m);
  }
});

t.test(
  'under the preset, valkey-cli does not reach a real server at a served address',
  needsOwnNetwork(),
  async (t) => {
    const script = `
    const { exec, execFileSync, execSync, spawn } = require('node:child_process');
    const real = spawn('sh', ['-c', 'exec env -i "$0" real.cjs', process.execPath]);
    real.stdout.once('data', () => {
      const outcomeOf = (start) => {
        try {
          start();
          return 'started';
        } catch ({ message }) {
          return /would reach the real server/.test(message) ? 'rejected' : 'started';
        }
      };
      console.log([
        () => execSync('redis-cli flushall'),
        () => exec('cd . && /usr/bin/valkey-cli -h localhost -p 6379 -n 1 flushdb'),
        () => execFileSync('valkey-cli', ['flushall']),
        () => spawn('redis-cli', ['flushall']),
        () => spawn('redis-cli', ['-u', process.env.REDIS_URL, 'flushall']),
        () => execSync('redis-cli -h cache.example -p 6380 flushall'),
        () => execSync('redis-cli --version', { stdio: 'ignore' }),
        () => execSync('ls /usr/bin/redis-cli; redis-cli -p 1 ping', { stdio: 'ignore' }),
      ].map(outcomeOf).join());
      real.kill();
    });`;
    const { run } = installed(t, {
      'real.cjs': `require('node:net').createServer().listen(6379, '127.0.0.1', () => console.log())`,
      'script.cjs': script,
    });
    const { stdout } = await run([...OWN_NETWORK, ...PRESET, 'script.cjs'], {
      REDIS_URL: 'redis://:secret@cache.example:6380/1',
    });
    t.equal(stdout, `${'rejected,'.repeat(6)}started,started\n`);
  },
);
