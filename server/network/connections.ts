/** Accepted connections: who is let in, and how requests are read, with one shared buffer. */

import type net from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { WebSocket } from 'ws';
import { withView } from '../../protocol/bytes/byte-views.js';
import { MAX_CLIENTS, PROTECTED_MODE } from '../../protocol/refusals/clients.js';
import type { Refusal } from '../../protocol/refusals/refusal.js';
import { keepAlive } from '../../runtime/keep-alive.js';
import type { Authentication } from '../clients/authentication.js';
import type { Clients } from '../clients/clients.js';
import { isLoopback } from '../clients/is-local.js';
import type { Replies } from '../clients/replies.js';
import type { Client } from '../clients/state/client.js';
import type { Transport } from '../clients/state/transport.js';
import type { ServerContext } from '../context/context.js';
import { readAtOnce, readInto } from '../context/sockets.js';
import { tlsErrorText } from '../tls/error-text.js';
import { type UserNames, userNamesIn } from '../tls/user-names.js';
import { LongReads } from './long-reads.js';
import { addressText, SocketTransport } from './socket-transport.js';
import { TlsTransport } from './tls-transport.js';
import type { Turns } from './turns.js';
import { WebSocketTransport } from './web-socket-transport.js';

const READ_BUFFER_BYTES = 64 * 1024;
/** Clients of a Unix socket count as local. */
const LOCAL = '127.0.0.1';
/** The most that TLS puts into one record, and so into one read. */
const TLS_RECORD_BYTES = 16 * 1024;

/** The number of connections that are accepted however full the heap is. */
const FEW_CONNECTIONS = 128;
/** The heap that a connection takes, with its client. */
const CONNECTION_BYTES = 8192;
const MAX_YOUNG_SOCKETS = 64;

/** Other threads, which read and write connections in place of this one. */
export interface ServingThreads {
  /** Moves a TCP connection that nobody has read to a thread. Returns false if none runs. */
  take(accepted: net.Socket, isSecure: boolean): boolean;
}

/** A connection that another thread reads and writes. It came by TCP. */
export interface ThreadedConnection extends Transport {
  /** Null with TLS before the end of the handshake, and when nobody was let in. */
  client: Client | null;
  readonly remotePort: number;
  /** Turns on TCP keep-alive with this interval. */
  keepAlive(seconds: number): void;
}

/** The events that the I/O threads report for their connections. */
export interface ThreadedConnectionEvents {
  accepted(connection: ThreadedConnection): void;
  /** The handshake of TLS is done. @param names - In the certificate of the peer. */
  secured(connection: ThreadedConnection, names: UserNames): void;
  /** A reply is sent before the one before it was. */
  behind(connection: ThreadedConnection): void;
  /** The peer sends no more. */
  ended(connection: ThreadedConnection): void;
  /** @param reason - For the log. */
  failed(connection: ThreadedConnection, reason: string): void;
  /**
   * The connection is closed, or will be once its last replies are written. A peer that has read those may rely on the
   * client being gone.
   */
  closed(connection: ThreadedConnection): void;
}

export interface ConnectionsParts {
  readonly clients: Clients;
  readonly replies: Pick<Replies, 'noteUnsent'>;
  readonly authentication: Authentication;
  readonly turns: Turns;
}

export class Connections {
  /** Null when this thread serves all connections. */
  threads: ServingThreads | null = null;
  /** Handles the events of the connections that `threads` have taken. */
  readonly inThreads: ThreadedConnectionEvents = {
    accepted: (connection) => this.attempt(connection, () => this.acceptInThread(connection)),
    secured: (connection, names) =>
      this.attempt(connection, () => this.admitInThread(connection, names)),
    behind: ({ client }) => client && this.parts.replies.noteUnsent(client),
    ended: ({ client }) => client && this.ended(client),
    failed: (connection, reason) => {
      const { client, remoteAddress, localAddress } = connection;
      if (client !== null) this.failed(client, reason);
      else if (this.handshakes.delete(connection)) {
        this.logFailedHandshake(reason, remoteAddress, localAddress);
      }
    },
    closed: (connection) => {
      this.count--;
      this.handshakes.delete(connection);
      if (connection.client !== null) this.forget(connection.client);
    },
  };

  private readonly context: ServerContext;
  private readonly parts: ConnectionsParts;
  private readonly readBuffer = withView(Buffer.allocUnsafeSlow(READ_BUFFER_BYTES));
  private readonly longReads = new LongReads();
  /** Number of open connections, those in `handshakes` among them. */
  private count = 0;
  /** Keep-alive takes four system calls, so it waits for the next cycle. Many connections have closed by then. */
  private readonly young: net.Socket[] = [];
  /** Connections whose TLS handshake is under way. */
  private readonly handshakes = new Set<{ destroy(): void }>();

