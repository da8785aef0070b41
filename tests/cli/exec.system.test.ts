/** `valkey-ts exec`. tests/fixtures/consumers/exec runs it around real test runners. */

import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { ROOT } from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { exec, project } from '../helpers/project.js';
import { findReference } from '../helpers/reference.js';
import { until } from '../helpers/until.js';
import { ask } from '../helpers/wire.js';

const HEAD = `import { once } from 'node:events'; import net from 'node:net'; import tls from 'node:tls';
  import Redis, { Cluster } from 'ioredis'; import { createClient } from 'redis'; import { ask } from './ask.cjs';
  const { env } = process;
  const say = (...values) => console.log(values.join(' '));`;
const script = (text: string) => ['--', process.execPath, '--input-type=module', '-e', HEAD + text];
const outputOf = (stdout: string) => ({ code: 0, stdout: `${stdout}\n`, stderr: '' });
const firstLine = async ({ stdout }) => String(await once(stdout, 'data')).trim();

t.test('the command gets its arguments and streams, and decides the exit code', async (t) => {
  const { cwd, run, start, write } = project(t, { data: '' });
  mkdirSync(join(cwd, 'tmp'));
  const before = readdirSync(cwd);
  const TMPDIR = join(cwd, 'tmp');
  t.hasStrict(await run(exec('--', 'echo', '$HOME; x', '--', '--shards', '')), {
    code: 0,
    stdout: '$HOME; x -- --shards \n',
  });
  t.strictSame(
    await run(exec(...script("say(await ask(6379, 'SAVE'))")), { TMPDIR }),
    outputOf('+OK'),
  );
  t.strictSame([readdirSync(cwd), readdirSync(TMPDIR)], [before, []], 'no file is left');
  const cat = start(exec('--', 'cat'));
  cat.stdin.end('input');
  t.equal(await firstLine(cat), 'input');
  t.equal((await run(exec('--', 'sh', '-c', 'exit 42'))).code, 42);
  t.equal((await run(exec('--', 'sh', '-c', 'kill -9 $$'))).code, 137);
  const stderr = 'valkey-ts: no-such-command: command not found\n';
  t.strictSame(await run(exec('--', 'no-such-command')), { code: 127, stdout: '', stderr });
  t.equal((await run(exec('--', './data'))).code, 126);
  t.matchStrict(await run(exec('--bundle')), { code: 1, stderr: /missing the command/ });
  t.matchStrict(await run(exec('--help')), { code: 0, stdout: /^Usage: valkey-ts exec / });
  write('exec', 'no-such-parameter 1');
  t.matchStrict(await run(exec()), { code: 1, stderr: />>> 'no-such-parameter 1'/ });
  t.hasStrict(await run(exec('--', 'echo', 'ran')), { code: 0, stdout: 'ran\n' });
});

t.test('signals are forwarded, and the server answers until the command has exited', async (t) => {
  const { start } = project(t);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR2'] as const) {
    const child = start(
      exec(
        ...script(`process.stdin.resume();
          process.on('${signal}', async () => process.exit((await ask(6379, 'PING')) === '+PONG' ? 5 : 6));
          say('ready');`),
      ),
    );
    await firstLine(child);
    child.kill(signal);
    t.strictSame(await once(child, 'exit'), [5, null], signal);
  }
});

