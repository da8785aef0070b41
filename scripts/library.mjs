// Bundles the library into dist/package, unless that was done from the same sources before.
//
// All code is CommonJS, with an ES module that re-exports it, so that `import` and `require` meet the same classes.
// The server is in one bundle, the core, which runs once however often the entry points are loaded. An entry point
// holds only the code that needs a peer (ioredis, a test runner). Whatever else it imports comes from the core, so no
// module, and no state, exists twice.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, relative, sep } from 'node:path';
import { COMMON_JS, OPTIONS } from './options.mjs';
import { BUILT_IN_MODULES, bundleServer } from './parts.mjs';
import { writeLicenses } from './program.mjs';
import { isCurrent, writeStamp } from './stamp.mjs';
import { STAND_IN_SOURCES, standIns } from './stand-ins.mjs';

const FOLDER = 'dist/package';
const INDEX = 'server/index';
/** The sources of the entry points, by their names in `exports`. */
export const ENTRIES = {
  index: INDEX,
  module: 'modules/module',
  ioredis: 'server/testing/ioredis',
  bun: 'server/testing/bun',
  iovalkey: 'server/testing/iovalkey',
  jest: 'server/testing/jest',
  mocha: 'server/testing/mocha',
  'node-test': 'server/testing/node-test',
  vitest: 'server/testing/vitest',
};
/** The clients that have a drop-in, each with its oldest version. iovalkey is a fork of ioredis: the code is the same. */
const DROP_INS = { ioredis: 5, iovalkey: 0 };
/** What most files of tests never use: each is a part that runs late. */
const LATE = [
  'persistence/values/formats.ts',
  'persistence/values/redis.ts',
  'persistence/snapshot.ts',
  'persistence/rdb-load.ts',
  'persistence/rdb-file.ts',
  'server/persistence/aof-load.ts',
  'scripting/lua-engine.ts',
  'scripting/library/libraries.ts',
  'server/scripting/debugger/session.ts',
  'server/cluster/cluster.ts',
  'server/cluster/redirects.ts',
  'server/cluster/slot-migration/migrations.ts',
  'server/commands/sentinel/table.ts',
  'server/sentinel/service.ts',
  'server/tls/materials.ts',
  'server/metrics/key-sketch.ts',
  'server/modules/membership.ts',
  'server/modules/guarded-host.ts',
  'server/http/http-port.ts',
  'server/in-process/report/report.ts',
  'server/in-process/cluster/start.ts',
];
/** The sources that an entry point holds itself. */
const NEEDS_A_PEER = /^server\/testing\/ioredis/;
/** The sources whose classes users meet. */
const PUBLIC_CLASSES = /(in-process[\\/].*|testing[\\/].*|clock|reply-decoder)\.ts$/;

/**
 * The library reads files beside it: its core and the console. In a user's bundle they are
 * missing, so this runs before anything else.
 */
const REFUSE_BUNDLING = "require('./unbundled.cjs');\n";
const UNBUNDLED = `'use strict';
if (typeof __filename !== 'string' || !__filename.endsWith('unbundled.cjs')) {
  throw new Error(
    'valkey-ts cannot be bundled, because it reads its own files. Mark it as external: ' +
      "esbuild takes --external:valkey-ts, other bundlers 'valkey-ts' and 'valkey-ts/*' in their option external or externals.",
  );
}
`;

const write = (name, text) => writeFileSync(`${FOLDER}/${name}`, text);
/** The name of a module of the core in dist/package. */
const fileOf = (source) => (source === INDEX ? 'index' : source.replaceAll('/', '.'));

export async function bundleLibrary() {
  if (isCurrent(FOLDER)) return;
  const { build } = await import('esbuild');
  rmSync(FOLDER, { recursive: true, force: true });
  const common = { outdir: FOLDER, entryNames: '[name]', metafile: true };
  const commonJs = { ...COMMON_JS, ...common, outExtension: { '.js': '.cjs' } };
  const shared = new Set([INDEX]);
  const plugins = [importFromCore(shared), keepClassNames];
  const entries = await Promise.all([
    build({
      ...commonJs,
      entryPoints: [
        ...['bun', 'ioredis', 'jest', 'mocha', 'node-test'].map((name) => `${ENTRIES[name]}.ts`),
        { in: 'server/testing/vitest-globals.ts', out: 'vitest' },
      ],
      banner: { js: `'use strict';\n${REFUSE_BUNDLING}` },
      external: ['bun:test'],
      plugins,
    }),
    // vitest has no CommonJS.
    build({
      ...OPTIONS,
      ...common,
      entryPoints: [`${ENTRIES.vitest}.ts`],
      outExtension: { '.js': '.mjs' },
      format: 'esm',
      plugins,
    }),
    build({ ...commonJs, entryPoints: ['server/program/compiled-script.ts'] }),
    // It stands alone: a module that the program imports must not start the library too.
    build({
      ...commonJs,
      entryPoints: [`${ENTRIES.module}.ts`],
      // It reads no files, and so may be bundled, if the bundle can require what is built into Node.
      banner: { js: `'use strict';\ntry { require('node:util'); } catch { ${REFUSE_BUNDLING}}` },
    }),
  ]);
  const modules = [...shared].sort();
  const contents = modules.map((source) => `export * as '${source}' from './${source}.ts';`);
  const core = await bundleServer(build, contents.join('\n'), [...LATE, ...BUILT_IN_MODULES], {
    outdir: FOLDER,
    entryNames: 'library-[hash]',
    plugins: [await standIns(build, FOLDER), keepClassNames],
  });
  writeLicenses(FOLDER, [...core.sources, ...STAND_IN_SOURCES]);
  writeLoaders(basename(core.path), modules);
  wrapDropIns();
  writeReexports();
  const inputs = entries.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const tools = ['scripts/library.mjs', 'scripts/program.mjs', 'package.json'];
  writeStamp(FOLDER, [...inputs, ...core.sources, ...STAND_IN_SOURCES, ...tools]);
}

