/** The memory of a client, which counts against `maxmemory-clients`, and its part of V8's heap. */
import { HeapBytes } from '../../../datatypes/heap.js';
import type { Client } from './client.js';
import { subscriptionBytes, totalCount } from './subscriptions.js';
import { TRACKED_PREFIX_BYTES } from './tracking-state.js';

/** Approximate size of a client in Valkey, so that limits for clients have the same effect. */
const CLIENT_BYTES = 1920;
/** Measured memory of a blocked client, apart from the request and its keys. */
const BLOCKED_BYTES = 900;

/** The memory of a client, in bytes. */
export function memoryOf(client: Client): number {
  const { tracking, transaction, waiting } = client;
  return (
    CLIENT_BYTES +
    client.input.memoryBytes +
    client.output.memoryBytes +
    client.identity.memoryBytes +
    subscriptionBytes(client) +
    client.sharedNameBytes +
    (tracking?.prefixes.size ?? 0) * TRACKED_PREFIX_BYTES +
    (transaction?.memoryBytes ?? 0) +
    (waiting === null ? 0 : BLOCKED_BYTES + waiting.request.memoryBytes)
  );
}

/** Whether it is a link of replication or of a slot migration, to which `maxmemory-clients` does not apply. */
export function isServerLink({ isReplica, isSlotTarget, mustObey }: Client): boolean {
  return isReplica || isSlotTarget || mustObey;
}

/**
 * The part of `memoryOf` that is not `used_memory`. Stored values that replies refer to, and shared names, are
 * already counted once. A replica's output is mostly a snapshot, to which every eviction adds.
 */
export function excludedBytesOf({ isReplica, output, sharedNameBytes }: Client): number {
  if (isReplica) return output.unsentBytes;
  if (output.referencedBytes === 0) return sharedNameBytes;
  return sharedNameBytes + Math.min(output.referencedBytes, output.unsentBytes);
}

/** The channels, keys and prefixes that a client subscribes to, watches, waits for or tracks. */
function namesOf(client: Client): number {
  const { tracking, transaction, waiting } = client;
  const keys = (transaction?.watched.length ?? 0) + (waiting?.queues.length ?? 0);
  return keys + totalCount(client) + (tracking?.prefixes.size ?? 0);
}

/** The heap that a client retains, beside its connection and the names, which `Arena.outsideBytes` counts. */
export function heapBytesOf(client: Client): number {
  return namesOf(client) * HeapBytes.reference + (client.transaction?.queue.heapBytes ?? 0);
}

/** At most what the end of a client frees of the heap, beside its connection. */
export function freedHeapBytesOf(client: Client): number {
  return heapBytesOf(client) + namesOf(client) * HeapBytes.name;
}
