/** Runs the suites of tests/fixtures/runners under each test runner. */
import { cpSync, existsSync, mkdtempSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { ROOT } from './packed.js';
import { freePort } from './ports.js';
import { exec, project } from './project.js';
import { linesOf, recordingIn } from './reports.js';

const GLOBALS = 'afterAll, afterEach, beforeAll, beforeEach, describe';
const RENAMED = 'afterAll: after, afterEach, beforeAll: before, beforeEach, describe';
const REQUIRE =
  "import { createRequire } from 'node:module'; const require = createRequire(import.meta.url);";
/** Long enough for a request on a loaded machine. */
const SLOW_MS = 2000;
const LIMIT = '120000';

/** `head` defines `api` and `useServer`. `failures` are the cases of failures.cjs that only this runner has. */
const RUNNERS = {
  node: {
    extension: 'cjs',
    command: ['--test', '--test-reporter=tap'],
    preset: ['--require=valkey-ts/register'],
    counts: /^# (pass|fail|cancelled|skipped|todo) \d+/gm,
    failures: [],
    head: `const { after, afterEach, before, beforeEach, describe, test } = require('node:test');
      const useServer = (options) => require('valkey-ts/node-test').useServer(options);
      const api = { ${RENAMED}, test, equal: require('node:assert').deepStrictEqual, body: (run) => (t) => run(t),
        slow: (name, run) => test(name, { timeout: ${SLOW_MS} }, run), expected: test.todo, finally: (t, run) => t.after(run) };`,
  },
  mocha: {
    extension: 'cjs',
    command: ['../node_modules/mocha/bin/mocha.js', '--timeout', LIMIT],
    preset: ['--require=valkey-ts/register'],
    counts: /\d+ (passing|failing|pending)/g,
    failures: ['retried'],
    head: `const useServer = (options) => require('valkey-ts/mocha').useServer(options);
      const api = { ${RENAMED}, test: it, body: (run) => run, retried: (name, run) => it(name, run).retries(1),
        equal: (actual, expected) => { throw Object.assign(new Error('as in chai'), { actual, expected, showDiff: true }); },
        slow: (name, run) => it(name, run).timeout(${SLOW_MS}) };`,
  },
  jest: {
    extension: 'js',
    command: ['../node_modules/jest/bin/jest.js', '--testTimeout', LIMIT, '--transform={}'],
    preset: ['--preset=valkey-ts'],
    counts: /^Tests: .*/gm,
    failures: ['retried', 'late'],
    head: `const useServer = (options) => require('valkey-ts/jest').useServer(options);
      const api = { ${GLOBALS}, test, body: (run) => run, equal: (a, b) => expect(a).toEqual(b), expected: test.failing,
        slow: (name, run) => test(name, run, ${SLOW_MS}),
        late: (name, run) => test(name, () => { expect.assertions(1); return run(); }),
        retried: (name, run) => describe('retry', () => {
          beforeAll(() => void jest.retryTimes(1));
          afterAll(() => void jest.retryTimes(0));
          test(name, run);
        }) };`,
  },
  vitest: {
    extension: 'mjs',
    command: [
      '../node_modules/vitest/vitest.mjs',
      'run',
      `--testTimeout=${LIMIT}`,
      `--hookTimeout=${LIMIT}`,
    ],
    preset: ['--config=preset.config.mjs'],
    counts: /^ +Tests .*/gm,
    failures: ['retried', 'soft'],
    head: `import * as vitest from 'vitest'; ${REQUIRE}
      const { useServer } = process.env.USES_SERVER ? await import('valkey-ts/vitest') : {};
      const { ${GLOBALS}, expect, test } = vitest;
      const api = { ${GLOBALS}, test, body: (run) => () => run(), equal: (a, b) => expect(a).toEqual(b), expected: test.fails,
        slow: (name, run) => test(name, run, ${SLOW_MS}), finally: (_, run) => vitest.onTestFinished(run),
        retried: (name, run, declare = test) => describe('retry', { retry: 1 }, () => declare(name, run)),
        soft: (name, write) => test(name, async () => {
          await write('soft');
          expect.soft('boom').toBe('soft');
          await write('softer');
          expect.soft('boom').toBe('softer');
        }),
        surround(seed, cleanUp) {
          const around = (name) => async (run) => { await seed(name)(); await run(); await cleanUp(name + ' cleanup')(); };
          vitest.aroundEach?.(around('around'));
          const extended = test.extend({ auto: [({}, use) => around('auto')(use), { auto: true }] });
          return { extended, seeds: vitest.aroundEach ? ['around', 'auto'] : ['auto'] };
        } };`,
  },
};

export interface Runner {
  readonly kind: keyof typeof RUNNERS;
  /** A project that has the runner, ioredis and the package. */
  readonly installed: string;
  readonly flags?: readonly string[];
}

function prepare(t: Test, { flags = [], installed, kind }: Runner) {
  const { command, extension, head } = RUNNERS[kind];
  const config = "export default { test: { setupFiles: ['valkey-ts/register'] } };";
  // vitest 3 loads no setup file from outside the nearest package.
  const files = kind === 'vitest' ? { 'preset.config.mjs': config } : { 'package.json': {} };
  const { cwd, run, write } = project(t, files, mkdtempSync(join(installed, 'suite-')));
  cpSync(join(ROOT, 'tests/fixtures/runners'), cwd, { recursive: true });
  const file = (name: string, body: string) => {
    write(`${name}.test.${extension}`, `${head}\n${body}\n`);
    return `${name}.test.${extension}`;
  };
  return { cwd, file, run, words: [process.execPath, ...command, ...flags] };
}

/** Resets must surround all hooks and fixtures of each attempt. */
export async function checkBoundaries(t: Test, runner: Runner): Promise<void> {
  const { file, run, words } = prepare(t, runner);
  const name = file('boundaries', "require('./boundaries.cjs')(api, useServer);");
  const { code, stderr, stdout } = await run([...words, name], { NO_COLOR: 1, USES_SERVER: 1 });
  t.equal(code, 0, { output: stdout + stderr });
  t.match(`${(stdout + stderr).match(RUNNERS[runner.kind].counts)}`, /pass 9|(9|1\d|2\d) pass/);
  t.notMatch(stdout + stderr, /valkey-ts: /);
}

const FAILURES = [
  'body',
  'silent',
  'text',
  'slow',
  'beforeEach',
  'afterEach',
  'beforeAll',
  'afterAll',
];
const ERRORS = {
  body: /^[-+] +"?count"?: 1[\s\S]*\n {4}at .*failures\.cjs:\d+:\d+/m,
  slow: /time(d )?out/i,
  text: /boom text/,
  late: /Expected one assertion/,
  soft: /to be 'soft'[\s\S]*to be 'softer'/,
};
/** A worker beside the failing one, whose commands are in no report. */
const BUSY = `const redis = new (require('ioredis'))(process.env.REDIS_URL);
  api.test('busy', async () => {
    for (let i = 0; i < 200; i++) await redis.incr('busy').then(() => new Promise((next) => setTimeout(next, 10)));
    await redis.del('busy');
    await redis.quit();
  });`;

export type Setup = 'exec' | 'isolate' | 'preset' | 'useServer';

/** @returns The exit code, and the runner's counts of tests. */
export async function runFailures(t: Test, runner: Runner, setup: Setup, reports = 'reports') {
  const { cwd, file, run, words } = prepare(t, runner);
  const { counts, preset } = RUNNERS[runner.kind];
  const first =
    setup === 'useServer' ? 'useServer({ reset: false, addresses: process.env.REDIS_URL });' : '';
  const names = [file('failures', `${first} require('./failures.cjs')(api);`)];
  if (setup === 'exec') names.push(file('busy', BUSY));
  const before = { exec: exec('--'), isolate: exec('--isolate', '--') }[setup] ?? [];
  const { code, stderr, stdout } = await run(
    [...before, ...words, ...(setup === 'preset' ? preset : []), ...names],
    {
      NO_COLOR: 1,
      REDIS_URL: `redis://127.0.0.1:${await freePort()}`,
      USES_SERVER: first && 1,
      VALKEY_TS_REPORT: reports,
    },
  );
  const output = stdout + stderr;
  return { cwd, output, result: { code, counts: output.match(counts) } };
}

/** Concurrent tests may see each other's commands, but each has its own verdict, and its data from before any cleanup. */
export async function checkConcurrent(t: Test, runner: Runner): Promise<void> {
  const { cwd, file, run, words } = prepare(t, runner);
  const name = file(
    'concurrent',
    `const redis = new (require('ioredis'))();
    api.afterAll(() => redis.flushall().then(() => redis.quit()));
    api.describe('first', () => {
      api.afterEach(() => redis.del('second'));
      api.test('alone', () => redis.ping().then(() => redis.ping()).then(() => {}));
    });
    for (const name of ['first', 'second']) {
      api.test.concurrent(name, async () => {
        await redis.set(name, 'x');
        if (name === 'second') throw new Error('boom');
      });
    }`,
  );
  await run(exec('--', ...words, name), { VALKEY_TS_REPORT: 'reports' });
  t.strictSame(readdirSync(join(cwd, 'reports')), ['second.html']);
  const { keys } = recordingIn(join(cwd, 'reports/second.html'));
  t.ok(keys.some((key) => key.name === 'second'));
}

/** Each failure of failures.cjs must have one report, with only its own commands, and the data before the cleanup. */
export async function checkReports(t: Test, runner: Runner, setup: Setup) {
  const { cwd, output, result } = await runFailures(t, runner, setup);
  const directory = join(cwd, 'reports');
  const files = existsSync(directory) ? readdirSync(directory) : [];
  const reports = files.map((name) => recordingIn(join(directory, name)));
  const names = [...FAILURES, ...RUNNERS[runner.kind].failures];
  const titles = reports.map(({ title }) => title);
  t.equal(reports.length, names.length, { output, titles });
  t.equal(output.match(/valkey-ts: the report of .* is file:/g)?.length, names.length, { output });
  t.notMatch(output, /cannot follow|whole run/);
  for (const name of names) {
    const report = reports.find(({ title }) => new RegExp(`^all .*\\b${name}\\b`).test(title));
    const written = { silent: [], soft: ['soft', 'softer'] }[name] ?? [name];
    const commands = report?.events?.filter(
      ({ words }) => words?.[0] === 'set' || words?.[0] === 'incr',
    );
    t.matchStrict(
      report?.failure,
      ERRORS[name] ?? new RegExp(`boom ${name}\\n {4}at .*failures\\.cjs:\\d+`),
      name,
    );
    t.strictSame(
      commands?.map(({ words }) => words[1]),
      written,
      name,
    );
    const keys = report?.keys
      .map((key) => key.name)
      .filter((key) => names.includes(key) && (key === name || key !== 'afterAll'));
    t.strictSame(keys, written.slice(0, 1), name);
  }
  return result;
}

/** A report names the author of each write, and goes when its test passes. */
export async function checkAuthors(t: Test, runner: Runner, setup: 'exec' | 'preset') {
  const { cwd, file, run, words } = prepare(t, runner);
  const name = file('authors', "require('./authors.cjs')(api);");
  const command =
    setup === 'exec'
      ? exec('--', ...words, name)
      : [...words, ...RUNNERS[runner.kind].preset, name];
  const env = { REDIS_URL: `redis://127.0.0.1:${await freePort()}`, VALKEY_TS_REPORT: 'reports' };
  await run(command, env);
  const linesIn = (title) =>
    recordingIn(join(cwd, `reports/${title}.html`)).histories.flatMap(linesOf);
  t.strictSame(linesIn('adds'), [
    'a hook: set counter 40: none > 40',
    'the earlier test "fills": incrby counter 10: 40 > 50',
    'this test: get counter: 50',
    'this test: incrby counter 10: 50 > 60',
    'this test: get counter: 60',
  ]);
  t.strictSame(linesIn('misses'), ['this test: get profile: none']);
  t.strictSame(linesIn('forgets'), [
    'this test: set name old: none > old',
    'this test: get name: old',
    'this test, during the later test "follows", late: set name new: old > new',
  ]);
  // mocha gives its verdict before the cleanup.
  const cleanup = runner.kind === 'mocha' ? [] : ['a hook, late: del name: hooked > none'];
  const hooked = [
    'a hook: set name hooked: own > hooked',
    'this test: get name: hooked',
    ...cleanup,
  ];
  t.strictSame(linesIn('block-hooked').slice(-hooked.length), hooked);
  t.equal((await run(command, { ...env, IS_FIXED: 1 })).code, 0);
  t.strictSame(readdirSync(join(cwd, 'reports')), ['earlier']);
}
