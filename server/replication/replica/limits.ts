/** What a replica refuses to its clients. The gate and scripts ask. On a primary nothing is refused. */

import type { Refusal } from '../../../protocol/refusals/refusal.js';
import {
  MASTERDOWN,
  READONLY_REPLICA,
  redirectTo,
} from '../../../protocol/refusals/replication.js';
import type { Client } from '../../clients/state/client.js';
import { CAPABILITY_REDIRECT } from '../../clients/state/identity.js';
import type { Demands } from '../../command-table/demands.js';
import type { ServerContext } from '../../context/context.js';

export interface ReplicaLimitsParts {
  readonly primaryLink: { readonly isUp: boolean; readonly isFailoverInProgress: boolean };
}

export class ReplicaLimits {
  private readonly context: ServerContext;
  private readonly parts: ReplicaLimitsParts;

  constructor(context: ServerContext, parts: ReplicaLimitsParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Whether clients may only read. The primary may write. */
  isReadOnlyFor(client: Client): boolean {
    return (
      this.context.isReplica && this.context.config.values.replicaReadOnly && !client.isPrimary
    );
  }

  /** Whether the data may be old, and clients are not to see it. */
  get isStale(): boolean {
    const { config, isReplica } = this.context;
    return isReplica && !config.values.replicaServeStaleData && !this.parts.primaryLink.isUp;
  }

  /** Whether a client wants to be sent to the primary. */
  redirects(client: Client): boolean {
    const { config, isReplica } = this.context;
    // In a cluster, clients are sent to the node that has the slot.
    if (!isReplica || client.isPrimary || config.values.clusterEnabled) return false;
    return (client.identity.capabilities & CAPABILITY_REDIRECT) !== 0;
  }

  /** Whether the request has to wait: the server to which its client would be sent is just taking over. */
  holds(client: Client, demands: Demands): boolean {
    return this.parts.primaryLink.isFailoverInProgress && this.redirect(client, demands) !== null;
  }

  /** The error that sends a client to the primary; null for one that does not want that. */
  redirection(client: Client): Refusal | null {
    return this.redirects(client) ? redirectTo(this.context.config.values.replicaof) : null;
  }

  /** As `redirection`, for a request: only those that read or write keys are sent away. */
  redirect(client: Client, demands: Demands): Refusal | null {
    if (!this.redirects(client)) return null;
    const reads = demands.isRead && !client.options.readonlyMode;
    return reads || demands.isWrite ? this.redirection(client) : null;
  }

  refuseWrite(client: Client, demands: Demands): Refusal | null {
    return this.isReadOnlyFor(client) && demands.isWrite ? READONLY_REPLICA : null;
  }

  refuseStale(demands: Demands): Refusal | null {
    return this.isStale && !demands.runsWhileStale ? MASTERDOWN : null;
  }
}
