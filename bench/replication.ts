/**
 * What do replicas cost their primary? How much work is the stream for a replica, how late does it come, and how fast
 * are reads there?
 */
import { connect } from '../tests/helpers/wire.js';
import { USUAL } from './compare.js';
import { GET, runLoad, SET } from './load.js';
import type { BenchOptions } from './options.js';
import { follow, inStep, pause, type Replicated, send, withReplicas } from './replicas.js';
import { type Measure, ratiosOf, report, title } from './report.js';
import type { MeasuredServer } from './servers.js';

const KEYS = 100_000;
const LATE_WRITES = 5000;

/** The values of each round, for both servers. */
type Rounds = Pick<Measure, 'ours' | 'real'> & Record<'ours' | 'real', number[]>;
const noRounds = (): Rounds => ({ ours: [], real: [] });
const BOTH = ['ours', 'real'] as const;

export async function replication(options: BenchOptions): Promise<void> {
  for (const valueBytes of [32, 1024]) await costOfReplicas(options, valueBytes);
  await readsOnReplica(options);
  await delayOfReplica(options);
}

async function cpuPerRequest(
  server: MeasuredServer,
  work: () => Promise<unknown>,
  requests: number,
): Promise<number> {
  const before = server.cpuMicros();
  await work();
  return (server.cpuMicros() - before) / requests;
}

async function costOfReplicas(
  { rounds, requests }: BenchOptions,
  valueBytes: number,
): Promise<void> {
  const load = { ...USUAL, command: SET, pipeline: 16, valueBytes, keys: KEYS, requests };
  const costs = { none: noRounds(), one: noRounds(), three: noRounds(), replica: noRounds() };
  await withReplicas(3, async (pairs) => {
    const measure = ({ primary }: Replicated) =>
      cpuPerRequest(primary, () => runLoad(primary.port, load), requests);
    for (const name of BOTH) await runLoad(pairs[name].primary.port, load);
    for (let round = 0; round < rounds; round++) {
      for (const name of BOTH) {
        const set = pairs[name];
        const [first, ...others] = set.replicas as [MeasuredServer, ...MeasuredServer[]];
        for (const replica of set.replicas) await send(replica, ['REPLICAOF', 'NO', 'ONE']);
        await dropBacklog(set.primary);
        costs.none[name].push(await measure(set));
        await follow(set.primary, first);
        costs.one[name].push(await measure(set));
        for (const replica of others) await follow(set.primary, replica);
        await inStep(set.primary, first);
        // By now it has freed the data that it had before it followed.
        const before = first.cpuMicros();
        costs.three[name].push(await measure(set));
        await inStep(set.primary, first);
        costs.replica[name].push((first.cpuMicros() - before) / requests);
      }
    }
  });
  title(`SET, ${valueBytes} bytes, pipeline 16: CPU µs/request`);
  report({ name: 'primary, no replica', ...costs.none, digits: 2 });
  report({ name: 'primary, one replica', ...costs.one, digits: 2 });
  report({ name: 'primary, three replicas', ...costs.three, digits: 2 });
  report({ name: 'one replica ÷ none', ...quotient(costs.one, costs.none), digits: 2 });
  report({ name: 'three replicas ÷ none', ...quotient(costs.three, costs.none), digits: 2 });
  report({ name: 'the replica', ...costs.replica, digits: 2 });
}

/** Makes a primary without replicas free its backlog: until then it still writes the stream. */
async function dropBacklog(primary: MeasuredServer): Promise<void> {
  await send(primary, ['CONFIG', 'SET', 'repl-backlog-ttl', '1']);
  while ((await primary.info('replication', 'repl_backlog_active')) === 1) await pause();
}

/** How many times as large the first values are, for each server. */
function quotient(some: Rounds, others: Rounds): Rounds {
  const of = (name: 'ours' | 'real') => ratiosOf({ ours: some[name], real: others[name] });
  return { ours: of('ours'), real: of('real') };
}

async function readsOnReplica({ rounds, requests }: BenchOptions): Promise<void> {
  const load = { ...USUAL, command: GET, pipeline: 16, valueBytes: 32, keys: KEYS, requests };
  const cpu = { primary: noRounds(), replica: noRounds() };
  await withReplicas(1, async (pairs) => {
    for (const name of BOTH) {
      const { primary, replicas } = pairs[name];
      await runLoad(primary.port, { ...load, command: SET, sequential: true, requests: KEYS });
      await follow(primary, replicas[0] as MeasuredServer);
    }
    for (let round = -1; round < rounds; round++) {
      for (const name of BOTH) {
        const { primary, replicas } = pairs[name];
        for (const [role, server] of [
          ['primary', primary],
          ['replica', replicas[0] as MeasuredServer],
        ] as const) {
          const micros = await cpuPerRequest(server, () => runLoad(server.port, load), requests);
          // V8 compiles the code in the first round.
          if (round >= 0) cpu[role][name].push(micros);
        }
      }
    }
  });
  title('GET, 32 bytes, pipeline 16: CPU µs/request');
  report({ name: 'on a primary', ...cpu.primary, digits: 2 });
  report({ name: 'on a replica', ...cpu.replica, digits: 2 });
  report({ name: 'primary ÷ replica', ...quotient(cpu.primary, cpu.replica), digits: 2 });
}

/** The time from the reply to a SET until the replica tells of it. */
async function delayOfReplica({ rounds }: BenchOptions): Promise<void> {
  const delays = { usual: noRounds(), late: noRounds() };
  await withReplicas(1, async (pairs) => {
    for (const name of BOTH) {
      await follow(pairs[name].primary, pairs[name].replicas[0] as MeasuredServer);
      await send(pairs[name].replicas[0] as MeasuredServer, [
        ...['CONFIG', 'SET', 'notify-keyspace-events', 'E$'],
      ]);
    }
    for (let round = -1; round < rounds; round++) {
      for (const name of BOTH) {
        const sorted = (await delaysMs(pairs[name])).sort((a, b) => a - b);
        if (round < 0) continue;
        delays.usual[name].push(sorted[sorted.length >> 1] ?? Number.NaN);
        delays.late[name].push(sorted[Math.floor(sorted.length * 0.99)] ?? Number.NaN);
      }
    }
  });
  title("from a SET's reply to its place on the replica: ms");
  report({ name: 'half of them wait less than', ...delays.usual, digits: 3 });
  report({ name: '99 % wait less than', ...delays.late, digits: 3 });
}

async function delaysMs({ primary, replicas }: Replicated): Promise<number[]> {
  const writer = await connect(primary.port);
  const watcher = await connect((replicas[0] as MeasuredServer).port);
  await watcher.send(['SUBSCRIBE', '__keyevent@0__:set']);
  const delays: number[] = [];
  for (let i = 0; i < LATE_WRITES; i++) {
    const told = watcher.nextPush().then(() => performance.now());
    await writer.send(['SET', 'k', `${i}`]);
    const repliedAtMs = performance.now();
    delays.push(Math.max(0, (await told) - repliedAtMs));
  }
  writer.close();
  watcher.close();
  return delays;
}
