/**
 * The replication stream of this server, and its replicas: carries out what `Replicas` decides.
 *
 * On a primary the stream is what commands propagate. On a replica it is what came from the primary: see
 * primary-link.ts.
 */

import { nextTick } from '../../datatypes/event-loop.js';
import type { RdbContents } from '../../persistence/rdb-encoder.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import { whyNotContinue } from '../../replication/partial-resync.js';
import { History, type HistoryPlace } from '../../replication/replication-ids.js';
import {
  newTerms,
  type Replica,
  Replicas,
  type ReplicasHost,
  type ReplicaTerms,
  type SyncWay,
} from '../../replication/replicas.js';
import { StreamLog } from '../../replication/replication-buffer.js';
import { StreamSink } from '../../replication/stream-sink.js';
import type { Clients } from '../clients/clients.js';
import type { Pause } from '../clients/pause.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import type { ConfigValues } from '../config/parameters/table.js';
import type { ServerContext } from '../context/context.js';
import { errorForLog } from '../log/user-data.js';
import type { Aof } from '../persistence/aof.js';
import type { RdbSave } from '../persistence/rdb-save.js';
import { Feed } from './primary/feed.js';
import { FullSync } from './primary/full-sync.js';
import { PayloadLink } from './primary/rdb-transfer.js';
import { ProcessStop } from './pause-after-fork.js';
import { StreamClaims } from './primary/psync-waits.js';

const TICK_MS = 1000;
const COUNT_DIGITS = 4;
const PING = Buffer.from('*1\r\n$4\r\nping\r\n');
const GETACK = Buffer.from('*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n');
const LINE_FEED = Buffer.from('\n');

export interface ReplicationParts {
  readonly clients: Clients;
  readonly replies: Replies;
  readonly pause: Pick<Pause, 'scope'>;
  readonly rdbSave: RdbSave;
  readonly aof: Aof;
  /** These two are made later than this. */
  readonly failover: { readonly state: string };
  readonly cluster: { readonly isHandingOver: boolean } | null;
}

export class Replication implements ReplicasHost {
  readonly replicas: Replicas;
  readonly history: History;
  /** The stream; null until the first replica comes, or this server is one. */
  log: StreamLog | null = null;

  /** Numbers of syncs since the start, for INFO. */
  readonly syncs = { full: 0, partial: 0, refused: 0 };

  private readonly context: ServerContext;
  private readonly parts: ReplicationParts;
  private readonly terms = new Map<Client, ReplicaTerms>();
  private readonly feeds = new Map<Client, Feed>();
  readonly claims: StreamClaims;
  readonly processStop: ProcessStop;
  /** Writes what commands propagate into the log; null on a replica. */
  private sink: StreamSink | null = null;
  /** See `offset`. */
  private offsetBefore = 0;
  private readonly fullSync: FullSync;
  private idsMade = 0;
  private pingedAtMs = 0;
  /** When the last replica left, on the scale of `Clock.elapsedMs`; -1 while there is one. */
  private aloneSinceMs = -1;
  /** Feeds that begin with the next round: the replies of this one come before the stream. */
  private readonly starting: Feed[] = [];
  /** Whether a client waits for acknowledgements that replicas were not asked for yet. */
  private isAskWanted = false;

  constructor(context: ServerContext, parts: ReplicationParts) {
    this.context = context;
    this.parts = parts;
    this.replicas = new Replicas(this);
    this.claims = new StreamClaims(context);
    this.processStop = new ProcessStop(context.log);
    this.fullSync = new FullSync(context, parts, this);
    this.history = new History(this.newId());
    parts.clients.whenGone((client) => this.forget(client));
    for (const name of ['min-replicas-to-write', 'min-replicas-max-lag'] as const) {
      context.config.onChange(name, () => this.settingChanged());
    }
    context.config.onChange('repl-backlog-size', () => this.backlogResized());
    this.replicas.count(context.clock.elapsedMs());
    context.cron.every('replicas', () => this.tick(), TICK_MS);
    context.cron.every('slow replicas', () => this.closeSlowOnes());
  }

  get settings(): ConfigValues {
    return this.context.config.values;
  }

  get isReplica(): boolean {
    return this.context.isReplica;
  }

  /**
   * The replication offset: the length of the stream, in bytes. Without a stream, each request in the append-only file
   * counts as one, as WAITAOF also needs to know where writes stand.
   */
  get offset(): number {
    return this.log?.end ?? this.offsetBefore + this.parts.aof.writer.requestsReceived;
  }

