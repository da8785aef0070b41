import t from 'tap';
import { interpolate } from '../../project/env-syntax.js';
import { resetTextCount } from '../../project/small-files.js';
import { local, redis, translated } from '../helpers/compose.js';

const INVALID = { isInvalid: true };

t.test('variables are interpolated as in Compose', async (t) => {
  // Another file of this process may have exhausted the limit.
  resetTextCount();
  const cases = [
    [`$A \${A}x $$A $ }`, 'a ax $A $ }'],
    [`\${EMPTY:-d}|\${EMPTY-d}|\${NONE-d}`, 'd||d'],
    [`\${A:+r}|\${EMPTY:+r}|\${EMPTY+r}|\${NONE+r}`, 'r||r|'],
    [`\${NONE:-\${OTHER:-\${A}}}!`, 'a!'],
    [`\${A:?why}\${A:-\${NONE:?why}}`, 'aa'],
  ];
  for (const [text, expected] of cases)
    t.equal(
      interpolate(
        text,
        (name) => ({ A: 'a', EMPTY: '' })[name],
        (name) => t.fail(name),
      ),
      expected,
    );
});

t.test('a password from .env is read exactly', async (t) => {
  const services = { db: redis(1, { command: ['--requirepass', `\${PW:-usual}`] }) };
  const cases = [
    ['PW=pa#ss # why', 'pa#ss'],
    ["export PW='a$b c'", 'a$b c'],
    [`X=é\r\nPW="\${X}\\"q"`, 'é"q'],
  ];
  for (const [text, requirepass] of cases) {
    const { report, server, written } = await translated(t, services, { '.env': text });
    t.strictSame(server.config, { requirepass });
    t.strictSame(written[0].config, { requirepass: { env: 'PW', default: 'usual' } });
    t.notOk(report.includes(requirepass));
  }
  const overridden = await translated(t, services, { '.env': 'PW=a', '.env.development': 'PW=b' });
  t.strictSame(overridden.written[0].config, { requirepass: { env: 'PW', file: '.env' } });
  const fromShell = await translated(t, services, { '.env': 'PW=file' }, { PW: 'shell' });
  t.equal(fromShell.server.config.requirepass, 'shell');
});

t.test('only the variables of a server need to be set', async (t) => {
  const db = redis(1, { command: '--requirepass $PW --hz 5' });
  const { notes, server } = await translated(
    t,
    { db, app: { image: `\${APP:?}` } },
    {},
    {},
    INVALID,
  );
  t.strictSame(server.config, { requirepass: '', hz: '5' });
  t.strictSame(notes, ['db: the variable PW is not set, and is read as empty']);
  await t.rejects(translated(t, { db: { image: `redis:\${TAG:?}` } }), /db requires TAG/);
});

t.test('ports and names become addresses', async (t) => {
  const cases = [
    [
      { ports: ['127.0.0.1:1:6379/tcp', '[::1]:2:6379', '3:6379/udp'] },
      ['localhost:1', 'localhost:2'],
    ],
    [{ ports: ['10-12:6378-6380'] }, ['localhost:11']],
    [{ ports: [{ target: 6379, published: 1, host_ip: '127.0.0.2' }] }, ['127.0.0.2:1']],
    [{ ports: ['192.0.2.1:1:6379'] }, ['localhost:1']],
    [{ ports: [6379, '127.0.0.1::6379', { target: 6379 }] }, ['localhost:6379']],
    [{ network_mode: 'host', command: '--port 7' }, ['localhost:7']],
  ];
  for (const [service, expected] of cases)
    t.strictSame(
      local((await translated(t, { db: { image: 'redis', ...service } })).server),
      expected,
    );
  const tooHigh = await translated(t, { db: redis(99_999) }, {}, {}, INVALID);
  t.strictSame(local(tooHigh.server), ['localhost:6379']);
  const db = {
    image: 'redis',
    container_name: 'aa',
    hostname: 'b',
    networks: { default: { aliases: ['c'] } },
  };
  const { notes, server } = await translated(t, { db, app: { image: 'node', links: ['db:d'] } });
  t.strictSame(server.addresses, [
    'localhost:6379',
    'db:6379',
    'aa:6379',
    'b:6379',
    'c:6379',
    'd:6379',
  ]);
  t.matchStrict(notes, [/not published/]);
});

