/** The entry points of the package: the program, the library and its types. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import type * as Library from '../../in-process/index.js';
import { MANIFEST, ROOT } from '../helpers/packed.js';

const { bin, exports } = MANIFEST;
// A variable, because the compiler must not resolve this module: it is built later.
const NAME: string = 'valkey-ts';
const require = createRequire(join(ROOT, 'package.json'));
/** A time limit that even slow machines keep. */
const HANGS_AFTER_MS = 300_000;

/** All files in `exports` of package.json. */
function filesOf(target: string | Record<string, unknown>): string[] {
  if (typeof target === 'string') return [target];
  return Object.values(target).flatMap((one) => filesOf(one as string));
}

t.test('The program in the package starts the server', async (t) => {
  const program = join(ROOT, bin['valkey-ts']);
  const said = execFileSync(process.execPath, [program, '--version'], { encoding: 'utf8' });
  t.match(said, /^Valkey server v=9\.2\.2 /);
});

t.test('All files in `exports` exist', async (t) => {
  const missing = filesOf(exports).filter((file) => !existsSync(join(ROOT, file)));
  t.strictSame(missing, []);
});

t.test('The types do not depend on `esModuleInterop`', async (t) => {
  const folder = join(ROOT, 'dist/types');
  const files = readdirSync(folder, { encoding: 'utf8', recursive: true }).filter((path) =>
    path.endsWith('.d.ts'),
  );
  t.ok(files.includes('ioredis.d.ts'));
  const dependent = files.filter((path) =>
    /^import (type )?\w+ from '[^.]/m.test(readFileSync(join(folder, path), 'utf8')),
  );
  t.strictSame(dependent, []);
});

t.test('import and require of the library return the same classes', async (t) => {
  const imported: typeof Library = await import(NAME);
  const required: typeof Library = require('valkey-ts');
  t.equal(imported.createServer, required.createServer);
  t.equal(imported.ManualClock, required.ManualClock);
  const server = await imported.createServer({ listen: false });
  t.equal(await server.call('PING'), 'PONG');
  t.match(await server.call('INFO', 'server'), /valkey_version:9\.2\.2/);
  await server.close();
});

t.test(
  'Loading the package several times results in the same classes and the same server in use',
  async (t) => {
    const [ioredis, library] = [require('valkey-ts/ioredis'), require('valkey-ts')];
    const server = await library.createServer({ listen: false, data: { k: 'v' } });
    await ioredis.setServer(server);
    for (const file of Object.keys(require.cache)) delete require.cache[file];
    const Redis = require('valkey-ts/ioredis');
    t.not(Redis, ioredis);
    t.equal(require('valkey-ts').Expiring, library.Expiring);
    const redis = new Redis();
    t.equal(await redis.get('k'), 'v');
    redis.disconnect();
    ioredis.unsetServer(server);
    await server.close();
  },
);

t.test(
  'valkey-ts/ioredis has the exports of ioredis, and the same class for import and require',
  async (t) => {
    const imported = await import(`${NAME}/ioredis`);
    const required = require('valkey-ts/ioredis');
    t.equal(imported.default, imported.Redis);
    t.equal(required, imported.Redis);
    t.equal(required.default, imported.Redis);
    t.equal(required.Redis, imported.Redis);
    t.equal(typeof imported.Cluster, 'function');
    t.ok(Object.keys(required).includes('Cluster'), 'also for the vm pools of vitest');
    t.equal(typeof required.Command, 'function');
  },
);

t.test('The library works with built-in classes of another realm, as with jsdom', async (t) => {
  const script = `
    const { createContext, runInContext } = require('node:vm');
    const realm = createContext();
    const names = ['ArrayBuffer', 'SharedArrayBuffer', 'Uint8Array', 'Int32Array', 'Map', 'Set', 'Date', 'Promise'];
    const errors = ['Error', 'TypeError', 'RangeError'];
    for (const name of [...names, ...errors]) globalThis[name] = runInContext(name, realm);
    const { createServer } = require('valkey-ts');
    createServer({ listen: false, config: { save: '', dir: '/', dbfilename: 'none.rdb' } }).then(async (server) => {
      const heard = [];
      const client = server.client();
      client.onPush = (message) => heard.push(message);
      await client.call('SUBSCRIBE', 'news');
      await server.call('PUBLISH', 'news', Buffer.from('hello'));
      server.load({ text: Buffer.from('abc'), bytes: new Uint8Array([100]), set: new Set(['m']) });
      const endless = 'local function f() return f() + 1 end return f()';
      const { message } = await server.call('EVAL', endless, 0).catch((error) => error);
      console.log(JSON.stringify([heard, server.dump({ match: '*t*' }), /stack overflow/.test(message)]));
      await server.close();
    });
  `;
  const options = { encoding: 'utf8', cwd: ROOT, timeout: HANGS_AFTER_MS } as const;
  t.strictSame(JSON.parse(execFileSync(process.execPath, ['-e', script], options)), [
    [['message', 'news', 'hello']],
    { bytes: 'd', set: {}, text: 'abc' },
    true,
  ]);
});

t.test('A process ends by itself even if its server was not closed', async (t) => {
  const script = `
    const Redis = require('valkey-ts/ioredis');
    const { createServer } = require('valkey-ts');
    createServer({ listen: false });
    new Redis().ping().then(console.log);
  `;
  const options = { encoding: 'utf8', cwd: ROOT, timeout: HANGS_AFTER_MS } as const;
  t.equal(execFileSync(process.execPath, ['-e', script], options), 'PONG\n');
});

t.test('A process ends by itself after close', async (t) => {
  const script = `
    const { createServer } = require('valkey-ts');
    createServer().then(async (server) => {
      await server.call('SET', 'k', 'v', 'EX', '100');
      server.faults.delay({}, 60000);
      server.client().call('BLPOP', 'k', '100').catch(() => console.log('closed'));
      await server.close();
    });
  `;
  const options = { encoding: 'utf8', cwd: ROOT, timeout: HANGS_AFTER_MS } as const;
  t.equal(execFileSync(process.execPath, ['-e', script], options), 'closed\n');
});
