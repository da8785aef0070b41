/** Rules about the sources that neither the compiler nor the linter knows. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { posix, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { checkSection, code, table } from './docs/generated.js';

/** A folder, or files that are separated by spaces. With a description, it has a row in docs/development/architecture.md. */
type Layer = string | readonly [path: string, contents: string];

const ENGINE: Layer[] = [
  ['runtime', 'time, chance, errors and the process'],
  'protocol/bytes',
  'protocol/refusals',
  ['protocol', 'RESP; most error replies in `refusals/`; numbers and text as bytes in `bytes/`'],
  ['datatypes', 'a directory for the commands of each type'],
  [
    'datatypes/store',
    'the arena and hash tables; collections in `encodings/` and `records/`; keys by hash slot in `slots/`',
  ],
  'datatypes/store/slots',
  'datatypes/store/encodings',
  'datatypes/store/records',
  ['datatypes/keyspace', 'databases, expiry, LRU and LFU, lazy free'],
  ['datatypes/command', 'what commands use: specs, `Call`, options'],
  'datatypes/keys',
  'datatypes/string',
  'datatypes/list',
  'datatypes/stream',
  'datatypes/hash',
  'datatypes/path-hash',
  'datatypes/set',
  'datatypes/bitmap',
  'datatypes/sorted-set',
  'datatypes/hyperloglog',
  'datatypes/geo',
  'datatypes/sort',
  'persistence/rdb',
  'persistence/compressed',
  'persistence/values',
  [
    'persistence',
    'RDB and AOF, snapshots, propagation; one record per type in `values/`; LZ4 and Zstd in `compressed/`',
  ],
  'persistence/aof',
  ['replication', "replication IDs, the backlog, the handshake; Sentinel's logic"],
  'replication/sentinel',
  ['cluster', 'gossip, failure detection, elections, slots; packets and `nodes.conf` in `format/`'],
  'cluster/format',
  'scripting/machine',
  'scripting/compiler',
  'scripting/translator',
  'scripting/auxiliary',
  'scripting/library/string',
  'scripting/library/cjson',
  'scripting/library',
  ['scripting', 'the Lua engine'],
  ['modules', 'the module API, and a directory for each built-in module'],
  'modules/bloom',
  'modules/sketches',
  'modules/timeseries',
  'modules/json/tree',
  'modules/json/path',
  'modules/json',
  'modules/json/commands',
  'modules/json/regex',
  'modules/json/redis',
  'modules/json/module.ts',
  'modules/search/syntax',
  'modules/search/text',
  'modules/search/store',
  'modules/search/vector',
  'modules/search/index',
  'modules/search/query',
  'modules/search/aggregate',
  'modules/search/rdb',
  'modules/search/redis',
  'modules/search/hybrid',
  'modules/search/dialects',
  'modules/search/cluster',
  'modules/search',
  'console/data',
  'console/connection',
  'console/components',
  'console/pages/keys',
  'console/pages/activity',
  'console/pages/search',
  'console/pages/report',
  'console/pages',
  [
    'console',
    'the web page, with its own `tsconfig.json`; `data/` needs no browser, and reports use it too',
  ],
  'server/config/parameters',
  ['server/log', 'the log'],
  ['server/config', 'parameters, files and `CONFIG`'],
  ['server/tls', 'certificates and handshakes'],
  ['server/metrics', 'counters, latency and the command log'],
  ['server/command-table', 'the command table and key specs'],
  [
    'server/context',
    'what all parts share: settings, clock, network, DNS, cron, effects, phases, shutdown, the reported identity',
  ],
  ['server/acl', 'users and permissions'],
  'server/clients/state',
  ['server/clients', 'the state and output of connections'],
  'server/redis/commands',
  [
    'server/versions',
    '`emulate` with a version: the request check, and older replies, error texts and Lua APIs',
  ],
  ['server/redis', "`emulate redis`: Redis' core commands and error texts"],
  ['server/pubsub', 'Pub/Sub and `MONITOR`'],
  ['server/client-tracking', 'client-side caching'],
  ['server/keyspace', '`maxmemory`, eviction, expiry policy, notifications, defragmentation'],
  ['server/persistence', 'saving, loading and the AOF of a running server'],
  ['server/replication', 'links to replicas and to the primary, full syncs, `FAILOVER`'],
  'server/replication/primary',
  // The stream belongs to both roles: it drives the primary's side, and the replica's side writes to it.
  'server/replication/replication.ts server/replication/shutdown-wait.ts',
  'server/replication/replica',
  'server/replication/failover.ts',
  ['server/cluster', 'the bus and redirections; `CLUSTER MIGRATESLOTS` in `slot-migration/`'],
  'server/cluster/slot-migration',
  ['server/sentinel', "a Sentinel's links, DNS, scripts and configuration file"],
  ['server/execution', 'the gate, the executor, transactions, blocked clients'],
  ['server/migrate', '`MIGRATE` and its links'],
  ['server/modules', 'loading modules'],
  ['server/scripting', '`EVAL`, `FUNCTION` and the debugger'],
  'server/scripting/debugger',
  ['server/network', 'sockets and turns'],
  ['server/io-threads', 'threads that read and write sockets'],
  ['server', 'the parts of a server in `server.ts`, and its sequences in `lifecycle.ts`'],
  [
    'server/startup',
    "the plan that a server starts with, its users, and the settings of a cluster's nodes",
  ],
  ['server/info', '`INFO`, and the memory and latency reports'],
  ['server/http', '`http-port`: probes, metrics, the console and its WebSocket, the REST API'],
  'server/http/metrics',
  'server/http/rest',
  'server/http/http-port.ts',
  'server/commands/after-lookup.ts',
  'server/commands/client',
  'server/commands/cluster',
  'server/commands/debug',
  'server/commands/sentinel',
  ['server/commands', 'commands about the server itself'],
];

