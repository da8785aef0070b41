import t from 'tap';
import { pointVariables, unsetIn } from '../../project/point-variables.js';
import { addressesIn } from '../../redirect/variables.js';

const SERVER = { host: '127.0.0.1', port: 5 };
const REST = { host: '127.0.0.1', port: 8 };

const pointer =
  (listens) =>
  (env, first, served, password = '', given = {}, fromFiles = {}) => {
    const file = { servers: [], allow: [], ...given };
    const servedOrRest = (address) => (address.port === 443 ? REST : served(address));
    const places = {
      main: first,
      addsUsual: !listens,
      isOwn: () => false,
      listens,
      password: () => password,
      served: servedOrRest,
    };
    pointVariables(env, file, unsetIn([fromFiles], file, [], []), places);
    return env;
  };
const [pointAll, pointExisting] = [pointer(false), pointer(true)];
const pointed = (env, file) => pointExisting({ ...env }, SERVER, () => undefined, '', file);

t.test('a host and a port are read in the forms that deployments use', async (t) => {
  const forms = [
    [{ REDIS_HOST: 'redis' }, { host: 'redis', port: 6379 }],
    [{ VALKEY_PORT: ' 7000\r' }, { host: 'localhost', port: 7000 }],
    [{ REDIS_HOST: 'redis:7000' }, { host: 'redis', port: 7000 }],
    [
      { REDIS_HOST: '::1', REDIS_PORT: '7000' },
      { host: '::1', port: 7000 },
    ],
    [{ REDIS_PORT: 'tcp://10.0.0.1:7000' }, { host: '10.0.0.1', port: 7000 }],
    [
      { REDIS_HOST: '/run/redis.sock', REDIS_PORT: '7000' },
      { host: '/run/redis.sock', port: 0 },
    ],
    [{ REDIS_PORT: '70000' }, undefined],
    [{ REDIS_HOST: 'a b' }, undefined],
  ] as const;
  for (const [env, address] of forms)
    t.strictSame(
      addressesIn(env).map((one) => one.address),
      [address],
    );
  t.strictSame(addressesIn({ REDIS_URL: '', REDIS_HOST: ' ', REDIS_PASSWORD: 'pw' }), []);
});

t.test('a URL keeps its login, database and options, but not TLS', async (t) => {
  const urls = {
    'rediss://app:p%40ss@cache:6380/2?family=0&ssl_cert_reqs=none':
      'redis://app:p%40ss@127.0.0.1:5/2?family=0',
    'valkeys://:pw@cache': 'valkey://:pw@127.0.0.1:5',
    'unix://app:pw@/run/redis.sock?db=3': 'redis://app:pw@127.0.0.1:5/3?db=3',
    'redis+sentinel://cache:26379/main/1': 'redis+sentinel://127.0.0.1:5/main/1',
    'redis://cache?db=2&a=b+c%7E': 'redis://127.0.0.1:5?db=2&a=b+c%7E',
    your_redis_url: 'redis://127.0.0.1:5',
    '<url>': 'redis://127.0.0.1:5',
    'a:1,b:2': 'redis://127.0.0.1:5',
  };
  for (const [REDIS_URL, url] of Object.entries(urls)) {
    const env = { REDIS_URL };
    pointAll(env, SERVER, () => undefined);
    const pair = (prefix) => ({ [`${prefix}_HOST`]: '127.0.0.1', [`${prefix}_PORT`]: '5' });
    t.strictSame(env, { REDIS_URL: url, VALKEY_URL: url, ...pair('REDIS'), ...pair('VALKEY') });
  }
});

