/**
 * A socket as a client's transport.
 *
 * Replies are written directly to the file descriptor, which is faster than writing to Node's stream. If the socket's
 * send buffer is full, the rest goes to the stream, and so do all replies until the stream has written everything.
 */

import type net from 'node:net';
import { NO_BYTES } from '../../protocol/bytes/byte-views.js';
import { GrowingBytes } from '../../protocol/bytes/growing-bytes.js';
import type { ReplyPart } from '../../protocol/reply-buffer.js';
import type { Client } from '../clients/state/client.js';
import type { Transport } from '../clients/state/transport.js';
import {
  descriptorOf,
  writeAtOnce,
  writePartsAtOnce,
  writeQueueBytesOf,
} from '../context/sockets.js';

/** Each write that waits in the stream takes heap, and holds on to its buffer. Beyond so many, short ones are joined. */
const MAX_WAITING_WRITES = 64;
const JOINED_BYTES = 64 * 1024;

/** `ip:port`, an IPv6 address in brackets. */
export function addressText(ip: string | undefined, port: number | undefined): string {
  if (ip === undefined) return '?:0';
  return ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`;
}

export class SocketTransport implements Transport {
  client: Client | null = null;
  readonly isSocket = true;
  readonly isSecure: boolean = false;
  readonly remoteAddress: string;
  readonly remoteIp: string;
  readonly socketPath: string;
  readonly fileDescriptor: number;
  readonly isUnixSocket: boolean;
  readonly socket: net.Socket;
  private readonly resumeClient: (client: Client) => void;
  private local: string | undefined;
  private waitingWrites = 0;
  /** Short replies that follow all that waits in the stream. */
  private joined: GrowingBytes | null = null;

  /**
   * @param path - Path of the Unix socket; empty for TCP.
   * @param resume - Runs the client's waiting requests.
   */
  constructor(socket: net.Socket, path: string, resume: (client: Client) => void) {
    this.resumeClient = resume;
    this.socket = socket;
    this.socketPath = path;
    this.isUnixSocket = path !== '';
    this.fileDescriptor = descriptorOf(socket);
    if (this.isUnixSocket) {
      // Valkey formats the path `PATH:0` like an IPv6 address with a port.
      this.remoteAddress = `[${path}:0]:0`;
      this.local = this.remoteAddress;
      this.remoteIp = '';
      return;
    }
    this.remoteIp = socket.remoteAddress ?? '';
    this.remoteAddress = addressText(socket.remoteAddress, socket.remotePort);
  }

  /** Read when it is first needed, which for most connections is never. */
  get localAddress(): string {
    this.local ??= addressText(this.socket.localAddress, this.socket.localPort);
    return this.local;
  }

  get unsentBytes(): number {
    return this.socket.writableLength + (this.joined?.used ?? 0);
  }

  get writeQueueBytes(): number {
    return writeQueueBytesOf(this.socket);
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const from = start + this.sendSome(bytes, start, end);
    if (from === end) return true;
    this.write(bytes.subarray(from, end));
    return this.unsentBytes === 0;
  }

  protected write(bytes: Uint8Array): void {
    this.waitingWrites = this.unsentBytes === 0 ? 0 : this.waitingWrites + 1;
    if (this.waitingWrites <= MAX_WAITING_WRITES || bytes.length >= JOINED_BYTES) {
      this.writeJoined();
      this.enqueue(bytes);
      return;
    }
    if (this.joined === null) {
      const joined = new GrowingBytes(bytes.length);
      this.joined = joined;
      this.socket.write(NO_BYTES, () => this.joined === joined && this.writeJoined());
    }
    this.joined.copy(bytes, 0, bytes.length);
    if (this.joined.used >= JOINED_BYTES) this.writeJoined();
  }

  /** Hands bytes to the stream. @param done - Called when they are no longer needed, also if the connection has closed. */
  protected enqueue(bytes: Uint8Array, done?: () => void): void {
    this.socket.write(bytes, done);
  }

  protected writeJoined(): void {
    const { joined, socket } = this;
    this.joined = null;
    if (joined !== null && !socket.destroyed) this.enqueue(joined.bytes.subarray(0, joined.used));
  }

  sendSome(bytes: Uint8Array, start: number, end: number): number {
    if (this.joined !== null) return 0;
    return writeAtOnce(this.socket, this.fileDescriptor, bytes, start, end);
  }

  sendAll(parts: readonly ReplyPart[]): void {
    this.writeJoined();
    // The stream of a replica comes part by part, and is paced by a `done` that waits for the event loop.
    let written = parts.length > 1 ? this.sendSomeOf(parts) : 0;
    let whole = 0;
    for (const { bytes } of parts) {
      if (written === 0 || written < bytes.length) break;
      written -= bytes.length;
      whole++;
    }
    if (whole < parts.length) this.enqueueAll(parts.slice(whole), written);
    for (let i = 0; i < whole; i++) parts[i]?.done?.();
  }

  /** As `sendSome`. */
  protected sendSomeOf(parts: readonly ReplyPart[]): number {
    return writePartsAtOnce(this.socket, this.fileDescriptor, parts);
  }

  /** @param start - Where the unwritten bytes of the first part begin. */
  private enqueueAll(parts: readonly ReplyPart[], start: number): void {
    this.socket.cork();
    for (const [i, { bytes, done }] of parts.entries())
      this.enqueue(i === 0 && start > 0 ? bytes.subarray(start) : bytes, done);
    this.socket.uncork();
  }

  disableNoDelay(): void {
    this.socket.setNoDelay(false);
  }

  destroy(): void {
    this.socket.destroy();
  }

  end(): void {
    this.writeJoined();
    this.socket.end(() => this.socket.destroy());
  }

  /** Leaves it to the peer to close the socket, which does not keep the process alive meanwhile. */
  closeAfterPeer(): void {
    this.socket.once('end', () => this.destroy());
    this.socket.unref().resume();
  }

  resumeRequests(): void {
    if (this.client) this.resumeClient(this.client);
  }

  resumeReading(): void {
    this.socket.resume();
  }
}