const LIBRARY: Layer[] = [
  [
    'redirect',
    'intercepting connections, without the engine: the address guard, routing, the request guard',
  ],
  ['project', "a project's root, its project file and `.env` files, and the plan of its servers"],
  'in-process/connection',
  'in-process/network',
  'in-process/direct-access.ts in-process/internal-client.ts in-process/dump.ts in-process/plain-values.ts in-process/module-values.ts in-process/series-value.ts',
  'in-process/report',
  [
    'in-process',
    'the test API: servers, clusters and Sentinels in one process; recordings in `report/`',
  ],
  'in-process/cluster',
  'in-process/sentinel',
  ['in-process/index.ts', 'the entry point of the library'],
  'in-process/deployment.ts',
  ['testkit/skip', 'the clock that skips waits'],
  ['testkit/watchers', 'where the tests of each runner begin and end'],
  ['testkit', 'the preset and `useServer`'],
  ['testkit/drop-in', '`valkey-ts/ioredis` and `valkey-ts/iovalkey`: a client without a socket'],
  ['testkit/runners', 'the entry point for each test runner'],
  [
    'testkit/loading',
    'the preload, and the small files that load the library once for all test files of a thread',
  ],
  ['testkit/containers', '`valkey-ts/testcontainers`'],
];

const PROGRAMS: Layer[] = [
  ['cli/common', 'what several programs need: switches, advice, the log'],
  ['cli/check', '`--check-rdb` and `--check-aof`'],
  ['cli/client', '`valkey-ts cli`'],
  ['cli/exec', '`valkey-ts exec`'],
  ['cli/up', '`valkey-ts up`, `down` and `status`'],
  ['cli/init', '`valkey-ts init`'],
  ['cli/serve', 'the standalone server: signals, crashes, `daemonize`, systemd and health checks'],
  ['cli/shards', '`--shards`: a cluster of processes'],
  ['cli', 'the entry point of the programs'],
];

