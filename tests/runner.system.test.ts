import { spawnSync } from 'node:child_process';
import t from 'tap';
import { ROOT, USER_ENV } from './helpers/packed.js';

t.test('the runner ends a hanging test, and names it', async (t) => {
  const args = ['scripts/test.mjs', 'tests/fixtures/hanging.ts'];
  const options = { cwd: ROOT, env: { ...USER_ENV, TAP_TIMEOUT: '15' }, encoding: 'utf8' } as const;
  t.matchStrict(spawnSync(process.execPath, args, options), {
    status: 1,
    stdout: /^not ok - timeout.*: blocks the event loop$/m,
  });
});
