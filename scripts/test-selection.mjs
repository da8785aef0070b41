// Selects whole test files by name, or by the helpers that they import, as the compiler resolves those imports.
import { readdirSync, readFileSync } from 'node:fs';
import { isAbsolute, join, resolve, sep } from 'node:path';

export const isSystem = (file) => file.endsWith('.system.test.ts');

const among = (names) => (file) =>
  names.some((name) => resolve(`tests/${name}.system.test.ts`) === resolve(file));

/** The system tier and the long run leave these files to the full run. */
export const FULL_RUN_FILES = [
  'console/firefox',
  'console/looks',
  'differential/versions',
  'package/exec-tools',
  'package/global-setup',
  'package/next',
  'package/oldest-runners',
  'persistence/large-keys',
  'server/keyspace/heap',
  'server/keyspace/resident-memory',
];
export const isFullRunOnly = among(FULL_RUN_FILES);

/** Sweeps, comparisons and tests under load, of which a long run takes one quarter. A user's first steps do not belong here. */
export const QUARTERS = [
  [
    'datatypes/bitmap-differential',
    'datatypes/full-heap',
    'datatypes/sorted-set-differential',
    'modules/search-recordings',
    'modules/search-rows',
    'modules/search-word-scores',
    'persistence/aof-interchange',
    'persistence/histories/histories',
    'scripting/random',
    'server/keyspace/snapshot-wait',
    'server/replication/real-servers',
  ],
  [
    'datatypes/geo-differential',
    'datatypes/out-of-memory',
    'datatypes/stream-differential',
    'differential/several-clients',
    'modules/search-heap',
    'modules/search-ranking',
    'persistence/histories/errors',
    'scripting/translator',
    'server/acl/round-trip',
    'server/replication/under-load',
  ],
  [
    'cli/check',
    'datatypes/hyperloglog-differential',
    'datatypes/list-differential',
    'differential/replica-of-valkey',
    'fuzz/fuzz',
    'modules/search-graphs',
    'modules/search-vectors',
    'persistence/back-lengths',
    'server/cluster/real-nodes',
    'server/config/stored-values',
    'server/keyspace/defragmentation',
  ],
  [
    'cli/cli-parity',
    'cli/init-fixtures',
    'datatypes/set-differential',
    'datatypes/sort-differential',
    'modules/life-cycle',
    'modules/search-model',
    'modules/search-rebuild',
    'persistence/histories/exchange',
    'server/fault-sweep/valkey',
    'server/keyspace/cache-churn',
    'server/scripting/hostile-scripts',
  ],
];
export const isOfOtherQuarter = (file, quarter) =>
  among(QUARTERS.toSpliced(quarter, 1).flat())(file);
/** These system files measure their whole process, use much memory, or leave globals changed. */
export const needsOwnProcess = among([
  'datatypes/full-heap',
  'datatypes/out-of-memory',
  'differential/everything',
  'docs/snippets',
  'modules/search-heap',
  'persistence/large-keys',
  'server/disk-sweep/sweep',
  'server/fault-sweep/sweep',
  'server/http/rest/libraries',
  'server/keyspace/cache-churn',
  'server/keyspace/heap',
  'server/keyspace/memory',
  'server/keyspace/used-memory',
  'server/log/log',
  'server/many-names',
  'server/scripting/hostile-scripts',
  'server/slow-receivers',
  'server/soak',
  'testkit/containers',
  'server/unexpected-errors',
]);

/** The drop-in guards its process for good, so these files share one only with each other. */
export const loadsGuard = (file) =>
  /^import .* from 'valkey-ts\/ioredis';$/m.test(readFileSync(file, 'utf8'));

/** The helpers with which a long run tests more than `npm test`: larger sizes, and peers that .ci/run gets later. */
const GROWS =
  /(?<!export (async )?(function|const) )\b(longRunSize|IS_LONG_RUN|LONG_RUN_ONLY|findRealVersions|needVersion)\b/;

/** Returns the files that use one of these helpers, directly or through other modules. */
export function growingAmong(files, root = 'tests') {
  const users = readdirSync(root, { recursive: true })
    .map((file) => join(root, file))
    .filter((file) => file.endsWith('.ts') && !file.endsWith(`${sep}long-run.ts`))
    .filter((file) => GROWS.test(readFileSync(file, 'utf8')));
  return importersOf(users, files, root);
}

/** Returns the files that import one of the modules or packages, directly or through other modules under `root`. */
export async function importersOf(modules, files, root = 'tests') {
  const { build } = await import('esbuild');
  const isUnderRoot = ({ path, resolveDir }) =>
    (path.startsWith('.') || isAbsolute(path)) &&
    resolve(resolveDir, path).startsWith(resolve(root) + sep);
  const setup = ({ onResolve }) =>
    onResolve({ filter: /./ }, (args) => (isUnderRoot(args) ? undefined : { external: true }));
  const contents = files.map((file) => `import ${JSON.stringify(resolve(file))};`).join('');
  const { metafile } = await build({
    stdin: { contents, resolveDir: '.' },
    plugins: [{ name: 'only-tests', setup }],
    bundle: true,
    format: 'esm',
    metafile: true,
    write: false,
    logLevel: 'error',
  });
  const edges = Object.entries(metafile.inputs).flatMap(([importer, { imports }]) =>
    imports.map(({ path, external }) => [
      resolve(importer),
      resolve(external ? path.split('/')[0] : path),
    ]),
  );
  const found = new Set(modules.map((module) => resolve(module)));
  for (const module of found)
    for (const [importer, imported] of edges) if (imported === module) found.add(importer);
  return files.filter((file) => found.has(resolve(file)));
}