/** Lowest first. Within a top-level directory, a file imports from its own layer and those before it. imports.test.ts has the rest. */
const LAYERS = [...ENGINE, ...LIBRARY, ...PROGRAMS].map((layer) =>
  typeof layer === 'string' ? layer : layer[0],
);

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** The sources of these folders that are there, as paths from the root. */
function sourcesIn(folders: readonly string[]): string[] {
  const present = new Set(readdirSync(ROOT));
  return folders
    .filter((folder) => present.has(folder))
    .flatMap((folder) =>
      readdirSync(`${ROOT}${folder}`, { recursive: true, encoding: 'utf8' }).map(
        (path) => `${folder}/${path.split(sep).join('/')}`,
      ),
    )
    .filter((path) => /\.tsx?$/.test(path));
}

function read(file: string): string {
  return readFileSync(ROOT + file, 'utf8');
}

/** The lines on which a pattern is found, as `file:line`. */
function linesWith(pattern: RegExp, files: readonly string[]): string[] {
  return files.flatMap((file) =>
    read(file)
      .split('\n')
      .flatMap((line, i) => (pattern.test(line) ? [`${file}:${i + 1}`] : [])),
  );
}

/** The sources that a file imports, types included. */
function importsOf(file: string): string[] {
  const specifiers = read(file).matchAll(/(?:from|import)\s*\(?\s*'(\.{1,2}\/[^']+)\.js'/g);
  return [...specifiers]
    .map(([, specifier = '']) => `${posix.join(posix.dirname(file), specifier)}.ts`)
    .map((path) => (existsSync(`${ROOT}${path}x`) ? `${path}x` : path));
}

/** The index of a source's layer; -1 if its folder is not in the list. */
function layerOf(file: string): number {
  const entries = LAYERS.findIndex((layer) => layer.split(' ').includes(file));
  return entries >= 0 ? entries : LAYERS.indexOf(posix.dirname(file));
}

const TOP_FOLDERS = [...new Set(LAYERS.map((layer) => layer.split('/')[0] ?? ''))];
const SOURCES = sourcesIn(TOP_FOLDERS);
/** All but this file, which names what it forbids. */
const OTHERS = sourcesIn([...TOP_FOLDERS, 'tests', 'bench']).filter(
  (file) => file !== 'tests/tidy.test.ts',
);

t.test('there are sources to look at', async (t) => {
  t.ok(SOURCES.includes('cli/main.ts'));
  t.ok(SOURCES.includes('datatypes/store/arena.ts'));
});

const ROOT_FILES = [
  ...[
    '.gitattributes',
    '.gitignore',
    '.npmrc',
    'CHANGELOG.md',
    'CONTRIBUTING.md',
    'LICENSE',
    'README.md',
    'SECURITY.md',
  ],
  ...['biome.json', 'package-lock.json', 'package.json', 'tsconfig.json', 'valkey.conf'],
];
const tracked = spawnSync('git', ['ls-files'], { cwd: ROOT, encoding: 'utf8' }).stdout;

t.test('the root has only its own files', { skip: !tracked && 'it needs a clone' }, async (t) => {
  t.strictSame(
    tracked.split('\n').filter((path) => /^[^/]+$/.test(path)),
    ROOT_FILES,
  );
});

t.test('each source stands in a folder of the list', async (t) => {
  t.strictSame(
    SOURCES.filter((file) => layerOf(file) < 0),
    [],
  );
});

t.test('within a top-level directory, a file imports no higher layer', async (t) => {
  const upward = SOURCES.flatMap((file) =>
    importsOf(file)
      .filter((imported) => layerOf(imported) > layerOf(file))
      .filter((imported) => imported.split('/')[0] === file.split('/')[0])
      .map((imported) => `${file} -> ${imported}`),
  );
  t.strictSame(upward, []);
});

