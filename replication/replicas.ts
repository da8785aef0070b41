/**
 * The replicas of a primary: what each of them said of itself, how far its sync is, and what it has acknowledged.
 *
 * This part does no I/O. It is told what happened, with the number of the connection, and asks its host to act.
 */

import { expectsPadding } from '../persistence/rdb/back-lengths.js';
import { ALL_CONTENTS, OLDER_RDB_VERSION, type RdbContents } from '../persistence/rdb-encoder.js';

const MAX_RETRY_MS = 60_000;

/** What a replica told with REPLCONF before it asked for the data. */
export interface Replconf {
  /** The port on which it listens; 0 if it did not say. */
  port: number;
  /** The address under which it wants to be known; empty for that of the connection. */
  address: string;
  /** Whether it can read a payload of unknown length, which ends with a mark. */
  capaEof: boolean;
  /** Whether it understands a new replication ID in the reply to PSYNC. */
  capaPsync2: boolean;
  /** Whether it needs no checksum of data that comes straight over its connection, as that has TLS. */
  capaSkipRdbChecksum: boolean;
  /** Whether it wants the data only, and not the stream. */
  isRdbOnly: boolean;
  /** The server's version as 0xMMmmpp: 0x090102 for 9.1.2. 0 if it told none, as those before 8.0. */
  version: number;
  /** Whether it can get the data over a second connection, and the stream meanwhile over the first. */
  capaDualChannel: boolean;
  /** Whether this is that second connection. */
  isRdbChannel: boolean;
  /** On the first connection, the ID of the client of the second; 0 before there is one. */
  rdbClientId: number;
  /** Its ID in the cluster; empty if it did not say. */
  nodeId: string;
  /** Which parts of the data it wants. */
  parts: RdbContents['parts'];
}

export function newReplconf(): Replconf {
  return {
    ...{ port: 0, address: '', capaEof: false, capaPsync2: false, isRdbOnly: false },
    ...{ version: 0, parts: 'all', capaDualChannel: false, isRdbChannel: false, rdbClientId: 0 },
    ...{ nodeId: '', capaSkipRdbChecksum: false },
  };
}

const FIRST_WITH_NEW_RDB = 0x09_00_00;

/** What to send to a replica. One that cannot read a mark gets the RDB file, which always has the newest version. */
function contentsFor({ parts, capaEof, version, isRdbOnly }: Replconf): RdbContents {
  const needsOlderRdb = capaEof && version < FIRST_WITH_NEW_RDB;
  // A backup tool, such as `valkey-cli --rdb`, gets the back lengths that SAVE writes.
  const isBackup = isRdbOnly && version === 0;
  return {
    version: needsOlderRdb ? OLDER_RDB_VERSION : ALL_CONTENTS.version,
    padsBackLengths: !isBackup && expectsPadding(version),
    parts,
  };
}

function isSame(one: RdbContents, other: RdbContents): boolean {
  return (
    one.version === other.version &&
    one.parts === other.parts &&
    one.padsBackLengths === other.padsBackLengths
  );
}

/** As INFO names them. */
export type ReplicaState =
  | 'wait_bgsave'
  | 'send_bulk'
  | 'online'
  | 'bg_transfer'
  | 'rdb_transmitted';

export interface Replica {
  readonly clientId: number;
  readonly replconf: Replconf;
  /** Whether it asked with SYNC, and expects no line before the data. */
  readonly isPrePsync: boolean;
  state: ReplicaState;
  /** When it came, on the scale of `Clock.elapsedMs`. */
  readonly sinceMs: number;
  /** How it gets the data of a snapshot that has begun; null before. */
  rdbTarget: RdbTarget | null;
  /** How often the data could not be sent, as it did not fit in the RDB version; and when to try again. */
  refusals: number;
  retryAtMs: number;
  /** When it was last heard of. */
  heardAtMs: number;
  /** Whether it has told that it has all data. Before that, it may still be loading what it was sent. */
  hasLoaded: boolean;
  /** The offset up to which it has the stream, and up to which it has it on disk. */
  ackOffset: number;
  aofAckOffset: number;
  /** The offset at which the stream begins for it, after the data. */
  fullResyncOffset: number;
  /** Whether the stream begins only after its first acknowledgement: until then it reads all as data. */
  startsStreamOnAck: boolean;
}

/** How the data goes to replicas: by the RDB file, or straight to their connections. */
export type RdbTarget = 'disk' | 'socket';

export interface ReplicasSettings {
  readonly replTimeout: number;
  readonly replDisklessSync: boolean;
  readonly replDisklessSyncDelay: number;
  readonly replDisklessSyncMaxReplicas: number;
  readonly minReplicasToWrite: number;
  readonly minReplicasMaxLag: number;
}

