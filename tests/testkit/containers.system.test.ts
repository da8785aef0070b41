/** `valkey-ts/testcontainers`, in the process that starts the containers. */
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import t, { type Test } from 'tap';
import {
  RedisContainer,
  StartedRedisContainer,
  StartedValkeyContainer,
  ValkeyContainer,
} from 'valkey-ts/testcontainers';
import { Authority, noOpenssl } from '../helpers/certificates.js';
import { redis, translated } from '../helpers/compose.js';
import { startDecoy } from '../helpers/decoy.js';
import { kept } from '../helpers/library.js';
import { freePort } from '../helpers/ports.js';
import { temporaryFolder } from '../helpers/program.js';

const valkey = () => new ValkeyContainer('valkey/valkey:9.1');
const withArguments = (...args: string[]) =>
  new RedisContainer('valkey/valkey:9.1').withCommand(['valkey-server', ...args]);

async function start(t: Test, builder = valkey()) {
  const container = await builder.start();
  t.teardown(() => container.stop());
  return container;
}

const setting = async ({ server }, name: string) => (await server.call('CONFIG', 'GET', name))[1];

/** All methods of @testcontainers/redis 12.2 and @testcontainers/valkey 12.1, with the inherited ones. */
const BEFORE_STARTUP = {
  honoured: `start withAutoCleanup withAutoRemove withBindMounts withCommand withCopyContentToContainer
    withCopyDirectoriesToContainer withCopyFilesToContainer withEnvironment withExposedPorts withHostname withInitialData
    withLabels withLogConsumer withName withPassword withPersistence withReuse withTmpFs withUsername withWaitStrategy
    withWorkingDir`,
  idle: `withAddedCapabilities withCopyToContainerOptions withDefaultLogDriver withDroppedCapabilities withHealthCheck
    withIpcMode withPlatform withPrivilegedMode withPullPolicy withResourcesQuota withSecurityOpt withSharedMemorySize
    withStartupTimeout withUlimits withUser`,
  rejected: `withCopyArchivesToContainer withEntrypoint withExtraHosts withNetwork withNetworkAliases withNetworkMode`,
};
const AFTER_STARTUP = {
  honoured: `exec executeCliCmd getConnectionUrl getFirstMappedPort getHost getHostname getId getLabels getMappedPort
    getName getNetworkNames getPassword getPort getUsername logs restart stop`,
  idle: '',
  rejected: `commit copyArchiveFromContainer copyArchiveToContainer copyContentToContainer copyDirectoriesToContainer
    copyFilesToContainer getIpAddress getNetworkId`,
};
const namesIn = (list: string) => list.match(/\w+/g) ?? [];

t.test('each method is honoured, does nothing, or throws and names an alternative', async (t) => {
  const manual = readFileSync(new URL('../../../docs/migrating-tests.md', import.meta.url));
  for (const [Builder, Started] of [
    [RedisContainer, StartedRedisContainer],
    [ValkeyContainer, StartedValkeyContainer],
  ]) {
    const builder = new Builder();
    for (const name of namesIn(BEFORE_STARTUP.idle)) t.equal(builder[name]({}), builder, name);
    t.strictSame(builder, new Builder());
    const container = await start(t, builder);
    t.ok(container instanceof Started);
    for (const [object, { honoured, idle, rejected }] of [
      [builder, BEFORE_STARTUP],
      [container, AFTER_STARTUP],
    ] as const) {
      const missing = namesIn(honoured).filter((name) => typeof object[name] !== 'function');
      t.matchStrict(missing.join(), Builder === RedisContainer ? /^(with|get)Username$/ : /^$/);
      for (const name of namesIn(rejected))
        await t.rejects(async () => object[name](), RegExp(`support ${name}\\. [A-Z].{20}`), name);
      const all = namesIn(`${honoured} ${idle} ${rejected}`);
      t.strictSame(
        all.filter((name) => !manual.includes(`\`${name}\``)),
        [],
      );
    }
    t.throws(() => Builder.fromDockerfile('.'), /support fromDockerfile\. Give the base image/);
    t.throws(() => builder.withAutoCleanup(false), /support withAutoCleanup\(false\)\. Run/);
    t.equal(builder.withAutoCleanup(true), builder);
  }
});

