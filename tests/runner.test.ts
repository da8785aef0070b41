import { realpathSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { temporaryFolder } from './helpers/program.js';

const script = (name) => import(new URL(`../../scripts/${name}.mjs`, import.meta.url).href);
const { growingAmong, importersOf } = await script('test-selection');
const { treeSeedsIn } = await script('test-seed');

t.test('a file is selected however it imports a helper', async (t) => {
  const root = realpathSync(temporaryFolder(t));
  const sources = {
    helper: 'export const seed = 1;',
    direct: 'export { seed as other } from "./helper.js";',
    indirect: "import './direct.js';",
    dynamic: "await import('./helper.js');",
    unrelated: "import 'other/entry'; // import './helper.js';",
  };
  const pathOf = (name) => join(root, `${name}.ts`);
  for (const [name, text] of Object.entries(sources)) writeFileSync(pathOf(name), text);
  const [helper, ...files] = Object.keys(sources).map(pathOf);
  const selected = await importersOf([helper], files, root);
  t.strictSame(
    selected.map((file) => basename(file, '.ts')),
    ['direct', 'indirect', 'dynamic'],
  );
  t.strictSame(await importersOf(['other'], files, root), [pathOf('unrelated')]);
});

t.test('the long run repeats a whole file only if it can test more there', async (t) => {
  const root = realpathSync(temporaryFolder(t));
  // In pieces, or this file would be among them.
  const [size, peer] = [`long${'RunSize'}`, `need${'Version'}`];
  const sources = {
    'long-run': `export const runSize = () => ${size}();`,
    reference: `export async function ${peer}() {}`,
    sized: `${size}(1, 2);`,
    indirect: "import './sized.js';",
    pinned: `${peer}();`,
    same: "import './long-run.js'; import './reference.js';",
  };
  const pathOf = (name) => join(root, `${name}.ts`);
  for (const [name, text] of Object.entries(sources)) writeFileSync(pathOf(name), text);
  t.strictSame(
    await growingAmong(Object.keys(sources).map(pathOf), root),
    ['sized', 'indirect', 'pinned'].map(pathOf),
  );
});

t.test('the runs of a range use separate seeds', async (t) => {
  const env = { ...process.env, SEED: undefined };
  t.intercept(process, 'env', { value: env });
  t.strictSame(treeSeedsIn('9-11'), [90_009, 100_010, 110_011]);
  t.strictSame(treeSeedsIn('2'), [20_002]);
  for (const range of ['', '3-1', '1..2', '100000']) t.throws(() => treeSeedsIn(range), /a range/);
  env.SEED = '1';
  t.throws(() => treeSeedsIn('1'), /combined with SEED/);
});
