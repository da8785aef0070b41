/** How fast are lists, sets, hashes, sorted sets and streams, when clients send 16 requests at a time? */

import { connect } from '../tests/helpers/wire.js';
import { compareWithReference, USUAL } from './compare.js';
import { type Load, NUMBER, runLoad, VALUE } from './load.js';
import type { BenchOptions } from './options.js';

interface Row {
  readonly command: readonly string[];
  /** The number of requests is divided by this, for slow commands. */
  readonly fewer?: number;
  /** The number of different values for `NUMBER`. Default: `USUAL.keys`. */
  readonly keys?: number;
  /** How to create the data before each round. Default: no data. */
  readonly given?: Given;
}

interface Given {
  readonly command: readonly string[];
  /** How often the command runs, with successive numbers. Default: once for each request of the round. */
  readonly times?: number;
}

const element = `element:${NUMBER}`;
const twentyFields = Array.from({ length: 20 }, (_, i) => [`field:${i}`, VALUE]).flat();
const ranking = (times?: number): Given => {
  const command = ['ZADD', 'ranking', NUMBER, element];
  return times === undefined ? { command } : { command, times };
};
const elements = (times: number): Given => ({ command: ['RPUSH', 'list', element], times });

/** Collections of five elements of 100 bytes, as sessions and profiles are. */
const long = 'x'.repeat(100);
const five = [0, 1, 2, 3, 4];
const ofFive = (command: readonly string[], given: readonly string[]): Row => ({
  command,
  keys: 100_000,
  given: { command: given, times: 100_000 },
});
const fiveFields = ['HSET', `hash:${NUMBER}`, ...five.flatMap((i) => [`field:${i}`, long])];
const fiveMembers = ['SADD', `set:${NUMBER}`, ...five.map((i) => `${long}${i}`)];
const fiveScores = ['ZADD', `ranking:${NUMBER}`, ...five.flatMap((i) => [`${i}`, `${long}${i}`])];

const ROWS: Readonly<Record<string, Row>> = {
  lpush: { command: ['LPUSH', 'list', VALUE] },
  lpop: { command: ['LPOP', 'list'], given: { command: ['RPUSH', 'list', VALUE] } },
  sadd: { command: ['SADD', 'set', element] },
  spop: { command: ['SPOP', 'set'], given: { command: ['SADD', 'set', element] } },
  hset: { command: ['HSET', 'hash', element, VALUE] },
  hgetall: {
    command: ['HGETALL', `hash:${NUMBER}`],
    fewer: 4,
    keys: 1000,
    given: { command: ['HSET', `hash:${NUMBER}`, ...twentyFields], times: 1000 },
  },
  zadd: { command: ['ZADD', 'ranking', NUMBER, element] },
  zpopmin: { command: ['ZPOPMIN', 'ranking'], given: ranking() },
  'zrange-byscore': {
    command: ['ZRANGE', 'ranking', NUMBER, '+inf', 'BYSCORE', 'LIMIT', '0', '10'],
    fewer: 2,
    keys: 100_000,
    given: ranking(100_000),
  },
  'lrange-100': {
    command: ['LRANGE', 'list', '0', '99'],
    fewer: 8,
    given: elements(1000),
  },
  xadd: { command: ['XADD', 'stream', '*', 'field', VALUE] },
  'hget-of-5': ofFive(['HGET', `hash:${NUMBER}`, 'field:3'], fiveFields),
  'hset-of-5': ofFive(['HSET', `hash:${NUMBER}`, 'field:3', long], fiveFields),
  'sadd-of-5': ofFive(['SADD', `set:${NUMBER}`, `${long}3`], fiveMembers),
  'zadd-of-5': ofFive(['ZADD', `ranking:${NUMBER}`, '7', `${long}3`], fiveScores),
};

/** The names of the rows, which can be given on the command line. */
export const COLLECTION_ROWS: readonly string[] = Object.keys(ROWS);

/** Runs the rows for which `isSelected` returns true. */
export async function collections(
  options: BenchOptions,
  isSelected: (row: string) => boolean,
): Promise<void> {
  for (const [name, row] of Object.entries(ROWS)) {
    if (isSelected(name)) await compareRow(name, row, options);
  }
}

function compareRow(
  name: string,
  row: Row,
  { rounds, requests, summary }: BenchOptions,
): Promise<void> {
  const { command, given, fewer = 1 } = row;
  const shape = { clients: USUAL.clients, pipeline: 16, valueBytes: 3 };
  const count = Math.ceil(requests / fewer);
  const keys = row.keys ?? USUAL.keys;
  const load: Load = { ...shape, command, requests: count, keys };
  const prepare = async (port: number) => {
    await flush(port);
    if (given === undefined) return;
    const times = given.times ?? count;
    const filling = { command: given.command, requests: times, keys: times, sequential: true };
    await runLoad(port, { ...shape, ...filling });
  };
  const title = command.length > 8 ? command.slice(0, 8) : command;
  return compareWithReference(`${name}: ${title.join(' ')}`, { ...load, rounds, summary, prepare });
}

async function flush(port: number): Promise<void> {
  const wire = await connect(port);
  await wire.send(['FLUSHALL', 'SYNC']);
  wire.close();
}