t.test('the image selects the version and the modules', async (t) => {
  for (const [image, emulate, hasJson] of [
    ['redis:7-alpine', 'redis@7.4', false],
    ['registry.example:5000/library/redis:6.2.14@sha256:00', 'redis@6.2', false],
    ['redis', 'redis', true],
    ['redis/redis-stack-server:7.4.0-v4', 'redis@7.4', true],
    ['valkey/valkey:alpine', 'valkey', false],
    ['valkey/valkey-bundle:8.1', 'valkey@8.1', true],
  ] as const) {
    const { server } = await start(t, new RedisContainer(image));
    const reply = await server.call('JSON.SET', 'k', '$', '1').catch(() => null);
    t.strictSame([server.engine.context.config.values.emulate, reply === 'OK'], [emulate, hasJson]);
  }
  for (const image of ['redis:lates', 'redis:7x'])
    await t.rejects(new RedisContainer(image).start(), /The image redis has no tag/, image);
  await t.rejects(new RedisContainer('postgres:17').start(), /the image postgres:17\. Use redis/);
  await t.rejects(new RedisContainer('bitnami/redis-cluster').start(), /Use createCluster/);
});

t.test('an image of an unknown version starts as in `init`, and both say so', async (t) => {
  const warnings = t.capture(process, 'emitWarning');
  const digest = `@sha256:${'0'.repeat(64)}`;
  for (const [image, emulate] of [
    ['redis:8.12.2-trixie', 'redis'],
    ['redis:99', 'redis'],
    ['redis:5', 'redis@6.0'],
    [`redis:alpine${digest}`, 'redis'],
    [`valkey/valkey${digest}`, 'valkey'],
    ['valkey/valkey:10.0-rc1', 'valkey'],
    ['registry.example/valkey:approved', 'valkey'],
    [`valkey/valkey-bundle${digest}`, 'valkey@9.2'],
    [`redis/redis-stack-server${digest}`, 'redis@7.4'],
  ]) {
    const { notes, server: described } = await translated(t, { db: redis(1, { image }) });
    const { server } = await start(t, new RedisContainer(image));
    await start(t, new RedisContainer(image));
    t.strictSame(
      [server.engine.context.config.values.emulate, described.emulate],
      [emulate, emulate],
    );
    t.strictSame(
      warnings().map(({ args }) => args[0]),
      [notes[0].replace('db', `A container of ${image}`)],
    );
  }
});

t.test('a client logs in with the URL, whatever the characters', async (t) => {
  const password = '--p@ss/:#wörd';
  const container = await start(t, valkey().withUsername('ada').withPassword(password));
  const client = kept(t, new Redis(container.getConnectionUrl()));
  t.equal(await client.acl('WHOAMI'), 'ada');
  await t.rejects(client.publish('news', 'x'), /NOPERM/);
  t.strictSame([container.getUsername(), container.getPassword()], ['ada', password]);
  await client.set('k', 'a b');
  t.match((await container.exec('valkey-cli get k')).output, /^NOAUTH/);
  const env = { REDISCLI_AUTH: password };
  t.equal((await container.exec('valkey-cli get k', { env })).stdout, 'a b\n');
  await t.rejects(valkey().withUsername('ada').start(), /withUsername needs withPassword/);
});

t.test('the password and the user are read as lines of configuration', async (t) => {
  const rulesOf = async (builder) => {
    const container = await builder.start().catch(() => null);
    const rules = await container?.server.call('ACL', 'LIST');
    await container?.stop();
    return rules?.map((line) => line.replace(/ sanitize-payload/, '')) ?? 'no start';
  };
  const user = (name: string, password: string, channels: string) =>
    `user ${name} on #${hash('sha256', password)} ~* ${channels} +@all`;
  const flags = { VALKEY_EXTRA_FLAGS: '--requirepass later' };
  for (const [builder, rules] of [
    [valkey().withPassword('a b'), [user('default', 'a b', '&*')]],
    [valkey().withPassword('a"b'), 'no start'],
    [valkey().withPassword('a b').withUsername('ada'), 'no start'],
    [withArguments().withPassword('a b'), 'no start'],
    [valkey().withPassword('p').withUsername('default'), [user('default', 'p', 'resetchannels')]],
    [
      valkey().withPassword('p').withUsername('ada'),
      [user('ada', 'p', 'resetchannels'), user('default', 'p', '&*')],
    ],
    [valkey().withPassword('p').withEnvironment(flags), [user('default', 'later', '&*')]],
  ] as const)
    t.strictSame(await rulesOf(builder), rules);
});

