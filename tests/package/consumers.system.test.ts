/** The examples in docs/, and projects that install the package. */
import { spawnSync } from 'node:child_process';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { FULL_RUN_ONLY, IS_FULL_RUN, LONG_RUN_ONLY } from '../helpers/long-run.js';
import { lockedProject, offline, pack, projectWith, ROOT, run } from '../helpers/packed.js';
import { leavesReports } from '../helpers/reports.js';
import { checkAuthors, checkBoundaries, checkReports } from '../helpers/runners.js';
import { checkSetups, checkSkipping, checkVerdicts } from '../helpers/skipping.js';

const EXAMPLES = join(ROOT, 'docs/examples');
/** Projects whose tests run with the installed package. */
const CONSUMERS = join(ROOT, 'tests/fixtures/consumers');
/** A project whose tests fail. */
const FAILING = join(ROOT, 'tests/fixtures/failing');
const tarball = pack(t);
const skip = LONG_RUN_ONLY.skip || offline();

const CONSUMER_OF_MODULES = `
  import { createServer } from 'valkey-ts';
  const server = await createServer({ listen: false, clock: 'manual', seed: 7 });
  await server.call('SET', 'session', 'open', 'EX', '10');
  await server.clock.advance(10_001);
  console.log(await server.call('GET', 'session'));
  await server.close();
`;
const CONSUMER_OF_COMMONJS = `
  const { createServer } = require('valkey-ts');
  createServer().then(async (server) => {
    console.log(server.url.startsWith('redis://127.0.0.1:'));
    await server.close();
  });
`;
const CONSUMER_IN_TYPESCRIPT = `
  import { createServer, expiring, type ReplyValue } from 'valkey-ts';
  import { Redis } from 'valkey-ts/ioredis';
  import { Redis as Valkey } from 'valkey-ts/iovalkey';
  import { useCluster, useServer } from 'valkey-ts/jest';
  import { getServer } from 'valkey-ts/register';
  import { RedisContainer, type StartedRedisContainer } from 'valkey-ts/testcontainers';
  export async function main(): Promise<ReplyValue> {
    await using server = await createServer({ clock: 'manual', data: { k: expiring('v', 10) } });
    await server.clock.advance(5);
    const redis = new Redis({ server });
    const text: string | null = await redis.get('k');
    redis.disconnect();
    return server.call('ECHO', text ?? '');
  }
  export async function contain(): Promise<StartedRedisContainer> {
    await using container = await new RedisContainer('redis').withClock('manual').withPassword('p').start();
    await container.server.clock.advance(5);
    return container;
  }
  export const tests = () => useServer({ reset: 'snapshot' });
  export const data = () => getServer().dump();
  export const fork: import('iovalkey').Redis = new Valkey({ data: { k: 'v' } });
  export const advance = () => useCluster({ clock: 'manual' }).cluster.clock.advance(1);
`;
const TYPESCRIPT_OPTIONS = JSON.stringify({
  compilerOptions: {
    strict: true,
    target: 'ES2022',
    module: 'Node16',
    noEmit: true,
    types: ['node'],
    lib: ['ES2023', 'ESNext.Disposable'],
  },
  files: ['module.mts', 'common.cts'],
});

/** Copies a project, with this package and client libraries in its node_modules. */
function projectBeside(t: Test, project: string): string {
  const path = projectWith(t, tarball);
  cpSync(project, path, { recursive: true });
  return path;
}

t.test('the example for node:test passes', async (t) => {
  const path = projectBeside(t, join(EXAMPLES, 'node-test'));
  t.match(run(path, process.execPath, '--test'), /^ℹ pass 3\nℹ fail 0$/m);
});

t.test('the example for clusters passes', async (t) => {
  const path = projectBeside(t, join(EXAMPLES, 'cluster'));
  t.match(run(path, process.execPath, '--test'), /^ℹ pass 3\nℹ fail 0$/m);
});

t.test('hooks of a file may use clients before, during and after those of useServer', async (t) => {
  const path = projectBeside(t, join(CONSUMERS, 'node-test-hooks'));
  t.match(run(path, process.execPath, '--test'), /^ℹ pass 5\nℹ fail 0$/m);
});

t.test('clients of ioredis work despite fake timers', async (t) => {
  const path = projectBeside(t, join(CONSUMERS, 'fake-timers'));
  const files = ['before.node.mjs', 'after.node.mjs'];
  t.match(run(path, process.execPath, '--test', ...files), /^ℹ pass 3\nℹ fail 0$/m);
});

t.test('useServer stops and starts, and useCluster resets', async (t) => {
  const path = projectBeside(t, join(CONSUMERS, 'node-test-lifetime'));
  t.match(run(path, process.execPath, '--test'), /^ℹ pass 9\nℹ fail 0$/m);
});

