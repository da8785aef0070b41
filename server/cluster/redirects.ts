/**
 * Sends clients of a cluster to the node that serves their keys.
 *
 * `cluster/routing.ts` decides. This collects what it asks of a request, and makes the error from its answer.
 */

import { isInSameShard } from '../../cluster/node.js';
import { fillServedSlots, type Route, routeOf } from '../../cluster/routing.js';
import type { ClusterState } from '../../cluster/state.js';
import type { Database } from '../../datatypes/keyspace/database.js';
import {
  CLUSTER_DOWN,
  CLUSTER_READS_ONLY,
  CROSS_SLOT,
  redirect,
  SLOT_NOT_SERVED,
  TRY_AGAIN,
} from '../../protocol/refusals/cluster.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { redirectTo } from '../../protocol/refusals/replication.js';
import type { Request } from '../../protocol/request.js';
import { keySlot, SLOT_COUNT } from '../../protocol/slots.js';
import type { BlockedRequest } from '../clients/state/blocked-request.js';
import type { Client } from '../clients/state/client.js';
import type { QueuedRequest } from '../clients/state/command-queue.js';
import { CAPABILITY_REDIRECT } from '../clients/state/identity.js';
import type { ClientModes } from '../clients/state/options.js';
import type { Transaction } from '../clients/state/transaction.js';
import type { Demands } from '../command-table/demands.js';
import { mayHaveKeys } from '../command-table/keys.js';
import type { CommandEntry } from '../command-table/table.js';
import type { ServerContext } from '../context/context.js';
import type { Pubsub } from '../pubsub/pubsub.js';
import { hostFor, portFor } from './endpoint.js';
import { RequestedKeys, requestsOf } from './requested-keys.js';

export interface RedirectsParts {
  readonly cluster: { readonly state: ClusterState };
  /** Sends away those for which `refuse` has an error. */
  readonly blockedClients: {
    redirectAll(refuse: (blocked: BlockedRequest) => Refusal | null): void;
  };
  readonly pubsub: Pick<Pubsub, 'endShardSubscriptions'>;
}

/** Where a request is to be served, and the slot of its keys; null if they are in several. */
export interface Destination {
  readonly slot: number | null;
  readonly route: Route;
}

export interface RoutingOptions extends Pick<ClientModes, 'isAsking' | 'readonlyMode'> {
  /** Whether the request only joins a transaction. Which keys there are matters when EXEC runs it. */
  readonly isQueued?: boolean;
}

/** How often blocked clients and shard subscribers are checked for slots that have moved. */
const REDIRECT_BLOCKED_PERIOD_MS = 100;

const REFUSALS = {
  crossSlot: CROSS_SLOT,
  slotNotServed: SLOT_NOT_SERVED,
  tryAgain: TRY_AGAIN,
  down: CLUSTER_DOWN,
  readsOnly: CLUSTER_READS_ONLY,
} as const;

export class Redirects {
  private readonly context: ServerContext;
  private readonly parts: RedirectsParts;
  /** By slot: 1 if its requests are served here with no further question. */
  private readonly served = new Uint8Array(SLOT_COUNT);
  /** The `ClusterState.changes` for which `served` holds. */
  private servedChanges = -1;
  /** The `ClusterState.changes` that `redirectAll` has seen. */
  private sentAwayChanges = -1;

  constructor(context: ServerContext, parts: RedirectsParts) {
    this.context = context;
    this.parts = parts;
    const redirectAll = () => this.redirectAll();
    context.cron.every('waiting clients of a cluster', redirectAll, REDIRECT_BLOCKED_PERIOD_MS);
  }

  /** Tells blocked clients and shard subscribers whose slot this node has lost. */
  redirectAll(): void {
    const { changes, myself, slots } = this.refreshState();
    if (changes === this.sentAwayChanges) return;
    this.sentAwayChanges = changes;
    this.parts.blockedClients.redirectAll((blocked) => this.refuseToWait(blocked));
    this.parts.pubsub.endShardSubscriptions((channel) => {
      const owner = slots.ownerOf(keySlot(channel, 0, channel.length));
      return owner === null || !isInSameShard(owner, myself);
    });
  }

  /** Why a client must send its request elsewhere, or later; null when it is served here. */
  refuse(client: Client, entry: CommandEntry, request: Request, isWrite: boolean): Refusal | null {
    if (client.mustObey || !mayHaveKeys(entry.command)) return null;
    this.refreshState();
    if (this.isServedHere(entry, request)) return null;
    const { db, options, transaction } = client;
    // It fails whatever the keys of its conditions are.
    if (entry.isExec && request.argc > 1 && transaction?.isAborted) return null;
    const queued = transaction?.isOpen ? transaction : null;
    const { isAsking, readonlyMode } = options;
    const requests = requestsOf(client, { entry, request });
    const found = entry.isExec
      ? this.find(options, requests, db, isWrite)
      : this.find(
          { isAsking, readonlyMode, isQueued: queued !== null },
          requests,
          this.databaseIn(queued) ?? db,
          isWrite,
        );
    if (transaction !== null) transaction.slot = found?.slot ?? null;
    return found === null ? null : this.refusalFor(client, found.route);
  }

