/**
 * A replica's link to its primary: does the I/O that `ReplicaHandshake` asks for.
 *
 * After the handshake an RDB may follow, which `FullSyncReceiver` loads. Then the connection becomes a client, whose
 * requests are the replication stream: see `PrimaryStream`.
 */

import type net from 'node:net';
import { ByteQueue } from '../../../protocol/bytes/byte-queue.js';
import { encodeWords } from '../../../protocol/request-writer.js';
import {
  type BulkHeader,
  type HandshakeHost,
  type PrimaryAddress,
  ReplicaHandshake,
  type ReplicaIdentity,
  readBulkHeader,
} from '../../../replication/handshake.js';
import type { ReplicationPosition } from '../../../replication/replication-ids.js';
import { nextIteration } from '../../../runtime/event-loop.js';
import { systemErrorText } from '../../../runtime/strerror.js';
import { VERSION } from '../../../runtime/version.js';
import type { Clients } from '../../clients/clients.js';
import type { Client } from '../../clients/state/client.js';
import type { ConfigValues } from '../../config/parameters/table.js';
import type { ServerContext } from '../../context/context.js';
import type { Loading } from '../../persistence/loading.js';
import { LineInput } from '../line-input.js';
import type { Replication } from '../replication.js';
import type { FullSyncReceiver } from './full-sync.js';
import type { MissingData } from './missing-data.js';
import type { PrimaryStream } from './primary-stream.js';
import { RdbChannel } from './rdb-channel.js';

const TICK_MS = 1000;
/** The limit for a line of the handshake. */
const MAX_LINE = 1024;

export interface PrimaryLinkParts {
  readonly clients: Clients;
  readonly primaryStream: PrimaryStream;
  readonly replication: Replication;
  readonly fullSync: FullSyncReceiver;
  readonly missingData: MissingData;
  readonly rdbSave: { readonly ownership: { linkIsUp(): void } };
  readonly loading: Pick<Loading, 'isOfRedis' | 'position'>;
  /** The remaining parts are constructed after this one. */
  readonly failover: { readonly state: string; answered(hasTakenOver: boolean): void };
  readonly cluster: { readonly state: { readonly myself: { readonly id: string } } } | null;
  readonly listener: {
    portFor(isSecure: boolean): number;
    readonly connections: {
      servePrimary(socket: net.Socket, pendingStream: Buffer, database: number): Client;
    };
  };
}

/** A position in the stream, and the database that is selected there. */
interface DatabasePosition extends ReplicationPosition {
  readonly database: number;
}

export class PrimaryLink implements HandshakeHost {
  readonly handshake = new ReplicaHandshake(this);

  private readonly context: ServerContext;
  private readonly parts: PrimaryLinkParts;
  /** The connection until the stream begins; then the client of `PrimaryStream` has it. */
  private socket: net.Socket | null = null;
  private readonly input = new LineInput();
  /** The second connection of a dual-channel sync. */
  private rdbChannel: RdbChannel | null = null;
  /** The stream that arrived before its client exists, e.g. during a dual-channel load; null before the stream. */
  private pendingStream: ByteQueue | null = null;
  pendingBytes = 0;
  peakPendingBytes = 0;
  /** The time from the reply to PSYNC until the RDB was loaded; -1 before the first full sync. */
  lastFullSyncMs = -1;
  /** How many full syncs have succeeded. */
  fullSyncs = 0;
  /** Dual-channel sync: whether the RDB is loaded, and +CONTINUE is still outstanding. */
  private waitsForPsync = false;
  /** Whether the dataset matches the replication ID and offset, so that a partial resync may be tried. */
  private hasCachedPrimary = false;

  constructor(context: ServerContext, parts: PrimaryLinkParts) {
    this.context = context;
    this.parts = parts;
    parts.clients.whenGone((client) => {
      if (client === parts.primaryStream.client) this.lost();
    });
    context.cron.every('the link to the primary', () => this.tick(), TICK_MS);
  }

  private tick(): void {
    // Nothing is read while the RDB is loaded, so that time must not count towards `repl-timeout`.
    if (this.parts.fullSync.isFinishing) this.heard();
    this.handshake.tick(this.nowMs);
  }

  /** Something came from the primary. */
  heard(): void {
    this.handshake.heardAtMs = this.nowMs;
  }

  private get nowMs(): number {
    return this.context.peerClock.elapsedMs();
  }

  /** Lets an in-process server choose its login for the present primary. */
  beforeLogin = (): void => {};

  get settings(): ConfigValues {
    return this.context.config.values;
  }

  /** Whether the link is up, or this server is a primary. */
  get isUp(): boolean {
    const { state } = this.handshake;
    return state === 'none' || state === 'connected';
  }

