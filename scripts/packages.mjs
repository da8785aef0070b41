// Installs the packages of the lock file that a task needs, unless they are there.
//
// npm installs all `devDependencies` to build a package from git. So those of package.json are the build's alone, and
// the tests have theirs in two workspaces, which .npmrc leaves out.
//
//   packages.mjs build|quick|slow
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';

const WORKSPACES = {
  build: [],
  quick: ['tests/packages/quick'],
  slow: ['tests/packages/quick', 'tests/packages/slow'],
};
/** The npm that runs this script hands its own options on, such as those of `npm install --global`. */
const HERE =
  '--loglevel=error --ignore-scripts --no-global --location=project --no-dry-run --prefix .';

const packagesIn = (path) =>
  existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).packages : {};

/** The output goes to stderr: scripts read the name of the tarball from the stdout of `npm pack`. */
export function run(command) {
  const { status } = spawnSync(command, { stdio: ['ignore', 2, 2], shell: true });
  if (status !== 0) process.exit(status ?? 1);
}

export function installFor(task) {
  const workspaces = WORKSPACES[task];
  const locked = packagesIn('package-lock.json');
  // npm writes the list of what is installed when all of it is there.
  const installed = packagesIn('node_modules/.package-lock.json');
  const needed = ['', ...workspaces].flatMap((folder) =>
    Object.keys(locked[folder].devDependencies),
  );
  const paths = [...needed.map((name) => `node_modules/${name}`), ...Object.keys(installed)];
  if (paths.every((path) => !(path in locked) || installed[path]?.version === locked[path].version))
    return;
  const which = workspaces.map((folder) => `--workspace=${folder}`).join(' ');
  const scope =
    which === '' ? '--workspaces=false' : `--workspaces --include-workspace-root ${which}`;
  run(`npm install ${HERE} --no-save --include=dev ${scope}`);
}

if (basename(process.argv[1]) === 'packages.mjs') installFor(process.argv[2]);
