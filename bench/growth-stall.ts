/** What is the longest wait of a client while millions of keys are inserted and the hash tables grow? */
import { fill } from './load.js';
import type { BenchOptions } from './options.js';
import { title } from './report.js';
import { type Contestant, MeasuredServer, watchedContestants } from './servers.js';
import { reportWaits, type Waits, waitsDuring } from './waits.js';

/** Few clients, so that a PING does not have to wait for requests of many others. */
const INSERTING_CLIENTS = 2;

async function waitsWhileFilling(contestant: Contestant, keys: number): Promise<Waits> {
  const server = await MeasuredServer.start(contestant);
  try {
    const insert = () => fill(server.port, keys, 32, INSERTING_CLIENTS);
    return await waitsDuring(contestant, server, () => ['PING'], insert);
  } finally {
    await server.stop();
  }
}

export async function growthStall({ growthKeys }: BenchOptions): Promise<void> {
  const [watched, reference] = watchedContestants();
  const ours = await waitsWhileFilling(watched, growthKeys);
  const real = await waitsWhileFilling(reference, growthKeys);
  title(
    `PING while ${growthKeys.toLocaleString('en')} keys are inserted, ${INSERTING_CLIENTS} clients, pipeline 16`,
  );
  reportWaits([ours], [real]);
}
