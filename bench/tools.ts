/** How long do the tools around the engine take, for a small and a large input? */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../tests/helpers/ports.js';
import { ask } from '../tests/helpers/wire.js';
import type { BenchOptions } from './options.js';
import { median, row } from './report.js';
import { contestants, MeasuredServer, reference } from './servers.js';

const MAIN = fileURLToPath(new URL('../bundle/main.js', import.meta.url));
const PRESET = fileURLToPath(new URL('../package/register.cjs', import.meta.url));
const IOREDIS = JSON.stringify(fileURLToPath(import.meta.resolve('ioredis')));
const FILL = "for i = 1, ARGV[1] do redis.call('SET', 'user:' .. i, i) end";

const ORDERS = `for i = 1, ARGV[1] do
  redis.call('SET', 'order:' .. i, cjson.encode({ id = i, customer = redis.sha1hex(i), status = 'shipped', note = ('gift '):rep(i % 30) }))
end`;

/** Prepares an input of this size in a directory, and returns the work, which returns its time in ms. */
type Task = (cwd: string, size: number) => Promise<() => number | Promise<number>>;

function timed(cwd: string, args: readonly string[], env = {}): number {
  const startMs = performance.now();
  const { status, stderr, stdout } = spawnSync(process.execPath, [MAIN, ...args], {
    cwd,
    env: { ...process.env, ...env },
    encoding: 'utf8',
  });
  if (status !== 0 && !stdout.includes('fails 9'))
    throw new Error(`Cannot measure ${args[0]}: ${stderr}`);
  return performance.now() - startMs;
}

/** The same server and files as `up`, until it answers. */
async function valkeyStart(cwd: string): Promise<number> {
  const startMs = performance.now();
  const server = await MeasuredServer.start(contestants()[1], () => [
    '--dir',
    cwd,
    '--appendonly',
    'yes',
  ]);
  const ms = performance.now() - startMs;
  await server.stop();
  return ms;
}

const upWith: Task = async (cwd, keys) => {
  const up = ['up', '-d', '--port', `${await freePort()}`];
  for (const args of [up, ['cli', 'eval', FILL, '0', `${keys}`], ['down']]) timed(cwd, args);
  return () => [timed(cwd, up), timed(cwd, ['down'])][0] as number;
};

const valkeyWith: Task = async (cwd, keys) => {
  const server = await MeasuredServer.start(contestants()[1], () => [
    '--dir',
    cwd,
    '--appendonly',
    'yes',
  ]);
  execFileSync(reference().cli, ['-p', `${server.port}`, 'eval', FILL, '0', `${keys}`]);
  await server.stop();
  return () => valkeyStart(cwd);
};

function suiteOf(body: string, ...options: string[]): (env?: object) => Task {
  return (env) => async (cwd, size) => {
    writeFileSync(
      join(cwd, 'a.cjs'),
      `const { after, test } = require('node:test'), size = ${size};
      const redis = new (require(${IOREDIS}))(process.env.REDIS_URL);
      after(() => redis.disconnect()); ${body}`,
    );
    return () => timed(cwd, ['exec', '--', process.execPath, ...options, 'a.cjs'], env);
  };
}

const failing = suiteOf(`test('fills', () => redis.eval("${FILL}", 0, size));
  for (let i = 0; i < 10; i++) test('fails ' + i, () => redis.get('user:1').then(() => Promise.reject(new Error())));`);
const busy = suiteOf(
  `test('works', async () => { for (let i = 0; i < size; i++) await Promise.all([redis.set('k' + i, i), redis.get('k' + i)]); });`,
);

/** SAVE of a contestant, with a format of `rdbcompression`. */
function saveOf(side: 0 | 1, format: string): Task {
  return async (cwd, keys) => async () => {
    const settings = () => ['--dir', mkdtempSync(join(cwd, 'data-')), '--rdbcompression', format];
    const server = await MeasuredServer.start(contestants()[side], settings);
    await ask(server.port, 'EVAL', ORDERS, '0', `${keys}`);
    await server.untilIdle();
    const startMs = performance.now();
    const reply = await ask(server.port, 'SAVE');
    const ms = performance.now() - startMs;
    await server.stop();
    if (!reply.includes('OK')) throw new Error(`Cannot measure SAVE: ${reply}`);
    return ms;
  };
}

/** Valkey has lz4 and zstd from 9.2 on, and zstd only in some builds. */
const SAVES = ['lzf', 'lz4', 'zstd'].flatMap((format) => [
  [`SAVE with ${format}, keys`, [10, 200_000], saveOf(0, format)] as const,
  ...(format === 'zstd'
    ? []
    : [['  Valkey', [10, 200_000], saveOf(1, format === 'lzf' ? 'yes' : format)] as const]),
]);

