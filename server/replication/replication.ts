/**
 * This server's replication IDs, offset and backlog, and the I/O for its replicas that `Replicas` asks for.
 *
 * On a primary the stream is what commands propagate. On a replica it is what came from the primary: see
 * replica/primary-stream.ts.
 */

import { CODECS } from '../../persistence/compressed/envelope.js';
import type { RdbContents } from '../../persistence/rdb-encoder.js';
import { ownText } from '../../protocol/bytes/byte-views.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import { whyFullResync } from '../../replication/partial-resync.js';
import {
  newReplconf,
  type RdbTarget,
  type Replconf,
  type Replica,
  Replicas,
  type ReplicasHost,
} from '../../replication/replicas.js';
import { ReplicationBuffer } from '../../replication/replication-buffer.js';
import { ReplicationIds, type ReplicationPosition } from '../../replication/replication-ids.js';
import { StreamSink } from '../../replication/stream-sink.js';
import { nextTick } from '../../runtime/event-loop.js';
import type { Clients } from '../clients/clients.js';
import type { ClientPause } from '../clients/pause.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { ServerContext } from '../context/context.js';
import { errorForLog } from '../log/user-data.js';
import type { Aof } from '../persistence/aof.js';
import type { RdbSave } from '../persistence/rdb-save.js';
import { PauseAfterFork } from './pause-after-fork.js';
import { Feed } from './primary/feed.js';
import { FullSyncSender } from './primary/full-sync.js';
import { OlderReplicas } from './primary/older-replicas.js';
import { PsyncWaits } from './primary/psync-waits.js';
import { RdbTransfer } from './primary/rdb-transfer.js';

const TICK_MS = 1000;
const COUNT_DIGITS = 4;
const PING = ownText('*1\r\n$4\r\nping\r\n');
const GETACK = ownText('*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n');
const LINE_FEED = ownText('\n');

export interface ReplicationParts {
  readonly clients: Clients;
  readonly replies: Replies;
  readonly pause: Pick<ClientPause, 'scope'>;
  readonly rdbSave: RdbSave;
  readonly aof: Aof;
  /** `failover` and `cluster` are constructed after this part, so its constructor must not read them. */
  readonly failover: { readonly state: string };
  readonly cluster: { readonly isHandingOver: boolean } | null;
}

export class Replication implements ReplicasHost {
  readonly replicas: Replicas;
  readonly ids: ReplicationIds;
  /** The backlog and the replicas' output; null until the first replica connects, or this server becomes one. */
  buffer: ReplicationBuffer | null = null;

  /** Numbers of syncs since the start, for INFO. */
  readonly syncs = { full: 0, partial: 0, refused: 0 };

  private readonly context: ServerContext;
  private readonly parts: ReplicationParts;
  private readonly replconfs = new Map<Client, Replconf>();
  private readonly feeds = new Map<Client, Feed>();
  readonly olderReplicas: OlderReplicas;
  readonly psyncWaits: PsyncWaits;
  readonly pauseAfterFork: PauseAfterFork;
  /** Writes what commands propagate into the buffer; null on a replica. */
  private sink: StreamSink | null = null;
  /** See `offset`. */
  private offsetBefore = 0;
  private readonly fullSync: FullSyncSender;
  private idsMade = 0;
  private pingedAtMs = 0;
  /** When the last replica left, on the scale of `PeerClock`; -1 while there is one. */
  private aloneSinceMs = -1;
  /** Feeds that start with the next flush: +CONTINUE must be sent before the stream. */
  private readonly starting: Feed[] = [];
  /** Whether a client in WAIT or WAITAOF needs a REPLCONF GETACK to be sent. */
  private isGetackWanted = false;

