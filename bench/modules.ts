/**
 * What do requests of the JSON and Bloom modules cost? CPU time of the server's process, beside a plain GET.
 *
 * Valkey is measured only if `$VALKEY_MODULES` names a folder with `libjson.so` and `libvalkey_bloom.so`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../tests/helpers/wire.js';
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

/** Runs `work` on a server with both modules. Both servers take the same paths. */
async function withModules<T>(
  contestant: Contestant,
  work: (server: MeasuredServer) => Promise<T>,
): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), 'bench-modules-'));
  const load = (file: string) => ['--loadmodule', join(process.env.VALKEY_MODULES ?? '', file)];
  const settings = [...load('libjson.so'), ...load('libvalkey_bloom.so'), '--dir', dir];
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
}
