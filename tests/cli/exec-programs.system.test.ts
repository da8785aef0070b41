/** `exec --programs`, and the outages that a script can cause with it. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { freePort } from '../helpers/ports.js';
import { exec, needsOwnNetwork, OWN_NETWORK, project, VALKEY_TS } from '../helpers/project.js';

const FILE = 'valkey-ts.config.json';
const OWN = needsOwnNetwork();
/** `retry` repeats a command until it succeeds, for as long as `exec` runs. `up` waits until a server answers. */
const FUNCTIONS = `retry() { until eval "$1"; do kill -0 $PPID || exit; done; }
  up() { retry "redis-cli -e $* ping >/dev/null 2>&1"; }`;

/** Runs a script whose `PATH` has neither Node nor an installed Valkey. `$NODE` is Node. */
function shellIn(t, files = {}, prefix = OWN_NETWORK) {
  const { cwd, run } = project(t, files);
  const variables = ['env', `PATH=${cwd}/bin`, `NODE=${process.execPath}`];
  const sh = async (command, script) => {
    const { stdout, ...rest } = await run([
      ...prefix,
      ...variables,
      ...command,
      '--',
      '/bin/sh',
      '-c',
      `${FUNCTIONS}\n${script}`,
    ]);
    return { ...rest, words: stdout.trim().split(/\s+/).join(' ') };
  };
  return { cwd, sh };
}

t.test('the client follows the routes, and installed programs come first', OWN, async (t) => {
  const { cwd, sh } = shellIn(t, {
    cli: '',
    [FILE]: { programs: true, servers: [{ addresses: ['redis'] }] },
  });
  mkdirSync(join(cwd, 'bin'));
  symlinkSync('/bin/echo', join(cwd, 'bin/valkey-server'));
  const script = `redis-cli incr a; valkey-cli -h redis incr a; redis-cli -u $REDIS_URL incr a; redis-cli --tls -t 9 -h redis incr a
    /usr/bin/env -i PATH=$PATH redis-cli incr a; NODE_OPTIONS=--require=none redis-cli incr a; valkey-server installed`;
  t.strictSame(await sh(exec(), script), { code: 0, stderr: '', words: '1 2 3 4 5 6 installed' });
  t.equal((await sh(exec('--no-programs'), 'redis-cli ping')).code, 127);
});

for (const [name, ...args] of [['node'], ['bun'], ['deno', 'run', '-A']]) {
  const path = `${spawnSync('sh', ['-c', `command -v ${name}`]).stdout}`.trim();
  const skip =
    name !== 'node' &&
    (path === '' || VALKEY_TS.length === 1) &&
    `it needs ${name} and the package`;
  t.test(
    `the guard applies to the client, also where a server failed to start: ${name}`,
    { skip },
    async (t) => {
      const [decoy, routed] = [await startDecoy(t), await startDecoy(t)];
      const { sh } = shellIn(t, { [FILE]: { servers: [{ addresses: [routed.address] }] } }, []);
      const program = name === 'node' ? VALKEY_TS : [path, ...args, VALKEY_TS[1]];
      const script = `redis-cli -p ${routed.port} ping
      redis-server --port ${decoy.port} >log; redis-cli -p ${decoy.port} flushall || echo set a 1 | redis-cli -p ${decoy.port} --pipe >log`;
      const result = await sh([...program, 'exec', '--programs', '--no-listen'], script);
      t.matchStrict(result, { code: 1, stderr: /refused a request to/, words: /^PONG$/ });
      t.strictSame([decoy.bytes(), routed.bytes()], [0, 0]);
    },
  );
}

t.test('servers that the command starts need no "allow", until they end', OWN, async (t) => {
  const script = `redis-cli set who exec
    redis-server --save '' --unixsocket s >log & first=$!
    up -s s
    valkey-server --port 6390 --save '' --replicaof localhost 6379 >log & second=$!
    up -p 6390
    redis-cli -s s config set repl-diskless-sync-delay 0
    redis-cli -s s set who own; redis-cli get who
    retry '[ "$(redis-cli -p 6390 get who)" = own ]'
    redis-cli -p 6390 config set port 6391
    $NODE -e "require('./ask.cjs').ask(6391, 'GET', 'who').then(console.log)"
    kill -9 $first $second; wait; redis-cli get who`;
  t.matchStrict(await shellIn(t).sh(exec('--programs'), script), {
    code: 0,
    words: /^OK OK OK own OK own exec$/,
  });
});

