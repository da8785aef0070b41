/**
 * A replica's state machine: PING, AUTH, REPLCONF and PSYNC, until the replication stream begins. Valkey:
 * syncWithPrimary.
 *
 * This part does no I/O. It is told what happened, and asks its host to act. A link that fails is opened again: at once
 * for a partial resync, else with the next tick. A full sync costs the primary a snapshot, so after one that cannot be
 * loaded, or whose stream cannot be applied, the next has a backoff.
 */
import type { ReplicationPosition } from './replication-ids.js';

/** As ROLE names them. */
export type ReplicaLinkState =
  'none' | 'connect' | 'connecting' | 'handshake' | 'sync' | 'connected';

export interface PrimaryAddress {
  readonly host: string;
  readonly port: number;
}

/** A capability of our own, which Valkey ignores: the replica reads both forms of `persistence/rdb/back-lengths.ts`. */
export const ANY_BACK_LENGTHS = 'any-back-lengths';

/** The reply to the REPLCONF VERSION of a replica with that capability. It tells the replica that its primary is no other server. */
export const IS_OWN = 'OK valkey-ts';
/** That reply when this server follows a Redis, and so passes Redis' stream on. */
export const RELAYS_REDIS = 'OK relays-redis';

/** Length of the EOF mark that ends a diskless RDB transfer. */
export const EOF_MARK_BYTES = 40;

/** The line before an RDB transfer: `$<size>`, or `$EOF:<mark>` if it is diskless. */
export interface BulkHeader {
  /** In bytes; -1 when the transfer ends with `eofMark`. */
  readonly size: number;
  readonly eofMark: string;
}

/** What a replica sends with AUTH and REPLCONF. */
export interface ReplicaIdentity {
  readonly user: string;
  /** `primaryauth`; no AUTH is sent if it is empty. */
  readonly password: string;
  readonly port: number;
  /** `replica-announce-ip`; empty for the address of the connection. */
  readonly address: string;
  readonly version: string;
  /** This server's ID in the cluster; empty without one. */
  readonly nodeId: string;
}

export interface HandshakeHost {
  readonly settings: { readonly replTimeout: number };
  identify(): ReplicaIdentity;
  /** The replication ID and offset to send with PSYNC; null when only a full sync will do. */
  readonly position: ReplicationPosition | null;
  /** Whether FAILOVER is under way: then `PSYNC ... FAILOVER` promotes the server at the other end. */
  readonly isFailoverInProgress: boolean;
  /** Whether the server is saving before it exits, when it could not apply data from a new link. */
  readonly isStopping: boolean;
  /** Tells whether the stream will be that of a Redis, which means some writes otherwise than Valkey. */
  follow(isRedis: boolean): void;
  /** The target of FAILOVER has answered PSYNC. */
  failoverAnswered(succeeded: boolean): void;
  /** Opens a link. `opened`, `line` and `closed` tell what becomes of it. */
  connect(address: PrimaryAddress): void;
  /** Closes the link. `closed` is not called. */
  disconnect(): void;
  send(requests: readonly (readonly string[])[]): void;
  /** Whether to announce `capa dual-channel`. */
  readonly isDualChannelEnabled: boolean;
  /** Whether to announce `capa skip-rdb-checksum`: the RDB is loaded straight from a TLS connection. */
  readonly skipsChecksum: boolean;
  /** The primary replied +DUALCHANNELSYNC: opens the connection for the RDB. */
  openRdbChannel(address: PrimaryAddress): void;
  /** Called in a dual-channel sync, before PSYNC is sent on the main channel. */
  beforeMainChannelPsync(): void;
  /** The primary replied +CONTINUE: the stream follows. @param id - The replication ID from now on. */
  continueStream(id: string): void;
  /** The primary replied +FULLRESYNC: the RDB follows, and then the stream from `position` on. */
  receiveRdb(position: ReplicationPosition, header: BulkHeader): void;
  notice(text: string): void;
  warning(text: string): void;
}

/** The AUTH request; none without a password. */
export function authRequests({ password, user }: ReplicaIdentity): string[][] {
  if (password === '') return [];
  return [user === '' ? ['AUTH', password] : ['AUTH', user, password]];
}

/** Reads the reply to REPLCONF VERSION. Every Valkey that can have modules for JSON knows that option, and no Redis. */
function showsRedis(line: string): boolean {
  return line === `+${RELAYS_REDIS}` || line.startsWith('-ERR Unrecognized REPLCONF option');
}