t.test('a service without a profile keeps a shared port', async (t) => {
  const { report, servers } = await translated(t, {
    a: redis(1, { profiles: ['x'] }),
    b: redis(1),
  });
  t.strictSame(
    servers.map((one) => one.addresses),
    [['localhost:1', 'b:6379'], ['a:6379']],
  );
  t.matchStrict(report, /a: localhost:1 already belongs to b\na: its profiles/);
});

t.test('the image gives the version and the modules', async (t) => {
  const cases = {
    'redis:alpine3.20': 'redis',
    'redis:7-alpine': 'redis@7.4',
    'valkey/valkey:8': 'valkey@8.1',
    'redis:5': 'redis@6.0',
    'redis:10': 'redis',
    'registry.example:5000/library/redis:6.2.14@sha256:00': 'redis@6.2',
    'valkey/valkey-bundle': 'valkey@9.2 json bloom search',
    'valkey/valkey-bundle:10': 'valkey@9.2 json bloom search',
    'valkey/valkey-bundle:8.1': 'valkey@8.1 json bloom search',
    'redis/redis-stack:7.2.0-v9': 'redis@7.2 json bloom search timeseries sketches',
  };
  for (const [image, expected] of Object.entries(cases)) {
    const { emulate, modules = [] } = (await translated(t, { db: { image } })).server;
    t.equal([emulate, ...modules].join(' '), expected);
  }
});

t.test('tools and one-off clients are not servers', async (t) => {
  const { notes, servers } = await translated(t, {
    a: { image: 'rediscommander/redis-commander' },
    b: { image: 'bitnami/redis-exporter' },
    c: { image: 'redis', command: 'redis-cli -h redis-server ping' },
    d: { image: 'postgres' },
  });
  t.strictSame(servers, []);
  t.strictSame(notes, ['a, b, c: not recognized as a Redis or Valkey server']);
});

t.test('a setting is found wherever the container would find it', async (t) => {
  const files = {
    'conf/main.conf': 'include /etc/r/more.conf',
    'conf/more.conf': 'include /etc/r/main.conf\nrequirepass "a #b"',
    'conf/secret': 'a #b\n',
    'conf/start.sh': '# it\'s a script\nexec "$@" \\\n --requirepass "$PW"',
    'db.env': "PW='a #b'",
    Dockerfile: 'FROM redis\nCOPY conf/more.conf /x/\nCMD ["redis-server", "/x/more.conf"]',
  };
  const shell = (script: string) => ({ command: ['sh', '-ec', script] });
  const cases = [
    { command: 'redis-server --requirepass "a #b"' },
    { entrypoint: 'redis-server', command: ['--requirepass', 'a #b'] },
    { command: 'redis-server /etc/r/main.conf' },
    { entrypoint: 'sh /etc/r/start.sh', command: 'redis-server' },
    { image: 'own', build: '.' },
    shell('sleep 1 && exec redis-server --requirepass "$$PW" 2>&1'),
    shell(`redis-server $\${PW:+--requirepass "$$PW"} $\${NONE:+--hz 1}`),
    shell(`X=$$(cat /etc/r/secret); gosu redis redis-server --requirepass "$\${X:?not set}"`),
    shell('cat > a <<END\nrequirepass "$$PW"\nEND\ncp a b\nredis-server b'),
    shell('printf \'requirepass "%s"\\n\' "$$PW" > a; echo "port 6379" >> a; redis-server a'),
    { image: 'bitnami/redis', environment: { REDIS_PASSWORD: 'a #b' } },
    { image: 'bitnami/valkey', environment: { VALKEY_PASSWORD_FILE: '/etc/r/secret' } },
  ];
  for (const service of cases) {
    const db = redis(1, { env_file: 'db.env', volumes: ['./conf:/etc/r:ro'], ...service });
    const { server } = await translated(t, { db }, files);
    t.strictSame(server.config, { requirepass: 'a #b' }, JSON.stringify(service));
  }
});

