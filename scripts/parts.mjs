// Divides a bundle into a core, and parts that run when they are first used.
//
// A part is named by its entry, and holds the sources that only entries lead to. It becomes one function of the bundle,
// which V8 neither compiles nor runs before one of the entry's exports is read. No file is read then, so a late part
// works whatever has happened to the package's files, the timers or `require`. No source is in the bundle twice.
//
// The core must use an entry's exports only within functions, or it fails to load.
import { isAscii } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { COMMON_JS, WHOLE_SERVER } from './options.mjs';

/** A source that several parts need goes to the first of them. */
export const BUILT_IN_MODULES = [
  'modules/json/module.ts',
  'modules/json/redis/dialect.ts',
  'modules/json/regex/regex.ts',
  'modules/bloom/module.ts',
  'modules/search/module.ts',
  'server/redis/commands/redis.ts',
];

const CORE = 'core';
const ROOT = '<stdin>';
const PARTS = 'late-parts';
const sourceAt = (path) => relative('.', path).split(sep).join('/');
const stdinOf = (contents) => ({ contents, resolveDir: process.cwd() });

/**
 * Bundles the server.
 *
 * @param root - The text of the module whose exports are those of the bundle.
 * @returns The path of the bundle, and all of its sources.
 */
export async function bundleServer(build, root, entries, { plugins = [], ...options }) {
  const inMemory = { ...COMMON_JS, packages: 'bundle', banner: {}, write: false, metafile: true };
  const { inputs } = (await build({ ...inMemory, stdin: stdinOf(root), plugins })).metafile;
  const homes = homesOf(inputs, entries);
  const shared = await sharedExports(build, inputs, homes);
  const divided = (home) => [
    importFromElsewhere(home, { entries, homes, inputs, shared }),
    ...plugins,
  ];
  const sharedBy = (home) =>
    exportsOfHome([...shared].filter(([source]) => homes.get(source) === home));
  const parts = await Promise.all(
    entries.map(async (entry) => {
      const stdin = stdinOf(`export ${sharedBy(entry)}`);
      const [{ text }] = (await build({ ...inMemory, stdin, plugins: divided(entry) })).outputFiles;
      return `'${entry}'(module) {\n${text}\nreturn module.exports.homeExports();\n}`;
    }),
  );
  const table = `${sharedBy(CORE)}
    const parts = { ${CORE}: homeExports, ${parts} };
    const loaded = new Map();
    exportsOf = (home) => loaded.get(home) ?? loaded.set(home, parts[home]({})).get(home);`;
  const { metafile } = await build({
    ...WHOLE_SERVER,
    ...options,
    banner: { js: `${WHOLE_SERVER.banner.js} let exportsOf;` },
    stdin: stdinOf(`${root}\nimport '${PARTS}';`),
    plugins: [virtualModule(PARTS, table), ...divided(CORE)],
  });
  const path = Object.keys(metafile.outputs).find((output) => output.endsWith('.cjs'));
  // compiled-script.ts reads it as Latin-1, and esbuild escapes all but regular expressions.
  if (!isAscii(readFileSync(path))) throw new Error(`${path} has a character that is not ASCII`);
  return {
    path,
    sources: [...Object.keys(inputs).filter((input) => input !== ROOT), 'scripts/parts.mjs'],
  };
}

/** The part that each source belongs to. */
function homesOf(inputs, entries) {
  const homes = new Map();
  const enter = (source, home) => {
    homes.set(source, home);
    for (const { path, external } of inputs[source].imports) {
      if (!external && !homes.has(path) && !entries.includes(path)) enter(path, home);
    }
  };
  enter(ROOT, CORE);
  for (const entry of entries) {
    if (!(entry in inputs)) throw new Error(`Cannot make a part of ${entry}: nothing imports it`);
    enter(entry, entry);
  }
  return homes;
}

/** The names that each source exports, of the sources that are imported from elsewhere. */
async function sharedExports(build, inputs, homes) {
  const sources = [...homes].flatMap(([source, home]) =>
    inputs[source].imports
      .filter(({ path, external }) => !external && homes.get(path) !== home)
      .map(({ path }) => path),
  );
  const entryPoints = [...new Set(sources)].sort();
  const options = { entryPoints, format: 'esm', outdir: 'dist', write: false, metafile: true };
  const { outputs } = (await build(options)).metafile;
  return new Map(Object.values(outputs).map(({ entryPoint, exports }) => [entryPoint, exports]));
}

/** The code of a function that returns what these sources export, by source. */
function exportsOfHome(sources) {
  const imports = sources.map(([source, names], i) => {
    const path = JSON.stringify(join(process.cwd(), source));
    return `import { ${names.map((name) => `${name} as ${name}$${i}`)} } from ${path};`;
  });
  const entries = sources.map(
    ([source, names], i) => `'${source}': { ${names.map((name) => `${name}: ${name}$${i}`)} }`,
  );
  return `function homeExports() { return { ${entries.join(',\n')} }; }\n${imports.join('\n')}`;
}

/**
 * Turns the import of an entry into getters, which run its part. Other imports from elsewhere become constants, which
 * cost no more at each use than an import.
 */
function importFromElsewhere(home, { entries, homes, inputs, shared }) {
  return {
    name: 'import-from-elsewhere',
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /./, namespace: 'file' }, ({ importer, path }) => {
        const source = inputs[sourceAt(importer)]?.imports.find(
          ({ original }) => original === path,
        )?.path;
        if (!homes.has(source) || homes.get(source) === home) return undefined;
        return { path: source.replace(/\.ts$/, ''), namespace: 'shared', pluginData: source };
      });
      onLoad({ filter: /./, namespace: 'shared' }, ({ pluginData: source }) => {
        const [names, all] = [shared.get(source), `exportsOf('${homes.get(source)}')['${source}']`];
        if (entries.includes(source)) {
          const getters = names.map((name) => `get ${name}() { return ${all}.${name}; }`);
          return { contents: `module.exports = { ${getters} };` };
        }
        const local = (name) => (name === 'default' ? 'byDefault' : name);
        const constants = names.map((name) => `${name}: ${local(name)}`);
        const exported = names.map((name) => `${local(name)} as ${name}`);
        return { contents: `const { ${constants} } = ${all}; export { ${exported} };` };
      });
    },
  };
}

function virtualModule(name, contents) {
  return {
    name,
    setup({ onLoad, onResolve }) {
      onResolve({ filter: new RegExp(`^${name}$`) }, () => ({ path: name, namespace: name }));
      onLoad({ filter: /./, namespace: name }, () => ({ contents, resolveDir: process.cwd() }));
    },
  };
}
