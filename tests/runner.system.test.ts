import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { ROOT, USER_ENV } from './helpers/packed.js';

t.test('the runner waits for a file to load, but ends and names a hanging test', async (t) => {
  const args = ['scripts/test.mjs', 'tests/console/format.test.ts', 'tests/fixtures/hanging.ts'];
  const options = {
    cwd: ROOT,
    env: { ...USER_ENV, JOBS: '1', LOADING_SECONDS: '8', TAP_TIMEOUT: '7' },
    encoding: 'utf8',
  } as const;
  t.matchStrict(spawnSync(process.execPath, args, options), {
    status: 1,
    stdout: /^ok 1 .*^not ok 2 .*timeout.*: blocks the event loop$/ms,
  });
});

t.test(
  'the long run has the slow tests of a quick file, and does not repeat the others',
  async (t) => {
    const env = { ...USER_ENV, LONG_RUN: '', FULL_RUN: '', TREE_SEED: '' };
    const testsOf = (...args: string[]) =>
      execFileSync(process.execPath, ['scripts/test.mjs', '--long', ...args], { cwd: ROOT, env })
        .toString()
        .match(/(?<=^ok \d+ - ).*(?= # time)/gm);
    const file = 'tests/server/execution/blocking.test.ts';
    const source = readFileSync(join(ROOT, file), 'utf8');
    const all = testsOf(file);
    const slow = all.filter((name) => source.includes(`slowTest('${name}'`));
    t.ok(slow.length > 0 && slow.length < all.length, 'the file has both kinds');
    t.strictSame(testsOf(dirname(file)), slow);
  },
);
