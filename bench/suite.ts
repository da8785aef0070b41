/** What does a file of tests pay for its server, in the runners that people use? It installs them in a new project. */
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '../tests/helpers/ports.js';
import type { BenchOptions } from './options.js';
import { median, row } from './report.js';
import { reference } from './servers.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const PACKAGES = ['ioredis@5', 'ioredis-mock@8', 'jest@30', 'vitest@4'];
const [FILES, TESTS] = [20, 10];

/** The module that each contestant takes `Redis` from. */
const CLIENTS = ['valkey-ts/ioredis', 'ioredis-mock', 'ioredis'];

interface Runner {
  readonly extension: string;
  /** Declares `test` and `afterAll`. */
  readonly head: string;
  readonly args: readonly string[];
}

/** Each with one worker. */
const RUNNERS: Readonly<Record<string, Runner>> = {
  jest: { extension: 'cjs', head: '', args: ['node_modules/jest/bin/jest.js', '--runInBand'] },
  vitest: {
    extension: 'mjs',
    head: "import { afterAll, test } from 'vitest';",
    args: ['node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1'],
  },
  'node --test': {
    extension: 'mjs',
    head: "import { after as afterAll, test } from 'node:test';",
    args: ['--test', '--test-concurrency=1'],
  },
};

const WORK = `
  await redis.flushall();
  for (const user of ['ada', 'bob', 'cy', 'di']) {
    await redis.set('session:' + user, 'open', 'EX', 60);
    if ((await redis.get('session:' + user)) !== 'open') throw new Error('The session is lost');
    await redis.hset('user:' + user, { visits: n });
    await redis.hgetall('user:' + user);
    await redis.zadd('ranking', n, user);
    await redis.zrange('ranking', 0, -1);
    await redis.multi().lpush('feed', user).ltrim('feed', 0, 2).exec();
  }
  await redis.eval('return redis.call("INCR", KEYS[1])', 1, 'runs');`;

/** @param client - Null for tests that do nothing. */
function textOf({ extension, head }: Runner, client: string | null, port: number): string {
  const tests = `for (let n = 0; n < ${TESTS}; n++) test('test ' + n, async () => {${client ? WORK : ''}});`;
  if (client === null) return `${head}\n${tests}`;
  const load =
    extension === 'cjs' ? `const Redis = require('${client}');` : `import Redis from '${client}';`;
  return `${head}\n${load}\nconst redis = new Redis(${port});\nafterAll(() => redis.disconnect());\n${tests}`;
}

/** The ms that a file of each client takes, beyond those of an empty one. */
function costsIn(cwd: string, runner: Runner, port: number, rounds: number): number[] {
  const suites = [null, ...CLIENTS].map((client) => {
    const folder = mkdtempSync(join(cwd, 'tests', 'suite-'));
    const files = Array.from({ length: FILES }, (_, i) =>
      join(folder, `${i}.test.${runner.extension}`),
    );
    for (const file of files) writeFileSync(file, textOf(runner, client, port));
    return { files, times: [] as number[] };
  });
  for (let round = 0; round < rounds; round++) {
    for (const { files, times } of suites) {
      const startMs = performance.now();
      execFileSync(process.execPath, [...runner.args, ...files], { cwd, stdio: 'pipe' });
      times.push((performance.now() - startMs) / FILES);
    }
  }
  const [empty = 0, ...others] = suites.map(({ times }) => median(times));
  return others.map((ms) => ms - empty);
}

export async function suite({ rounds }: BenchOptions): Promise<void> {
  const cwd = mkdtempSync(join(tmpdir(), 'valkey-ts-suite-'));
  const port = await freePort();
  const valkey = spawn(reference().server, ['--port', `${port}`, '--save', ''], {
    cwd,
    stdio: 'ignore',
  });
  try {
    const npm = (folder: string, ...args: string[]) =>
      `${execFileSync('npm', [...args, '--silent'], { cwd: folder })}`;
    const tarball = npm(ROOT, 'pack', '--ignore-scripts', '--pack-destination', cwd)
      .trim()
      .split('\n')
      .at(-1);
    writeFileSync(join(cwd, 'package.json'), '{}');
    mkdirSync(join(cwd, 'tests'));
    npm(cwd, 'install', `./${tarball}`, ...PACKAGES);
    console.log(
      `\n${FILES} files of ${TESTS} tests in one worker: ms for a file, beyond those of an empty one`,
    );
    console.log(row('', ['valkey-ts', 'the mock', 'Valkey'], 'ioredis-mock ÷ valkey-ts'));
    for (const [name, runner] of Object.entries(RUNNERS)) {
      const costs = costsIn(cwd, runner, port, rounds);
      const [ours = Number.NaN, mock = Number.NaN] = costs;
      console.log(
        row(
          name,
          costs.map((ms) => ms.toFixed(0)),
          (mock / ours).toFixed(2),
        ),
      );
    }
  } finally {
    valkey.kill('SIGKILL');
    rmSync(cwd, { recursive: true, force: true });
  }
}
