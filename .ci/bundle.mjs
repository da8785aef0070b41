// Puts the sources into the few files of the package: Node takes longer to find and link hundreds of modules
// than a server takes to start. What tests import is compiled one by one, beside them.
//
// dist/bundle   the program: see program.mjs
// dist/package  the library: one file of CommonJS for each entry, and a module that exports the same things, so
//               that `import` and `require` of one process meet the same classes. The server, and which one is in
//               use, are in library.cjs, which is run once, however often the entries are loaded
// dist/types    the library's types
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { build } from 'esbuild';
import { compile } from './compile.mjs';
import { bundleProgram, COMMON_JS, OPTIONS, WHOLE_SERVER, writeLicenses } from './program.mjs';

const SERVER = 'server/index';
const IN_USE = 'server/testing/server-in-use';
/** What all entries share. */
const SHARED = [SERVER, IN_USE];
const ENTRIES = ['server/testing/ioredis', 'server/testing/jest', 'server/testing/node-test'];
/** vitest has no CommonJS: who requires it has its hooks as globals, as in jest. */
const MODULE_ENTRIES = ['server/testing/vitest'];
const isShared = (path) => SHARED.some((entry) => path === `${entry}.js`);

const shareEntries = (extension) => ({
  name: 'share-entries',
  setup({ onResolve }) {
    onResolve({ filter: /^\./ }, ({ path, resolveDir, kind }) => {
      const target = join(resolveDir.slice(process.cwd().length + 1), path);
      if (kind === 'entry-point' || !isShared(target)) return undefined;
      return { path: `./${basename(target, '.js')}${extension}`, external: true };
    });
  },
});

await Promise.all([compile(), bundleProgram()]);
for (const folder of ['package', 'types']) {
  rmSync(`dist/${folder}`, { recursive: true, force: true });
}
const commonJs = { ...COMMON_JS, outdir: 'dist/package', outExtension: { '.js': '.cjs' } };
const { metafile } = await build({
  ...commonJs,
  ...WHOLE_SERVER,
  stdin: {
    contents: SHARED.map((entry) => `export * as ${nameOf(entry)} from './${entry}.ts';`).join(''),
    resolveDir: process.cwd(),
    sourcefile: 'library.ts',
  },
  entryNames: 'library-[hash]',
});
writeLicenses('dist/package', metafile);
await build({
  ...commonJs,
  entryPoints: ['server/program/compiled-script.ts'],
  entryNames: '[name]',
});
// Compiled code belongs to the main context. jest, and vitest with `vmThreads`, run test files in others, where the
// library must use their clocks and classes.
const [file] = Object.keys(metafile.outputs).map((path) => `./${basename(path)}`);
writeFileSync(
  'dist/package/library.cjs',
  `'use strict';
const { runInThisContext } = require('node:vm');
if (runInThisContext('globalThis') !== globalThis) module.exports = require('${file}');
else {
  const { runCompiled } = require('./compiled-script.cjs');
  const { exports, keep } = runCompiled(require.resolve('${file}'));
  process.once('exit', keep);
  module.exports = exports;
}
`,
);
await build({
  ...commonJs,
  entryPoints: ENTRIES.map((entry) => `${entry}.ts`),
  entryNames: '[name]',
  plugins: [shareEntries('.cjs')],
});
// Test runners load a package again for the code under test (`jest.resetModules`, packages that vitest inlines):
// all copies of one version find the library that the first one ran. Each test file of jest has a `globalThis` of its
// own, so files of one worker share nothing.
//
// And a module that imports CommonJS has all of it searched for names, which takes longer than running it: here that
// is a small file.
const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const KEY = `Symbol.for('valkey-ts ${version}')`;
// Not through library.cjs, which would keep the compiled code of this process, where no server runs.
const library = createRequire(import.meta.url)(`../dist/package/${file}`);
for (const entry of SHARED) {
  const name = nameOf(entry);
  const names = Object.keys(library[name]).map((one) => `exports.${one} = ${name}.${one};\n`);
  writeFileSync(
    `dist/package/${basename(entry)}.cjs`,
    `'use strict';\nglobalThis[${KEY}] ??= require('./library.cjs');\nconst { ${name} } = globalThis[${KEY}];\n${names.join('')}`,
  );
}
// As ioredis itself: what is required is the class, with all exports on it. Where jest puts it in place of ioredis,
// it is still the true one that it builds upon.
const FOUND =
  "const ioredis = typeof jest === 'object' ? jest.requireActual('ioredis') : require('ioredis');";
const REPLACED = `const all = module.exports;
module.exports = all.Redis;
Object.defineProperty(module.exports, '__esModule', { value: true });
for (const name of Object.keys(all)) {
  if (Object.hasOwn(module.exports, name)) continue;
  Object.defineProperty(module.exports, name, { enumerable: true, get: () => all[name] });
}
// What modules that import this find here: Node reads it, and nothing runs it.
0 && (module.exports = { ...require('ioredis') });
`;
const dropIn = readFileSync('dist/package/ioredis.cjs', 'utf8');
writeFileSync(
  'dist/package/ioredis.cjs',
  `${FOUND}\n${dropIn.replaceAll('require("ioredis")', 'ioredis')}${REPLACED}`,
);
await build({
  ...OPTIONS,
  entryPoints: MODULE_ENTRIES.map((entry) => `${entry}.ts`),
  outdir: 'dist/package',
  entryNames: '[name]',
  outExtension: { '.js': '.mjs' },
  format: 'esm',
  plugins: [shareEntries('.mjs')],
});

/** A class or namespace that is all of a module. */
const WHOLE_MODULE = /^import (?:type )?(\w+) from '([^.'][^']*)';$/gm;

// Types: those compiled, said to be CommonJS, as the code is. In its way of importing they do not depend on whether
// the user's compiler has `esModuleInterop`.
for (const file of readdirSync('dist', { recursive: true })) {
  if (!file.endsWith('.d.ts') || /^(tests|bench|bundle|package|types)\b/.test(file)) continue;
  mkdirSync(dirname(`dist/types/${file}`), { recursive: true });
  const types = readFileSync(`dist/${file}`, 'utf8');
  writeFileSync(`dist/types/${file}`, types.replace(WHOLE_MODULE, "import $1 = require('$2');"));
}
writeFileSync('dist/types/package.json', '{ "type": "commonjs" }\n');

for (const entry of [...SHARED, ...ENTRIES, ...MODULE_ENTRIES]) {
  const name = basename(entry);
  const write = (extension, text) => writeFileSync(`dist/package/${name}${extension}`, text);
  const types = typesOf(`../types/${entry}.js`, name);
  write('.d.mts', types);
  write('.d.cts', types);
  if (MODULE_ENTRIES.includes(entry)) continue;
  write('.mjs', exportsOf(`./${name}.cjs`, name));
}

/** An entry's name in the library. */
function nameOf(entry) {
  return basename(entry).replaceAll('-', '_');
}

/**
 * Everything that `path` exports. ioredis is not imported by name: where a runner put the drop-in in its place, that
 * would lead back here, and never end.
 */
function exportsOf(path, name) {
  const all = `export * from '${path}';\n`;
  return name === 'ioredis' ? `${all}export { Redis as default } from '${path}';\n` : all;
}

function typesOf(path, name) {
  return `export * from '${path}';\n${name === 'ioredis' ? `export { Redis as default } from '${path}';\n` : ''}`;
}