t.test('a server returns with all its addresses and logins', OWN, async (t) => {
  const { sh } = shellIn(t, {
    [FILE]: {
      servers: [{ addresses: ['localhost:6379', 'localhost:6390', 'redis'], clock: 'manual' }],
    },
  });
  const script = `redis-cli incr a; redis-cli save; redis-cli incr a; redis-cli debug restart 200; echo $?; up
    unset NODE_OPTIONS VALKEY_TS_ROUTES
    $NODE -e "require('./ask.cjs').ask(6390, 'GET', 'a').then(console.log)"
    redis-cli -h redis debug crash-and-recover; up
    redis-cli -s s get a; redis-cli auth secret; redis-cli config get unixsocket >log; redis-cli clock advance 1; redis-cli keys '*' >log`;
  const command = [
    'REDIS_PASSWORD=secret',
    ...exec(
      '--programs',
      '--listen',
      '--unixsocket',
      's',
      '--strict',
      '--disabled-commands',
      'keys',
    ),
  ];
  t.matchStrict(await sh(command, script), {
    code: 1,
    stderr: /because of --strict/,
    words: /^1 OK 2 1 2 1 OK OK$/,
  });
});

t.test(
  'no request reaches a process that tries to take the port meanwhile, and --dir is saved',
  OWN,
  async (t) => {
    const other = `const ready = () => require('fs').writeFileSync('ready', '');
      require('net').createServer((socket) => socket.end('+other\\r\\n')).on('error', ready).listen(process.env.REDIS_PORT, '127.0.0.1', ready)`;
    const { sh } = shellIn(t, { 'other.cjs': other });
    const script = `redis-cli incr a; redis-cli debug restart 3600000
    $NODE other.cjs & retry '[ -e ready ]'
    redis-cli ping; redis-cli -p $REDIS_PORT ping; kill $! 2>/dev/null; wait`;
    const command = exec('--programs', '--dir', 'data');
    t.matchStrict(await sh(command, script), {
      code: 0,
      stderr: /(Connection refused.*){2}/s,
      words: /^1$/,
    });
    t.equal((await sh(command, 'redis-cli get a')).words, '1');
  },
);

t.test('a node of a cluster returns at its host name', OWN, async (t) => {
  const { sh } = shellIn(t, { [FILE]: { servers: [{ addresses: ['one', 'two'], shards: 2 }] } });
  const client = `const cluster = new (require('ioredis').Cluster)([{ host: 'two' }]); cluster.get('a').then(console.log).then(() => cluster.quit())`;
  const script = `redis-cli -c incr a; printf 'get a\\ndebug restart 50\\n' | redis-cli -c >log
    retry 'redis-cli -c -e get a'; $NODE -e "${client}"`;
  t.matchStrict(await sh(exec('--programs'), script), { code: 0, words: /^1 1 1$/ });
});

t.test('no request reaches a process that tries the port behind a host name', OWN, async (t) => {
  const client = `const { connect, createServer } = require('net');
    const { ips, ports } = JSON.parse(process.env.VALKEY_TS_ROUTES);
    const { to } = ports.find(({ host }) => host === ips.one);
    const end = (text) => process.stdout.write(text, () => process.exit());
    const ask = () => connect(6379, ips.one).on('data', end).on('error', ({ code }) => end(code));
    const other = createServer((socket) => socket.end('other')).on('listening', ask);
    // Until the server is down, it answers. Afterwards, Linux keeps its port for it.
    const again = () => connect(to, '127.0.0.1').on('error', ask).on('connect', function () { this.destroy(); other.listen(to, '127.0.0.1'); });
    other.on('error', again).listen(to, '127.0.0.1');`;
  const { sh } = shellIn(t, {
    'client.cjs': client,
    [FILE]: { servers: [{ addresses: ['one'], shards: 1 }] },
  });
  const { words } = await sh(
    exec('--programs'),
    'redis-cli debug restart 3600000; $NODE client.cjs',
  );
  t.equal(words, 'ECONNREFUSED');
});