  /** As `offset`, with what has come from the primary and was not applied yet. */
  get readOffset(): number {
    return this.log?.written ?? 0;
  }

  /** Memory of the backlog, in bytes. */
  get backlogBytes(): number {
    return this.log === null ? 0 : this.log.memoryBytes - this.log.surplusBytes;
  }

  /** How many bytes of the stream a replica was not sent yet. */
  unsentBytesFor(replica: Client): number {
    return this.feeds.get(replica)?.behindBytes ?? 0;
  }

  /** Memory of the stream that only slow replicas need, in bytes. */
  get surplusBytes(): number {
    return this.log?.surplusBytes ?? 0;
  }

  /** CONFIG RESETSTAT. */
  resetStats(): void {
    Object.assign(this.syncs, { full: 0, partial: 0, refused: 0 });
  }

  /** Notes what a replica says of itself before it asks for the data. */
  termsOf(client: Client): ReplicaTerms {
    const terms = this.terms.get(client) ?? newTerms();
    this.terms.set(client, terms);
    return terms;
  }

  /** The address under which a replica can be reached, as far as it is known. */
  addressOf({ link, terms }: Replica): { readonly address: string; readonly port: number } {
    const client = this.parts.clients.get(link);
    return { address: terms.address || (client?.transport?.remoteIp ?? ''), port: terms.port };
  }

  /** A replica as the log names it: by the address at which it listens. */
  nameOf(client: Client): string {
    const terms = this.terms.get(client);
    const host = terms?.address || client.transport?.remoteIp;
    if (!host) return `client id #${client.id}`;
    if (!terms?.port) return `${host}:<unknown-replica-port>`;
    return host.includes(':') ? `[${host}]:${terms.port}` : `${host}:${terms.port}`;
  }

  /**
   * PSYNC: the client becomes a replica, and continues if the stream has all that it lacks.
   *
   * @param from - The number of the first byte that it lacks; bytes count from 1.
   * @returns The answer. Null if the client will get all data, which begins with the answer.
   */
  follow(client: Client, id: string, from: number): string | null {
    const { clock, log } = this.context;
    const terms = this.termsOf(client);
    const name = this.nameOf(client);
    const reason = whyNotContinue(this, { id, offset: from - 1 }, name);
    if (reason === null) {
      // The stream was not kept for a replica that took too long, but it may still be there.
      if (!this.claims.has(terms.dataChannel)) terms.dataChannel = 0;
      this.syncs.partial++;
      log.notice(
        `Partial resynchronization request from ${name} accepted. Sending ${this.offset - from + 1} bytes of backlog starting from offset ${from}.`,
      );
      client.isReplica = true;
      this.replicas.continued(client.id, terms, from - 1, clock.elapsedMs());
      this.claims.end(terms.dataChannel);
      return terms.readsNewId ? `CONTINUE ${this.history.id}` : 'CONTINUE';
    }
    log.notice(reason);
    if (id !== '?') this.syncs.refused++;
    const { dualChannelReplicationEnabled, replDisklessSync } = this.settings;
    if (terms.splitsSync && dualChannelReplicationEnabled && replDisklessSync) {
      return 'DUALCHANNELSYNC';
    }
    this.copyTo(client, false);
    return null;
  }

  /** The client becomes a replica that gets all data. @param isOld - Whether it asked by SYNC. */
  copyTo(client: Client, isOld: boolean): void {
    const { clock, log } = this.context;
    this.syncs.full++;
    client.isReplica = true;
    if (this.settings.replDisableTcpNodelay) client.transport?.gatherPackets();
    this.begin();
    this.replicas.asked(client.id, this.termsOf(client), isOld, clock.elapsedMs());
    if (this.fullSync.isClosed) {
      log.notice('Current BGSAVE has socket target. Waiting for next BGSAVE for SYNC');
    }
    // The request must end before its client gets any data.
    nextTick(() => this.context.attempt('while replicas were served', () => this.startSyncs()));
  }

  /** 40 hexadecimal digits. The last ones count, because a test may restart the random numbers. */
  private newId(): string {
    const count = (this.idsMade++).toString(16).padStart(COUNT_DIGITS, '0');
    return this.context.secrets.hex(40).slice(0, -COUNT_DIGITS) + count.slice(-COUNT_DIGITS);
  }

  /** Whether there are enough good replicas depends on settings, and on this server's role. */
  private settingChanged(): undefined {
    this.replicas.count(this.context.clock.elapsedMs());
  }

  private backlogResized(): undefined {
    this.log?.resized();
  }

