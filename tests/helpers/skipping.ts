/** Runs tests/fixtures/skip/suite.cjs under a test runner, with the clock `skip`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { ROOT } from './packed.js';
import { project } from './project.js';

const TO_FAKE = "['Date', 'setTimeout', 'clearTimeout']";
const RUNNERS = {
  jest: {
    command:
      'npx jest --preset=valkey-ts --transform={} --verbose -i skip.test.cjs --testMatch=**/*.cjs',
    file: 'skip.test.cjs',
    code: `require('./suite.cjs')({ test: (name, run) => test(name, () => run(), 30000), after: afterAll, limited: (name, ms, run) => test(name, run, ms),
      load: () => require('node:fs/promises').readFile(__filename),
      fakes: () => (jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] }), { advance: jest.advanceTimersByTime, end: jest.useRealTimers }) });`,
    summary: /Tests: +1 failed, 3 passed/,
  },
  mocha: {
    command: 'npx mocha --require valkey-ts/register --timeout 30000 skip.test.cjs',
    file: 'skip.test.cjs',
    code: `require('./suite.cjs')({ test: (name, run) => it(name, () => run()), after, limited: (name, ms, run) => it(name, run).timeout(ms), load: () => import('./late.mjs'),
      fakes: () => { const clock = require('sinon').useFakeTimers({ now: Date.now(), toFake: ${TO_FAKE} }); return { advance: clock.tick, end: clock.restore }; } });`,
    summary: /3 passing \(\d+m?s\)\s+1 failing/,
  },
  node: {
    command: 'node --import valkey-ts/register --test skip.test.cjs',
    file: 'skip.test.cjs',
    code: `const { after, test } = require('node:test');
      require('./suite.cjs')({ test, after, limited: (name, timeout, run) => test(name, { timeout }, run), load: () => import('./late.mjs'),
        fakes: ({ mock: { timers } }) => (timers.enable({ apis: ['Date', 'setTimeout'], now: Date.now() }), { advance: (ms) => timers.tick(ms), end: () => timers.reset() }) });`,
    summary: /pass 3\n.* fail 0\n.* cancelled 1/,
  },
  vitest: {
    command: 'npx vitest run --reporter=verbose',
    file: 'skip.test.mjs',
    code: `import { afterAll, test, vi } from 'vitest'; import suite from './suite.cjs';
      suite({ test: (name, run) => test(name, () => run(), 30000), after: afterAll, limited: (name, ms, run) => test(name, run, ms), load: () => import('./late.mjs'), waitFor: vi.waitFor,
        fakes: () => (vi.useFakeTimers({ toFake: ${TO_FAKE} }), { advance: vi.advanceTimersByTime, end: vi.useRealTimers }) });`,
    summary: /Tests +1 failed \| 3 passed/,
  },
};

/** @param installed - A project that has the runners. */
export async function checkSkipping(
  t: Test,
  installed: string,
  kind: keyof typeof RUNNERS,
): Promise<void> {
  const { code, command, file, summary } = RUNNERS[kind];
  const files = {
    [file]: code,
    'suite.cjs': readFileSync(join(ROOT, 'tests/fixtures/skip/suite.cjs'), 'utf8'),
    'late.mjs': 'export {}',
    'package.json': {},
    'vitest.config.mjs':
      "import 'valkey-ts/register'; export default { test: { setupFiles: ['valkey-ts/register'] } }",
  };
  const { run } = project(t, files, join(installed, `skip-${kind}`));
  const { stderr, stdout } = await run(command.split(' '), {
    NO_COLOR: '1',
    VALKEY_TS_CLOCK: 'skip',
  });
  const output = stdout + stderr;
  t.matchStrict(output, summary);
  t.match(output, /time(d )?out.* 700 ?ms/i);
  t.notMatch(
    output,
    /(?<![\d.])(\d{6,}(\.\d+)? ?ms|\d{4,}(\.\d+)? ?s\b)/,
    'the durations are real',
  );
}
