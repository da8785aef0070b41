// Makes a fresh clone ready, and does nothing where that was done: installs the packages of the lock file, and builds.
//
//   setup.mjs          everything
//   setup.mjs program  for `npm start`: the program alone, which needs few packages and no type check
//   setup.mjs package  npm's `prepare`: it runs for `npm pack`, for an install from git, and after `npm install` here
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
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

// npm writes the list of what is installed when all of it is there.
const installed = packagesIn('node_modules/.package-lock.json');
const hasDevPackages = Object.values(installed).some(({ dev }) => dev);
const isAfterInstallHere =
  goal === 'package' &&
  process.env.INIT_CWD === process.cwd() &&
  /^(ci|install|update)$/.test(process.env.npm_command) &&
  Object.keys(installed).length > 0;
// `npm ci --omit=dev` asks for the program alone.
const isForProgram = goal === 'program' || (isAfterInstallHere && !hasDevPackages);

const isLacking = Object.entries(packagesIn('package-lock.json')).some(
  // A package for another system is optional, and not installed here.
  ([path, { version, dev, optional, devOptional }]) =>
    path !== '' &&
    !optional &&
    !(isForProgram && (dev || devOptional)) &&
    installed[path]?.version !== version,
);
if (isLacking && !isAfterInstallHere) {
  // Whoever has the packages for development keeps them.
  const dev = `--${!isForProgram || hasDevPackages ? 'include' : 'omit'}=dev`;
  // The npm that runs this script hands its own options on, such as those of `npm install --global`.
  const here = '--no-global --location=project --no-dry-run --prefix .';
  run(`npm ci --loglevel=error --ignore-scripts ${here} ${dev}`);
}

if (isForProgram) await (await import('./program.mjs')).bundleProgram();
else {
  run('node node_modules/typescript/bin/tsc -p .');
  run('node node_modules/typescript/bin/tsc -p console');
  await import('./bundle.mjs');
}
