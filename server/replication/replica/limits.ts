/** What a replica refuses to its clients: READONLY, MASTERDOWN and REDIRECT. Asked by the gate and by scripts. */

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

  /** Whether the link is down, and `replica-serve-stale-data` is off. */
  get isStale(): boolean {
    const { config, isReplica } = this.context;
    return isReplica && !config.values.replicaServeStaleData && !this.parts.primaryLink.isUp;
  }

  /** Whether this is a replica, and the client has sent CLIENT CAPA REDIRECT. */
  redirects(client: Client): boolean {
    const { config, isReplica } = this.context;
    // In a cluster, clients are sent to the node that has the slot.
    if (!isReplica || client.isPrimary || config.values.clusterEnabled) return false;
    return (client.identity.capabilities & CAPABILITY_REDIRECT) !== 0;
  }

  /** Whether a request that would get REDIRECT must wait, because the target of FAILOVER is not yet the primary. */
  holds(client: Client, demands: Demands): boolean {
    return this.parts.primaryLink.isFailoverInProgress && this.redirect(client, demands) !== null;
  }

  /** The REDIRECT error; null unless `redirects`. */
  redirection(client: Client): Refusal | null {
    return this.redirects(client) ? redirectTo(this.context.config.values.replicaof) : null;
  }

  /** As `redirection`, for a request: only those that read or write keys are redirected. */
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
