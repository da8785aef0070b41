/** How long does a client that writes have to wait while the server is new, saves, evicts, or lets keys expire? */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { USUAL } from './compare.js';
import { medianCell } from './figures.js';
import { fill, runLoad, SET } from './load.js';
import type { BenchOptions } from './options.js';
import { send } from './replicas.js';
import { median, report, title } from './report.js';
import { type Contestant, MeasuredServer, reference, watchedContestants } from './servers.js';
import { reportWaits, type Waits, waitsDuring } from './waits.js';

const KEYS = 1_000_000;
const VALUE = 'x'.repeat(32);
const CALM_MS = 2000;
/** Enough time to give all keys their expiry. */
const EXPIRY_AFTER_MS = 5000;

/** Prepares a server, and returns the work during which waits are measured. */
type Event = (server: MeasuredServer) => Promise<() => Promise<unknown>>;

async function until(server: MeasuredServer, request: string, isOver: RegExp): Promise<void> {
  while (!isOver.test(await send(server, request.split(' ')))) await sleep(50);
}

/** A request to a full server, which is over when another one has some reply. */
const order =
  (request: string, question: string, isOver: RegExp): Event =>
  async (server) => {
    await fill(server.port, KEYS, VALUE.length);
    return async () => {
      await send(server, request.split(' '));
      await until(server, question, isOver);
    };
  };

const EVENTS: Readonly<Record<string, Event>> = {
  'the first seconds': async () => () => sleep(CALM_MS),
  'nothing else': async ({ port }) => {
    await fill(port, KEYS, VALUE.length);
    return () => sleep(CALM_MS);
  },
  BGSAVE: order('BGSAVE', 'INFO persistence', /rdb_bgsave_in_progress:0/),
  BGREWRITEAOF: order('BGREWRITEAOF', 'INFO persistence', /aof_rewrite_in_progress:0/),
  'FLUSHALL ASYNC': order('FLUSHALL ASYNC', 'INFO memory', /lazyfree_pending_objects:0/),
  'half of the keys are evicted': order(
    'CONFIG SET maxmemory-policy allkeys-lru maxmemory 40mb',
    'INFO stats',
    /evicted_keys:[1-9].*current_eviction_exceeded_time:0\r/s,
  ),
  'all keys expire at once': async (server) => {
    await fill(server.port, KEYS, VALUE.length);
    const atMs = Date.now() + EXPIRY_AFTER_MS;
    const command = [...SET, 'PXAT', `${atMs}`];
    const shape = { ...USUAL, pipeline: 16, valueBytes: VALUE.length, sequential: true };
    await runLoad(server.port, { ...shape, command, requests: KEYS, keys: KEYS });
    await sleep(atMs - Date.now());
    return () => until(server, 'INFO keyspace', /expires=\d{1,4},/);
  },
  'a full sync': async ({ port }) => {
    await fill(port, KEYS, VALUE.length);
    const words = ['-p', `${port}`, '--rdb', '-'];
    return () => once(spawn(reference().cli, words, { stdio: 'ignore' }), 'exit');
  },
};

async function waitsOf(contestant: Contestant, event: Event): Promise<Waits> {
  const dir = mkdtempSync(join(tmpdir(), 'valkey-bench-'));
  const settings = ['--dir', dir, '--repl-diskless-sync-delay', '0'];
  const server = await MeasuredServer.start(contestant, () => settings);
  try {
    const key = () => `key:${`${Math.floor(Math.random() * KEYS)}`.padStart(12, '0')}`;
    return await waitsDuring(contestant, server, () => ['SET', key(), VALUE], await event(server));
  } finally {
    await server.stop();
    rmSync(dir, { recursive: true });
  }
}

/** The events that write a snapshot, and the calm to compare them with. */
const SNAPSHOTS = ['nothing else', 'BGSAVE', 'BGREWRITEAOF', 'a full sync'];

export const snapshot = (options: BenchOptions) =>
  measure(options, (name) => SNAPSHOTS.includes(name));
export const tails = (options: BenchOptions) =>
  measure(options, (name) => !SNAPSHOTS.includes(name));

async function measure(
  { figures, rounds }: BenchOptions,
  isWanted: (name: string) => boolean,
): Promise<void> {
  const [first, second] = watchedContestants();
  let calm: { readonly ours: Waits[]; readonly real: Waits[] } | undefined;
  for (const [name, event] of Object.entries(EVENTS)) {
    if (!isWanted(name)) continue;
    const [ours, real]: [Waits[], Waits[]] = [[], []];
    for (let round = 0; round < rounds; round++) {
      ours.push(await waitsOf(first, event));
      real.push(await waitsOf(second, event));
    }
    title(`SET, one at a time, ${KEYS.toLocaleString('en')} keys: ${name}`);
    reportWaits(ours, real);
    let share = '';
    if (name === 'nothing else') calm = { ours, real };
    else if (calm !== undefined) {
      const shares = { ours: keptShares(ours, calm.ours), real: keptShares(real, calm.real) };
      report({ name: 'share of its own rate, %', ...shares, digits: 0 });
      share = `${medianCell(shares.ours, 0)} % (${medianCell(shares.real, 0)} %)`;
    }
    if (!SNAPSHOTS.includes(name)) continue;
    const both = (of: (waits: Waits) => number, digits?: number): string =>
      `${medianCell(ours.map(of), digits)} (${medianCell(real.map(of), digits)})`;
    figures.set('snapshot', name === 'nothing else' ? 'none' : name, [
      both(({ repliesPerSecond }) => repliesPerSecond),
      share,
      both(({ p99Ms }) => p99Ms),
      name === 'nothing else' ? '' : both(({ durationMs }) => durationMs / 1000, 1),
    ]);
  }
}

/** For each round: the rate during an event, as a percentage of the same server's rate without one. */
function keptShares(during: readonly Waits[], calm: readonly Waits[]): number[] {
  const usual = median(calm.map(({ repliesPerSecond }) => repliesPerSecond));
  return during.map(({ repliesPerSecond }) => (100 * repliesPerSecond) / usual);
}