t.test('what is left out is named, without its value', async (t) => {
  const command = `redis-server /gone.conf --dir /data --bind 0.0.0.0 --tls-port 1 --maxmemory hidden
    --save 60 1 --save 5 9 --rename-command KEYS "" --user bad +hidden --aclfile /users
    --loadmodule /rejson.so --loadmodule /other.so --requirepass=hidden`;
  const db = redis(1, {
    command,
    environment: { REDIS_PASSWORD: 'unread' },
    volumes: ['./users:/users', './data:/data'],
  });
  const { notes, server } = await translated(t, { db }, { users: 'user app on >pw +@all' });
  t.strictSame(server.config, { save: '60 1 5 9', 'disabled-commands': 'keys' });
  t.strictSame([server.users, server.modules], [{ app: 'on >pw +@all' }, ['json']]);
  t.strictSame(notes, [
    'db: /gone.conf was not found in the project, so check requirepass, port and its other settings',
    'db: variables with no known effect on its image: REDIS_PASSWORD',
    'db: the module /other.so',
    'db: settings that concern only the container: dir, bind',
    'db: TLS, so it accepts only plain connections: tls-port',
    'db: invalid or unsupported settings: maxmemory, user, requirepass',
    'db: the data in data:/data; up keeps its own in .valkey',
  ]);
});

t.test('anchors, extends, include and the override file are merged', async (t) => {
  const compose = `
include: [sub/more.yaml]
x-base: &base { image: "redis:6", ports: ["1:6379"], command: [--requirepass, "007"] }
configs: { conf: { content: hz 7 } }
services:
  a: { <<: *base }
  b: { extends: { file: sub/base.yaml, service: base }, configs: [conf], ports: ["9:6379"] }`;
  const files = {
    'compose.override.yaml':
      'services: { a: { ports: !override ["2:6379"] }, b: { ports: !reset [] } }',
    'sub/base.yaml': 'services: { base: { image: redis, command: redis-server /conf } }',
    'sub/more.yaml': 'services: { c: { image: "redis:$TAG" } }',
    'sub/.env': 'TAG=7.0',
  };
  const { servers } = await translated(t, compose, files);
  t.strictSame(servers, [
    { name: 'c', addresses: ['localhost:6379', 'c:6379'], emulate: 'redis@7.0' },
    {
      name: 'a',
      addresses: ['localhost:2', 'a:6379'],
      emulate: 'redis@6.2',
      config: { requirepass: '007' },
    },
    { name: 'b', addresses: ['b:6379'], emulate: 'redis', config: { hz: '7' } },
  ]);
  const { notes } = await translated(t, 'include: [gone.yaml]', {}, {}, INVALID);
  t.equal(notes[0], 'gone.yaml: it is not a local file');
  t.equal(
    (await translated(t, compose, files, { COMPOSE_FILE: 'sub/more.yaml' })).servers.length,
    1,
  );
});

t.test('cluster nodes become one server', async (t) => {
  const ports = [1, 2, 3, 4, 5, 6];
  const nodes = (more) => Object.fromEntries(ports.map((port) => [`n${port}`, redis(port, more)]));
  const list = ports.map((port) => `n${port}:6379`).join(' ');
  const create = { image: 'redis', command: `sh -c "yes | redis-cli --cluster create ${list}"` };
  const environment = {
    REDIS_NODES: list,
    REDIS_CLUSTER_CREATOR: 'yes',
    REDIS_CLUSTER_REPLICAS: 2,
  };
  const loop = 'for p in $$(seq 1 6); do redis-server --port $$p --cluster-enabled yes & done';
  const cases = [
    [nodes({ command: '--cluster-enabled yes' }), 3, 1],
    [{ ...nodes({ command: '/gone.conf' }), create }, 6, 0],
    [nodes({ image: 'bitnami/redis-cluster', environment }), 2, 2],
    [{ all: { image: 'grokzen/redis-cluster', ports: ['1-6:7000-7005'] } }, 3, 1],
    [{ all: { image: 'redis', ports: ['1-6:1-6'], command: ['sh', '-c', loop] } }, 3, 1],
  ];
  for (const [services, ...layout] of cases) {
    const { server, servers } = await translated(t, services);
    t.strictSame(servers.map(local), [ports.map((port) => `localhost:${port}`)]);
    t.strictSame([server.shards, server.replicas], layout);
  }
});