t.test('what fails with a real container fails', async (t) => {
  const source = temporaryFolder(t);
  const readOnly = [{ source, target: '/data', mode: 'ro' as const }];
  writeFileSync(join(source, 'a.conf'), 'hz 20');
  const configured = () =>
    withArguments('/etc/a/a.conf').withBindMounts([{ source, target: '/etc/a' }]);
  for (const [builder, message] of [
    [new ValkeyContainer('redis:7'), /redis:7 has no program valkey-server/],
    [new RedisContainer('redis:7').withCommand(['valkey-server']), /no program valkey-server/],
    [withArguments('--daemonize', 'yes'), /Set daemonize no/],
    [withArguments('--bind', '127.0.0.1', '-::1'), /Remove bind/],
    [withArguments('--protected-mode', 'yes'), /Set protected-mode no/],
    [withArguments('--logfile', 'a.log'), /which logfile hides/],
    [withArguments('--loglevel', 'warning'), /which loglevel hides/],
    [
      withArguments('--appendonly', 'yes').withBindMounts(readOnly),
      /appendonlydir: it is read-only/,
    ],
    [
      valkey()
        .withBindMounts(readOnly)
        .withCopyContentToContainer([{ content: '', target: '/data/a' }]),
      /copy to \/data\/a/,
    ],
    [configured().withBindMounts([]), /has no \/etc\/a\/a\.conf/],
    [configured().withPersistence(source), /has no \/etc\/a\/a\.conf/],
    [valkey().withPersistence('./data'), /absolute path, not \.\/data/],
    [valkey().withBindMounts([{ source, target: 'data' }]), /absolute path, not data/],
    [valkey().withWorkingDir('srv'), /absolute path, not srv/],
    [valkey().withPersistence(source).withTmpFs({ '/data/': 'rw' }), /two mounts at \/data/],
  ] as const)
    await t.rejects(start(t, builder), message);
  t.throws(() => valkey().withExposedPorts('6379:6379'), /a port, such as/);
  t.throws(() => valkey().withName('my cache'), /a name of two or more/);
  for (const builder of [
    withArguments('--bind', '127.0.0.1', '0.0.0.0', '--logfile', '', '--daemonize', 'no'),
    withArguments('--protected-mode', 'yes').withPassword('p'),
    withArguments('--loglevel', 'warning').withWaitStrategy({}),
    valkey().withPersistence('').withInitialData(''),
  ])
    t.equal(await setting(await start(t, builder), 'appendonly'), 'no');
});

t.test('the client fails where that of a real container does', async (t) => {
  const container = await start(t, new RedisContainer('redis:7'));
  t.equal(await container.executeCliCmd('set', ['k', 'a b']), 'OK\n');
  t.match(await container.executeCliCmd('get k'), /^ERR unknown command 'get k'/);
  t.match((await container.exec('redis-cli get  k')).output, /^ERR wrong number/);
  await t.rejects(container.exec('valkey-cli ping'), /no program valkey-cli/);
  const locked = await start(t, valkey().withPassword('p'));
  await t.rejects(locked.executeCliCmd('ping'), /fails with a password.*Use exec/);
});

t.test('a command that testcontainers would discard is reported', async (t) => {
  const warnings = t.capture(process, 'emitWarning');
  await start(t, withArguments('--hz', '20'));
  t.strictSame(warnings(), []);
  t.equal(await setting(await start(t, valkey().withCommand(['--hz', '20'])), 'hz'), '20');
  t.match(
    warnings()[0].args[0],
    /withCommand has no effect on a ValkeyContainer in testcontainers/,
  );
});

t.test('a name belongs to one container until that is removed', async (t) => {
  const named = () => valkey().withName('only');
  await t.rejects(named().withInitialData('missing.redis').start(), /ENOENT/);
  const first = await named().start();
  await first.stop({ remove: false });
  await t.rejects(start(t, named()), /The name only is in use/);
  await first.stop();
  t.equal((await start(t, named())).getName(), '/only');
});