t.test('a variable that names a Redis leads to the server, whatever it is called', async (t) => {
  const values = {
    CELERY_BROKER_URL: ['rediss://app:pw@prod:6380/3', 'redis://app:pw@127.0.0.1:5/3'],
    STORAGE: ['async+rediss://:a,b;c@prod', 'async+redis://:a,b;c@127.0.0.1:5'],
    BACKEND: [
      'redis+socket:///run/redis.sock?virtual_host=2',
      'redis://127.0.0.1:5/2?virtual_host=2',
    ],
    BROKER: [
      'sentinel://a:26379/1;sentinel://b:26379/1',
      'sentinel://127.0.0.1:5/1;sentinel://127.0.0.1:5/1',
    ],
    SHARDS: ['redis://a:1,redis://a:10/2', 'redis://127.0.0.1:5,redis://127.0.0.1:5/2'],
    NODES: ['redis://:pw@a:7000,b:7001/4', 'redis://:pw@127.0.0.1:5/4'],
    SETTINGS: [
      '{"cache":"valkey://prod/1","api":"https://x"}',
      '{"cache":"valkey://127.0.0.1:5/1","api":"https://x"}',
    ],
    JAVA_OPTS: ['-Xmx1g -Dcache=redis://prod -ea', '-Xmx1g -Dcache=redis://127.0.0.1:5 -ea'],
    FORWARD_REDIS_PORT: ['6379', '5'],
    QUEUE: ['prod:6379', '127.0.0.1:5'],
    SESSION_PATH: ['tcp://prod:6379?database=2', 'tcp://127.0.0.1:5?database=2'],
    REDIS_ADDR: ['prod:7000', '127.0.0.1:5'],
    REDIS_CLUSTER_NODES: ['a:7000, 10.0.0.2:7001', '127.0.0.1:5, 127.0.0.1:5'],
    ConnectionStrings__Redis: ['prod:6380,password=pw', '127.0.0.1:5,password=pw'],
    UPSTASH_REDIS_REST_URL: ['https://proxy.invalid', 'http://127.0.0.1:8'],
    SHOP_KV_REST_API_URL: ['https://proxy.invalid', 'http://127.0.0.1:8'],
    LIMITER: ['https://eu1-calm-fox-1.upstash.io', 'http://127.0.0.1:8'],
  };
  for (const [name, [before, after]] of Object.entries(values))
    t.strictSame(pointed({ [name]: before }), { [name]: after });
  for (const [host, port, given] of [
    ['SPRING_DATA_REDIS_HOST', 'SPRING_DATA_REDIS_PORT', 7000],
    ['REDISHOST', 'REDISPORT', '7000'],
    ['Redis__Host', 'Redis__Port', '7000'],
    ['REDIS_CACHE_HOSTNAME', 'REDIS_CACHE_PORT', '7000'],
    ['CACHE_HOST', 'CACHE_PORT', '6379'],
  ])
    t.strictSame(pointed({ [port]: given, [host]: 'prod' }), { [host]: '127.0.0.1', [port]: '5' });
  t.strictSame(pointed({ JOBS_REDIS_HOST: 'prod' }), {
    JOBS_REDIS_HOST: '127.0.0.1',
    JOBS_REDIS_PORT: '5',
  });
  const servers = [{ addresses: [{ host: 'prod', port: 7000 }] }];
  t.strictSame(pointed({ JOBS: 'prod:7000' }, { servers }), { JOBS: '127.0.0.1:5' });
});

t.test('other variables stay as they are', async (t) => {
  const env = {
    DATABASE_URL: 'postgres://app@db:5432/redis',
    DB_HOST: 'db',
    DB_PORT: '5432',
    HOST: 'localhost',
    PORT: '3000',
    REDIS_IMAGE: 'redis:7',
    REDIS_PORTS: '6379:6379',
    REDIS_KEY_PREFIX: 'app:2024',
    REDIS_SERVER: '/usr/bin/redis-server',
    VALKEY_SERVER: 'valkey-server',
    REDIS_SUPPORT: '1',
    REDIS_DOWNLOAD_URL: 'https://download.invalid/redis.tgz',
    REDIS_INSIGHT_PORT: '5540',
    REDIS_WEBUI_PORT: '8001',
    REDIS_COMMANDER_HOST: 'localhost',
    REDIS_COMMANDER_PORT: '8081',
    REDIS_EXPORTER_ADDR: 'localhost:9121',
    REDISMS_PORT: '7000',
    QSTASH_URL: 'https://qstash.upstash.io',
    UPSTASH_VECTOR_REST_URL: 'https://calm-fox-1-eu1-vector.upstash.io',
    VALKEY_TS_EMULATE: 'redis@7.0',
    npm_lifecycle_script: 'wait-on tcp:6379',
  };
  t.strictSame(pointed(env), env);
});