export interface ReplicasHost {
  readonly settings: ReplicasSettings;
  /** Whether this server has a primary itself: then clients do not write here, so replicas are not counted. */
  readonly isReplica: boolean;
  /** Starts a snapshot for these replicas. If it cannot begin now, they are left waiting. */
  startBgsave(replicas: readonly Replica[], target: RdbTarget, contents: RdbContents): void;
  /** Has a replica take part in the snapshot to a file that began for others at this offset of the stream. */
  joinBgsave(replica: Replica, offset: number): void;
  /** Sends a line feed, so that the replica knows that the link is alive. */
  keepAlive(replica: Replica): void;
  /** Sends the stream from `offset` on, and what will follow. */
  feed(replica: Replica, offset: number): void;
  /** A replica has all data, and is sent the stream. */
  loaded(): void;
  /** Closes the connection. */
  drop(replica: Replica, reason: string): void;
  /** The same for a replica that was silent for too long. */
  dropTimedOut(replica: Replica): void;
}

export class Replicas {
  private readonly host: ReplicasHost;
  /** Whether there are fewer good replicas than `min-replicas-to-write` asks for. */
  lacksMinReplicas = false;
  private readonly byClientId = new Map<number, Replica>();

  constructor(host: ReplicasHost) {
    this.host = host;
  }

  get all(): readonly Replica[] {
    return [...this.byClientId.values()];
  }

  get(clientId: number): Replica | undefined {
    return this.byClientId.get(clientId);
  }

  /** Replicas that have the stream, and were heard of lately. */
  goodCount(nowMs: number): number {
    // The lag counts in whole seconds: replicas acknowledge once a second, so a limit of 1 must leave room for that.
    const tooLongMs = (this.host.settings.minReplicasMaxLag + 1) * 1000;
    return this.all.filter(
      ({ heardAtMs, state }) => state === 'online' && nowMs - heardAtMs < tooLongMs,
    ).length;
  }

  /** Works out `isShort` again. To be called when the settings have changed. */
  refreshGoodCount(nowMs: number): void {
    const { minReplicasMaxLag, minReplicasToWrite } = this.host.settings;
    const isAsked = !this.host.isReplica && minReplicasToWrite > 0 && minReplicasMaxLag > 0;
    this.lacksMinReplicas = isAsked && this.goodCount(nowMs) < minReplicasToWrite;
  }

  /** A replica continues in the stream. */
  addForPartialResync(clientId: number, replconf: Replconf, offset: number, nowMs: number): void {
    const replica = this.add(clientId, replconf, false, nowMs);
    // While it loads the data from the other connection, it only keeps the stream.
    replica.state = replconf.rdbClientId === 0 ? 'online' : 'bg_transfer';
    replica.hasLoaded = replica.state === 'online';
    if (replica.hasLoaded) replica.ackOffset = offset;
    this.refreshGoodCount(nowMs);
    this.host.feed(replica, offset);
  }

  /** A replica needs all data. */
  addForFullSync(clientId: number, replconf: Replconf, isPrePsync: boolean, nowMs: number): void {
    this.add(clientId, replconf, isPrePsync, nowMs);
  }

  private add(clientId: number, replconf: Replconf, isPrePsync: boolean, nowMs: number): Replica {
    const replica: Replica = {
      ...{ clientId, replconf, isPrePsync, state: 'wait_bgsave', sinceMs: nowMs, heardAtMs: nowMs },
      ...{
        hasLoaded: false,
        ackOffset: 0,
        aofAckOffset: 0,
        startsStreamOnAck: false,
        fullResyncOffset: 0,
      },
      ...{ rdbTarget: null, refusals: 0, retryAtMs: 0 },
    };
    this.byClientId.set(clientId, replica);
    return replica;
  }

  /** The snapshot for these replicas has begun at this offset of the stream. */
  syncBegan(replicas: readonly Replica[], target: RdbTarget, offset: number): void {
    for (const replica of replicas) {
      replica.rdbTarget = target;
      replica.fullResyncOffset = offset;
      replica.startsStreamOnAck = target === 'socket';
    }
  }

  /**
   * The data does not fit in the RDB version of these replicas: they wait, each time twice as long, up to a minute.
   *
   * @returns Those for whom it is the first time.
   */
  syncRefused(replicas: readonly Replica[], nowMs: number): readonly Replica[] {
    for (const replica of replicas) {
      replica.retryAtMs = nowMs + Math.min(1000 * 2 ** replica.refusals, MAX_RETRY_MS);
      replica.refusals++;
    }
    return replicas.filter(({ refusals }) => refusals === 1);
  }

  /** The RDB file is complete, and about to be sent. */
  fileSaved(replicas: readonly Replica[]): void {
    for (const replica of replicas) replica.state = 'send_bulk';
  }