t.test('a single data file is loaded, whether it is mounted or copied', async (t) => {
  const directory = temporaryFolder(t);
  const writer = await valkey().withPersistence(directory).start();
  await writer.server.call('SET', 'k', 'v');
  await writer.stop({ timeout: 1000 });
  const dump = [{ source: join(directory, 'dump.rdb'), target: '/data/dump.rdb' }];
  const volume = () => ({ source: temporaryFolder(t), target: '/data' });
  for (const builder of [
    valkey().withBindMounts(dump),
    withArguments('--dir', '/db', '--dbfilename', 'a').withBindMounts([
      { ...dump[0], target: '/db/a' },
    ]),
    valkey().withCopyFilesToContainer(dump),
    valkey().withCopyFilesToContainer(dump).withBindMounts([volume()]),
  ])
    t.strictSame((await start(t, builder)).server.dump(), { k: 'v' });
  const aof = [{ source: join(directory, 'appendonlydir'), target: '/data/appendonlydir' }];
  for (const builder of [
    valkey().withBindMounts([volume(), ...dump]),
    withArguments('--appendonly', 'yes').withBindMounts(aof),
  ])
    await t.rejects(start(t, builder), /a separate mount at \/data\/.*Mount only \/data/);
});

t.test('ports and names', async (t) => {
  const host = await freePort();
  const builder = valkey().withName('cache').withHostname('box').withLabels({ a: '1' });
  builder.withLabels({ b: '2' }).withExposedPorts(8001, { container: 6379, host });
  const one = await start(t, builder);
  t.strictSame(
    [one.getPort(), one.getFirstMappedPort(), one.getMappedPort('6379/tcp'), one.server.port],
    [host, host, host, host],
  );
  t.equal(one.getConnectionUrl(), `redis://${one.getHost()}:${host}`);
  t.strictSame(
    [one.getName(), one.getHostname(), one.getLabels(), one.getNetworkNames()],
    ['/cache', 'box', { a: '1', b: '2' }, []],
  );
  t.throws(() => one.getMappedPort(8001), /Nothing listens on port 8001\/tcp/);
  t.throws(() => one.getMappedPort(6379, 'udp'), /6379\/udp/);
  await t.rejects(builder.withName('other').start(), /EADDRINUSE|[Aa]ddress.* in use/);
  const moved = await start(t, withArguments('--port', `${host}`).withExposedPorts(host));
  const hidden = await start(t, withArguments('--port', '7000'));
  t.throws(() => hidden.getMappedPort(7000), /7000 of the container is not exposed/);
  t.strictSame([moved.getMappedPort(host) === host, moved.getId() === one.getId()], [false, false]);
});

t.test(
  "the command, variables and files configure the server, at the container's paths",
  async (t) => {
    const directory = temporaryFolder(t);
    const log = join(directory, 'server.log');
    writeFileSync(join(directory, 'more.conf'), 'maxmemory-policy allkeys-lru');
    writeFileSync(join(directory, 'users.acl'), 'user ada on >secret ~* +get');
    const main = `dir /var/lib/cache\nlogfile ${log}\ninclude /etc/more/more.conf\naclfile /etc/users.acl`;
    const container = await start(
      t,
      withArguments('main.conf', '--maxmemory', '9mb', '--loadmodule', '/usr/lib/valkey/libjson.so')
        .withWorkingDir('/srv')
        .withWaitStrategy({})
        .withEnvironment({ VALKEY_EXTRA_FLAGS: '--hz 20', TZ: 'UTC' })
        .withCopyContentToContainer([{ content: Readable.from([main]), target: '/srv/main.conf' }])
        .withCopyDirectoriesToContainer([{ source: directory, target: '/etc/more' }])
        .withCopyFilesToContainer([
          { source: join(directory, 'users.acl'), target: '/etc/users.acl' },
        ]),
    );
    t.strictSame(
      await Promise.all(
        ['maxmemory', 'maxmemory-policy', 'hz'].map((one) => setting(container, one)),
      ),
      ['9437184', 'allkeys-lru', '20'],
    );
    t.strictSame(await container.server.call('ACL', 'USERS'), ['ada', 'default']);
    t.equal(await container.server.call('JSON.SET', 'k', '$', '1'), 'OK');
    await container.server.call('SAVE');
    const own = [await setting(container, 'dir'), await setting(container, 'aclfile')];
    await container.stop();
    t.strictSame([...own, log].filter(existsSync), []);
    const stack = new RedisContainer('redis/redis-stack')
      .withEnvironment({ REDIS_ARGS: '--hz 30' })
      .withCopyContentToContainer([{ content: 'timeout 7', target: '/redis-stack.conf' }]);
    const started = await start(t, stack);
    t.strictSame([await setting(started, 'hz'), await setting(started, 'timeout')], ['30', '7']);
    await t.rejects(withArguments(join(directory, 'more.conf')).start(), /The container has no/);
  },
);