  constructor(context: ServerContext, parts: ReplicationParts) {
    this.context = context;
    this.parts = parts;
    this.replicas = new Replicas(this);
    this.olderReplicas = new OlderReplicas(context, this);
    this.psyncWaits = new PsyncWaits(context);
    this.pauseAfterFork = new PauseAfterFork(context.log);
    this.fullSync = new FullSyncSender(context, parts, this);
    this.ids = new ReplicationIds(this.newId());
    parts.clients.whenGone((client) => this.forget(client));
    for (const name of ['min-replicas-to-write', 'min-replicas-max-lag'] as const) {
      context.config.onChange(name, () => this.settingChanged());
    }
    context.config.onChange('repl-backlog-size', () => this.backlogResized());
    this.replicas.refreshGoodCount(context.peerClock.elapsedMs());
    context.cron.every('replicas', () => this.tick(), TICK_MS);
    context.cron.every('slow replicas', () => this.enforceOutputLimits());
  }

  get settings(): ConfigValues {
    return this.context.config.values;
  }

  get isReplica(): boolean {
    return this.context.isReplica;
  }

  /**
   * The replication offset: the length of the stream, in bytes. Without a backlog, each request written to the AOF
   * counts as one, because WAITAOF needs an offset too.
   */
  get offset(): number {
    return this.buffer?.end ?? this.offsetBefore + this.parts.aof.writer.requestsReceived;
  }

  /** As `offset`, with what has come from the primary and was not applied yet. */
  get readOffset(): number {
    return this.buffer?.written ?? 0;
  }

  /** Memory of the backlog, in bytes. */
  get backlogBytes(): number {
    return this.buffer === null ? 0 : this.buffer.memoryBytes - this.buffer.surplusBytes;
  }

  /** How many bytes of the stream a replica was not sent yet. */
  unsentBytesFor(replica: Client): number {
    return this.feeds.get(replica)?.behindBytes ?? 0;
  }

  /** The greatest `Feed.fullness` of the replicas that wait for the running snapshot; 0 without any. */
  get snapshotFullness(): number {
    const { clientOutputBufferLimit, replBacklogSize } = this.settings;
    let most = 0;
    for (const feed of this.allFeeds) {
      if (this.fullSync.transferTo(feed.client) === undefined) continue;
      most = Math.max(most, feed.fullness(clientOutputBufferLimit.replica, replBacklogSize));
    }
    return most;
  }

  /** The greatest `Feed.urgency`. */
  get streamUrgency(): number {
    let most = 0;
    if (this.buffer === null) return most;
    const { clientOutputBufferLimit, replBacklogSize } = this.settings;
    for (const feed of this.allFeeds) {
      const queued = this.fullSync.transferTo(feed.client)?.unsentBytes ?? 0;
      most = Math.max(most, feed.urgency(clientOutputBufferLimit.replica, replBacklogSize, queued));
    }
    return most;
  }

  private get allFeeds(): readonly Feed[] {
    return [...this.feeds.values(), ...this.psyncWaits.feeds];
  }

  /** Memory of the stream that only slow replicas need, in bytes. */
  get surplusBytes(): number {
    return this.buffer?.surplusBytes ?? 0;
  }

  /** CONFIG RESETSTAT. */
  resetStats(): void {
    Object.assign(this.syncs, { full: 0, partial: 0, refused: 0 });
  }

  /** The REPLCONF options of a client, created on first use. */
  replconfOf(client: Client): Replconf {
    return this.replconfs.getOrInsertComputed(client, newReplconf);
  }

  /** Whether the client has begun the handshake of a replica. */
  hasSentReplconf(client: Client): boolean {
    return this.replconfs.has(client);
  }

  /** The address under which a replica can be reached, as far as it is known. */
  addressOf({ clientId, replconf }: Replica): { readonly address: string; readonly port: number } {
    const client = this.parts.clients.get(clientId);
    return {
      address: replconf.address || (client?.transport?.remoteIp ?? ''),
      port: replconf.port,
    };
  }

