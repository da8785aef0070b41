/** The ways to install the package, from a fresh clone. They need a registry, and are left to the long run. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { read } from '../docs/pages.js';
import { get } from '../helpers/http.js';
import { FULL_RUN_ONLY, LONG_RUN_ONLY } from '../helpers/long-run.js';
import {
  emptyProject,
  MANIFEST,
  offline,
  PNPM,
  pack,
  ROOT,
  run,
  USER_ENV,
} from '../helpers/packed.js';
import { freePort } from '../helpers/ports.js';
import { untilReply } from '../helpers/until.js';

const skip = LONG_RUN_ONLY.skip || offline();
/** The package managers bundle their dependencies, and ioredis pins its own, so these need no lock file. */
const IOREDIS = 'ioredis@6.2.0';
const NPM = 'npm@12.2.3';
const YARN = '@yarnpkg/cli-dist@4.19.0';
const VERSION = /^Valkey server v=/;
/** Lua is a file of its own, and the drop-in needs its peer. */
const SMOKE = `
  import { createCluster, createServer } from 'valkey-ts';
  import { Cluster, Redis } from 'valkey-ts/ioredis';
  import Actual from 'ioredis';
  const [server, cluster] = [await createServer(), await createCluster({ shards: 2 })];
  const clients = [new Redis(server.url), new Actual(server.url), new Cluster([cluster.url])];
  const replies = await Promise.all(clients.map((client) => client.eval('return 6 * 7', 1, 'k')));
  const page = await fetch((await server.console()).url);
  console.log(replies.join(), clients[0] instanceof Actual, page.status);
  process.exit();
`;

function checkLibrary(t: Test, folder: string, ...node: string[]): void {
  writeFileSync(join(folder, 'smoke.mjs'), SMOKE);
  t.equal(run(folder, ...node, 'smoke.mjs'), '42,42,42 true 200\n');
}

/** A repository with the sources as they are now, also those that are not committed. */
function freshClone(t: Test): string {
  const folder = emptyProject(t);
  const files = run(ROOT, 'git', 'ls-files', '-z', '-co', '--exclude-standard').split('\0');
  for (const file of files.filter((one) => one !== '' && existsSync(join(ROOT, one)))) {
    cpSync(join(ROOT, file), join(folder, file));
  }
  commitAll(folder);
  return folder;
}