t.test(
  'no hook of node:test reaches a real server, and the preset serves every client',
  async (t) => {
    for (const name of ['lifecycle', 'register']) {
      const path = projectBeside(t, join(CONSUMERS, name));
      t.match(run(path, process.execPath, 'run.js', 'node'), /^ℹ pass [1-9]\d+\nℹ fail 0$/m, name);
    }
  },
);

t.test('a failed test of node:test leaves a report', async (t) => {
  leavesReports(t, projectBeside(t, FAILING), process.execPath, '--test', 'node.mjs');
});

/** The tests above run these projects, which need only node:test. */
const ALREADY_RUN = ['jest-retry', 'node-test-hooks', 'node-test-lifetime'];

t.test('the package works with current runners and clients', { skip }, async (t) => {
  const path = lockedProject(t, 'runners', tarball);

  await t.test('publint and attw find no errors', async (t) => {
    t.match(run(path, 'npx', 'publint', 'node_modules/valkey-ts'), /All good!/);
    // Only jest loads its preset.
    if (IS_FULL_RUN)
      run(
        path,
        'npx',
        'attw',
        tarball,
        '--profile',
        'node16',
        '--exclude-entrypoints',
        'jest-preset',
      );
  });

  await t.test('modules, CommonJS and TypeScript', async (t) => {
    writeFileSync(join(path, 'consumer.mjs'), CONSUMER_OF_MODULES);
    t.equal(run(path, process.execPath, 'consumer.mjs'), 'null\n');
    writeFileSync(join(path, 'consumer.cjs'), CONSUMER_OF_COMMONJS);
    t.equal(run(path, process.execPath, 'consumer.cjs'), 'true\n');
    writeFileSync(join(path, 'module.mts'), CONSUMER_IN_TYPESCRIPT);
    writeFileSync(join(path, 'common.cts'), CONSUMER_IN_TYPESCRIPT);
    writeFileSync(join(path, 'tsconfig.json'), TYPESCRIPT_OPTIONS);
    t.equal(run(path, 'npx', 'tsc', '-p', '.'), '');
  });

  for (const runner of ['vitest', 'jest']) {
    await t.test(`the example for ${runner} passes`, async () => {
      cpSync(join(EXAMPLES, runner), join(path, runner), { recursive: true });
      run(join(path, runner), 'npm', 'test', '--silent', '--', '--testTimeout=120000');
    });
  }

  await t.test('failed tests leave reports', async (t) => {
    const project = join(path, 'failing');
    cpSync(FAILING, project, { recursive: true });
    leavesReports(t, project, 'npx', 'jest', 'globals.test.js');
    leavesReports(t, project, 'npx', 'mocha', '--posix-exit-codes', 'mocha.cjs');
    leavesReports(t, project, 'npx', 'vitest', 'run', 'vitest.test.mjs');
    if (IS_FULL_RUN)
      leavesReports(t, project, 'npx', 'vitest', 'run', '--globals', 'globals.test.js');
  });

  for (const [kind, setup, ...flags] of [
    ['vitest', 'exec', '--sequence.hooks=list'],
    ['jest', 'preset'],
    ['mocha', 'exec'],
  ] as const) {
    const runner = { flags, installed: path, kind };
    await t.test(`resets under ${kind}`, (t) => checkBoundaries(t, runner));
    await t.test(`reports of ${kind} with ${setup}`, (t) => checkReports(t, runner, setup));
    await t.test(`authors of ${kind} with ${setup}`, (t) => checkAuthors(t, runner, setup));
  }

  await t.test('the clock skip', async (t) => {
    // The planted bugs mostly wait.
    t.jobs = 4;
    for (const kind of ['jest', 'mocha', 'node', 'vitest'] as const)
      t.test(kind, async (t) => {
        await checkSkipping(t, path, kind);
        await checkVerdicts(t, kind, path);
        await checkSetups(t, path, kind);
      });
  });

  await t.test('a block that jest retries keeps what its beforeAll has written', async () => {
    cpSync(join(CONSUMERS, 'jest-retry'), join(path, 'jest-retry'), { recursive: true });
    run(join(path, 'jest-retry'), 'npm', 'test', '--silent');
  });

  for (const project of readdirSync(CONSUMERS).filter((name) => !ALREADY_RUN.includes(name))) {
    await t.test(`the tests of the project ${project} pass`, FULL_RUN_ONLY, async () => {
      cpSync(join(CONSUMERS, project), join(path, project), { recursive: true });
      run(join(path, project), 'npm', 'test', '--silent');
    });
  }

  const noBun = spawnSync('bun', ['--version']).status !== 0 && 'there is no Bun';
  await t.test(
    'the lifecycle and the preset work with Bun',
    { skip: FULL_RUN_ONLY.skip || noBun },
    async () => {
      for (const name of ['lifecycle', 'register']) run(join(path, name), 'node', 'run.js', 'bun');
    },
  );
});
