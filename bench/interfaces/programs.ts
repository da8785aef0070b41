/** The programs around the server: the check tools, `up`, the preset's guard, and reports. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { freePort } from '../../tests/helpers/ports.js';
import { encodeRequest } from '../../tests/helpers/wire.js';
import { runLoad, SET } from '../load.js';
import type { BenchOptions } from '../options.js';
import { contestants, MeasuredServer, reference } from '../servers.js';
import { type Cost, elapsedMs, measureRow, range } from './rows.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const MAIN = join(ROOT, 'dist/bundle/main.js');
const WRITES = 1_000_000;
const CONNECTIONS = 1000;
const run = promisify(execFile);

/** @param cwd - An empty directory. */
export async function programRows(options: BenchOptions, cwd: string): Promise<void> {
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(ROOT, join(cwd, 'node_modules/valkey-ts'));
  symlinkSync(join(ROOT, 'node_modules/ioredis'), join(cwd, 'node_modules/ioredis'));
  writeFileSync(join(cwd, 'package.json'), '{}');
  for (const rows of [checkRows, upRows, guardRow, reportRows]) await rows(options, cwd);
}

function writeOf(i: number): string[] {
  const user = `${i % 30_011}`;
  if (i % 4 === 0) return ['SET', `page:${i}`, `<p>${user}</p>`];
  if (i % 4 === 1) return ['HSET', `user:${user}`, `visit:${i % 7}`, `${i}`];
  return i % 4 === 2 ? ['ZADD', `top:${i % 59}`, user, `${i}`] : ['LPUSH', `feed:${i % 499}`, user];
}

async function checkRows(options: BenchOptions, cwd: string): Promise<void> {
  const aof = Buffer.concat(range(WRITES, (i) => encodeRequest(writeOf(i))));
  writeFileSync(join(cwd, 'writes.aof'), aof);
  const real = await MeasuredServer.start(contestants()[1], () => ['--dir', cwd]);
  try {
    const piping = run(reference().cli, ['-p', `${real.port}`, '--pipe']);
    piping.child.stdin?.end(aof);
    await piping;
    await run(reference().cli, ['-p', `${real.port}`, 'SAVE']);
  } finally {
    await real.stop();
  }
  for (const [format, file] of Object.entries({ rdb: 'dump.rdb', aof: 'writes.aof' })) {
    const tool = `valkey-check-${format}`;
    const ours = [MAIN, `--check-${format}`, file];
    await measureRow(options, {
      label: `\`--check-${format}\` of a million writes, ms`,
      peer: `\`${tool}\``,
      costs: [
        () => elapsedMs(() => run(process.execPath, ours, { cwd })),
        () => elapsedMs(() => run(join(dirname(reference().server), tool), [file], { cwd })),
      ],
      warmups: 1,
    });
  }
}

type Work = (port: number, startupMs: number) => Promise<number>;

async function upRows(options: BenchOptions, parent: string): Promise<void> {
  const serving =
    (program: string, argsFor: (port: number) => string[], work: Work): Cost =>
    async () => {
      const [cwd, port] = [mkdtempSync(join(parent, 'up-')), await freePort()];
      const servers = [{ addresses: [`localhost:${port}`] }];
      writeFileSync(join(cwd, 'valkey-ts.config.json'), JSON.stringify({ servers }));
      const startMs = performance.now();
      const child = spawn(program, argsFor(port), { cwd, stdio: 'ignore' });
      const client = new Redis(port, { retryStrategy: () => 2, maxRetriesPerRequest: 5000 });
      try {
        await client.on('error', () => {}).set('ready', 'yes');
        return await work(port, performance.now() - startMs);
      } finally {
        client.disconnect();
        child.kill('SIGINT');
        await once(child, 'exit');
      }
    };
  const load = { command: SET, requests: 50_000, clients: 10, pipeline: 1, keys: 10_000 };
  const works: Record<string, Work> = {
    '`up`, until the first write, ms': async (_, startupMs) => startupMs,
    '`SET` under `up`, one at a time, µs': async (port) =>
      1e6 / (await runLoad(port, { ...load, valueBytes: 32 })),
  };
  for (const [label, work] of Object.entries(works)) {
    const costs = [
      serving(process.execPath, () => [MAIN, 'up'], work),
      serving(reference().server, (port) => ['--port', `${port}`, '--appendonly', 'yes'], work),
    ] as const;
    await measureRow(options, { label, peer: 'Valkey with an AOF', costs, warmups: 1 });
  }
}

const CONNECTING = `
  const startMs = performance.now();
  for (let i = 0; i < ${CONNECTIONS}; i++) {
    await new Promise((resolve, reject) => {
      const socket = net.connect(Number(process.argv[1]), '127.0.0.1').on('error', reject);
      socket.on('close', resolve).resume().write('GET / HTTP/1.0\\r\\n\\r\\n');
    });
  }
  console.log((performance.now() - startMs) * 1000 / ${CONNECTIONS});`;

async function guardRow(options: BenchOptions, cwd: string): Promise<void> {
  const port = await freePort();
  const web = createServer((socket) =>
    socket.once('data', () => socket.end('HTTP/1.0 200 OK\r\n')),
  );
  await once(web.listen(port, '127.0.0.1'), 'listening');
  const connecting = (flags: string[]) => async (): Promise<number> => {
    const args = [...flags, '--input-type=module', '-e', CONNECTING, `${port}`];
    return Number((await run(process.execPath, args, { cwd })).stdout);
  };
  try {
    await measureRow(options, {
      label: 'a connection to a web server, under the preset, µs',
      peer: 'Node without it',
      costs: [connecting(['--require', 'valkey-ts/register']), connecting([])],
      warmups: 1,
    });
  } finally {
    web.close();
  }
}

const TESTS = `
  import { after, test } from 'node:test';
  import { Redis } from 'ioredis';
  const redis = new Redis();
  after(() => redis.disconnect());
  for (let n = 0; n < 200; n++) test('order ' + n, async () => {
    for (let i = 0; i < 25; i++) {
      await redis.hset('order:' + i, { state: 'paid', items: JSON.stringify({ n, i }) });
      await redis.hgetall('order:' + i);
    }
  });`;

async function reportRows(options: BenchOptions, cwd: string): Promise<void> {
  const withServer = `import { useServer } from 'valkey-ts/node-test'; useServer();${TESTS}`;
  writeFileSync(join(cwd, 'plain.test.mjs'), TESTS);
  writeFileSync(join(cwd, 'served.test.mjs'), withServer);
  const setups = {
    '`exec`': [MAIN, 'exec', '--', process.execPath, '--test', 'plain.test.mjs'],
    'the preset': ['--require', 'valkey-ts/register', '--test', 'served.test.mjs'],
  };
  for (const [name, args] of Object.entries(setups)) {
    const running = (more: object) => (): Promise<number> =>
      elapsedMs(() => run(process.execPath, args, { cwd, env: { ...process.env, ...more } }));
    await measureRow(options, {
      label: `200 tests under ${name}, with reports, ms`,
      peer: 'without reports',
      costs: [running({ VALKEY_TS_REPORT: 'reports' }), running({})],
      warmups: 1,
    });
  }
}
