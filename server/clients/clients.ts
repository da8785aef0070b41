/** All clients of a server: who is connected, which one is being served, and how much memory they take. */

import { ReplyWriter } from '../../protocol/reply.js';
import type { ServerContext } from '../context/context.js';
import { type ClientUsage, describeClient, identifyClient } from './description.js';
import { PriorityClients } from './priority.js';
import { ReplyBuffers, type WaitingOutput, withStream } from './reply-buffers.js';
import { ResumeQueue } from './resume-queue.js';
import { Client, INTERNAL_CLIENT_ID } from './state/client.js';
import { excludedBytesOf, isServerLink, memoryOf } from './state/memory.js';
import type { Transport } from './state/transport.js';
import type { Tracer } from './tracer.js';

/** After so many connections, the table of clients is copied. The REST API has one for each request. */
const RENEW_EVERY = 256;

/** Parts that hold memory on behalf of a client. They are constructed after this one. */
export interface ClientsParts {
  readonly executor: { argumentBytesOf(client: Client): number };
  readonly replication: { unsentBytesFor(replica: Client): number };
}

export class Clients {
  readonly priority: PriorityClients;
  tracer: Tracer | null = null;
  /** The client whose turn it is: its replies are written to `reply`. */
  serving: Client | null = null;
  /** The client whose command runs, including that command's side effects. Valkey: `server.executing_client`. */
  executing: Client | null = null;
  readonly reply: ReplyWriter;
  readonly replyBuffers = new ReplyBuffers();
  readonly toResume: ResumeQueue;
  /** Memory of all clients as last noted, in bytes. */
  notedBytes = 0;
  /** The part of that which counts against `maxmemory-clients`. */
  limitedBytes = 0;
  /** The part of `notedBytes` that is not `used_memory`: see `excludedBytesOf`. */
  excludedBytes = 0;
  /** Whether the server was closed: nobody can connect any more. */
  isClosed = false;

  private readonly context: ServerContext;
  private readonly parts: ClientsParts;
  private byId = new Map<number, Client>();
  /** The server's own client has 2: the first to connect gets 3, as in Valkey. */
  private nextId = 2;
  private readonly arrivalListeners: ((client: Client) => void)[] = [];
  private readonly departureListeners: ((client: Client) => void)[] = [];

  constructor(context: ServerContext, parts: ClientsParts) {
    this.context = context;
    this.parts = parts;
    this.toResume = new ResumeQueue(context.lifecycle);
    this.reply = new ReplyWriter(context.arena);
    const { config } = context;
    this.priority = new PriorityClients(config);
    config.onChange('proto-max-bulk-len', () => this.bulkLimitChanged());
    config.onChange('min-string-size-avoid-copy-reply', () => this.copyLimitChanged());
    this.copyLimitChanged();
  }

  get size(): number {
    return this.byId.size;
  }

  get(id: number): Client | undefined {
    return this.byId.get(id);
  }

  values(): IterableIterator<Client> {
    return this.byId.values();
  }

  /** Has `listener` called for each client that connects. */
  whenConnected(listener: (client: Client) => void): void {
    this.arrivalListeners.push(listener);
  }

  /** Has `listener` called for each client whose connection is gone: it drops what it keeps for that client. */
  whenGone(listener: (client: Client) => void): void {
    this.departureListeners.push(listener);
  }

  /** Makes a client that is not among the connected ones. */
  make(transport: Transport | null, nowMs = this.context.steadyMs): Client {
    const { arena, config, keyspace } = this.context;
    return new Client({
      id: this.nextId++,
      transport,
      db: keyspace.databases[0] as (typeof keyspace.databases)[0],
      nowMs,
      authenticated: true,
      maxBulkBytes: config.values.protoMaxBulkLen,
      holder: arena,
    });
  }

  /** Makes the client of a new connection. Once the server is closed, the client is closed too. */
  connect(transport: Transport): Client {
    if (this.serving === null) this.context.refreshClock();
    const client = this.make(transport);
    if (this.isClosed) {
      client.closed = true;
      return client;
    }
    // A Map's outgrown tables lead to the next ones, so one old table keeps all later clients from dying young.
    const isWorn = client.id % RENEW_EVERY === 0 && this.byId.size < RENEW_EVERY;
    if (isWorn) this.byId = new Map(this.byId);
    this.byId.set(client.id, client);
    this.priority.add(client);
    this.noteMemory(client);
    this.context.stats.connectionsReceived++;
    for (const listener of this.arrivalListeners) listener(client);
    return client;
  }