  /** A replica as the log names it: by the address at which it listens. */
  nameOf(client: Client): string {
    const replconf = this.replconfs.get(client);
    const host = replconf?.address || client.transport?.remoteIp;
    if (!host) return `client id #${client.id}`;
    if (!replconf?.port) return `${host}:<unknown-replica-port>`;
    return host.includes(':') ? `[${host}]:${replconf.port}` : `${host}:${replconf.port}`;
  }

  /**
   * PSYNC: starts a partial resync if the backlog covers it, else a full sync. Valkey: syncCommand.
   *
   * @param from - The first byte that the replica lacks, counted from 1.
   * @returns The status reply. Null for a full sync: +FULLRESYNC is sent when its snapshot begins.
   */
  handlePsync(client: Client, id: string, from: number): string | null {
    const { log, peerClock } = this.context;
    const replconf = this.replconfOf(client);
    const name = this.nameOf(client);
    const reason =
      whyFullResync(this, { id, offset: from - 1 }, name) ??
      this.olderReplicas.whyFullResync(replconf, from - 1, name);
    if (reason === null) {
      // The grace period of its RDB channel is over, yet the backlog covers it: treat it as a plain partial resync.
      if (!this.psyncWaits.has(replconf.rdbClientId)) replconf.rdbClientId = 0;
      this.syncs.partial++;
      this.parts.rdbSave.ownership.replicaAttaches();
      log.notice(
        `Partial resynchronization request from ${name} accepted. Sending ${this.offset - from + 1} bytes of backlog starting from offset ${from}.`,
      );
      client.isReplica = true;
      this.replicas.addForPartialResync(client.id, replconf, from - 1, peerClock.elapsedMs());
      this.psyncWaits.end(replconf.rdbClientId);
      return replconf.capaPsync2 ? `CONTINUE ${this.ids.id}` : 'CONTINUE';
    }
    this.olderReplicas.checkMayLoad(replconf, name);
    log.notice(reason);
    if (id !== '?') this.syncs.refused++;
    const { dualChannelReplicationEnabled, replDisklessSync } = this.settings;
    if (replconf.capaDualChannel && dualChannelReplicationEnabled && replDisklessSync) {
      return 'DUALCHANNELSYNC';
    }
    this.startFullSync(client, false);
    return null;
  }

  /** Makes the client a replica that waits for a BGSAVE. @param isPrePsync - Whether it sent SYNC. */
  startFullSync(client: Client, isPrePsync: boolean): void {
    const { log, peerClock } = this.context;
    this.olderReplicas.checkMayLoad(this.replconfOf(client), this.nameOf(client));
    this.syncs.full++;
    client.isReplica = true;
    if (this.settings.replDisableTcpNodelay) client.transport?.disableNoDelay();
    this.ensureBacklog();
    this.parts.rdbSave.ownership.replicaAttaches();
    this.replicas.addForFullSync(
      client.id,
      this.replconfOf(client),
      isPrePsync,
      peerClock.elapsedMs(),
    );
    if (this.fullSync.isDiskless) {
      log.notice('Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC');
    }
    // The request must end before the RDB is sent to its client.
    nextTick(() => this.context.attempt('while replicas were served', () => this.startSyncs()));
  }

  /** A new replication ID. Its last digits are a counter, so that it is unique even if a test reseeds the generator. */
  private newId(): string {
    const count = (this.idsMade++).toString(16).padStart(COUNT_DIGITS, '0');
    return this.context.secrets.hex(40).slice(0, -COUNT_DIGITS) + count.slice(-COUNT_DIGITS);
  }

  /** Whether there are enough good replicas depends on settings, and on this server's role. */
  private settingChanged(): undefined {
    this.replicas.refreshGoodCount(this.context.peerClock.elapsedMs());
  }

  private backlogResized(): undefined {
    this.buffer?.resized();
  }

  /** Starts a full sync for the replicas that wait for one, if it is due. */
  startSyncs(): void {
    if (!this.parts.clients.isClosed) this.replicas.startIfDue(this.context.peerClock.elapsedMs());
  }

