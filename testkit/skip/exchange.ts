/** What one end of a connection is waiting for. */
import type { Socket } from 'node:net';
import { elapsedNow } from '../../runtime/true-timers.js';
import { PostgresSession } from './postgres.js';

/** How long a sign of work counts that may never be followed by anything, such as the last bytes from an unknown service. */
export const DOUBT_MS = 1000;

/** Node's private object behind a socket. */
interface Handle {
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly reading?: boolean;
  /** The connection under TLS. */
  readonly _parent?: Handle;
}

export type WatchedSocket = Socket & {
  readonly _handle: Handle | null;
  readonly _parent?: WatchedSocket | null;
  readonly _readableState: { readonly ended: boolean };
  readonly secureConnecting?: boolean;
};

/** Whether the response to an HTTP request has ended. After an upgrade, as to a WebSocket, the protocol is unknown. */
export type HasEnded = () => boolean | 'upgraded';

export class SocketEnd {
  /** With TLS, the socket that has the plain text. */
  socket: WatchedSocket;
  readonly isClient: boolean;
  /** The other end, if that is in this thread too. */
  peer: SocketEnd | undefined;
  postgres: PostgresSession | undefined;
  readonly requests = new Set<HasEnded>();
  /** Whether it has written since it has last read. */
  private isAsking = false;
  private writes = 0;
  /** In real time. */
  private quietFromMs = 0;

  constructor(socket: WatchedSocket, isClient: boolean) {
    this.socket = socket;
    this.isClient = isClient;
  }

  /** Something has happened that bytes may follow. */
  touch(): void {
    this.quietFromMs = elapsedNow() + DOUBT_MS;
  }

  /** The protocol says that nothing more will come. */
  settle(): void {
    this.isAsking = false;
    this.quietFromMs = 0;
  }

  wrote(chunk: string | Buffer): void {
    this.isAsking = this.isClient;
    // A request for TLS may come first.
    if (this.writes++ < 2 && this.isClient && !this.postgres && PostgresSession.beginsWith(chunk))
      this.postgres = new PostgresSession();
    else this.postgres?.wrote(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  }

  /** @param chunk - Null at the end. */
  read(chunk: Buffer | null): void {
    this.isAsking = false;
    if (chunk !== null) this.postgres?.read(chunk);
  }

  /** @returns `idle` only if that cannot change before the next read or write that JavaScript sees. */
  look(nowMs: number): 'waiting' | 'idle' | 'unsettled' {
    const { peer, requests, socket } = this;
    if (socket.destroyed) return 'idle';
    if (socket.connecting) return 'waiting';
    if (socket._readableState.ended) return 'idle';
    for (const hasEnded of requests) {
      const end = hasEnded();
      if (end) requests.delete(hasEnded);
      if (end === true && requests.size === 0 && peer === undefined) this.settle();
    }
    // Its reader has paused it.
    if (socket._handle?.reading === false && !socket.secureConnecting) return 'unsettled';
    if (peer === undefined) {
      const isAsking =
        requests.size > 0 || socket.secureConnecting || this.isAsking || this.postgres?.isAsking;
      return isAsking || nowMs < this.quietFromMs ? 'waiting' : 'idle';
    }
    // A server of this thread waits for timers too, so only what the system has yet to deliver counts.
    if (socket.secureConnecting) this.touch();
    if (nowMs < this.quietFromMs && this.isBehind(peer.socket)) return 'waiting';
    return socket.secureConnecting ? 'unsettled' : 'idle';
  }

  private isBehind(peer: WatchedSocket): boolean {
    const [own, other] = [this.socket, peer].map(({ _handle }) => _handle?._parent ?? _handle);
    return !other || peer.writableFinished || (own?.bytesRead ?? 0) < other.bytesWritten;
  }
}
