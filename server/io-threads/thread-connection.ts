/** A connection in the I/O thread that reads and writes it. */

import type net from 'node:net';
import { copied } from '../../protocol/bytes/byte-views.js';
import { keepAlive } from '../../runtime/keep-alive.js';
import { readInto } from '../context/sockets.js';
import { SocketTransport } from '../network/socket-transport.js';
import { TlsTransport } from '../network/tls-transport.js';
import { tlsErrorText } from '../tls/error-text.js';
import { FromThread, ToThread } from './link.js';
import type { MessageSender } from './message-sender.js';

/** What the connections of a thread share. */
export interface ThreadParts {
  readonly sender: MessageSender;
  /** See `LinkMemory.accepted`. */
  readonly accepted: Int32Array;
  /** For reads of all connections: what was read is sent to the engine before the next read. */
  readonly readBuffer: Buffer;
  /** Connections that are not read until there is room for more messages. */
  readonly stalled: Set<ThreadConnection>;
}

export class ThreadConnection {
  readonly number: number;
  private readonly parts: ThreadParts;
  private transport: SocketTransport | null = null;
  private socket: net.Socket | null = null;
  /** Whether the engine wants no more requests for now. */
  private isPaused = false;
  private mustConfirm = false;
  private isClosed = false;

  constructor(parts: ThreadParts, number: number) {
    this.parts = parts;
    this.number = number;
  }

  /** Reads and writes this connection from now on. */
  serve(socket: net.Socket): void {
    this.follow(socket, new SocketTransport(socket, '', () => {}));
  }

  /** Only watches whether the engine closes the connection. */
  beginHandshake(accepted: net.Socket): void {
    this.socket = accepted;
  }

  /** As `serve`, for a socket with TLS. */
  serveSecure(socket: net.Socket): void {
    this.follow(socket, new TlsTransport(socket, '', () => {}));
  }

  private follow(socket: net.Socket, transport: SocketTransport): void {
    this.socket = socket;
    this.transport = transport;
    readInto(this.parts.readBuffer, socket, (bytes, end) => this.receive(bytes, end));
    // The engine ends this side when it has answered all requests.
    socket.allowHalfOpen = true;
    socket.on('end', () => this.tell(FromThread.ended));
    socket.on('error', (error) => this.tell(FromThread.failed, tlsErrorText(error)));
    socket.on('close', () => this.closed());
    socket.resume();
  }

  /** @param text - For the log. */
  tell(kind: number, text = ''): void {
    if (!this.isClosed) this.parts.sender.send(kind, this.number, Buffer.from(text));
  }

  /** The connection is closed, or was never made. */
  closed(): void {
    if (this.isClosed) return;
    this.parts.stalled.delete(this);
    this.tell(FromThread.closed);
    this.isClosed = true;
  }

  /** Does what the engine says; `bytes[start, end)` belong to the message. */
  obey(kind: number, bytes: Buffer, start: number, end: number): void {
    // The engine may not know that yet.
    if (this.isClosed) return;
    if (kind === ToThread.data) return this.write(bytes, start, end);
    const { socket, transport } = this;
    if (kind === ToThread.confirm) this.confirm();
    else if (kind === ToThread.end) transport?.end();
    else if (kind === ToThread.destroy) socket?.destroy();
    else if (kind === ToThread.disableNoDelay) transport?.disableNoDelay();
    else if (kind === ToThread.keepAlive) {
      if (socket) keepAlive(socket, Number(bytes.toString('latin1', start, end)));
    } else if (kind === ToThread.pauseReading) {
      this.isPaused = true;
      socket?.pause();
    } else if (kind === ToThread.resumeReading) {
      this.isPaused = false;
      this.readOn();
    }
  }

  /** Reads again, or when there is room for messages. */
  readOn(): void {
    const { sender, stalled } = this.parts;
    if (this.isPaused) return;
    if (sender.isBlocked) stalled.add(this);
    else this.socket?.resume();
  }

  /** Sends what was read to the engine. Returns false to pause reading. */
  private receive(bytes: Uint8Array, count: number): boolean {
    const { sender, stalled } = this.parts;
    sender.send(FromThread.data, this.number, bytes, 0, count);
    if (sender.isBlocked) stalled.add(this);
    return !sender.isBlocked && !this.isPaused;
  }

  private write(bytes: Buffer, start: number, end: number): void {
    const { socket, transport } = this;
    if (socket === null || transport === null) return;
    const from = start + transport.sendSome(bytes, start, end);
    this.countAccepted(from - start);
    if (from === end) return;
    const rest = copied(bytes, from, end);
    socket.write(rest, () => {
      this.countAccepted(rest.length);
      if (this.mustConfirm) this.confirm();
    });
  }

  /** Tells the engine when all is written. */
  private confirm(): void {
    this.mustConfirm = this.socket !== null && this.socket.writableLength > 0;
    if (!this.mustConfirm) this.tell(FromThread.written);
  }

  private countAccepted(bytes: number): void {
    const { accepted } = this.parts;
    if (this.isClosed) return;
    Atomics.store(accepted, this.number, ((accepted[this.number] as number) + bytes) | 0);
  }
}
