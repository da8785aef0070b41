/** How long does work that a server starts by itself, or runs in the background, keep another client waiting? */

import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../tests/helpers/until.js';
import { connect } from '../tests/helpers/wire.js';
import { comparedCells } from './figures.js';
import { fill } from './load.js';
import type { BenchOptions } from './options.js';
import { follow, type Replicated, send, withReplicas } from './replicas.js';
import { report, title } from './report.js';
import type { MeasuredServer } from './servers.js';

/** How long a server is still watched after an event, which may leave work for its timers. */
const AFTERMATH_MS = 1000;
/** Only a run of this size updates the published table. */
const PUBLISHED_KEYS = 1_000_000;

interface BackgroundEvent {
  prepare?(server: MeasuredServer, size: number, other: MeasuredServer): Promise<unknown>;
  run(server: MeasuredServer, other: MeasuredServer, size: number): Promise<unknown>;
}

async function ask(server: MeasuredServer, ...request: string[]): Promise<string> {
  const reply = await send(server, request);
  if (reply.startsWith('-')) throw new Error(`${server.name} rejects ${request[0]}: ${reply}`);
  return reply;
}

const populate = (server: MeasuredServer, size: number): Promise<string> =>
  ask(server, 'DEBUG', 'POPULATE', `${size}`, 'key', '64');

/** Runs a command with these Lua arguments for each `i`, while nothing is expired actively. */
const repeating =
  (args: string) =>
  async (server: MeasuredServer, size: number): Promise<void> => {
    await ask(server, 'DEBUG', 'SET-ACTIVE-EXPIRE', '0');
    await ask(server, 'EVAL', `for i = 1, ${size} do redis.call(${args}) end`, '0');
  };

/** Sends a request, and waits until a field of INFO is 0. */
const untilZero =
  (request: string, field: string) =>
  async (server: MeasuredServer): Promise<void> => {
    await ask(server, ...request.split(' '));
    await until(async () => (await server.info('default', field)) === 0);
  };

async function expire(server: MeasuredServer): Promise<void> {
  await ask(server, 'DEBUG', 'SET-ACTIVE-EXPIRE', '1');
  while (!(await ask(server, 'DBSIZE')).startsWith(':0')) await sleep(100);
}

const EVENTS: Readonly<Record<string, BackgroundEvent>> = {
  'the first script': { run: (server) => ask(server, 'EVAL', 'return 1', '0') },
  BGSAVE: { prepare: populate, run: untilZero('BGSAVE', 'rdb_bgsave_in_progress') },
  'all keys expire': { prepare: repeating("'SET', i, i, 'PX', 1"), run: expire },
  'all fields of a hash expire': {
    prepare: repeating("'HSETEX', 'hash', 'PX', 1, 'FIELDS', 1, i, i"),
    run: expire,
  },
  'maxmemory is halved': {
    prepare: populate,
    async run(server) {
      const used = async (): Promise<number> => (await server.info('memory', 'used_memory')) ?? 0;
      const limit = Math.round((await used()) / 2);
      await ask(
        server,
        'CONFIG',
        'SET',
        'maxmemory-policy',
        'allkeys-lru',
        'maxmemory',
        `${limit}`,
      );
      await until(async () => (await used()) < 1.02 * limit);
    },
  },
  'FLUSHALL ASYNC': {
    prepare: populate,
    run: untilZero('FLUSHALL ASYNC', 'lazyfree_pending_objects'),
  },
  'UNLINK of a sorted set': {
    prepare: repeating("'ZADD', 'set', i, i"),
    run: untilZero('UNLINK set', 'lazyfree_pending_objects'),
  },
  'a full sync, on the replica': {
    prepare: (server, size, other) => Promise.all([populate(server, size), populate(other, size)]),
    run: (server, other) => follow(other, server),
  },
  'serving a full sync from disk': {
    async prepare(server, size) {
      await populate(server, size);
      await ask(server, 'CONFIG', 'SET', 'repl-diskless-sync', 'no');
    },
    run: follow,
  },
  // Two clients, so that a PING does not wait for the requests of many others.
  'the keys are inserted': { run: ({ port }, _, size) => fill(port, size, 32, 2) },
};

/** The most CPU time that the main thread uses during one PING. Other processes affect it less than the wait itself. */
async function longestPauseMs(
  { primary: server, replicas }: Replicated,
  event: BackgroundEvent,
  size: number,
): Promise<number> {
  const other = replicas[0] as MeasuredServer;
  await event.prepare?.(server, size, other);
  const wire = await connect(server.port);
  await wire.send(['PING']);
  let isOver = false;
  let longestMicros = 0;
  const ping = async (): Promise<void> => {
    while (!isOver) {
      const before = server.exactThreadMicros();
      await wire.send(['PING']);
      longestMicros = Math.max(longestMicros, server.exactThreadMicros() - before);
    }
  };
  const run = async (): Promise<void> => {
    await event.run(server, other, size);
    await sleep(AFTERMATH_MS);
    isOver = true;
  };
  await Promise.all([ping(), run()]);
  wire.close();
  return longestMicros / 1000;
}

export async function pauses({ figures, growthKeys, rounds }: BenchOptions): Promise<void> {
  title(`the longest pause with ${growthKeys.toLocaleString('en')} keys or elements, ms`);
  for (const [name, event] of Object.entries(EVENTS)) {
    const longest: Record<'ours' | 'real', number[]> = { ours: [], real: [] };
    for (let round = 0; round < rounds; round++) {
      await withReplicas(1, async ({ ours, real }) => {
        longest.ours.push(await longestPauseMs(ours, event, growthKeys));
        longest.real.push(await longestPauseMs(real, event, growthKeys));
      });
    }
    report({ name, ...longest, digits: 1 });
    if (growthKeys === PUBLISHED_KEYS)
      figures.set('pauses', name, comparedCells(longest, 'lower', 1));
  }
}
