/** How much memory do short strings, small hashes, members of a large sorted set and long elements take? */
import { comparedCells } from './figures.js';
import { NUMBER, runLoad, VALUE } from './load.js';
import type { BenchOptions } from './options.js';
import { report, title } from './report.js';
import { contestants, MeasuredServer } from './servers.js';

interface Growth {
  /** The growth of the resident memory of the process, in bytes per element. */
  readonly resident: number;
  /** The growth of `used_memory` in bytes per element; NaN if it is unknown. */
  readonly used: number;
}

/** Adds the elements with the numbers below `count`, by `requests` requests. */
type Fill = (port: number, count: number, requests: number) => Promise<unknown>;

/** The number of requests before the first measurement, so that the memory for compiled code does not count. */
const FIRST_REQUESTS = 300_000;

/** Measures the growth of a server's memory for `count` elements. */
async function growthOf(
  server: MeasuredServer,
  count: number,
  put: Fill,
  firstRequests: number,
): Promise<Growth> {
  const used = async () => (await server.info('memory', 'used_memory')) ?? Number.NaN;
  const before = Math.ceil(count / 10);
  await server.untilIdle();
  await put(server.port, before, Math.max(before, firstRequests));
  const [residentBefore, usedBefore] = [server.residentBytes(), await used()];
  await put(server.port, count, count);
  return {
    resident: (server.residentBytes() - residentBefore) / (count - before),
    used: ((await used()) - usedBefore) / (count - before),
  };
}

/** Prints by how much the memory of both servers grows for `count` elements. Returns the cells for resident memory. */
async function compareGrowth(
  name: string,
  unit: string,
  count: number,
  put: Fill,
  firstRequests = FIRST_REQUESTS,
): Promise<string[]> {
  const growths: Growth[] = [];
  for (const contestant of contestants()) {
    const server = await MeasuredServer.start(contestant);
    growths.push(await growthOf(server, count, put, firstRequests).finally(() => server.stop()));
  }
  const [ours, real] = growths as [Growth, Growth];
  title(`Memory, ${count.toLocaleString('en')} ${name}`);
  const both = (figure: keyof Growth) => ({ ours: [ours[figure]], real: [real[figure]] });
  report({ name: `bytes/${unit}, resident`, ...both('resident'), digits: 1 });
  report({ name: `bytes/${unit}, used_memory`, ...both('used'), digits: 1 });
  return comparedCells(both('resident'), 'lower');
}

/** Returns a function that runs `command` with each number below `count`. */
function each(...command: string[]): Fill {
  const shape = { clients: 50, pipeline: 16, valueBytes: 10, sequential: true } as const;
  return (port, keys, requests) => runLoad(port, { ...shape, command, requests, keys });
}

/** For each command, its arguments for one element. */
const ELEMENTS: Readonly<Record<string, (element: string, i: number) => string[]>> = {
  HSET: (element, i) => [`field ${i}`, element],
  SADD: (element) => [element],
  ZADD: (element, i) => [`${i}`, element],
  RPUSH: (element) => [element],
  'XADD *': (element, i) => [`field ${i}`, element],
};

async function compareLongElements(total: number): Promise<void> {
  for (const [words, argsOf] of Object.entries(ELEMENTS)) {
    const [command = '', ...id] = words.split(' ');
    for (const length of [1, 10, 100, 1000]) {
      const args = Array.from({ length }, (_, i) => argsOf(`${i}`.padStart(100, 'm'), i)).flat();
      const shape = { clients: 10, pipeline: 4, valueBytes: 1, sequential: true } as const;
      const put: Fill = (port, keys, requests) =>
        runLoad(port, {
          ...shape,
          command: [command, `key:${NUMBER}`, ...id, ...args],
          requests,
          keys,
        });
      const count = Math.ceil(total / Math.max(length, 5));
      const name = `keys from ${command} of ${length} × 100 bytes`;
      await compareGrowth(name, 'key', count, put, Math.ceil(total / 2 / length));
    }
  }
}

export async function memoryPerKey({ figures, memoryKeys }: BenchOptions): Promise<void> {
  const string = each('SET', `key:${NUMBER}`, 'a value of just thirty-two bytes');
  const keys = await compareGrowth('keys of 16 bytes with values of 32', 'key', memoryKeys, string);
  figures.set('memory', '2 million 16-byte keys with 32-byte values, bytes per key', keys);
  const fields = ['name', 'born', 'city', 'mail', 'rank'].flatMap((field) => [field, VALUE]);
  const hash = each('HSET', `user:${NUMBER}`, ...fields);
  const hashes = await compareGrowth(
    'hashes of 5 fields',
    'hash',
    Math.ceil(memoryKeys / 20),
    hash,
  );
  figures.set('memory', '100,000 hashes with 5 fields, bytes per hash', hashes);
  const member = each('ZADD', 'ranking', NUMBER, `element:${NUMBER}`);
  const members = await compareGrowth(
    'members of a sorted set',
    'member',
    Math.ceil(memoryKeys / 2),
    member,
  );
  figures.set('memory', 'a sorted set with a million members, bytes per member', members);
  await compareLongElements(memoryKeys / 2);
}
