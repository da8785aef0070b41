// Bundles the library into dist/package, unless that was done from the same sources before.
//
// All code is CommonJS, with an ES module that re-exports it, so that `import` and `require` meet the same classes.
// The server is in chunks (chunks.mjs), which run once however often the entry points are loaded. An entry point holds only
// the code that needs a peer (ioredis, a test runner), or is only its own. Whatever else it imports comes from the chunk `realm`.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative, sep } from 'node:path';
import { bundleChunks } from './chunks.mjs';
import { bundleConsole } from './console.mjs';
import { writeEmbedded } from './embedded.mjs';
import { COMMON_JS, OPTIONS } from './options.mjs';
import { writeLicenses } from './program.mjs';
import { isCurrent, writeStamp } from './stamp.mjs';
import { STAND_IN_SOURCES, standIns } from './stand-ins.mjs';

const FOLDER = 'dist/package';
const INDEX = 'in-process/index';
/** The sources of the entry points, by their names in `exports`. */
export const ENTRIES = {
  index: INDEX,
  module: 'modules/module',
  ioredis: 'testkit/drop-in/ioredis',
  bun: 'testkit/runners/bun',
  iovalkey: 'testkit/drop-in/iovalkey',
  jest: 'testkit/runners/jest',
  mocha: 'testkit/runners/mocha',
  'node-test': 'testkit/runners/node-test',
  register: 'testkit/loading/register',
  testcontainers: 'testkit/containers/testcontainers',
  vitest: 'testkit/runners/vitest',
};
/** The clients that have a drop-in, each with its oldest version. iovalkey is a fork of ioredis: the code is the same. */
const DROP_INS = { ioredis: 5, iovalkey: 0 };
/**
 * The sources that run in the realm of each test file (testkit/loading/library.ts): those that make the values,
 * errors and promises which tests see, and those that look for fake timers. The address guard outlives test files.
 */
const IN_REALM =
  /^(in-process\/.*|testkit\/(?!skip\/).*|project\/(data-options|resolve-options)|redirect\/(address|connect-error|socket-link)|runtime\/(checks|clock|own-error|quiet|timers-clock)|protocol\/(reply-decoder|request-writer))\.ts$/;
/** The sources that an entry point holds itself: they need a peer, or nothing else uses them. */
const IN_ENTRY =
  /^(testkit\/(containers\/|drop-in\/|runners\/vitest-hooks)|project\/images|cli\/client\/)/;
/** The sources whose classes users meet. */
const PUBLIC_CLASSES = /(in-process[\\/].*|testkit[\\/].*|clock|reply-decoder)\.ts$/;

/** See testkit/loading/loader.ts. */
const LOADER = "require('./loader.cjs')";
const WRAPPER_ARGUMENTS =
  "'use strict'; const WRAPPER_ARGUMENTS = typeof arguments === 'object' ? [...arguments] : [];";
const REJECT_BUNDLING = `${LOADER}.rejectBundling();\n`;
/** See testkit/loading/guard.ts. */
const LOAD_GUARD = `${LOADER}.load('./guard.cjs').prepareDate();\n`;
/** jest hands a test's mocks of Node's modules to every file that it loads. */
const BYPASS_MOCKS = `if (typeof jest === 'object' && jest.requireActual && !process.versions.bun) {
  const usual = require;
  require = Object.assign((name) => (name.startsWith('node:') ? jest.requireActual(name) : usual(name)), usual);
}\n`;
/** For the files that all test files of a thread share. */
const COPY_BUILT_INS = "require = require('./built-ins.cjs').withoutTestDoubles(require);\n";

/** jest loads a preset in its main process, where the global setup runs. It runs again when jest has named the test file. */
const JEST_PRESET = `'use strict';
require('./register.cjs');
require('./guard.cjs').prepareDate();
module.exports = { setupFiles: [require.resolve('./register.cjs')], setupFilesAfterEnv: [__filename] };
`;

