/**
 * The target's side of an atomic slot migration.
 *
 * The source is a client whose requests are obeyed like those of a primary. Until this node owns the slots, their keys
 * are hidden. If the migration fails, they are deleted.
 */

import { takeSlots } from '../../../cluster/administration.js';
import type { Database } from '../../../datatypes/keyspace/database.js';
import { OUT_OF_MEMORY } from '../../../protocol/refusals/common.js';
import type { Refusal } from '../../../protocol/refusals/refusal.js';
import { encodeRequest } from '../../../protocol/request-writer.js';
import type { Clients } from '../../clients/clients.js';
import type { Client, SlotSource } from '../../clients/state/client.js';
import { ReplyMode } from '../../clients/state/options.js';
import type { ServerContext } from '../../context/context.js';
import type { ExpiryPolicy } from '../../keyspace/expiry-policy.js';
import { errorForLog } from '../../log/user-data.js';
import type { ServerCluster } from '../cluster.js';
import { type ImportState, type JobEnd, MIN_GRANT_MS, type SlotJob } from './job.js';

export interface ImportParts {
  readonly cluster: ServerCluster;
  readonly clients: Pick<Clients, 'closeNow'>;
  readonly expiryPolicy: Pick<ExpiryPolicy, 'obey'>;
  /** DEBUG SLOTMIGRATION PREVENT-FAILOVER. */
  readonly debug: { readonly preventsFailover: boolean };
  /** Called when the job has ended. */
  readonly ended: (job: SlotImport) => void;
  /** Deletes the keys of those slots that other nodes have, and then calls `done`. */
  readonly deleteKeys: (job: SlotJob, done: () => void) => void;
}

/** The state in which each request of the source may come. */
const EXPECTED = {
  'snapshot-eof': 'receiving-snapshot',
  paused: 'waiting-for-paused',
  'failover-granted': 'failover-requested',
} as const satisfies Record<string, ImportState>;

/** The CLUSTER SYNCSLOTS subcommands by which the source advances the job. */
export type SourceMessage = keyof typeof EXPECTED;

export class SlotImport implements SlotSource {
  readonly job: SlotJob;

  private readonly context: ServerContext;
  private readonly parts: ImportParts;
  /** The source; null on a replica, which gets the keys from its primary, and when the move is over. */
  private client: Client | null;
  /** When the source last sent something, and when REQUEST-FAILOVER was sent; on the scale of `PeerClock`. */
  private heardAtMs: number;
  private askedAtMs = 0;

  constructor(context: ServerContext, parts: ImportParts, job: SlotJob, client: Client | null) {
    this.context = context;
    this.parts = parts;
    this.job = job;
    this.client = client;
    this.heardAtMs = context.peerClock.elapsedMs();
    if (client === null) return;
    client.slotSource = this;
    client.mustObey = true;
    client.limits.maxBulkBytes = Number.MAX_SAFE_INTEGER;
    // The reply to ESTABLISH is still sent: this takes effect after it.
    client.options.replyMode = ReplyMode.off;
  }

  /** Memory of the connection to the source, in bytes. */
  get memoryBytes(): number {
    return this.client?.stats.notedBytes ?? 0;
  }

  beginTurn(): void {
    this.heardAtMs = this.context.peerClock.elapsedMs();
    this.parts.expiryPolicy.obey(true);
  }

  endTurn(): void {
    this.parts.expiryPolicy.obey(false);
    // This client gets no replies, so it would stay connected while its requests are ignored.
    if (this.client?.closing) this.context.background.later(0, () => this.linkFailed());
  }

  private linkFailed(): void {
    if (this.client === null) return;
    const reason = this.client.input.parser.error?.message ?? 'the connection was closed';
    this.fail(`Failed to read from the source node: ${reason}`);
  }

  requestFailed(error: Refusal, command: string): void {
    this.context.log.warning(
      `Slot migration ${this.job}: command '${command}' failed: ${errorForLog(error.message, this.context.config.values)}`,
    );
    this.fail(
      error === OUT_OF_MEMORY
        ? 'Ran out of memory (OOM) during slot import'
        : 'Failed to process command during slot migration. Check logs for more information',
    );
  }

  acknowledged(): void {
    const { job } = this;
    job.acknowledged();
    if (job.state === 'waiting-for-ack') job.moveTo('receiving-snapshot');
  }