t.test('what cannot be honoured is an error', async (t) => {
  class WithCallback extends ValkeyContainer {
    async containerStarted() {}
  }
  const pattern = [{ content: 'include /etc/*.conf', target: '/a.conf' }];
  for (const [builder, message] of [
    [withArguments('--maxmemory', 'much'), /maxmemory "much"/],
    [withArguments('--user', 'ada', '+nothing'), /users failed to load\n.*\+nothing/],
    [withArguments('--json.max-path-limit', '1'), /Unused Module Configuration/],
    [withArguments('--replicaof', 'localhost', '1'), /replicas and clusters\. Use createCluster/],
    [withArguments('--cluster-enabled', 'yes'), /Use createCluster/],
    [withArguments('--loadmodule', '/other.so'), /the module \/other\.so/],
    [withArguments('--unixsocket', '/a.sock'), /unixsocket\. Connect to getPort/],
    [withArguments('-'), /standard input/],
    [withArguments('/a.conf').withCopyContentToContainer(pattern), /include with a pattern/],
    [
      withArguments().withCommand(['sh', '-c', 'valkey-server']),
      /the command sh\. Give withCommand/,
    ],
    [valkey().withInitialData('missing.redis'), /ENOENT.*missing\.redis/],
    [new RedisContainer('bitnami/redis').withEnvironment({ REDIS_PASSWORD: 'x' }), /withPassword/],
    [new WithCallback(), /containerStarted\. Override start/],
  ] as const)
    await t.rejects(builder.start(), message);
  t.throws(() => valkey().withCommand('valkey-server'), /command.*an array of strings/);
  t.throws(() => valkey().withClock('slow'), /clock.*manual/);
});

t.test('a restart loads what the server of a container has saved', async (t) => {
  const [all, saved] = [['later', 'saved'], ['saved']];
  const shutDown = async ({ server }, ...options: string[]) => {
    await server.call('SHUTDOWN', ...options).catch(() => {});
    await server.stopped;
  };
  const timeout = 1000;
  /** Whether the server saves at each end: never, if it has save points, or always. */
  const ends = [
    ['restart()', 'never', (one) => one.restart()],
    ['a timeout of no whole second', 'never', (one) => one.restart({ timeout: 999 })],
    ['a timeout', 'points', (one) => one.restart({ timeout })],
    ['stop()', 'never', (one) => one.stop({ remove: false })],
    ['stop() with a timeout', 'points', (one) => one.stop({ remove: false, timeout })],
    ['SHUTDOWN NOSAVE', 'never', (one) => shutDown(one, 'NOSAVE')],
    ['SHUTDOWN', 'points', (one) => shutDown(one)],
    ['SHUTDOWN SAVE', 'always', (one) => shutDown(one, 'SAVE')],
  ] as const;
  const mount = () => [{ source: temporaryFolder(t), target: '/data' }];
  for (const [name, define, keys] of [
    ['defaults', valkey, { never: saved, points: all, always: all }],
    ['a mount', () => valkey().withBindMounts(mount()), { never: saved, points: all, always: all }],
    [
      'no save points',
      () => withArguments('--save', ''),
      { never: saved, points: saved, always: all },
    ],
    ['an AOF', () => withArguments('--save', '', '--appendonly', 'yes'), all],
    ['persistence', () => valkey().withPersistence(temporaryFolder(t)), all],
    ['a tmpfs', () => valkey().withTmpFs({ '/data': 'rw' }), []],
  ] as const) {
    for (const [how, saves, end] of ends) {
      const container = await define().start();
      for (const words of ['SET saved 1', 'SAVE', 'SET later 1'])
        await container.server.call(...words.split(' '));
      await end(container);
      if (container.server.isDown) await container.restart();
      const client = new Redis(container.getConnectionUrl());
      t.strictSame((await client.keys('*')).sort(), keys[saves] ?? keys, `${name}, ${how}`);
      await client.quit();
      await container.stop();
    }
  }
});