  constructor(context: ServerContext, parts: ConnectionsParts) {
    this.context = context;
    this.parts = parts;
    context.cron.every('keep-alive', () => this.startKeepAlive());
  }

  /** Lets a client in. @param path - The path of the Unix socket that it came to; empty for TCP. */
  accept(accepted: net.Socket, path: string): void {
    this.parts.turns.roundRobin.noteAccepted(this.context.config.values.maxNewConnectionsPerCycle);
    this.attempt(accepted, () => {
      if (path === '' && this.threads?.take(accepted, false)) return;
      this.logAccepted(path === '' ? peerOf(accepted) : `connection to ${path}`);
      const refused =
        path === '' ? this.refuseClient(accepted.remoteAddress) : this.refuseClient('', LOCAL);
      if (refused === null) this.serve(accepted, path);
      else this.refuse(accepted, refused);
    });
  }

  /** Lets a client in after the handshake of TLS. */
  acceptSecure(accepted: net.Socket): void {
    const { maxNewTlsConnectionsPerCycle } = this.context.config.values;
    this.parts.turns.roundRobin.noteAccepted(maxNewTlsConnectionsPerCycle);
    this.attempt(accepted, () => {
      if (this.threads?.take(accepted, true)) return;
      this.logAccepted(peerOf(accepted));
      if (this.keepsOut(accepted.remoteAddress)) return this.refuseHandshake(accepted);
      this.countUntilClosed(accepted);
      this.handshakes.add(accepted);
      const remote = addressText(accepted.remoteAddress, accepted.remotePort);
      const local = addressText(accepted.localAddress, accepted.localPort);
      this.context.network.secure(accepted, {
        done: (socket) => {
          this.handshakes.delete(accepted);
          this.attempt(socket, () => this.admitSecure(socket));
        },
        failed: (reason) => {
          if (this.handshakes.delete(accepted)) this.logFailedHandshake(reason, remote, local);
        },
      });
    });
  }

  /**
   * Lets in the console, after the handshake of its WebSocket.
   *
   * @param mayBeLocal - False if protected mode must refuse it whatever its address is.
   */
  acceptWebSocket(channel: WebSocket, socket: net.Socket, mayBeLocal: boolean): void {
    this.attempt(socket, () => {
      const { clients, turns } = this.parts;
      this.logAccepted(peerOf(socket));
      const connection = new WebSocketTransport(channel, socket, (client) => turns.resume(client));
      const refused = this.refuseClient(
        socket.remoteAddress,
        mayBeLocal ? socket.remoteAddress : '',
      );
      if (refused !== null) return this.refuseThrough(connection, refused);
      const client = clients.connect(connection);
      connection.client = client;
      connection.isCertified =
        connection.isSecure && this.logInByPeerCertificate(client, socket as TLSSocket);
      channel.on('message', (bytes: Buffer) => {
        if (client.closed) return;
        turns.receive(client, bytes, bytes.length);
        if (!turns.roundRobin.readsOn(client, bytes.length >= READ_BUFFER_BYTES)) channel.pause();
      });
      this.countUntilClosed(socket);
      this.watchSocket(socket, client);
    });
  }

  private logFailedHandshake(reason: string, remote: string, local: string): void {
    this.context.log.warning(
      `Error accepting a client connection: ${reason} (addr=${remote} laddr=${local})`,
    );
  }

  /** Closes the connections that are still in their TLS handshake. */
  closeHandshakes(): void {
    for (const accepted of this.handshakes) {
      this.handshakes.delete(accepted);
      accepted.destroy();
    }
  }

  private admitSecure(socket: TLSSocket): void {
    const refused = this.refuseByProtectedMode(socket.remoteAddress);
    if (refused === null) this.serveSecure(socket);
    else this.refuse(socket, refused);
  }

  private attempt(accepted: { destroy(): void }, work: () => void): void {
    try {
      work();
    } catch (error) {
      this.context.unexpected('while a connection was accepted', error);
      accepted.destroy();
    }
  }

  /** @param from - `ip:port`, or which Unix socket was connected to. */
  private logAccepted(from: string): void {
    const { log, logsVerbose } = this.context;
    if (logsVerbose) log.verbose(`Accepted ${from}`);
  }

  get handshakeCount(): number {
    return this.handshakes.size;
  }

