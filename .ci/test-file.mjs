// Runs test files by their `.ts` paths, after compiling what changed.
import { spawnSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { compile } from './compile.mjs';
import { bundleLibrary } from './library.mjs';
import { bundleProgram } from './program.mjs';

await Promise.all([compile(), bundleProgram(), bundleLibrary()]);
for (const file of process.argv.slice(2)) {
  const compiled = join('dist', relative('.', file).replace(/\.ts$/, '.js'));
  const { status } = spawnSync(process.execPath, ['--enable-source-maps', compiled], {
    stdio: 'inherit',
    // tap's default of 30 s is too short for the long run.
    env: { TAP_TIMEOUT: '900', ...process.env },
  });
  if (status !== 0) process.exitCode = 1;
}
