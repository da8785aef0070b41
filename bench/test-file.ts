/** What does one file of tests pay for its server? Runners start each file afresh, so each run is a new process. */
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { freePort } from '../tests/helpers/ports.js';
import { MOCK_FOLDER, mockOfIoredis } from './in-a-test.js';
import type { BenchOptions } from './options.js';
import { median, row } from './report.js';
import { reference } from './servers.js';

const PACKAGE = fileURLToPath(new URL('../package/', import.meta.url));
const TESTS = 30;

/** @param open - Statements that declare `redis`. */
const fileWith = (open: string) => `(async () => {
  const startMs = performance.now();
  ${open}
  await redis.ping();
  const firstMs = performance.now() - startMs;
  for (let test = 0; test < ${TESTS}; test++) {
    await redis.flushall();
    for (const user of ['ada', 'bob', 'cy', 'di']) {
      await redis.set('session:' + user, 'open', 'EX', 60);
      await redis.get('session:' + user);
      await redis.hset('user:' + user, { visits: test });
      await redis.hgetall('user:' + user);
      await redis.zadd('ranking', test, user);
      await redis.zrange('ranking', 0, -1);
      await redis.multi().lpush('feed', user).ltrim('feed', 0, 2).exec();
    }
    await redis.eval('return redis.call("INCR", KEYS[1])', 1, 'runs');
  }
  console.log(JSON.stringify([firstMs, performance.now() - startMs]));
  process.exit();
})()`;

async function contestants(): Promise<Record<string, string>> {
  const port = await freePort();
  const valkey = `
    const server = require('node:child_process').spawn(${JSON.stringify(reference().server)}, ['--port', ${port}, '--save', '']);
    process.on('exit', () => server.kill('SIGKILL'));
    const Redis = require('ioredis');
    await new Promise((ready) => server.stdout.on('data', (log) => log.includes('Ready to accept') && ready()));
    const redis = new Redis(${port});`;
  const mock = `const redis = new (require('node:module').createRequire(${JSON.stringify(MOCK_FOLDER)})('ioredis-mock'))();`;
  return {
    'valkey-ts': `const redis = new (require(${JSON.stringify(`${PACKAGE}ioredis.cjs`)}))();`,
    'Valkey as a child process': valkey,
    ...(mockOfIoredis() !== null && { 'ioredis-mock': mock }),
  };
}

export async function testFile({ rounds }: BenchOptions): Promise<void> {
  // As after an install.
  for (const file of readdirSync(PACKAGE)) if (file.endsWith('.cache')) rmSync(PACKAGE + file);
  const all = Object.entries(await contestants()).map(([name, open]) => ({
    name,
    open,
    runs: [] as number[][],
  }));
  for (let round = 0; round <= rounds * 3; round++) {
    for (const { open, runs } of all) {
      runs.push(
        JSON.parse(`${execFileSync(process.execPath, ['-e', fileWith(open)], { cwd: PACKAGE })}`),
      );
    }
  }
  console.log(`\nA file of ${TESTS} tests in a new process, ms`);
  console.log(row('', ['first reply', 'whole file', 'first run'], ''));
  for (const { name, runs } of all) {
    const usual = [0, 1].map((i) => median(runs.slice(1).map((run) => run[i] ?? Number.NaN)));
    console.log(
      row(
        name,
        [...usual, runs[0]?.[1] ?? Number.NaN].map((ms) => ms.toFixed(0)),
        '',
      ),
    );
  }
}