t.test('the standalone server rejects a restart', async (t) => {
  const port = await freePort();
  const script = `redis-server --port ${port} --enable-debug-command yes >log & up -p ${port}
    redis-cli -p ${port} debug restart; redis-cli -p ${port} shutdown nosave`;
  t.matchStrict(await shellIn(t, {}, []).sh(exec('--programs'), script), {
    code: 0,
    words: /^ERR DEBUG RESTART is not supported by the standalone/,
  });
});

t.test('a Sentinel fails over during an outage', OWN, async (t) => {
  const server = {
    addresses: ['localhost:6379', 'localhost:6380'],
    replicas: 1,
    sentinel: { name: 'main', downAfterMs: 3000 },
  };
  const { sh } = shellIn(t, { [FILE]: { listen: true, programs: true, servers: [server] } });
  const script = `printf 'incr a\\nwait 1 0\\ndebug crash-and-recover 3600000' | redis-cli; retry 'redis-cli -e -p 6380 incr a'`;
  t.matchStrict(await sh(exec('--dir', 'data'), script), { code: 0, words: /^1 1 2$/ });
  t.equal((await sh(exec('--dir', 'data'), 'redis-cli get a')).words, '2');
});

t.test('with the preset and the drop-in, clients return to the same server', async (t) => {
  const decoy = await startDecoy(t);
  const script = `const Redis = require(process.argv[2]);
    const connect = (options) => new Redis(process.env.REDIS_URL, options).on('error', () => {});
    const client = connect();
    client.incr('a')
      .then(() => connect({ retryStrategy: null }).debug('RESTART', 300))
      .catch(() => Promise.all([client.incr('a'), connect().incr('a')]))
      .then((counts) => process.stdout.write(counts.sort().join(), () => process.exit()));`;
  const { run } = project(t, { 'outage.cjs': script });
  for (const line of [
    '--require valkey-ts/register outage.cjs ioredis',
    'outage.cjs valkey-ts/ioredis',
  ]) {
    const result = await run([process.execPath, ...line.split(' ')], {
      REDIS_URL: `redis://${decoy.address}`,
    });
    t.strictSame(result, { code: 0, stdout: '2,3', stderr: '' }, line);
  }
  t.equal(decoy.connections(), 0);
});

t.test('the programs run under the names that started them', OWN, async (t) => {
  const script = `name() { read name </proc/$1/comm; echo $name; }
    redis-server --port 7000 --daemonize yes --dir . --pidfile pid; read server <pid
    valkey-sentinel sentinel.conf >log & sentinel=$!
    redis-cli -p 7000 subscribe a >log & client=$!
    up -p 26379; retry '[ "$(redis-cli -p 7000 pubsub channels)" = a ]'
    name $server; name $sentinel; name $client; /usr/bin/tr -d '\\0' </proc/$server/cmdline; echo
    redis-cli -p 26379 role; redis-cli --version
    redis-cli -p 7000 shutdown; redis-check-rdb dump.rdb >log; echo $?; kill $sentinel; wait`;
  const { words } = await shellIn(t, { 'sentinel.conf': '' }).sh(exec('--programs'), script);
  t.equal(
    words,
    'redis-server valkey-sentinel redis-cli redis-server *:7000 sentinel valkey-cli 9.2.2 0',
  );
});

t.test('a server cannot take a port of exec, and the error says so', OWN, async (t) => {
  const { sh } = shellIn(t);
  t.matchStrict(await sh(exec('--programs', '--listen'), 'redis-server >log'), {
    code: 1,
    stderr: /exec holds port 6379.*--no-listen/,
  });
  t.matchStrict(await sh(exec('--programs'), 'redis-server --port $REDIS_PORT --daemonize yes'), {
    code: 1,
    stderr:
      /^(?!(.*holds port){2})(?!.*no client).*holds port \d+ \(\$REDIS_PORT, \$VALKEY_PORT\).* --listen/s,
  });
});