  /** Starts a full sync for the replicas that wait for one, if it is due. */
  startSyncs(): void {
    if (!this.parts.clients.isClosed) this.replicas.startIfDue(this.context.clock.elapsedMs());
  }

  /** Asks all replicas how far they are. A replica cannot: its stream is that of its primary, byte for byte. */
  askForAcknowledgements(): void {
    this.isAskWanted = false;
    if (this.isReplica || this.log === null) return;
    this.appendControl(GETACK);
  }

  /** Asks at the end of this round, once for all who wait. In a pause the offset stands still, so it asks after that. */
  askSoon(): void {
    this.isAskWanted = this.feeds.size > 0;
    this.parts.replies.flushSoon();
  }

  private get mayAsk(): boolean {
    return this.parts.pause.scope === null && !this.context.effects.isMidTransaction;
  }

  /** Sends a request to all replicas at once, which changes no data. */
  tellReplicas(request: readonly string[]): void {
    this.appendControl(encodeRequest(request));
    this.feedAll();
  }

  /** Adds a request to the stream that changes no data. Half of one would garble all that follows. */
  private appendControl(request: Uint8Array): void {
    try {
      this.log?.append(request, 0, request.length);
    } catch (error) {
      this.context.unexpected('in the replication stream', error);
      this.changeLost();
    }
    this.parts.replies.flushSoon();
  }

  /** Sends the stream to all replicas: before the replies of a round, so that nobody reads what is not on its way. */
  feedAll(): void {
    if (this.feeds.size === 0) return;
    if (this.isAskWanted && this.mayAsk) this.askForAcknowledgements();
    for (const feed of this.feeds.values()) feed.send();
    if (this.starting.length === 0) return;
    for (const feed of this.starting.splice(0)) feed.isReady = true;
    this.parts.replies.flushSoon();
  }

  /** A change is not in the stream: replicas cannot go on from here. */
  changeLost(): void {
    if (this.sink === null) return;
    this.context.log.warning(
      'A change may be missing in the replication stream: replicas start anew.',
    );
    this.end();
  }

  startSync(replicas: readonly Replica[], way: SyncWay, contents: RdbContents): void {
    const { context, parts } = this;
    const log = this.begin();
    if (!context.dataset.maySnapshot) return;
    if (!this.fullSync.fits(contents, replicas)) return;
    const links = replicas.flatMap(({ link }) => {
      const client = parts.clients.get(link);
      return client === undefined ? [] : [new PayloadLink(client, context)];
    });
    this.sink?.forgetDatabase();
    const offset = log.end;
    for (const { client } of links) this.announceData(client, log, offset);
    parts.replies.flush();
    this.replicas.syncBegan(replicas, way, offset);
    this.fullSync.begin(links, way, contents);
  }

  joinSync(replica: Replica, offset: number): void {
    const { context, log, parts } = this;
    const client = parts.clients.get(replica.link);
    if (client === undefined || log === null) return;
    context.log.notice('Waiting for end of BGSAVE for SYNC');
    this.announceData(client, log, offset);
    parts.replies.flush();
    this.replicas.syncBegan([replica], 'disk', offset);
    this.fullSync.join(new PayloadLink(client, context));
  }

  /** Tells a replica that all data comes, and at which offset the stream goes on behind it. The log keeps that. */
  private announceData(client: Client, log: StreamLog, offset: number): void {
    const { replies } = this.parts;
    const replica = this.replicas.get(client.id);
    const newFeed = () => new Feed(client, log, offset, this.context.stats);
    if (replica?.terms.isDataChannel) {
      replies.outputOf(client).raw(Buffer.from(this.dataChannelHeader(client, offset)));
      this.claims.add(newFeed(), this.nameOf(client), log.first === offset);
      return;
    }
    if (!replica?.terms.wantsDataOnly) this.feeds.set(client, newFeed());
    if (replica?.isOld === false) {
      replies.outputOf(client).simple(`FULLRESYNC ${this.history.id} ${offset}`);
    }
  }

  /** Tells where the stream has to go on behind the data: over the replica's first connection. */
  private dataChannelHeader(client: Client, offset: number): string {
    const { context, history } = this;
    const database = context.lifecycle.datasetExtras().replication?.database ?? 0;
    context.log.notice(
      `Dual channel replication: Sending to replica ${this.nameOf(client)} RDB end offset ${offset} and client-id ${client.id}`,
    );
    return `$ENDOFF:${offset} ${history.id} ${database} ${client.id}\r\n`;
  }

  keepAlive(replica: Replica): void {
    this.parts.clients.get(replica.link)?.transport?.send(LINE_FEED);
  }

