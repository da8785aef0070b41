/**
 * Applies the primary's replication stream: its requests run as those of a client with `mustObey`.
 *
 * Applied bytes go unchanged into this server's replication buffer, so that offsets agree along a chain of replicas. An
 * incomplete request, or a transaction without its EXEC, does not count for the offset: a partial resync sends it
 * again.
 */

import type { FileMetadata } from '../../../persistence/rdb-encoder.js';
import { DB_OUT_OF_RANGE, INTERNAL_ERROR } from '../../../protocol/refusals/common.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import { encodeRequest } from '../../../protocol/request-writer.js';
import { quoted } from '../../../protocol/split-words.js';
import type { Clients } from '../../clients/clients.js';
import { HeldClients } from '../../clients/held-clients.js';
import type { Client } from '../../clients/state/client.js';
import type { CommandEntry } from '../../command-table/table.js';
import type { ConfigValues } from '../../config/parameters/table.js';
import type { ServerContext } from '../../context/context.js';
import type { ExpiryPolicy } from '../../keyspace/expiry-policy.js';
import { errorForLog } from '../../log/user-data.js';
import type { Aof } from '../../persistence/aof.js';
import type { Replication } from '../replication.js';

const TICK_MS = 1000;
/** How much of the stream the log shows after an error. */
const SHOWN_BYTES = 256;

/** Whether a replica is configured to have other data than its primary: it takes writes of its own, or evicts keys. */
function mayDiffer(values: ConfigValues): boolean {
  const { maxmemory, maxmemoryPolicy, replicaIgnoreMaxmemory, replicaReadOnly } = values;
  const evicts = !replicaIgnoreMaxmemory && maxmemory > 0 && maxmemoryPolicy !== 'noeviction';
  return evicts || !replicaReadOnly;
}

/**
 * Whether the data lacks something after a request of the primary has failed.
 *
 * @param entry - Undefined for an unknown command.
 * @param isCopy - False if the replica `mayDiffer`. That explains errors such as WRONGTYPE, or a missing key.
 */
function losesWrite(error: Refusal, entry: CommandEntry | undefined, isCopy: boolean): boolean {
  if (entry === undefined || error.code === 'OOM') return true;
  if (error === DB_OUT_OF_RANGE || error === INTERNAL_ERROR) return true;
  return isCopy && (entry.isWrite || entry.runsScript || entry.isExec);
}

export interface PrimaryStreamParts {
  readonly clients: Clients;
  readonly expiryPolicy: Pick<ExpiryPolicy, 'obey'>;
  readonly replication: Replication;
  readonly aof: Pick<Aof, 'syncedOffset'>;
  /** Constructed after this part. */
  readonly primaryLink: {
    readonly position: object | null;
    heard(): void;
    forceFullResync(reason: string): void;
    writeFailed(detail: string): void;
  };
}

export class PrimaryStream {
  /** The primary; null while there is no stream. */
  client: Client | null = null;

  private readonly context: ServerContext;
  private readonly parts: PrimaryStreamParts;
  /** The primary, while it waits for the end of a slow script. */
  private readonly held: HeldClients;
  /** The selected database while there is no client: that of the last stream, or of the RDB. */
  private selected = 0;
  /** Whether REPLCONF GETACK is still to be answered. */
  private isAckWanted = false;

  constructor(context: ServerContext, parts: PrimaryStreamParts) {
    this.context = context;
    this.parts = parts;
    this.held = new HeldClients(parts.clients);
    // Also during a slow script: a primary that hears nothing for `repl-timeout` hangs up.
    context.cron.every('the stream of the primary', () => this.tick(), TICK_MS, true);
  }

  private tick(): void {
    if (this.held.size > 0 && this.context.busy === null) this.held.release();
    // Reading was stopped if much input piled up while it was held.
    if (this.client?.paused === false) this.client.transport?.resumeReading();
    this.acknowledge();
  }

  /** The database that the stream has selected. */
  get database(): number {
    return this.client?.db.id ?? this.selected;
  }

