/** A WebSocket as a client's transport: its messages carry RESP, cut anywhere. */
import type net from 'node:net';
import type { WebSocket } from 'ws';
import type { ReplyPart } from '../../protocol/reply-buffer.js';
import type { Client } from '../clients/state/client.js';
import { SocketTransport } from './socket-transport.js';

/** In both directions. A page can then give up on a huge reply before it has received all of it. */
export const MAX_MESSAGE_BYTES = 1024 * 1024;

export class WebSocketTransport extends SocketTransport {
  readonly isWebSocket = true;
  override readonly isSecure: boolean;
  private readonly channel: WebSocket;

  /** @param socket - The one under `channel`. */
  constructor(channel: WebSocket, socket: net.Socket, resume: (client: Client) => void) {
    super(socket, '', resume);
    this.channel = channel;
    this.isSecure = 'encrypted' in socket;
  }

  override get unsentBytes(): number {
    return this.channel.bufferedAmount;
  }

  /** Replies are copied, as for TLS, so that the server's reply buffer need not wait for Node. */
  override send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const isWaiting = this.unsentBytes > 0;
    this.sendMessages(Buffer.from(bytes.subarray(start, end)));
    return !isWaiting;
  }

  override sendSome(): number {
    return 0;
  }

  override sendAll(parts: readonly ReplyPart[]): void {
    this.socket.cork();
    for (const { bytes, done } of parts) this.sendMessages(bytes, done);
    this.socket.uncork();
  }

  /** @param done - Called when the bytes are no longer needed, also if the connection has closed. */
  private sendMessages(bytes: Uint8Array, done?: () => void): void {
    let at = 0;
    for (; bytes.length - at > MAX_MESSAGE_BYTES; at += MAX_MESSAGE_BYTES) {
      this.channel.send(bytes.subarray(at, at + MAX_MESSAGE_BYTES));
    }
    this.channel.send(bytes.subarray(at), done);
  }

  override end(): void {
    this.channel.close();
    super.end();
  }

  override resumeReading(): void {
    this.channel.resume();
  }
}
