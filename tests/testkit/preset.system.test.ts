/** `valkey-ts/register` with other processes, `valkey-ts.config.json` and `valkey-ts exec`. */
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { exec, project } from '../helpers/project.js';

const HEAD = `import { execSync, fork, spawn, spawnSync } from 'node:child_process'; import { once } from 'node:events';
  import net from 'node:net'; import { SHARE_ENV, Worker } from 'node:worker_threads';
  import Redis, { Cluster } from 'ioredis'; import { ask } from './ask.cjs';
  const { env, execPath } = process;
  const say = (...values) => console.log(values.join(' '));`;
const PRESET = [process.execPath, '--import', 'valkey-ts/register'];
const outputOf = (stdout: string) => ({ code: 0, stdout: `${stdout}\n`, stderr: '' });

function runMain(t, text: string, { command = PRESET, env = {}, files = {} } = {}) {
  return project(t, { ...files, 'main.mjs': HEAD + text }).run([...command, 'main.mjs'], env);
}

t.test('the variables for a host, a port and a login are read', async (t) => {
  const { connections, port } = await startDecoy(t);
  const env = {
    REDIS_PORT: `${port}`,
    REDIS_USERNAME: 'app',
    REDIS_PASSWORD: 'pw',
    VALKEY_HOST: 'cache.invalid',
  };
  const logins = `for (const login of [['app', 'pw'], ['pw'], ['app', 'no']]) say((await ask(${port}, 'AUTH', ...login)).slice(0, 4));
    say(await ask(${port}, 'INCR', 'n'), await ask({ host: 'cache.invalid', port: 6379 }, 'INCR', 'n'));`;
  t.strictSame(await runMain(t, logins, { env }), outputOf('+OK\n+OK\n+OK\n:1 :1'));
  t.equal(connections(), 0);
  t.matchStrict(await runMain(t, '', { env: { REDIS_PORT: 'x' } }), {
    code: 0,
    stderr: /Cannot serve REDIS_HOST and REDIS_PORT/,
  });
});

t.test('VALKEY_TS_CLOCK chooses the clock', async (t) => {
  const time = `await ask(6379, 'PING'); Date.now = () => 5000;
    say((await (await import('valkey-ts/register')).getServer().call('TIME'))[0] === '5');`;
  t.strictSame(await runMain(t, time), outputOf('true'));
  t.strictSame(await runMain(t, time, { env: { VALKEY_TS_CLOCK: 'system' } }), outputOf('false'));
  t.matchStrict(await runMain(t, '', { env: { VALKEY_TS_CLOCK: 'real' } }), {
    code: 1,
    stderr: /VALKEY_TS_CLOCK must be one of/,
  });
});

t.test("children and workers reach the test's server, even before the test has", async (t) => {
  const { address, connections, port } = await startDecoy(t);
  const files = {
    'count.cjs': `require('./ask.cjs').ask(${port}, 'INCR', 'n');`,
    'parent.cjs': "require('node:child_process').fork('count.cjs');",
    'secure.cjs': `require('./ask.cjs').ask(require('node:tls').connect(${port}), 'INCR', 'n');`,
  };
  const family = `for (const given of [undefined, {}]) {
      await once(fork('count.cjs', { env: given }), 'exit');
      await once(new Worker('./count.cjs', { env: given }), 'exit');
    }
    await once(new Worker('./count.cjs', { env: SHARE_ENV }), 'exit');
    for (const file of ['parent.cjs', 'secure.cjs']) await once(spawn(execPath, [file]), 'exit');
    // A program without the preload has only the variable.
    const plain = \`require('./ask.cjs').ask(+new URL(process.env.REDIS_URL).port, 'INCR', 'n')\`;
    await once(spawn('env', ['-u', 'NODE_OPTIONS', execPath, '-e', plain]), 'exit');
    say(await ask(${port}, 'GET', 'n'));`;
  const env = { REDIS_URL: `redis://${address}` };
  const asSetupFile = `import 'valkey-ts/register'; ${family}`;
  t.strictSame(await runMain(t, family, { env, files }), outputOf('8'));
  t.strictSame(
    await runMain(t, asSetupFile, { command: [process.execPath], env, files }),
    outputOf('8'),
  );
  // Workers reject these flags.
  const command = [process.execPath, '--expose-gc'];
  const flagged = { ...env, NODE_OPTIONS: '--use-openssl-ca' };
  t.strictSame(await runMain(t, asSetupFile, { command, env: flagged, files }), outputOf('8'));
  t.equal(connections(), 0);
});

