// Runs the tests, or the given files and folders, and prints the coverage of lines by folder. coverage/index.html has
// the details. What runs only in the bundled program, such as cli/serve/, is not seen.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { relative, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { SOURCE_FOLDERS } from './compile.mjs';
import { ENTRIES } from './library.mjs';

const moduleOf = (code) => `data:text/javascript,${encodeURIComponent(code)}`;
// The library's tests import its bundle, whose source maps Node does not load: here they get the compiled sources.
const sources = Object.entries(ENTRIES).map(([name, source]) => [
  name === 'index' ? 'valkey-ts' : `valkey-ts/${name}`,
  pathToFileURL(`dist/${source}.js`).href,
]);
const register = `import { registerHooks } from 'node:module';
const sources = new Map(${JSON.stringify(sources)});
const isImportOfTest = ({ conditions, parentURL }) =>
  [...conditions].includes('import') && /\\/dist\\/tests\\/(?!package)/.test(parentURL);
const resolve = (name, context, next) => next((isImportOfTest(context) && sources.get(name)) || name, context);
registerHooks({ resolve });`;

const options = [
  ...SOURCE_FOLDERS.map((folder) => `--include=dist/${folder}/**`),
  ...['--reporter=html', '--reporter=json-summary', '--merge-async'],
];
const tests = [process.execPath, 'scripts/test.mjs', ...process.argv.slice(2)];
const { status } = spawnSync(
  process.execPath,
  ['node_modules/c8/bin/c8.js', ...options, ...tests],
  {
    env: { ...process.env, TEST_IMPORT: moduleOf(register) },
    stdio: 'inherit',
  },
);

const { total, ...files } = JSON.parse(readFileSync('coverage/coverage-summary.json', 'utf8'));
const sums = new Map();
for (const [file, { lines }] of Object.entries(files)) {
  const parts = relative('.', file).split(sep).slice(0, -1);
  const folder = parts.slice(0, parts[0] === 'server' ? 2 : 1).join('/');
  const [covered, all] = sums.get(folder) ?? [0, 0];
  sums.set(folder, [covered + lines.covered, all + lines.total]);
}
const rows = [...[...sums].sort(), ['all', [total.lines.covered, total.lines.total]]];
for (const [folder, [covered, all]] of rows) {
  const percent = ((100 * covered) / all).toFixed(1);
  console.log(`${folder.padEnd(26)} ${percent.padStart(5)} % of ${all} lines`);
}
process.exitCode = status ?? 1;
