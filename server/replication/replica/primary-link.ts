/**
 * The link of a replica to its primary: carries out what `Following` decides.
 *
 * It begins as a dialogue in lines. Then all data may follow, which `DataSync` loads. What comes after that is the
 * replication stream, which `PrimaryStream` runs.
 */
import type net from 'node:net';
import { nextIteration } from '../../../datatypes/event-loop.js';
import { systemErrorText } from '../../../persistence/strerror.js';
import { encodeWords } from '../../../protocol/request-writer.js';
import {
  type DataHeader,
  Following,
  type FollowingHost,
  type Introduction,
  type PrimaryAddress,
  readDataHeader,
} from '../../../replication/handshake.js';
import type { HistoryPlace } from '../../../replication/replication-ids.js';
import type { Clients } from '../../clients/clients.js';
import type { Client } from '../../clients/state/client.js';
import type { ConfigValues } from '../../config/parameters/table.js';
import type { ServerContext } from '../../context/context.js';
import { VERSION } from '../../context/version.js';
import type { Loading } from '../../persistence/loading.js';
import { DataChannel } from './rdb-channel.js';
import type { DataSync } from './full-sync.js';
import { LineInput } from '../line-input.js';
import type { PrimaryStream } from './primary-stream.js';
import type { Replication } from '../replication.js';

const TICK_MS = 1000;
/** No line of the dialogue is longer. */
const MAX_LINE = 1024;

export interface PrimaryLinkParts {
  readonly clients: Clients;
  readonly primaryStream: PrimaryStream;
  readonly replication: Replication;
  readonly dataSync: DataSync;
  readonly loading: Pick<Loading, 'place'>;
  /** The rest is made later than this. */
  readonly failover: { readonly state: string; answered(hasTakenOver: boolean): void };
  readonly cluster: { readonly state: { readonly myself: { readonly id: string } } } | null;
  readonly listener: {
    portFor(isSecure: boolean): number;
    readonly connections: {
      servePrimary(socket: net.Socket, early: Buffer, database: number): Client;
    };
  };
}

/** A place in the stream, and the database that is selected there. */
interface DatabasePlace extends HistoryPlace {
  readonly database: number;
}

export class PrimaryLink implements FollowingHost {
  readonly following = new Following(this);

  private readonly context: ServerContext;
  private readonly parts: PrimaryLinkParts;
  /** The connection until the stream begins; then the client of `PrimaryStream` has it. */
  private socket: net.Socket | null = null;
  private readonly input = new LineInput();
  /** The connection for the data in a sync over two channels. */
  private dataChannel: DataChannel | null = null;
  /** What the primary has sent of the stream before the client was made; null before the stream. */
  private early: Buffer[] | null = null;
  earlyBytes = 0;
  /** The most that `earlyBytes` has been. */
  mostKeptBytes = 0;
  /** Whether the data came over a second connection, and was loaded before the primary let the stream go on. */
  private waitsForStream = false;
  /** Whether this server's data is that of its place in the stream. */
  private hasPlace = false;

  constructor(context: ServerContext, parts: PrimaryLinkParts) {
    this.context = context;
    this.parts = parts;
    parts.clients.whenGone((client) => {
      if (client === parts.primaryStream.client) this.lost();
    });
    context.cron.every('the link to the primary', () => this.tick(), TICK_MS);
  }

  private tick(): void {
    // While the data is put in place nothing is read, so silence says nothing about the primary.
    if (this.parts.dataSync.isFinishing) this.heard();
    this.following.tick(this.nowMs);
  }

  /** Something came from the primary. */
  heard(): void {
    this.following.heardAtMs = this.nowMs;
  }

  private get nowMs(): number {
    return this.context.clock.elapsedMs();
  }

  get settings(): ConfigValues {
    return this.context.config.values;
  }

  /** Whether the stream comes, or this server has no primary. */
  get isUp(): boolean {
    const { state } = this.following;
    return state === 'none' || state === 'connected';
  }

  /** The server starts with data from this place in a stream. */
  resume(place: DatabasePlace): void {
    this.parts.replication.resume(place);
    this.hasPlace = this.context.isReplica;
    this.parts.primaryStream.database = place.database;
  }

  /** Called when the data of this server was loaded: it may be a replica by its settings. */
  start(): void {
    const address = addressIn(this.settings.replicaof);
    if (address !== null) this.begin(address);
  }

  /** REPLICAOF host port. */
  follow(address: PrimaryAddress): void {
    this.context.dataset.changeRole(() => {
      if (!this.context.isReplica) this.demote();
      this.begin(address);
    });
  }