  feed(replica: Replica, offset: number): void {
    const client = this.parts.clients.get(replica.link);
    if (client === undefined || this.log === null) return;
    const gotAllData = this.feeds.has(client);
    const feed = this.feeds.get(client) ?? new Feed(client, this.log, offset, this.context.stats);
    this.feeds.set(client, feed);
    this.starting.push(feed);
    if (gotAllData) this.loaded();
    this.parts.replies.flushSoon();
  }

  loaded(): void {
    // In a cluster, a replica at offset 0 counts as one without data: clients are not told of it.
    if (this.log?.end === 0) this.ping();
  }

  drop(replica: Replica, reason: string): void {
    this.close(replica, (name) => `Disconnecting replica ${name}: ${reason}`);
  }

  dropSilent(replica: Replica): void {
    const phase = replica.state === 'online' ? 'streaming' : 'full';
    this.close(replica, (name) => `Disconnecting timedout replica (${phase} sync): ${name}`);
  }

  private close(replica: Replica, warning: (name: string) => string): void {
    const client = this.parts.clients.get(replica.link);
    if (client === undefined) return;
    this.context.log.warning(warning(this.nameOf(client)));
    this.parts.clients.closeNow(client);
  }

  /** A replica sent a command that has a reply: it takes itself for another client, and is disconnected. */
  refuseReply(client: Client, command: string, error: Refusal | null): void {
    const { log, stats } = this.context;
    const { clients } = this.parts;
    if (error !== null) {
      log.warning(
        `== CRITICAL == This primary is sending an error to its replica: '-${errorForLog(error.message, this.context.config.values)}' after processing the command '${command}'`,
      );
      stats.errorRepliesToPeers++;
    }
    const who = clients.identify(client);
    log.warning(`Replica generated a reply to command '${command}', disconnecting it: ${who}`);
    clients.closeNow(client);
  }

  /** The place in the stream where the data stands now: a replica with a copy of the data goes on from here. */
  placeForReplica(): HistoryPlace {
    const { end } = this.begin();
    this.sink?.forgetDatabase();
    return { id: this.history.id, offset: end };
  }

  /** The stream of a primary begins, with a new history, when the first replica comes. */
  private begin(): StreamLog {
    if (this.log !== null) return this.log;
    this.history.restart(this.newId());
    const { id, secondId } = this.history;
    this.context.log.notice(
      `Replication backlog created, my new replication IDs are '${id}' and '${secondId}'`,
    );
    const log = this.openLog(this.offset);
    this.attachSink(log);
    return log;
  }

  private openLog(offset: number): StreamLog {
    this.log = new StreamLog(offset, () => this.context.config.values.replBacklogSize);
    return this.log;
  }

  private attachSink(log: StreamLog): void {
    const sink = new StreamSink(log, () => this.parts.replies.flushSoon());
    this.context.effects.addSink(sink);
    this.sink = sink;
    this.pingedAtMs = this.context.clock.elapsedMs();
  }

  private detachSink(): void {
    if (this.sink !== null) this.context.effects.removeSink(this.sink);
    this.sink = null;
  }

  /** This server has become a replica: what its commands propagate is in no stream any more. */
  becameReplica(): void {
    this.detachSink();
    if (this.log === null) this.openLog(this.offset);
    this.settingChanged();
  }

  /** This server has become a primary: its own changes follow, as a new history. */
  becamePrimary(): void {
    const log = this.log ?? this.openLog(this.offset);
    log.dropHeldBack();
    this.renameHistory(this.newId());
    const { id, secondEnd, secondId } = this.history;
    this.context.log.notice(
      `Setting secondary replication ID to ${secondId}, valid up to offset: ${secondEnd + 1}. New replication ID is ${id}`,
    );
    this.attachSink(log);
    this.aloneSinceMs = this.context.clock.elapsedMs();
    this.settingChanged();
  }

  /** Where the data stands now, for an RDB file; null without a stream. @param database - Selected by the primary. */
  placeIn(database: number): { database: number; id: string; offset: number } | null {
    const { history, isReplica, log, sink } = this;
    if (log === null) return null;
    const selected = isReplica ? database : (sink?.selected ?? 0);
    return { database: selected, id: history.id, offset: log.end };
  }

  /**
   * The server starts with data from this place in a stream. As a primary it begins a new history, in which replicas
   * can go on from there.
   */
  resume({ id, offset }: HistoryPlace): void {
    const { history, isReplica } = this;
    history.restart(id);
    const log = this.openLog(offset);
    if (isReplica) return;
    history.rename(this.newId(), offset);
    this.attachSink(log);
    this.aloneSinceMs = this.context.clock.elapsedMs();
  }

