import t from 'tap';
import { addressesIn, pointAll, pointExisting } from '../../../server/redirect/variables.js';

const SERVER = { host: '127.0.0.1', port: 5 };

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
    'https://token@rest.invalid/1': 'redis://127.0.0.1:5',
    'a:1,b:2': 'redis://127.0.0.1:5',
  };
  for (const [REDIS_URL, url] of Object.entries(urls)) {
    const env = { REDIS_URL };
    pointAll(env, SERVER, () => undefined);
    const pair = (prefix) => ({ [`${prefix}_HOST`]: '127.0.0.1', [`${prefix}_PORT`]: '5' });
    t.strictSame(env, { REDIS_URL: url, VALKEY_URL: url, ...pair('REDIS'), ...pair('VALKEY') });
  }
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
