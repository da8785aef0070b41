/** What the operating system does for sockets, done for the in-memory connections of one server. */
import { MAX_TIMER_MS, runSoon } from '../../runtime/clock.js';
import { startTimer } from '../../runtime/true-timers.js';
import type { Server } from '../../server/server.js';

const LOOPBACKS = new WeakMap<Server, Loopback>();

/** Consecutive writes of one connection. */
interface Batch {
  readonly sender: object;
  readonly chunks: Uint8Array[];
}

export class Loopback {
  private readonly server: Server;
  /** The last batch that is waiting; null when none is. */
  private last: Batch | null = null;
  /** The connections that keep the process alive. */
  private readonly holders = new Set<object>();
  private cancelHold: (() => void) | null = null;
  private isHoldAllowed = true;

  private constructor(server: Server) {
    this.server = server;
  }

  static of(server: Server): Loopback {
    return LOOPBACKS.getOrInsertComputed(server, () => new Loopback(server));
  }

  /** Whether everything that was written has arrived. */
  get isIdle(): boolean {
    return this.last === null;
  }

  /**
   * Delivers bytes in the next iteration of the event loop, or just before a test advances the clock. The writes of all
   * connections arrive in the order in which they were made.
   */
  send(sender: object, bytes: Uint8Array, arrive: (bytes: Uint8Array) => void): void {
    if (this.last?.sender === sender) return void this.last.chunks.push(bytes);
    const batch = { sender, chunks: [bytes] };
    this.last = batch;
    runSoon(this.server.context.clock, () => {
      if (this.last === batch) this.last = null;
      arrive(batch.chunks.length === 1 ? bytes : Buffer.concat(batch.chunks));
    });
  }

  /** Sets whether a connection keeps the process alive. */
  hold(connection: object, isHeld: boolean): void {
    if (isHeld) this.holders.add(connection);
    else this.holders.delete(connection);
    this.updateHold();
  }

  /** Stops all connections from keeping the process alive, so that a client that the tests left open does not. */
  release(): void {
    this.isHoldAllowed = false;
    this.updateHold();
  }

  private updateHold(): void {
    if (this.isHoldAllowed && this.holders.size > 0) {
      this.cancelHold ??= startTimer(() => {}, MAX_TIMER_MS, true);
      return;
    }
    this.cancelHold?.();
    this.cancelHold = null;
  }
}
