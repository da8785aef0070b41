/** A TLS socket as a client's transport: Node encrypts the replies, so they cannot go straight to the descriptor. */

import { copyBytes, ownBytes } from '../../protocol/bytes/byte-views.js';
import { SocketTransport } from './socket-transport.js';

export class TlsTransport extends SocketTransport {
  override readonly isSecure = true;

  /**
   * Node reports only in the next iteration of the event loop that it has written. So that the server's reply buffer
   * need not wait for it, replies are copied: next to encrypting them, that costs nothing.
   */
  override send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const isWaiting = this.unsentBytes > 0;
    // A slow client could keep any number of pools.
    const copy = isWaiting ? ownBytes(end - start) : Buffer.allocUnsafe(end - start);
    copyBytes(bytes, start, end, copy, 0);
    this.write(copy);
    return !isWaiting;
  }

  /** Node takes whatever it is given, so nothing is sent at once: the caller sends a copy and waits for its end. */
  override sendSome(): number {
    return 0;
  }

  protected override sendSomeOf(): number {
    return 0;
  }
}
