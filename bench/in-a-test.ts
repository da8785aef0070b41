/** How much time do createServer, reset and commands take in the process of a test? */
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { createCluster, createServer, type ValkeyServer } from '../server/index.js';
import { Redis } from '../server/testing/ioredis.js';
import type { BenchOptions } from './options.js';
import { median } from './report.js';

const LIBRARY = new URL('../package/index.mjs', import.meta.url).href;
const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/** The project that has ioredis-mock. */
const MOCK_FOLDER = `${process.env.IOREDIS_MOCK ?? ROOT}/`;
const KEYS = 100;

/** The methods of both clients that are used here. */
interface Commands {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  eval(script: string, keys: number, ...args: string[]): Promise<unknown>;
  disconnect(): void;
}

export async function inATest({ rounds }: BenchOptions): Promise<void> {
  console.log('\nIn a test');
  const bareMs = medianOf(rounds, () => processMs(''));
  print(
    'import, createServer, first reply: ms CPU',
    medianOf(rounds, () => processMs(FIRST)) - bareMs,
  );
  print(
    'a further server, to its first reply: ms CPU',
    median(await series(rounds * 4, furtherMs)),
  );
  const clusters = await clusterMs(rounds * 4);
  print('a cluster of 6 nodes: ms CPU', median(clusters.map(({ startMs }) => startMs)));
  print('a failover in it: ms CPU', median(clusters.map(({ failoverMs }) => failoverMs)));
  await using server = await createServer({ listen: false });
  print('reset after 100 keys: ms', median(await series(rounds * 20, () => resetMs(server))), 3);
  await measureCommands(rounds * 3);
}

const FIRST = `
  const { createServer } = await import('${LIBRARY}');
  const server = await createServer({ port: 0 });
  await server.call('PING');
  await server.close();
`;

/** The CPU time of a Node process that runs `script`, including its start. */
function processMs(script: string): number {
  const code = `${script}; const { user, system } = process.cpuUsage(); console.log(user + system);`;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', code]);
  return Number(output) / 1000;
}

function medianOf(rounds: number, measure: () => number): number {
  return median(Array.from({ length: rounds }, measure));
}

async function series(rounds: number, measure: () => Promise<number>): Promise<number[]> {
  const found: number[] = [];
  for (let round = 0; round < rounds; round++) found.push(await measure());
  return found;
}

async function furtherMs(): Promise<number> {
  const before = process.cpuUsage();
  const server = await createServer({ port: 0 });
  await server.call('PING');
  const { user, system } = process.cpuUsage(before);
  await server.close();
  return (user + system) / 1000;
}

/** Starts clusters, and lets a primary of each fail. */
async function clusterMs(times: number): Promise<{ startMs: number; failoverMs: number }[]> {
  const found: { startMs: number; failoverMs: number }[] = [];
  const cpuMs = () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  };
  for (let i = 0; i < times; i++) {
    const startAtMs = cpuMs();
    const cluster = await createCluster({ shards: 3, replicas: 1, clock: 'manual' });
    const failAtMs = cpuMs();
    await cluster.primaryOf('k').close();
    await cluster.settled();
    found.push({ startMs: failAtMs - startAtMs, failoverMs: cpuMs() - failAtMs });
    await cluster.close();
  }
  return found;
}

async function resetMs(server: ValkeyServer): Promise<number> {
  for (let i = 0; i < KEYS; i++) await server.call('SET', `key:${i}`, 'value');
  const beganAtMs = performance.now();
  server.reset();
  return performance.now() - beganAtMs;
}

/** The class of ioredis-mock; null if it is not installed. */
function mockOfIoredis(): (new () => Commands) | null {
  try {
    return createRequire(MOCK_FOLDER)('ioredis-mock');
  } catch {
    return null;
  }
}

/** Commands for both clients; `i` is the number of the call. */
const COMMANDS: Readonly<Record<string, (redis: Commands, i: number) => Promise<unknown>>> = {
  SET: (redis, i) => redis.set(`key:${i % KEYS}`, `value:${i}`),
  GET: (redis, i) => redis.get(`key:${i % KEYS}`),
  EVAL: (redis, i) => redis.eval(INCREMENT, 1, `n:${i % KEYS}`, '2'),
};
const INCREMENT = 'return redis.call("INCRBY", KEYS[1], ARGV[1])';
/** Calls in a round. Fewer for EVAL, because ioredis-mock creates a new Lua state for each. */
const TIMES: Readonly<Record<string, number>> = { SET: 50_000, GET: 50_000, EVAL: 1000 };

/** Measures commands that are awaited one by one, with both clients in turn. The first round is not counted. */
async function measureCommands(rounds: number): Promise<void> {
  const Mock = mockOfIoredis();
  if (Mock === null) console.log('  ioredis-mock is not installed');
  const clients: [string, Commands][] = [['ioredis in the process', new Redis()]];
  if (Mock !== null) clients.push(['ioredis-mock', new Mock()]);
  for (const [command, run] of Object.entries(COMMANDS)) {
    const found = clients.map((): number[] => []);
    for (let round = 0; round <= rounds; round++) {
      for (const [i, [, redis]] of clients.entries()) {
        const usec = await cpuUsec((n) => run(redis, n), TIMES[command] ?? 1).catch(
          () => Number.NaN,
        );
        if (round > 0) found[i]?.push(usec);
      }
    }
    for (const [i, [name]] of clients.entries()) {
      print(`${name}: µs CPU/${command}`, median(found[i] ?? []), 2);
    }
  }
  for (const [, redis] of clients) redis.disconnect();
}

async function cpuUsec(run: (i: number) => Promise<unknown>, times: number): Promise<number> {
  const before = process.cpuUsage();
  for (let i = 0; i < times; i++) await run(i);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / times;
}

function print(name: string, value: number, digits = 1): void {
  console.log(`  ${name.padEnd(46)}${value.toFixed(digits).padStart(10)}`);
}
