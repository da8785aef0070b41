/** The gate: all checks of whether a request may run now, in the order of Valkey's processCommand. */

import { equalsIgnoreCase } from '../../protocol/bytes/bytes.js';
import { KEYS_FROM_MONITOR, NOAUTH, notWhileSubscribed } from '../../protocol/refusals/clients.js';
import { CROSS_SLOT } from '../../protocol/refusals/cluster.js';
import { commandNotAllowed, notInTransaction } from '../../protocol/refusals/commands.js';
import { wrongArity } from '../../protocol/refusals/common.js';
import { aofWriteFailed, LOADING, rdbSaveFailed } from '../../protocol/refusals/persistence.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { KEYS_FROM_REPLICA, NO_REPLICAS } from '../../protocol/refusals/replication.js';
import type { Request } from '../../protocol/request.js';
import type { Tracking } from '../client-tracking/tracking.js';
import type { Clients } from '../clients/clients.js';
import { isLocal } from '../clients/is-local.js';
import type { ClientPause } from '../clients/pause.js';
import type { Client } from '../clients/state/client.js';
import { ReplyMode } from '../clients/state/options.js';
import type { Redirects } from '../cluster/redirects.js';
import { type Demands, demandsOf } from '../command-table/demands.js';
import type { CommandEntry } from '../command-table/table.js';
import { unknownCommandOf, unknownSubcommandOf } from '../command-table/unknown-command.js';
import type { ServerContext } from '../context/context.js';
import type { ExpiryPolicy } from '../keyspace/expiry-policy.js';
import type { Maxmemory } from '../keyspace/maxmemory.js';
import type { SnapshotWait } from '../keyspace/snapshot-wait.js';
import type { Aof } from '../persistence/aof.js';
import type { RdbSave } from '../persistence/rdb-save.js';
import type { Monitors } from '../pubsub/monitor.js';
import type { DialectCommands } from '../redis/dialect-commands.js';
import type { ReplicaLimits } from '../replication/replica/limits.js';
import type { Access } from './access.js';
import type { ProductionRules } from './rules.js';

const ATTACK_LOG_PERIOD_MS = 60_000;
const UNSAVED_LOG_PERIOD_MS = 10_000;

/** The parts that may have a reason to refuse a request. */
export interface GateParts {
  readonly dialectCommands: Pick<DialectCommands, 'moduleHints' | 'pinnedFor' | 'unknown'>;
  readonly rules: Pick<ProductionRules, 'appliesTo' | 'refuseDisabled' | 'refuseSlots'>;
  readonly access: Pick<Access, 'refuse' | 'isLimited'>;
  readonly clients: Pick<Clients, 'closeNow'>;
  /** Null for a server without a cluster. */
  readonly redirects: Pick<Redirects, 'refuse' | 'refuseKeyless' | 'beginTurn'> | null;
  readonly pause: Pick<ClientPause, 'scope'>;
  readonly maxmemory: Pick<Maxmemory, 'refuse'>;
  readonly snapshotWait: Pick<SnapshotWait, 'isLagging'>;
  readonly expiryPolicy: Pick<ExpiryPolicy, 'varies'>;
  readonly rdbSave: Pick<RdbSave, 'refusesWrites'>;
  readonly aof: Pick<Aof, 'diskError'>;
  readonly replication: { readonly replicas: { readonly lacksMinReplicas: boolean } };
  readonly replicaLimits: Pick<
    ReplicaLimits,
    'isStale' | 'redirect' | 'redirects' | 'refuseStale' | 'refuseWrite'
  >;
  readonly monitors: Pick<Monitors, 'count'>;
  readonly tracking: Pick<Tracking, 'clientCount' | 'limit'>;
}

/** A synchronous Lua debugging session: other clients wait until it ends. */
export interface ExclusiveSession {
  /** Whether the client's request has to wait; if so, the client is held. */
  holds(client: Client): boolean;
}

export class Gate {
  /** Set by SCRIPT DEBUG SYNC; null without one. */
  session: ExclusiveSession | null = null;
  /** Whether local administrators may use DEBUG RESTART and CRASH-AND-RECOVER without `enable-debug-command`. */
  allowsRestarts: (isRest: boolean) => boolean = () => false;

  private readonly context: ServerContext;
  private readonly parts: GateParts;
  private attackLoggedAtMs = -Infinity;
  private unsavedLoggedAtMs = -Infinity;

