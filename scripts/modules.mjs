// Bundles each built-in module into a file of its own, which a server reads when it loads that module. So it does with
// the parts of `emulate redis`.
//
// A file holds the sources of its folder alone. What they import from elsewhere is handed in by
// server/modules/code-in-package.ts, from the core or from another module's file. So no class exists twice.
import { readFileSync, writeFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { COMMON_JS } from './options.mjs';

/** The entry of each file. A file may import from those after it: Search indexes JSON. */
const ENTRIES = {
  search: 'modules/search/module.ts',
  bloom: 'modules/bloom/module.ts',
  regex: 'modules/json/regex/regex.ts',
  redisjson: 'modules/json/redis/dialect.ts',
  json: 'modules/json/module.ts',
  redis: 'server/redis/commands/redis.ts',
};
const NAMES = Object.keys(ENTRIES);
const CORE = 'core';

const sourceAt = (path) => relative('.', path).split(sep).join('/').replace(/\.js$/, '.ts');
const homeOf = (source) =>
  NAMES.find((name) => source.startsWith(`${posix.dirname(ENTRIES[name])}/`)) ?? CORE;

/** The file's value is a function of `exportsOf`. It runs once for each core, of which a process may have several. */
const WRAPPER = {
  banner: { js: `'use strict';\nconst run = (function (exportsOf, module) {` },
  footer: {
    js: `return module.exports.homeExports();
});
const loaded = new WeakMap();
module.exports = (exportsOf) =>
  loaded.get(exportsOf) ?? loaded.set(exportsOf, run(exportsOf, {})).get(exportsOf);`,
  },
};

/**
 * Writes the files of the modules.
 *
 * @returns Their sources, and the plugin with which the core must be bundled.
 */
export async function bundleModules(build, folder) {
  /** The names that each source exports, of the sources that are imported from another file. */
  const shared = new Map();
  const share = async (source) => {
    const options = { entryPoints: [source], format: 'esm', write: false, metafile: true };
    const [{ exports }] = Object.values((await build(options)).metafile.outputs);
    shared.set(source, exports);
    return exports;
  };
  const sources = [];
  for (const name of NAMES) {
    await share(ENTRIES[name]);
    const { metafile } = await build({
      ...COMMON_JS,
      ...WRAPPER,
      packages: 'bundle',
      stdin: { contents: `export ${homeExports(name, shared)}`, resolveDir: process.cwd() },
      outfile: `${folder}/module-${name}.cjs`,
      plugins: [importFromElsewhere(name, share)],
      metafile: true,
    });
    sources.push(
      ...Object.keys(metafile.inputs).filter(
        (input) => homeOf(input) === name || input.includes('node_modules/'),
      ),
    );
  }
  writeFileSync(`${folder}/module-import.cjs`, 'module.exports = (url) => import(url);\n');
  return { sources: [...sources, 'scripts/modules.mjs'], plugin: modulesApart(shared) };
}

/** The code of a function that returns what the shared sources of one file export, by source. */
function homeExports(home, shared) {
  const own = [...shared].filter(([source]) => homeOf(source) === home).sort();
  const imports = own.map(([source, names], i) => {
    const path = JSON.stringify(join(process.cwd(), source));
    return `import { ${names.map((name) => `${name} as ${name}$${i}`)} } from ${path};`;
  });
  const entries = own.map(
    ([source, names], i) => `'${source}': { ${names.map((name) => `${name}: ${name}$${i}`)} }`,
  );
  return `function homeExports() { return { ${entries.join(',\n')} }; }\n${imports.join('\n')}`;
}

/** Turns an import from outside the module's folder into constants, which cost no more at each use than an import. */
function importFromElsewhere(name, share) {
  return {
    name: 'import-from-elsewhere',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^\./ }, ({ path, resolveDir }) => {
        const source = sourceAt(join(resolveDir, path));
        if (homeOf(source) === name) return undefined;
        if (NAMES.slice(0, NAMES.indexOf(name)).includes(homeOf(source))) {
          return { errors: [{ text: `The module ${name} cannot import ${source}: see ENTRIES` }] };
        }
        return { path: source, namespace: 'shared' };
      });
      onLoad({ filter: /./, namespace: 'shared' }, async ({ path }) => ({
        contents: `export const { ${await share(path)} } = exportsOf('${homeOf(path)}')['${path}'];`,
      }));
    },
  };
}

/** Puts code-in-package.ts in the place of server/modules/code.ts, so that the core holds no module. */
function modulesApart(shared) {
  return {
    name: 'modules-apart',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^\..*\/code\.js$/ }, ({ path, resolveDir }) =>
        sourceAt(join(resolveDir, path)) === 'server/modules/code.ts'
          ? { path: join(process.cwd(), 'server/modules/code-in-package.ts') }
          : undefined,
      );
      onLoad({ filter: /[\\/](modules|redis)[\\/]/ }, ({ path }) =>
        homeOf(sourceAt(path)) === CORE
          ? undefined
          : { errors: [{ text: 'The core may import only types from a built-in module' }] },
      );
      onLoad({ filter: /code-in-package\.ts$/ }, ({ path }) => ({
        contents: readFileSync(path, 'utf8') + homeExports(CORE, shared),
        loader: 'ts',
      }));
    },
  };
}