  /** Whether the link has been up. A position from its own files, or from its time as a primary, does as well. */
  get hasSynced(): boolean {
    return this.isUp || this.handshake.downSinceMs >= 0 || Boolean(this.position?.offset);
  }

  /** The dataset loaded at the start stands at this position: allows a partial resync from there. */
  resume(position: DatabasePosition): void {
    this.parts.replication.resume(position);
    this.hasCachedPrimary = this.context.isReplica;
    this.parts.primaryStream.database = position.database;
  }

  /** Connects to the primary of `replicaof`, if it is set. Called once the dataset is loaded. */
  start(): void {
    const address = addressIn(this.settings.replicaof);
    if (address !== null) this.begin(address);
  }

  /** The dataset is loaded. Files that lack a write allow no partial resync. */
  recallMissingData(): void {
    if (this.parts.missingData.recall()) this.discardCachedPrimary('a write is missing');
  }

  /** REPLICAOF host port. Valkey: replicationSetPrimary. */
  setPrimary(address: PrimaryAddress): void {
    this.context.dataset.changeRole(() => {
      if (!this.context.isReplica) this.demote();
      this.begin(address);
    });
  }

  /** Keeps the own ID and offset for a partial resync. Valkey: replicationCachePrimaryUsingMyself. */
  private demote(): void {
    const { effects, log } = this.context;
    this.hasCachedPrimary = true;
    log.notice(
      'Before turning into a replica, using my own primary parameters to synthesize a cached primary: I may be able to synchronize with the new primary with just a partial transfer.',
    );
    // Writes of a transaction around REPLICAOF never reach the stream, so the offset would not account for them.
    const { dirty, hasPendingWrites } = effects;
    effects.afterUnit(() => {
      if (hasPendingWrites || effects.dirty !== dirty)
        this.discardCachedPrimary('a transaction was not replicated');
    });
  }

  private begin(address: PrimaryAddress): void {
    const { context, parts } = this;
    this.disconnect();
    context.config.override('replicaof', `${address.host} ${address.port}`);
    parts.replication.becameReplica();
    context.lifecycle.roleChanged();
    this.handshake.setPrimary(address, this.nowMs);
  }

  /** REPLICAOF NO ONE. Valkey: replicationUnsetPrimary. */
  promote(): void {
    this.lastFullSyncMs = -1;
    this.context.dataset.changeRole(() => this.becomePrimary());
  }

  private becomePrimary(): void {
    const { context, parts } = this;
    if (!context.isReplica) return;
    this.handshake.stop(this.nowMs);
    this.handshake.downSinceMs = -1;
    this.disconnect();
    const { reason } = parts.missingData;
    if (reason !== null) this.warning(`Promoted although this replica lacks data: ${reason}.`);
    parts.missingData.clear();
    this.follow(false);
    context.config.override('replicaof', 'no one');
    parts.replication.becamePrimary();
    parts.fullSync.restartAof();
    context.lifecycle.roleChanged();
  }

  /** Ends the link for good: the server closes. */
  stop(): void {
    this.handshake.stop(this.nowMs);
    this.disconnect();
  }

  get position(): ReplicationPosition | null {
    const { replication } = this.parts;
    return this.hasCachedPrimary ? { id: replication.ids.id, offset: replication.offset } : null;
  }

  /** See `Lifecycle.propagationFailed`. On a replica, a write of the primary may have been applied in part. */
  changeLost(): void {
    if (this.parts.clients.serving?.isPrimary) this.writeFailed('an internal error');
  }

  /** A write of the primary was not applied. The link is closed at once, so that no ACK confirms it. */
  writeFailed(detail: string): void {
    if (!this.hasCachedPrimary) return;
    this.parts.missingData.writeFailed(detail);
    this.forceFullResync('a write of the primary failed');
  }

  /** The data differs from the primary's: drops the link, and asks for a full resync. */
  forceFullResync(reason: string): void {
    if (!this.hasCachedPrimary) return;
    this.warning(`A full resynchronization is needed: ${reason}.`);
    this.discardCachedPrimary(reason);
    this.handshake.streamFailed(this.nowMs);
  }

  /** The dataset no longer matches its replication ID and offset. Valkey: replicationDiscardCachedPrimary. */
  discardCachedPrimary(reason: string): void {
    this.hasCachedPrimary = false;
    this.parts.replication.resetIds(reason);
  }

  identify(): ReplicaIdentity {
    this.beforeLogin();
    const { primaryauth, primaryuser, replicaAnnounceIp, replicaAnnouncePort } = this.settings;
    return {
      user: primaryuser,
      password: primaryauth,
      port: replicaAnnouncePort || this.parts.listener.portFor(this.settings.tlsReplication),
      address: replicaAnnounceIp,
      version: VERSION,
      nodeId: this.parts.cluster?.state.myself.id ?? '',
    };
  }