  get isFull(): boolean {
    return this.isFullWith(this.count);
  }

  /** Whether no client may come beside so many. */
  private isFullWith(count: number): boolean {
    const { config, keyspace } = this.context;
    if (count >= config.values.maxclients) return true;
    // Not `retain`: whatever others have made the server remember, an operator must get in.
    return count >= FEW_CONNECTIONS && !keyspace.heap.hasRoom(CONNECTION_BYTES);
  }

  /** Whether there is no room for a client from this address. A rejection of one with priority is counted. */
  keepsOut(ip = '', count = this.count): boolean {
    const { priority } = this.parts.clients;
    if (!this.isFullWith(count)) return priority.keepsOut(ip, count);
    if (priority.includes(ip)) this.context.stats.rejectedPriorityConnections++;
    return true;
  }

  /**
   * Returns the error for a client that is not let in, otherwise null.
   *
   * @param apparentIp - What protected mode takes for its address.
   */
  private refuseClient(ip: string | undefined, apparentIp = ip): Refusal | null {
    return this.keepsOut(ip) ? MAX_CLIENTS : this.refuseByProtectedMode(apparentIp);
  }

  /** Protected mode: returns the error for a client from elsewhere, otherwise null. */
  private refuseByProtectedMode(ip = ''): Refusal | null {
    const { protectedMode } = this.context.config.values;
    if (!protectedMode || !this.parts.authentication.needsNoPassword) return null;
    return isLoopback(ip) ? null : PROTECTED_MODE;
  }

  private refuse(accepted: net.Socket, refused: Refusal): void {
    this.context.stats.rejectedConnections++;
    accepted.on('error', () => {});
    accepted.end(refused.bytes, () => accepted.destroy());
  }

  /** Closes without an error reply, which the peer could not read before the TLS handshake. */
  private refuseHandshake(accepted: { destroy(): void }): void {
    this.context.stats.rejectedConnections++;
    accepted.destroy();
  }

  private countUntilClosed(socket: net.Socket): void {
    this.count++;
    socket.on('close', () => {
      this.count--;
    });
  }

  /**
   * Serves this server's primary over a connection that this server opened.
   *
   * @param buffered - What it has sent already.
   * @param database - The one that is selected.
   */
  servePrimary(socket: net.Socket, buffered: Buffer, database: number): Client {
    const received = [buffered];
    // Each call returns one chunk.
    while (socket.readableLength > 0) received.push(socket.read());
    socket.removeAllListeners();
    const isSecure = 'encrypted' in socket;
    const client = isSecure ? this.serveSecure(socket as TLSSocket) : this.serve(socket, '');
    client.isPrimary = true;
    client.mustObey = true;
    client.db = this.context.keyspace.databases[database] ?? client.db;
    client.login.user = null;
    client.login.isAuthenticated = true;
    client.limits.authenticated = true;
    client.limits.isStream = true;
    client.limits.maxBulkBytes = Number.MAX_SAFE_INTEGER;
    const { turns } = this.parts;
    for (const bytes of received) {
      if (bytes.length > 0 && !client.closed) turns.receive(client, bytes, bytes.length);
    }
    return client;
  }

  private serve(socket: net.Socket, path: string): Client {
    const { clients, turns } = this.parts;
    readInto(this.readBuffer, socket, (bytes, end) => {
      const hasMore = end >= READ_BUFFER_BYTES;
      if (!hasMore) turns.receiveAll(client, bytes, end);
      else if (client.isPrimary) turns.receive(client, bytes, end);
      else this.receiveLong(client, socket, bytes, end);
      return turns.roundRobin.readsOn(client, hasMore);
    });
    const connection = new SocketTransport(socket, path, (client) => turns.resume(client));
    const client = clients.connect(connection);
    connection.client = client;
    this.countUntilClosed(socket);
    this.watchSocket(socket, client);
    // Node would shut down this side first, which costs a system call and an iteration of the event loop.
    if (connection.fileDescriptor >= 0)
      socket.on('end', () => connection.unsentBytes === 0 && socket.destroy());
    return client;
  }

  /** After a full read, the rest of a long argument is read immediately, which saves a copy and many system calls. */
  private receiveLong(client: Client, socket: net.Socket, bytes: Uint8Array, end: number): void {
    const { turns } = this.parts;
    const isFirst = client.input.end === 0 && bytes === this.readBuffer;
    const long = isFirst ? this.longReads.complete(bytes, socket) : null;
    if (long !== null) return turns.receive(client, long.bytes, long.end);
    turns.receive(client, bytes, end);
    const target = client.input.longReadTarget;
    if (target === null) return;
    const count = readAtOnce(socket, target);
    if (count > 0) turns.receive(client, target, count);
  }

