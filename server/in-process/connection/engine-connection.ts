/**
 * A client inside this process that sends requests and reads replies as bytes. EngineStream and EngineSocket use it.
 * Replies that they have not read yet count towards `client-output-buffer-limit`.
 */
import { runSoon } from '../../../datatypes/clock.js';
import { MAX_CLIENTS } from '../../../protocol/refusals/clients.js';
import { ProcessTransport } from '../../clients/process-transport.js';
import type { Client } from '../../clients/state/client.js';
import type { Server } from '../../server.js';

export interface ReplyConsumer {
  /** Called when there are replies to read, or when the connection has ended. The engine is still at work then. */
  replied(): void;
  /** Called when the server closed the connection at once; unread replies are lost. */
  destroy(): void;
}

/**
 * `setNoDelay`, `setKeepAlive`, `ref` and `unref` of a connection without a socket. Client libraries call these
 * methods of `net.Socket`, but here nothing is delayed or lost, and nothing keeps the process alive.
 */
export function noEffect<T>(this: T, ..._args: readonly unknown[]): T {
  return this;
}

export class EngineConnection extends ProcessTransport {
  /** Whether the connection is closed. Unread replies can still be read. */
  hasEnded = false;
  override readonly isSecure: boolean;

  private readonly server: Server;
  private readonly reader: ReplyConsumer;
  /** Null when the connection was refused because of `maxclients`. */
  private readonly client: Client | null = null;
  private replies: Buffer[] = [];
  private repliesBytes = 0;

  /** @param isSecure - Whether the client takes the connection for TLS: a cluster then tells it the ports for TLS. */
  constructor(server: Server, reader: ReplyConsumer, isSecure = false) {
    super();
    this.isSecure = isSecure;
    this.server = server;
    this.reader = reader;
    if (server.clients.size < server.context.config.values.maxclients) {
      this.client = server.clients.connect(this);
      if (this.client.closed) this.end();
      return;
    }
    server.context.stats.rejectedConnections++;
    this.send(MAX_CLIENTS.bytes);
    this.end();
  }

  /**
   * Runs `task`, which sends requests, in the next turn of the event loop, like a socket. If a test advances a manual
   * clock before that, the task runs first, because the requests were written before.
   */
  sendSoon(task: () => void): void {
    runSoon(this.server.context.clock, task);
  }

  /** Passes requests, or parts of them, to the server. */
  receive(bytes: Uint8Array): void {
    const { client } = this;
    if (client !== null && !client.closed) this.server.turns.receive(client, bytes, bytes.length);
  }

  /** Returns and removes all unread replies; null when there are none. */
  read(): Buffer | null {
    const { replies } = this;
    if (replies.length === 0) return null;
    this.replies = [];
    this.repliesBytes = 0;
    return replies.length === 1 ? (replies[0] as Buffer) : Buffer.concat(replies);
  }

  /** Ends the connection from the client's side. */
  disconnect(): void {
    if (this.client !== null) this.server.clients.forget(this.client);
    this.hasEnded = true;
  }

  /** Whether a request would run immediately, and without calling any listener of a test. */
  get isReady(): boolean {
    return this.client !== null && this.server.turns.isReadyFor(this.client);
  }

  get isBlocked(): boolean {
    return this.client?.blocked === true;
  }

  override get unsentBytes(): number {
    return this.repliesBytes;
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.hasEnded) return true;
    this.replies.push(Buffer.from(bytes.subarray(start, end)));
    this.repliesBytes += end - start;
    this.reader.replied();
    return true;
  }

  end(): void {
    this.hasEnded = true;
    this.reader.replied();
  }

  destroy(): void {
    this.hasEnded = true;
    this.reader.destroy();
  }

  override resumeRequests(): void {
    if (this.client !== null) this.server.turns.resume(this.client);
  }
}
