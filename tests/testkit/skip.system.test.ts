/** The clock `skip`: a run is one that real time could have produced. `SEED=123` selects one generated program. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import t from 'tap';
import { createServer } from 'valkey-ts';
import { Random } from '../../runtime/random.js';
import { ROOT } from '../helpers/packed.js';
import { exec, project } from '../helpers/project.js';
import { oneOf, simulationSeeds } from '../helpers/seeded.js';

const PRESET = [process.execPath, '--import', 'valkey-ts/register'];
const SKIP = { VALKEY_TS_CLOCK: 'skip' };
const KINDS =
  'timeout promise signal interval refreshed blocked expiry ownServer child fetch socket'.split(
    ' ',
  );
/** The steps of a program end this far apart. */
const GAP_MS = 400;
const HEAD = `import assert from 'node:assert/strict'; import { once } from 'node:events'; import { describe, test } from 'node:test';
  import { setTimeout as sleep } from 'node:timers/promises'; import Redis, { Cluster } from 'ioredis';
  const HOUR = 3_600_000;`;

async function runMain(t, code, { command = PRESET, env = SKIP, files = {} } = {}) {
  const {
    code: status,
    stderr,
    stdout,
  } = await project(t, { 'main.mjs': `${HEAD}\n${code}`, ...files }).run(
    [...command, 'main.mjs'],
    env,
  );
  return { code: status, output: stdout + stderr };
}

const passes = async (t, ...args) => {
  const { code, output } = await runMain(t, ...args);
  t.equal(code, 0, 'it passes', { output });
};

/** Answers after the milliseconds in the path. The headers come first, unless the query says `whole`. */
async function slowService(t) {
  const service = createHttpServer((request, response) => {
    if (!request.url.endsWith('whole')) response.flushHeaders();
    setTimeout(() => response.end(), Number.parseInt(request.url.slice(1), 10));
  });
  t.teardown(() => service.close().closeAllConnections());
  await once(service.listen(0, '127.0.0.1'), 'listening');
  return service.address().port;
}

for (const seed of simulationSeeds(3, 6, 40)) {
  t.test(`SEED=${seed}`, async (t) => {
    const random = new Random(seed);
    const steps = Array.from({ length: 7 }, (_, i) => ({
      chain: random.int(3),
      kind: oneOf(random, KINDS),
      endMs: (i + 1) * GAP_MS,
    }));
    const chains = [0, 1, 2].map((i) => steps.filter(({ chain }) => chain === i));
    const { run } = project(t, {
      'main.mjs': readFileSync(join(ROOT, 'tests/fixtures/skip/program.mjs'), 'utf8'),
    });
    const input = JSON.stringify({ chains, servicePort: await slowService(t) });
    const stdout = `${steps.map(({ chain, kind }) => `${chain} ${kind}`).join()}\n`;
    for (const result of await Promise.all(
      [{}, SKIP].map((env) => run([...PRESET, 'main.mjs', input], env)),
    ))
      t.matchStrict(result, { code: 0, stdout, stderr: /^(valkey-ts: main.mjs: skipped .*\n)?$/ });
  });
}

t.test('timers keep their order and their hold on the process, and a busy loop ends', (t) =>
  passes(
    t,
    `const order = [];
    for (const name of ['first', 'second']) setTimeout(() => { order.push(name); setImmediate(() => order.push('immediate')); void Promise.resolve().then(() => order.push('microtask')); }, HOUR);
    const again = setTimeout((word) => order.push(word), 1, 'again');
    await sleep(2 * HOUR);
    again.refresh();
    await sleep(5);
    assert.equal(order.join(), 'again,first,microtask,second,microtask,immediate,immediate,again');
    let ticks = 0;
    const interval = setInterval(() => ticks++, 10);
    await sleep(10_000);
    assert.ok(ticks > 900 && ticks <= 1000, ticks);
    const inTurn = (async () => { for (let i = 0; i < 40; i++) await sleep(250); return 'parts'; })();
    assert.equal(await Promise.race([inTurn, sleep(10_020, 'whole')]), 'whole', 'each wait ends a little late, as in real time');
    clearInterval(interval);
    for (const end = Date.now() + 30; Date.now() < end; );
    assert.ok(new Date() instanceof Date && new Date(0).constructor === Date && Date().includes(new Date().getFullYear()));
    setTimeout(() => process.exit(3), HOUR).unref();`,
  ),
);