  /** Takes a client off the list. Its connection may go on, if another server has taken it over. */
  release(client: Client): void {
    this.byId.delete(client.id);
    this.priority.remove(client);
  }

  /** Closes a connection now: what is still to be sent is dropped. */
  closeNow(client: Client): void {
    if (client.closed) return;
    this.forget(client);
    client.transport?.destroy();
  }

  /** The connection is gone: drops all that was kept for its client. */
  forget(client: Client): void {
    if (client.closed) return;
    client.closed = true;
    client.input.discard();
    client.output.discard();
    this.notedBytes -= client.stats.notedBytes;
    client.stats.notedBytes = 0;
    this.limitedBytes -= client.stats.limitedBytes;
    client.stats.limitedBytes = 0;
    this.excludedBytes -= client.stats.excludedBytes;
    client.stats.excludedBytes = 0;
    this.release(client);
    for (const listener of this.departureListeners) listener(client);
  }

  /** Closes a client after an exception outside of its requests, as it is unknown which replies it got. */
  closeAfterError(client: Client, error: unknown): void {
    this.context.unexpected('while a client was served', error);
    this.context.attempt('while a client was closed', () => this.closeNow(client));
  }

  /** Notes the memory that a client takes now. The server's own clients do not count. */
  noteMemory(client: Client): void {
    if (client.id === INTERNAL_CLIENT_ID || client.transport === null || client.closed) return;
    const bytes = memoryOf(client);
    this.notedBytes += bytes - client.stats.notedBytes;
    client.stats.notedBytes = bytes;
    const limitedBytes = isServerLink(client) ? 0 : bytes;
    this.limitedBytes += limitedBytes - client.stats.limitedBytes;
    client.stats.limitedBytes = limitedBytes;
    const excludedBytes = excludedBytesOf(client);
    this.excludedBytes += excludedBytes - client.stats.excludedBytes;
    client.stats.excludedBytes = excludedBytes;
  }

  /** Memory of all clients, in bytes. Looks at each of them. */
  countMemory(): number {
    for (const client of this.byId.values()) this.noteMemory(client);
    return this.notedBytes;
  }

  /** What waits to be sent to a client, counted against its output limit. */
  waitingOutput(client: Client): WaitingOutput {
    const waitingBytes = client.output.unsentBytes + this.writtenBytesFor(client);
    return this.replyBuffers.divide(client, waitingBytes);
  }

  /** The fields of CLIENT LIST that other parts of the server hold. */
  usageOf(client: Client): ClientUsage {
    const streamBytes = client.isReplica ? this.parts.replication.unsentBytesFor(client) : 0;
    return {
      nowMs: this.context.steadyMs,
      argumentBytes: this.parts.executor.argumentBytesOf(client),
      output: withStream(this.waitingOutput(client), streamBytes),
      streamBytes,
    };
  }

  /** A client as CLIENT LIST shows it, for the log. */
  describe(client: Client): string {
    const { hideUserDataFromLog } = this.context.config.values;
    return describeClient(client, this.usageOf(client), hideUserDataFromLog);
  }

  /** The part of `describe` that says who a client is. */
  identify(client: Client): string {
    return identifyClient(client, this.context.config.values.hideUserDataFromLog);
  }

  /** Bytes written for a client in its turn and copied. Values sent from where they are stored do not count. */
  private writtenBytesFor(client: Client): number {
    return client === this.serving ? this.reply.pendingBytes - this.reply.referencedBytes : 0;
  }

  private bulkLimitChanged(): undefined {
    const maxBulkBytes = this.context.config.values.protoMaxBulkLen;
    for (const client of this.byId.values()) {
      if (!client.mustObey) client.limits.maxBulkBytes = maxBulkBytes;
    }
  }

  /** Values of this size and more are sent from where they are stored; with 0, all are copied into the reply. */
  private copyLimitChanged(): undefined {
    const { minStringSizeAvoidCopyReply } = this.context.config.values;
    this.reply.minReferencedBytes = minStringSizeAvoidCopyReply || Infinity;
  }
}