t.test('a restart forgets what was set at run time', async (t) => {
  const container = await start(t, withArguments('--shutdown-on-sigterm', 'nosave'));
  const { server } = container;
  for (const words of [
    'SET k v',
    'ACL SETUSER ada on',
    'CONFIG SET hz 3',
    `REPLICAOF 127.0.0.1 ${await freePort()}`,
  ])
    await server.call(...words.split(' '));
  await container.restart({ timeout: 1000 });
  t.strictSame(
    [
      server.dump(),
      await server.call('ACL', 'USERS'),
      await setting({ server }, 'hz'),
      (await server.call('ROLE'))[0],
    ],
    [{}, ['default'], '10', 'master'],
  );
});

t.test('a stopped container can be restarted or reused, unless it was removed', async (t) => {
  const define = () => valkey().withLabels({ use: 'shared' }).withReuse();
  const [first, second] = await Promise.all([
    define().withAutoRemove(false).start(),
    define().start(),
  ]);
  t.equal(first.getId(), second.getId());
  t.not((await start(t, define().withPassword('other'))).getId(), first.getId());
  await first.server.call('SET', 'k', 'v');
  t.equal((await first.stop({ timeout: 1000 })).getId(), first.getId());
  await t.rejects(first.exec('valkey-cli ping'), /not running/);
  t.strictSame((await define().start()).server.dump(), { k: 'v' });
  await first.stop({ remove: true });
  await t.rejects(first.restart(), /a removed container/);
  const third = await define().start();
  t.strictSame(third.server.dump(), {});
  await third[Symbol.asyncDispose]();
  t.equal((await third.server.stopped).reason, 'close');
});

t.test('a directory keeps the data for the next container, unless it is read-only', async (t) => {
  const source = join(temporaryFolder(t), 'data');
  const first = await valkey().withPersistence(source).start();
  await first.server.call('SET', 'k', 'v');
  await first.stop({ timeout: 1000 });
  t.strictSame(readdirSync(source).sort(), ['appendonlydir', 'dump.rdb']);
  const mounted = (mode) => valkey().withBindMounts([{ source, target: '/data', mode }]);
  for (const [mode, count] of [
    ['ro', 1],
    ['rw', 1],
    ['ro', 2],
  ] as const) {
    const container = await mounted(mode).start();
    t.strictSame(
      [container.server.dump().k, await container.server.call('INCR', 'n')],
      ['v', count],
    );
    await container.stop({ timeout: 1000 });
  }
  const last = await mounted('rw').start();
  rmSync(source, { recursive: true });
  await last.stop({ timeout: 1000 });
  t.ok(last.server.isDown, 'it stops although it cannot save');
});

t.test('initial data is imported once', async (t) => {
  const file = join(temporaryFolder(t), 'data.redis');
  writeFileSync(file, `SET user '{"name": "Ada"}'\nINCR imports\nECHO "(error) no"`);
  const container = await start(t, valkey().withPassword('secret').withInitialData(file));
  await container.restart({ timeout: 1000 });
  t.strictSame(container.server.dump(), { imports: '1', user: '{"name": "Ada"}' });
});

t.test('a failed command of the initial data rejects `start`', async (t) => {
  const file = join(temporaryFolder(t), 'data.redis');
  for (const [commands, reason] of [
    ['NOTHING\nINCR n', /data\.redis has failed: .*unknown command 'NOTHING'/],
    ['SET a ERROR\nGET a', /data\.redis has failed: "ERROR"/],
    ['SET a "b', /data\.redis has failed: Invalid argument/],
    ['MULTI\nSET a b\nINCR a\nEXEC', /data\.redis has failed: .*not an integer/],
  ]) {
    writeFileSync(file, commands);
    await t.rejects(start(t, valkey().withInitialData(file)), reason);
  }
});