  /** Sends REPLCONF GETACK to all replicas. A replica cannot: its stream is that of its primary, byte for byte. */
  sendGetack(): void {
    this.isGetackWanted = false;
    if (this.isReplica || this.buffer === null) return;
    this.appendControl(GETACK);
  }

  /**
   * Sends one GETACK for all waiting clients before the server sleeps; not during a pause, when the offset must stand
   * still.
   */
  sendGetackSoon(): void {
    this.isGetackWanted = this.feeds.size > 0;
    this.parts.replies.flushSoon();
  }

  private get maySendGetack(): boolean {
    return this.parts.pause.scope === null && !this.context.effects.isMidTransaction;
  }

  /** Sends a request that changes no data to all replicas, at once. */
  tellReplicas(request: readonly string[]): void {
    this.appendControl(encodeRequest(request));
    this.feedAll();
  }

  /**
   * Appends a request that changes no data. If that fails, the backlog is freed: half a request would corrupt the
   * stream.
   */
  private appendControl(request: Uint8Array): void {
    try {
      this.buffer?.append(request, 0, request.length);
    } catch (error) {
      this.context.unexpected('in the replication stream', error);
      this.changeLost();
    }
    this.parts.replies.flushSoon();
  }

  /**
   * Writes the stream to all replicas. Runs before replies are sent, so that a client sees no write before it is on its
   * way.
   */
  feedAll(): void {
    if (this.feeds.size === 0) return;
    if (this.isGetackWanted && this.maySendGetack) this.sendGetack();
    for (const feed of this.feeds.values()) feed.send();
    if (this.starting.length === 0) return;
    for (const feed of this.starting.splice(0)) feed.isReady = true;
    this.parts.replies.flushSoon();
  }

  /** See `Lifecycle.propagationFailed`. Frees the backlog, which forces a full resync of all replicas. */
  changeLost(): void {
    if (this.sink === null) return;
    this.context.log.warning(
      'A change may be missing in the replication stream: replicas start anew.',
    );
    this.freeBacklog();
  }

  get hasExpiringFields(): boolean {
    return this.context.keyspace.databases.some((one) => one.keysWithVolatileFields.size > 0);
  }

  claimRdbFile(): boolean {
    // Replicas get a plain RDB, which should not replace a compressed file.
    if (CODECS.has(this.context.config.values.rdbcompression)) return false;
    const obstacle = this.parts.rdbSave.ownership.obstacle();
    if (obstacle !== undefined) this.context.log.warning(`The full sync is diskless. ${obstacle}`);
    return obstacle === undefined;
  }

  startBgsave(waiting: readonly Replica[], target: RdbTarget, contents: RdbContents): void {
    const { context, parts } = this;
    const buffer = this.ensureBacklog();
    if (!context.dataset.maySnapshot) return;
    const replicas = this.olderReplicas.keepAbleToLoad(waiting);
    if (replicas.length === 0 || !this.fullSync.fitsRdbVersion(contents, replicas)) return;
    const transfers = replicas.flatMap(({ clientId }) => {
      const client = parts.clients.get(clientId);
      return client === undefined ? [] : [new RdbTransfer(client, context)];
    });
    this.sink?.forgetDatabase();
    const offset = buffer.end;
    for (const { client } of transfers) this.announceFullResync(client, buffer, offset);
    parts.replies.flush();
    this.replicas.syncBegan(replicas, target, offset);
    this.fullSync.begin(transfers, target, contents);
  }

  joinBgsave(replica: Replica, offset: number): void {
    const { context, buffer, parts } = this;
    const client = parts.clients.get(replica.clientId);
    if (client === undefined || buffer === null) return;
    if (!replica.replconf.isRdbOnly && !buffer.has(offset)) return;
    if (!this.olderReplicas.canFollow(replica.replconf, offset)) return;
    context.log.notice('Waiting for end of BGSAVE for SYNC');
    this.announceFullResync(client, buffer, offset);
    parts.replies.flush();
    this.replicas.syncBegan([replica], 'disk', offset);
    this.fullSync.join(new RdbTransfer(client, context));
  }

