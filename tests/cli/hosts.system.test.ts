/** On each host, the server gives the same replies and keeps the same data as on the plain one, or it does not start. */
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { HOSTS, withThreads } from '../helpers/hosts.js';
import { FULL_RUN_ONLY, quarterOf } from '../helpers/long-run.js';
import { MANIFEST, ROOT } from '../helpers/packed.js';
import { freePort, freePorts } from '../helpers/ports.js';
import { programCommand, startCommand, temporaryFolder } from '../helpers/program.js';
import { seeded } from '../helpers/seeded.js';
import { untilReply } from '../helpers/until.js';
import { connect } from '../helpers/wire.js';

const MODULES = ['json', 'bloom', 'search', 'timeseries', 'sketches'];
const WASM_WARNINGS = / # WebAssembly is not available .*/g;

/** They use each WebAssembly routine: bitmaps, HyperLogLogs, checksums, LZF in both directions, and distances. */
function writesOf(random) {
  /** Repeats of earlier parts between random bytes, of which there are `kinds`. */
  const text = (length: number, kinds: number) => {
    const bytes = Buffer.alloc(length);
    for (let at = 0; at < length;) {
      const distance = 1 + random.int(Math.min(at, 9000) + 1);
      const isRepeat = distance <= at && random.int(2) === 0;
      for (let n = random.int(random.int(8) === 0 ? 400 : 20); n >= 0 && at < length; n--, at++) {
        bytes[at] = isRepeat ? bytes[at - distance] : 255 - random.int(kinds);
      }
    }
    return bytes;
  };
  const requests = [];
  for (let i = 0; i < 120; i++) {
    const length = i % 100 === 0 ? 140_000 + i : 21 + random.int(i % 10 === 0 ? 20_000 : 300);
    requests.push(
      ['SET', `k${i % 2}`, text(length, [1, 2, 16, 256][random.int(4)])],
      ['DUMP', `k${i % 2}`],
      ['BITCOUNT', 'k0', `${random.int(9)}`, '-1'],
      ['BITPOS', 'k1', '0', `${random.int(9)}`],
      ['BITOP', ['AND', 'OR', 'XOR'][i % 3], 'both', 'k0', 'k1'],
      ['BITOP', 'NOT', 'not', 'both'],
      ['BITPOS', 'not', '1'],
      ['GET', 'not'],
    );
  }
  for (const key of ['h0', 'h1']) {
    const elements = Array.from({ length: 4000 }, () => random.hex(8));
    requests.push(['PFADD', key, ...elements], ['PFCOUNT', 'h0', 'h1'], ['PFCOUNT', key]);
  }
  const vector = () => Buffer.from(Float32Array.from({ length: 64 }, () => random.int(100)).buffer);
  const field = (kind) => `v VECTOR ${kind} 6 TYPE FLOAT32 DIM 64 DISTANCE_METRIC L2`;
  const lines = [
    'PFMERGE h h0 h1',
    ...['FLAT', 'HNSW'].map((kind) => `FT.CREATE ${kind} PREFIX 1 v: SCHEMA ${field(kind)}`),
    'JSON.SET json $ {"a":[1.5,"b"]}',
    `BF.INSERT bloom SEED ${'s'.repeat(32)} ITEMS a b c`,
    'TS.ADD series 1000 0.1',
    'CF.ADD cuckoo a',
    'ZADD sorted 0.1 a 1e100 b',
    'XADD stream 1-1 a b',
  ];
  const script = 'redis.call("SET", "lua", cjson.encode{10^-5, 2^0.5, redis.sha1hex("a")})';
  return [
    ...requests,
    ...lines.map((line) => line.split(' ')),
    ...Array.from({ length: 300 }, (_, i) => ['HSET', `v:${i}`, 'v', vector()]),
    ['SET', 'long', text(300_000, 16)],
    ['EVAL', script, '0'],
  ];
}

const READS = [
  ...['DEBUG DIGEST', 'GET h', 'DUMP long', 'GET lua', 'JSON.GET json', 'BF.MEXISTS bloom a z'],
  ...['TS.GET series', 'CF.EXISTS cuckoo a', 'ZRANGE sorted 0 -1 WITHSCORES'],
].map((line) => line.split(' '));
const NEAREST = [
  '*=>[KNN 5 @v $q AS d]',
  'PARAMS',
  '2',
  'q',
  Buffer.alloc(256),
  'RETURN',
  '1',
  'd',
];