t.test('Ctrl+C in a terminal reaches the command once', async (t) => {
  const terminal = `import os, pty, sys
pid, fd = pty.fork()
if pid == 0: os.execv(sys.argv[1], sys.argv[1:])
while b'ready' not in os.read(fd, 4096): pass
os.write(fd, b'\\x03')
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
  // Once exec has answered two requests and passed on a later signal, it has handled the first.
  const counter = script(`let count = 0; process.stdin.resume();
    process.on('SIGUSR2', () => process.exit(10 + count));
    process.on('SIGINT', async () => {
      count++;
      await ask(6379, 'PING');
      await ask(6379, 'PING');
      process.kill(process.ppid, 'SIGUSR2');
    });
    say('ready');`);
  t.equal((await project(t).run(['python3', '-c', terminal, ...exec(...counter)])).code, 11);
});

t.test('no server stays behind after kill -9', async (t) => {
  const { cwd, start } = project(t);
  const child = start(exec('--shards', '2', '--', 'sh', '-c', 'echo $REDIS_PORT; exec cat'), {
    TMPDIR: cwd,
  });
  const port = Number(await firstLine(child));
  t.equal(await ask(port, 'PING'), '+PONG\r\n');
  child.kill('SIGKILL');
  await once(child, 'exit');
  t.equal((await once(connect(port, '127.0.0.1'), 'error'))[0].code, 'ECONNREFUSED');
});

t.test('--dir keeps the data, and a failed save fails the run', async (t) => {
  const { run } = project(t);
  const count = script("say(await ask(6379, 'INCR', '{b}n'))");
  for (const [i, options] of [[], ['--appendonly', 'yes'], ['--shards', '2']].entries()) {
    for (const stdout of [':1\n', ':2\n']) {
      t.matchStrict(await run(exec('--dir', `data/${i}`, ...options, ...count)), {
        code: 0,
        stdout,
      });
    }
  }
  const unsaved = await run(exec('--dir', 'gone', '--', 'rm', '-r', 'gone'));
  t.matchStrict(unsaved, { code: 1, stdout: '', stderr: /the data could not be saved/ });
});

t.test('the settings of the standalone server apply, or are reported', async (t) => {
  const { run } = project(t, {
    'valkey.conf': 'maxmemory 10mb\nrename-command flushall ""\nuser app on >pw ~* +json.set',
    'own.mjs':
      "import { command } from 'valkey-ts/module'; export default { name: typeof command, version: 1, commands: [] };",
  });
  const port = await freePort();
  const options = `valkey.conf --bundle --json.max-path-limit 7 --loadmodule ./own.mjs --requirepass p@ss --port ${port}`;
  const settings = script(`const redis = new Redis(env.REDIS_URL);
    say(env.REDIS_URL, await redis.config('GET', 'maxmemory', 'json.max-path-limit'), await redis.acl('USERS'));
    say((await redis.module('LIST')).flat().includes('function'), await redis.flushall().catch(() => 'renamed'), await ask(6379, 'GET', 'k'));
    redis.disconnect();`);
  const first = `redis://default:p%40ss@127.0.0.1:${port} json.max-path-limit,7,maxmemory,10485760 app,default`;
  t.strictSame(
    await run(exec(...options.split(' '), ...settings)),
    outputOf(`${first}\ntrue renamed -NOAUTH Authentication required.`),
  );
  const ran = (...args: string[]) => run(exec(...args, '--', 'echo', 'ran'));
  t.matchStrict(await ran('--loglevel', 'debug', '--daemonize', 'yes'), {
    stdout: /^ran\n$/,
    stderr: /'daemonize' has no effect under exec/,
  });
  const taken = `${(await startDecoy(t)).port}`;
  for (const [args, stderr] of [
    [['--maxmemory', 'lots'], /^error: --maxmemory: argument must be a memory value/],
    [['--port', taken], /another process listens at localhost:\d+\.\n {2}Choose another port/],
    [['--shards', 'x'], /shards must be a whole number/],
    [['--loadmodule', 'missing.mjs'], /missing.mjs failed to load/],
    [['--user', 'app', 'wrong'], /Syntax error/],
    [['--lisen'], /^error: unknown option '--lisen'\n\(Did you mean --listen\?/],
    [['--databases=2000000000'], /^error: --databases: .* databases at most/],
    [['--sentinel'], /does not support --sentinel/],
  ] as const) {
    t.matchStrict(await ran(...args), { code: 1, stdout: /^$/, stderr });
  }
});

t.test('the variables lead to the server, with their login and database', async (t) => {
  const env = { REDIS_URL: 'rediss://app:p%40ss@cache.invalid:6380/2', REDIS_PASSWORD: 'other' };
  const { run } = project(t);
  const seen =
    script(`const named = Object.keys(env).filter((name) => /^(REDIS|VALKEY)_(URL|HOST|PORT)/.test(name)).sort();
    say(named.map((name) => env[name].replace(env.REDIS_PORT, 'P')));
    const client = await createClient({ url: env.VALKEY_URL }).connect();
    const { db, user } = await client.clientInfo();
    say(db, user, await ask(+env.REDIS_PORT, 'AUTH', 'other'), await ask(+env.REDIS_PORT, 'PING'));
    client.destroy();`);
  const each = '127.0.0.1,P,redis://app:p%40ss@127.0.0.1:P/2';
  t.hasStrict(await run(exec(...seen), env), {
    code: 0,
    stdout: `${each},${each}\n2 app +OK +PONG\n`,
  });
  const cli = findReference()?.cli;
  await t.test('valkey-cli', { skip: !cli && 'Valkey is not installed' }, async (t) => {
    const { stdout } = await run(
      exec('--', 'sh', '-c', '"$0" -u "$REDIS_URL" acl whoami', cli),
      env,
    );
    t.equal(stdout, 'app\n');
    const locked = ['--requirepass', 'p@ss', '--', 'sh', '-c', '"$0" -u "$REDIS_URL" ping', cli];
    t.equal((await run(exec(...locked))).stdout, 'PONG\n');
  });
});

t.test(
  'Node reaches the server at the usual and the earlier addresses, with TLS too',
  async (t) => {
    const [one, two] = [await startDecoy(t), await startDecoy(t)];
    const { cwd, run } = project(t);
    const env = {
      REDIS_URL: `redis://${one.address}`,
      VALKEY_URL: `unix://${cwd}/valkey.sock`,
      REDIS_HOST: 'cache.invalid',
      VALKEY_PORT: `${two.port}`,
    };
    const clients =
      script(`const targets = [6379, ${one.port}, { host: '::1', port: ${two.port} }, '${cwd}/valkey.sock'];
    const counts = [];
    for (const target of targets) counts.push(await ask(target, 'INCR', 'n'));
    say(...counts);
    for (const options of [{ host: 'cache.invalid' }, { host: env.REDIS_HOST, port: +env.REDIS_PORT }]) {
      const redis = new Redis({ ...options, tls: {} });
      await redis.incr('n');
      await redis.quit();
    }
    const client = await createClient({ url: 'rediss://cache.invalid' }).connect();
    await client.set('large', 'x'.repeat(5e6));
    say(await client.incr('n'), (await client.get('large')).length);
    await client.close();`);
    t.strictSame(
      await run(exec('--no-listen', ...clients), env),
      outputOf(':1 :2 :3 :1\n3 5000000'),
    );
    t.strictSame([one.connections(), two.connections()], [0, 0]);
  },
);

t.test('descendants and threads are redirected, whatever environment they get', async (t) => {
  const { address, connections, port } = await startDecoy(t);
  const { run } = project(t, { 'count.cjs': `require('./ask.cjs').ask(${port}, 'INCR', 'n');` });
  const family = script(`import { execSync, fork, spawnSync } from 'node:child_process';
    import { SHARE_ENV, Worker } from 'node:worker_threads';
    for (const given of [undefined, {}, { NODE_OPTIONS: '--no-warnings' }]) {
      await once(fork('count.cjs', { env: given, execArgv: [] }), 'exit');
      await once(new Worker('./count.cjs', { env: given, execArgv: [] }), 'exit');
      spawnSync(process.execPath, ['count.cjs'], { env: given });
      execSync(JSON.stringify(process.execPath) + ' count.cjs', { env: given });
    }
    await once(new Worker('./count.cjs', { env: SHARE_ENV, execArgv: [] }), 'exit');
    say(await ask(6379, 'GET', 'n'));`);
  t.strictSame(await run(exec('--no-listen', ...family), { REDIS_URL: address }), outputOf('13'));
  t.equal(connections(), 0);
});

t.test('a request to any other address is refused before a byte is sent', async (t) => {
  const { address, bytes, port } = await startDecoy(t);
  const attempts =
    script(`const failure = (socket) => once(socket, 'error').then(([error]) => error.code);
    const connected = async () => { const socket = net.connect(${port}, '127.0.0.1'); await once(socket, 'connect'); return socket; };
    await ask(6379, 'PING');
    const corked = await connected();
    corked.cork();
    for (const part of ['', '*', '1\\r\\n', Buffer.from('$8\\r\\nFLUSHALL\\r\\n')]) corked.write(part);
    corked.uncork();
    say(await failure(corked), await failure((await connected()).end('flushall\\r\\n')));
    say(await ask(await connected(), 'FLUSHALL'), await ask({ host: '127.0.0.1', port: ${port} }, 'FLUSHALL'));
    const client = createClient({ url: 'redis://${address}', socket: { reconnectStrategy: false } }).on('error', () => {});
    say(await client.connect().catch((error) => error.message));
    const redis = new Redis('${address}', { retryStrategy: null }).on('error', () => {});
    say(await redis.flushall().catch(() => 'failed'));`);
  const message = `refused a request to ${address}, which is not a test server. Serve it with {"servers": [{}, {"addresses": ["${address}"]}]} in valkey-ts.config.json. Or let tests change its data with {"allow": ["${address}"]} in valkey-ts.config.json`;
  t.strictSame(await project(t).run(exec(...attempts)), {
    code: 0,
    stdout: `${'ECONNREFUSED ECONNREFUSED\n'.repeat(2)}connect ECONNREFUSED ${address}: valkey-ts ${message}\nfailed\n`,
    stderr: `valkey-ts: ${message}\n`,
  });
  t.equal(bytes(), 0);
});

t.test('other traffic, allowed addresses and the listeners of a test are left alone', async (t) => {
  const [other, allowed] = [await startDecoy(t), await startDecoy(t)];
  const web = createServer((request, response) => request.pipe(response)).listen(0, '127.0.0.1');
  await once(web, 'listening');
  t.teardown(() => web.close());
  const { run, write } = project(t, { 'valkey-ts.config.json': { allow: [allowed.address] } });
  const ports = [web.address().port, other.port, allowed.port].map(String);
  const { stdout, ...rest } = await run(exec('--', 'node', 'other-traffic.mjs', ...ports));
  t.strictSame(rest, { code: 0, stderr: '' });
  t.strictSame(JSON.parse(stdout), {
    http: true,
    memcached: '+decoy',
    imap: '+decoy',
    allowed: '+decoy',
    ownServer: 'own',
    fromChild: 'own',
    ownSocket: '+mock',
    closedMock: '+mock',
  });
  write('valkey-ts.config.json', { allow: ['localhost:*'] });
  t.strictSame(
    await run(exec(...script(`say(await ask(${other.port}, 'PING'), await ask(6379, 'PING'))`))),
    outputOf('+decoy +PONG'),
  );
});

t.test('the file describes the servers, and a usual address leads to the main one', async (t) => {
  const { address, bytes, port } = await startDecoy(t);
  const servers = [
    {
      addresses: ['redis.invalid:6379'],
      emulate: 'redis@7.0',
      config: { maxmemory: '5mb' },
      modules: ['json'],
    },
    {
      addresses: 'cluster.invalid:7000',
      shards: 3,
      users: { app: 'on >pw ~* +@all' },
      data: { a: 1, b: 2 },
    },
  ];
  const { run, write } = project(t, {
    'valkey-ts.config.json': `\ufeff${JSON.stringify({ servers }, null, 2).replaceAll('\n', '\r\n')}`,
  });
  write('nested/ask.cjs', "exports.ask = require('../ask.cjs').ask;");
  const clients = script(`const redis = new Redis('redis.invalid');
    say(/redis_version:(...)/.exec(await redis.info())[1], await redis.call('JSON.SET', 'j', '.', '1'), await ask(+env.REDIS_PORT, 'EXISTS', 'j'));
    say(await redis.config('GET', 'maxmemory'), await redis.config('GET', 'timeout'), await ask(${port}, 'PING'));
    const cluster = new Cluster([{ host: 'cluster.invalid', port: 7000 }], { redisOptions: { tls: {}, username: 'app', password: 'pw' } });
    say(await cluster.get('a'), await cluster.get('b'), cluster.nodes().length);
    for (const one of [redis, cluster]) one.disconnect();`);
  t.matchStrict(
    await run(exec('--no-listen', '--timeout', '99', ...clients), { REDIS_URL: address }, 'nested'),
    {
      code: 0,
      stdout: '7.0 OK :1\nmaxmemory,5242880 timeout,99 +PONG\n1 2 3\n',
    },
  );
  t.equal(bytes(), 0);
  write('valkey-ts.config.json', {
    servers: [{}, { addresses: 'a.invalid', config: { maxmemory: 'lots' } }],
  });
  t.matchStrict(await run(exec('--', 'echo', 'ran')), {
    code: 1,
    stdout: /^$/,
    stderr: /^valkey-ts: Cannot use \S+valkey-ts.config.json: servers\[1\]: maxmemory: /,
  });
});

t.test('a host name that does not resolve gets a hint', async (t) => {
  const failing =
    script(`const lookup = (host, options, done) => setImmediate(done, Object.assign(new Error(), { code: 'ENOTFOUND' }));
    say((await once(net.connect({ host: 'redis.invalid', port: 6379, lookup }), 'error'))[0].code);`);
  t.matchStrict(await project(t).run(exec(...failing)), {
    stdout: 'ENOTFOUND\n',
    stderr: /cannot connect to redis.invalid:6379. Serve it with/,
  });
});

t.test('runs side by side, and nested ones, have their own data', async (t) => {
  const { run, start } = project(t);
  const other = start(exec('--', 'sh', '-c', 'echo $REDIS_PORT; exec cat'));
  const port = Number(await firstLine(other));
  await ask(port, 'SET', 'n', '10');
  const inner = exec(...script("say(await ask(6379, 'INCR', 'n'))"));
  const outer = script(`import { execFileSync } from 'node:child_process';
    await ask(6379, 'SET', 'n', '20');
    const [file, ...args] = ${JSON.stringify(inner)};
    say(String(execFileSync(file, args)).trim(), await ask(6379, 'GET', 'n'));`);
  t.strictSame(await run(exec(...outer)), outputOf(':1 20'));
  other.stdin.end();
  await until(() => other.exitCode === 0);
});

t.test('a command that needs a shell gets a hint', async (t) => {
  const { run } = project(t);
  t.matchStrict(await run(exec('--', 'npm test')), { code: 127, stderr: /remove the quotes.*\n$/ });
  t.matchStrict(await run(exec('PASSWORD=secret', 'npm')), {
    code: 127,
    stderr: /^valkey-ts: PASSWORD=\.\.\.: .*set the variable before it/,
  });
});

t.test('it takes the configuration files of the standalone server', async (t) => {
  const { cwd, run } = project(t, { 'node.conf': 'cluster-enabled yes' });
  const reply = async (options, request) =>
    JSON.parse((await run(exec(...options, 'node', 'requests.cjs', `6379 ${request}`))).stdout)[0];
  t.equal(await reply(['node.conf'], 'SET k v'), '+OK');
  t.equal(await reply([join(ROOT, 'valkey.conf'), '--port=0', '--hz=7'], 'CONFIG GET hz'), '7');
  writeFileSync(join(cwd, 'latin1.conf'), 'requirepass café', 'latin1');
  const login = script(`const socket = net.connect(6379).end('AUTH caf\\xe9\\r\\n', 'latin1');
    say(String(await once(socket, 'data')).trim());`);
  t.strictSame(await run(exec('latin1.conf', ...login)), outputOf('+OK'));
});
