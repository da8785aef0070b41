/**
 * A client inside this process that sends requests and reads replies as bytes. EngineStream and EngineSocket use it.
 * Replies that they have not read yet count towards `client-output-buffer-limit`.
 */

import { ByteQueue } from '../../protocol/bytes/byte-queue.js';
import { latin1 } from '../../protocol/bytes/bytes.js';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import { MAX_CLIENTS } from '../../protocol/refusals/clients.js';
import type { Request } from '../../protocol/request.js';
import { encodeRequest } from '../../protocol/request-writer.js';
import { ProcessTransport } from '../../server/clients/process-transport.js';
import type { Client } from '../../server/clients/state/client.js';
import type { Server } from '../../server/server.js';
import { Loopback } from './loopback.js';
import type { ClientRoute, RouteTarget } from './route.js';
import { sessionOf } from './session.js';

export interface ConnectionOptions extends Pick<RouteTarget, 'acceptsAnyLogin'> {
  /** Whether the client takes the connection for TLS: a cluster then tells it the ports for TLS. */
  readonly isSecure?: boolean;
  /** How the client has found the server, if it did by an address. */
  readonly route?: ClientRoute;
}

export interface ReplyConsumer {
  /** Called when there are replies to read, or when the connection has ended. The engine is still at work then. */
  replied(): void;
  /** Called when written bytes have reached the server. The engine is idle then. */
  arrived(): void;
  /** Called when the server closed the connection at once; unread replies are lost. */
  destroy(): void;
}

/**
 * A method of `net.Socket` that client libraries call, such as `setNoDelay`, but that means nothing without a network.
 */
export function noEffect<T>(this: T, ..._args: readonly unknown[]): T {
  return this;
}

export class EngineConnection extends ProcessTransport {
  /** Whether the connection is closed. Unread replies can still be read. */
  hasEnded = false;
  override readonly isSecure: boolean;

  /** The size of the requests that were written, but have not reached the server. */
  pendingBytes = 0;
  acceptsAnyLogin: RouteTarget['acceptsAnyLogin'];

  private server: Server;
  private loopback: Loopback;
  private isClosing = false;
  private keepsAlive = false;
  private readonly reader: ReplyConsumer;
  readonly route: ClientRoute | undefined;
  /** The client's last login with a password. */
  private login: readonly Uint8Array[] | null = null;
  /** Null when the connection was refused because of `maxclients`. */
  private client: Client | null = null;
  private readonly replies = new ByteQueue(true);
  /** While the connection moves: the first byte of each reply, which the client must not get. */
  private hiddenReplies: number[] | null = null;

  constructor(server: Server, reader: ReplyConsumer, options: ConnectionOptions = {}) {
    super();
    this.isSecure = options.isSecure ?? false;
    this.route = options.route;
    this.acceptsAnyLogin = options.acceptsAnyLogin;
    this.server = server;
    this.loopback = Loopback.of(server);
    this.reader = reader;
    this.open();
  }

  private open(): void {
    const { clients, context } = this.server;
    const hasRoom = clients.size < context.config.values.maxclients;
    if (hasRoom && !clients.priority.keepsOut(LOOPBACK_ADDRESS, clients.size)) {
      this.client = clients.connect(this);
      if (this.client.closed) this.end();
      return;
    }
    context.stats.rejectedConnections++;
    this.send(MAX_CLIENTS.bytes);
    this.end();
  }

  /** Where the client's address leads now, if that is another server. */
  get newDestination(): RouteTarget | undefined {
    const destination = this.route?.();
    return destination?.server.engine === this.server ? undefined : destination;
  }

  /**
   * Continues the connection at another server, without the client noticing: see session.ts. If that is not possible,
   * the connection is closed, and the client has to reconnect.
   */
  moveTo({ acceptsAnyLogin, server }: RouteTarget): void {
    const before = this.client as Client;
    const { blocked, waiting } = before;
    const session = blocked && waiting?.awaits !== 'keys' ? null : sessionOf(before, this.login);
    this.server.clients.forget(before);
    if (session === null) return this.end();
    this.server = server.engine;
    this.acceptsAnyLogin = acceptsAnyLogin;
    this.loopback.hold(this, false);
    this.loopback = Loopback.of(server.engine);
    this.keepAlive(this.keepsAlive);
    this.open();
    const client = this.client as Client;
    Object.assign(client.identity, before.identity);
    Object.assign(client.options, before.options);
    const hidden: number[] = [];
    this.hiddenReplies = hidden;
    for (const words of session) this.receive(encodeRequest(words));
    this.hiddenReplies = null;
    if (hidden.length < session.length || hidden.includes(ERROR_MARK)) {
      this.server.clients.forget(client);
      this.end();
    } else if (waiting !== null) this.receive(encodeRequest(wordsOf(waiting.originalRequest)));
  }

  loggedIn(user: string, password: string): void {
    this.login = [latin1(user), latin1(password)];
  }

  /** Sends requests as a socket does: they reach the server later. The caller must not change the bytes. */
  write(bytes: Uint8Array): void {
    this.pendingBytes += bytes.length;
    this.loopback.send(this, bytes, (batch) => {
      this.pendingBytes -= batch.length;
      this.receive(batch);
      if (this.isClosing) this.disconnect();
      this.reader.arrived();
    });
  }

  /** Sets whether the connection keeps the process alive while it is open. */
  keepAlive(isOn: boolean): void {
    this.keepsAlive = isOn && !this.hasEnded && !this.isClosing;
    this.loopback.hold(this, this.keepsAlive);
  }

  /** Passes requests, or parts of them, to the server. */
  receive(bytes: Uint8Array): void {
    const { client } = this;
    if (client !== null && !client.closed) this.server.turns.receive(client, bytes, bytes.length);
  }

  /** Returns and removes all unread replies; null when there are none. */
  read(): Buffer | null {
    return this.replies.byteLength === 0 ? null : this.replies.takeAll();
  }

  /** Ends the connection from the client's side. Requests that were written before still run. */
  disconnect(): void {
    this.isClosing = true;
    this.keepAlive(false);
    if (this.pendingBytes > 0) return;
    if (this.client !== null) this.server.clients.forget(this.client);
    this.hasEnded = true;
  }

  /** Whether a request would run immediately, without overtaking another or calling any listener of a test. */
  get isReady(): boolean {
    const { client, loopback, pendingBytes } = this;
    return (
      client !== null &&
      pendingBytes === 0 &&
      loopback.isIdle &&
      this.server.turns.isReadyFor(client)
    );
  }

  get isBlocked(): boolean {
    return this.client?.blocked === true;
  }

  override get unsentBytes(): number {
    return this.replies.byteLength;
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.hasEnded || this.hiddenReplies?.push(bytes[start] as number)) return true;
    this.replies.copy(bytes, start, end);
    this.reader.replied();
    return true;
  }

  end(): void {
    this.hasEnded = true;
    this.keepAlive(false);
    this.reader.replied();
  }

  destroy(): void {
    this.hasEnded = true;
    this.keepAlive(false);
    this.reader.destroy();
  }

  override resumeRequests(): void {
    if (this.client !== null) this.server.turns.resume(this.client);
  }
}

/** The first byte of an error reply: `-`. */
const ERROR_MARK = 0x2d;

function wordsOf(request: Request): Uint8Array[] {
  return Array.from({ length: request.argc }, (_, i) => request.argument(i));
}
