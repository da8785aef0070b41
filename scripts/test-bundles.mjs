// Builds only the bundles that a set of test files uses, because bundling takes longer than most test files do.
import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bundleLibrary } from './library.mjs';
import { bundleConsoleOnly, bundleProgram } from './program.mjs';
import { importersOf, isSystem } from './test-selection.mjs';

/** The modules through which a quick file reaches each bundle. A system file may also use a bundle by its path. */
const PROGRAM = ['program', 'packed', 'tls-server'].map((name) => `tests/helpers/${name}.ts`);
const LIBRARY = ['valkey-ts', 'tests/helpers/packed.ts'];

/** Checks the stamp of each bundle that the files use, and rebuilds it if it is stale. Other bundles stay as they are. */
export async function bundleFor(files) {
  const uses = async (modules) =>
    files.some(isSystem) || (await importersOf(modules, files)).length > 0;
  const [usesProgram, usesLibrary] = await Promise.all([PROGRAM, LIBRARY].map(uses));
  await Promise.all([
    usesProgram ? bundleProgram() : bundleConsoleOnly(),
    usesLibrary && bundleLibrary(),
  ]);
}

/** Packs the package once for all test processes. Returns the path of the tarball, which is removed at exit. */
export function packOnce() {
  const directory = mkdtempSync(join(tmpdir(), 'valkey-ts-pack-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const name = execSync(`npm pack --silent --ignore-scripts --pack-destination "${directory}"`);
  return join(directory, `${name}`.trim());
}
