// Keeps the script `prepare` out of the tarball's manifest. A clone needs it, to be installed from git. A tarball is
// built already and lacks the script's file, yet npm warns at each install that it has an install script.
//
//   pack.mjs before  npm's `prepack`, after the build
//   pack.mjs after   npm's `postpack`
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';

const ORIGINAL = 'dist/package.json.original';

if (process.argv[2] === 'before') {
  const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
  // After a pack that was interrupted, the original is saved already.
  if ('prepare' in manifest.scripts) copyFileSync('package.json', ORIGINAL);
  delete manifest.scripts.prepare;
  delete manifest.workspaces;
  writeFileSync('package.json', `${JSON.stringify(manifest, null, 2)}\n`);
} else {
  copyFileSync(ORIGINAL, 'package.json');
  rmSync(ORIGINAL);
}