/** A directory that any user can write to, with a copy of the program: each host writes a code cache of its own. */
function homeFor(t: Test): string {
  const home = temporaryFolder(t);
  chmodSync(home, 0o777);
  const filter = (path) => !/\.(cache|map)/.test(path);
  cpSync(join(ROOT, 'dist/bundle'), join(home, 'bundle'), { recursive: true, filter });
  return home;
}

/** Writes, saves and rewrites. Then restarts after a kill, from the AOF and from the RDB file. @returns All replies, and the first log. */
async function runScenario(t: Test, command: readonly string[], writes) {
  const [home, port] = [homeFor(t), await freePort()];
  const replies = [];
  const logs = [];
  for (const appendonly of ['yes', 'yes', 'no']) {
    const program = startCommand(t, [
      ...['env', '-u', 'NODE_OPTIONS', ...command, join(home, 'bundle/main.js')],
      ...['--port', `${port}`, '--bind', '127.0.0.1', '--dir', home, '--appendonly', appendonly],
      ...['--enable-debug-command', 'yes', ...MODULES.flatMap((name) => ['--loadmodule', name])],
    ]);
    await program.says('Ready to accept connections');
    const wire = await connect(port);
    const info = () => wire.send(['INFO', 'everything']);
    if (logs.length === 0) {
      replies.push(...(await wire.pipeline(writes)));
      for (const job of ['BGREWRITEAOF', 'BGSAVE']) {
        replies.push(await wire.send([job]));
        await untilReply(info, /rdb_bgsave_in_progress:0.*aof_rewrite_in_progress:0/s);
      }
    }
    await untilReply(() => wire.send(['FT.INFO', 'FLAT']), /ready/);
    replies.push(...(await wire.pipeline([...READS, ['FT.SEARCH', 'FLAT', ...NEAREST]])));
    replies.push(Buffer.from(`${`${await info()}`.match(/_last_\w+_status:\w+/g)}`));
    wire.close();
    program.process.kill('SIGKILL');
    logs.push((await program.ended()).stdout);
  }
  return { log: logs[0], replies };
}

const canRun = ([file, ...args]: readonly string[]) =>
  spawnSync(file, [...args, '--version']).status === 0 ||
  (file === 'deno' && spawnSync(file, ['--version']).status === 0);

t.test('one scenario on each host', async (t) => {
  const writes = writesOf(seeded(t));
  const plain = await runScenario(t, [process.execPath], writes);
  t.strictSame(plain.replies.filter((reply) => /^-|status:err/.test(`${reply}`)).map(String), []);
  t.equal(plain.log.match(WASM_WARNINGS), null);
  for (const [name, hosts] of quarterOf(Object.entries(HOSTS))) {
    for (const { command, isFullRunOnly, withoutWasm } of hosts) {
      const skip =
        (isFullRunOnly && FULL_RUN_ONLY.skip) || (!canRun(command) && `it needs ${name}`);
      await t.test(name, { skip }, async (t) => {
        const { log, replies } = await runScenario(t, command, writes);
        const differing = replies.flatMap((one, i) => (one.equals(plain.replies[i]) ? [] : i));
        t.strictSame(
          differing.map((i) => `${i} ${writes[i]?.[0]}: ${replies[i]}`.slice(0, 200)),
          [],
        );
        const warnings = log.match(WASM_WARNINGS) ?? [];
        t.equal(warnings.length, withoutWasm ? 1 : 0);
        if (withoutWasm) t.matchStrict(warnings[0], withoutWasm);
      });
    }
  }
});

const AS_USER = { skip: !canRun([...withThreads(20), process.execPath]) && 'it needs root' };

t.test(
  'without a thread to spare, the server does not start, or has them all',
  AS_USER,
  async (t) => {
    const [home, port] = [homeFor(t), await freePort()];
    const words = [
      process.execPath,
      join(home, 'bundle/main.js'),
      '--port',
      `${port}`,
      '--dir',
      home,
    ];
    const start = (threads) =>
      startCommand(t, [
        'env',
        '-u',
        'NODE_OPTIONS',
        ...withThreads(threads),
        ...words,
        '--logfile',
        'log',
      ]);
    const ownThreads = `${spawnSync(process.execPath, ['-p', 'fs.readdirSync("/proc/self/task").length'], { env: {} }).stdout}`;
    const logOf = async () => `${spawnSync('cat', [join(home, 'log')]).stdout}`;
    t.not((await start(Number(ownThreads)).ended()).code, 0);
    t.notMatch(await logOf(), 'Ready to accept');
    const { pid } = start(100).process;
    await untilReply(logOf, /Ready to accept/);
    const [lower, ...args] = [...withThreads(1), `--pid=${pid}`];
    t.equal(spawnSync(lower, args).status, 0);
    const wire = await connect(port);
    await wire.pipeline([
      ['SET', 'a', '1'],
      ['BGSAVE'],
      ['MIGRATE', 'localhost', '1', 'a', '0', '100'],
    ]);
    await untilReply(logOf, /Background saving terminated with success/);
    wire.close();
  },
);

