/**
 * Replies and pushes: where they are written for each client, and when they are sent.
 *
 * The client that is served writes to a buffer that all clients share; see `Outbox`. Whatever another client gets
 * meanwhile, a message or the reply to a blocked request, is written to its own buffer.
 */

import type { Refusal } from '../../protocol/refusals/refusal.js';
import type { ReplyWriter } from '../../protocol/reply.js';
import type { Request } from '../../protocol/request.js';
import { nextIteration, SleepWatch } from '../../runtime/event-loop.js';
import type { ServerContext } from '../context/context.js';
import type { Clients } from './clients.js';
import { Outbox } from './outbox.js';
import { OutputLimits } from './output-limits.js';
import type { Client } from './state/client.js';
import { isServerLink } from './state/memory.js';
import { ReplyMode } from './state/options.js';
import type { Transport } from './state/transport.js';

export class Replies {
  readonly limits: OutputLimits;

  private readonly context: ServerContext;
  private readonly clients: Clients;
  private readonly outbox: Outbox;
  /** Clients inside the process with something in their own buffer. */
  private readonly toFlush = new Set<Client>();
  private isScheduled = false;
  private readonly sleep = new SleepWatch();

  constructor(context: ServerContext, clients: Clients) {
    this.context = context;
    this.clients = clients;
    this.limits = new OutputLimits(context, clients);
    this.outbox = new Outbox(context.stats, {
      unsent: (client) => this.noteUnsent(client),
      failed: (client, error) => clients.closeAfterError(client, error),
      pushed: (client) => {
        this.noteActive(client);
        this.releasePushes(client);
      },
    });
    clients.reply.onPartAdded = () => this.limitReply();
    clients.whenGone((client) => {
      this.toFlush.delete(client);
      this.outbox.forget(client);
    });
  }

  /** Where to write a reply or push for any client, at any time. */
  outputOf(client: Client): ReplyWriter {
    if (client === this.clients.serving) return this.clients.reply;
    if (client.transport?.isSocket) {
      this.outbox.notePushes(client);
      this.flushSoon();
    } else this.toFlush.add(client);
    const { pushes } = client.output;
    pushes.resp = client.resp;
    return pushes;
  }

  /** Replies with an error, and counts it. @param queued - The command of a transaction that has the error. */
  error(client: Client, error: Refusal, queued?: Request): void {
    this.clients.tracer?.failed(client, error, queued);
    this.outputOf(client).error(error);
    this.context.stats.countError(error);
  }

  /** Before a client is served: sends what was written to its own buffer, which must come before its next replies. */
  begin(client: Client): void {
    if (this.outbox.isFull) this.flushSockets();
    this.flushPushesOf(client);
  }

  /** Sends the replies of the client that was served, or drops them when it is gone. */
  end(client: Client): void {
    const { transport } = client;
    this.noteActive(client);
    if (client.closed) this.clients.reply.discard();
    else if (transport !== null && this.send(client, transport) && client.closing) {
      this.flushSockets();
      transport.end();
    }
  }

  /** Restarts a client's idle time. That of another server tells when it was last heard, so only input restarts it. */
  noteActive(client: Client): void {
    if (!isServerLink(client)) client.stats.lastInteractionAtMs = this.context.steadyMs;
  }

  /** Makes `client` the served client while `work` runs, e.g. to answer a blocked client during another's request. */
  withCurrentClient(client: Client, work: () => void): void {
    const { clients } = this;
    const outer = clients.serving;
    // Under CLIENT REPLY OFF or SKIP, the outer client's replies are rewound later, so they must not be sent now.
    const isUnwanted = outer !== null && outer.options.replyMode !== ReplyMode.on;
    if (outer === client || isUnwanted) return work();
    if (outer?.transport && !outer.closed) this.send(outer, outer.transport);
    this.flushPushesOf(client);
    const { resp } = clients.reply;
    clients.serving = client;
    try {
      work();
    } catch (error) {
      clients.closeAfterError(client, error);
    }
    clients.serving = outer;
    this.end(client);
    clients.reply.resp = resp;
    clients.noteMemory(client);
  }

  /** Whether clients inside the process have something in their own buffers. */
  get hasPushesInside(): boolean {
    return this.toFlush.size > 0;
  }

  /** Whether clients have something in their own buffers that is to go to sockets. */
  get hasPushesForSockets(): boolean {
    return this.outbox.holdsPushes;
  }

  /** A write was partial: checks the client's output limit. */
  noteUnsent(client: Client): void {
    if (this.context.config.values.maxmemoryClients.amount !== 0) this.clients.noteMemory(client);
    this.limits.check(client);
  }

  /** Sends everything now. */
  flush(): void {
    this.flushSockets();
    this.flushInside();
  }

