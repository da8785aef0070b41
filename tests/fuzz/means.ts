/** Creates the generators and data for the attackers of all trials. Done once, because it takes some time. */

import { Random } from '../../datatypes/random.js';
import { InternalClient } from '../../server/in-process/internal-client.js';
import { bloom, createServer, json, type ValkeyServer } from '../../server/index.js';
import { BUILT_IN_MODULES } from '../../server/modules/names.js';
import { variedValues } from '../helpers/damaged-files.js';
import { randomJson } from '../helpers/module-requests.js';
import type { Means } from './attackers.js';
import { randomRequests } from './requests.js';
import { settableParameters } from './settings.js';

/** The number of clients: few, so that they affect each other. */
const CLIENTS = 6;

/** @param random - Gets a new seed for each trial. */
export async function makeMeans(random: Random): Promise<Means> {
  const server = await createServer({
    listen: false,
    clock: 'manual',
    seed: 1,
    modules: BUILT_IN_MODULES,
  });
  const call = server.call.bind(server);
  const started = { server, call, clock: server.clock, port: 0 };
  const values = await variedValues(started, new Random(1));
  const moduleValues = valuesOfModules(server);
  await server.close();
  return {
    random,
    request: randomRequests(random),
    client: () => random.int(CLIENTS),
    settable: settableParameters(),
    values,
    moduleValues,
  };
}

/** The version and the checksum at the end of a DUMP payload. */
const FOOTER_BYTES = 10;

function valuesOfModules(server: ValkeyServer): Buffer[] {
  server.load({
    small: json(randomJson(new Random(1), 10)),
    large: json(randomJson(new Random(1), 3000)),
    empty: bloom([]),
    scaled: bloom([1, 2, 3, 4, 5], { capacity: 2 }),
  });
  const client = new InternalClient(server.engine);
  client.run('CONFIG', 'SET', 'rdbcompression', 'no');
  return ['small', 'large', 'empty', 'scaled'].map((key) =>
    Buffer.from(client.run('DUMP', key) as Uint8Array).subarray(0, -FOOTER_BYTES),
  );
}
