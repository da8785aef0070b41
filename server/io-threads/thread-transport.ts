/**
 * A connection that an I/O thread reads and writes, as the transport of its client in the engine.
 *
 * Replies are copied into the ring to the thread. There is never more than a window of them under way for one client:
 * the rest waits here, as parts that are not copied before, until the thread has written what it has.
 */

import { ByteQueue } from '../../protocol/bytes/byte-queue.js';
import { copied } from '../../protocol/bytes/byte-views.js';
import type { ReplyPart } from '../../protocol/reply-buffer.js';
import type { Client } from '../clients/state/client.js';
import type { ThreadedConnection, ThreadedConnectionEvents } from '../network/connections.js';
import { addressText } from '../network/socket-transport.js';
import type { Turns } from '../network/turns.js';
import { type AcceptedConnection, FromThread, MAX_MESSAGE_BYTES, ToThread } from './link.js';
import type { MessageSender } from './message-sender.js';

/** The most that is under way to one client. In bytes. */
const WINDOW_BYTES = 256 * 1024;

/** What all threads have done, for INFO. */
export interface ThreadStats {
  reads: number;
  writes: number;
  /** The number of TLS handshakes. */
  handshakes: number;
}

/** What the connections of one thread share. */
export interface TransportParts {
  readonly turns: Turns;
  readonly events: ThreadedConnectionEvents;
  readonly sender: MessageSender;
  /** See `LinkMemory.accepted`. */
  readonly accepted: Int32Array;
  /** Connections with replies that wait until there is room for messages. */
  readonly stalled: Set<ThreadTransport>;
  readonly stats: ThreadStats;
}

export class ThreadTransport implements ThreadedConnection {
  client: Client | null = null;
  readonly isSocket = true;
  readonly isUnixSocket = false;
  readonly socketPath = '';
  readonly isSecure: boolean;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly remoteIp: string;
  readonly remotePort: number;
  readonly fileDescriptor: number;

  private readonly parts: TransportParts;
  private readonly number: number;
  /** Whether the thread has the connection. Nothing may be sent there after it said that it has not. */
  private isOpen = true;
  /** Bytes sent to the thread, modulo 2^32, as `accepted` counts. */
  private sent: number;
  /** The replies that wait for the thread. Of the first part, only the bytes from `waitingFrom` on are left. */
  private readonly waiting = new ByteQueue();
  private waitingFrom = 0;
  /** Whether the thread was asked to say when it has written all. */
  private isConfirming = false;
  private isEnding = false;
  private isDestroyed = false;
  private isReadingPaused = false;
  /** Whether `closed` was reported. */
  private hasLeft = false;

  constructor(parts: TransportParts, number: number, accepted: AcceptedConnection) {
    this.parts = parts;
    this.number = number;
    this.sent = parts.accepted[number] as number;
    this.isSecure = accepted.isSecure;
    this.fileDescriptor = accepted.descriptor;
    this.remoteIp = accepted.remoteAddress;
    this.remotePort = accepted.remotePort;
    this.remoteAddress = addressText(accepted.remoteAddress, accepted.remotePort);
    this.localAddress = addressText(accepted.localAddress, accepted.localPort);
  }

  /** Bytes sent to the thread that the network has not accepted yet. */
  private get underWay(): number {
    return (this.sent - Atomics.load(this.parts.accepted, this.number)) >>> 0;
  }

  get unsentBytes(): number {
    return this.isDestroyed ? 0 : this.waiting.byteLength - this.waitingFrom + this.underWay;
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const underWay = this.underWay;
    const from = start + this.sendSome(bytes, start, end);
    if (from < end) this.wait({ bytes: copied(bytes, from, end) });
    // The caller need not keep the bytes, and so does not look at the limits for what is not sent.
    if (underWay > 0) this.parts.events.behind(this);
    return true;
  }

  sendSome(bytes: Uint8Array, start: number, end: number): number {
    this.parts.stats.writes++;
    if (!this.isOpen || this.waiting.chunkCount > 0 || this.parts.sender.isBlocked) return 0;
    const length = Math.min(end - start, WINDOW_BYTES - this.underWay);
    if (length <= 0) return 0;
    this.parts.sender.send(ToThread.data, this.number, bytes, start, start + length);
    this.sent = (this.sent + length) | 0;
    return length;
  }