t.test('allow keeps a variable real, by its address or its name', async (t) => {
  const env = {
    REDIS_URL: 'redis://localhost:7',
    CACHE: 'redis://localhost:7',
    JOBS_URL: 'redis://prod',
  };
  const changed = (...allow) =>
    Object.keys(env).filter((name) => pointed(env, { allow })[name] !== env[name]);
  t.strictSame(changed('localhost:7'), ['JOBS_URL']);
  t.strictSame(changed('prod:*'), ['REDIS_URL', 'CACHE']);
  t.strictSame(changed('JOBS_URL'), ['REDIS_URL', 'CACHE']);
  t.strictSame(changed('localhost:*'), ['REDIS_URL', 'JOBS_URL']);
  const added = pointAll(
    {},
    SERVER,
    () => undefined,
    '',
    { allow: ['prod:6379'] },
    { REDIS_URL: 'redis://prod' },
  );
  t.strictSame(
    [added.REDIS_URL, added.VALKEY_URL],
    [undefined, 'redis://127.0.0.1:5'],
    'that of .env is not hidden',
  );
});

t.test('a variable that names another of the servers keeps that one', async (t) => {
  const env = { REDIS_URL: 'redis://old/1', VALKEY_URL: 'redis://second/2' };
  pointAll(
    env,
    SERVER,
    ({ host }) => (host === 'second' ? { ...SERVER, port: 6 } : undefined),
    'p w',
  );
  t.matchStrict(env, {
    REDIS_URL: 'redis://default:p%20w@127.0.0.1:5/1',
    REDIS_PORT: '5',
    VALKEY_URL: 'redis://default:p%20w@127.0.0.1:6/2',
    VALKEY_PORT: '6',
  });
});

t.test('a rewritten variable keeps its form', async (t) => {
  const forms = [
    ['REDIS_URL', 'cache:6380', '127.0.0.1:5'],
    ['REDIS_URL', 'redis:6379', '127.0.0.1:5'],
    ['REDIS_URL', ':pw@cache:6380/4', ':pw@127.0.0.1:5/4'],
    ['REDIS_URL', 'redis://cache/', 'redis://127.0.0.1:5/'],
    ['REDIS_HOST', 'redis://:pw@cache:6380/4', 'redis://:pw@127.0.0.1:5/4'],
    ['REDIS_HOST', 'cache:6380', '127.0.0.1:5'],
    ['REDIS_HOST', 'fe80::1', '127.0.0.1'],
    ['REDIS_PORT', 'tcp://10.0.0.1:6379', 'tcp://127.0.0.1:5'],
  ];
  for (const point of [pointAll, pointExisting]) {
    for (const [name, before, after] of forms) {
      const env = { [name]: before };
      point(env, SERVER, () => undefined);
      t.equal(env[name], after, before);
    }
  }
});

t.test('with real sockets, only variables that name another address change', async (t) => {
  const pointed = (env, port = 6379) => {
    pointExisting(env, { ...SERVER, port }, (one) =>
      one.host === 'localhost' && one.port === port ? one : undefined,
    );
    return env;
  };
  for (const env of [{}, { REDIS_URL: 'rediss://localhost/13' }, { VALKEY_PORT: '6379' }])
    t.strictSame(pointed({ ...env }), env);
  t.strictSame(pointed({ REDIS_URL: 'redis://cache/2' }), {
    REDIS_URL: 'redis://127.0.0.1:6379/2',
  });
  t.strictSame(pointed({ REDIS_HOST: 'cache' }), { REDIS_HOST: '127.0.0.1' });
  t.strictSame(pointed({ REDIS_PORT: '1' }), { REDIS_PORT: '6379' });
  t.strictSame(pointed({ REDIS_HOST: 'cache' }, 5), { REDIS_HOST: '127.0.0.1', REDIS_PORT: '5' });
});