  /**
   * Sends +FULLRESYNC or `$ENDOFF`, and holds the stream from `offset` on. Valkey:
   * replicationSetupReplicaForFullResync.
   */
  private announceFullResync(client: Client, buffer: ReplicationBuffer, offset: number): void {
    const { replies } = this.parts;
    const replica = this.replicas.get(client.id);
    const newFeed = () => new Feed(client, buffer, offset, this.context.stats);
    if (replica?.replconf.isRdbChannel) {
      replies.outputOf(client).raw(Buffer.from(this.endOffsetLine(client, offset)));
      this.psyncWaits.add(newFeed(), this.nameOf(client), buffer.first === offset);
      return;
    }
    if (!replica?.replconf.isRdbOnly) this.feeds.set(client, newFeed());
    if (replica?.isPrePsync === false) {
      replies.outputOf(client).simple(`FULLRESYNC ${this.ids.id} ${offset}`);
    }
  }

  /** `$ENDOFF` tells an RDB channel from where to send PSYNC on the main channel. */
  private endOffsetLine(client: Client, offset: number): string {
    const { context, ids } = this;
    const database = context.lifecycle.datasetExtras().replication?.database ?? 0;
    context.log.notice(
      `Dual channel replication: Sending to replica ${this.nameOf(client)} RDB end offset ${offset} and client-id ${client.id}`,
    );
    return `$ENDOFF:${offset} ${ids.id} ${database} ${client.id}\r\n`;
  }

  keepAlive(replica: Replica): void {
    this.parts.clients.get(replica.clientId)?.transport?.send(LINE_FEED);
  }

  feed(replica: Replica, offset: number): void {
    const client = this.parts.clients.get(replica.clientId);
    if (client === undefined || this.buffer === null) return;
    const hadFullSync = this.feeds.has(client);
    // Nothing held the stream for a client that asked only for the RDB, and then changed its REPLCONF options.
    if (!hadFullSync && !this.buffer.has(offset))
      return this.drop(replica, 'its offset is no longer in the backlog');
    const feed =
      this.feeds.get(client) ?? new Feed(client, this.buffer, offset, this.context.stats);
    this.feeds.set(client, feed);
    this.starting.push(feed);
    if (hadFullSync) this.loaded();
    this.parts.replies.flushSoon();
  }

  loaded(): void {
    // A PING moves the offset: CLUSTER SLOTS leaves out replicas at offset 0, as having no data.
    if (this.buffer?.end === 0) this.ping();
  }

  drop(replica: Replica, reason: string): void {
    this.close(replica, (name) => `Disconnecting replica ${name}: ${reason}`);
  }

  dropTimedOut(replica: Replica): void {
    const phase = replica.state === 'online' ? 'streaming' : 'full';
    this.close(replica, (name) => `Disconnecting timedout replica (${phase} sync): ${name}`);
  }

  private close(replica: Replica, warning: (name: string) => string): void {
    const client = this.parts.clients.get(replica.clientId);
    if (client === undefined) return;
    this.context.log.warning(warning(this.nameOf(client)));
    this.parts.clients.closeNow(client);
  }

  /** Disconnects a replica that sent a command with a reply, which would corrupt its replication stream. */
  refuseReply(client: Client, command: string, error: Refusal | null): void {
    const { log, stats } = this.context;
    const { clients } = this.parts;
    if (error !== null) {
      log.warning(
        `== CRITICAL == This primary is sending an error to its replica: '${errorForLog(`-${error.message}`, this.context.config.values)}' after processing the command '${command}'`,
      );
      stats.errorRepliesToPeers++;
    }
    const who = clients.identify(client);
    log.warning(`Replica generated a reply to command '${command}', disconnecting it: ${who}`);
    clients.closeNow(client);
  }

