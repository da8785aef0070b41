/** What does `cluster-enabled yes` cost each request and each key? */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../tests/helpers/ports.js';
import { USUAL } from './compare.js';
import { fill, GET, runLoad, SET } from './load.js';
import type { BenchOptions } from './options.js';
import { send } from './replicas.js';
import { report, title } from './report.js';
import { type Contestant, contestants, MeasuredServer } from './servers.js';

/** Requests/s with a cluster, divided by those without, for each round; and the further bytes that a key takes. */
type Cost = Readonly<Record<'GET' | 'SET' | 'bytes', number[]>>;

/** Starts a cluster of one node. */
async function startNode(contestant: Contestant, dir: string): Promise<MeasuredServer> {
  const settings = ['--cluster-enabled', 'yes', '--cluster-port', `${await freePort()}`];
  const node = await MeasuredServer.start(contestant, () => [...settings, '--dir', dir]);
  await send(node, ['CLUSTER', 'ADDSLOTSRANGE', '0', '16383']);
  while (!(await send(node, ['CLUSTER', 'INFO'])).includes('cluster_state:ok')) await sleep(100);
  return node;
}

async function costOf(contestant: Contestant, { rounds, requests }: BenchOptions): Promise<Cost> {
  const dir = mkdtempSync(join(tmpdir(), 'valkey-bench-'));
  const [on, off] = [await startNode(contestant, dir), await MeasuredServer.start(contestant)];
  const load = { ...USUAL, requests, pipeline: 16, valueBytes: 32 };
  try {
    const bytesOf = async (server: MeasuredServer) => {
      await fill(server.port, load.keys, load.valueBytes);
      return ((await server.info('memory', 'used_memory')) ?? Number.NaN) / load.keys;
    };
    const cost: Cost = { GET: [], SET: [], bytes: [(await bytesOf(on)) - (await bytesOf(off))] };
    for (const command of [GET, SET]) {
      const run = ({ port }: MeasuredServer) => runLoad(port, { ...load, command });
      for (let round = -1; round < rounds; round++) {
        const ratio = (await run(on)) / (await run(off));
        // V8 compiles the code in the first round.
        if (round >= 0) cost[command[0]].push(ratio);
      }
    }
    return cost;
  } finally {
    await Promise.all([on.stop(), off.stop()]);
    rmSync(dir, { recursive: true });
  }
}

export async function clusterCost(options: BenchOptions): Promise<void> {
  const [first, second] = contestants();
  const [ours, real] = [await costOf(first, options), await costOf(second, options)];
  title(`with a cluster and without, ${USUAL.keys.toLocaleString('en')} keys, pipeline 16`);
  for (const name of ['GET', 'SET'] as const) {
    report({ name: `${name}/s, on ÷ off`, ours: ours[name], real: real[name], digits: 2 });
  }
  report({ name: 'bytes/key, on - off', ours: ours.bytes, real: real.bytes, digits: 1 });
}