  received(message: SourceMessage): void {
    const { job } = this;
    if (job.state !== EXPECTED[message]) return this.fail('Unexpected state machine transition');
    if (message === 'snapshot-eof') {
      // A Valkey source assumes database 0 here, whatever the snapshot selected last. A Valkey target would misplace
      // its writes.
      if (this.client !== null) this.client.db = this.context.keyspace.databases[0] as Database;
      this.context.log.notice(
        `Slot migration ${job} successfully received slot snapshot. Beginning incremental stream...`,
      );
      this.send('REQUEST-PAUSE');
      job.moveTo('waiting-for-paused');
    } else if (message === 'paused') {
      this.send('REQUEST-FAILOVER');
      this.askedAtMs = this.heardAtMs;
      job.moveTo('failover-requested');
    } else if (this.heardAtMs - this.askedAtMs > MIN_GRANT_MS) {
      // The grant was delayed so long that the source may have ended its write pause.
      this.fail('The source granted the slots too long ago');
    } else {
      job.moveTo('failover-granted');
      this.takeOver();
    }
  }

  private send(word: string): void {
    this.client?.transport?.send(encodeRequest(['CLUSTER', 'SYNCSLOTS', word]));
  }

  private takeOver(): void {
    const { debug, cluster } = this.parts;
    if (debug.preventsFailover) return;
    // A forced failover pauses nothing. Its winner would not claim these slots, and the shard would have two primaries.
    if (cluster.now.state.isBeingReplaced)
      return this.fail('A failover of the target node is in progress');
    cluster.now.change((state) => takeSlots(state, this.job.ranges));
    this.context.log.notice(
      `Slot migration ${this.job} completed successfully. This node is now the owner of the slots`,
    );
    this.end('success', '');
  }

  /** Checks the timeout, and advances the job. Called every 100 ms. @param isSecond - Whether an ACK is due. */
  tick(isSecond: boolean): void {
    const { context, job } = this;
    if (!job.isInProgress) return;
    if (this.client === null) {
      // DEBUG RELOAD restores an import without its source. On a primary, no request will end it.
      const isPrimary = !context.isReplica && !this.parts.cluster.state.myself.isReplica;
      if (isPrimary && context.dataset.isSettled) this.ownersChanged();
      return;
    }
    const silentMs = context.peerClock.elapsedMs() - this.heardAtMs;
    if (silentMs > context.config.values.replTimeout * 1000) {
      context.log.warning(`Timing out slot migration ${job} after not receiving ack for too long`);
      return this.fail('Timed out after too long with no interaction');
    }
    if (job.state === 'failover-granted') this.takeOver();
    else if (isSecond && job.state !== 'waiting-for-ack') this.send('ACK');
  }

  /** Owners of slots, or the role of this node, may have changed. */
  ownersChanged(): void {
    const { job } = this;
    const { myself, slots } = this.parts.cluster.state;
    if (!job.isInProgress) return;
    if (myself.isReplica) return this.followPrimary();
    // The import has no source: it began before this node was promoted, or restarted.
    if (job.nodes === null) {
      const isNew = this.parts.cluster.state.isInWritableDelay;
      return this.fail(isNew ? 'Process restarted' : 'A failover occurred during slot import');
    }
    const owners = new Set([...job.ranges].map((slot) => slots.ownerOf(slot)));
    const [owner] = owners;
    if (owners.size === 1 && owner?.id === job.nodes.source) return;
    this.fail(
      owners.size === 1 && owner === myself
        ? 'Slots were unexpectedly assigned to myself during import'
        : 'Slots are no longer owned by source node',
    );
  }

  /** This node has become a replica: its primary decides how the import ends. */
  private followPrimary(): void {
    if (this.job.state === 'occurring-on-primary') return;
    this.job.moveTo('occurring-on-primary');
    this.job.nodes = null;
    this.disconnect();
  }

  /** The connection to the source is gone. */
  lost(): void {
    if (this.client === null) return;
    this.context.log.notice(`Slot migration ${this.job} connection lost`);
    this.client = null;
    this.fail(
      'Connection lost to source. Check CLUSTER GETSLOTMIGRATIONS on the source node for more information.',
    );
  }

  fail(message: string): void {
    const { job } = this;
    if (!job.isInProgress) return;
    this.disconnect();
    job.message = message;
    job.moveTo('cleaning-up');
    this.context.log.notice(`Cleaning up slot migration ${job} after failed`);
    this.parts.deleteKeys(job, () => this.end('failed', message));
  }

  /** Ends the job. On a replica, its primary has said how. */
  end(state: JobEnd, message: string): void {
    if (this.job.isOver) return;
    this.job.end(state, message);
    this.disconnect();
    this.parts.ended(this);
  }

  private disconnect(): void {
    const { client } = this;
    this.client = null;
    if (client === null) return;
    this.parts.clients.closeNow(client);
  }
}
