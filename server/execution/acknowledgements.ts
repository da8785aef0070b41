/** Tells WAIT and WAITAOF which writes are on disk in the append-only file, and which ones replicas have. */

import type { Clients } from '../clients/clients.js';
import type { Client } from '../clients/state/client.js';
import type { ServerContext } from '../context/context.js';
import type { ServerEffects } from '../context/effects.js';
import type { Aof } from '../persistence/aof.js';
import type { Replication } from '../replication/replication.js';

/** The numbers of servers that have all writes up to some offset. */
export interface AcknowledgementCounts {
  /** 1 when this server's append-only file has the writes on disk, else 0. */
  readonly local: number;
  /** Replicas that have the writes, and those that have them on disk. */
  readonly replicas: number;
  readonly syncedReplicas: number;
}

export interface AcknowledgementsParts {
  readonly aof: Aof;
  readonly clients: Clients;
  readonly replication: Replication;
}

export class Acknowledgements {
  private readonly clients: Clients;
  private readonly aof: Aof;
  private readonly replication: Replication;
  private readonly effects: Pick<ServerEffects, 'dirty' | 'propagatedCount'>;
  /** `propagatedCount` after the last unit. */
  private propagatedCount = 0;
  private dirty = 0;

  constructor(context: ServerContext, { aof, clients, replication }: AcknowledgementsParts) {
    this.clients = clients;
    this.aof = aof;
    this.replication = replication;
    this.effects = context.effects;
  }

  /** Counts the servers that have all writes before this replication offset. */
  count(offset: number): AcknowledgementCounts {
    // Until its first ACK a replica may still be loading, and does not count even for offset 0.
    const online = this.replication.replicas.all.filter(
      ({ hasLoaded, state }) => hasLoaded && state === 'online',
    );
    return {
      local: this.aof.syncedOffset >= offset ? 1 : 0,
      replicas: online.filter(({ ackOffset }) => ackOffset >= offset).length,
      syncedReplicas: online.filter(({ aofAckOffset }) => aofAckOffset >= offset).length,
    };
  }

  /** Has REPLCONF GETACK sent, because a client waits. */
  ask(): void {
    this.replication.sendGetackSoon();
  }

  /** Requests propagated since the last unit are writes of the client that is served now. */
  unitEnded(): void {
    const { dirty, propagatedCount } = this.effects;
    if (propagatedCount === this.propagatedCount) return;
    this.propagatedCount = propagatedCount;
    const { executing } = this.clients;
    // While appends fail, reads continue, although they may delete an expired key.
    const mayHaveWritten = dirty !== this.dirty || this.aof.writer.writeError === null;
    this.dirty = dirty;
    if (executing === null) return;
    this.noteWrite(executing);
    if (mayHaveWritten) this.aof.noteWriter(executing);
  }

  /** The client's next WAIT or WAITAOF is for all that has been propagated so far. */
  noteWrite(client: Client): void {
    client.stats.writtenOffset = this.replication.offset;
  }
}
