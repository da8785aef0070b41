import t from 'tap';
import { planAddresses } from '../../project/plan.js';
import { namedIn, realIn } from '../../project/point-variables.js';
import { NO_FILE } from '../../project/project-file.js';
import { formatAddress, readAddress } from '../../redirect/address.js';

const listing = (text, more = {}) => ({ addresses: text.split(' ').map(readAddress), ...more });

/** The addresses of each server, the first one first. */
function serversOf(env, given = {}, overridden = {}) {
  const file = { ...NO_FILE, ...given };
  const named = { agreed: namedIn([env], file), overridden: namedIn([overridden], file) };
  const rows = planAddresses(file, { ...named, real: realIn(env, file) });
  const ids = [...new Set([0, ...rows.map(({ server }) => server)])];
  const textOf = (id) => rows.filter(({ server }) => server === id).map(formatAddress);
  return ids.map((id) => textOf(id).join(' ').replaceAll(':6379', '')).join(' | ');
}

t.test('two addresses are two servers, unless the file lists both for one', async (t) => {
  const cluster = { servers: [{ ...NO_FILE.servers[0], isCluster: true }] };
  const cases = [
    ['localhost', {}],
    ['a localhost', { REDIS_URL: 'redis://a' }],
    ['a localhost', { REDIS_URL: 'redis://a', REDIS_PORT: '6379', JOBS: 'redis://A:6379/2' }],
    ['a | localhost', { JOBS: 'redis://localhost', REDIS_URL: 'redis://a' }],
    ['a localhost | b', { VALKEY_URL: 'redis://b', REDIS_URL: 'redis://a' }],
    ['localhost | a | b', { CACHE: 'redis://a', JOBS: 'redis://b' }],
    ['localhost | [::1]:7', { CACHE: 'redis://[::1]:7', JOBS: 'redis://127.0.0.1:7' }],
    ['localhost | a | b', { LOCKS: 'redis://a,redis://b' }],
    [
      'a localhost b | c',
      { REDIS_URL: 'redis://a' },
      {},
      { REDIS_URL: 'redis://b', X: 'redis://c' },
    ],
    ['a b', { CACHE: 'redis://a', JOBS: 'redis://b' }, { servers: [listing('a b')] }],
    ['a | b', { CACHE: 'redis://a', JOBS: 'redis://b' }, { servers: [listing('a')] }],
    ['a', { REDIS_URL: 'redis://b' }, { servers: [listing('a')] }],
    ['a b', { REDIS_URL: 'redis://b', JOBS: 'redis://b' }, { servers: [listing('a')] }],
    ['a | b', { REDIS_URL: 'redis://b', JOBS: 'redis://a' }, { servers: [listing('a')] }],
    ['a b localhost', { REDIS_URL: 'redis://b' }, { servers: [listing('a')], defaults: true }],
    ['localhost a:70 b:71 | c', { REDIS_NODES: 'a:70,b:71', JOBS: 'redis://c' }, cluster],
    [
      'a:70 b:71',
      { REDIS_NODES: 'b:71,a:70' },
      { servers: [listing('a:70', { isCluster: true })] },
    ],
    ['localhost db:443', { KV_REST_API_URL: 'https://db' }],
    ['localhost | db db:443', { KV_URL: 'rediss://db', KV_REST_API_URL: 'https://db' }],
    ['a localhost | db:443', { REDIS_URL: 'redis://a', KV_REST_API_URL: 'https://db' }],
    ['a localhost localhost:80', { REDIS_URL: 'redis://a', KV_REST_API_URL: 'http://localhost' }],
    ['valkey-ts.test', { REDIS_URL: 'redis://a' }, { allow: ['REDIS_URL', 'localhost:6379'] }],
  ];
  for (const [expected, ...given] of cases)
    t.equal(serversOf(...given), expected, JSON.stringify(given[0]));
});
