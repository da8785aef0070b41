/**
 * Where each test runner's tests begin and end, for resets and for reports. `--full` adds every version and option that the docs
 * claim. consumers.system.test.ts has the current runners.
 */
import t, { type Test } from 'tap';
import { FULL_RUN_ONLY, IS_FULL_RUN } from '../helpers/long-run.js';
import { emptyProject, offline, pack, projectWith, run } from '../helpers/packed.js';
import {
  checkAuthors,
  checkBoundaries,
  checkConcurrent,
  checkReports,
  type Runner,
  runFailures,
} from '../helpers/runners.js';

const tarball = pack(t);

/** With the options that change the order of hooks, or where tests run. */
const VITEST = [
  ['--sequence.hooks=list'],
  ['--sequence.hooks=parallel', '--pool=threads'],
  ['--sequence.hooks=stack', '--no-isolate', '--no-file-parallelism'],
];
const VITEST_VM = [...VITEST, ['--pool=vmThreads'], ['--pool=vmForks']];
const JEST = [['--maxWorkers=2'], ['--runInBand'], ['--env=jsdom']];
const MOCHA = [[], ['--parallel']];
const MATRIX = [
  ['vitest@1.6.1', VITEST],
  ['vitest@2.1.9', VITEST],
  ['vitest@3.2.7 vite@6', VITEST_VM],
  ['vitest@4.1.12 vite@6', VITEST_VM],
  ['vitest@5.1.2', VITEST_VM],
  ['jest@29.7.0 jest-environment-jsdom@29.7.0', JEST],
  ['jest@30.5.2 jest-environment-jsdom@30.5.2', JEST],
  ['mocha@10.8.2', MOCHA],
  ['mocha@11.8.0', MOCHA],
  ['mocha@12.0.3', MOCHA],
] as const;

async function check(t: Test, runner: Runner, isThorough: boolean) {
  await t.test('resets', (t) => checkBoundaries(t, runner));
  await t.test('reports of the preset', (t) => checkReports(t, runner, 'preset'));
  await t.test('reports of exec', async (t) => {
    const result = await checkReports(t, runner, 'exec');
    if (isThorough) t.strictSame(result, (await runFailures(t, runner, 'exec', '')).result);
  });
  for (const setup of ['exec', 'preset'] as const)
    await t.test(`authors under ${setup}`, (t) => checkAuthors(t, runner, setup));
  if (isThorough && (runner.kind === 'jest' || runner.kind === 'vitest'))
    await t.test('concurrent tests', (t) => checkConcurrent(t, runner));
  for (const setup of isThorough ? (['useServer', 'isolate'] as const) : [])
    await t.test(`reports with ${setup}`, (t) => checkReports(t, runner, setup));
}

t.test('node:test', (t) =>
  check(t, { kind: 'node', installed: projectWith(t, tarball) }, IS_FULL_RUN),
);

for (const [packages, variants] of MATRIX) {
  const skip = FULL_RUN_ONLY.skip || offline();
  t.test(packages, { skip }, async (t) => {
    const installed = emptyProject(t);
    const kind = packages.split('@')[0] as Runner['kind'];
    run(
      installed,
      'npm',
      'install',
      '--no-audit',
      '--loglevel=error',
      'ioredis@5',
      tarball,
      ...packages.split(' '),
    );
    for (const [i, flags] of variants.entries())
      await t.test(flags.join(' ') || 'default', (t) =>
        check(t, { flags, installed, kind }, i === 0),
      );
  });
}
