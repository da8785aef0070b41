import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Config } from '../../../server/config/config.js';
import { FatalConfigError, loadConfiguration } from '../../../server/config/file.js';
import { rewrittenText } from '../../../server/config/rewrite.js';
import { closing } from '../../helpers/closing.js';
import { isNewerParameter } from '../../helpers/newer.js';
import { killAtTeardown } from '../../helpers/program.js';
import { findRealVersions, findReference } from '../../helpers/reference.js';
import { connect } from '../../helpers/wire.js';

const NEEDS = 'needs Valkey: set VALKEY_REFERENCE to its folder';
const reference = findReference();
const options = { skip: reference ? false : NEEDS };

/** Lines that Valkey refuses. Each is tested as the second line of a file. */
const WRONG_LINES = [
  'foo bar',
  'timeout x',
  'timeout',
  'timeout 1 2',
  'logfile "a',
  "availability-zone 'a\\'",
  'availability-zone "a" b',
  '"" x',
  'save 1',
  'save 0 1',
  'include a b',
  'include',
  'rename-command',
  'rename-command get',
  'user',
  'loadmodule',
  'sentinel monitor x',
  'replicaof a',
  'replicaof localhost x',
  'client-output-buffer-limit normal 1 2',
  'oom-score-adj-values 1 2',
  'maxmemory -1',
  'unixsocketperm 999',
  'unixsocketperm 7777',
  'appendfilename a/b',
  'appendfilename ""',
  'appenddirname a/b',
  'appenddirname ""',
  'dir /nonexistent',
  'maxclients 0',
  'io-threads-do-reads',
  'events-per-io-thread 4',
  'sanitize-dump-payload no',
  'io-threads 4 5',
  'client-default-resp 2',
  'databases 0',
  '  timeout   7   # comment',
  'lazyfree-lazy-expire x',
  'repl-diskless-load x',
  'shutdown-on-sigint save nosave',
  'shutdown-on-sigint',
  'shutdown-on-sigterm ""',
  'replicaof ""',
  'proc-title-template {title}',
  'latency-tracking-info-percentiles 101',
  'replicaof "" 1 2',
  'cluster-enabled yes\nreplicaof a 1',
  'logfile /nonexistent/server.log',
];

const WRONG_ARGUMENTS = [
  ['--timeout=5'],
  ['--timeout'],
  ['--availability-zone', 'a', 'b'],
  ['--foo', '1'],
  ['--timeout', 'x'],
  ['-', '--timeout', '5'],
  ['--', '5'],
  ['--timeout', '5', '6'],
  ['-timeout', '5'],
  ['--shutdown-on-sigint', 'nosave force', 'now'],
  ['--port', '--hz', '20'],
  ['--loglevel', 'verbose', '--save', '--', '--hz', '30'],
  ['--hz', '20\ntimeout 4'],
  ['--loglevel', 'verbose', 'x"y\\'],
];