/** As `writeModules` and esbuild name an export for Node. */
const EXPORTED_NAME = /(?<=^exports\.|^0 && \(module\.exports = \{\n(?: {2}\w+,\n)* {2})\w+/gm;

const write = (name, text) => writeFileSync(`${FOLDER}/${name}`, text);
/** The name of a module's small file in dist/package. */
const fileOf = (source) => (source === INDEX ? 'index' : source.replaceAll('/', '.'));

export async function bundleLibrary() {
  if (isCurrent(FOLDER)) return;
  const { build } = await import('esbuild');
  rmSync(FOLDER, { recursive: true, force: true });
  const common = { outdir: FOLDER, entryNames: '[name]', metafile: true };
  const commonJs = { ...COMMON_JS, ...common, outExtension: { '.js': '.cjs' } };
  const shared = new Set([
    INDEX,
    'in-process/connection/test-file',
    'testkit/preset',
    'testkit/test-reports',
  ]);
  const plugins = [importFromCore(shared), keepClassNames];
  const entries = await Promise.all([
    build({
      ...commonJs,
      entryPoints: [
        ...['bun', 'jest', 'mocha', 'node-test', 'testcontainers'].map(
          (name) => `${ENTRIES[name]}.ts`,
        ),
        { in: 'testkit/runners/vitest-globals.ts', out: 'vitest' },
      ],
      banner: { js: `'use strict';\n${REJECT_BUNDLING}${BYPASS_MOCKS}${LOAD_GUARD}` },
      external: ['bun:test'],
      plugins,
    }),
    build({ ...commonJs, entryPoints: [`${ENTRIES.ioredis}.ts`], banner: {}, plugins }),
    // vitest has no CommonJS.
    build({
      ...OPTIONS,
      ...common,
      entryPoints: [`${ENTRIES.vitest}.ts`],
      outExtension: { '.js': '.mjs' },
      format: 'esm',
      banner: { js: "import './guard.cjs';" },
      plugins,
    }),
    // `valkey-ts/module` stands alone: a module that the program imports must not start the library too.
    build({
      ...commonJs,
      entryPoints: [`${ENTRIES.module}.ts`],
      banner: { js: "'use strict';" },
    }),
  ]);
  const modules = [...shared].sort();
  const core = await bundleChunks(
    build,
    modules.map((source) => `${source}.ts`),
    {
      outdir: FOLDER,
      inRealm: IN_REALM,
      plugins: [await standIns(build), keepClassNames],
    },
  );
  const loaders = await bundleLoaders(build, commonJs, core.define);
  const sources = [...core.sources, ...STAND_IN_SOURCES, ...(await embed(build, core.files))];
  writeLicenses(FOLDER, sources);
  preferBuiltinModules('module.cjs');
  writeModules(core.files, modules);
  wrapDropIns();
  await writeReexports();
  write('jest-preset.cjs', JEST_PRESET);
  const inputs = [...entries, ...loaders].flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const tools = ['scripts/library.mjs', 'scripts/program.mjs', 'package.json'];
  writeStamp(FOLDER, [...inputs, ...sources, ...tools]);
}

/** Returns the further sources. Outside a user's bundle, the library reads the program's copy of the console. */
async function embed(build, chunks) {
  const sources = await bundleConsole(build, `${FOLDER}/console.html`);
  const loaders = ['built-ins', 'drop-in', 'engine', 'guard', 'library', 'preload', 'project'].map(
    (name) => `${name}.cjs`,
  );
  writeEmbedded(FOLDER, [...loaders, ...Object.values(chunks), 'console.html']);
  rmSync(`${FOLDER}/console.html`);
  return [...sources, 'scripts/embedded.mjs'];
}

/** For a file that users' bundlers include as code: an ES module bundle may have no `require` for Node's own modules. */
function preferBuiltinModules(name) {
  const text = readFileSync(`${FOLDER}/${name}`, 'utf8');
  write(name, text.replace(/require\(("node:\w+")\)/g, 'process.getBuiltinModule($1)'));
}

/** The small files that run before the library is loaded. The preset needs the address guard without the engine. */
function bundleLoaders(build, options, define) {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  const loader = (name) => `testkit/loading/${name}.ts`;
  const bundle = (entryPoints, first = '', more = {}) =>
    build({
      ...options,
      ...more,
      plugins: [onlyWhatIsUsed],
      entryPoints,
      banner: {
        js: `'use strict';\n${BYPASS_MOCKS}${first}${COMMON_JS.banner.js}`,
      },
      define: { ...define, LIBRARY_NAME: JSON.stringify(`valkey-ts ${version}`) },
      external: ['./*.cjs', '@jest/globals'],
    });
  return Promise.all([
    build({
      ...options,
      entryPoints: [loader('loader')],
      banner: { js: WRAPPER_ARGUMENTS },
      external: ['./*.cjs'],
    }),
    bundle(['built-ins', 'drop-in', 'guard', 'library'].map(loader)),
    bundle([loader('register')], REJECT_BUNDLING),
    bundle([loader('engine'), loader('project'), loader('preload')], COPY_BUILT_INS, {
      minifyWhitespace: true,
      lineLimit: 200,
    }),
  ]);
}

/** No source is imported for its effects. Without this promise, esbuild keeps each table that a module builds. */
const onlyWhatIsUsed = {
  name: 'only-what-is-used',
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.js$/ }, ({ path, resolveDir }) => ({
      path: join(resolveDir, path.replace(/js$/, 'ts')),
      sideEffects: false,
    }));
  },
};

