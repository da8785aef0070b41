/** What does a restart cost, by data type? Both servers start from the same files, which Valkey writes. */

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ask, connect } from '../tests/helpers/wire.js';
import { comparedCells } from './figures.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

interface Dataset {
  readonly name: string;
  readonly requests: number;
  readonly request: (i: number) => string[];
}

const PIPELINE = 1000;
const WITH_AOF = ['--appendonly', 'yes', '--auto-aof-rewrite-percentage', '0'];

const scrambled = (i: number): number => Math.imul(i + 1, 0x85eb_ca6b) >>> 0;
const idOf = (i: number): string => scrambled(i).toString(16);
const orderOf = (i: number): string =>
  JSON.stringify({ order: i, customer: idOf(i), status: 'shipped', paymentStatus: 'settled' });
/** The words of the elements number `i * count` and following. */
const several = (count: number, i: number, wordsOf: (n: number) => string[]): string[] =>
  Array.from({ length: count }, (_, n) => wordsOf(i * count + n)).flat();

const DATASETS: readonly Dataset[] = [
  {
    name: 'a million strings with a TTL',
    requests: 1e6,
    request: (i) => ['SET', `order:${i}`, orderOf(i), 'EX', '86400'],
  },
  {
    name: '50,000 strings of 4 kB',
    requests: 5e4,
    request: (i) => ['SET', `page:${i}`, several(50, i, (n) => [orderOf(n)]).join()],
  },
  {
    name: '500,000 small hashes',
    requests: 5e5,
    request: (i) => ['HSET', `user:${i}`, ...several(5, i, (n) => [`field${n % 5}`, idOf(n)])],
  },
  {
    name: 'one hash of a million fields',
    requests: 1e5,
    request: (i) => ['HSET', 'key', ...several(10, i, (n) => [idOf(n), orderOf(n)])],
  },
  {
    name: 'one list of a million elements',
    requests: 1e5,
    request: (i) => ['RPUSH', 'key', ...several(10, i, (n) => [orderOf(n)])],
  },
  {
    name: 'one set of a million members',
    requests: 1e5,
    request: (i) => ['SADD', 'key', ...several(10, i, (n) => [`user:${idOf(n)}`])],
  },
  {
    name: 'one sorted set of a million members',
    requests: 1e5,
    request: (i) => ['ZADD', 'key', ...several(10, i, (n) => [`${scrambled(n)}`, `user:${n}`])],
  },
  {
    name: 'one stream of a million entries',
    requests: 1e6,
    request: (i) => ['XADD', 'key', '*', 'order', `${i}`, 'customer', idOf(i)],
  },
];

/** Runs `work` with a server that starts in a new directory, or in a copy of `files`. */
async function withServer<T>(
  contestant: Contestant,
  files: string | null,
  settings: readonly string[],
  work: (server: MeasuredServer, directory: string) => Promise<T> | T,
): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'bench-'));
  let server: MeasuredServer | undefined;
  try {
    if (files !== null) cpSync(files, directory, { recursive: true });
    server = await MeasuredServer.start(contestant, () => ['--dir', directory, ...settings]);
    return await work(server, directory);
  } finally {
    await server?.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

const cpuMs = (server: MeasuredServer): number => server.exactCpuMicros() / 1000;

async function save({ port }: MeasuredServer): Promise<void> {
  const reply = await ask(port, 'SAVE');
  if (!reply.includes('OK')) throw new Error(`Cannot measure SAVE: ${reply}`);
}

async function measure(contestant: Contestant, files: string): Promise<Record<string, number>> {
  const emptyMs = await withServer(contestant, null, [], cpuMs);
  const replayMs = await withServer(contestant, files, WITH_AOF, cpuMs);
  return withServer(contestant, files, [], async (server) => {
    const loadMs = cpuMs(server);
    await save(server);
    return {
      'load the RDB file, ms CPU': loadMs - emptyMs,
      'SAVE, ms CPU': cpuMs(server) - loadMs,
      'replay the AOF, ms CPU': replayMs - emptyMs,
      'peak resident memory, MB': server.peakResidentBytes() / 2 ** 20,
    };
  });
}

export async function restart({ figures, rounds }: BenchOptions): Promise<void> {
  const [ours, real] = contestants();
  for (const { name, request, requests } of DATASETS) {
    await withServer(real, null, WITH_AOF, async (writer, files) => {
      const wire = await connect(writer.port);
      for (let from = 0; from < requests; from += PIPELINE) {
        await wire.pipeline(Array.from({ length: PIPELINE }, (_, i) => request(from + i)));
      }
      wire.close();
      await save(writer);
      const results: Record<'ours' | 'real', Record<string, number>>[] = [];
      for (let round = 0; round < rounds; round++) {
        results.push({ ours: await measure(ours, files), real: await measure(real, files) });
      }
      title(name);
      const cells: string[] = [];
      for (const figure of Object.keys(results[0]?.ours ?? {})) {
        const of = (side: 'ours' | 'real') => results.map((result) => result[side][figure] ?? NaN);
        const both = { ours: of('ours'), real: of('real') };
        report({ name: figure, ...both, digits: 0 });
        const [own, , ratio] = comparedCells(both, 'lower', 0);
        cells.push(`${own} (${ratio})`);
      }
      figures.set('restart', name, cells);
    });
  }
}
