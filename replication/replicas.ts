/**
 * The replicas of a primary: their REPLCONF options, the state of their sync, and their acknowledged offsets.
 *
 * This part does no I/O. It is told what happened, with the replica's client ID, and asks its host to act.
 */

import { expectsPadding } from '../persistence/rdb/back-lengths.js';
import { ALL_CONTENTS, OLDER_RDB_VERSION, type RdbContents } from '../persistence/rdb-encoder.js';

const MAX_RETRY_MS = 60_000;

/** What a replica announced with REPLCONF before PSYNC. */
export interface Replconf {
  /** `listening-port`; 0 if it was not sent. */
  port: number;
  /** `ip-address`; empty for the address of the connection. */
  address: string;
  /** Whether the replica can read a diskless transfer, which ends with an EOF mark. */
  capaEof: boolean;
  /** Whether the replica understands a new replication ID in +CONTINUE. */
  capaPsync2: boolean;
  /** Whether the replica needs no checksum in a diskless transfer. Granted over TLS only. */
  capaSkipRdbChecksum: boolean;
  /**
   * Whether the replica reads listpacks of any version. It then gets those that SAVE writes, and Valkey 9.1 can load
   * its RDB file.
   */
  capaAnyBackLengths: boolean;
  /** `rdb-only`: it wants the RDB, and no replication stream. */
  isRdbOnly: boolean;
  /** The replica's version as 0xMMmmpp: 0x090102 for 9.1.2. 0 if it was not sent, as before 8.0. */
  version: number;
  /** Whether the replica can receive the RDB on a second connection, and the stream meanwhile on the main channel. */
  capaDualChannel: boolean;
  /** `rdb-channel`: this is that second connection. */
  isRdbChannel: boolean;
  /** `set-rdb-client-id`: on the main channel, the client ID of the RDB channel; otherwise 0. */
  rdbClientId: number;
  /** `set-cluster-node-id`; empty if it was not sent. */
  nodeId: string;
  /** `rdb-filter-only`: which parts of the dataset it wants. */
  parts: RdbContents['parts'];
}

export function newReplconf(): Replconf {
  return {
    port: 0,
    address: '',
    capaEof: false,
    capaPsync2: false,
    capaAnyBackLengths: false,
    isRdbOnly: false,
    version: 0,
    parts: 'all',
    capaDualChannel: false,
    isRdbChannel: false,
    rdbClientId: 0,
    nodeId: '',
    capaSkipRdbChecksum: false,
  };
}

const FIRST_WITH_NEW_RDB = 0x09_00_00;
const FIRST_WITH_PATH_HASHES = 0x09_02_00;

/**
 * Whether a replica is a server from before Valkey 9.2. Those before 8.0 send no version, but `capa psync2`. A client
 * that sends neither is a tool such as `valkey-cli --rdb`, which runs no commands and takes any data.
 */
export function isOlderServer({ capaPsync2, version }: Replconf): boolean {
  return version === 0 ? capaPsync2 : version < FIRST_WITH_PATH_HASHES;
}