t.test("the client of exec reaches only the container's server", async (t) => {
  const decoy = await startDecoy(t);
  const script = [{ content: 'return ARGV[1]', target: '/data/echo.lua' }];
  const builder = withArguments('--port', `${decoy.port}`).withCopyContentToContainer(script);
  const container = await start(t, builder);
  const cli = (...args: string[]) => container.exec(['redis-cli', '-p', `${decoy.port}`, ...args]);
  t.strictSame(await cli('-h', 'localhost', '--eval', 'echo.lua', ',', '-p'), {
    output: '-p\n',
    stdout: '-p\n',
    stderr: '',
    exitCode: 0,
  });
  t.matchStrict(await cli('-e', 'GET'), { stdout: '', stderr: /wrong number/, exitCode: 1 });
  await t.rejects(container.exec('redis-cli ping'), /a client of localhost:6379/);
  await t.rejects(cli('-h', 'other.invalid', 'PING'), /a client of other\.invalid/);
  await t.rejects(cli('--rdb', 'copy.rdb'), /option --rdb\. Run/);
  await t.rejects(container.exec(['sh', '-c', 'redis-cli']), /exec of 'sh'\. Run redis-cli/);
  t.equal(decoy.connections(), 0);
});

t.test('TLS uses the certificates in the container', { skip: noOpenssl }, async (t) => {
  const authority = new Authority(t);
  const { cert, key } = authority.issue('server', { subject: '/CN=localhost' });
  const flags =
    '--port 0 --tls-port 6379 --tls-auth-clients no --tls-cert-file /c --tls-key-file /k';
  const builder = withArguments(...flags.split(' ')).withBindMounts([
    { source: cert, target: '/c' },
    { source: key, target: '/k' },
  ]);
  const port = (await start(t, builder)).getPort();
  const tls = { ca: readFileSync(authority.cert), servername: 'localhost' };
  t.equal(await kept(t, new Redis({ host: '127.0.0.1', port, tls })).ping(), 'PONG');
});

t.test('the log is followed until the container stops', async (t) => {
  const consumed: Promise<string>[] = [];
  const container = await start(
    t,
    valkey().withLogConsumer((stream) => consumed.push(text(stream))),
  );
  await container.server.call('SAVE');
  const later = await container.logs({ tail: 0 });
  await container.server.call('EVAL', "redis.log(redis.LOG_WARNING, 'hello')", 0);
  await container.server.call('EVAL', "redis.log(redis.LOG_DEBUG, 'hidden')", 0);
  await container.stop();
  t.match(await consumed[0], /DB saved on disk\n<lua> hello\n/);
  t.notMatch(await text(later), /^DB saved on disk\n<lua> hello|hidden/);
  t.equal(await text(await container.logs()), await consumed[0]);
  await t.rejects(container.logs({ since: 1 }), /Use tail/);
});

t.test('a restart gives the consumer of the log a new stream', async (t) => {
  const consumed: Promise<string>[] = [];
  const builder = valkey().withLogConsumer((stream) => consumed.push(text(stream)));
  const container = await builder.start();
  const log = (word: string) =>
    container.server.call('EVAL', 'redis.log(redis.LOG_WARNING, ARGV[1])', 0, word);
  await log('first!');
  await container.restart();
  await log('second!');
  await container.stop();
  const words = (await Promise.all(consumed)).map((one) =>
    one.match(/(?<=^<lua> )\w+!$/gm)?.join(),
  );
  t.strictSame(words, ['first!', 'second!']);
});

t.test('container.server has the clock and the faults', async (t) => {
  const container = await start(t, new RedisContainer('redis:8').withClock('manual'));
  const client = kept(t, new Redis(container.getConnectionUrl()));
  await client.set('k', 'v', 'EX', 60);
  container.server.faults.fail({ command: 'get', times: 1 }, 'ERR no luck');
  await t.rejects(client.get('k'), /no luck/);
  await container.server.clock.advance(60_001);
  t.equal(await client.get('k'), null);
});
