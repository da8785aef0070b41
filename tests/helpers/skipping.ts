/** Runs the suites of tests/fixtures/skip under a test runner, with the clock `skip`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { IS_FULL_RUN } from './long-run.js';
import { ROOT } from './packed.js';
import { project } from './project.js';

const TO_FAKE = "['Date', 'setTimeout', 'clearTimeout']";
const RUNNERS = {
  jest: {
    command:
      'npx jest --preset=valkey-ts --transform={} --verbose -i skip.test.cjs --testMatch=**/*.cjs',
    file: 'skip.test.cjs',
    code: `require('./suite.cjs')({ test: (name, run) => test(name, () => run(), 1e8), after: afterAll, limited: (name, ms, run) => test(name, run, ms),
      load: () => require('node:fs/promises').readFile(__filename),
      fakes: () => (jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] }), { advance: jest.advanceTimersByTime, end: jest.useRealTimers }) });`,
    summary: /Tests: +1 failed, 4 passed/,
  },
  mocha: {
    command: 'npx mocha --require valkey-ts/register --timeout 100000000 skip.test.cjs',
    file: 'skip.test.cjs',
    code: `require('./suite.cjs')({ test: (name, run) => it(name, () => run()), after, limited: (name, ms, run) => it(name, run).timeout(ms), load: () => import('./late.mjs'),
      fakes: () => { const clock = require('sinon').useFakeTimers({ now: Date.now(), toFake: ${TO_FAKE} }); return { advance: clock.tick, end: clock.restore }; } });`,
    summary: /4 passing \(\d+m?s\)\s+1 failing/,
  },
  node: {
    command: 'node --import valkey-ts/register --test skip.test.cjs',
    file: 'skip.test.cjs',
    code: `const { after, test } = require('node:test');
      require('./suite.cjs')({ test, after, limited: (name, timeout, run) => test(name, { timeout }, run), load: () => import('./late.mjs'),
        fakes: ({ mock: { timers } }) => (timers.enable({ apis: ['Date', 'setTimeout'], now: Date.now() }), { advance: (ms) => timers.tick(ms), end: () => timers.reset() }) });`,
    summary: /pass 4\n.* fail 0\n.* cancelled 1/,
  },
  vitest: {
    command: 'npx vitest run --reporter=verbose',
    file: 'skip.test.mjs',
    code: `import { afterAll, test, vi } from 'vitest'; import suite from './suite.cjs';
      suite({ test: (name, run) => test(name, () => run(), 1e8), after: afterAll, limited: (name, ms, run) => test(name, run, ms), load: () => import('./late.mjs'), waitFor: vi.waitFor,
        freezeDate: () => vi.setSystemTime(0).useRealTimers(),
        fakes: () => (vi.useFakeTimers({ toFake: ${TO_FAKE} }), { advance: vi.advanceTimersByTime, end: vi.useRealTimers }) });`,
    summary: /Tests +1 failed \| 4 passed/,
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
  t.strictSame(output.match(/valkey-ts: .*/g), [`valkey-ts: ${file}: skipped 3.0 h`]);
}

/** vitest 3 loads no setup file from above the project's directory. */
const VITEST_FILES = {
  'setup.mjs': "import 'valkey-ts/register';",
  'vitest.config.mjs': "export default { test: { setupFiles: ['./setup.mjs'] } }",
};
const verdictsOfJest = (text) =>
  JSON.parse(text).testResults[0].assertionResults.map(({ status, title }) => [
    title,
    status === 'passed',
  ]);
