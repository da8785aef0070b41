/** The packed library in unusual hosts, and what it must leave alone there. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import t from 'tap';
import { callerAt, get } from '../helpers/http.js';
import {
  emptyProject,
  MANIFEST,
  pack,
  projectWith,
  ROOT,
  run,
  USER_ENV,
} from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { killAtTeardown } from '../helpers/program.js';
import { until } from '../helpers/until.js';

const tarball = pack(t);
const project = projectWith(t, tarball);
/** Runs the body of an async function, and returns what that returns. */
function resultOf(body: string, options: string[] = [], folder = project): unknown {
  const script = `(async () => {${body}})().then((value) => console.log(JSON.stringify(value)))`;
  return JSON.parse(run(folder, process.execPath, ...options, '-e', script));
}

t.test("It leaves the host's --expose-gc as it is", async (t) => {
  const body = `
    const server = await require('valkey-ts').createServer({ listen: false });
    server.engine.context.arena.pool.collect();
    return require('node:vm').runInNewContext('typeof gc');`;
  t.strictSame([resultOf(body, ['--expose-gc']), resultOf(body)], ['function', 'undefined']);
});

t.test('The data of closed servers does not pile up', async (t) => {
  const peakMb = resultOf(`
    for (let i = 0; i < 40; i++) {
      const server = await require('valkey-ts').createServer({ listen: false, clock: 'manual' });
      await server.call('SETRANGE', 'k', 40_000_000, 'x');
      await server.close();
      globalThis.peak = Math.max(globalThis.peak ?? 0, process.memoryUsage.rss());
    }
    return peak / 2 ** 20;`);
  t.ok(peakMb < 800, `${peakMb} MB`);
});

t.test('The library and the program run where nothing can be written or removed', async (t) => {
  const folder = projectWith(t, tarball);
  writeFileSync(
    join(folder, 'read-only.cjs'),
    `for (const name of ['writeFileSync', 'renameSync', 'rmSync', 'unlinkSync']) {
      require('node:fs')[name] = () => { throw Object.assign(new Error(name), { code: 'EROFS' }); };
    }`,
  );
  const options = ['--require', './read-only.cjs'];
  const body = `return (await require('valkey-ts').createServer({ listen: false })).call('PING')`;
  t.equal(resultOf(body, options, folder), 'PONG');
  const port = await freePort();
  const words = [...options, 'node_modules/.bin/valkey-ts', '--port', `${port}`, '--save', ''];
  t.equal(await exitCodeAfterSigterm(t, folder, process.execPath, words), 0);
});

t.test('A chunk of the library is read when it is first needed', async (t) => {
  const body = `
    const fs = require('node:fs');
    const [{ readFileSync }, read] = [fs, []];
    fs.readFileSync = (path, ...more) => (read.push(String(path)), readFileSync(path, ...more));
    const { createCluster, createServer } = require('valkey-ts');
    const chunksOf = async (server, ...words) => {
      await server.call(...words).catch(() => {});
      return read.splice(0).flatMap((path) => /([\\w-]+)-[A-Z0-9]{8}\\.cjs$/.exec(path)?.[1] ?? []).sort();
    };
    const valkey = await createServer({ listen: false });
    valkey.reset();
    const chunks = [await chunksOf(valkey, 'SET', 'k', 'v', 'IFDEQ', 'x'), await chunksOf(valkey, 'EVAL', 'return 1', 0)];
    const redis = await createServer({ emulate: 'redis', listen: false });
    chunks.push(await chunksOf(redis, 'JSON.SET', 'k', '$', '["a"]'), await chunksOf(redis, 'JSON.GET', 'k', '$[?@ =~ "a"]'));
    const cluster = await createCluster({ shards: 1 });
    await cluster.close();
    return [...chunks, await chunksOf(cluster, 'PING')];`;
  t.strictSame(resultOf(body, [], projectWith(t, tarball)), [
    ['core', 'realm'],
    ['lua'],
    ['bloom', 'json', 'redis', 'search', 'sketches', 'timeseries'],
    ['regex'],
    ['cluster'],
  ]);
});

t.test('A chunk whose file is gone gives a clear error, and the server goes on', async (t) => {
  const body = `
    const fs = require('node:fs');
    const { createCluster, createServer } = require('valkey-ts');
    const server = await createServer({ listen: false, data: { k: 'v' } });
    fs.renameSync('node_modules', 'replaced');
    const script = () => server.call('EVAL', 'return 1', 0);
    const messages = [];
    for (const fail of [script, createCluster, () => createServer({ modules: ['json'] }), () => server.console()]) {
      await fail().catch((error) => messages.push(error.message));
    }
    fs.renameSync('replaced', 'node_modules');
    return [messages, await server.call('EVAL', 'return redis.call("GET", "k")', 0)];`;
  const [messages, reply] = resultOf(body, [], projectWith(t, tarball));
  t.strictSame(
    messages.map(
      (one) => /Cannot read (\w+)-\w+\.cjs of valkey-ts \(ENOENT\)\. .* restart/.exec(one)?.[1],
    ),
    ['lua', 'cluster', 'json', 'http'],
  );
  t.equal(reply, 'v');
});

