/**
 * What do requests of the modules cost? CPU time of the server's process, beside a plain GET and XADD.
 *
 * Valkey is measured only if `$VALKEY_MODULES` names a folder with `libjson.so` and `libvalkey_bloom.so`.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../tests/helpers/wire.js';
import { medianCell } from './figures.js';
import { NUMBER, runLoad, VALUE } from './load.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

const SMALL = JSON.stringify({
  id: 12345,
  name: 'Ada Lovelace',
  active: true,
  score: 98.5,
  tags: ['math', 'engines', 'notes'],
  address: { street: '12 Example Square', city: 'London', zip: 'SW1Y 4JH' },
});
const objects = (count: number) =>
  JSON.stringify(
    Array.from({ length: count }, (_, id) => ({ id, name: `item ${id}`, price: 9.5 })),
  );

const KEYS = 1000;
const [SMALL_KEY, LARGE_KEY] = [`small:${NUMBER}`, `large:${NUMBER}`];

/** The name, the command, and by how much it gets fewer requests. A row may read what those before it wrote. */
const ROWS: readonly (readonly [string, readonly string[], number?])[] = [
  ['SET, 150 bytes', ['SET', `key:${NUMBER}`, VALUE]],
  ['GET', ['GET', `key:${NUMBER}`]],
  ['JSON.SET, 150 bytes', ['JSON.SET', SMALL_KEY, '$', SMALL]],
  ['JSON.GET', ['JSON.GET', SMALL_KEY]],
  ['JSON.GET $.address.city', ['JSON.GET', SMALL_KEY, '$.address.city']],
  ['JSON.SET $.address.city', ['JSON.SET', SMALL_KEY, '$.address.city', '"Paris"']],
  ['JSON.NUMINCRBY $.id', ['JSON.NUMINCRBY', SMALL_KEY, '$.id', '1']],
  ['JSON.SET, 220 objects', ['JSON.SET', LARGE_KEY, '$', objects(220)], 40],
  ['JSON.GET, 220 objects', ['JSON.GET', LARGE_KEY], 40],
  ['JSON.GET $[200].name', ['JSON.GET', LARGE_KEY, '$[200].name']],
  ['BF.ADD', ['BF.ADD', `filter:${NUMBER}`, NUMBER]],
  ['BF.EXISTS', ['BF.EXISTS', `filter:${NUMBER}`, NUMBER]],
];

/** Valkey has no time series, so the peer is our own XADD. A sample a second, of whole numbers below 1,000. */
async function seriesCosts(server: MeasuredServer, { rounds, requests }: BenchOptions) {
  const wire = await connect(server.port);
  const cost = async (count: number, request: (i: number) => string) => {
    const before = server.exactCpuMicros();
    for (let i = 0; i < count; i += 100) {
      await wire.pipeline(Array.from({ length: 100 }, (_, n) => request(i + n).split(' ')));
    }
    return (server.exactCpuMicros() - before) / count;
  };
  const sample = (i: number) => [1_700_000_000_000 + 1000 * i, (i * 7919) % 1000];
  const range = (key: string) => `TS.RANGE ${key} ${sample(500)[0]} ${sample(599)[0]}`;
  const rows = new Map<string, number[]>();
  for (let round = 0; round < rounds; round++) {
    const setup = [
      'FLUSHALL',
      'TS.CREATE r',
      'TS.CREATE d',
      'TS.CREATERULE r d AGGREGATION avg 60000',
    ];
    await wire.pipeline(setup.map((line) => line.split(' ')));
    await cost(1000, (i) => `TS.ADD short ${sample(i).join(' ')}`);
    await cost(10_000, (i) => `TS.ADD s${i} 1 1 LABELS kind sensor id ${i}`);
    const figures = {
      XADD: await cost(requests, (i) => `XADD x ${sample(i).join(' v ')}`),
      'TS.ADD': await cost(requests, (i) => `TS.ADD long ${sample(i).join(' ')}`),
      'TS.ADD with a rule': await cost(requests, (i) => `TS.ADD r ${sample(i).join(' ')}`),
      'TS.RANGE, 100 of 1,000': await cost(10_000, () => range('short')),
      'TS.RANGE, 100 of all': await cost(10_000, () => range('long')),
      'TS.MGET, 1 of 10,000': await cost(100, (i) => `TS.MGET FILTER id=${i}`),
      'bytes for a sample':
        Number(`${await wire.send(['MEMORY', 'USAGE', 'long'])}`.slice(1)) / requests,
    };
    for (const [name, figure] of Object.entries(figures))
      rows.set(name, [...(rows.get(name) ?? []), figure]);
  }
  wire.close();
  return rows;
}