  /** The current position, from which a replica with a copy of the dataset gets a partial resync. */
  positionForReplica(): ReplicationPosition {
    const { end } = this.ensureBacklog();
    this.sink?.forgetDatabase();
    return { id: this.ids.id, offset: end };
  }

  /** Creates the backlog for the first replica, with a new ID: earlier writes were in no stream. */
  private ensureBacklog(): ReplicationBuffer {
    if (this.buffer !== null) return this.buffer;
    this.ids.reset(this.newId());
    const { id, secondId } = this.ids;
    this.context.log.notice(
      `Replication backlog created, my new replication IDs are '${id}' and '${secondId}'`,
    );
    const buffer = this.openBuffer(this.offset);
    this.attachSink(buffer);
    return buffer;
  }

  private openBuffer(offset: number): ReplicationBuffer {
    this.buffer?.free();
    this.buffer = new ReplicationBuffer(
      offset,
      () => this.context.config.values.replBacklogSize,
      this.context.arena.pool,
    );
    return this.buffer;
  }

  private attachSink(buffer: ReplicationBuffer): void {
    const sink = new StreamSink(buffer, () => this.parts.replies.flushSoon());
    this.context.effects.addSink(sink);
    this.sink = sink;
    this.pingedAtMs = this.context.peerClock.elapsedMs();
  }

  private detachSink(): void {
    if (this.sink !== null) this.context.effects.removeSink(this.sink);
    this.sink = null;
  }

  /** From now on only the primary's bytes enter the stream, not what commands propagate here. */
  becameReplica(): void {
    this.detachSink();
    if (this.buffer === null) this.openBuffer(this.offset);
    this.settingChanged();
  }

  /** From now on this server's own writes enter the stream, under a new replication ID. */
  becamePrimary(): void {
    const buffer = this.buffer ?? this.openBuffer(this.offset);
    buffer.dropUnapplied();
    this.shiftId(this.newId());
    const { id, secondOffset, secondId } = this.ids;
    this.context.log.notice(
      `Setting secondary replication ID to ${secondId}, valid up to offset: ${secondOffset + 1}. New replication ID is ${id}`,
    );
    this.attachSink(buffer);
    this.aloneSinceMs = this.context.peerClock.elapsedMs();
    this.settingChanged();
  }

  /** The position to record in an RDB file; null without a backlog. @param database - Selected by the primary. */
  positionIn(database: number): { database: number; id: string; offset: number } | null {
    const { ids, isReplica, buffer, sink } = this;
    if (buffer === null) return null;
    const selected = isReplica ? database : (sink?.selected ?? 0);
    return { database: selected, id: ids.id, offset: buffer.end };
  }

  /**
   * The dataset loaded at the start stands at this position. A primary takes a new ID and keeps this one as its second,
   * so that its replicas get a partial resync.
   */
  resume({ id, offset }: ReplicationPosition): void {
    const { ids, isReplica } = this;
    ids.reset(id);
    // The files may have had a position too, whose buffer is about to be freed.
    this.detachSink();
    const buffer = this.openBuffer(offset);
    if (isReplica) return;
    ids.shift(this.newId(), offset);
    this.attachSink(buffer);
    this.aloneSinceMs = this.context.peerClock.elapsedMs();
  }

  /** Continues under a new replication ID. Replicas are disconnected, to learn it with their next PSYNC. */
  shiftId(id: string): void {
    if (id === this.ids.id) return;
    this.ids.shift(id, this.offset);
    this.dropReplicas('the replication ID has changed');
  }

  /** Advances a replica's offset: all that came from the primary is applied, but for the last `count` bytes. */
  markApplied(count: number): void {
    this.buffer?.setUnapplied(count);
    if (this.feeds.size > 0) this.parts.replies.flushSoon();
  }

  /** After a full sync: takes the primary's ID and offset, with an empty backlog. */
  adoptPosition({ id, offset }: ReplicationPosition): void {
    this.ids.reset(id);
    this.openBuffer(offset);
    this.dropReplicas('all data was replaced');
  }