/** The RDB for a replica. Without `capa eof` it gets the file on disk, which never has the older RDB version. */
function contentsFor(replconf: Replconf, host: ReplicasHost): RdbContents {
  const { parts, capaAnyBackLengths, capaEof, version, isRdbOnly } = replconf;
  // A backup tool, such as `valkey-cli --rdb`, gets the back lengths that SAVE writes, and a version that can hold the data.
  const isBackup = isRdbOnly && version === 0;
  const needsNewRdb = isBackup && parts === 'all' && host.hasExpiringFields;
  const needsOlderRdb = capaEof && version < FIRST_WITH_NEW_RDB && !needsNewRdb;
  return {
    version: needsOlderRdb ? OLDER_RDB_VERSION : ALL_CONTENTS.version,
    padsBackLengths: !isBackup && !capaAnyBackLengths && expectsPadding(version),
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
type ReplicaState = 'wait_bgsave' | 'send_bulk' | 'online' | 'bg_transfer' | 'rdb_transmitted';

export interface Replica {
  readonly clientId: number;
  readonly replconf: Replconf;
  /** Whether it sent SYNC: it then expects no +FULLRESYNC, and sends no REPLCONF ACK. */
  readonly isPrePsync: boolean;
  state: ReplicaState;
  /** When it asked to sync, on the scale of `Clock.elapsedMs`. */
  readonly sinceMs: number;
  /** The target of the BGSAVE that serves it; null until one has begun. */
  rdbTarget: RdbTarget | null;
  /** How often the dataset could not be written in its RDB version, and when to try again. */
  refusals: number;
  retryAtMs: number;
  /** When it was last heard of. */
  heardAtMs: number;
  /** Whether it is known to have the dataset. Until its first REPLCONF ACK, it may still be loading the RDB. */
  hasLoaded: boolean;
  /** The offsets of REPLCONF ACK and FACK: applied, and fsynced to its AOF. */
  ackOffset: number;
  aofAckOffset: number;
  /** The offset of its RDB, at which its stream begins. */
  fullResyncOffset: number;
  /**
   * After a diskless transfer the stream waits for the first ACK: the replica looks for the EOF mark at the very end.
   */
  startsStreamOnAck: boolean;
}

/** Where a BGSAVE for replicas writes: to the RDB file, or straight to their sockets (diskless). */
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
  /** Whether this server is a replica itself: then `min-replicas-to-write` does not apply. */
  readonly isReplica: boolean;
  /** The older RDB version has no TTLs of hash fields. */
  readonly hasExpiringFields: boolean;
  /** Returns false if the RDB file is another server's. */
  claimRdbFile(): boolean;
  /** Starts a snapshot for these replicas. If it cannot begin now, they are left waiting. */
  startBgsave(replicas: readonly Replica[], target: RdbTarget, contents: RdbContents): void;
  /** Attaches a replica to the running BGSAVE to disk, which began at `offset`. */
  joinBgsave(replica: Replica, offset: number): void;
  /** Sends a line feed, so that the replica knows that the link is alive. */
  keepAlive(replica: Replica): void;
  /** Sends the stream from `offset` on, and what will follow. */
  feed(replica: Replica, offset: number): void;
  /** A replica has finished its full sync. */
  loaded(): void;
  /** Closes the connection. */
  drop(replica: Replica, reason: string): void;
  /** Closes the connection after `repl-timeout`. */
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

  /** How many replicas are online, with a lag within `min-replicas-max-lag`. */
  goodCount(nowMs: number): number {
    // The lag counts in whole seconds: replicas acknowledge once a second, so a limit of 1 must leave room for that.
    const tooLongMs = (this.host.settings.minReplicasMaxLag + 1) * 1000;
    return this.all.filter(
      ({ heardAtMs, state }) => state === 'online' && nowMs - heardAtMs < tooLongMs,
    ).length;
  }

  /** Updates `lacksMinReplicas`. Also to be called when the settings change. Valkey: refreshGoodReplicasCount. */
  refreshGoodCount(nowMs: number): void {
    const { minReplicasMaxLag, minReplicasToWrite } = this.host.settings;
    const isEnforced = !this.host.isReplica && minReplicasToWrite > 0 && minReplicasMaxLag > 0;
    this.lacksMinReplicas = isEnforced && this.goodCount(nowMs) < minReplicasToWrite;
  }

  /** PSYNC was answered with +CONTINUE. */
  addForPartialResync(clientId: number, replconf: Replconf, offset: number, nowMs: number): void {
    const replica = this.add(clientId, replconf, false, nowMs);
    // In a dual-channel sync it only buffers the stream until the RDB is loaded.
    replica.state = replconf.rdbClientId === 0 ? 'online' : 'bg_transfer';
    replica.hasLoaded = replica.state === 'online';
    if (replica.hasLoaded) replica.ackOffset = offset;
    this.refreshGoodCount(nowMs);
    this.host.feed(replica, offset);
  }

  /** The replica waits for a BGSAVE: see `startIfDue`. */
  addForFullSync(clientId: number, replconf: Replconf, isPrePsync: boolean, nowMs: number): void {
    this.add(clientId, replconf, isPrePsync, nowMs);
  }

  private add(clientId: number, replconf: Replconf, isPrePsync: boolean, nowMs: number): Replica {
    const replica: Replica = {
      clientId,
      replconf,
      isPrePsync,
      state: 'wait_bgsave',
      sinceMs: nowMs,
      heardAtMs: nowMs,
      hasLoaded: false,
      ackOffset: 0,
      aofAckOffset: 0,
      startsStreamOnAck: false,
      fullResyncOffset: 0,
      rdbTarget: null,
      refusals: 0,
      retryAtMs: 0,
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
   * The dataset cannot be written in the RDB version of these replicas: retries with a backoff of up to a minute.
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

  /** The whole RDB has been sent to a replica. */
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

  /** REPLCONF ACK. @param aofAckOffset - The offset of FACK; -1 if it was not sent. */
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

  /** The replica has sent something. While it loads the RDB, it sends line feeds as keep-alives. */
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
      // A replica that sent SYNC never acknowledges. During a transfer, the host watches for a stalled socket.
      const acknowledges = replica.state === 'online' && !replica.isPrePsync;
      if (acknowledges && nowMs - replica.heardAtMs > timeoutMs) this.host.dropTimedOut(replica);
    }
    this.startIfDue(nowMs);
    this.refreshGoodCount(nowMs);
  }

  /**
   * Attaches waiting replicas to a running BGSAVE to disk. They also need the stream since it began, which is kept only
   * if a replica that it serves is not `rdb-only`.
   */
  private joinDiskSave(): void {
    const waiting = this.all.filter(({ state }) => state === 'wait_bgsave');
    const served = waiting.filter(({ rdbTarget }) => rdbTarget === 'disk');
    const [first] = served;
    if (first === undefined) return;
    const isStreamKept = served.some(({ replconf }) => !replconf.isRdbOnly);
    const file = { ...contentsFor(first.replconf, this.host), version: ALL_CONTENTS.version };
    for (const replica of waiting) {
      const { rdbTarget, replconf } = replica;
      if (!isStreamKept && !replconf.isRdbOnly) continue;
      const wantsFile = isSame(contentsFor(replconf, this.host), file) && !replconf.isRdbChannel;
      if (rdbTarget === null && wantsFile) this.host.joinBgsave(replica, first.fullResyncOffset);
    }
  }

  /**
   * Starts a BGSAVE for waiting replicas; a diskless one only after `repl-diskless-sync-delay`, so that more can share
   * it. Valkey: shouldStartChildReplication.
   */
  startIfDue(nowMs: number): void {
    this.joinDiskSave();
    const ready = this.all.filter(
      ({ retryAtMs, rdbTarget, state }) =>
        state === 'wait_bgsave' && rdbTarget === null && retryAtMs <= nowMs,
    );
    const [first] = ready;
    if (first === undefined) return;
    const contents = contentsFor(first.replconf, this.host);
    const waiting = ready.filter(({ replconf }) =>
      isSame(contentsFor(replconf, this.host), contents),
    );
    const { replDisklessSync, replDisklessSyncDelay, replDisklessSyncMaxReplicas } =
      this.host.settings;
    const able = waiting.filter(({ replconf }) => replconf.capaEof);
    // The file on disk is never filtered, and never has the older RDB version.
    const isForFile = contents.version === ALL_CONTENTS.version && contents.parts === 'all';
    const needsFile = able.length < waiting.length;
    if (isForFile && (needsFile || (!replDisklessSync && this.host.claimRdbFile()))) {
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