  /** The history goes on under another ID, which replicas learn when they connect again. */
  renameHistory(id: string): void {
    if (id === this.history.id) return;
    this.history.rename(id, this.offset);
    this.dropReplicas('the replication ID has changed');
  }

  /** The stream has come to `count` bytes before what was added to the log: so much has not been applied. */
  release(count: number): void {
    this.log?.holdBack(count);
    if (this.feeds.size > 0) this.parts.replies.flushSoon();
  }

  /** All data was replaced by that at a place of another history. */
  adopt({ id, offset }: HistoryPlace): void {
    this.history.restart(id);
    this.openLog(offset);
    this.dropReplicas('all data was replaced');
  }

  /** The data is no longer that of its place in the stream: nobody may go on from there, after a restart neither. */
  leaveHistory(reason: string): void {
    this.history.restart(this.newId());
    this.dropReplicas(reason);
  }

  dropReplicas(reason: string): void {
    for (const replica of this.replicas.all) this.drop(replica, reason);
  }

  /** Ends the stream. Replicas that are left connect again, and get all data. */
  private end(): void {
    if (this.log === null) return;
    this.offsetBefore = this.offset - this.parts.aof.writer.requestsReceived;
    this.detachSink();
    this.log = null;
    // Changes from now on are in no stream, so this history must not be continued.
    this.leaveHistory('the replication stream has ended');
  }

  private forget(client: Client): void {
    const name = client.isReplica ? this.nameOf(client) : null;
    this.terms.delete(client);
    if (name === null) return;
    this.feeds.get(client)?.end();
    this.feeds.delete(client);
    this.claims.connectionEnded(client.id);
    this.replicas.closed(client.id);
    this.replicas.count(this.context.clock.elapsedMs());
    this.fullSync.endIfUseless();
    if (!this.parts.clients.isClosed) {
      this.context.log.notice(`Connection with replica ${name} lost.`);
    }
    if (this.replicas.all.length === 0) this.aloneSinceMs = this.context.clock.elapsedMs();
  }

  private tick(): void {
    const { log } = this;
    const nowMs = this.context.clock.elapsedMs();
    if (log === null) return this.replicas.count(nowMs);
    const { replPingReplicaPeriod } = this.settings;
    for (const replica of this.replicas.all) {
      const { stats } = this.parts.clients.get(replica.link) ?? {};
      const idleMs = this.context.dateMs - (stats?.lastInteractionAtMs ?? 0);
      this.replicas.heard(replica, nowMs - idleMs);
    }
    this.replicas.tick(nowMs);
    for (const replica of this.fullSync.stuckReplicas(this.settings.replTimeout * 1000)) {
      this.dropSilent(replica);
    }
    this.fullSync.removeUnwantedFile();
    // A replica keeps its place in the stream, and passes on what its primary sends, and nothing else.
    if (this.isReplica) return;
    if (this.replicas.all.length === 0) return this.endIfUnused(nowMs);
    if (nowMs - this.pingedAtMs >= replPingReplicaPeriod * 1000) this.ping();
  }

  private endIfUnused(nowMs: number): void {
    const { replBacklogTtl } = this.settings;
    if (replBacklogTtl === 0 || nowMs - this.aloneSinceMs <= replBacklogTtl * 1000) return;
    this.end();
    this.context.log.notice(
      `Replication backlog freed after ${replBacklogTtl} seconds without connected replicas.`,
    );
  }

  /** Adds a PING to the stream of a primary. */
  private ping(): void {
    const { cluster, failover } = this.parts;
    // A failover waits for a replica to reach the offset, which must therefore stand still.
    if (this.isReplica || failover.state !== 'no-failover' || cluster?.isHandingOver) return;
    this.pingedAtMs = this.context.clock.elapsedMs();
    this.appendControl(PING);
  }

  /** `client-output-buffer-limit replica`. */
  private closeSlowOnes(): void {
    if (this.log === null) return;
    const { clientOutputBufferLimit, replBacklogSize } = this.settings;
    const dateMs = this.context.clock.now();
    for (const feed of [...this.feeds.values(), ...this.claims.feeds]) {
      if (!feed.isBeyond(clientOutputBufferLimit.replica, replBacklogSize, dateMs)) continue;
      this.claims.end(feed.client.id);
      this.parts.replies.limits.close(feed.client);
    }
  }
}
