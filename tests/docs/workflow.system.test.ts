/** The GitHub workflow of docs/recipes.md, before and after its change, and the steps of this repository's workflows. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { parse } from 'yaml';
import { emptyProject, ROOT, run } from '../helpers/packed.js';
import {
  exec,
  needsOwnNetwork,
  needsPython,
  OWN_NETWORK,
  project,
  VALKEY_TS,
} from '../helpers/project.js';
import { blocksOf, read } from './pages.js';

const { code } = blocksOf('docs/recipes.md').find(({ language }) => language === 'diff');
const [before, after] = [/^\+.*\n/gm, /^-.*\n/gm].map((lines) =>
  code.replace(lines, '').replace(/^./gm, ''),
);
const skip = spawnSync('actionlint', ['--version']).status !== 0 && 'there is no actionlint';

t.test('both versions pass actionlint', { skip }, async (t) => {
  for (const input of [before, after]) {
    const { status, stdout } = spawnSync('actionlint', ['-'], { input, encoding: 'utf8' });
    t.strictSame({ status, stdout }, { status: 0, stdout: '' });
  }
});

t.test(
  'init and exec replace the service, and provide its client',
  needsOwnNetwork(),
  async (t) => {
    const path = '.github/workflows/test.yml';
    const { run } = project(t, { [path]: before });
    t.equal((await run([...VALKEY_TS, 'init', path])).code, 0);
    const { stdout } = await run([...OWN_NETWORK, ...exec('--', 'redis-cli', 'info', 'server')]);
    t.match(stdout, /redis_version:7\.2\./);
  },
);

const [ci, release] = ['ci', 'release'].map((name) => parse(read(`.github/workflows/${name}.yml`)));
/** Runs the script of a step as GitHub's `shell: bash` does. */
const runStep = (cwd: string, script: string, variable: string) =>
  run(cwd, 'env', variable, 'bash', '-eo', 'pipefail', '-c', script);

t.test('a release needs the tests and every build', async (t) => {
  const { publish, ...others } = release.jobs;
  t.equal(others.tests.uses, './.github/workflows/ci.yml');
  t.strictSame([publish.needs, publish.if], [Object.keys(others), undefined]);
});

t.test('the daily run has a job for each part', async (t) => {
  const parts = JSON.parse(/\[.*?\]/.exec(ci.jobs.all.strategy.matrix.part)[0]);
  t.equal(`${parts.join(' ')}\n`, run(ROOT, process.execPath, 'scripts/test-parts.mjs'));
});

t.test('the hosted step for exec passes here', async (t) => {
  const step = ci.jobs.library.steps.find(({ name }) => name?.startsWith('exec'));
  const cwd = join(ROOT, step['working-directory']);
  const output = runStep(cwd, step.run, `RUNNER_TEMP=${emptyProject(t)}`);
  t.equal(output.match(/^visits: 1$/gm).length, 4);
});

t.test('only a change of pages alone gets fewer tests', async (t) => {
  const { run: script } = ci.jobs.changes.steps.at(-1);
  const [clone, output] = [emptyProject(t), join(emptyProject(t), 'output')];
  const git = (...args: string[]) =>
    run(clone, 'git', '-c', 'user.name=test', '-c', 'user.email=test@localhost', ...args);
  const isOnlyManual = (...files: string[]) => {
    for (const file of files) {
      mkdirSync(dirname(join(clone, file)), { recursive: true });
      writeFileSync(join(clone, file), files.join());
    }
    git('add', ...files);
    git('commit', '-qm.');
    writeFileSync(output, '');
    runStep(clone, script, `GITHUB_OUTPUT=${output}`);
    return readFileSync(output, 'utf8') === 'only-manual=yes\n';
  };
  git('init', '-q');
  git('commit', '-qm.', '--allow-empty');
  t.equal(
    isOnlyManual('README.md', 'docs/exec.md', 'docs/development/benchmarks.md', 'tests/README.md'),
    true,
  );
  for (const file of ['cli/main.ts', 'docs/deploy/Dockerfile', 'tests/fixtures/api.md'])
    t.equal(isOnlyManual('README.md', file), false, file);
});

t.test(
  'a skipped test fails the hosted run, unless its peer cannot be had',
  needsPython(),
  async (t) => {
    const clone = emptyProject(t);
    cpSync(join(ROOT, '.ci'), join(clone, '.ci'), { recursive: true });
    const script = (path: string, text = '') => {
      mkdirSync(dirname(join(clone, path)), { recursive: true });
      writeFileSync(join(clone, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    };
    const tools = /^tools='(.*)'/m.exec(read('.ci/run'))[1].split(' ');
    for (const name of [
      ...tools,
      'apt-get',
      'micromamba',
      'bun',
      'deno',
      'actionlint',
      'docker-compose',
    ])
      script(`bin/${name}`);
    script('bin/valkey-server', 'echo v=9.1.0');
    script(
      'bin/npm',
      'echo "# skipped: $REASON"; echo "# { total: 2, pass: 1, fail: 0, skip: 1 }"',
    );
    const peers = ['REDIS_SERVERS', 'OLDER_SERVERS', 'PINNED_SERVERS', 'OLDER_NODE'];
    const outputFor = (REASON: string, REQUIRE_PEERS: string) => {
      const env = {
        ...Object.fromEntries(peers.map((name) => [name, 'bun'])),
        PATH: `${clone}/bin:${process.env.PATH}`,
        VALKEY_REFERENCE: clone,
        REASON,
        REQUIRE_PEERS,
      };
      const { status, stdout } = spawnSync(join(clone, '.ci/run'), { encoding: 'utf8', env });
      return `${status} ${stdout.match(/^Skipped: .*/gm) ?? ''}`;
    };
    const { REQUIRE_PEERS } = ci.jobs.all.env;
    t.equal(outputFor('it needs unshare', REQUIRE_PEERS), '1 Skipped: it needs unshare');
    t.equal(outputFor('it needs unshare', ''), '0 Skipped: it needs unshare');
    t.equal(outputFor('valkey@7.2 is not installed', REQUIRE_PEERS), '0 ');
  },
);