const MAX_BACKOFF_MS = 30_000;
/** More reconnections than these between two ticks wait for the next. */
const MAX_RECONNECTS_PER_TICK = 10;

/** Handles one reply of the primary. Returns false if the handshake has failed. */
type LineReader = (line: string) => boolean;

export class ReplicaHandshake {
  state: ReplicaLinkState = 'none';
  address: PrimaryAddress | null = null;
  /** When anything last came from the primary, on the scale of `Clock.elapsedMs`. */
  heardAtMs = 0;
  /** When the link went down, or a full sync was loaded; -1 if neither has happened since this server became a replica. */
  downSinceMs = -1;
  /** When the primary chose between a full and a partial sync. */
  psyncAnsweredAtMs = 0;
  /** Whether the primary has said that it is valkey-ts. */
  isPrimaryOwn = false;

  private readonly host: HandshakeHost;
  /** Handlers for the outstanding replies, in order. */
  private readonly expected: LineReader[] = [];
  /** The replication ID and offset of +FULLRESYNC. */
  private fullResyncPosition: ReplicationPosition | null = null;
  /** The position that was sent with PSYNC; null for `PSYNC ? -1`. */
  private psyncPosition: ReplicationPosition | null = null;
  /** Full syncs in a row that could not be loaded, and when the next may begin. */
  private failedLoads = 0;
  /** Streams in a row that failed soon after they began, and when the last one began. */
  private failedStreams = 0;
  private streamBeganAtMs = 0;
  private retryAtMs = 0;
  private reconnects = 0;

  constructor(host: HandshakeHost) {
    this.host = host;
  }

  /** Connects to this primary, and leaves any earlier one. */
  setPrimary(address: PrimaryAddress, nowMs: number): void {
    this.stop(nowMs);
    this.address = address;
    this.failedLoads = 0;
    this.failedStreams = 0;
    this.retryAtMs = 0;
    this.state = 'connect';
    this.connect(nowMs);
  }

  /** Closes the link, and forgets the primary. */
  stop(nowMs: number): void {
    if (this.state === 'none') return;
    if (this.state === 'connected') this.downSinceMs = nowMs;
    if (this.state !== 'connect') this.host.disconnect();
    this.state = 'none';
    this.address = null;
  }

  private connect(nowMs: number, verb = 'Connecting'): void {
    const { address, host } = this;
    if (address === null || host.isStopping) return;
    host.notice(`${verb} to PRIMARY ${address.host}:${address.port}`);
    this.state = 'connecting';
    this.heardAtMs = nowMs;
    this.expected.length = 0;
    host.connect(address);
    host.notice('PRIMARY <-> REPLICA sync started');
  }

  /** The link is open. */
  opened(nowMs: number): void {
    this.host.notice('Non blocking connect for SYNC fired the event.');
    this.heardAtMs = nowMs;
    this.state = 'handshake';
    this.ask([['PING']], [this.readPong]);
  }

  /** The link could not be opened, or is gone. */
  closed(nowMs: number): void {
    if (this.state === 'none') return;
    const { state } = this;
    if (state === 'connected') {
      this.downSinceMs = nowMs;
      this.host.notice('Connection with primary lost.');
    }
    this.state = 'connect';
    // After a dropped link the primary is probably still up: try a partial resync at once.
    if (state !== 'connected' || this.host.position === null) return;
    if (this.reconnects++ < MAX_RECONNECTS_PER_TICK) this.connect(nowMs, 'Reconnecting');
  }

  /** The data of a full sync could not be stored or loaded. The next attempts wait 1, 1, 2, 4 ... seconds. */
  loadFailed(nowMs: number): void {
    this.backOff(this.failedLoads++, nowMs);
  }

  /** The stream could not be applied. As `loadFailed`, since the next such write may follow right after the sync. */
  streamFailed(nowMs: number): void {
    if (nowMs - this.streamBeganAtMs > MAX_BACKOFF_MS) this.failedStreams = 0;
    this.backOff(this.failedStreams++, nowMs);
  }

  private backOff(earlierFailures: number, nowMs: number): void {
    const delayMs = earlierFailures < 2 ? 0 : 1000 * 2 ** (earlierFailures - 1);
    this.retryAtMs = nowMs + Math.min(delayMs, MAX_BACKOFF_MS);
    this.fail(nowMs);
  }