async function realRefusal(args: readonly string[]): Promise<string> {
  const child = spawn(reference?.server ?? '', args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let text = '';
  child.stderr.setEncoding('latin1').on('data', (piece: string) => {
    text += piece;
  });
  await once(child, 'close');
  return text;
}

function ourRefusal(args: readonly string[]): string {
  try {
    loadConfiguration(new Config(), args, {
      version: findRealVersions()[0].name.split(' ')[1],
      readStdin: () => '',
    });
  } catch (error) {
    // We add a last line with the file and the likely cause.
    if (error instanceof FatalConfigError)
      return error.message.replace(/[^\n]*, line \d+(: .*)?\n$/, '');
    throw error;
  }
  return '';
}

t.test('errors in a configuration file have the same messages as in Valkey', options, async (t) => {
  const directory = t.testdir({});
  const path = `${directory}/valkey.conf`;
  for (const line of WRONG_LINES) {
    writeFileSync(path, `port 0\n${line}\n`);
    t.equal(ourRefusal([path]), await realRefusal([path]), line);
  }
});

t.test('errors in arguments have the same messages as in Valkey', options, async (t) => {
  const path = `${t.testdir({ 'valkey.conf': 'port 0\n' })}/valkey.conf`;
  for (const args of WRONG_ARGUMENTS) {
    t.equal(ourRefusal([path, ...args]), await realRefusal([path, ...args]), args.join(' '));
  }
  t.equal(ourRefusal(['--foo']), await realRefusal(['--foo']), 'without a file');
});

/** Configuration files, each with the CONFIG SET that runs before CONFIG REWRITE. */
interface Rewrite {
  readonly file: string;
  readonly set?: readonly (readonly [string, string])[];
  readonly args?: readonly string[];
}

const REWRITES: readonly Rewrite[] = [
  { file: '' },
  { file: '\n\n\n' },
  { file: '# only a comment' },
  {
    file: '# head\nmaxmemory 100mb\n\n# second\nsave 900 1\nsave 300 10\ntimeout 5\nslowlog-max-len 12\n   # odd\nHZ 20\nloglevel   NOTICE\n',
    set: [
      ['maxmemory', '104857601'],
      ['timeout', '0'],
      ['maxmemory-policy', 'allkeys-lru'],
    ],
  },
  {
    file: 'bind * -::*\nbind 127.0.0.1\nrename-command flushall ""\nio-threads-do-reads no\nclient-output-buffer-limit slave 256mb 64mb 60\nhash-max-ziplist-entries 512\nhash-max-ziplist-entries 512\n\n\n\nrequirepass ""\nlogfile ""\nunixsocketperm 0',
    set: [
      ['client-output-buffer-limit', 'pubsub 1mb 2kb 3'],
      ['primaryuser', 'u'],
    ],
  },
  {
    file: "notify-keyspace-events KEA\navailability-zone 'a \"b'\n#end\n\n# Generated by CONFIG REWRITE\nlfu-decay-time 2\n",
    set: [
      ['availability-zone', ''],
      ['notify-keyspace-events', 'Kx'],
      ['repl-backlog-size', '3mb'],
    ],
  },
  {
    file: 'save ""\nmaxmemory-clients 5%\noom-score-adj-values 0 200 800\nshutdown-on-sigint default\n',
    set: [
      ['maxmemory-clients', '0'],
      ['shutdown-on-sigterm', 'save now'],
      ['save', '5 5'],
    ],
  },
  {
    file: 'latency-tracking-info-percentiles ""\nport 7150\nport 7151\n',
    set: [
      ['slot-migration-max-failover-repl-bytes', '-1'],
      ['debug-context', 'a\n"\x01\\b'],
    ],
    args: ['--unixsocketperm', '700', '--always-show-logo', 'yes', '--databases', '16'],
  },
];

/** Valkey appends new lines in another order, so they are sorted. */
function newLinesSorted(text: string): string[] {
  const lines = text
    .split('\n')
    .filter((line) => !line.startsWith('user ') && !isNewerParameter(line.split(' ')[0] ?? ''));
  const start = lines.indexOf('# Generated by CONFIG REWRITE') + 1;
  return [...lines.slice(0, start), ...lines.slice(start).sort()];
}

/** Creates a folder with this file, and returns the arguments for a server that uses only this folder. */
function privateFiles(t: Test, file: string) {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'configuration-')));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'valkey.conf');
  writeFileSync(path, file);
  const socket = join(directory, 'socket');
  const all = [path, '--port', '0', '--unixsocket', socket, '--dir', directory];
  return { directory, path, socket, all };
}

/** Starts Valkey with these arguments, and connects to it when it is ready. */
async function startWith(t: Test, args: readonly string[], socket: string, stdin = '') {
  const child = spawn(reference?.server ?? '', args, { stdio: ['pipe', 'pipe', 'ignore'] });
  child.stdin.end(stdin);
  killAtTeardown(t, child);
  for await (const text of child.stdout.setEncoding('latin1')) {
    if (text.includes('Ready to accept connections')) break;
  }
  return closing(t, await connect(socket));
}