  /** What a primary has is a place in its own history, from which another one may go on. */
  private demote(): void {
    const { effects, log } = this.context;
    this.hasPlace = true;
    log.notice(
      'Before turning into a replica, using my own primary parameters to synthesize a cached primary: I may be able to synchronize with the new primary with just a partial transfer.',
    );
    // The writes of a transaction around REPLICAOF are in no stream.
    const { dirty, hasPendingWrites } = effects;
    effects.afterUnit(() => {
      if (hasPendingWrites || effects.dirty !== dirty)
        this.losePlace('a transaction was not replicated');
    });
  }

  private begin(address: PrimaryAddress): void {
    const { context, parts } = this;
    this.disconnect();
    context.config.override('replicaof', `${address.host} ${address.port}`);
    parts.replication.becameReplica();
    context.lifecycle.roleChanged();
    this.following.follow(address, this.nowMs);
  }

  /** REPLICAOF NO ONE: this server is a primary from now on. */
  promote(): void {
    this.context.dataset.changeRole(() => this.becomePrimary());
  }

  private becomePrimary(): void {
    const { context, parts } = this;
    if (!context.isReplica) return;
    this.following.stop(this.nowMs);
    this.following.downSinceMs = -1;
    this.disconnect();
    context.config.override('replicaof', 'no one');
    parts.replication.becamePrimary();
    parts.dataSync.restartAof();
    context.lifecycle.roleChanged();
  }

  /** Ends the link for good: the server closes. */
  stop(): void {
    this.following.stop(this.nowMs);
    this.disconnect();
  }

  get place(): HistoryPlace | null {
    const { replication } = this.parts;
    return this.hasPlace ? { id: replication.history.id, offset: replication.offset } : null;
  }

  /** See `Lifecycle.propagationFailed`. On a replica, the change may be half of one of the primary's. */
  changeLost(): void {
    if (this.parts.clients.serving?.isPrimary) this.resync('a write of the primary failed');
  }

  /** The data differs from the primary's: drops the link, and asks for a full resync. */
  resync(reason: string): void {
    if (!this.hasPlace) return;
    this.warning(`A full resynchronization is needed: ${reason}.`);
    this.losePlace(reason);
    this.following.fail(this.nowMs);
  }

  /** The data is no longer that of its position in the stream. */
  losePlace(reason: string): void {
    this.hasPlace = false;
    this.parts.replication.leaveHistory(reason);
  }