/** Leaves imports of an entry point to the core, and adds them to `shared`. */
function importFromCore(shared) {
  return {
    name: 'import-from-core',
    setup({ onResolve }) {
      onResolve({ filter: /^\./ }, ({ path, resolveDir, kind }) => {
        const source = relative('.', join(resolveDir, path.replace(/\.js$/, '')))
          .split(sep)
          .join('/');
        if (kind === 'entry-point' || NEEDS_A_PEER.test(source)) return undefined;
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
      const names = [...text.matchAll(/^export (?:class (\w+)|const (\w+) = class)/gm)]
        .map(([, declared, assigned]) => declared ?? assigned)
        .map((name) => `Object.defineProperty(${name}, 'name', { value: '${name}' });\n`);
      return { contents: text + names.join(''), loader: 'ts' };
    });
  },
};

/** Writes the file that runs the core, and a small file for each of its modules that entry points import. */
function writeLoaders(core, modules) {
  write('unbundled.cjs', UNBUNDLED);
  // Compiled code belongs to the main context. jest, and vitest with `vmThreads`, run test files in others, where the
  // library must use their clocks and classes.
  write(
    'library.cjs',
    `'use strict';
${REFUSE_BUNDLING}const { runInThisContext } = require('node:vm');
if (runInThisContext('globalThis') !== globalThis) module.exports = require('./${core}');
else {
  const { runCompiled } = require('./compiled-script.cjs');
  const { exports, keepSoon } = runCompiled(require.resolve('./${core}'));
  keepSoon();
  module.exports = exports;
}
`,
  );
  // Test runners load a package again for the code under test (`jest.resetModules`, packages that vitest inlines):
  // all copies of one version find the core that the first one ran. Each test file of jest has a `globalThis` of its
  // own, so files of one worker share nothing.
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
  const found = `globalThis[Symbol.for('valkey-ts ${version}')] ??= require('./library.cjs')`;
  // Not through library.cjs, which would keep the compiled code of this process, where no server runs.
  const exported = createRequire(import.meta.url)(`../${FOLDER}/${core}`);
  // Node searches a CommonJS file that is imported for the names of its exports: the file must be small, and name them.
  for (const source of modules) {
    const names = Object.keys(exported[source]).map((name) => `exports.${name} = all.${name};\n`);
    write(
      `${fileOf(source)}.cjs`,
      `'use strict';\nconst all = (${found})['${source}'];\n${names.join('')}`,
    );
  }
}

/**
 * Makes each drop-in look like its client: what is required is the class, with all exports on it. ioredis before 5.2.5
 * does not export `Redis` by name.
 *
 * Where a runner has put the drop-in in place of the client, it still builds on the actual one: `jest.requireActual`
 * passes a mock, the path of the client's file passes `moduleNameMapper`, and a query after it passes Bun's `mock.module`.
 */
function wrapDropIns() {
  const code = readFileSync(`${FOLDER}/ioredis.cjs`, 'utf8');
  for (const [name, oldest] of Object.entries(DROP_INS)) {
    const before = `const { main, version } = require('${name}/package.json');
if (parseInt(version, 10) < ${oldest}) {
  throw new Error(\`valkey-ts/${name} needs ${name} ${oldest} or later, but found \${version}. The option addresses works with any version.\`);
}
const file = require('node:path').join(require.resolve('${name}/package.json'), '..', main);
const actual = process.versions.bun
  ? (require.cache[file] ??= (require(file + '?actual'), require.cache[file + '?actual'])).exports
  : typeof jest === 'object' ? jest.requireActual(file) : require(file);
const ioredis = actual.Redis ? actual : { ...actual, Redis: actual };
`;
    const after = `const all = module.exports;
module.exports = all.Redis;
Object.defineProperty(module.exports, '__esModule', { value: true });
for (const name of Object.keys(all)) {
  if (Object.hasOwn(module.exports, name)) continue;
  Object.defineProperty(module.exports, name, { enumerable: true, get: () => all[name] });
}
// What modules that import this find here: Node reads it, and nothing runs it.
0 && (module.exports = { ...require('${name}') });
`;
    const body = code.replaceAll('require("ioredis")', 'ioredis');
    write(`${name}.cjs`, `${REFUSE_BUNDLING}${before}${body}${after}`);
  }
}

/** Writes the ES module and the types of each entry point. */
function writeReexports() {
  for (const [name, source] of Object.entries(ENTRIES)) {
    // ioredis is not imported by name: where a runner has put the drop-in in its place, that would lead back here.
    const from = (path) =>
      `export * from '${path}';\n${name in DROP_INS ? `export { Redis as default } from '${path}';\n` : ''}`;
    write(`${name}.d.mts`, from(`../types/${source}.js`));
    write(`${name}.d.cts`, from(`../types/${source}.js`));
    if (name !== 'vitest') write(`${name}.mjs`, from(`./${name}.cjs`));
  }
}
