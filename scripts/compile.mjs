// Turns each TypeScript file that changed into JavaScript under dist/, without a look at the types.
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';

export const SOURCE_FOLDERS = readFolders();
const FOLDERS = [...SOURCE_FOLDERS, 'bench', 'tests'];

/** The folders that tsconfig.json includes. */
function readFolders() {
  const text = readFileSync('tsconfig.json', 'utf8').replace(/^\s*\/\/.*$/gm, '');
  return JSON.parse(text).include;
}

const filesIn = (folder, extension) =>
  existsSync(folder)
    ? readdirSync(folder, { encoding: 'utf8', recursive: true })
        .filter((file) => file.endsWith(extension))
        .map((file) => join(folder, file))
    : [];

const sourcesIn = (folders) =>
  folders.flatMap((folder) => filesIn(folder, '.ts')).filter((file) => !file.endsWith('.d.ts'));

const outputOf = (source) => join('dist', source.replace(/\.ts$/, '.js'));
const changedAt = (path) => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;

export async function compile() {
  const sources = sourcesIn(FOLDERS);
  // A test whose source is gone must not run.
  const outputs = new Set(sources.map(outputOf));
  for (const output of FOLDERS.flatMap((folder) => filesIn(join('dist', folder), '.js'))) {
    if (outputs.has(output)) continue;
    for (const extension of ['.js', '.js.map']) {
      rmSync(output.replace(/\.js$/, extension), { force: true });
    }
  }
  const changed = sources.filter((source) => changedAt(source) >= changedAt(outputOf(source)));
  if (changed.length === 0) return;
  for (const source of changed) rmSync(outputOf(source), { force: true });
  const { build } = await import('esbuild');
  await build({
    entryPoints: changed,
    outbase: '.',
    outdir: 'dist',
    platform: 'node',
    target: 'node26',
    sourcemap: true,
    sourcesContent: false,
    logLevel: 'warning',
  });
}