t.test('a child is refused if the test waits for it, or it has another URL', async (t) => {
  const [served, other] = [await startDecoy(t), await startDecoy(t)];
  const files = {
    'ping.cjs':
      "require('./ask.cjs').ask(+new URL(process.env.REDIS_URL).port, 'PING').then(console.log);",
  };
  const children = `const stdio = 'inherit';
    spawnSync(execPath, ['ping.cjs'], { stdio });
    execSync('env -u NODE_OPTIONS ' + JSON.stringify(execPath) + ' ping.cjs', { stdio });
    await once(fork('ping.cjs', { env: { REDIS_URL: 'redis://${other.address}' } }), 'exit');`;
  t.matchStrict(
    await runMain(t, children, { env: { REDIS_URL: `redis://${served.address}` }, files }),
    {
      stdout: 'ECONNREFUSED\n'.repeat(3),
      stderr: /refused a connection to .* spawnSync.*\n.*refused a request to/,
    },
  );
  t.strictSame([served.connections(), other.bytes()], [0, 0]);
});

t.test('a child has a server of its own if it runs tests, or asks for one', async (t) => {
  const count = "console.log(await (await import('./ask.cjs')).ask(6379, 'INCR', 'n'));";
  const files = {
    'count.mjs': count,
    'own.mjs': `(await import('valkey-ts/register')).getServer(); ${count}`,
  };
  const children = `await ask(6379, 'SET', 'n', '10');
    await once(fork('count.mjs', { env: { ...env, MOCHA_WORKER_ID: '0' } }), 'exit');
    await once(fork('own.mjs'), 'exit');
    await once(fork('count.mjs'), 'exit');`;
  t.strictSame(await runMain(t, children, { files }), outputOf(':1\n:1\n:11'));
  const launcher = "for (const _ of [1, 2]) await once(fork('count.mjs'), 'exit');";
  const env = { NODE_OPTIONS: '--import valkey-ts/register' };
  t.strictSame(
    await runMain(t, launcher, { command: [process.execPath], env, files }),
    outputOf(':1\n:1'),
  );
});

t.test('a request to another address is rejected, unless the file allows it', async (t) => {
  const { address, port } = await startDecoy(t);
  const twice = `for (const _ of [1, 2]) say(await ask({ host: '127.0.0.1', port: ${port} }, 'PING'));`;
  t.matchStrict(await runMain(t, twice), {
    stdout: 'ECONNREFUSED\nECONNREFUSED\n',
    stderr: new RegExp(`^valkey-ts: refused a request to ${address}.*\n$`),
  });
  const withFile = (file) => runMain(t, twice, { files: { 'valkey-ts.config.json': file } });
  t.matchStrict(await withFile({}), {
    stdout: 'ECONNREFUSED\nECONNREFUSED\n',
    stderr: /refused a request/,
  });
  t.strictSame(await withFile({ allow: [address] }), outputOf('+decoy\n+decoy'));
});

t.test('the file describes the servers, for useServer and children too', async (t) => {
  const [{ address, bytes }, late] = [await startDecoy(t), await startDecoy(t)];
  const servers = [
    { addresses: ['redis.invalid'], emulate: 'redis@7.0', clock: 'manual', config: { timeout: 9 } },
    { addresses: ['cluster.invalid:7000'], shards: 3, data: { a: 1, b: 2 } },
    { addresses: ['other.invalid'], modules: ['json'] },
  ];
  const read = `const cluster = new (require('ioredis').Cluster)([{ host: 'cluster.invalid', port: 7000 }]);
    Promise.all([cluster.get('a'), cluster.get('b')]).then((values) => console.log(values.join()) ?? cluster.disconnect());`;
  const files = { 'valkey-ts.config.json': { servers }, 'read.cjs': read };
  const clients = `const redis = new Redis(env.REDIS_URL);
    say(env.REDIS_URL, env.VALKEY_HOST, /redis_version:(...)/.exec(await redis.info())[1], (await redis.time())[0]);
    say(await ask({ host: 'other.invalid', port: 6379 }, 'JSON.SET', 'j', '.', '1'), await ask({ host: 'redis.invalid', port: 6379 }, 'DBSIZE'));
    await once(fork('read.cjs'), 'exit');
    env.REDIS_URL = 'redis://${late.address}';
    say(await ask(${late.port}, 'PING'));
    redis.disconnect();
    await import('./read.cjs');`;
  const env = { REDIS_URL: `rediss://app:pw@${address}/1` };
  t.matchStrict(await runMain(t, clients, { env, files }), {
    code: 0,
    stdout: `${env.REDIS_URL} 127.0.0.1 7.0 1700000000\n+OK :0\n1,2\nECONNREFUSED\n1,2\n`,
  });
  t.equal(bytes(), 0);
  const helper = `import { test } from 'node:test'; import { useServer } from 'valkey-ts/node-test';
    const tests = useServer({ config: { hz: 20 } });
    test('test', async () => say('SAW', await tests.server.call('CONFIG', 'GET', 'emulate', 'hz', 'timeout')));`;
  t.matchStrict(await runMain(t, helper, { files }), {
    code: 0,
    stdout: /SAW emulate,redis@7.0,hz,20,timeout,9/,
  });
  for (const server of [
    { config: { hz: 'x' } },
    { users: { app: 'x' } },
    { data: { k: null } },
    { clock: 'x' },
  ]) {
    t.matchStrict(
      await runMain(t, '', { files: { 'valkey-ts.config.json': { servers: [server] } } }),
      {
        code: 1,
        stderr: /Cannot use \S+valkey-ts.config.json: servers\[0\]/,
      },
    );
  }
});

