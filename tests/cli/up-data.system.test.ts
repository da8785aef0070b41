/** `up` has the servers that the project names, and explains the data that it finds. */
import { copyFileSync, cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { checkout, FILE, fileAt } from '../helpers/checkout.js';
import { ROOT } from '../helpers/packed.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { needsOwnNetwork, OWN_NETWORK, VALKEY_TS } from '../helpers/project.js';
import { ask } from '../helpers/wire.js';

const DUMP = join(ROOT, 'tests/fixtures/releases/1.0.0/dump.rdb');
const url = (port) => `redis://localhost:${port}`;

t.jobs = 3;

t.test('a dump that is copied in before the first run is loaded once', async (t) => {
  const { cwd, valkey } = checkout(t, fileAt(await freePort()));
  mkdirSync(join(cwd, '.valkey'));
  copyFileSync(DUMP, join(cwd, '.valkey/dump.rdb'));
  await valkey('up -d');
  t.equal(await valkey('cli del stored'), '0 1');
  await valkey('down');
  t.match(await valkey('up -d'), /^0 /);
  t.equal(await valkey('cli exists stored'), '0 0');
  t.equal(await valkey('cli save'), '0 OK');
  await valkey('down');
  t.match(await valkey('up -d'), /^0 /, 'a file that it has saved itself is known');
});

for (const when of ['while it runs', 'after it has stopped'])
  t.test(`a dump that is copied in ${when} is neither ignored nor overwritten`, async (t) => {
    const port = await freePort();
    const { cwd, run, valkey } = checkout(t, fileAt(port, { config: { save: '1 1' } }));
    const path = join(cwd, '.valkey/dump.rdb');
    await valkey('up -d');
    await ask(port, 'SET', 'own', '1');
    if (when === 'while it runs') copyFileSync(DUMP, path);
    await valkey('down');
    if (when !== 'while it runs') copyFileSync(DUMP, path);
    const rejection = await valkey('up -d');
    t.match(rejection, /^1 .*up has not written .valkey\/dump.rdb/);
    t.strictSame(readFileSync(path), readFileSync(DUMP));
    await run(['sh', '-c', /mv .*/.exec(rejection)[0]]);
    await valkey('up -d');
    t.equal(await valkey('cli exists stored own'), '0 1');
    t.equal(await valkey('cli exists stored'), '0 1');
  });

t.test('data that needs a module names the remedy, in an AOF and in an RDB file', async (t) => {
  const port = await freePort();
  const { valkey } = checkout(t, fileAt(port));
  await valkey('up -d --bundle');
  await ask(port, 'JSON.SET', 'cart', '$', '[1]');
  await valkey('down');
  t.match(await valkey('up -d'), /^1 .*JSON.SET.*--bundle/s);
  await valkey('exec --bundle --dir saved --programs -- redis-cli json.set cart $ 1');
  t.match(await valkey('exec --dir saved -- true'), /^1 .*ReJSON-RL.*--bundle/s);
});

t.test('a console keeps its port while that is free', async (t) => {
  const { valkey } = checkout(t, fileAt(await freePort()));
  const start = async () => {
    await valkey('down');
    return Number(/console is at \S+:(\d+)/.exec(await valkey('up -d'))[1]);
  };
  const first = await start();
  t.equal(await start(), first);
  await valkey('down');
  const other = createServer().listen(first, '127.0.0.1');
  t.teardown(() => other.close());
  t.not(await start(), first);
});

t.test('a workspace is one project, with the servers of all its packages', async (t) => {
  const port = await freePorts(2);
  const { valkey } = checkout(t, {
    'apps/api/package.json': {},
    'apps/api/.env': `CACHE_URL=${url(port)}`,
    'apps/worker/package.json': {},
    'apps/worker/.env': `QUEUE_URL=${url(port + 1)}`,
  });
  t.equal((await valkey('up -d', 'apps/api')).match(/listening at/g).length, 2);
  await ask(port + 1, 'SET', 'job', 'waiting');
  t.equal(await valkey('up -- printenv QUEUE_URL', 'apps/worker'), `0 ${url(port + 1)}`);
  t.match(await valkey('cli get job'), /^1 .*--server QUEUE_URL, or --server CACHE_URL$/);
  t.equal(await valkey('cli --server QUEUE_URL get job', 'apps/api'), '0 waiting');
  t.match(await valkey(`cli --server QUEUE_URL -p ${port} ping`), /^1 .*without an address/);
});

t.test('a switch of branches needs no flag after one --moved', async (t) => {
  const port = await freePort();
  const { valkey, write } = checkout(t, fileAt(port, { name: 'cache' }));
  const count = (name, flags = '') => {
    write(FILE, fileAt(port, { name })[FILE]);
    return valkey(`up ${flags}--programs -- redis-cli -p ${port} incr n`);
  };
  t.match(await count('cache'), /^0 1\n/);
  t.match(await count('sessions'), /^1 .*--moved cache=sessions/s);
  t.match(await count('sessions', '--moved cache=sessions '), /^0 2\n/);
  t.match(await count('cache'), /^0 3\n/);
  t.match(await count('sessions'), /^0 4\n/);
});

t.test('a repository inside a project does not start empty without asking', async (t) => {
  const { cwd, valkey } = checkout(t, { ...fileAt(await freePort()), 'inner/.git/HEAD': '' });
  await valkey('up -- true');
  t.match(
    await valkey('up -- true', 'inner'),
    `1 valkey-ts: an earlier run has kept data in ${cwd}/.valkey`,
  );
});

t.test('the data of 3.0.0 at an address that nothing names', needsOwnNetwork(), async (t) => {
  const { cwd, run } = checkout(t, { '.env': `QUEUE_URL=${url(7001)}` });
  const up = async (...requests) =>
    JSON.parse(
      (await run([...OWN_NETWORK, ...VALKEY_TS, 'up', '--', 'node', 'requests.cjs', ...requests]))
        .stdout,
    );
  for (const [name, expected] of [
    ['default-in-use', ['open', 'waiting']],
    ['default-unused', ['ECONNREFUSED', 'waiting']],
  ]) {
    rmSync(join(cwd, '.valkey'), { recursive: true, force: true });
    cpSync(join(ROOT, 'tests/fixtures/releases/3.0.0-variables', name), join(cwd, '.valkey'), {
      recursive: true,
    });
    for (const round of [1, 2])
      t.strictSame(await up('6379 GET session', '7001 GET job'), expected, `${name}, run ${round}`);
  }
});