async function compareRewrite(t: Test, { file, set = [], args = [] }: Rewrite): Promise<void> {
  const { directory, path, socket, all: own } = privateFiles(t, file);
  const all = [...own, ...args];
  const wire = await startWith(t, all, socket);
  const config = new Config(directory);
  loadConfiguration(config, all, { version: '9.1.2', readStdin: () => '' });
  if (set.length > 0) t.equal(`${await wire.send(['CONFIG', 'SET', ...set.flat()])}`, '+OK\r\n');
  t.equal(config.set(set), undefined);
  t.equal(`${await wire.send(['CONFIG', 'REWRITE'])}`, '+OK\r\n');
  const once = rewrittenText(file, config, { acl: [] });
  t.strictSame(newLinesSorted(once), newLinesSorted(readFileSync(path, 'latin1')));
  t.equal(`${await wire.send(['CONFIG', 'REWRITE'])}`, '+OK\r\n');
  const twice = rewrittenText(once, config, { acl: [] });
  t.strictSame(newLinesSorted(twice), newLinesSorted(readFileSync(path, 'latin1')));
}

for (const [index, rewrite] of REWRITES.entries()) {
  t.test(`CONFIG REWRITE changes file ${index} like Valkey`, options, (t) =>
    compareRewrite(t, rewrite),
  );
}

t.test('DEBUG CONFIG-REWRITE-FORCE-ALL writes the same lines as Valkey', options, async (t) => {
  const { all, path, socket, directory } = privateFiles(t, 'enable-debug-command yes\n');
  const wire = await startWith(t, all, socket);
  const config = new Config(directory);
  loadConfiguration(config, all, { version: '9.1.2', readStdin: () => '' });
  t.equal(`${await wire.send(['DEBUG', 'CONFIG-REWRITE-FORCE-ALL'])}`, '+OK\r\n');
  const ours = rewrittenText('enable-debug-command yes\n', config, { acl: [], all: true });
  // Valkey 9.2 writes these with a unit, and we in a form that every version reads.
  const real = readFileSync(path, 'latin1').replaceAll('-larger-than 1mb', '-larger-than 1048576');
  t.strictSame(newLinesSorted(ours), newLinesSorted(real));
});

/** Arguments after the configuration file, and the standard input. */
const ARGUMENTS: readonly { file?: string; args: readonly string[]; stdin?: string }[] = [
  { args: ['--save', ''] },
  { args: ['--save'] },
  { args: ['--save', '--hz', '20'] },
  { args: ['--save', '1', '2', '3', '4', '--save', '5 6'] },
  { file: 'save 7 8\n', args: ['--save', '9', '9'] },
  { args: ['--timeout', '5', '--save 1 2'] },
  { args: ['--availability-zone', 'a b', '--ignore-warnings', '"a b"'] },
  { args: ['--availability-zone', '--x--', '--hz', '30'] },
  { args: ['--availability-zone --x', '--hz 30'] },
  { args: ['--availability-zone', '', '--hz', '30'] },
  { args: ['--availability-zone', "a'b\n\\\t\x01"] },
  { args: ['--availability-zone', '--'] },
  { args: ['--timeout', '5', '-'], stdin: 'timeout 8\nhz 30\n' },
  { args: ['--maxclients', '100', '--MaxClients', '200'] },
  { args: ['--shutdown-on-sigint', 'nosave', 'force', '--shutdown-on-sigterm', 'nosave force'] },
  { file: 'maxmemory 1gb', args: ['--maxmemory 700mb', "--maxmemory-policy 'volatile-lru'"] },
  { file: 'client-output-buffer-limit normal 1 2 3\n', args: ['--slave-priority', '7'] },
];

for (const { file = '', args, stdin = '' } of ARGUMENTS) {
  t.test(
    `arguments ${args.join(' ')} result in the same settings as on Valkey`,
    options,
    async (t) => {
      const { all, socket, directory } = privateFiles(t, file);
      const line = [...all, ...args];
      const wire = await startWith(t, line, socket, stdin);
      const config = new Config(directory);
      loadConfiguration(config, line, { version: '9.1.2', readStdin: () => stdin });
      const reply = (await wire.send(['CONFIG', 'GET', '*'])).toString('latin1');
      const texts = config
        .get(['*'])
        .filter(([name]) => !isNewerParameter(name))
        .flat();
      const ours = texts.map((text) => `$${text.length}\r\n${text}\r\n`).join('');
      t.equal(`*${texts.length}\r\n${ours}`, reply);
    },
  );
}