  /** A replica sends a request without keys to its primary, if it reads or writes data and the client can follow. */
  refuseKeyless(
    client: Client,
    entry: CommandEntry,
    request: Request,
    { isRead, isWrite }: Demands,
  ): Refusal | null {
    const { config, emulation } = this.context;
    const { primary } = this.parts.cluster.state.myself;
    const canFollow = (client.identity.capabilities & CAPABILITY_REDIRECT) !== 0;
    if (!canFollow || primary === null || !(isRead || isWrite) || !emulation.isValkey92)
      return null;
    const requests = requestsOf(client, { entry, request });
    if (
      client.options.readonlyMode ||
      this.find(client.options, requests, client.db, isWrite) !== null
    )
      return null;
    return redirectTo(
      `${hostFor(client, primary, config.values) ?? ''} ${portFor(client, primary)}`,
    );
  }

  /** The redirect for a blocked client whose slot has moved; null if it may go on waiting. */
  refuseToWait({ client, entry, request }: BlockedRequest): Refusal | null {
    // Even if reads are allowed: only a write could end the wait.
    if (!this.refreshState().isOk) return CLUSTER_DOWN;
    // Keys of a migrating slot may come to either side.
    const options = { isAsking: true, readonlyMode: client.options.readonlyMode };
    const found = this.find(options, [{ entry, request }], client.db, entry.isWrite);
    const isElsewhere = found?.route.type === 'moved' || found?.route.type === 'slotNotServed';
    return isElsewhere ? this.refusalFor(client, found.route) : null;
  }

  /** The database that a queued SELECT has chosen. */
  private databaseIn(transaction: Transaction | null): Database | undefined {
    return this.context.keyspace.databases[transaction?.selected ?? -1];
  }

  /**
   * Called when a client's requests may skip the gate for the rest of a turn, except for this question. Returns false
   * if they must not.
   */
  beginTurn(client: Client): boolean {
    const { isOk } = this.refreshState();
    return client.mustObey || (isOk && !client.options.isAsking);
  }

  /**
   * Whether it can be seen at once that a request is served here. When this is false, `refuse` gives the answer. Holds
   * what `beginTurn` or `refuse` saw last.
   */
  isServedHere({ onlyKey }: CommandEntry, { argc, bytes, ends, starts }: Request): boolean {
    if (onlyKey === 0 || onlyKey >= argc) return false;
    const slot = this.context.keyspace.keySlot(bytes, starts[onlyKey] ?? 0, ends[onlyKey] ?? 0);
    return this.served[slot] === 1;
  }

  /**
   * Where requests are to be served that run together; null if they have no keys.
   *
   * @param database - The one that is selected before the first of them.
   */
  find(
    { isAsking, isQueued = false, readonlyMode }: RoutingOptions,
    requests: Iterable<QueuedRequest>,
    database: Database,
    writes: boolean,
  ): Destination | null {
    const keys = new RequestedKeys(requests, database, this.context.keyspace.databases);
    const { commands, slot } = keys;
    if (slot === undefined) return null;
    const has = (name: string) => commands.some(({ fullName }) => fullName === name);
    const route = routeOf(this.refreshState(), {
      slot,
      writes,
      isShardPubsub: commands.some(({ usesChannels }) => usesChannels),
      isMigrate: has('migrate'),
      allowsReplicas: readonlyMode,
      isAsking: isAsking || has('restore-asking'),
      keys: () => {
        const { areInSeveralDatabases, areSeveral } = keys;
        return isQueued ? { existing: 1, missing: 0, areSeveral, areInSeveralDatabases } : keys;
      },
    });
    return { slot, route };
  }

  /** Returns the cluster's state, after updating `served` from it. */
  private refreshState(): ClusterState {
    const { state } = this.parts.cluster;
    if (state.changes !== this.servedChanges) {
      this.servedChanges = state.changes;
      fillServedSlots(state, this.served);
    }
    return state;
  }

  private refusalFor(client: Client, route: Route): Refusal | null {
    if (route.type === 'here') return null;
    if (route.type !== 'moved' && route.type !== 'ask') return REFUSALS[route.type];
    const { node, slot, type } = route;
    const host = hostFor(client, node, this.context.config.values) ?? '';
    return redirect(type === 'ask' ? 'ASK' : 'MOVED', slot, host, portFor(client, node));
  }
}
