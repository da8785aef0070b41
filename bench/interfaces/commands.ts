/** Commands whose cost does not follow from that of GET and SET: the server's CPU time for each request. */
import { Redis } from 'ioredis';
import { NUMBER, runLoad, SET } from '../load.js';
import type { BenchOptions } from '../options.js';
import { contestants, MeasuredServer } from '../servers.js';
import { measureRow, range } from './rows.js';

interface CommandRow {
  readonly label: string;
  readonly command: readonly string[];
  readonly requests: number;
  /** The range of `NUMBER`. */
  readonly keys?: number;
  /** Only for valkey-ts. */
  readonly settings?: readonly string[];
  /** Runs before the first round, or before each with `isUsedUp`. */
  readonly prepare?: (client: Redis, isOurs: boolean) => Promise<unknown>;
  readonly isUsedUp?: boolean;
}

const script = (text: string, ...args: string[]): string[] => ['EVAL', text, '0', ...args];
const repeated = (count: number, body: string) => (client: Redis) =>
  client.eval(`for i = 0, ${count - 1} do local n = string.format('%012d', i) ${body} end`, 0);

const ORDERS = JSON.stringify(
  range(200, (i) => ({
    id: 1000 + i,
    item: `item "${i}"`,
    price: i * 1.25,
    tags: ['new', 'gift'],
  })),
);
const BRANCHES = range(
  400,
  (i) => `if KEYS[1] == 'q${i}' then redis.call('HSET', KEYS[1], 'n', ${i} + #ARGV) end`,
).join('\n');

const ROWS: readonly CommandRow[] = [
  { label: '`SET` with `--bundle`', command: SET, requests: 400_000, settings: ['--bundle'] },
  {
    label: 'the same, with an index on another prefix',
    command: SET,
    requests: 400_000,
    settings: ['--bundle'],
    prepare: async (client, isOurs) =>
      isOurs && client.call('FT.CREATE', 'i', 'PREFIX', 1, 'kit:', 'SCHEMA', 'n', 'NUMERIC'),
  },
  {
    label: '`MGET` of 20 among 2 million keys',
    command: ['MGET', ...range(20, () => `key:${NUMBER}`)],
    requests: 40_000,
    keys: 2_000_000,
    prepare: repeated(2_000_000, "redis.call('SET', 'key:' .. n, n)"),
  },
  {
    label: '`ZRANGE` of 100 with scores',
    command: ['ZRANGE', 'z', '0', '99', 'WITHSCORES'],
    requests: 20_000,
    prepare: repeated(1000, "redis.call('ZADD', 'z', i * 37 .. '.95', n)"),
  },
  {
    label: '`HSET` that resizes 20 of 500 fields',
    command: ['HSET', `h:${NUMBER}`, ...range(20, (i) => [`f${i + 1}`, NUMBER]).flat()],
    requests: 5000,
    keys: 5000,
    prepare: async (client) => {
      await client.hset('h', ...range(500, (i) => [`f${i + 1}`, 'a value of 20 bytes.']).flat());
      await repeated(5000, "redis.call('RESTORE', 'h:' .. n, 0, redis.call('DUMP', 'h'))")(client);
    },
    isUsedUp: true,
  },
  {
    label: '`HPEXPIREAT` of 50 fields',
    command: [
      'HPEXPIREAT',
      `h:${NUMBER}`,
      '4000000000000',
      'FIELDS',
      '50',
      ...range(50, (i) => `f${i + 1}`),
    ],
    requests: 10_000,
    keys: 5000,
    prepare: repeated(5000, "for f = 1, 50 do redis.call('HSET', 'h:' .. n, 'f' .. f, n) end"),
    isUsedUp: true,
  },
  {
    label: '`XADD` of 5 fields',
    command: ['XADD', `s:${NUMBER}`, '*', ...range(5, (i) => [`field${i}`, NUMBER]).flat()],
    requests: 200_000,
    keys: 100,
    isUsedUp: true,
  },
  {
    label: '`XAUTOCLAIM` of 100',
    command: ['XAUTOCLAIM', 's', 'g', `c${NUMBER}`, '0', '0', 'COUNT', '100'],
    requests: 3000,
    keys: 4,
    prepare: async (client) => {
      await repeated(1000, "redis.call('XADD', 's', '*', 'job', n)")(client);
      await client.xgroup('CREATE', 's', 'g', '0');
      await client.xreadgroup('GROUP', 'g', 'c', 'STREAMS', 's', '>');
    },
  },
  { label: '`CLIENT LIST` of 50', command: ['CLIENT', 'LIST'], requests: 4000 },
  {
    label: '`EVAL` of a new script of 400 lines',
    command: script(`${BRANCHES}\nreturn '${NUMBER}'`),
    requests: 200,
    keys: 1_000_000_000,
  },
  {
    label: '`cjson` of 14 kB, both ways',
    command: script('return #cjson.encode(cjson.decode(ARGV[1]))', ORDERS),
    requests: 800,
  },
  {
    label: '`table.sort` of 1,000 strings',
    command: script("local t = {} for i = 1, 1000 do t[i] = 'k' .. i * 31 % 997 end table.sort(t)"),
    requests: 400,
  },
];

export async function commandRows(options: BenchOptions): Promise<void> {
  for (const row of ROWS) {
    const [first, second] = contestants();
    const ours = await MeasuredServer.start(first, () => row.settings ?? []);
    const real = await MeasuredServer.start(second);
    try {
      const costs = [costOf(row, ours, true), costOf(row, real, false)] as const;
      await measureRow(options, {
        label: `${row.label}, CPU µs`,
        peer: 'Valkey',
        costs,
        warmups: 4,
      });
    } finally {
      await Promise.all([ours.stop(), real.stop()]);
    }
  }
}

function costOf(row: CommandRow, server: MeasuredServer, isOurs: boolean): () => Promise<number> {
  const { command, keys = 100_000, requests } = row;
  let isPrepared = false;
  return async () => {
    if (!isPrepared) {
      const client = new Redis(server.port);
      await client.flushall('SYNC');
      await row.prepare?.(client, isOurs);
      client.disconnect();
      isPrepared = !row.isUsedUp;
    }
    const before = server.exactCpuMicros();
    const pipeline = requests < 5000 ? 1 : 16;
    await runLoad(server.port, { command, keys, requests, pipeline, clients: 50, valueBytes: 32 });
    return (server.exactCpuMicros() - before) / requests;
  };
}