t.test('under exec, the preset replaces its servers at all of their addresses', async (t) => {
  const { address, connections, port } = await startDecoy(t);
  const command = exec('--no-listen', '--', ...PRESET);
  const counts = `for (const port of [${port}, +env.REDIS_PORT]) await ask(port, 'INCR', 'n');
    await once(fork('count.cjs'), 'exit');
    say((await import('valkey-ts/register')).getServer().dump().n);`;
  const child = { 'count.cjs': `require('./ask.cjs').ask(${port}, 'INCR', 'n');` };
  t.strictSame(
    await runMain(t, counts, { command, env: { REDIS_URL: address }, files: child }),
    outputOf('3'),
  );
  const files = { ...child, 'valkey-ts.config.json': { servers: [{ addresses: address }] } };
  t.strictSame(await runMain(t, counts, { command, files }), outputOf('3'));
  t.equal(connections(), 0);
});

t.test('each port of exec leads to the matching server of the preset', async (t) => {
  const servers = ['first', 'second'].map((name) => ({
    addresses: `${name}.invalid`,
    data: { name },
  }));
  const { stdout } = await project(t, { 'valkey-ts.config.json': { servers } }).run(
    exec('node', 'preset-ports.mjs'),
  );
  t.strictSame(JSON.parse(stdout), {
    first: 'first of the preset',
    second: 'second of the preset',
    keepsPort: true,
  });
});

t.test('node:test waits for an event, but not for a client that was left open', async (t) => {
  const leaking = `import { test } from 'node:test';
    const [redis, listener] = [new Redis(), new Redis()];
    await redis.config('SET', 'notify-keyspace-events', 'Ex');
    await listener.subscribe('__keyevent@0__:expired');
    for (const key of ['one', 'two']) test(key, async () => {
      await redis.set(key, 1, 'PX', 20);
      await once(listener, 'message');
    });`;
  for (const flags of [[], ['--test']]) {
    const command = [...PRESET, '--test-reporter=tap', ...flags];
    t.matchStrict(await runMain(t, leaking, { command }), { code: 0, stdout: /^# pass 2$/m });
  }
  const withoutTests = "import { mock } from 'node:test'; say(await ask(6379, 'PING'));";
  t.strictSame(await runMain(t, withoutTests), outputOf('+PONG'));
});

t.test('a connection keeps the process alive exactly when a socket does', async (t) => {
  const files = {
    // The unreferenced timer runs only if something else keeps the process alive.
    'main.mjs': `${HEAD}
      const steps = {
        open: () => {},
        unref: (socket) => socket.unref(),
        ref: (socket) => socket.unref().ref(),
        end: (socket) => socket.end(),
        destroy: (socket) => socket.destroy(),
        quit: (socket) => socket.write('QUIT\\r\\n'),
        block: (socket) => socket.write('BLPOP none 0\\r\\n'),
        subscribe: (socket) => socket.write('SUBSCRIBE news\\r\\n'),
        killed: (socket) => ask(6379, 'CLIENT', 'KILL', 'SKIPME', 'no'),
      };
      const [waitMs, early, ...names] = process.argv.slice(2);
      const socket = new net.Socket().on('error', () => {});
      if (early === 'unref') socket.unref();
      socket.connect(6379).resume().write('PING\\r\\n');
      const alive = setInterval(() => {}, 1000);
      await once(socket, 'data');
      for (const name of names) await steps[name](socket);
      if (names.some((name) => ['end', 'destroy', 'quit', 'killed'].includes(name)) && !socket.closed) await once(socket, 'close');
      clearInterval(alive);
      setTimeout(() => process.exit(7), Number(waitMs)).unref();`,
  };
  const { run } = project(t, files);
  const scripts = {
    7: ['- open', '- ref', '- block', '- subscribe', 'unref ref'],
    0: ['- unref', '- end', '- destroy', '- quit', '- block unref', '- killed', 'unref subscribe'],
  };
  for (const [code, lines] of Object.entries(scripts)) {
    for (const line of lines) {
      // A process that should end by itself may take long on a busy machine.
      const args = ['main.mjs', code === '0' ? '60000' : '300', ...line.split(' ')];
      const ended = await Promise.all([
        run([...PRESET, ...args]),
        run(exec('--', process.execPath, ...args)),
      ]);
      t.strictSame(
        ended.map((one) => one.code),
        [+code, +code],
        line,
      );
    }
  }
});