t.test('replicas and Sentinels join their primary', async (t) => {
  const pair = {
    copy: redis(2, { command: '--slaveof main 6379 --masterauth pw --hz 5' }),
    main: redis(1),
  };
  const { servers } = await translated(t, pair);
  t.strictSame(servers[1].config, { primaryauth: 'pw', hz: '5', replicaof: '127.0.0.1 1' });
  const conf = 'sentinel monitor shop main 6379 2\nsentinel down-after-milliseconds shop 500';
  const environment = {
    REDIS_MASTER_HOST: 'main',
    REDIS_MASTER_SET: 'shop',
    REDIS_SENTINEL_DOWN_AFTER_MILLISECONDS: 500,
  };
  for (const service of [
    { image: 'redis', command: 'redis-server /s.conf --sentinel', volumes: ['./conf:/s.conf'] },
    { image: 'bitnami/redis-sentinel', environment },
  ]) {
    const result = await translated(
      t,
      { watch: { ...service, ports: ['3:26379'] }, ...pair },
      { conf },
    );
    t.strictSame(result.servers, [
      {
        name: 'main',
        addresses: ['localhost:1', 'localhost:2', 'main:6379', 'copy:6379'],
        emulate: 'redis',
        replicas: 1,
        sentinel: {
          name: 'shop',
          addresses: ['localhost:3', 'watch:26379'],
          quorum: 1,
          downAfterMs: 500,
        },
      },
    ]);
    t.matchStrict(result.notes, [/quorum is lowered to 1/, /taken from main: hz$/]);
  }
});

t.test('files saved on Windows are read', async (t) => {
  for (const encoding of ['utf8', 'utf16le'] as const) {
    const bytes = Buffer.from('\ufeffservices:\r\n  db:\r\n    image: redis:6\r\n', encoding);
    t.equal((await translated(t, bytes)).server.emulate, 'redis@6.2');
  }
});

t.test('bad input is rejected', async (t) => {
  const bomb = (wrap: (aliases: string) => string) =>
    Array.from(
      { length: 30 },
      (_, i) => `a${i}: &a${i} ${i ? wrap(`[*a${i - 1}, *a${i - 1}]`) : '{ x: y }'}`,
    ).join('\n');
  const cases = [
    ['services:\n  db:\n\timage: redis', /compose.yaml: line 3: Tabs/],
    ['a: 1\nb: >secret', /line 2: (?!.*secret)/],
    ['a: 1\nb: *secret', /line 2: The alias has no anchor$/],
    ['a: 1\na: 2', /line 2: The key is repeated/],
    ['#'.repeat(1_000_001), /larger than 1 MB/],
    [bomb((aliases) => aliases), /aliases/],
    [bomb((aliases) => `{ <<: ${aliases} }`), /aliases/],
    ['a: &a { <<: *a }', /line 1: .*aliases/],
    [{ a: { extends: 'b' }, b: { extends: 'a' } }, /cycle/],
  ];
  for (const [compose, message] of cases) await t.rejects(translated(t, compose), message);
});

t.test('echo, printf and cat write what a shell would', async (t) => {
  const scripts = [
    'echo -n "requirepass " > c; echo -pw% >> c',
    'echo -ne "hz 5\\nrequirepass -" > c; echo "pw\\c" >> c; echo % >> c',
    'printf -- "requirepass %s%%" -pw > c',
    'printf "requirepass " > a; echo -pw% > b; cat a b > c',
  ];
  for (const script of scripts) {
    const db = redis(1, { command: ['sh', '-c', `${script}; redis-server c`] });
    t.equal((await translated(t, { db })).server.config.requirepass, '-pw%', script);
  }
});

t.test('a default user whose rules cannot be translated is off', async (t) => {
  const db = redis(1, { command: '--user default on nopass +unknown' });
  const { report, server } = await translated(t, { db });
  t.strictSame(server.users, { default: 'off' });
  t.matchStrict(report, /user default, which is therefore off/);
});