  introduce(): Introduction {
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

  get isHandingOver(): boolean {
    return this.parts.failover.state === 'failover-in-progress';
  }

  handedOver(succeeded: boolean): void {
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
      ifCurrent('after the link to the primary opened', () => this.following.opened(this.nowMs)),
    );
    this.socket = socket;
    socket.on('data', (bytes: Buffer) => {
      ifCurrent('in the dialogue with the primary', () => this.receive(socket, bytes))();
    });
    socket.on('error', (error) => {
      if (this.socket !== socket) return;
      const what =
        this.following.state === 'sync'
          ? 'I/O error trying to sync with PRIMARY'
          : 'Error condition on socket for SYNC';
      this.warning(`${what}: ${systemErrorText(error)}`);
    });
    socket.on('end', () => {
      if (this.socket !== socket || this.following.state !== 'handshake') return;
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
      this.parts.dataSync.cancel();
      socket.destroy();
    }
    if (client !== null) this.parts.clients.closeNow(client);
  }

  private forgetLink(): void {
    this.parts.primaryStream.end();
    this.socket = null;
    this.input.take();
    // What was kept is freed by the garbage collector, in the background.
    this.context.keyspace.lazyFree.freedObjects += this.early?.length ?? 0;
    this.early = null;
    this.earlyBytes = 0;
    this.waitsForStream = false;
    this.dataChannel?.close();
    this.dataChannel = null;
  }

  /** The link is gone, and not because this server wanted it. */
  private lost(): void {
    if (this.parts.dataSync.isFinishing) return;
    this.disconnect();
    this.following.closed(this.nowMs);
  }

  private receive(socket: net.Socket, bytes: Buffer): void {
    const { input } = this;
    const { dataSync } = this.parts;
    this.heard();
    input.add(bytes);
    while (input.size > 0 && this.socket === socket) {
      if (this.early !== null) return this.keepEarly(socket, input.take());
      if (dataSync.isReceiving && this.dataChannel === null) {
        input.add(dataSync.receive(input.take()));
        continue;
      }
      const line = input.line();
      if (line === null) {
        if (input.size > MAX_LINE) this.following.fail(this.nowMs);
        return;
      }
      this.following.line(line, this.nowMs);
    }
  }

  /** Keeps what comes of the stream before the data is loaded. What does not fit in stays with the primary. */
  private keepEarly(socket: net.Socket, bytes: Buffer): void {
    this.early?.push(bytes);
    this.earlyBytes += bytes.length;
    this.mostKeptBytes = Math.max(this.mostKeptBytes, this.earlyBytes);
    const { hardBytes } = this.settings.clientOutputBufferLimit.replica;
    if (hardBytes === 0 || this.earlyBytes <= hardBytes || socket.isPaused()) return;
    socket.pause();
    this.notice(
      `Dual channel replication: Replication buffer limit reached (${hardBytes} bytes), stopping buffering. Further accumulation will occur on primary side.`,
    );
  }

  get splitsSync(): boolean {
    return this.settings.dualChannelReplicationEnabled;
  }

  get skipsChecksum(): boolean {
    return this.settings.tlsReplication && this.parts.dataSync.isDirect();
  }

  beforeClaim(): void {
    this.parts.replication.processStop.stopIfWanted();
  }

  openDataChannel(address: PrimaryAddress): void {
    const { network } = this.context;
    const ifCurrent = (work: () => void) => {
      if (this.dataChannel !== channel) return;
      this.context.attempt('in a sync over two channels', work);
    };
    let place: DatabasePlace | null = null;
    const channel = new DataChannel(
      (opened) => network.connect(address, this.settings.tlsReplication, opened),
      this.introduce(),
      {
        began: (start, database, client) =>
          ifCurrent(() => {
            place = { ...start, database };
            this.following.claimStream(start, client);
          }),
        header: (line) => {
          const header = readDataHeader(line);
          if (header === null || place === null) return false;
          this.beginSync(place, header, channel.socket);
          return true;
        },
        heard: () => ifCurrent(() => this.heard()),
        data: (bytes) => ifCurrent(() => void this.parts.dataSync.receive(bytes)),
        failed: (reason) =>
          ifCurrent(() => {
            if (this.parts.dataSync.isFinishing) return;
            this.warning(`Dual channel replication: Dual channel sync failed with error ${reason}`);
            this.following.fail(this.nowMs);
          }),
      },
    );
    this.dataChannel = channel;
  }

  receiveData(place: HistoryPlace, header: DataHeader): void {
    if (this.socket !== null) this.beginSync(place, header, this.socket);
  }

  /** @param source - The connection that the data comes from. */
  private beginSync(
    place: HistoryPlace & { readonly database?: number },
    header: DataHeader,
    source: net.Socket,
  ): void {
    const { dataSync, loading, primaryStream, replication } = this.parts;
    const { socket } = this;
    if (socket === null) return;
    dataSync.begin(header, {
      isSameHistory: this.hasPlace && replication.history.id === place.id,
      pause: () => source.pause(),
      delay: (ms) => {
        source.pause();
        this.context.background.later(ms, () => source.resume());
      },
      keepAlive: () => socket.write('\n'),
      received: () => {
        if (source === socket) this.early = [];
      },
      ended: (succeeded) => {
        if (!succeeded) return this.following.loadFailed(this.nowMs);
        replication.adopt(place);
        // Only now: a sync that breaks off leaves the old position, with its database.
        primaryStream.database = place.database ?? loading.place.database;
        this.hasPlace = true;
        this.dataChannel?.close();
        this.dataChannel = null;
        if (socket.destroyed) this.lost();
        // Over two channels, the primary may not have answered yet where the stream goes on.
        else if (this.early === null) this.waitsForStream = true;
        else this.beginStream(socket);
      },
    });
  }

  goOn(id: string): void {
    const { socket } = this;
    if (socket === null) return;
    this.early = [];
    if (this.dataChannel !== null) return;
    if (this.waitsForStream) {
      this.waitsForStream = false;
      this.context.log.debug('Dual channel replication: Psync established after rdb load');
    }
    this.parts.replication.renameHistory(id);
    this.beginStream(socket);
  }

  /** The connection becomes that of a client, in a turn of its own: it may be read just now. */
  private beginStream(socket: net.Socket): void {
    socket.pause();
    nextIteration(() => {
      if (this.socket !== socket) return;
      this.context.attempt('when the stream of the primary began', () => {
        const early = Buffer.concat(this.early ?? []);
        this.socket = null;
        this.early = null;
        this.earlyBytes = 0;
        this.following.streamBegan(this.nowMs);
        const { primaryStream } = this.parts;
        const client = this.parts.listener.connections.servePrimary(
          socket,
          early,
          primaryStream.database,
        );
        if (client.closed) return this.lost();
        primaryStream.client = client;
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
