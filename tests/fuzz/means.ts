/** Creates the generators and data for the attackers of all trials. Done once, because it takes some time. */
import { Random } from '../../datatypes/random.js';
import { createServer } from '../../server/index.js';
import { variedValues } from '../helpers/damaged-files.js';
import type { Means } from './attackers.js';
import { randomRequests } from './requests.js';
import { settableParameters } from './settings.js';

/** The number of clients: few, so that they affect each other. */
const CLIENTS = 6;

/** @param random - Gets a new seed for each trial. */
export async function makeMeans(random: Random): Promise<Means> {
  const server = await createServer({ listen: false, clock: 'manual', seed: 1 });
  const call = server.call.bind(server);
  const started = { server, call, clock: server.clock, port: 0 };
  const values = await variedValues(started, new Random(1));
  await server.close();
  return {
    random,
    request: randomRequests(random),
    client: () => random.int(CLIENTS),
    settable: settableParameters(),
    values,
  };
}
