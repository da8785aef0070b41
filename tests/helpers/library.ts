/**
 * Servers, clusters and Sentinels of the library as users get it: `valkey-ts` is the bundle that is packed. Each is
 * closed at teardown and checked for memory leaks. The clock is manual, unless the options name another.
 */

import type { Test } from 'tap';
import { createCluster, createSentinel, createServer } from 'valkey-ts';
import { closing } from './closing.js';
import { closeWithoutLeaks } from './leaks.js';
import { starterFor } from './start.js';

export { refusalOf, type StartedServer } from './start.js';

const start = starterFor(createServer);

/** A test's own module is not replayed: its functions count their calls, or fail on purpose. */
export const startServer: typeof start = (t, options = {}) => {
  const hasOwnModule = options.modules?.some((one) => typeof one !== 'string');
  return start(t, { replays: !hasOwnModule, ...options });
};

export async function startCluster(t: Test, options = {}) {
  const cluster = await createCluster({ seed: 1, clock: 'manual', ...options });
  t.teardown(() => Promise.all(cluster.nodes.map(closeWithoutLeaks)));
  return cluster;
}

export async function startSentinel(t: Test, options) {
  return closing(t, await createSentinel({ seed: 1, ...options }));
}

/** A client that is disconnected at teardown, and whose `error` events are expected. */
export function kept<Client extends { on; disconnect }>(t: Test, client: Client): Client {
  t.teardown(() => client.disconnect());
  return client.on('error', () => {});
}