  /** The RDB is loaded, or a partial resync was accepted: the link is up. */
  streamBegan(nowMs: number): void {
    this.state = 'connected';
    this.streamBeganAtMs = nowMs;
    this.failedLoads = 0;
    this.heardAtMs = nowMs;
  }

  /** Closes the link, to reconnect. Valkey: cancelReplicationHandshake. */
  fail(nowMs: number): void {
    if (this.state === 'none' || this.state === 'connect') return;
    this.host.disconnect();
    this.closed(nowMs);
  }

  /** A line from the primary, without CRLF. An empty one is a keep-alive. */
  line(text: string, nowMs: number): void {
    this.heardAtMs = nowMs;
    if (text === '') return;
    const read = this.expected.shift();
    if (read === undefined || !read(text)) this.fail(nowMs);
  }

  /** To be called each second. */
  tick(nowMs: number): void {
    const { host, state } = this;
    this.reconnects = 0;
    if (state === 'none') return;
    if (nowMs - this.heardAtMs > host.settings.replTimeout * 1000 && state !== 'connect') {
      host.warning(TIMEOUT_TEXTS[state]);
      this.fail(nowMs);
    }
    if (this.state === 'connect' && nowMs >= this.retryAtMs) this.connect(nowMs);
  }

  private ask(requests: readonly (readonly string[])[], replies: readonly LineReader[]): void {
    this.expected.push(...replies);
    this.host.send(requests);
  }

  private readonly readPong: LineReader = (line) => {
    const { host } = this;
    // Some errors only say that a password is missing, which comes next.
    if (line[0] !== '+' && !/^-(NOAUTH|NOPERM|ERR operation not permitted)/.test(line)) {
      host.warning(`Error reply to PING from primary: '${line}'`);
      return false;
    }
    host.notice('Primary replied to PING, replication can continue...');
    this.sendReplconf();
    return true;
  };

  /** Pipelines AUTH and all REPLCONF requests, and sends PSYNC after the last reply. */
  private sendReplconf(): void {
    const identity = this.host.identify();
    const { address, nodeId, port, version } = identity;
    const requests = authRequests(identity);
    const replies: LineReader[] = requests.map(() => (line) => {
      if (line[0] !== '-') return true;
      this.host.warning(`Unable to AUTH to PRIMARY: ${line}`);
      return false;
    });
    const replconf = (option: string, ...words: string[]) => {
      requests.push(['REPLCONF', ...words]);
      replies.push((line) => {
        if (option === 'VERSION') {
          this.host.follow(showsRedis(line));
          this.isPrimaryOwn = line === `+${IS_OWN}` || line === `+${RELAYS_REDIS}`;
        }
        if (line[0] === '-') {
          const text = `Primary does not understand REPLCONF ${option}: ${line}`;
          this.host.notice(`(Non critical) ${text}`);
        }
        return true;
      });
    };
    replconf('listening-port', 'listening-port', `${port}`);
    if (address !== '') replconf('ip-address', 'ip-address', address);
    const optionalCapas = [
      ...(this.host.skipsChecksum ? ['capa', 'skip-rdb-checksum'] : []),
      ...(this.host.isDualChannelEnabled ? ['capa', 'dual-channel'] : []),
    ];
    replconf('capa', 'capa', 'eof', 'capa', 'psync2', 'capa', ANY_BACK_LENGTHS, ...optionalCapas);
    replconf('VERSION', 'version', version);
    if (nodeId !== '') replconf('SET-CLUSTER-NODE-ID', 'set-cluster-node-id', nodeId);
    const last = replies.pop() as LineReader;
    this.ask(requests, [...replies, (line) => last(line) && this.sendPsync()]);
  }

  /**
   * Dual-channel sync: requests the stream that follows the RDB.
   *
   * @param client - The client ID of the RDB channel on the primary.
   */
  psyncOnMainChannel(position: ReplicationPosition, client: number): void {
    this.state = 'sync';
    this.psyncPosition = position;
    // A primary refuses PSYNC from a client with pending output, so wait for the reply to REPLCONF.
    const thenPsync = (line: string) => {
      if (line[0] === '-') return false;
      this.host.beforeMainChannelPsync();
      this.ask([['PSYNC', position.id, `${position.offset + 1}`]], [readContinue]);
      return true;
    };
    // Only +CONTINUE will do: the RDB is useless without the stream that follows it.
    const readContinue = (line: string) =>
      line.startsWith('+CONTINUE') && this.readPsyncReply(line);
    this.ask([['REPLCONF', 'set-rdb-client-id', `${client}`]], [thenPsync]);
  }