t.test(
  'an embedded server that saves starts the threads before it has data',
  AS_USER,
  async (t) => {
    const code = `const [library, dir, save] = process.argv.slice(1);
    const threads = () => fs.readdirSync('/proc/self/task').length;
    const before = threads();
    require(library).createServer({ config: { dir, save } }).then(() => {
      console.log(threads() - before);
      process.kill(process.pid, 'SIGKILL');
    });`;
    for (const [save, started] of [
      ['60 1', 4],
      ['', 0],
    ]) {
      const [file, ...args] = [...withThreads(20), process.execPath, '-e', code];
      const words = [...args, join(ROOT, 'dist/package/index.cjs'), homeFor(t), save];
      const { stderr, stdout } = spawnSync(file, words, { env: { PATH: process.env.PATH } });
      t.equal(`${stdout}${stderr}`, `${started}\n`);
    }
  },
);

t.test('--shards removes temporary files whose process ID is in use again', async (t) => {
  const dir = temporaryFolder(t);
  mkdirSync(join(dir, 'shard-0'));
  writeFileSync(join(dir, 'shard-0', `temp-nodes${process.pid}.0123abcd.conf`), '');
  const args = ['--shards', '1', '--port', `${await freePorts(1)}`, '--dir', dir];
  await startCommand(t, [...programCommand(), ...args]).says('Ready: a cluster');
  t.notMatch(readdirSync(join(dir, 'shard-0')).join(), `temp-nodes${process.pid}.`);
});

t.test('a big-endian machine is rejected by each program, and by the library', async (t) => {
  const preload = join(temporaryFolder(t), 'big-endian.cjs');
  writeFileSync(preload, "require('node:os').endianness = () => 'BE';");
  const run = (...args) =>
    spawnSync(process.execPath, ['-r', preload, ...args], { encoding: 'utf8', env: {} });
  for (const args of [[], ['--shards', '1'], ['exec', 'true'], ['--check-rdb', 'dump.rdb']])
    t.matchStrict(run(join(ROOT, 'dist/bundle/main.js'), ...args), {
      status: 1,
      stderr: /big-endian/,
    });
  for (const name of ['createServer', 'createCluster']) {
    const code = `require(process.argv[1]).${name}().catch((e) => console.log(e.code, e.message))`;
    t.matchStrict(
      run('-e', code, join(ROOT, 'dist/package/index.cjs')).stdout,
      /^ERR_VALKEY_START .*big-endian/,
    );
  }
});

const { OLDER_NODE = '' } = process.env;
const NEEDS_OLDER_NODE = { skip: !existsSync(OLDER_NODE) && 'it needs OLDER_NODE' };

t.test(
  'an older Node is rejected by each program, and by the library',
  NEEDS_OLDER_NODE,
  async (t) => {
    const run = (...args) => spawnSync(OLDER_NODE, args, { encoding: 'utf8', env: {} });
    const oldest = MANIFEST.engines.node.slice('>='.length);
    const reason = `valkey-ts needs Node ${oldest} or later, but this is Node ${run('-v').stdout.slice(1)}`;
    for (const args of [[], ['--shards', '1'], ['exec', 'true'], ['--check-rdb', 'dump.rdb']])
      t.matchStrict(run(join(ROOT, 'dist/bundle/main.js'), ...args), { status: 1, stderr: reason });
    for (const name of ['createServer', 'createCluster']) {
      const code = `require(process.argv[1]).${name}().catch((e) => console.log(e.code, e.message))`;
      t.equal(
        run('-e', code, join(ROOT, 'dist/package/index.cjs')).stdout,
        `ERR_VALKEY_START ${reason}`,
      );
    }
  },
);

t.test("under Node's permission model, only a cache starts", async (t) => {
  const node = ['--permission', '--allow-fs-read=*', '--allow-net'];
  const command = [...programCommand(process.execPath, node), '--port', `${await freePort()}`];
  for (const settings of [[], ['--save', '', '--appendonly', 'yes']]) {
    t.matchStrict(await startCommand(t, [...command, ...settings]).ended(), {
      code: 1,
      stdout: /could never save: Node's permission model .* set save "" and appendonly no/,
    });
  }
  await t.resolves(startCommand(t, [...command, '--save', '']).says('Ready to accept'));
});
