// Runs test files by their `.ts` paths, after compiling what changed.
import { spawnSync } from 'node:child_process';
import { join, relative } from 'node:path';
import { compile } from './compile.mjs';
import { bundleProgram } from './program.mjs';

await Promise.all([compile(), bundleProgram()]);
for (const file of process.argv.slice(2)) {
  const compiled = join('dist', relative('.', file).replace(/\.ts$/, '.js'));
  const { status } = spawnSync(process.execPath, ['--enable-source-maps', compiled], {
    stdio: 'inherit',
  });
  if (status !== 0) process.exitCode = 1;
}