  set database(index: number) {
    this.selected = index;
  }

  /** Where the dataset stands in the replication stream; null without one, and while the primary's requests run. */
  get position(): FileMetadata['replication'] {
    const { clients, primaryLink, replication } = this.parts;
    if (this.context.isReplica && primaryLink.position === null) return null;
    // The offset moves only at the end of the primary's turn.
    return clients.serving?.isPrimary ? null : replication.positionIn(this.database);
  }

  /** The link is closed: drops what was received but not applied. */
  end(): void {
    this.selected = this.database;
    this.client = null;
    this.parts.replication.buffer?.dropUnapplied();
  }

  /** The primary is about to be served. @param bytes - What it has sent: `bytes[0, end)`. */
  received(bytes: Uint8Array, end: number): void {
    this.parts.primaryLink.heard();
    this.parts.replication.buffer?.appendUnapplied(bytes, 0, end);
  }

  /** A turn of the primary begins: for its requests, no key has expired. */
  beginTurn(): void {
    this.parts.expiryPolicy.obey(true);
  }

  /** A turn of the primary has ended: the offset advances by what it has applied. */
  endTurn(primary: Client): void {
    const { closed, closing, input, transaction } = primary;
    this.parts.expiryPolicy.obey(false);
    if (closed) return;
    if (closing && input.parser.error !== null) {
      return this.parts.primaryLink.forceFullResync('the stream is malformed');
    }
    this.parts.replication.markApplied(input.unservedBytes + (transaction?.openBytes ?? 0));
    if (!this.isAckWanted) return;
    this.isAckWanted = false;
    this.acknowledge();
  }

  /** Whether the next request of `primary` has to wait: until a slow script ends. */
  holds(primary: Client): boolean {
    if (this.context.busy === null) return false;
    this.held.hold(primary);
    return true;
  }

  /** A request failed that succeeded on the primary: the datasets diverge. See `propagation-error-behavior`. */
  requestFailed(error: Refusal, command: string, entry: CommandEntry | undefined): void {
    const { config, log, shutdown, stats } = this.context;
    log.warning(
      `== CRITICAL == This replica is sending an error to its primary: '${errorForLog(`-${error.message}`, config.values)}' after processing the command '${command}'`,
    );
    this.logLatestBytes();
    stats.errorRepliesToPeers++;
    const isCopy = !mayDiffer(config.values);
    if (config.values.propagationErrorBehavior === 'ignore' || !isCopy) {
      if (!losesWrite(error, entry, isCopy)) return;
      const problem = entry === undefined ? 'is unknown' : `failed with ${error.code}`;
      this.parts.primaryLink.writeFailed(`${command} ${problem}`);
      return;
    }
    log.warning(
      `This replica panicked sending an error to its primary after processing the command '${command}'`,
    );
    shutdown.end(1);
  }

  /** Logs the end of the backlog. Valkey: showLatestBacklog. */
  private logLatestBytes(): void {
    const { config, log } = this.context;
    const buffer = this.parts.replication.buffer;
    if (buffer === null) return;
    log.notice(
      config.values.hideUserDataFromLog
        ? 'hide-user-data-from-log is on, skip logging backlog content to avoid spilling user data.'
        : `Latest backlog is: '${quoted(buffer.latest(SHOWN_BYTES).toString('latin1'))}'`,
    );
  }

  /** REPLCONF GETACK. The offset must include this very request, so the ACK is sent at the end of the turn. */
  acknowledgeSoon(): void {
    this.isAckWanted = true;
  }

  /** Sends REPLCONF ACK, with FACK if the AOF is on. Valkey: replicationSendAck. */
  acknowledge(): void {
    const { transport } = this.client ?? {};
    if (!transport) return;
    const { aof, replication } = this.parts;
    const synced = aof.syncedOffset;
    transport.send(
      encodeRequest([
        'REPLCONF',
        'ACK',
        replication.offset,
        ...(synced < 0 ? [] : ['FACK', synced]),
      ]),
    );
  }
}