/** Each writes its verdicts to the file `verdicts`. */
const FOR_PLANTED = {
  jest: {
    flags: '--json --outputFile=verdicts',
    code: `require('./planted.cjs')({ after: afterAll, polls: {}, test: (name, ms, run) => test(name, run, ms),
      afterHook: (name, ms, run) => describe('block', () => { beforeEach(run, ms); test(name, () => {}); }) });`,
    read: verdictsOfJest,
  },
  mocha: {
    flags: '--exit --reporter json --reporter-option output=verdicts',
    code: `require('./planted.cjs')({ after, polls: {}, test: (name, ms, run) => it(name, run).timeout(ms),
      afterHook: (name, ms, run) => describe('block', () => { beforeEach(function () { this.timeout(ms); return run(); }); it(name, () => {}); }) });`,
    read(text) {
      const { failures, passes } = JSON.parse(text);
      const nameOf = ({ title }) => /(sound|planted): [^"]*/.exec(title)?.[0];
      return [...passes, ...failures].map((one) => [nameOf(one), passes.includes(one)]);
    },
  },
  node: {
    flags: '--test-reporter=tap --test-reporter-destination=verdicts',
    code: `const { after, beforeEach, describe, test } = require('node:test');
      let context;
      require('./planted.cjs')({ after, polls: { waitFor: (check, timeout) => context.waitFor(check, { timeout }) },
        test: (name, timeout, run) => test(name, { timeout }, (t) => ((context = t), run())),
        afterHook: (name, timeout, run) => describe('block', () => { beforeEach(run, { timeout }); test(name, () => {}); }) });`,
    read: (text) =>
      [...text.matchAll(/(not )?ok \d+ - ((?:sound|planted): .*)/g)].map(([, not, name]) => [
        name,
        !not,
      ]),
  },
  vitest: {
    flags: '--reporter=json --outputFile=verdicts',
    code: `import { afterAll, beforeEach, describe, expect, test, vi } from 'vitest'; import planted from './planted.cjs';
      planted({ after: afterAll, test: (name, ms, run) => test(name, run, ms),
        polls: { waitFor: vi.waitFor, ...(expect.poll && { poll: (check, timeout) => expect.poll(check, { timeout }).toBeUndefined() }) },
        afterHook: (name, ms, run) => describe('block', () => { beforeEach(run, ms); test(name, () => {}); }) });`,
    read: verdictsOfJest,
  },
};

/** Exactly the tests with a planted bug fail. The full run shows that in real time too. */
export async function checkVerdicts(
  t: Test,
  kind: keyof typeof RUNNERS,
  installed?: string,
): Promise<void> {
  const { command, file } = RUNNERS[kind];
  const { code, flags, read } = FOR_PLANTED[kind];
  const files = {
    [file]: code,
    'planted.cjs': readFileSync(join(ROOT, 'tests/fixtures/skip/planted.cjs'), 'utf8'),
    'package.json': {},
    ...VITEST_FILES,
  };
  const { cwd, run } = project(t, files, installed && join(installed, `planted-${kind}`));
  const words = command.split(' ');
  for (const clock of IS_FULL_RUN ? ['skip', 'timers'] : ['skip']) {
    await run(words.toSpliced(kind === 'node' ? 1 : words.length, 0, ...flags.split(' ')), {
      VALKEY_TS_CLOCK: clock,
    });
    const verdicts = read(readFileSync(join(cwd, 'verdicts'), 'utf8'));
    t.ok(verdicts.length >= 44, `${verdicts.length} tests have run`);
    t.strictSame(
      verdicts.filter(([name, passes]) => passes !== name.startsWith('sound')),
      [],
      clock,
    );
  }
}

/** `useServer` comes after the imports, and the preset may be in Node's options. */
export async function checkSetups(
  t: Test,
  installed: string,
  kind: keyof typeof RUNNERS,
): Promise<void> {
  const { command, file } = RUNNERS[kind];
  const head = {
    jest: "const { useServer } = require('valkey-ts/jest');",
    mocha: "const { useServer } = require('valkey-ts/mocha'); const test = it;",
    node: "const { useServer } = require('valkey-ts/node-test'); const { test } = require('node:test');",
    vitest: "import { useServer } from 'valkey-ts/vitest'; import { test } from 'vitest';",
  };
  const files = {
    [file]: `const Kept = Date; ${head[kind]}
      useServer({ clock: 'skip' });
      test('one Date', async () => {
        const start = new Kept();
        await new Promise((done) => setTimeout(done, 3000));
        if (Kept !== Date || start.constructor !== Kept || new Kept() - start < 2990) throw new Error('another Date');
      });`,
    'package.json': {},
    ...VITEST_FILES,
  };
  const { run, write } = project(t, files, join(installed, `setups-${kind}`));
  const { code, stderr, stdout } = await run(command.split(' '));
  t.matchStrict({ code, output: stdout + stderr }, { code: 0, output: /skipped [23]\.\d s/ });
  if (kind === 'jest') {
    write(file, "/** @jest-environment jsdom */ test('hangs', () => new Promise(() => {}), 700);");
    const { stderr } = await run(command.split(' '), { VALKEY_TS_CLOCK: 'skip' });
    t.matchStrict(stderr, /skipped 0\.0 s/, 'a limit alone causes no jump, in a window too');
  }
  const env = { NODE_OPTIONS: '--require valkey-ts/register', VALKEY_TS_CLOCK: 'skip' };
  if (kind === 'node') return;
  if (kind === 'mocha') {
    write(file, "it('waits', () => new Promise((done) => setTimeout(done, 3000))).timeout(9000);");
    const { stderr } = await run(['npx', 'mocha', file], env);
    return void t.matchStrict(stderr, /^valkey-ts: \S+: skipped [23]\.\d s\n$/);
  }
  t.matchStrict(await run(command.split(' '), env), {
    code: 1,
    stderr: /must load the preset themselves/,
  });
}
