/** A WebSocket as a client's transport: its messages carry RESP, cut anywhere. */

import type net from 'node:net';
import type { WebSocket } from 'ws';
import { copied } from '../../protocol/bytes/byte-views.js';
import { hashOf } from '../acl/user.js';
import type { Client } from '../clients/state/client.js';
import { SocketTransport } from './socket-transport.js';

/** In both directions. A page can then give up on a huge reply before it has received all of it. */
export const MAX_MESSAGE_BYTES = 1024 * 1024;

export class WebSocketTransport extends SocketTransport {
  readonly isWebSocket = true;
  override readonly isSecure: boolean;
  /** Whether the client is logged in by its certificate. */
  isCertified = false;
  private readonly channel: WebSocket;
  private passwordHash = '';

  /** @param socket - The one under `channel`. */
  constructor(channel: WebSocket, socket: net.Socket, resume: (client: Client) => void) {
    super(socket, '', resume);
    this.channel = channel;
    this.isSecure = 'encrypted' in socket;
  }

  loggedIn(_name: string, password: string): void {
    this.passwordHash = hashOf(password);
    this.isCertified = false;
  }

  /** A forgotten tab must not outlast its login, although other clients do. */
  get isWithdrawn(): boolean {
    const { isAuthenticated, user } = this.client?.login ?? {};
    if (!isAuthenticated || !user) return false;
    if (!user.isOn) return true;
    return (
      !this.isCertified && !user.needsNoPassword && !user.passwords.includes(this.passwordHash)
    );
  }

  /** Replies are copied, as for TLS, so that the server's reply buffer need not wait for Node. */
  override send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const isWaiting = this.unsentBytes > 0;
    this.write(copied(bytes, start, end));
    return !isWaiting;
  }

  override sendSome(): number {
    return 0;
  }

  protected override sendSomeOf(): number {
    return 0;
  }

  protected override enqueue(bytes: Uint8Array, done?: () => void): void {
    let at = 0;
    for (; bytes.length - at > MAX_MESSAGE_BYTES; at += MAX_MESSAGE_BYTES) {
      this.channel.send(bytes.subarray(at, at + MAX_MESSAGE_BYTES));
    }
    this.channel.send(bytes.subarray(at), done);
  }

  override end(): void {
    this.writeJoined();
    this.channel.close();
    super.end();
  }

  override resumeReading(): void {
    this.channel.resume();
  }
}