t.test("the server's work takes no time, and its events come at their time", (t) =>
  passes(
    t,
    `const [redis, listener] = [new Redis(), new Redis()];
    await redis.config('SET', 'notify-keyspace-events', 'Ex');
    await listener.subscribe('__keyevent@0__:expired');
    const start = Date.now();
    await redis.set('a', 1, 'PX', 30 * 24 * HOUR);
    await redis.eval('for i = 1, 3e6 do end return 1', 0);
    assert.ok(Date.now() - start < 50, Date.now() - start);
    await once(listener, 'message');
    assert.equal(Math.round((Date.now() - start) / 1000), 30 * 24 * 3600);
    process.exit();`,
  ),
);

t.test('an interval does not spin for ever', async (t) => {
  const code = `let count = 0;
    setInterval(() => count++, 10_000);
    const write = process.stderr.write.bind(process.stderr);
    process.stderr.write = (text) => write(text, () => setImmediate(() => process.exit(count > 50_000 ? 0 : 1)));`;
  t.matchStrict(await runMain(t, code), { code: 0, output: /has jumped 100000 times in one test/ });
});

t.test('with useServer, only its tests skip, and so do the delays of faults', (t) =>
  passes(
    t,
    `import { useServer } from 'valkey-ts/node-test';
    describe('skips', () => {
      const tests = useServer({ clock: 'skip' });
      test('test', async () => {
        const [redis, start] = [new Redis(tests.server.url), Date.now()];
        tests.server.faults.delay({ command: 'get' }, HOUR);
        await redis.get('a');
        assert.equal(Math.round((Date.now() - start) / 60_000), 60);
        await redis.quit();
      });
    });
    describe('waits', () => {
      useServer();
      test('test', async () => {
        const { mtimeMs: start } = await touch();
        await sleep(200);
        assert.ok((await touch()).mtimeMs - start > 150);
      });
    });
    async function touch() {
      const fs = await import('node:fs/promises');
      return fs.writeFile('now', 'a').then(() => fs.stat('now'));
    }`,
    { command: [process.execPath], env: {} },
  ),
);

t.test('a cluster and a Sentinel fail over, and only after a failure', async (t) => {
  await passes(
    t,
    `import { useCluster } from 'valkey-ts/node-test';
    const tests = useCluster({ clock: 'skip', replicas: 1, config: { 'cluster-node-timeout': 60_000 } });
    test('test', async () => {
      const { nodes } = tests.cluster;
      const roleOf = async (node) => (await node.call('ROLE'))[0];
      await sleep(24 * HOUR);
      assert.equal((await Promise.all(nodes.map(roleOf))).join(), 'master,master,master,slave,slave,slave');
      const start = Date.now();
      await nodes[0].close();
      while ((await roleOf(nodes[3])) !== 'master') await sleep(1000);
      assert.equal(Math.round((Date.now() - start) / 60_000), 1);
    });`,
    { env: {} },
  );
  const sentinel = { name: 'main', downAfterMs: 120_000 };
  await passes(
    t,
    `const redis = new Redis({ name: 'main', sentinels: [{ port: 26379 }], maxRetriesPerRequest: null }).on('error', () => {});
    await redis.set('a', 1);
    await sleep(HOUR);
    const start = Date.now();
    await new Redis({ retryStrategy: null }).shutdown().catch(() => {});
    assert.equal(await redis.incr('a'), 2);
    assert.equal(Math.round((Date.now() - start) / 60_000), 2);
    process.exit();`,
    {
      env: {},
      files: { 'valkey-ts.config.json': { servers: [{ clock: 'skip', replicas: 1, sentinel }] } },
    },
  );
});

t.test('where it cannot work, it is rejected', async (t) => {
  const rejected = { code: 1, output: /the clock 'skip' needs .* valkey-ts\/register/ };
  t.matchStrict(await runMain(t, '', { command: exec('node') }), rejected);
  const waits = 'await new Redis().ping(); await sleep(HOUR); process.exit()';
  t.matchStrict(await runMain(t, waits, { command: exec('node') }), { output: rejected.output });
  await passes(t, waits, { command: exec(...PRESET) });
  await t.rejects(createServer({ clock: 'skip' }), /pass it to useServer or useCluster/);
});

t.test('without it, nothing is loaded or replaced', async (t) => {
  const code = `await new Redis().ping();
    console.log(String(Date.now).includes('native'), setTimeout(() => {}, 5)._idleTimeout, Object.hasOwn(performance, 'now')); process.exit();`;
  t.equal((await runMain(t, code, { env: {} })).output, 'true 5 false\n');
});