  /** A replica was sent all data. */
  rdbSent(replica: Replica, nowMs: number): void {
    if (this.byClientId.get(replica.clientId) !== replica) return;
    replica.heardAtMs = nowMs;
    if (replica.replconf.isRdbOnly) {
      replica.state = 'rdb_transmitted';
      return;
    }
    replica.state = 'online';
    this.refreshGoodCount(nowMs);
    if (!replica.startsStreamOnAck) this.host.feed(replica, replica.fullResyncOffset);
  }

  /** The snapshot failed: its replicas try again. */
  syncFailed(replicas: readonly Replica[]): void {
    for (const replica of replicas) {
      if (this.byClientId.get(replica.clientId) === replica)
        this.host.drop(replica, 'the snapshot failed');
    }
  }

  /** @param aofAckOffset - The offset that the replica has on disk; -1 if it did not say. */
  acknowledged(clientId: number, offset: number, aofAckOffset: number, nowMs: number): void {
    const replica = this.byClientId.get(clientId);
    if (replica === undefined) return;
    replica.heardAtMs = nowMs;
    replica.hasLoaded = true;
    if (offset > replica.ackOffset) replica.ackOffset = offset;
    if (aofAckOffset > replica.aofAckOffset) replica.aofAckOffset = aofAckOffset;
    if (replica.state === 'bg_transfer') {
      replica.state = 'online';
      this.host.loaded();
    }
    if (this.lacksMinReplicas) this.refreshGoodCount(nowMs);
    if (!replica.startsStreamOnAck || replica.state !== 'online') return;
    replica.startsStreamOnAck = false;
    this.host.feed(replica, replica.fullResyncOffset);
  }

  /** Something came from a replica. While it loads the data, it sends line feeds to show that it is there. */
  heard(replica: Replica, atMs: number): void {
    replica.heardAtMs = Math.max(replica.heardAtMs, atMs);
  }

  closed(clientId: number): void {
    this.byClientId.delete(clientId);
  }

  /** To be called each second. */
  tick(nowMs: number): void {
    const timeoutMs = this.host.settings.replTimeout * 1000;
    for (const replica of this.byClientId.values()) {
      const isWaiting = replica.state === 'wait_bgsave' && replica.rdbTarget !== 'socket';
      if (isWaiting) this.host.keepAlive(replica);
      // Who asked by SYNC never acknowledges anything. While data is sent, the host sees whether it is taken.
      const acknowledges = replica.state === 'online' && !replica.isPrePsync;
      if (acknowledges && nowMs - replica.heardAtMs > timeoutMs) this.host.dropTimedOut(replica);
    }
    this.startIfDue(nowMs);
    this.refreshGoodCount(nowMs);
  }

  /**
   * Has replicas that come while a file is written for others wait for that. It has all data, and the log keeps what
   * follows as long as one of the others is there who wants that.
   */
  private joinDiskSave(): void {
    const waiting = this.all.filter(({ state }) => state === 'wait_bgsave');
    const served = waiting.filter(({ rdbTarget }) => rdbTarget === 'disk');
    const [first] = served;
    if (first === undefined) return;
    const isStreamKept = served.some(({ replconf }) => !replconf.isRdbOnly);
    for (const replica of waiting) {
      const { rdbTarget, replconf } = replica;
      if (!isStreamKept && !replconf.isRdbOnly) continue;
      const wantsFile =
        isSame(contentsFor(replconf), contentsFor(first.replconf)) && !replconf.isRdbChannel;
      if (rdbTarget === null && wantsFile) this.host.joinBgsave(replica, first.fullResyncOffset);
    }
  }

  /** Starts a snapshot for the replicas that wait, unless more may come. */
  startIfDue(nowMs: number): void {
    this.joinDiskSave();
    const ready = this.all.filter(
      ({ retryAtMs, rdbTarget, state }) =>
        state === 'wait_bgsave' && rdbTarget === null && retryAtMs <= nowMs,
    );
    const [first] = ready;
    if (first === undefined) return;
    const contents = contentsFor(first.replconf);
    const waiting = ready.filter(({ replconf }) => isSame(contentsFor(replconf), contents));
    const { replDisklessSync, replDisklessSyncDelay, replDisklessSyncMaxReplicas } =
      this.host.settings;
    const able = waiting.filter(({ replconf }) => replconf.capaEof);
    // The RDB file has all data, in the newest version.
    const isForFile = contents.version === ALL_CONTENTS.version && contents.parts === 'all';
    if (isForFile && (!replDisklessSync || able.length < waiting.length)) {
      this.host.startBgsave(waiting, 'disk', contents);
      return;
    }
    const waitedMs = nowMs - Math.min(...waiting.map(({ sinceMs }) => sinceMs));
    const isFull = replDisklessSyncMaxReplicas > 0 && waiting.length >= replDisklessSyncMaxReplicas;
    if (!replDisklessSync || waitedMs >= replDisklessSyncDelay * 1000 || isFull) {
      this.host.startBgsave(waiting, 'socket', contents);
    }
  }
}
