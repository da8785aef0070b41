// Keeps what only a clone needs out of the tarball's manifest. A tarball is built already and has no `scripts/`, yet
// with `prepare` npm would warn at each install that it has an install script.
//
//   pack.mjs before  npm's `prepack`, after the build
//   pack.mjs after   npm's `postpack`, which npm has read before the manifest changes
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';

const ORIGINAL = 'dist/package.json.original';

if (process.argv[2] === 'before') {
  const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
  copyFileSync('package.json', ORIGINAL);
  for (const key of ['scripts', 'devDependencies', 'tap', 'workspaces']) delete manifest[key];
  writeFileSync('package.json', `${JSON.stringify(manifest, null, 2)}\n`);
} else {
  copyFileSync(ORIGINAL, 'package.json');
  rmSync(ORIGINAL);
}
