// Builds only the bundles that a set of test files uses, because bundling takes longer than most test files do.
import { execSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, sep } from 'node:path';
import { bundleLibrary } from './library.mjs';
import { bundleConsoleOnly, bundleProgram } from './program.mjs';

const USES_PROGRAM = /\/bundle\b|\/program\/io-threads\.js'|\/packed\.js'/;
const USES_LIBRARY = /(from |import\(|require\()'valkey-ts['/]|\/package\/|\/packed\.js'/;
const RELATIVE_IMPORT = /(?:from |import\(?) ?'(\.[^']+)\.js'/g;
/** Imports that cannot lead to a bundle. Many tests import helpers/program.ts only for a temporary directory. */
const IRRELEVANT_IMPORT = /^import (type |\{ temporaryFolder \}).*/gm;

/** Returns the source text of the test files and of all the test code that they import. */
function sourceTextOf(files) {
  const reached = new Set(files);
  let all = '';
  for (const file of reached) {
    const text = readFileSync(file, 'utf8').replace(IRRELEVANT_IMPORT, '');
    for (const [, specifier] of text.matchAll(RELATIVE_IMPORT)) {
      const path = join(dirname(file), `${specifier}.ts`);
      if (['tests', 'bench'].includes(path.split(sep)[0]) && existsSync(path)) reached.add(path);
    }
    all += text;
  }
  return all;
}

/** Checks the stamp of each bundle that the files use, and rebuilds it if it is stale. Other bundles stay as they are. */
export async function bundleFor(files) {
  const text = sourceTextOf(files);
  await Promise.all([
    USES_PROGRAM.test(text) ? bundleProgram() : bundleConsoleOnly(),
    USES_LIBRARY.test(text) && bundleLibrary(),
  ]);
}

/** Packs the package once for all test processes. Returns the path of the tarball, which is removed at exit. */
export function packOnce() {
  const directory = mkdtempSync(join(tmpdir(), 'valkey-ts-pack-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const name = execSync(`npm pack --silent --ignore-scripts --pack-destination "${directory}"`);
  return join(directory, `${name}`.trim());
}