/** Leaves imports of an entry point to the core, and adds them to `shared`. */
function importFromCore(shared) {
  return {
    name: 'import-from-core',
    setup({ onResolve }) {
      onResolve({ filter: /^\./ }, ({ path, resolveDir, kind }) => {
        const source = relative('.', join(resolveDir, path.replace(/\.js$/, '')))
          .split(sep)
          .join('/');
        if (kind === 'entry-point' || IN_ENTRY.test(source)) return undefined;
        shared.add(source);
        return { path: `./${fileOf(source)}.cjs`, external: true };
      });
    },
  };
}

/**
 * esbuild renames a class whose name is taken (`Stream2`), and test runners write class names into stored snapshots.
 * Its option `keepNames` would do this for every function of the server, at each start.
 */
const keepClassNames = {
  name: 'keep-class-names',
  setup({ onLoad }) {
    onLoad({ filter: PUBLIC_CLASSES }, ({ path }) => {
      const text = readFileSync(path, 'utf8');
      const names = [...text.matchAll(/^export (?:class (\w+)|const (\w+)[^=\n]* = class)/gm)]
        .map(([, declared, assigned]) => declared ?? assigned)
        .map((name) => `Object.defineProperty(${name}, 'name', { value: '${name}' });\n`);
      return { contents: text + names.join(''), loader: 'ts' };
    });
  },
};

/** Writes a small file for each of the modules that entry points import. */
function writeModules(files, modules) {
  // Not through library.cjs, which would keep the compiled code of this process, where no server runs.
  const require = createRequire(import.meta.url);
  const run = (chunk, others) => require(`../${FOLDER}/${files[chunk]}`)(require, others, FOLDER);
  const core = run('core');
  const exported = run('realm', () => core);
  // Node searches a CommonJS file that is imported for the names of its exports: the file must be small, and name them.
  for (const source of modules) {
    const names = Object.keys(exported[`${source}.ts`]).map(
      (name) => `exports.${name} = all.${name};\n`,
    );
    write(
      `${fileOf(source)}.cjs`,
      `'use strict';\nconst all = ${LOADER}.load('./library.cjs').library()['${source}.ts'];\n${names.join('')}`,
    );
  }
}

/** Writes each drop-in from the code for ioredis: see testkit/loading/drop-in.ts. */
function wrapDropIns() {
  const body = readFileSync(`${FOLDER}/ioredis.cjs`, 'utf8')
    .replaceAll('require("ioredis")', 'ioredis')
    .replaceAll('require("node:', 'builtIn("node:');
  for (const [name, oldest] of Object.entries(DROP_INS)) {
    const before = `${LOAD_GUARD}const { actualClient, asClass, builtIn, namedClient } = ${LOADER}.load('./drop-in.cjs');
const ioredis = ${LOADER}.isEmbedded() ? namedClient('${name}', require('${name}')) : actualClient('${name}', ${oldest});\n`;
    // Node reads the last line for the names that `import` finds here, and nothing runs it.
    const after = `module.exports = asClass(module.exports, ioredis);
0 && (module.exports = { ...require('${name}') });\n`;
    write(`${name}.cjs`, `${before}${body}${after}`);
  }
}

/** Writes the ES module and the types of each entry point. */
async function writeReexports() {
  const ofClient = Object.keys(await import('ioredis')).filter((name) =>
    /^(?!default)[a-z]+$/i.test(name),
  );
  for (const [name, source] of Object.entries(ENTRIES)) {
    // ioredis is not imported by name: where a runner has put the drop-in in its place, that would lead back here.
    const from = (path) =>
      `export * from '${path}';\n${name in DROP_INS ? `export { Redis as default } from '${path}';\n` : ''}`;
    const types = from(`../types/${source.startsWith('testkit/runners/') ? 'testkit' : name}.js`);
    write(`${name}.d.mts`, types);
    write(`${name}.d.cts`, types);
    if (name === 'vitest') continue;
    // Through `export *` alone, the names of a CommonJS file do not reach another chunk of a user's bundle.
    const path = `./${name}.cjs`;
    const own = readFileSync(`${FOLDER}/${path}`, 'utf8').match(EXPORTED_NAME);
    if (name in DROP_INS) {
      // The installed client may have more or fewer names, and a missing one must not fail the import.
      const names = new Set([...own, ...ofClient, ...(name === 'iovalkey' ? ['Valkey'] : [])]);
      const listed = `import * as all from '${path}';\nexport const { ${[...names].join(', ')} } = all;\n`;
      write(`${name}.mjs`, listed + from(path));
    } else write(`${name}.mjs`, `export { ${own.join(', ')} } from '${path}';\n`);
  }
}
