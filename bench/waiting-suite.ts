/** How long does a suite take that mostly waits: on Valkey, and with the clock `skip`? */

import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../tests/helpers/ports.js';
import { comparedCells, rangeCell } from './figures.js';
import type { BenchOptions } from './options.js';
import { row } from './report.js';
import { reference } from './servers.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const HEAD = `import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, beforeEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import Redis from 'ioredis';
const redis = new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: null });
beforeEach(() => redis.flushall());
after(() => redis.quit());`;

/** Each is one file. The waits are as short as people make them for a real server. */
const SUITES: Readonly<Record<string, string>> = {
  'locks and rate limits': `
    for (let i = 0; i < 3; i++) {
      test('a lock passes to a waiter when it expires', async () => {
        await redis.set('lock', 'first', 'PX', 500);
        while (!(await redis.set('lock', 'second', 'PX', 500, 'NX'))) await sleep(20);
      });
      test('a window ends', async () => {
        const hit = async () => (await redis.multi().incr('hits').expire('hits', 1, 'NX').exec())[0][1];
        for (let n = 1; n <= 10; n++) assert.equal(await hit(), n);
        await sleep(1100);
        assert.equal(await hit(), 1);
      });
      test('a reader times out', async () => assert.equal(await redis.blpop('none', 1), null));
    }`,
  'BullMQ, with delays and retries': `
    import { Queue, Worker } from 'bullmq';
    for (const options of [{ delay: 1000 }, { delay: 2000 }, { attempts: 3, backoff: { type: 'exponential', delay: 1000 } }])
      test('a job completes', async (t) => {
        const queue = new Queue('jobs', { connection: redis });
        const work = async (job) => assert.equal(job.attemptsMade + 1, options.attempts ?? 1);
        const worker = new Worker('jobs', work, { connection: redis });
        t.after(() => Promise.all([worker.close(), queue.close()]));
        await queue.add('job', {}, options);
        await once(worker, 'completed');
      });`,
  'no waits, 5,000 commands': `
    for (let i = 0; i < 10; i++)
      test('counts', async () => {
        for (let n = 1; n <= 500; n++) assert.equal(await redis.incr('n'), n);
      });`,
};

export async function waitingSuite({ figures, rounds }: BenchOptions): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), 'valkey-ts-waiting-'));
  const port = await freePort();
  const valkey = spawn(reference().server, ['--port', `${port}`, '--save', ''], {
    cwd,
    stdio: 'ignore',
  });
  const secondsOf = (flags: readonly string[], more = {}): number => {
    const env = { ...process.env, REDIS_URL: `redis://localhost:${port}`, ...more };
    const startMs = performance.now();
    execFileSync(process.execPath, [...flags, 'suite.mjs'], { cwd, env, stdio: 'pipe' });
    return (performance.now() - startMs) / 1000;
  };
  try {
    mkdirSync(join(cwd, 'node_modules'));
    symlinkSync(ROOT, join(cwd, 'node_modules/valkey-ts'));
    for (const name of ['bullmq', 'ioredis'])
      symlinkSync(join(ROOT, 'node_modules', name), join(cwd, 'node_modules', name));
    console.log(`\nA file of tests, in seconds\n${row('', ['skip', 'Valkey', 'ratio'], 'range')}`);
    for (const [name, tests] of Object.entries(SUITES)) {
      writeFileSync(join(cwd, 'suite.mjs'), HEAD + tests);
      const times = { ours: [] as number[], real: [] as number[] };
      for (let round = 0; round < rounds; round++) {
        times.ours.push(secondsOf(['--import=valkey-ts/register'], { VALKEY_TS_CLOCK: 'skip' }));
        times.real.push(secondsOf([]));
      }
      const [cells, range] = [comparedCells(times, 'lower'), rangeCell(times, 'lower')];
      console.log(row(name, cells, range));
      figures.set('waiting-suite', name, [...cells, range]);
    }
  } finally {
    valkey.kill('SIGKILL');
    rmSync(cwd, { recursive: true, force: true });
  }
}
