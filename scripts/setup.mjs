// Makes a fresh clone ready, and does nothing where that was done: installs the packages of the lock file, and builds.
//
//   setup.mjs          everything
//   setup.mjs program  for `npm start`: the program alone, which needs few packages and no type check
//   setup.mjs package  for `npm pack`, for an install from git, and after `npm install` here
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { removeLinkToClone } from './global-link.mjs';

const goal = process.argv[2];
if (goal === 'package') removeLinkToClone();

const packagesIn = (path) =>
  existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).packages : {};

/** The output goes to stderr: scripts read the name of the tarball from the stdout of `npm pack`. */
const run = (command) => {
  const { status } = spawnSync(command, { stdio: ['ignore', 2, 2], shell: true });
  if (status !== 0) process.exit(status ?? 1);
};

const locked = packagesIn('package-lock.json');
// npm writes the list of what is installed when all of it is there.
const installed = packagesIn('node_modules/.package-lock.json');
const hasTools = 'node_modules/typescript' in installed;
const isAfterInstallHere =
  goal === 'package' &&
  process.env.INIT_CWD === process.cwd() &&
  /^(ci|install|update)$/.test(process.env.npm_command) &&
  Object.keys(installed).length > 0;
// `npm ci --omit=dev` asks for the program alone.
const isForProgram = goal === 'program' || (isAfterInstallHere && !hasTools);

const { dependencies, config } = JSON.parse(readFileSync('package.json', 'utf8'));
const pathOf = (name) => `node_modules/${name}`;
const needed = isForProgram
  ? [...Object.keys(dependencies), ...config.bundledWith].map(pathOf)
  : // A package for another system is optional, and not installed here.
    Object.keys(locked).filter((path) => path !== '' && !locked[path].optional);
const isLacking = needed.some((path) => installed[path]?.version !== locked[path].version);

// The npm that runs this script hands its own options on, such as those of `npm install --global`.
const HERE =
  '--loglevel=error --ignore-scripts --no-global --location=project --no-dry-run --prefix .';
if (isLacking && isForProgram && !hasTools) {
  // A tenth of all packages, in the versions of the lock file.
  const some = config.bundledWith.map((name) => `${name}@${locked[pathOf(name)].version}`);
  run(`npm install ${HERE} --no-save --save-prod --omit=dev ${some.join(' ')}`);
} else if (isLacking && !isAfterInstallHere) run(`npm ci ${HERE} --include=dev`);

// `npm start` uses `exec`, so that the server replaces the shell and gets npm's signals. cmd.exe has no such builtin.
if (process.platform === 'win32') copyFileSync('scripts/exec.cmd', 'node_modules/.bin/exec.cmd');

if (isForProgram) await (await import('./program.mjs')).bundleProgram();
else {
  run('node node_modules/typescript/bin/tsc -p .');
  run('node node_modules/typescript/bin/tsc -p console');
  await import('./build.mjs');
}
