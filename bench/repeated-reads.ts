/** What do heavy reads of one key cost, with and without reply memos? One write changes the reply after every 20 reads. */
import { Random } from '../runtime/random.js';
import { compareLoads, WARM_UP_ROUNDS } from './applications.js';
import type { BenchOptions } from './options.js';
import { type ApplicationLoad, pipelines, type Words } from './pipelines.js';
import { geometricMean, median, ratiosOf } from './report.js';
import { contestants } from './servers.js';
import { many } from './workloads.js';

const READS_PER_WRITE = 20;
const READS_PER_ROUND = 6000;

function dataOf(random: Random): Words[] {
  return [
    ...many(200, (i) => ['RPUSH', 'feed', `post:${i}:${'x'.repeat(50)}`]),
    ...many(20_000, (i) => ['ZADD', 'top', random.int(1e7) / 100, `player:${i}`]),
    ...many(200, (i) => ['HSET', 'flags', `feature:${i}`, `{"on":true,"share":${i}}`]),
    ...many(500, (i) => ['SADD', 'tags', `tag:${i}`]),
    ...many(1000, (i) => ['XADD', 'log', '*', 'type', 'post', 'by', `user:${i}`]),
    ...many(10_000, (i) => [
      'GEOADD',
      'shops',
      13 + random.unit(),
      52 + random.unit(),
      `shop:${i}`,
    ]),
    ...many(2000, (i) => ['SADD', `fans:${i % 2}`, `user:${random.int(5000)}`]),
  ];
}

const READS: Readonly<Record<string, readonly [read: string, write: string]>> = {
  'LRANGE of 100': ['LRANGE feed 0 99', 'LMOVE feed feed RIGHT LEFT'],
  'ZRANGE of 100': ['ZRANGE top 0 99 REV WITHSCORES', 'ZINCRBY top 1 player:1'],
  'HGETALL of 200': ['HGETALL flags', 'HINCRBY flags n 1'],
  'SMEMBERS of 500': ['SMEMBERS tags', 'SADD tags tag:1'],
  'XREVRANGE of 100': ['XREVRANGE log + - COUNT 100', 'XADD log MAXLEN ~ 1000 * type post by ada'],
  GEOSEARCH: ['GEOSEARCH shops FROMLONLAT 13.5 52.5 BYRADIUS 4 km ASC', 'GEOADD shops 13.5 52.5 a'],
  'SINTER of 1,000': ['SINTER fans:0 fans:1', 'SADD fans:0 user:1'],
};

/** @param depth - The reads in a pipeline. */
function loadsOf(depth: number): ApplicationLoad[] {
  return Object.entries(READS).map(([name, [read, write]]) => {
    let reads = 0;
    const step = (): Words[] =>
      (++reads % READS_PER_WRITE === 0 ? [read, write] : [read]).map((line) => line.split(' '));
    return pipelines(name, step, READS_PER_ROUND / depth, depth + 1);
  });
}

export async function repeatedReads(options: BenchOptions): Promise<void> {
  const data = dataOf(new Random(options.seed));
  const columns: number[][] = [];
  for (const depth of [8, 1]) {
    for (const hasMemos of [true, false]) {
      const title = `Repeated reads, ${depth} at a time, ${hasMemos ? 'with' : 'without'} memos`;
      const costs = await compareLoads(title, options, loadsOf(depth), data, contestants(hasMemos));
      const ratios = costs.map((rounds) => 1 / median(ratiosOf(rounds).slice(WARM_UP_ROUNDS)));
      columns.push([...ratios, geometricMean(ratios)]);
    }
  }
  for (const [i, name] of [...Object.keys(READS), '**geometric mean**'].entries()) {
    const cells = columns.map((ratios) => (ratios[i] as number).toFixed(2));
    options.figures.set('repeated-reads', name, cells);
  }
}
