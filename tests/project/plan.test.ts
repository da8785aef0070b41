import t from 'tap';
import { planServers, serverNamed } from '../../project/plan.js';
import { namedIn, realIn } from '../../project/point-variables.js';
import { NO_FILE } from '../../project/project-file.js';
import { formatAddress, readAddress } from '../../redirect/address.js';

const OPEN = NO_FILE.servers[0];
const listing = (text, more = {}) => ({
  addresses: text.split(' ').map(readAddress),
  options: {},
  ...more,
});
const listed = (...texts) => ({ servers: texts.map((text) => listing(text)) });

function plan(env, { disputed = {}, options, overridden = {}, ...keys } = {}) {
  const file = { ...NO_FILE, ...keys };
  const [agreed, ...others] = [env, disputed, overridden].map((one) => namedIn([one], file));
  const named = { agreed, disputed: others[0], overridden: others[1], real: realIn(env, file) };
  return planServers(file, named, options);
}

/** The addresses of each server. The main one has a star. */
const textOf = (servers) =>
  servers
    .map(({ isMain, rows }) => (isMain ? '*' : '') + rows.map(formatAddress).join(' '))
    .join(' | ')
    .replaceAll(':6379', '');

const UP = { options: { atDefault: 'none' } };
const [a, b, local] = ['redis://a', 'redis://b', 'redis://localhost'];

const TABLES = {
  'a usual variable names the main server': [
    ['*localhost', {}],
    ['*a localhost', { REDIS_URL: a }],
    ['*a localhost', { REDIS_URL: a, REDIS_PORT: '6379', JOBS: 'redis://A:6379/2' }],
    ['*a | localhost', { JOBS: local, REDIS_URL: a }],
    ['*a localhost | b', { VALKEY_URL: b, REDIS_URL: a }],
    ['*b localhost | a', { REDIS_HOST: 'a', VALKEY_URL: b }],
    ['*a localhost b | c', { REDIS_URL: a }, { overridden: { REDIS_URL: b, X: 'redis://c' } }],
    ['*a', { REDIS_URL: a }, { allow: ['localhost:6379'] }],
    ['*valkey-ts.test', { REDIS_URL: a }, { allow: ['REDIS_URL', 'localhost:6379'] }],
  ],
  'without one, it is the server at localhost:6379, or the only one': [
    ['*localhost | a', { CACHE: a, JOBS: local }],
    ['*a | localhost', { JOBS: a }],
    ['*a | localhost', { JOBS: a, CACHE: `${a}/1` }],
    ['*[::1]:7 | localhost', { CACHE: 'redis://[::1]:7', JOBS: 'redis://127.0.0.1:7' }],
    ['*a | b | localhost', { JOBS: a }, { overridden: { JOBS: b } }],
    ['localhost | a | b', { CACHE: a, JOBS: b }],
    ['localhost | a | b', { LOCKS: `${a},${b}` }],
    ['localhost | a | b', { CACHE: a }, { disputed: { REDIS_URL: b } }],
    ['*localhost:7 localhost | a', { JOBS: a }, { options: { port: 7 } }],
    ['*localhost | a', { JOBS: a }, { options: { atDefault: 'main' } }],
  ],
  'up has no server that nothing names': [
    ['*localhost', {}, UP],
    ['*a', { JOBS: a }, UP],
    ['a | b', { CACHE: a, JOBS: b }, UP],
    ['*a localhost', { REDIS_URL: a }, UP],
    ['*localhost:7 a', { JOBS: a }, { options: { atDefault: 'none', port: 7 } }],
  ],
  'the servers of a file come first': [
    ['*a b localhost', { CACHE: a, JOBS: b }, listed('a b')],
    ['*a localhost | b', { CACHE: a, JOBS: b }, listed('a')],
    ['*a | localhost', { JOBS: local }, listed('a')],
    ['a | *localhost', {}, listed('a', 'localhost')],
    ['a | *b localhost', { REDIS_URL: b }, listed('a', 'b')],
    ['localhost | *b', { REDIS_URL: b }, listed('localhost', 'b')],
    ['a | *localhost b', { REDIS_URL: b }, listed('a', 'localhost')],
    ['*a b localhost', { REDIS_URL: b, JOBS: b }, listed('a')],
    ['a | *b localhost', { REDIS_URL: b, JOBS: a }, listed('a')],
    ['*localhost | a | b', { JOBS: b }, { servers: [OPEN, listing('a')] }],
    ['*b | localhost', { REDIS_URL: b }, { servers: [OPEN, listing('localhost')] }],
    ['*localhost | b', { JOBS: b }, { servers: [{ ...OPEN, name: 'cache' }] }],
  ],
  'a list belongs to a cluster': [
    [
      '*a:70 b:71 localhost | c',
      { REDIS_NODES: 'a:70,b:71', JOBS: 'redis://c' },
      { servers: [{ ...OPEN, isCluster: true }] },
    ],
    [
      '*a:70 b:71 localhost',
      { REDIS_NODES: 'b:71,a:70' },
      { servers: [listing('a:70', { isCluster: true })] },
    ],
  ],
  'a REST API belongs to the server with its host, or else to the main one': [
    ['*localhost db:443', { KV_REST_API_URL: 'https://db' }],
    ['*db db:443 | localhost', { KV_URL: 'rediss://db', KV_REST_API_URL: 'https://db' }],
    ['localhost db:443 | a', { JOBS: a, KV_REST_API_URL: 'https://db' }],
    ['*a localhost | db:443', { REDIS_URL: a, KV_REST_API_URL: 'https://db' }],
    ['*a localhost localhost:80', { REDIS_URL: a, KV_REST_API_URL: 'http://localhost' }],
  ],
};

for (const [title, rows] of Object.entries(TABLES))
  t.test(title, async (t) => {
    for (const [expected, ...given] of rows)
      t.equal(textOf(plan(...given)), expected, `${expected}: ${JSON.stringify(given[0])}`);
  });

t.test('a server is chosen by its name, a variable or an address', async (t) => {
  const file = { servers: [listing('a', { name: 'cache' })] };
  const servers = plan({ CACHE: a, JOBS: b, MAIL: b, LOCKS: `${a},${b}` }, file);
  const idOf = (name) => serverNamed(servers, name, (one) => `<${one}>`).id;
  t.strictSame([undefined, 'cache', 'CACHE', 'a:6379'].map(idOf), [0, 0, 0, 0]);
  t.strictSame(['JOBS', 'MAIL'].map(idOf), ['b:6379', 'b:6379']);
  t.throws(() => idOf('LOCKS'), /No server has the name LOCKS. Choose one: <cache>, or <JOBS>$/);
  t.throws(
    () => serverNamed(plan({ CACHE: a, JOBS: b }, UP), undefined, String),
    /Cannot tell which server is meant.*: CACHE, or JOBS$/,
  );
});
