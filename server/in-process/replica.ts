/** Replicas in a test's process. They are in sync from the start, and tell when they are again. */
import { SystemClock, sleep } from '../../datatypes/clock.js';
import { loopIterations } from '../../datatypes/event-loop.js';
import type { HistoryPlace } from '../../replication/history.js';
import type { Server } from '../server.js';
import type { LocalNetwork } from './network/local-network.js';
import type { Snapshot } from './snapshot.js';

/** So many rounds of the event loop are enough if nothing is delayed. After that, it is looked at each millisecond. */
const ROUNDS = 200;

/** A `ValkeyServer`, as far as replicas are concerned. */
export interface ServerWithData {
  readonly engine: Server;
  readonly network: LocalNetwork;
  snapshot(): Snapshot;
  restore(snapshot: Snapshot): void;
}

/**
 * Makes a server a replica with the data of its primary. That needs no full sync, which a manual clock would hold up:
 * the replica goes on from the place in the stream where the copied data is current.
 */
export function followFromStart(replica: ServerWithData, primary: ServerWithData): void {
  const place = primary.engine.replication.placeForReplica();
  replica.restore(primary.snapshot());
  followFrom(place, replica, primary);
}

/** Makes a server a replica. Its data is that of the primary at this place in the stream. */
export function followFrom(
  place: HistoryPlace,
  { engine: { primaryLink }, network }: ServerWithData,
  primary: ServerWithData,
): void {
  primaryLink.follow(network.addressOf(primary));
  primaryLink.resume({ ...place, database: primary.engine.primaryStream.database });
}

/** Resolves when a replica has applied what its primary has written so far. */
export async function inSync(engine: Server, network: LocalNetwork): Promise<void> {
  const { address } = engine.primaryLink.following;
  const primary = address && network.serverAt(address);
  if (!primary) {
    throw new Error('Cannot wait: the server is not a replica of another one in its network');
  }
  const { offset } = primary.replication;
  const real = new SystemClock();
  for (let i = 0; !isAt(engine, primary, offset); i++) {
    await (i < ROUNDS ? loopIterations(1) : sleep(real, 1));
  }
}

function isAt({ primaryLink, replication }: Server, primary: Server, offset: number): boolean {
  const isLinked = primaryLink.following.state === 'connected';
  const isSameHistory = replication.history.id === primary.replication.history.id;
  return isLinked && isSameHistory && replication.offset >= offset;
}