  private serveSecure(socket: TLSSocket): Client {
    const { clients, turns } = this.parts;
    const connection = new TlsTransport(socket, '', (client) => turns.resume(client));
    const client = clients.connect(connection);
    connection.client = client;
    this.logInByPeerCertificate(client, socket);
    readInto(this.readBuffer, socket, (bytes, end) => {
      turns.receive(client, bytes, end);
      return turns.roundRobin.readsOn(client, end >= TLS_RECORD_BYTES);
    });
    this.watchSocket(socket, client);
    return client;
  }

  private logInByPeerCertificate(client: Client, socket: TLSSocket): boolean {
    const { tlsAuthClientsUser: field } = this.context.config.values;
    if (field === 'off') return false;
    return this.logInByCertificate(client, userNamesIn(socket.getPeerCertificate(), field));
  }

  /** `tls-auth-clients-user`: the certificate can name the user, in place of AUTH. */
  private logInByCertificate(client: Client, names: readonly string[]): boolean {
    const { config, log } = this.context;
    const { hideUserDataFromLog } = config.values;
    if (names.length === 0 || !this.parts.authentication.logInByCertificate(client, names))
      return false;
    const user = hideUserDataFromLog ? '*redacted*' : client.login.name;
    log.verbose(`TLS: Auto-authenticated client as ${user}`);
    return true;
  }

  /** Handles the events of a client's socket until it closes. */
  private watchSocket(socket: net.Socket, client: Client): void {
    socket.on('end', () => this.ended(client));
    socket.on('error', (error) => this.failed(client, tlsErrorText(error)));
    socket.on('close', () => this.forget(client));
    socket.resume();
    if (client.transport?.isUnixSocket) return;
    const isFull = this.young.push(socket) === MAX_YOUNG_SOCKETS;
    if (isFull || this.context.clock.isMovedByHand) this.startKeepAlive();
  }

  private startKeepAlive(): void {
    for (const socket of this.young.splice(0))
      if (!socket.destroyed) keepAlive(socket, this.context.config.values.tcpKeepalive);
  }

  private ended(client: Client): void {
    const { context } = this;
    const { clients, turns } = this.parts;
    turns.roundRobin.finish(client);
    if (context.logsVerbose && !client.closed) {
      context.log.verbose(`Client closed connection ${clients.describe(client)}`);
    }
  }

  private failed(client: Client, reason: string): void {
    if (client.closed) return;
    this.context.log.verbose(`Reading from client: ${reason}`);
    this.parts.turns.roundRobin.finish(client);
  }

  private forget(client: Client): void {
    this.context.attempt('while a client was forgotten', () => this.parts.clients.forget(client));
  }

  /** As `accept` and `acceptSecure`, for a connection that another thread has accepted. */
  private acceptInThread(connection: ThreadedConnection): void {
    const { isSecure, remoteIp, remotePort } = connection;
    this.logAccepted(`${remoteIp}:${remotePort}`);
    const isFull = isSecure && this.keepsOut(remoteIp);
    const refused = isSecure ? null : this.refuseClient(remoteIp);
    this.count++;
    if (isFull) return this.refuseHandshake(connection);
    if (refused !== null) return this.refuseThrough(connection, refused);
    const { tcpKeepalive } = this.context.config.values;
    if (tcpKeepalive > 0) connection.keepAlive(tcpKeepalive);
    if (isSecure) this.handshakes.add(connection);
    else connection.client = this.parts.clients.connect(connection);
  }

  private refuseThrough(connection: Transport, refused: Refusal): void {
    this.context.stats.rejectedConnections++;
    connection.send(refused.bytes);
    connection.end();
  }

  private admitInThread(connection: ThreadedConnection, names: UserNames): void {
    if (!this.handshakes.delete(connection)) return;
    const refused = this.refuseByProtectedMode(connection.remoteIp);
    if (refused !== null) return this.refuseThrough(connection, refused);
    const client = this.parts.clients.connect(connection);
    connection.client = client;
    const { tlsAuthClientsUser: field } = this.context.config.values;
    if (field !== 'off') this.logInByCertificate(client, names[field]);
  }
}

/** Who is at the other end, for the log. */
function peerOf({ remoteAddress = '?', remotePort = 0 }: net.Socket): string {
  return `${remoteAddress}:${remotePort}`;
}