const REPORTS = { VALKEY_TS_REPORT: 'reports' };

const TASKS: readonly (readonly [name: string, sizes: readonly number[], task: Task])[] = [
  ['up -d, keys', [10, 200_000], upWith],
  ['  Valkey, the same data', [10, 200_000], valkeyWith],
  [
    '--explain, packages',
    [1, 500],
    async (cwd, packages) => {
      for (let i = 0; i < packages; i++) {
        const lines = Array.from({ length: 40 }, (_, n) => `SETTING_${n}=value-${n}`);
        mkdirSync(join(cwd, `packages/p${i}`), { recursive: true });
        writeFileSync(
          join(cwd, `packages/p${i}/.env`),
          [...lines, 'REDIS_URL=redis://cache'].join('\n'),
        );
      }
      return () => timed(cwd, ['exec', '--explain']);
    },
  ],
  [
    'a lock, other files',
    [0, 20_000],
    async (cwd, files) => {
      mkdirSync(join(cwd, 'data'));
      for (let i = 0; i < files; i++) writeFileSync(join(cwd, `data/${i}`), '');
      return async () => {
        const startMs = performance.now();
        const server = await MeasuredServer.start(contestants()[0], () => [
          '--dir',
          join(cwd, 'data'),
          '--save',
          '60 1',
        ]);
        const ms = performance.now() - startMs;
        await server.stop();
        return ms;
      };
    },
  ],
  [
    '--explain, directories',
    [1, 5000],
    async (cwd, directories) => {
      writeFileSync(join(cwd, 'package.json'), '{ "workspaces": ["packages/*"] }');
      for (let i = 0; i < directories; i++) {
        const root = join(cwd, `packages/p${Math.floor(i / 100)}`);
        mkdirSync(join(root, `part${i}`), { recursive: true });
        writeFileSync(join(root, '.env'), 'REDIS_URL=redis://cache');
      }
      return () => timed(cwd, ['exec', '--explain']);
    },
  ],
  ...SAVES,
  ['10 reports, keys', [10, 200_000], failing(REPORTS)],
  ['  without reports', [10, 200_000], failing()],
  ['recording, SET and GET', [10, 20_000], busy(REPORTS)],
  ['  without reports', [10, 20_000], busy()],
  [
    'skip, jumps of an hour',
    [10, 5000],
    suiteOf(
      `test('waits', async () => { for (let i = 0; i < size; i++) await Promise.all([redis.set('k', 1, 'EX', 60), new Promise((done) => setTimeout(done, 3.6e6))]); });`,
      `--require=${PRESET}`,
    )({ VALKEY_TS_CLOCK: 'skip' }),
  ],
  [
    'skip, waits at once',
    [2000, 20_000],
    suiteOf(
      `test('waits', () => Promise.all(Array.from({ length: size }, (_, i) => new Promise((done) => setTimeout(done, 1000 + 10 * i)).then(() => redis.incr('n')))));`,
      `--require=${PRESET}`,
    )({ VALKEY_TS_CLOCK: 'skip' }),
  ],
  [
    'skip, HTTP requests at once',
    [50, 500],
    suiteOf(
      `test('waits', async () => {
        const server = process.getBuiltinModule('http').createServer(({ url }, response) => setTimeout(() => response.end(), 1000 + 10 * url.slice(1)));
        await new Promise((done) => server.listen(0, done));
        await Promise.all(Array.from({ length: size }, (_, i) => fetch('http://localhost:' + server.address().port + '/' + i)));
        server.close();
      });`,
      `--require=${PRESET}`,
    )({ VALKEY_TS_CLOCK: 'skip' }),
  ],
];

export async function tools({ rounds }: BenchOptions): Promise<void> {
  console.log('\nThe tools: wall ms for a small and a large input');
  for (const [name, sizes, task] of TASKS) {
    const cells: string[] = [];
    for (const size of sizes) {
      const cwd = mkdtempSync(join(tmpdir(), 'tools-'));
      writeFileSync(join(cwd, 'package.json'), '{}');
      const work = await task(cwd, size);
      const times: number[] = [];
      for (let round = 0; round < rounds; round++) times.push(await work());
      cells.push(median(times).toFixed(0));
      rmSync(cwd, { recursive: true });
    }
    console.log(row(name, cells, sizes.join(' and ')));
  }
}
