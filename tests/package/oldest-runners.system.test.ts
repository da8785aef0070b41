/** The oldest supported test runners. Naming this file with `--long` runs one or two projects for each. */

import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { FULL_RUN_ONLY, IS_FULL_RUN, LONG_RUN_ONLY } from '../helpers/long-run.js';
import { lockedProject, offline, pack, ROOT, run } from '../helpers/packed.js';
import { checkVerdicts } from '../helpers/skipping.js';

const CONSUMERS = join(ROOT, 'tests/fixtures/consumers');
const tarball = pack(t);
const skip = LONG_RUN_ONLY.skip || offline();

/**
 * The oldest vitest for each pool. Before 3.1 the vm pools keep no reference to a CommonJS module that they have linked,
 * and Node crashes if V8 collects it before it is evaluated, whichever package it belongs to.
 */
const OLDEST_VITEST = { 'vitest-1': ['forks', 'threads'], 'vitest-3': ['vmForks', 'vmThreads'] };

for (const [name, pools] of Object.entries(OLDEST_VITEST)) {
  t.test(`the package works with ioredis 5.0.0 and ${name}`, { skip }, async (t) => {
    const path = lockedProject(t, name, tarball);
    const project = join(path, 'pools');
    cpSync(join(CONSUMERS, 'vitest-pools'), project, { recursive: true });
    for (const pool of IS_FULL_RUN ? pools : pools.slice(0, 1)) {
      t.match(run(project, 'npm', 'run', 'vitest', '--', `--pool=${pool}`), /2 passed/, pool);
    }
    await t.test('the clock skip', FULL_RUN_ONLY, (t) => checkVerdicts(t, 'vitest', path));
    await t.test('--isolate', FULL_RUN_ONLY, async () => {
      cpSync(join(CONSUMERS, 'isolate'), join(path, 'isolate'), { recursive: true });
      run(join(path, 'isolate'), 'node', 'run.js', 'vitest', 'vitest-threads');
    });
  });
}

t.test('the projects for jest pass with jest 29, in node and jsdom', { skip }, async (t) => {
  const path = lockedProject(t, 'jest-29', tarball);
  // jest 29 cannot retry a block.
  const projects = IS_FULL_RUN
    ? ['one-engine', ...readdirSync(CONSUMERS).filter((name) => /^jest-(?!retry)/.test(name))]
    : ['jest-hooks', 'jest-realms'];
  for (const project of projects) {
    await t.test(project, async () => {
      cpSync(join(CONSUMERS, project), join(path, project), { recursive: true });
      run(
        join(path, project),
        'npm',
        'run',
        project === 'one-engine' ? 'jest' : 'test',
        '--silent',
      );
    });
  }
  await t.test('lifecycle', FULL_RUN_ONLY, async () => {
    cpSync(join(CONSUMERS, 'lifecycle'), join(path, 'lifecycle'), { recursive: true });
    run(join(path, 'lifecycle'), 'node', 'run.js', 'jest');
  });
});