t.test(
  'Chunks that are loaded late need neither real timers nor the real readFileSync',
  async (t) => {
    const body = `
    const { createCluster, createServer } = require('valkey-ts');
    require('node:fs').readFileSync = () => 'a mock';
    require('node:test').mock.timers.enable();
    const server = await createServer({ listen: false, emulate: 'redis' });
    const cluster = await createCluster({ shards: 1, clock: 'manual' });
    await server.call('JSON.SET', 'doc', '$', '["ab"]');
    server.restore(server.snapshot());
    const replies = [
      await server.call('JSON.GET', 'doc', '$[?match(@, "a.")]'),
      await cluster.call('EVAL', 'return cjson.encode({1})', 0),
    ];
    await Promise.all([server.close(), cluster.close()]);
    return replies;`;
    t.strictSame(resultOf(body, [], projectWith(t, tarball)), ['["ab"]', '[1]']);
  },
);

t.test('The program needs none of its files once it serves', async (t) => {
  const folder = projectWith(t, tarball);
  const [port, httpPort] = [await freePort(), await freePort()];
  const settings = `--port ${port} --http-port ${httpPort} --enable-module-command yes`.split(' ');
  const child = spawn(process.execPath, ['node_modules/.bin/valkey-ts', ...settings], {
    cwd: folder,
  });
  killAtTeardown(t, child);
  let log = '';
  child.stdout.on('data', (text) => {
    log += text;
  });
  await until(() => log.includes('Ready to accept'));
  const call = await callerAt(t, port);
  // A first startup may add a code cache to the package at any time, which could make a removal fail.
  renameSync(join(folder, 'node_modules'), join(folder, 'gone'));
  await call('MODULE', 'LOAD', 'json');
  t.equal(`${await call('EVAL', `return server.call('JSON.SET', 'doc', '$', '1')`, 0)}`, 'OK');
  for (const path of ['/', '/metrics']) t.equal((await get(httpPort, path)).status, 200);
});

t.test('It listens on a Node without net._createServerHandle', async (t) => {
  const body = `
    delete require('node:net')._createServerHandle;
    const { createCluster, createSentinel, createServer } = require('valkey-ts');
    const { Redis } = require('ioredis');
    const primary = await createServer();
    const replica = await createServer({ replicaOf: primary });
    const sentinel = await createSentinel({ primaries: { primary } });
    const cluster = await createCluster({ shards: 1 });
    const taken = await createServer({ port: primary.port }).catch(({ code }) => code);
    primary.faults.refuseConnections().remove();
    await replica.restart();
    const all = [primary, replica, sentinel, cluster];
    const clients = all.map(({ url }) => new Redis(url));
    const replies = await Promise.all(clients.map((client) => client.ping()));
    for (const client of clients) client.disconnect();
    await Promise.all(all.map((one) => one.close()));
    return [taken, ...replies];`;
  t.strictSame(resultOf(body), ['EADDRINUSE', 'PONG', 'PONG', 'PONG', 'PONG']);
});

t.test("It loads where a module is called without `this`, as in vitest's vm pools", async (t) => {
  const body = `
    const context = vm.createContext();
    const own = vm.runInContext('Object.getOwnPropertyNames(globalThis)', context);
    for (const name of ['process', 'Buffer', 'URL', 'TextDecoder', 'TextEncoder', 'performance', 'AbortController']) {
      if (!own.includes(name)) context[name] = globalThis[name];
    }
    const load = (file) => {
      const [module, outer] = [{ exports: {} }, require('node:module').createRequire(file)];
      const inner = (name) => (name.startsWith('.') ? load(outer.resolve(name)) : outer(name));
      const text = '(function (exports, require, module, __filename) {' + fs.readFileSync(file) + '\\n})';
      vm.runInContext(text, context)(module.exports, Object.assign(inner, outer), module, file);
      return module.exports;
    };
    return (await load(require.resolve('valkey-ts')).createServer({ listen: false })).call('PING');`;
  t.equal(resultOf(body), 'PONG');
});

t.test('The drop-in loads with an ioredis that does not export Redis by name', async (t) => {
  const body = `
    const { Redis, ...rest } = require('ioredis');
    const early = Object.assign(Object.defineProperty(class extends Redis {}, 'Redis', {}), { __esModule: true });
    for (const [name, value] of Object.entries(rest)) Object.defineProperty(early, name, { value, enumerable: true });
    require.cache[require.resolve('ioredis')].exports = early;
    return new (require('valkey-ts/ioredis'))().ping();`;
  t.equal(resultOf(body), 'PONG');
});

