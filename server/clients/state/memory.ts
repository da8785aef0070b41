/** The memory of a client, which counts against `maxmemory-clients`. */
import type { Client } from './client.js';
import { subscriptionBytes } from './subscriptions.js';
import { TRACKED_PREFIX_BYTES } from './tracking-state.js';

/** Approximate size of a client in Valkey, so that limits for clients have the same effect. */
const CLIENT_BYTES = 1920;
/** Measured memory of a blocked client, apart from the request and its keys. */
const BLOCKED_BYTES = 900;

/** In bytes. */
export function memoryOf(client: Client): number {
  const { tracking, transaction, waiting } = client;
  return (
    CLIENT_BYTES +
    client.input.memoryBytes +
    client.output.memoryBytes +
    client.identity.memoryBytes +
    subscriptionBytes(client) +
    (tracking?.prefixes.size ?? 0) * TRACKED_PREFIX_BYTES +
    (transaction?.memoryBytes ?? 0) +
    (waiting === null ? 0 : BLOCKED_BYTES + waiting.request.memoryBytes)
  );
}
