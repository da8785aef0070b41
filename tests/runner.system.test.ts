import { spawnSync } from 'node:child_process';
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
