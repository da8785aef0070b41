// Bundles the program, unless that was done from the same sources before: dist/bundle, what `npm start` runs.
// It is made from TypeScript without a look at the types, in a fraction of a second.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { bundleConsole } from './console.mjs';
import { COMMON_JS } from './options.mjs';
import { bundleParts } from './parts.mjs';
import { isCurrent, writeStamp } from './stamp.mjs';
import { STAND_IN_SOURCES, standIns } from './stand-ins.mjs';

const FOLDER = 'dist/bundle';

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

export async function bundleProgram() {
  if (isCurrent(FOLDER)) return;
  // Loaded only when needed: to load it takes as long as to see that nothing has changed.
  const { build } = await import('esbuild');
  rmSync(FOLDER, { recursive: true, force: true });
  const common = { outdir: FOLDER, sourcemap: true, metafile: true };
  mkdirSync(FOLDER, { recursive: true });
  const plugins = [await standIns(build, FOLDER)];
  const program = await bundleParts(build, ['server/program/run.ts'], { ...common, plugins });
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
    define: program.define,
    plugins: [splitMain],
  });
  writeFileSync(`${FOLDER}/package.json`, '{ "type": "commonjs" }\n');
  const inputs = Object.keys(start.metafile.inputs);
  inputs.push(...(await bundleConsole(build, `${FOLDER}/console.html`)));
  inputs.push(...program.sources, ...STAND_IN_SOURCES);
  writeLicenses(FOLDER, inputs);
  writeStamp(FOLDER, [...inputs, 'scripts/program.mjs']);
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