  get isFailoverInProgress(): boolean {
    return this.parts.failover.state === 'failover-in-progress';
  }

  get isStopping(): boolean {
    return this.context.dataset.phase === 'stopping';
  }

  follow(isRedis: boolean): void {
    this.context.emulation.follow(isRedis);
  }

  failoverAnswered(succeeded: boolean): void {
    this.parts.failover.answered(succeeded);
  }

  notice(text: string): void {
    this.context.log.notice(text);
  }

  warning(text: string): void {
    this.context.log.warning(text);
  }

  connect(address: PrimaryAddress): void {
    const { network } = this.context;
    const ifCurrent = (what: string, work: () => void) => () => {
      if (this.socket === socket) this.context.attempt(what, work);
    };
    const socket = network.connect(
      address,
      this.settings.tlsReplication,
      ifCurrent('after the link to the primary opened', () => this.handshake.opened(this.nowMs)),
    );
    this.socket = socket;
    socket.on('data', (bytes: Buffer) => {
      ifCurrent('in the dialogue with the primary', () => this.receive(socket, bytes))();
    });
    socket.on('error', (error) => {
      if (this.socket !== socket) return;
      const what =
        this.handshake.state === 'sync'
          ? 'I/O error trying to sync with PRIMARY'
          : 'Error condition on socket for SYNC';
      this.warning(`${what}: ${systemErrorText(error)}`);
    });
    socket.on('end', () => {
      if (this.socket !== socket || this.handshake.state !== 'handshake') return;
      this.warning(
        'The primary closed the connection during the handshake: check its log, and whether tls-replication fits its port.',
      );
    });
    socket.on(
      'close',
      ifCurrent('after the link to the primary closed', () => this.lost()),
    );
  }

  send(requests: readonly (readonly string[])[]): void {
    this.socket?.write(Buffer.concat(requests.map(encodeWords)));
  }

  disconnect(): void {
    const { socket } = this;
    const { client } = this.parts.primaryStream;
    this.forgetLink();
    if (socket !== null) {
      this.parts.fullSync.cancel();
      socket.destroy();
    }
    if (client !== null) this.parts.clients.closeNow(client);
  }

  private forgetLink(): void {
    this.parts.primaryStream.end();
    this.socket = null;
    this.input.take();
    // Counted as lazily freed: the garbage collector frees the buffered stream.
    this.context.keyspace.lazyFree.freedObjects += this.pendingStream?.chunkCount ?? 0;
    this.pendingStream = null;
    this.pendingBytes = 0;
    this.waitsForPsync = false;
    this.rdbChannel?.close();
    this.rdbChannel = null;
  }

  /** The link was closed by the primary or the network. */
  private lost(): void {
    if (this.parts.fullSync.isFinishing) return;
    this.disconnect();
    this.handshake.closed(this.nowMs);
  }

  private receive(socket: net.Socket, bytes: Buffer): void {
    const { input } = this;
    const { fullSync } = this.parts;
    this.heard();
    input.add(bytes);
    while (input.size > 0 && this.socket === socket) {
      if (this.pendingStream !== null) return this.bufferStream(socket, input.take());
      if (fullSync.isReceiving && this.rdbChannel === null) {
        input.add(fullSync.receive(input.take()));
        continue;
      }
      const line = input.line();
      if (line === null) {
        if (input.size > MAX_LINE) this.handshake.fail(this.nowMs);
        return;
      }
      this.handshake.line(line, this.nowMs);
    }
  }

  /**
   * Buffers the stream until the RDB is loaded. Beyond the replica output limit it stops reading, and the primary
   * buffers.
   */
  private bufferStream(socket: net.Socket, bytes: Buffer): void {
    this.pendingStream?.push({ bytes });
    this.pendingBytes += bytes.length;
    this.peakPendingBytes = Math.max(this.peakPendingBytes, this.pendingBytes);
    const { hardBytes } = this.settings.clientOutputBufferLimit.replica;
    if (hardBytes === 0 || this.pendingBytes <= hardBytes || socket.isPaused()) return;
    socket.pause();
    this.notice(
      `Dual channel replication: Replication buffer limit reached (${hardBytes} bytes), stopping buffering. Further accumulation will occur on primary side.`,
    );
  }

  get isDualChannelEnabled(): boolean {
    return this.settings.dualChannelReplicationEnabled;
  }

  get skipsChecksum(): boolean {
    return this.settings.tlsReplication && this.parts.fullSync.isDiskless();
  }

