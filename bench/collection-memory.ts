/** How much memory do values with elements of 100 bytes take, from one element to a thousand? */
import { NUMBER, runLoad } from './load.js';
import { growthOf } from './memory-per-key.js';
import type { BenchOptions } from './options.js';
import { send } from './replicas.js';
import { report, title } from './report.js';
import { type MeasuredServer, withBoth } from './servers.js';

const LONG = 'v'.repeat(100);
/** A measurement has this many keys, but no more elements than `MAX_ELEMENTS`. */
const KEYS = 200_000;
const MAX_ELEMENTS = 1_000_000;
/** Before the first measurement, our server gets this many elements, so that V8 has compiled the code. */
const FIRST_ELEMENTS = 500_000;

/** Each type, and the command that makes a value of `count` elements. */
const COMMANDS: Readonly<Record<string, (key: string, count: number) => string[]>> = {
  string: (key) => ['SET', key, LONG],
  hash: (key, count) => ['HSET', key, ...numbers(count).flatMap((i) => [`field ${i}`, LONG])],
  set: (key, count) => ['SADD', key, ...numbers(count).map(member)],
  'sorted set': (key, count) => ['ZADD', key, ...numbers(count).flatMap((i) => [i, member(i)])],
  list: (key, count) => ['RPUSH', key, ...numbers(count).map(() => LONG)],
  stream: (key) => ['XADD', key, '*', 'field', LONG],
};

const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${i}`);
const member = (i: string) => i.padStart(100, 'm');

/** The types whose values have one element here. */
const SINGLE = ['string', 'stream'];

export async function collectionMemory({ memoryKeys }: BenchOptions): Promise<void> {
  title('Memory of values with elements of 100 bytes');
  const share = Math.min(1, memoryKeys / 2_000_000);
  for (const [type, command] of Object.entries(COMMANDS)) {
    for (const count of SINGLE.includes(type) ? [1] : [1, 10, 100, 1000]) {
      const words = command(`key:${NUMBER}`, count);
      const shape = { command: words, clients: 10, pipeline: 4, valueBytes: 1, sequential: true };
      const keyCount = Math.ceil(Math.min(KEYS, MAX_ELEMENTS / count) * share);
      const lastKey = `key:${`${keyCount - 1}`.padStart(12, '0')}`;
      const measure = async (server: MeasuredServer, firstElements: number) => {
        const { resident, used } = await growthOf(
          server,
          keyCount,
          (port, keys, requests) => runLoad(port, { ...shape, requests, keys }),
          Math.ceil((firstElements * share) / count),
        );
        const usage = await send(server, ['MEMORY', 'USAGE', lastKey, 'SAMPLES', '0']);
        return { resident, used_memory: used, USAGE: Number(usage.slice(1)) };
      };
      const [ours, real] = await withBoth(
        async (one, other) =>
          [await measure(one, FIRST_ELEMENTS), await measure(other, 0)] as const,
      );
      for (const figure of ['resident', 'used_memory', 'USAGE'] as const) {
        const name = `${type} of ${count}, ${figure}`;
        report({ name, ours: [ours[figure]], real: [real[figure]], digits: 0 });
      }
    }
  }
}
