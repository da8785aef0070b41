// Bundles the program, unless that was done from the same sources before: dist/bundle, what `npm start` runs.
// It is made from TypeScript without a look at the types, in a fraction of a second.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { bundleConsole } from './console.mjs';
import { isCurrent, writeStamp } from './stamp.mjs';

const FOLDER = 'dist/bundle';

/** What all sources are bundled with. */
export const OPTIONS = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  packages: 'external',
  legalComments: 'none',
  logLevel: 'warning',
};

/** For CommonJS, which Node starts sooner than modules. */
export const COMMON_JS = {
  ...OPTIONS,
  format: 'cjs',
  supported: { 'dynamic-import': false },
  define: { 'import.meta.url': 'moduleUrl' },
  banner: {
    js: "'use strict'; const moduleUrl = require('node:url').pathToFileURL(__filename).href;",
  },
};

const PARAMETERS = 'require, module, exports, __filename';
/**
 * Run as a script, a file gives its function to the caller. Loaded by `require`, it calls the function itself. Only
 * `arguments` tells the two apart: vitest's vm pools call a module without `this`, and `node -e` has a global `module`.
 */
const GIVE_OR_CALL = `((body) => (typeof arguments === 'undefined' ? body : body(${PARAMETERS})))`;

/**
 * For the server, whose compiled code is kept: see compiled-script.ts. It includes the packages that every server needs,
 * as Node takes as long to find and compile their forty files as all the rest of a start.
 */
export const WHOLE_SERVER = {
  ...COMMON_JS,
  packages: 'bundle',
  // The module is the body of a function.
  banner: { js: `${GIVE_OR_CALL}(function (${PARAMETERS}) {${COMMON_JS.banner.js}` },
  footer: { js: '});' },
  // V8 does not notice if compiled code is of another file with the same name and length.
  entryNames: '[name]-[hash]',
  outExtension: { '.js': '.cjs' },
  // The text stays in memory. Names are kept, for stack traces and profiles.
  minifyWhitespace: true,
  lineLimit: 200,
  metafile: true,
};

/** What main.ts loads only when it is needed: each has a file of its own. */
const ALTERNATIVES = ['usage', 'shards/shards'];

const splitMain = {
  name: 'split-main',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/program\// }, ({ path }) => {
      const name = basename(path, '.js');
      if (name === 'run') return { path: join(process.cwd(), 'server/program/compiled.ts') };
      return ALTERNATIVES.some((one) => basename(one) === name)
        ? { path: `./${name}.js`, external: true }
        : undefined;
    });
  },
};

/** Puts code-in-package.ts in the place of server/modules/code.ts, so that the server holds no module. */
export const modulesApart = {
  name: 'modules-apart',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/code\.js$/ }, ({ resolveDir }) =>
      resolveDir === join(process.cwd(), 'server/modules')
        ? { path: join(resolveDir, 'code-in-package.ts') }
        : undefined,
    );
  },
};

/** Writes the files that code-in-package.ts loads. Returns their sources. */
export async function bundleModules(build, folder) {
  const names = ['json', 'bloom', 'search'];
  const { metafile } = await build({
    ...COMMON_JS,
    entryPoints: names.map((name) => ({ in: `modules/${name}/module.ts`, out: `module-${name}` })),
    outdir: folder,
    outExtension: { '.js': '.cjs' },
    metafile: true,
  });
  writeFileSync(`${folder}/module-import.cjs`, 'module.exports = (url) => import(url);\n');
  return Object.keys(metafile.inputs);
}

/** Writes the file that server/http/files.ts loads for the HTTP port. */
function bundleHttpPackages(build) {
  return build({
    ...COMMON_JS,
    entryPoints: ['server/http/packages.ts'],
    outfile: `${FOLDER}/http-packages.cjs`,
    packages: 'bundle',
    // ws would look for native add-ons.
    define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
    minifySyntax: true,
    minifyWhitespace: true,
    lineLimit: 200,
    metafile: true,
  });
}

export async function bundleProgram() {
  if (isCurrent(FOLDER)) return;
  // Loaded only when needed: to load it takes as long as to see that nothing has changed.
  const { build } = await import('esbuild');
  rmSync(FOLDER, { recursive: true, force: true });
  const common = { outdir: FOLDER, sourcemap: true, metafile: true };
  const program = await build({
    ...WHOLE_SERVER,
    ...common,
    entryPoints: ['server/program/run.ts'],
    plugins: [modulesApart],
  });
  const name = Object.keys(program.metafile.outputs).find((path) => path.endsWith('.cjs'));
  const start = await build({
    ...COMMON_JS,
    ...common,
    entryPoints: [
      ...['server/main.ts', 'server/io-threads/thread.ts'],
      ...ALTERNATIVES.map((one) => `server/program/${one}.ts`),
    ],
    entryNames: '[name]',
    // The supervisor of --shards logs, and pino is no dependency of the installed package.
    packages: 'bundle',
    external: ['commander'],
    define: { ...COMMON_JS.define, PROGRAM_FILE: JSON.stringify(basename(name)) },
    plugins: [splitMain],
  });
  writeFileSync(`${FOLDER}/package.json`, '{ "type": "commonjs" }\n');
  const builds = [program, start, await bundleHttpPackages(build)];
  const inputs = builds.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  inputs.push(...(await bundleConsole(build, `${FOLDER}/console.html`)));
  writeLicenses(FOLDER, inputs);
  const modules = await bundleModules(build, FOLDER);
  writeStamp(FOLDER, [...inputs, ...modules, 'scripts/program.mjs', 'tsconfig.json']);
}

/** Puts the licenses of the packages in a bundle beside it. */
export function writeLicenses(folder, inputs) {
  const packages = inputs.flatMap(
    (path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  );
  const texts = [...new Set(packages)].map((path) => {
    const { name, license } = JSON.parse(readFileSync(`${path}/package.json`, 'utf8'));
    const file = readdirSync(path).find((one) => /^licen[cs]e/i.test(one));
    return `${name}\n\n${file === undefined ? license : readFileSync(`${path}/${file}`, 'utf8')}\n`;
  });
  writeFileSync(`${folder}/LICENSES.txt`, texts.join('\n'));
}
