/** A container of `valkey-ts/testcontainers`, seen from the other processes of a run. */
import { readdirSync } from 'node:fs';
import t from 'tap';
import { startDecoy } from '../helpers/decoy.js';
import { exec, project } from '../helpers/project.js';

/** One worker starts before the container, and one after it. Nothing stops the container. */
const FILES = {
  'setup.cjs': `const { fork } = require('node:child_process');
    const { once } = require('node:events');
    const { RedisContainer } = require('valkey-ts/testcontainers');
    const start = () => fork('worker.cjs', { env: { ...process.env, JEST_WORKER_ID: '1' } });
    (async () => {
      const early = start();
      await once(early, 'message');
      const container = await new RedisContainer('redis:7').start();
      await container.server.call('SET', 'owner', 'container');
      await container.restart({ timeout: 5000 });
      await container.server.call('SAVE');
      process.env.REDIS_URL = container.getConnectionUrl();
      const late = start();
      await once(late, 'message');
      for (const worker of [early, late]) {
        worker.send(worker === early ? process.env.REDIS_URL : '');
        console.log(...(await once(worker, 'message'))[0]);
        worker.disconnect();
      }
      console.log((await container.executeCliCmd('get', ['owner'])).trim());
      require('node:net').connect(container.getPort(), container.getHost()).unref().write('BLPOP list 0\\r\\n');
      await container.executeCliCmd('ping');
    })();`,
  'worker.cjs': `require(process.env.ENTRY);
    const { ask } = require('./ask.cjs');
    process.on('message', async (url) => {
      if (url) process.env.REDIS_URL = url;
      const { hostname: host, port } = new URL(process.env.REDIS_URL);
      process.send([await ask({ host, port }, 'GET', 'owner'), await ask({ host: '127.0.0.1', port: process.env.DECOY }, 'FLUSHALL')]);
    });
    process.send('ready');`,
};
const LISTED = { servers: [{ addresses: ['cache.example'] }] };
const NODE = [process.execPath, 'setup.cjs'];

for (const [name, command, entry, files] of [
  ['the guard', NODE, 'testcontainers', {}],
  ['the preset', NODE, 'register', {}],
  ['the preset and a project file', NODE, 'register', { 'valkey-ts.config.json': {} }],
  ['the preset and listed addresses', NODE, 'register', { 'valkey-ts.config.json': LISTED }],
  ['exec --isolate', exec('--isolate', '--', ...NODE), 'testcontainers', {}],
] as const) {
  t.test(`workers with ${name} reach the container, and the run ends by itself`, async (t) => {
    const decoy = await startDecoy(t);
    const { cwd, run } = project(t, { ...FILES, ...files });
    const before = readdirSync(cwd);
    const { code, stderr, stdout } = await run([...command], {
      DECOY: decoy.port,
      ENTRY: `valkey-ts/${entry}`,
    });
    const expected = `${'container ECONNREFUSED\n'.repeat(2)}container\n`;
    t.strictSame([code, stdout, decoy.bytes()], [0, expected, 0], { stderr });
    t.strictSame(readdirSync(cwd), before);
  });
}
