/**
 * The socket of ioredis clients, which is connected to the engine instead of the network.
 *
 * It does not extend Node's streams, because they depend on `process.nextTick`, which never fires while a test fakes
 * it. Asynchronous events here take one turn of the real event loop, like those of a socket.
 */
import { EventEmitter } from 'node:events';
import { LOOPBACK_ADDRESS } from '../../protocol/connection.js';
import type { Address } from '../../redirect/address.js';
import { addressGuard } from '../../redirect/address-guard.js';
import { nextIteration } from '../../runtime/event-loop.js';
import { EngineConnection, noEffect, type ReplyConsumer } from './engine-connection.js';
import { IdleTimer } from './idle-timer.js';
import { type ClientRoute, follow } from './route.js';
import { testFile } from './test-file.js';

export class EngineSocket extends EventEmitter implements ReplyConsumer {
  readonly remoteAddress = LOOPBACK_ADDRESS;
  readonly remoteFamily = 'IPv4';
  readonly remotePort = 0;
  readonly setNoDelay = noEffect;
  readonly setKeepAlive = noEffect;
  readonly ref = noEffect;
  readonly unref = noEffect;
  connecting = true;
  destroyed = false;
  /** Whether `write` may be called. */
  writable = true;

  /** Null until the socket is connected. */
  private connection: EngineConnection | null = null;
  private isDelivering = false;
  /** Whether the last request has blocked. */
  private isBlocked = false;
  /** Requests that were written before the socket was connected. */
  private readonly early: Uint8Array[] = [];
  private isServerFound = false;
  private paused = false;
  private finishing = false;
  private readonly idle = new IdleTimer(() => this.emit('timeout'));

  /**
   * After the end of its test file the socket stays connecting: a client that was refused would try again for ever.
   *
   * @param ready - Resolves when the route can be asked.
   */
  constructor(address: Address, route: ClientRoute, ready: Promise<unknown>) {
    super();
    void ready.then(() => {
      this.isServerFound = true;
      nextIteration(() => this.connect(address, route));
    });
  }

  private connect(address: Address, route: ClientRoute): void {
    if (this.destroyed || testFile.hasEnded) return;
    try {
      const { acceptsAnyLogin, server } = follow(route, address);
      this.connection = new EngineConnection(server.engine, this, { acceptsAnyLogin, route });
    } catch (error) {
      return void this.destroy(error as Error);
    }
    this.connecting = false;
    for (const bytes of this.early.splice(0)) this.connection.write(bytes);
    this.emit('connect');
    // Clients with the option `tls` wait for this event.
    this.emit('secureConnect');
    if (!this.writable) this.disconnect();
  }

  write(request: string | Uint8Array): boolean {
    if (!this.writable) return false;
    const { connection } = this;
    addressGuard.outside?.tests?.sends(request);
    const bytes = typeof request === 'string' ? Buffer.from(request) : request;
    if (connection === null) this.early.push(bytes);
    else if (!connection.isReady) connection.write(bytes);
    else {
      connection.receive(bytes);
      this.arrived();
    }
    return true;
  }

  arrived(): void {
    if (this.destroyed) return;
    this.idle.touch();
    this.isBlocked = this.connection?.isBlocked === true;
    if (!this.writable) this.replied();
  }

  /** Closes the connection once all written requests have run and their replies are read. */
  end(): this {
    if (!this.writable) return this;
    this.writable = false;
    this.disconnect();
    // A client that disconnects does not wait for a test helper to choose its server.
    if (this.connecting) nextIteration(() => this.isServerFound || this.destroy());
    return this;
  }

  /** Closes the connection at once. */
  destroy(error?: Error): this {
    if (this.destroyed) return this;
    this.destroyed = true;
    this.writable = false;
    this.connection?.disconnect();
    this.idle.stop();
    nextIteration(() => {
      if (error !== undefined) this.emit('error', error);
      this.emit('close', error !== undefined);
    });
    return this;
  }

  pause(): this {
    this.paused = true;
    return this;
  }

  resume(): this {
    this.paused = false;
    this.replied();
    return this;
  }

  /**
   * Delivers replies in a callback of their own, after two iterations of the event loop. As on a socket, they then
   * follow the promises, ticks and immediates that the client scheduled along with the request. A blocked client waits
   * for one iteration only, because Valkey answers it before the client that woke it.
   */
  replied(): void {
    if (this.isDelivering) return;
    this.isDelivering = true;
    const deliver = () => this.deliver();
    nextIteration(this.isBlocked ? deliver : () => nextIteration(deliver));
    this.isBlocked = false;
  }

  /** Emits `timeout` when nothing was written or read for `timeoutMs`; 0 turns it off. Connecting does not count. */
  setTimeout(timeoutMs: number, listener?: () => void): this {
    if (!this.connecting) this.idle.set(timeoutMs);
    if (listener === undefined) return this;
    return timeoutMs === 0 ? this.off('timeout', listener) : this.once('timeout', listener);
  }

  private disconnect(): void {
    if (this.connection === null) return;
    this.connection.disconnect();
    this.replied();
  }

  private deliver(): void {
    const { connection } = this;
    this.isDelivering = false;
    if (connection === null || this.destroyed || this.paused) return;
    const replies = connection.read();
    if (replies !== null) {
      this.idle.touch();
      this.emit('data', replies);
    }
    if (connection.hasEnded) this.finish();
  }

  /** Emits `end`, then closes the socket: the connection has ended, and all replies are read. */
  private finish(): void {
    if (this.finishing) return;
    this.finishing = true;
    nextIteration(() => {
      if (this.destroyed) return;
      this.emit('end');
      this.destroy();
    });
  }
}
