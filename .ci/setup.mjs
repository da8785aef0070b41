// Makes a fresh clone ready, and does nothing where that was done: installs the packages of the lock file, and builds.
// `npm start` asks for the program alone (`setup.mjs program`), which needs few packages and no look at the types.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

const isForProgram = process.argv[2] === 'program';

const packagesIn = (path) =>
  existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).packages : {};

const run = (command) => {
  const { status } = spawnSync(command, { stdio: 'inherit', shell: true });
  if (status !== 0) process.exit(status ?? 1);
};

// npm writes the list of what is installed when all of it is there.
const installed = packagesIn('node_modules/.package-lock.json');
const isLacking = Object.entries(packagesIn('package-lock.json')).some(
  // A package for another system is optional, and not installed here.
  ([path, { version, dev, optional, devOptional }]) =>
    path !== '' &&
    !optional &&
    !(isForProgram && (dev || devOptional)) &&
    installed[path]?.version !== version,
);
if (isLacking) {
  // Whoever has the packages for development keeps them.
  const isForAll = !isForProgram || Object.values(installed).some(({ dev }) => dev);
  run(`npm ci --loglevel=error --${isForAll ? 'include' : 'omit'}=dev`);
  // tap would do this in its first run, but too late: each file of that run would still load a TypeScript compiler.
  if (isForAll) run('npx tap build');
}

if (isForProgram) await (await import('./program.mjs')).bundleProgram();
else run('npm run --silent build');
