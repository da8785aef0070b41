/**
 * Servers, clusters and Sentinels of the library as users get it: `valkey-ts` is the bundle that is packed. Each is
 * closed at teardown and checked for memory leaks. The clock is manual, unless the options name another.
 */
import assert from 'node:assert/strict';
import type { Test } from 'tap';
import { createCluster, createSentinel, createServer } from 'valkey-ts';
import { closeWithoutLeaks } from './leaks.js';

export { closeWithoutLeaks };

/** The server listens on a port only with `listen: true`. */
export async function startServer(t: Test, options = {}) {
  const clock = options.replicaOf?.clock ?? 'manual';
  const server = await createServer({ listen: false, seed: 1, clock, ...options });
  t.teardown(() => closeWithoutLeaks(server));
  return {
    server,
    clock: server.clock,
    port: server.port,
    call: (...args) => server.call(...args),
  };
}

export async function startCluster(t: Test, options = {}) {
  const cluster = await createCluster({ seed: 1, clock: 'manual', ...options });
  t.teardown(() => Promise.all(cluster.nodes.map(closeWithoutLeaks)));
  return cluster;
}

export async function startSentinel(t: Test, options) {
  const sentinel = await createSentinel({ seed: 1, ...options });
  t.teardown(() => sentinel.close());
  return sentinel;
}

/** A client that is disconnected at teardown, and whose `error` events are expected. */
export function kept<Client extends { on; disconnect }>(t: Test, client: Client): Client {
  t.teardown(() => client.disconnect());
  return client.on('error', () => {});
}

/** The message of an error reply. */
export function refusalOf(reply: Promise<unknown>): Promise<string> {
  return reply.then(
    () => assert.fail('The call was not refused'),
    (error) => error.message,
  );
}
