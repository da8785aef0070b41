/** Which commands of the modules and of `emulate redis` cost more when their data is ten times as large? */
import { connect, type WireConnection } from '../tests/helpers/wire.js';
import { growthClients } from './growth-clients.js';
import { SCENARIOS, type Scenario } from './growth-scenarios.js';
import type { BenchOptions } from './options.js';
import { contestants, MeasuredServer } from './servers.js';

const BATCH = 40;
const FILL_BATCH = 500;

/** Expands the placeholders that growth-scenarios.ts describes. */
function requestsOf(template: string, size: number, i: number): string[][] {
  const values: Record<string, number> = {
    n: size,
    i,
    'n+i': size + i,
    'n-i': size - 1 - i,
    r: (i * 7919) % size,
  };
  return template
    .replace(/<([nir+-]+)>/g, (_, name: string) => `${values[name]}`)
    .split('; ')
    .map((request) => request.split(' ').map((arg) => arg.replaceAll('·', ' ')));
}

async function send(wire: WireConnection, template: string, size: number, first = 0, count = 1) {
  const requests = Array.from({ length: count }, (_, i) => requestsOf(template, size, first + i));
  const replies = await wire.pipeline(requests.flat());
  const error = replies.find((reply) => reply.toString('latin1', 0, 1) === '-');
  if (error) throw new Error(`Cannot measure ${template}: ${error}`);
}

/** The CPU µs of each row: the lowest of several batches, which excludes compilation and garbage collection. */
export async function costsOf(
  server: MeasuredServer,
  scenario: Scenario,
  size: number,
  rounds: number,
) {
  const { blocked, fill, finish, rows, setup } = scenario;
  const wire = await connect(server.port);
  await send(wire, 'FLUSHALL SYNC', size);
  if (setup) await send(wire, setup, size);
  for (let i = 0; i < size; i += FILL_BATCH)
    await send(wire, fill, size, i, Math.min(FILL_BATCH, size - i));
  if (finish) await send(wire, finish, size);
  const connections = [wire];
  for (let i = 0; blocked && i < blocked.clients(size); i++) {
    const waiter = await connect(server.port);
    connections.push(waiter);
    // The pipeline blocks the client again after each reply. Closing the connection rejects what is left of it.
    const requests = Array.from({ length: BATCH * rounds }, () =>
      requestsOf(blocked.request, size, i),
    );
    waiter.pipeline(requests.flat()).catch(() => {});
  }
  const costs: number[] = [];
  for (const template of rows) {
    let lowest = Infinity;
    for (let round = 0; round < rounds; round++) {
      const before = await cpuMicros(wire);
      await send(wire, template, size, round * BATCH, BATCH);
      lowest = Math.min(lowest, (await cpuMicros(wire)) - before);
    }
    costs.push(lowest / BATCH);
  }
  for (const connection of connections) connection.close();
  return costs;
}

/** Asks the server, because the figure in /proc lags by longer than a batch takes. */
async function cpuMicros(wire: WireConnection): Promise<number> {
  const times = `${await wire.send(['INFO', 'cpu'])}`.matchAll(/^used_cpu_(?:sys|user):(.*)/gm);
  return [...times].reduce((sum, [, seconds]) => sum + 1e6 * Number(seconds), 0);
}

export function printRow(cells: readonly string[], template: string): void {
  console.log(`${cells.map((cell) => cell.padStart(12)).join('')}   ${template}`);
}

export async function growthCommands({ rounds }: BenchOptions): Promise<void> {
  const [{ name, command }] = contestants();
  const [node, ...args] = command;
  // Background compilation and garbage collection would add CPU time to unrelated batches.
  const ours = { name, command: [node, '--single-threaded', ...args] as const };
  for (const scenario of SCENARIOS) {
    const { rows, settings = ['--emulate', 'redis'], size, title } = scenario;
    const server = await MeasuredServer.start(ours, () => settings);
    try {
      // The first run only warms up the compiler.
      await costsOf(server, scenario, size, rounds);
      const large = await costsOf(server, scenario, 10 * size, rounds);
      const small = await costsOf(server, scenario, size, rounds);
      console.log(`\n${title}: CPU µs`);
      printRow([`n = ${size}`, `n = ${10 * size}`, 'ratio'], '');
      for (const [i, template] of rows.entries()) {
        const before = small[i] ?? NaN;
        const after = large[i] ?? NaN;
        const cells = [before, after, after / before].map((figure) => figure.toFixed(1));
        printRow(cells, template);
      }
    } finally {
      await server.stop();
    }
  }
  await growthClients();
}