/** Runs `work` on a server with modules. Both servers take the same paths. */
async function withModules<T>(
  contestant: Contestant,
  work: (server: MeasuredServer) => Promise<T>,
  files = ['libjson.so', 'libvalkey_bloom.so'],
): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), 'bench-modules-'));
  const load = (file: string) => ['--loadmodule', join(process.env.VALKEY_MODULES ?? '', file)];
  const settings = [...files.flatMap(load), '--dir', dir];
  const server = await MeasuredServer.start(contestant, () => settings);
  try {
    return await work(server);
  } finally {
    await server.stop();
    rmSync(dir, { recursive: true });
  }
}

/** For each row, the µs for a request in each round. */
async function costs(server: MeasuredServer, { rounds, requests }: BenchOptions) {
  const shape = { clients: 10, pipeline: 16, keys: KEYS, valueBytes: 150 };
  const all: number[][] = [];
  for (const [, command, divisor = 1] of ROWS) {
    const load = { ...shape, command, requests: Math.ceil(requests / divisor) };
    await runLoad(server.port, { ...load, requests: 4 * KEYS, sequential: true });
    const micros: number[] = [];
    for (let round = 0; round < rounds; round++) {
      const before = server.cpuMicros();
      await runLoad(server.port, load);
      micros.push((server.cpuMicros() - before) / load.requests);
    }
    all.push(micros);
  }
  return all;
}

/** The µs of the slowest change of a document of 10 MB during each of some saves, from the command log. */
async function slowestChanges(server: MeasuredServer, { rounds }: BenchOptions) {
  const wire = await connect(server.port);
  await wire.send(['JSON.SET', 'k', '$', objects(230_000)]);
  const change = (i: number) => wire.send(['JSON.SET', 'k', `$[${(i * 7919) % 230_000}].id`, '0']);
  for (let i = 0; i < 5000; i++) await change(i);
  await wire.send(['CONFIG', 'SET', 'slowlog-log-slower-than', '0', 'slowlog-max-len', '100000']);
  const slowest: number[] = [];
  for (let round = 0; round < rounds; round++) {
    await wire.pipeline([['SLOWLOG', 'RESET'], ['BGSAVE']]);
    const isSaving = async () =>
      /bgsave_in_progress:1/.test(`${await wire.send(['INFO', 'persistence'])}`);
    for (let i = 0; i === 0 || (await isSaving()); i++) await change(i);
    const log = `${await wire.send(['SLOWLOG', 'GET', '-1'])}`;
    const changes = [...log.matchAll(/:(\d+)\r\n\*4\r\n\$8\r\nJSON\.SET/g)];
    slowest.push(changes.reduce((most, [, micros]) => Math.max(most, Number(micros)), 0));
  }
  wire.close();
  return slowest;
}

/** The published rows of `seriesCosts`, with their labels. Only a run with `PUBLISHED_REQUESTS` updates them. */
const SERIES_LABELS: Readonly<Record<string, string>> = {
  XADD: 'XADD, for comparison',
  'TS.ADD': 'TS.ADD',
  'TS.ADD with a rule': 'TS.ADD with a compaction rule',
  'TS.RANGE, 100 of 1,000': 'TS.RANGE for 100 of 1,000 samples',
  'TS.RANGE, 100 of all': 'TS.RANGE for 100 of 200,000 samples',
  'TS.MGET, 1 of 10,000': 'TS.MGET that matches one of 10,000 series',
};
const PUBLISHED_REQUESTS = 200_000;

export async function modules(options: BenchOptions): Promise<void> {
  const measure = async (server: MeasuredServer) => [
    ...(await costs(server, options)),
    await slowestChanges(server, options),
  ];
  const [first, second] = contestants();
  const ours = await withModules(first, measure);
  const real = process.env.VALKEY_MODULES ? await withModules(second, measure) : [];
  title('JSON and Bloom: CPU µs for a request, 10 clients, pipeline 16');
  const names = [...ROWS.map(([name]) => name), 'slowest change during BGSAVE'];
  for (const [i, name] of names.entries()) {
    const own = ours[i] ?? [];
    report({ name, ours: own, real: real[i] ?? own.map(() => Number.NaN), digits: 1 });
  }
  const series = await withModules(first, (server) => seriesCosts(server, options), [
    'timeseries.so',
  ]);
  title('Time series: CPU µs for a request, 1 client, pipeline 100');
  for (const [name, own] of series)
    report({ name, ours: own, real: own.map(() => Number.NaN), digits: 2 });
  if (options.requests !== PUBLISHED_REQUESTS) return;
  for (const [name, label] of Object.entries(SERIES_LABELS))
    options.figures.set('time-series', label, [medianCell(series.get(name) ?? [])]);
}