t.test('The drop-in names the version of ioredis that it needs', async (t) => {
  const body = `
    require('ioredis/package.json').version = '4.28.5';
    try { require('valkey-ts/ioredis'); } catch (error) { return error.message; }`;
  t.match(resultOf(body), /^valkey-ts\/ioredis needs ioredis 5 or later, but found 4\.28\.5\./);
});

t.test(
  'Compiled code is kept by a process that is killed, as the workers of vitest are',
  async (t) => {
    const folder = projectWith(t, tarball);
    const script = "require('valkey-ts').createServer()";
    const worker = spawn(process.execPath, ['-e', script], { cwd: folder, env: USER_ENV });
    killAtTeardown(t, worker);
    const files = () => readdirSync(join(folder, 'node_modules/valkey-ts/dist/package'));
    await until(() => files().some((file) => file.endsWith('.cache')));
    t.equal(worker.exitCode, null);
  },
);

t.test('Classes have their names, which runners write into snapshots', async (t) => {
  const body = `
    const library = require('valkey-ts');
    const { Cluster, Redis } = require('valkey-ts/ioredis');
    const server = await library.createServer({ listen: false, data: { s: library.stream([]) } });
    const renamed = Object.entries({ ...library, Cluster, Redis }).filter(([name, one]) => /^[A-Z]/.test(name) && one.name !== name);
    const values = [server.dump().s, server.snapshot(), server.faults.fail(), server.commands];
    return [renamed, ...values.map((value) => value.constructor.name)];`;
  t.strictSame(resultOf(body), [[], 'Stream', 'Snapshot', 'Fault', 'CommandHistory']);
});

for (const format of ['cjs', 'esm'] as const) {
  t.test(
    `In a bundle of ${format}, each entry point runs or says what to mark as external`,
    async (t) => {
      const outputOf = (contents: string, external: string[] = []) => {
        const outfile = join(project, `bundle.${format === 'cjs' ? 'cjs' : 'mjs'}`);
        const stdin = { contents, resolveDir: project };
        buildSync({
          stdin,
          outfile,
          format,
          external,
          bundle: true,
          platform: 'node',
          logLevel: 'silent',
        });
        const { stderr, stdout } = spawnSync(process.execPath, [outfile], {
          env: USER_ENV,
          encoding: 'utf8',
        });
        return stdout + stderr;
      };
      const advice = /^Error: valkey-ts cannot be bundled.*--external:valkey-ts/ms;
      for (const entry of ['/register', '/jest', '/mocha', '/node-test', '/testcontainers']) {
        t.matchStrict(outputOf(`import 'valkey-ts${entry}';`), advice, entry);
      }
      const module =
        "import * as all from 'valkey-ts/module'; console.log(typeof all.defineModule);";
      t.equal(outputOf(module), 'function\n');
      const helper = `import { createServer } from 'valkey-ts';
      createServer({ listen: false }).then((server) => server.call('PING')).then(console.log).then(process.exit);`;
      t.equal(outputOf(helper, ['valkey-ts']), 'PONG\n');
    },
  );
}

t.test('Required without global hooks, the helpers for vitest say what to do', async (t) => {
  const body = `try { require('valkey-ts/vitest').useServer(); } catch (error) { return error.message; }`;
  t.match(
    resultOf(body),
    /import valkey-ts\/vitest instead of requiring it, or set .*globals: true/,
  );
});

t.test('SIGTERM to `npm start` reaches the server', async (t) => {
  const folder = emptyProject(t);
  symlinkSync(join(ROOT, 'dist'), join(folder, 'dist'));
  const { start } = MANIFEST.scripts;
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts: { start } }));
  const words = ['start', '--', '--port', `${await freePort()}`, '--save', ''];
  t.equal(await exitCodeAfterSigterm(t, folder, 'npm', words), 0);
});

/** Starts a server, and sends SIGTERM to the program that has started it when it is ready. */
async function exitCodeAfterSigterm(t, cwd: string, program: string, words: string[]) {
  const child = spawn(program, words, { cwd, env: USER_ENV, detached: true });
  let output = '';
  child.stdout.on('data', (text) => {
    const wasReady = output.includes('Ready to accept');
    output += text;
    if (!wasReady && output.includes('Ready to accept')) child.kill('SIGTERM');
  });
  const closed = once(child, 'close');
  const [code] = await once(child, 'exit');
  // A server that the signal has missed would keep the pipe open.
  if (code === null) process.kill(-child.pid, 'SIGKILL');
  await closed;
  t.match(output, /ready to exit, bye bye/);
  return code;
}