t.test('docs/development/architecture.md describes the layers', async (t) => {
  const described = (layers: Layer[]) => layers.filter((layer) => typeof layer !== 'string');
  const paths = described([...ENGINE, ...LIBRARY, ...PROGRAMS]).map(([path]) => path);
  const serverFolders = SOURCES.flatMap((file) => /^server\/[^/]+(?=\/)/.exec(file) ?? []);
  t.strictSame(
    [...new Set([...TOP_FOLDERS, ...serverFolders])].filter((folder) => !paths.includes(folder)),
    [],
    'each top-level folder, and each folder of the server, has a description',
  );
  const groups = { Programs: PROGRAMS, Library: LIBRARY, Engine: ENGINE };
  const sections = Object.entries(groups).map(([title, layers]) => {
    const rows = described(layers)
      .reverse()
      .map(([path, contents]) => [code(path.endsWith('.ts') ? path : `${path}/`), contents]);
    return `### ${title}\n\n${table(['path', 'contents'], rows)}`;
  });
  checkSection(t, 'tests/tidy.test.ts', 'development/architecture.md', sections.join('\n\n'));
});

t.test(
  'time series and sketches reach the server only through `modules/built-in.ts`',
  async (t) => {
    const others = sourcesIn(['modules'])
      .filter((file) => /^modules\/(timeseries|sketches)\//.test(file))
      .flatMap((file) =>
        importsOf(file).filter((one) => posix.dirname(one) !== posix.dirname(file)),
      );
    t.strictSame([...new Set(others)], ['modules/built-in.ts']);
  },
);

/** Files of one folder that import each other, types included, each cycle with its reason. */
const CYCLES: readonly { readonly files: readonly string[]; readonly reason: string }[] = [
  {
    files: [
      'datatypes/keyspace/active-expiry.ts',
      'datatypes/keyspace/database.ts',
      'datatypes/keyspace/keyspace.ts',
      'datatypes/keyspace/observer.ts',
      'datatypes/keyspace/snapshot-guard.ts',
    ],
    reason: 'A keyspace has its databases, and a database reports to its keyspace',
  },
  {
    files: [
      'scripting/compiler/known-functions.ts',
      'scripting/compiler/modules.ts',
      'scripting/compiler/prototypes.ts',
      'scripting/compiler/token-list.ts',
    ],
    reason: 'The tokens of a function that was compiled before stand for its code',
  },
  {
    files: [
      'scripting/machine/code.ts',
      'scripting/machine/decode.ts',
      'scripting/machine/describe.ts',
      'scripting/machine/error.ts',
      'scripting/machine/instructions.ts',
      'scripting/machine/layouts.ts',
      'scripting/machine/lines.ts',
      'scripting/machine/loop.ts',
      'scripting/machine/machine.ts',
      'scripting/machine/operators.ts',
      'scripting/machine/plain-cases.ts',
      'scripting/machine/region.ts',
      'scripting/machine/stepper.ts',
      'scripting/machine/table.ts',
      'scripting/machine/thread.ts',
      'scripting/machine/value-stack.ts',
      'scripting/machine/values.ts',
    ],
    reason: 'A value of Lua can be a function, a table or a thread, and these hold values',
  },
  {
    files: [
      'server/clients/state/blocked-request.ts',
      'server/clients/state/client.ts',
      'server/clients/state/subscriptions.ts',
      'server/clients/state/tracking-state.ts',
      'server/clients/state/transaction.ts',
    ],
    reason: 'A client has subscriptions, a transaction and so on, and these know their clients',
  },
  {
    files: ['server/lifecycle.ts', 'server/server.ts'],
    reason: 'A server has its lifecycle, whose sequences call the parts of the server',
  },
  {
    files: [
      'server/persistence/aof-load.ts',
      'server/persistence/aof-rewrite.ts',
      'server/persistence/aof.ts',
    ],
    reason: 'Loading and rewriting change which files the append-only file consists of',
  },
];

/** The cycles of imports among the sources: sets of files of which each leads to each. */
function cycles(): string[][] {
  const imports = new Map(SOURCES.map((file) => [file, importsOf(file)]));
  const reachable = new Map(SOURCES.map((file) => [file, new Set<string>()]));
  const visit = (file: string, from: Set<string>): void => {
    for (const imported of imports.get(file) ?? []) {
      if (from.has(imported)) continue;
      from.add(imported);
      visit(imported, from);
    }
  };
  for (const [file, found] of reachable) visit(file, found);
  const found = SOURCES.map((file) =>
    SOURCES.filter(
      (other) => reachable.get(file)?.has(other) && reachable.get(other)?.has(file),
    ).sort(),
  ).filter((cycle) => cycle.length > 0);
  return [...new Map(found.map((cycle) => [cycle.join(), cycle])).values()];
}

t.test('files import each other only in cycles with a reason, within one folder', async (t) => {
  const known = CYCLES.map(({ files }) => files);
  t.strictSame(cycles().sort(), known);
  for (const files of known) t.equal(new Set(files.map(posix.dirname)).size, 1);
});

t.test('only these files keep state that lives as long as the process', async (t) => {
  // Constants are written in capitals, and shared state on `globalThis` has a key from `Symbol.for`.
  const state = /^(export )?(let |var |const [a-z]\w* = new )|\bSymbol\.for\((?!'pino)/;
  const living = linesWith(state, SOURCES);
  t.strictSame([...new Set(living.map((place) => place.split(':')[0]))].sort(), [
    'datatypes/store/assembler.ts',
    'in-process/connection/claimed-addresses.ts',
    'in-process/connection/test-file.ts',
    'in-process/private-disk.ts',
    'in-process/web-ports.ts',
    'project/small-files.ts',
    'redirect/address-guard.ts',
    'redirect/glide.ts',
    'runtime/fatal-signals.ts',
    'runtime/heap.ts',
    'scripting/compiler/compiled-chunks.ts',
    'server/context/sockets.ts',
    'testkit/containers/instance.ts',
    'testkit/described-servers.ts',
    'testkit/loading/engine.ts',
    'testkit/loading/library.ts',
    'testkit/loading/loader.ts',
    'testkit/loading/register.ts',
    'testkit/server-in-use.ts',
    'testkit/skip/date-class.ts',
    'testkit/skip/runner-timers.ts',
    'testkit/skip/skipping-time.ts',
    'testkit/skipping.ts',
    'testkit/test-reports.ts',
    'testkit/watchers/jest.ts',
    'testkit/watchers/node-test.ts',
    'testkit/watchers/vitest.ts',
  ]);
});

const CLOCKS = [
  ...['bun-fakes', 'clock', 'timers-clock', 'true-timers'].map((name) => `runtime/${name}.ts`),
  'testkit/skip/adopted-timers.ts',
  'testkit/skip/dates.ts',
  'testkit/skip/skipping-time.ts',
  'testkit/loading/file-end.ts',
];

t.test('time is handed in: only the clocks read it', async (t) => {
  // The console runs in a browser, in real time.
  const files = SOURCES.filter((file) => !CLOCKS.includes(file) && !file.startsWith('console/'));
  const reading = /\bDate\.now\(|\bnew Date\(\)|\bperformance\.now\(|\bhrtime\b/;
  t.strictSame(linesWith(reading, files), []);
  // A socket's own is how long its owner waits for the other end.
  t.strictSame(linesWith(/(?<!\bsocket\.)\b(setTimeout|setInterval)\((?!\w+: )/, files), []);
});

/** The sources that may import `node:fs`, because they implement `Disk` or touch no stored state. */
const FILE_USERS = {
  'the implementation of Disk': [
    'persistence/special-file.ts',
    'persistence/system-disk.ts',
    'persistence/system-lock.ts',
    'runtime/rename.ts',
    'in-process/private-disk.ts',
  ],
  'the operating system: /proc, /etc and sockets': [
    'runtime/probes.ts',
    'runtime/process-limits.ts',
    'protocol/client-arguments.ts',
    'server/context/sockets.ts',
    'server/network/listener.ts',
    'server/network/open-ports.ts',
    'server/network/system-groups.ts',
    'cli/serve/health-socket.ts',
    'cli/serve/io-threads.ts',
    'cli/serve/launch-child.ts',
    'cli/serve/oom-score.ts',
    'cli/serve/pid-file.ts',
    'cli/serve/process-name.ts',
  ],
  'logs and reports': [
    'server/config/file.ts',
    'in-process/report/',
    'server/log/',
    'cli/common/standard-streams.ts',
    'cli/common/syslog.ts',
  ],
  'our own code': [
    'scripting/compiler/parser-files.ts',
    'runtime/own-binary.ts',
    'runtime/own-files.ts',
    'runtime/compiled-script.ts',
  ],
  'checks of arguments, and files that a server never writes': [
    'server/config/parameters/composite.ts',
    'server/config/path-glob.ts',
    'cli/exec/split-arguments.ts',
    'cli/common/switches.ts',
    'server/sentinel/service.ts',
    'persistence/certificates.ts',
    'server/tls/',
  ],
  'the client, and the files of a project': [
    'cli/client/',
    'cli/init/',
    'cli/up/background.ts',
    'project/development.ts',
    'project/env-files.ts',
    'project/directories.ts',
    'project/small-files.ts',
    'testkit/containers/',
  ],
  'the run directory of exec, which is deleted at exit': [
    ...['environment', 'node-wrapper', 'programs', 'run'].map((name) => `cli/exec/${name}.ts`),
    'redirect/',
    'testkit/loading/main-realm.ts',
    'testkit/skip/early-date.ts',
  ],
};

t.test('stored state is handed in: only `Disk` reads and writes it', async (t) => {
  const allowed = Object.values(FILE_USERS).flat();
  const users = SOURCES.filter((file) => /'(node:)?fs(\/promises)?'/.test(read(file)));
  const isUnder = (file: string) => (path: string) => file.startsWith(path);
  t.strictSame(
    users.filter((file) => !allowed.some(isUnder(file))),
    [],
  );
  t.strictSame(
    allowed.filter((path) => !users.some((file) => isUnder(file)(path))),
    [],
    'each exemption is needed',
  );
  // These deal with stored state too, so they may import only this much.
  const importsOfFs = (file: string) => /^import \{ (.*) \} from 'node:fs'/m.exec(read(file))?.[1];
  t.equal(importsOfFs('server/config/file.ts'), 'closeSync');
  t.equal(importsOfFs('server/sentinel/service.ts'), 'accessSync, constants');
});

/** Their objects last for one request, or one step of a sync. */
const BRIEF_HOLDERS = [
  'datatypes/geo/search.ts',
  'modules/search/query/expansion-scores.ts',
  'modules/search/query/phrase.ts',
  'modules/search/store/document-set.ts',
  'server/replication/replica/diskless-load.ts',
];

t.test("no constant or field holds a part of Node's pool of Buffers", async (t) => {
  // server/pooled-buffers.test.ts searches a running server for what no pattern can find.
  const target =
    /(^(export )?const [A-Z_]+\b[^=]*|\b(readonly|private) \w+[^=(]*|\bthis\.[\w.]+ (\?\?)?)= /;
  const pooled =
    /(withView\()?(Buffer\.(from|concat)|fewBytes|fewNumbers|encodeRequest|scalarNode)\((?![\w.]*(buffer|page)\b)/;
  const files = SOURCES.filter((file) => !BRIEF_HOLDERS.includes(file));
  t.strictSame(linesWith(new RegExp(target.source + pooled.source), files), []);
});

t.test('chance is handed in: nothing asks Math for it', async (t) => {
  t.strictSame(linesWith(/\bMath\.random\b/, SOURCES), []);
});

t.test(
  'values may come from another realm: no built-in class is asked for its instances',
  async (t) => {
    const builtIn =
      /\binstanceof (Array|(Shared)?ArrayBuffer|Buffer|DataView|Date|(Range|Reference|Syntax|Type)?Error|Function|Map|Object|Promise|RegExp|Set|Weak(Map|Set)|(Big)?(Uint|Int|Float)\d+(Clamped)?Array)\b/;
    t.strictSame(linesWith(builtIn, SOURCES), []);
  },
);

t.test('nothing is left for later, and no type is waved through', async (t) => {
  t.strictSame(linesWith(/\bas any\b(?! \w)/, OTHERS), []);
  t.strictSame(linesWith(/@ts-(ignore|expect-error|nocheck)|biome-ignore/, OTHERS), []);
});

t.test('`!` after an element is left to the structures that know their bounds', async (t) => {
  const files = SOURCES.filter((file) => !file.startsWith('datatypes/store/'));
  t.strictSame(linesWith(/\w\]!/, files), []);
});

/** The public API has its own face of these, under the same name and with the same meaning. */
const PUBLIC_TWINS = ['Cluster', 'PathHash', 'Snapshot', 'Stream'];

t.test('the server declares each exported type name once', async (t) => {
  // The console is a program of its own, and so is each built-in module.
  const files = SOURCES.filter((file) => !/^(console|modules\/\w+)\//.test(file));
  const names = files.flatMap((file) =>
    [...read(file).matchAll(/^export (?:abstract )?(?:class|interface|type) (\w+)/gm)].map(
      ([, name]) => name,
    ),
  );
  t.strictSame(names.filter((name, i) => names.indexOf(name) !== i).sort(), PUBLIC_TWINS);
});

t.test('`npm start` installs each package that the sources import', async (t) => {
  const { devDependencies, peerDependencies } = JSON.parse(read('package.json'));
  const known = Object.keys({ ...devDependencies, ...peerDependencies });
  const imported = SOURCES.flatMap((file) =>
    [
      ...read(file).matchAll(
        /^(?:import|export|\}) (?!type )(?:.* )?from '((?:@[\w-]+\/)?\w[\w.-]*)['/]/gm,
      ),
    ].map(([, name]) => name),
  );
  t.ok(imported.includes('pino'));
  t.strictSame(
    imported.filter((name) => !known.includes(name)),
    [],
  );
});

interface LockedPackage {
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly resolved?: string;
}

const LOCK_FILES = [
  '.',
  ...readdirSync(`${ROOT}tests/packages`).map((name) => `tests/packages/${name}`),
]
  .map((directory) => `${directory}/package-lock.json`)
  .filter((file) => existsSync(ROOT + file));

for (const file of LOCK_FILES) {
  t.test(`${file} has the packages of every system, which npm ci requires`, async (t) => {
    const { packages }: { packages: Record<string, LockedPackage> } = JSON.parse(read(file));
    /** Looks in the folder that needs the package and in those above it, as Node does. */
    const isThere = (name: string, folder: string): boolean => {
      if (posix.join(folder, 'node_modules', name) in packages) return true;
      const above = folder.slice(0, Math.max(folder.lastIndexOf('/node_modules/'), 0));
      return folder !== '' && isThere(name, above);
    };
    const optional = Object.entries(packages).flatMap(([folder, { optionalDependencies = {} }]) =>
      Object.keys(optionalDependencies).map((name) => ({ name, folder })),
    );
    t.ok(optional.length > 0);
    // Missing ones come back by `npm install --package-lock-only` where there is no node_modules.
    t.strictSame(
      optional.filter(({ name, folder }) => !isThere(name, folder)),
      [],
    );
    const hosts = Object.values(packages).filter(({ resolved = '' }) => resolved.includes('://'));
    t.strictSame(hosts, [], 'it names no registry: each of us may use another');
  });
}