  beforeMainChannelPsync(): void {
    this.parts.replication.pauseAfterFork.stopIfWanted();
  }

  openRdbChannel(address: PrimaryAddress): void {
    const { network } = this.context;
    const ifCurrent = (work: () => void) => {
      if (this.rdbChannel !== channel) return;
      this.context.attempt('in a sync over two channels', work);
    };
    let position: DatabasePosition | null = null;
    const channel = new RdbChannel(
      (opened) => network.connect(address, this.settings.tlsReplication, opened),
      this.identify(),
      {
        began: (start, database, client) =>
          ifCurrent(() => {
            position = { ...start, database };
            this.handshake.psyncOnMainChannel(start, client);
          }),
        header: (line) => {
          const header = readBulkHeader(line);
          if (header === null || position === null) return false;
          this.beginSync(position, header, channel.socket);
          return true;
        },
        heard: () => ifCurrent(() => this.heard()),
        data: (bytes) => ifCurrent(() => void this.parts.fullSync.receive(bytes)),
        failed: (reason) =>
          ifCurrent(() => {
            if (this.parts.fullSync.isFinishing) return;
            this.warning(`Dual channel replication: Dual channel sync failed with error ${reason}`);
            this.handshake.fail(this.nowMs);
          }),
      },
    );
    this.rdbChannel = channel;
  }

  receiveRdb(position: ReplicationPosition, header: BulkHeader): void {
    if (this.socket !== null) this.beginSync(position, header, this.socket);
  }

  /** @param source - The connection that carries the RDB. */
  private beginSync(
    position: ReplicationPosition & { readonly database?: number },
    header: BulkHeader,
    source: net.Socket,
  ): void {
    const { fullSync, loading, primaryStream, replication } = this.parts;
    const { socket } = this;
    if (socket === null) return;
    fullSync.begin(header, {
      isSameHistory: this.hasCachedPrimary && replication.ids.id === position.id,
      pause: () => source.pause(),
      delay: (ms) => {
        source.pause();
        this.context.background.later(ms, () => source.resume());
      },
      keepAlive: () => socket.write('\n'),
      received: () => {
        if (source === socket) this.pendingStream = new ByteQueue();
      },
      ended: (succeeded) => {
        if (!succeeded) return this.handshake.loadFailed(this.nowMs);
        this.lastFullSyncMs = Math.round(this.nowMs - this.handshake.psyncAnsweredAtMs);
        this.fullSyncs++;
        replication.adoptPosition(position);
        if (loading.isOfRedis) this.follow(true);
        // Only now: a sync that breaks off leaves the old position, with its database.
        primaryStream.database = position.database ?? loading.position.database;
        this.hasCachedPrimary = true;
        // The data is recent enough for a failover, even if the stream never begins.
        this.handshake.downSinceMs = this.nowMs;
        this.rdbChannel?.close();
        this.rdbChannel = null;
        if (socket.destroyed) this.lost();
        // In a dual-channel sync, +CONTINUE may still be outstanding.
        else if (this.pendingStream === null) this.waitsForPsync = true;
        else this.beginStream(socket);
      },
    });
  }

  continueStream(id: string): void {
    const { socket } = this;
    if (socket === null) return;
    this.pendingStream = new ByteQueue();
    if (this.rdbChannel !== null) return;
    if (this.waitsForPsync) {
      this.waitsForPsync = false;
      this.context.log.debug('Dual channel replication: Psync established after rdb load');
    }
    this.parts.replication.shiftId(id);
    this.beginStream(socket);
  }

  /**
   * Turns the connection into the primary's client. That waits one iteration, as this may run in its `data` handler.
   */
  private beginStream(socket: net.Socket): void {
    socket.pause();
    nextIteration(() => {
      if (this.socket !== socket) return;
      this.context.attempt('when the stream of the primary began', () => {
        const pendingStream = this.pendingStream?.takeAll() ?? Buffer.alloc(0);
        this.socket = null;
        this.pendingStream = null;
        this.pendingBytes = 0;
        this.handshake.streamBegan(this.nowMs);
        const { primaryStream } = this.parts;
        const client = this.parts.listener.connections.servePrimary(
          socket,
          pendingStream,
          primaryStream.database,
        );
        if (client.closed) return this.lost();
        primaryStream.client = client;
        this.parts.missingData.synced();
        this.parts.rdbSave.ownership.linkIsUp();
        primaryStream.acknowledge();
      });
    });
  }
}

/** Reads the setting `replicaof`. */
function addressIn(setting: string): PrimaryAddress | null {
  const [host = '', port = ''] = setting.split(' ');
  return host === '' ? null : { host, port: Number(port) };
}