function commitAll(folder: string): void {
  run(folder, 'git', 'init', '-q');
  run(folder, 'git', 'add', '.');
  run(folder, 'git', '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '-qm.');
}

const noGit = !existsSync(join(ROOT, '.git')) && 'this is no git repository';
/** Each fresh clone builds the package again, so the long run has only the README's. */
const skipGitVariant = FULL_RUN_ONLY.skip || skip || noGit;

t.test(
  "the release workflow's tarball from a fresh clone, then npm install and npx",
  { skip: skipGitVariant },
  async (t) => {
    const [clone, project] = [freshClone(t), emptyProject(t)];
    const variables = [
      `GITHUB_WORKSPACE=${clone}`,
      `GITHUB_REF_NAME=v${MANIFEST.version}`,
      `RUNNER_TEMP=${emptyProject(t)}`,
    ];
    for (const step of parse(read('.github/workflows/release.yml')).jobs.tarball.steps)
      if (step.run) run(clone, 'env', ...variables, 'bash', '-ec', step.run);
    const tarball = join(clone, `release/valkey-ts-${MANIFEST.version}.tgz`);
    t.matchStrict(
      run(project, 'npx', '--yes', `--package=${tarball}`, 'valkey-ts', '--version'),
      VERSION,
    );
    const ofTests = /^(@biomejs|@langchain|@valkey|bullmq|playwright-core|tap)$/;
    t.strictSame(
      readdirSync(join(clone, 'node_modules')).filter((name) => ofTests.test(name)),
      [],
    );
    t.equal(run(clone, 'git', 'status', '--porcelain', '--untracked-files=no'), '');
    t.notMatch(
      run(project, 'sh', '-c', 'npm install --save-dev "$0" "$1" 2>&1', tarball, IOREDIS),
      /warn/,
    );
    checkLibrary(t, project, process.execPath);
    t.notOk(readdirSync(join(project, 'node_modules')).includes('pino'));
    run(project, 'npm', 'install', '--global', '--prefix', 'global', tarball);
    t.matchStrict(run(project, join(project, 'global/bin/valkey-ts'), '--version'), VERSION);
  },
);

t.test('npm start in a fresh clone serves the console', { skip: skipGitVariant }, async (t) => {
  const [clone, port, http] = [freshClone(t), await freePort(), await freePort()];
  t.matchStrict(run(clone, 'npm', 'start', '--silent', '--', '--version'), VERSION);
  t.notOk(existsSync(join(clone, 'node_modules/tap')));
  const args = ['start', '--', '--port', `${port}`, '--http-port', `${http}`, '--save', ''];
  const child = spawn('npm', args, { cwd: clone, env: USER_ENV, stdio: 'ignore' });
  t.teardown(() => child.kill('SIGTERM') && once(child, 'exit'));
  const bodyOf = (path: string) => get(http, path).then(({ body }) => body, String);
  await untilReply(() => bodyOf('/metrics'), /^valkey_ts_ready 1/m);
  t.match(await bodyOf('/'), /<title>valkey-ts.*<style>.*<script>/s);
});

/** Runs the npm commands of the README's block that installs from git with an option. @param bin - Directories for PATH. */
function installAs(option: string, project: string, clone: string, bin: readonly string[]): void {
  const block = read('README.md')
    .split('```')
    .find((text) => new RegExp(`^npm install ${option} .*git\\+`, 'm').test(text));
  const commands = block
    .split('\n')
    .filter((line) => line.startsWith('npm ') && !line.includes('.tgz'));
  const PATH = [...bin, process.env.PATH].join(':');
  const variables = [`PATH=${PATH}`, `URL=file://${clone}`, `npm_config_prefix=${project}/global`];
  run(project, 'env', ...variables, 'sh', '-ec', commands.join('\n'));
}

t.test("the README's install from git", { skip: skip || noGit }, async (t) => {
  const project = emptyProject(t);
  installAs('--save-dev', project, freshClone(t), []);
  run(project, 'npm', 'install', IOREDIS);
  checkLibrary(t, project, process.execPath);
  t.matchStrict(run(project, 'npx', 'valkey-ts', '--version'), VERSION);
});

t.test('the documented installs with npm 12', { skip: skipGitVariant }, async (t) => {
  const [clone, project, global, tools] = [
    freshClone(t),
    emptyProject(t),
    emptyProject(t),
    emptyProject(t),
  ];
  run(tools, 'npm', 'install', NPM);
  const bin = [join(tools, 'node_modules/.bin')];
  const npm = (cwd: string, ...args: string[]) =>
    run(cwd, 'env', `PATH=${bin.join(':')}:${process.env.PATH}`, 'npm', ...args);
  t.match(npm(project, '--version'), /^12\./);
  installAs('--save-dev', project, clone, bin);
  npm(project, 'install', IOREDIS);
  // The next developer, or CI, gets the package from the lock file.
  npm(project, 'ci');
  checkLibrary(t, project, process.execPath);
  installAs('--global', global, clone, bin);
  t.matchStrict(run(global, join(global, 'global/bin/valkey-ts'), '--version'), VERSION);
  npm(global, 'install', '--save-dev', pack(t), IOREDIS);
  checkLibrary(t, global, process.execPath);
});

t.test(
  'pnpm from git, with the setting that its error gives',
  { skip: skipGitVariant },
  async (t) => {
    const [project, tools] = [emptyProject(t), emptyProject(t)];
    run(tools, 'npm', 'install', PNPM);
    const pnpm = join(tools, 'node_modules/.bin/pnpm');
    const args = ['add', '--save-dev', `git+file://${freshClone(t)}`, IOREDIS];
    const { stderr } = spawnSync(pnpm, args, { cwd: project, env: USER_ENV, encoding: 'utf8' });
    const [setting] = /^ *allowBuilds:\n.*valkey-ts@.*/m.exec(stderr) ?? [stderr];
    writeFileSync(join(project, 'pnpm-workspace.yaml'), setting);
    run(project, pnpm, ...args);
    checkLibrary(t, project, process.execPath);
  },
);

const noBun = spawnSync('bun', ['--version']).status !== 0 && 'there is no Bun';
t.test(
  'Bun from git, once the package is trusted',
  { skip: skipGitVariant || noBun },
  async (t) => {
    const project = emptyProject(t);
    run(project, 'bun', 'add', '--dev', `git+file://${freshClone(t)}`, IOREDIS);
    t.equal(existsSync(join(project, 'node_modules/valkey-ts/dist')), false);
    run(project, 'bun', 'pm', 'trust', 'valkey-ts');
    run(project, 'bun', 'install');
    t.matchStrict(run(project, 'npx', '--no', '--', 'valkey-ts', '--version'), VERSION);
    checkLibrary(t, project, process.execPath);
  },
);

t.test("pnpm, and Yarn's Plug'n'Play", { skip: FULL_RUN_ONLY.skip || skip }, async (t) => {
  const [tarball, tools] = [pack(t), emptyProject(t)];
  run(tools, 'npm', 'install', PNPM, YARN);
  const registry = run(tools, 'npm', 'config', 'get', 'registry').trim();
  for (const name of ['pnpm', 'yarn']) {
    const [tool, project] = [join(tools, 'node_modules/.bin', name), emptyProject(t)];
    const settings = {
      npmRegistryServer: registry.replace(/\/$/, ''),
      unsafeHttpWhitelist: [new URL(registry).hostname],
      enableTelemetry: false,
      enableImmutableInstalls: false,
      globalFolder: join(tools, 'yarn'),
    };
    writeFileSync(join(project, '.yarnrc.yml'), JSON.stringify(settings));
    run(project, tool, 'add', `valkey-ts@file:${tarball}`, IOREDIS);
    t.equal(existsSync(join(project, '.pnp.cjs')), name === 'yarn');
    checkLibrary(t, project, tool, ...(name === 'yarn' ? ['node'] : ['exec', 'node']));
    t.matchStrict(run(project, tool, 'valkey-ts', '--version'), VERSION);
    const command = 'valkey-ts exec --programs -- sh -c'.split(' ');
    const script = 'redis-cli -u $REDIS_URL ping';
    t.equal(run(project, tool, ...(name === 'pnpm' ? ['exec'] : []), ...command, script), 'PONG\n');
  }
});

const noActionlint =
  spawnSync('actionlint', ['--version']).status !== 0 && 'there is no actionlint';
t.test('The hosted workflows pass actionlint', { skip: noActionlint }, async (t) => {
  t.equal(run(ROOT, 'actionlint', '.github/workflows/ci.yml', '.github/workflows/release.yml'), '');
});

// With a small package of the same name: the build is that of an install from git, and takes a minute.
t.test(
  'npm install --global from git leaves no link to its clone',
  { skip: LONG_RUN_ONLY.skip || noGit },
  async (t) => {
    const [small, project] = [emptyProject(t), emptyProject(t)];
    cpSync(join(ROOT, 'scripts/global-link.mjs'), join(small, 'global-link.mjs'));
    const prepare = `node -e "import('./global-link.mjs').then((one) => one.removeLinkToClone())"`;
    const manifest = { name: 'valkey-ts', version: '0.1.0', bin: 'main.js', scripts: { prepare } };
    writeFileSync(join(small, 'package.json'), JSON.stringify(manifest));
    writeFileSync(join(small, 'main.js'), "#!/usr/bin/env node\nconsole.log('runs');");
    commitAll(small);
    run(project, 'npm', 'install', '--global', '--prefix', project, `git+file://${small}`);
    t.equal(run(project, join(project, 'bin/valkey-ts')), 'runs\n');
  },
);