  private sendPsync(): boolean {
    const { host } = this;
    const { position } = host;
    this.psyncPosition = position;
    if (position === null) {
      host.notice('Partial resynchronization not possible (no cached primary)');
      this.ask([['PSYNC', '?', '-1']], [this.readPsyncReply]);
    } else {
      const from = `${position.offset + 1}`;
      host.notice(`Trying a partial resynchronization (request ${position.id}:${from}).`);
      const failover = host.isFailoverInProgress ? ['FAILOVER'] : [];
      this.ask([['PSYNC', position.id, from, ...failover]], [this.readPsyncReply]);
    }
    return true;
  }

  /** Valkey: replicaProcessPsyncReply. */
  private readonly readPsyncReply: LineReader = (line) => {
    // A dual-channel sync sends a second PSYNC.
    if (this.state !== 'sync') this.psyncAnsweredAtMs = this.heardAtMs;
    const isAccepted = this.handlePsyncReply(line);
    // If the target refuses, FAILOVER is aborted: this server is a primary again, and the link is closed.
    if (this.host.isFailoverInProgress) this.host.failoverAnswered(isAccepted);
    return isAccepted;
  };

  private handlePsyncReply(line: string): boolean {
    const { host } = this;
    const [word, id = '', offset = ''] = line.split(' ');
    if (word === '+FULLRESYNC') {
      if (!isId(id) || !/^\d{1,15}$/.test(offset)) {
        host.warning('Primary replied with wrong +FULLRESYNC syntax.');
        return false;
      }
      host.notice(`Full resync from primary: ${id}:${offset}`);
      this.fullResyncPosition = { id, offset: Number(offset) };
      this.state = 'sync';
      this.expected.push(this.readHeader);
      return true;
    }
    if (word === '+DUALCHANNELSYNC' && this.address !== null) {
      host.notice('Dual channel replication: PSYNC is not possible, initialize RDB channel.');
      host.openRdbChannel(this.address);
      return true;
    }
    const position = this.psyncPosition;
    if (word === '+CONTINUE' && position !== null) {
      host.notice('Successful partial resynchronization with primary.');
      if (isId(id) && id !== position.id) host.notice(`Primary replication ID changed to ${id}`);
      host.notice('PRIMARY <-> REPLICA sync: Primary accepted a Partial Resynchronization.');
      host.continueStream(isId(id) ? id : position.id);
      return true;
    }
    if (/^-(NOMASTERLINK|LOADING)/.test(line)) {
      host.notice(`Primary is currently unable to PSYNC but should be in the future: ${line}`);
    } else host.warning(`Unexpected reply to PSYNC from primary: ${line}`);
    return false;
  }

  /** The line before the RDB. */
  private readonly readHeader: LineReader = (line) => {
    const { host, fullResyncPosition } = this;
    const header = readBulkHeader(line);
    if (fullResyncPosition !== null && header !== null) {
      host.receiveRdb(fullResyncPosition, header);
      return true;
    }
    if (line[0] === '-')
      host.warning(`PRIMARY aborted replication with an error: ${line.slice(1)}`);
    else {
      host.warning(
        `Bad protocol from PRIMARY, the first byte is not '$' (we received '${line}'), are you sure the host and port are right?`,
      );
    }
    return false;
  };
}

const CONNECT_TIMEOUT = 'Timeout connecting to the PRIMARY...';
const TIMEOUT_TEXTS = {
  connecting: CONNECT_TIMEOUT,
  handshake: CONNECT_TIMEOUT,
  sync: "Timeout receiving bulk data from PRIMARY... If the problem persists try to set the 'repl-timeout' parameter in valkey.conf to a larger value.",
  connected: 'PRIMARY timeout: no data nor PING received...',
} as const;

function isId(text: string): boolean {
  return /^[0-9a-z]{40}$/.test(text);
}

const EOF_MARK_LINE = new RegExp(`^\\$EOF:(.{${EOF_MARK_BYTES}})`);

/** Reads `$<size>` or `$EOF:<mark>`. Null for anything else. */
export function readBulkHeader(line: string): BulkHeader | null {
  const eofMark = EOF_MARK_LINE.exec(line)?.[1];
  if (eofMark !== undefined) return { size: -1, eofMark };
  return /^\$\d{1,15}$/.test(line) ? { size: Number(line.slice(1)), eofMark: '' } : null;
}