  /** Sends everything at the end of this iteration of the event loop. */
  flushSoon(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    nextIteration(this.flushScheduled);
  }

  /**
   * If the event loop has just woken up, the first client is usually the only one. Its replies then need not wait for the
   * end of the iteration, whose callback costs more garbage than a request.
   */
  isFirstAfterSleep(): boolean {
    return !this.isScheduled && this.sleep.hasSlept();
  }

  private readonly flushScheduled = (): void => this.release(false);

  /** Sends now what is waiting for the end of this iteration. */
  flushEarly(): void {
    if (this.isScheduled) this.tryToFlush();
  }

  /** Keeps a flush from being scheduled while clients are served. @returns The argument for `release`, which must follow. */
  hold(): boolean {
    const { isScheduled } = this;
    this.isScheduled = true;
    return isScheduled;
  }

  /** Sends everything, so that no further iteration is needed. */
  release(isScheduled: boolean): void {
    this.isScheduled = isScheduled;
    this.tryToFlush();
  }

  /** As `flush`, but logs an unexpected error. */
  tryToFlush(): void {
    this.context.attempt('while replies were sent', this.flushNow);
  }

  private readonly flushNow = (): void => this.flush();

  /** Sends what is in the own buffers of clients inside the process. */
  flushInside(): void {
    if (!this.context.lifecycle.beforeReply()) return;
    for (const client of this.toFlush) {
      this.toFlush.delete(client);
      if (client.closed || client.transport === null) continue;
      try {
        this.flushPushesTo(client, client.transport);
      } catch (error) {
        this.clients.closeAfterError(client, error);
      }
    }
  }

  /** Closes the connection once the replies of this turn are sent. One that wants no replies stays open. */
  closeAfter(client: Client): void {
    client.closing = true;
    if (client === this.clients.serving || client.transport === null) return;
    this.flush();
    client.transport.end();
  }

  private flushSockets(): void {
    this.context.lifecycle.beforeSleep();
  }

  /** Writes what waits for sockets. Only for `Lifecycle.beforeSleep`, which sees to the AOF first. */
  writeSockets(): void {
    this.outbox.write(this.clients.reply);
  }

  private flushPushesOf(client: Client): void {
    if (this.outbox.hasPushes(client)) this.flushSockets();
    if (this.toFlush.size > 0 && this.toFlush.has(client)) this.flushInside();
  }

  private flushPushesTo(client: Client, transport: Transport): void {
    const { pushes } = client.output;
    const bytes = pushes.pendingBytes;
    this.noteActive(client);
    client.stats.netOutputBytes += bytes;
    this.context.stats.netOutputBytes += bytes;
    pushes.flush(transport);
    if (transport.unsentBytes > 0) this.limits.check(client);
  }

  /**
   * Sends the replies written so far, or has the outbox keep them until the end of the iteration. False without any.
   */
  private send(client: Client, transport: Transport): boolean {
    const { reply } = this.clients;
    const bytes = reply.pendingBytes;
    if (bytes === 0) return false;
    if (client.isPrimary) {
      // The primary expects no replies, and would parse them as requests.
      reply.discard();
      return false;
    }
    client.stats.netOutputBytes += bytes;
    this.context.stats.netOutputBytes += bytes;
    const { output } = client;
    if (bytes > output.peakBytes) output.peakBytes = Math.min(bytes, output.bufferBytes);
    if (transport.isSocket && this.outbox.take(client, reply)) this.flushSoon();
    else this.sendNow(client, transport);
    return true;
  }

  /** Sends replies that do not stand in one piece, or go to a client inside the process. */
  private sendNow(client: Client, transport: Transport): void {
    if (transport.isSocket) this.flushSockets();
    if (!this.context.lifecycle.beforeReply()) return;
    const { reply } = this.clients;
    if (client.closed) return reply.discard();
    this.context.stats.writesProcessed++;
    const { referencedBytes } = reply;
    client.output.referencedBytes += referencedBytes;
    reply.flush(transport, () => {
      client.output.referencedBytes -= referencedBytes;
      this.clients.noteMemory(client);
    });
    if (transport.unsentBytes > 0) this.limits.check(client);
  }

  /** A reply has become long while its command runs: the client may be beyond its output limit. */
  private limitReply(): void {
    const { serving, reply } = this.clients;
    if (serving === null) return;
    this.limits.check(serving);
    reply.isDiscarding = serving.closed;
  }

  /** Under `maxmemory` a buffer for pushes counts. Messages about evicted keys must not lead to further evictions. */
  private releasePushes(client: Client): void {
    if (this.context.config.values.maxmemory === 0) return;
    client.output.releasePushes();
    this.clients.noteMemory(client);
  }
}