  sendAll(parts: readonly ReplyPart[]): void {
    this.parts.stats.writes++;
    for (const part of parts) this.wait(part);
  }

  private wait(part: ReplyPart): void {
    if (this.isDestroyed) return part.done?.();
    const isFirst = this.waiting.chunkCount === 0;
    this.waiting.push(part);
    if (isFirst) this.sendOn();
  }

  /** Sends as much as may be under way of what waits. */
  sendOn(): void {
    const { parts, waiting } = this;
    if (!this.isOpen) return;
    while (waiting.chunkCount > 0) {
      if (parts.sender.isBlocked) {
        parts.stalled.add(this);
        return;
      }
      const { bytes, done } = waiting.peek() as ReplyPart;
      const room = Math.min(WINDOW_BYTES - this.underWay, MAX_MESSAGE_BYTES);
      if (room <= 0) return this.confirm();
      const end = Math.min(bytes.length, this.waitingFrom + room);
      parts.sender.send(ToThread.data, this.number, bytes, this.waitingFrom, end);
      const length = end - this.waitingFrom;
      this.sent = (this.sent + length) | 0;
      this.waitingFrom = end;
      if (end < bytes.length) continue;
      waiting.shift();
      this.waitingFrom = 0;
      done?.();
    }
    if (this.isEnding) this.tellEnd();
  }

  /** Asks the thread to say when it has written all. */
  private confirm(): void {
    if (this.isConfirming) return;
    this.isConfirming = true;
    this.tell(ToThread.confirm);
  }

  private tell(kind: number, text = ''): void {
    if (this.isOpen) this.parts.sender.send(kind, this.number, Buffer.from(text));
  }

  destroy(): void {
    if (this.isDestroyed) return;
    this.isDestroyed = true;
    this.dropWaiting();
    this.tell(ToThread.destroy);
    this.leave();
  }

  end(): void {
    if (this.isEnding) return;
    this.isEnding = true;
    if (this.waiting.chunkCount === 0) this.tellEnd();
  }

  private tellEnd(): void {
    this.tell(ToThread.end);
    this.leave();
  }

  private leave(): void {
    if (this.hasLeft) return;
    this.hasLeft = true;
    this.parts.events.closed(this);
  }

  disableNoDelay(): void {
    this.tell(ToThread.disableNoDelay);
  }

  keepAlive(seconds: number): void {
    this.tell(ToThread.keepAlive, String(seconds));
  }

  resumeRequests(): void {
    if (this.client) this.parts.turns.resume(this.client);
  }

  resumeReading(): void {
    if (this.isReadingPaused) this.tell(ToThread.resumeReading);
    this.isReadingPaused = false;
  }

  /** The thread says something; `bytes[start, end)` belong to the message. */
  hear(kind: number, bytes: Buffer, start: number, end: number): void {
    if (kind === FromThread.data) return this.receive(bytes, start, end);
    const { events, stats } = this.parts;
    if (kind === FromThread.written) {
      this.isConfirming = false;
      this.sendOn();
    } else if (kind === FromThread.secured) {
      stats.handshakes++;
      events.secured(this, JSON.parse(bytes.toString('utf8', start, end)));
    } else if (kind === FromThread.ended) {
      events.ended(this);
      this.end();
    } else if (kind === FromThread.failed) events.failed(this, bytes.toString('utf8', start, end));
  }

  private receive(bytes: Buffer, start: number, end: number): void {
    const { client } = this;
    if (client === null || client.closed) return;
    const { stats, turns } = this.parts;
    stats.reads++;
    const length = end - start;
    turns.receive(client, bytes, end, start);
    const readsOn = turns.roundRobin.readsOn(client, length >= MAX_MESSAGE_BYTES);
    if (readsOn || this.isReadingPaused) return;
    this.isReadingPaused = true;
    this.tell(ToThread.pauseReading);
  }

  /** The thread has closed the connection. */
  closed(): void {
    this.isOpen = false;
    this.isDestroyed = true;
    this.dropWaiting();
    this.leave();
  }

  private dropWaiting(): void {
    this.parts.stalled.delete(this);
    this.waitingFrom = 0;
    this.waiting.clear();
  }
}
