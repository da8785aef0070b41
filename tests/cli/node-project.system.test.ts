/** A project whose clients all run in Node: `init` writes `"listen": false`, and its tests run beside `up`. */
import { once } from 'node:events';
import { chmodSync, readFileSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import t from 'tap';
import { checkout, FILE, fileAt } from '../helpers/checkout.js';
import { ROOT } from '../helpers/packed.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { exec, project, VALKEY_TS } from '../helpers/project.js';
import { ask } from '../helpers/wire.js';

const composeAt = (port) => ({
  'compose.yaml': {
    services: {
      redis: { image: 'redis:7', ports: [`${port}:6379`] },
      copy: { image: 'redis:7', command: '--replicaof redis 6379', ports: [`${port + 1}:6379`] },
    },
  },
});
const WAITS = exec('node', '-e', 'console.log("ready"); process.stdin.resume()');

t.jobs = 3;

t.test('init listens only if the project has more than Node', async (t) => {
  for (const [name, listen] of [
    ['web/package.json', false],
    ['node_modules/x/setup.py', false],
    ['services/jobs/pyproject.toml', true],
    ['go.mod', true],
    ['bun.lock', true],
    ['deno.json', true],
    ['nx.json', true],
  ]) {
    const { cwd, run, write } = project(t, composeAt(7001));
    write(name, '{}');
    const { stdout } = await run([...VALKEY_TS, 'init']);
    t.equal(JSON.parse(readFileSync(join(cwd, FILE), 'utf8')).listen, listen, name);
    t.equal(stdout.includes('"listen": false'), !listen);
  }
});

t.test('up and exec work together, in either order', async (t) => {
  const port = await freePorts(2);
  const { start, valkey } = checkout(t, {
    ...composeAt(port),
    'test.cjs': `const { ask } = require('./ask.cjs');
      (async () => {
        console.log(await ask(${port}, 'INCR', 'n'));
        while ((await ask(${port + 1}, 'GET', 'n')) !== '1');
      })();`,
  });
  await valkey('init');
  const watching = start(WAITS);
  await once(watching.stdout, 'data');
  t.match(await valkey('up -d'), /^0 /);
  await ask(port, 'SET', 'n', '7');
  t.equal(await valkey('exec -- node test.cjs'), '0 :1', 'the replica follows the test server');
  t.match(await ask(port, 'GET', 'n'), /\n7/);
  watching.stdin.end();
});

t.test("the run's own client comes before an installed one", async (t) => {
  const port = await freePort();
  const { cwd, run, write } = project(t, {
    'bin/redis-cli': '#!/bin/sh\necho installed',
    'bin/redis-server': '#!/bin/sh\necho installed',
  });
  for (const name of ['cli', 'server']) chmodSync(join(cwd, `bin/redis-${name}`), 0o755);
  const env = { PATH: join(cwd, 'bin') + delimiter + process.env.PATH };
  for (const [keys, expected] of [
    [{}, 'installed'],
    [{ listen: false }, 'PONG'],
    [{ programs: true }, 'PONG'],
    [{ listen: false, programs: false }, 'installed'],
  ]) {
    write(FILE, fileAt(port, {}, keys)[FILE]);
    const { stdout } = await run(
      exec('--', 'sh', '-c', `redis-cli -p ${port} ping; redis-server`),
      env,
    );
    t.equal(stdout, `${expected}\ninstalled\n`, JSON.stringify(keys));
  }
});

t.test(
  'a rejection names another run, and advises npx only for an installed package',
  async (t) => {
    const { cwd, run, start, write } = project(t, fileAt(await freePort(), {}, { listen: true }));
    const first = start(WAITS);
    await once(first.stdout, 'data');
    const { stderr } = await run(exec('--', 'echo', 'ran'));
    t.match(stderr, /^valkey-ts: another run of valkey-ts exec listens at/);
    t.notMatch(stderr, 'npx');
    t.matchStrict(await run(['sh', '-c', /.*--no-listen.*/.exec(stderr)[0]]), { stdout: 'ran\n' });
    write('node_modules/.bin/other', '');
    symlinkSync(join(ROOT, 'dist/bundle/main.js'), join(cwd, 'node_modules/.bin/valkey-ts'));
    t.match(
      (await run(exec('--', 'true'))).stderr,
      '\n    npx valkey-ts exec --no-listen -- true\n',
    );
    first.stdin.end();
  },
);

t.test('a server accepts any login only while it has no password or users', async (t) => {
  const { run } = project(t);
  const replies = {
    'AUTH a b': '+OK',
    'AUTH b': '+OK',
    'ACL SETUSER app on >pw': '+OK',
    'AUTH app wrong': '-WRONGPASS',
    'AUTH a c': '-WRONGPASS',
    'ACL DELUSER app': ':1',
    'AUTH a d': '+OK',
    'CONFIG SET requirepass pw': '+OK',
    'AUTH c': '-WRONGPASS',
    'AUTH a pw': '-WRONGPASS',
  };
  const client = ['requests.cjs', ...Object.keys(replies).map((one) => `6379 ${one}`)];
  for (const command of [exec('--no-listen', 'node'), ['node', '--import=valkey-ts/register']]) {
    const { stdout } = await run([...command, ...client]);
    t.strictSame(
      JSON.parse(stdout).map((one) => one.split(' ')[0]),
      Object.values(replies),
    );
  }
});

t.test('a Node process gets the usual variables only if no .env file has one', async (t) => {
  const { run, write } = project(t);
  const seen = `[process.env.REDIS_URL, process.env.VALKEY_HOST, child_process.execSync('printenv REDIS_URL VALKEY_HOST')].join()`;
  const print = async () => (await run(exec('--no-listen', 'node', '-p', seen))).stdout;
  t.match(await print(), /^redis:\S+,127.0.0.1,redis:\S+\n127.0.0.1\n/);
  write('.env', 'REDIS_URL=redis://cache.invalid/3');
  t.match(await print(), /^,,redis:\/\/127.0.0.1:\d+\/3\n127.0.0.1\n/);
});

t.test('an address that a loader derives from a changed variable is served', async (t) => {
  const { run } = project(t, {
    '.env': `JOBS_URL=redis://jobs.invalid:\${REDIS_PORT}`,
    'main.cjs': `const { ask } = require('./ask.cjs');
      const jobs = { host: 'jobs.invalid', port: process.env.REDIS_PORT };
      ask(jobs, 'INCR', 'n').then(() => ask({ ...jobs, port: 7001 }, 'INCR', 'n')).then(console.log);`,
  });
  const env = { REDIS_HOST: 'cache.invalid', REDIS_PORT: '7001' };
  t.equal((await run(exec('--no-listen', 'node', 'main.cjs'), env)).stdout, ':2\n');
});
