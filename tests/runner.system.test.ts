import { spawnSync } from 'node:child_process';
import t from 'tap';
import { ROOT, USER_ENV } from './helpers/packed.js';

t.test('the runner ends a hanging test, and names it and its file', async (t) => {
  const args = ['scripts/test.mjs', 'tests/console/format.test.ts', 'tests/fixtures/hanging.ts'];
  const options = {
    cwd: ROOT,
    env: { ...USER_ENV, JOBS: '1', TAP_TIMEOUT: '15' },
    encoding: 'utf8',
  } as const;
  t.matchStrict(spawnSync(process.execPath, args, options), {
    status: 1,
    stdout: /^ok 1 .*^not ok 2 .*timeout.*: blocks the event loop$/ms,
  });
});
