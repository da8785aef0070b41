/**
 * A client inside this process that sends requests and reads replies as bytes. EngineStream and EngineSocket use it.
 * Replies that they have not read yet count towards `client-output-buffer-limit`.
 */
import { runSoon } from '../../../datatypes/clock.js';
import { MAX_CLIENTS } from '../../../protocol/refusals/clients.js';
import { Decoder, type ReplyValue } from '../../../protocol/reply-decoder.js';
import { type RequestArgument, RequestWriter } from '../../../protocol/request-writer.js';
import { ProcessTransport } from '../../clients/process-transport.js';
import type { Client } from '../../clients/state/client.js';
import { ReplyMode } from '../../clients/state/options.js';
import type { CommandEntry } from '../../command-table/table.js';
import type { Server } from '../../server.js';

export interface ReplyConsumer {
  /** Called when there are replies to read, or when the connection has ended. The engine is still at work then. */
  replied(): void;
  /** Called when the server closed the connection at once; unread replies are lost. */
  destroy(): void;
}

/** A command of a client library. Each name has its own index, from 0 on, so that looking up its entry is fast. */
export interface NamedCommand {
  readonly name: string;
  readonly index: number;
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

  /** The commands that `findRunnable` has looked up, by `NamedCommand.index`. */
  private readonly entries: (CommandEntry | undefined)[] = [];
  /** Created by the first `run`. */
  private writer: RequestWriter | null = null;
  private decoder = new Decoder(NUMBERS_ONLY);
  /** Whether the next reply is for `run`. */
  private isRunning = false;
  private reply: ReplyValue | undefined;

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

  /**
   * Returns a command's entry if `run` can run it now, otherwise undefined. The command must have exactly one reply.
   * The client must have no unread replies, must not be blocked or paused, and must not receive push messages.
   */
  findRunnable({ name, index }: NamedCommand): CommandEntry | undefined {
    const { client, server } = this;
    if (client === null || this.repliesBytes > 0) return undefined;
    if (!server.turns.isReadyFor(client) || !receivesOnlyReplies(client)) return undefined;
    this.entries[index] ??= server.commands.get(name);
    const entry = this.entries[index];
    return entry?.repliesImmediately ? entry : undefined;
  }

  /**
   * Runs a command synchronously.
   *
   * @returns The reply, with the types of RESP2. Undefined when the reader gets the reply instead: for errors, for
   *   numbers beyond 2^53, and for replies that come later.
   */
  run(entry: CommandEntry, name: string, args: readonly RequestArgument[]): ReplyValue | undefined {
    const client = this.client as Client;
    this.writer ??= new RequestWriter();
    const request = this.writer.writeCommand(name, args);
    const { resp } = client;
    client.resp = 2;
    this.reply = undefined;
    this.isRunning = true;
    this.server.turns.run(client, request, entry);
    this.isRunning = false;
    client.resp = resp;
    return this.reply;
  }

  override get unsentBytes(): number {
    return this.repliesBytes;
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    if (this.isRunning && this.decodeReply(bytes, start, end)) return true;
    if (this.hasEnded) return true;
    this.replies.push(Buffer.from(bytes.subarray(start, end)));
    this.repliesBytes += end - start;
    this.reader.replied();
    return true;
  }

  /** Decodes the reply for `run`. Returns false for a reply that the reader must decode itself. */
  private decodeReply(bytes: Uint8Array, start: number, end: number): boolean {
    this.isRunning = false;
    if (bytes[start] === ERROR_MARK) return false;
    try {
      this.decoder.add(bytes, start, end);
      this.reply = this.decoder.next() as ReplyValue;
      return true;
    } catch {
      this.decoder = new Decoder(NUMBERS_ONLY);
      return false;
    }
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

/** Integers beyond 2^53 are left to the client library, because each library rounds them differently. */
const NUMBERS_ONLY = { numbersOnly: true };
/** The first byte of an error reply: `-`. */
const ERROR_MARK = 0x2d;

/** Whether this client gets one reply for each command, and no other messages. */
function receivesOnlyReplies(client: Client): boolean {
  if (!client.login.isAuthenticated || client.options.replyMode !== ReplyMode.on) return false;
  if (client.transaction?.isOpen) return false;
  return client.subscriptions === null && client.tracking === null && !client.isMonitor;
}