  constructor(context: ServerContext, parts: GateParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Why the request must not run; null when it may. */
  refuse(client: Client, entry: CommandEntry | undefined, request: Request): Refusal | null {
    const { context, parts } = this;
    const overRest = client.transport?.refuseOverRest?.(entry, request);
    if (overRest) return overRest;
    if (entry === undefined) return this.refuseUnknown(client, request);
    if (!client.limits.authenticated && !entry.needsNoAuth) return NOAUTH;
    const hasRules = parts.rules.appliesTo(client);
    const disabled = hasRules && parts.rules.refuseDisabled(client, { entry, request }, false);
    if (disabled) return disabled;
    const tooNew = parts.dialectCommands.pinnedFor(client)?.refuse(entry, request, false);
    if (tooNew) return tooNew;
    if (entry.subcommands !== null && request.argc > 1)
      return parts.dialectCommands.unknown(request) ?? unknownSubcommandOf(request);
    if (!entry.arityFits(request.argc))
      return parts.dialectCommands.unknown(request) ?? wrongArity(entry.fullName);
    if (entry.guard !== null && !this.isAllowed(client, entry.guard, request)) {
      return commandNotAllowed(entry.guard);
    }
    if (entry.isNoMulti && client.transaction?.isOpen) return notInTransaction(entry.fullName);
    const denied = parts.access.refuse(client, entry, request);
    if (denied !== null) return denied;
    const demands = demandsOf(client, entry, request);
    const redirected =
      parts.redirects === null
        ? parts.replicaLimits.redirect(client, demands)
        : (parts.redirects.refuse(client, entry, request, demands.isWrite) ??
          parts.redirects.refuseKeyless(client, entry, request, demands));
    // The rule also reports what a cluster rejects by itself.
    if (redirected !== null && redirected !== CROSS_SLOT) return redirected;
    const crossSlot =
      (hasRules && parts.rules.refuseSlots(client, { entry, request })) || redirected;
    if (crossSlot !== null) return crossSlot;
    const isLoading = this.isRefusedWhileLoading(demands);
    if (context.busy !== null && !entry.isAllowBusy) return isLoading ? LOADING : context.busy;
    const refused = parts.maxmemory.refuse(client, demands, request);
    if (refused !== null) return refused;
    if (parts.tracking.clientCount > 0) parts.tracking.limit();
    const unsaved = this.refuseUnsaved(client, entry, demands);
    if (unsaved !== null) return unsaved;
    if (parts.replication.replicas.lacksMinReplicas && demands.isWrite) return NO_REPLICAS;
    const readOnly = parts.replicaLimits.refuseWrite(client, demands);
    if (readOnly !== null) return readOnly;
    if (client.subscriptions !== null && client.resp === 2 && !entry.runsWhileSubscribed) {
      return notWhileSubscribed(entry.fullName);
    }
    const stale = parts.replicaLimits.refuseStale(demands);
    if (stale !== null) return stale;
    if (isLoading) return LOADING;
    if (!client.isReplica && !client.isMonitor) return null;
    if (!demands.isRead && !demands.mayReplicate) return null;
    return client.isReplica ? KEYS_FROM_REPLICA : KEYS_FROM_MONITOR;
  }

  /**
   * Whether a command that takes the fast path (`CommandEntry.takesFastPath`) may run or be queued without `refuse`,
   * and no other part has to know of it. Such commands change none of this: the next one of the same turn need not ask
   * again. ACL, slots and `maxmemory` differ from request to request: the caller checks those.
   */
  allowsFastPath(client: Client): boolean {
    const { context, parts } = this;
    if (!client.limits.authenticated || client.options.replyMode !== ReplyMode.on) return false;
    if (client.subscriptions !== null || client.isMonitor) return false;
    if (context.dataset.isLoading || context.busy !== null || this.session !== null) return false;
    if (this.diskRefusal !== null || parts.snapshotWait.isLagging) return false;
    if (parts.pause.scope !== null || parts.expiryPolicy.varies) return false;
    if (parts.replication.replicas.lacksMinReplicas || client.isReplica) return false;
    if (parts.replicaLimits.isStale || parts.replicaLimits.redirects(client)) return false;
    if (parts.redirects !== null && !parts.redirects.beginTurn(client)) return false;
    if (parts.monitors.count > 0 || parts.tracking.clientCount > 0) return false;
    if (parts.rules.appliesTo(client)) return false;
    return !context.arena.isOutOfMemory && !context.arena.hasUnusedPages;
  }

  private isRefusedWhileLoading(demands: Demands): boolean {
    const { dataset } = this.context;
    if (dataset.isLoading) return !demands.runsWhileLoading;
    return dataset.isAsyncLoading && !demands.runsWhileAsyncLoading;
  }

  /**
   * MISCONF: writes are refused after a disk error, except those of the primary. Valkey:
   * writeCommandsDeniedByDiskError.
   */
  private refuseUnsaved(client: Client, entry: CommandEntry, demands: Demands): Refusal | null {
    const refusal = this.diskRefusal;
    if (refusal === null) return null;
    // PING is refused too, so that monitoring notices.
    if (!demands.isWrite && entry.fullName !== 'ping') return null;
    if (client.isPrimary) {
      this.applyUnsaved(entry);
      return null;
    }
    return refusal;
  }

  /** The error for writes while they cannot be saved; null otherwise. */
  get diskRefusal(): Refusal | null {
    const { aof, rdbSave } = this.parts;
    if (!rdbSave.refusesWrites)
      return aof.diskError === null ? null : aofWriteFailed(aof.diskError);
    return rdbSaveFailed(this.context.emulation.identity.title);
  }

  /** `replica-ignore-disk-write-errors`: whether a replica applies writes that it cannot persist, or exits. */
  private applyUnsaved(entry: CommandEntry): void {
    const { clock, config, log, shutdown } = this.context;
    if (!config.values.replicaIgnoreDiskWriteErrors && entry.isWrite) {
      log.warning('Replica was unable to write command to disk.');
      shutdown.end(1);
      return;
    }
    const nowMs = clock.elapsedMs();
    if (nowMs - this.unsavedLoggedAtMs < UNSAVED_LOG_PERIOD_MS) return;
    this.unsavedLoggedAtMs = nowMs;
    log.warning('Replica is applying a command even though it is unable to write to disk.');
  }

  /** An unknown command. If it looks like HTTP, the connection is closed. */
  private refuseUnknown(client: Client, request: Request): Refusal {
    if (isHttp(request)) {
      this.logAttack(client.transport?.remoteAddress ?? '');
      this.parts.clients.closeNow(client);
    }
    if (!client.limits.authenticated) return NOAUTH;
    // The console probes for modules.
    if (!client.transport?.isWebSocket)
      this.parts.dialectCommands.moduleHints.note(request, client.isVersionChecked);
    return this.parts.dialectCommands.unknown(request) ?? unknownCommandOf(request);
  }

  /** Whether the setting that guards a command lets this client run it. */
  private isAllowed(client: Client, guard: 'debug' | 'module', request: Request): boolean {
    if (
      guard === 'debug' &&
      this.allowsRestarts(client.transport?.refuseOverRest !== undefined) &&
      hasWord(request, 1, 'restart', 'crash-and-recover')
    )
      return isLocal(client) && !this.parts.access.isLimited(client);
    const { enableDebugCommand, enableModuleCommand } = this.context.config.values;
    const setting = guard === 'debug' ? enableDebugCommand : enableModuleCommand;
    return setting === 'local' ? isLocal(client) : setting === 'yes';
  }

  /** At most once in a minute: an attacker with many connections must not fill the log. */
  private logAttack(from: string): void {
    const { clock, log } = this.context;
    const nowMs = clock.elapsedMs();
    if (nowMs - this.attackLoggedAtMs <= ATTACK_LOG_PERIOD_MS) return;
    this.attackLoggedAtMs = nowMs;
    log.warning(
      `Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands to Valkey. This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise your Valkey instance. Connection from ${from} aborted.`,
    );
  }
}

/** Cross-protocol scripting: no command is named `POST` or `Host:`, but lines of an HTTP request begin so. */
function isHttp(request: Request): boolean {
  return hasWord(request, 0, 'post', 'host:');
}

function hasWord(
  { bytes, ends, starts }: Request,
  i: number,
  ...words: readonly string[]
): boolean {
  return words.some((word) =>
    equalsIgnoreCase(bytes, starts[i] as number, ends[i] as number, word),
  );
}