  /** The dataset no longer matches its offset: a new ID prevents any partial resync, even after a restart. */
  resetIds(reason: string): void {
    this.ids.reset(this.newId());
    this.dropReplicas(reason);
  }

  dropReplicas(reason: string): void {
    for (const replica of this.replicas.all) this.drop(replica, reason);
  }

  /** Remaining replicas are disconnected, and need a full resync. Valkey: freeReplicationBacklog. */
  private freeBacklog(): void {
    if (this.buffer === null) return;
    this.offsetBefore = this.offset - this.parts.aof.writer.requestsReceived;
    this.detachSink();
    this.buffer.free();
    this.buffer = null;
    // Further writes are in no stream, so PSYNC must not accept the old ID.
    this.resetIds('the replication stream has ended');
  }

  private forget(client: Client): void {
    const name = client.isReplica ? this.nameOf(client) : null;
    this.replconfs.delete(client);
    if (name === null) return;
    this.feeds.get(client)?.end();
    this.feeds.delete(client);
    this.psyncWaits.connectionEnded(client.id);
    this.replicas.closed(client.id);
    this.replicas.refreshGoodCount(this.context.peerClock.elapsedMs());
    this.fullSync.abortIfUnneeded();
    if (!this.parts.clients.isClosed) {
      this.context.log.notice(`Connection with replica ${name} lost.`);
    }
    if (this.replicas.all.length === 0) this.aloneSinceMs = this.context.peerClock.elapsedMs();
  }

  private tick(): void {
    const { buffer } = this;
    const nowMs = this.context.peerClock.elapsedMs();
    if (buffer === null) return this.replicas.refreshGoodCount(nowMs);
    const { replPingReplicaPeriod } = this.settings;
    for (const replica of this.replicas.all) {
      const { stats } = this.parts.clients.get(replica.clientId) ?? {};
      const idleMs = this.context.steadyMs - (stats?.lastInteractionAtMs ?? 0);
      this.replicas.heard(replica, nowMs - idleMs);
    }
    this.replicas.tick(nowMs);
    for (const replica of this.fullSync.stuckReplicas(this.settings.replTimeout * 1000)) {
      this.dropTimedOut(replica);
    }
    this.fullSync.removeUnwantedFile();
    // A replica never frees its backlog, and adds no PING to its primary's stream.
    if (this.isReplica) return;
    if (this.replicas.all.length === 0) return this.freeBacklogIfUnused(nowMs);
    if (nowMs - this.pingedAtMs >= replPingReplicaPeriod * 1000) this.ping();
  }

  private freeBacklogIfUnused(nowMs: number): void {
    const { replBacklogTtl } = this.settings;
    if (replBacklogTtl === 0 || nowMs - this.aloneSinceMs <= replBacklogTtl * 1000) return;
    this.freeBacklog();
    this.context.log.notice(
      `Replication backlog freed after ${replBacklogTtl} seconds without connected replicas.`,
    );
  }

  /** Adds a PING to the stream of a primary. */
  private ping(): void {
    const { cluster, failover } = this.parts;
    // A failover waits for a replica to reach the offset, which must therefore stand still.
    if (this.isReplica || failover.state !== 'no-failover' || cluster?.isHandingOver) return;
    this.pingedAtMs = this.context.peerClock.elapsedMs();
    this.appendControl(PING);
  }

  /** `client-output-buffer-limit replica`. */
  private enforceOutputLimits(): void {
    if (this.buffer === null) return;
    const { clientOutputBufferLimit, replBacklogSize } = this.settings;
    const nowMs = this.context.peerClock.lastMs;
    for (const feed of this.allFeeds) {
      if (!feed.exceedsLimit(clientOutputBufferLimit.replica, replBacklogSize, nowMs)) continue;
      this.psyncWaits.end(feed.client.id);
      this.parts.replies.limits.close(feed.client);
    }
  }
}
