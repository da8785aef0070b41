/**
 * A socket as a client's transport.
 *
 * Replies are written directly to the file descriptor, which is faster than writing to Node's stream. If the socket's
 * send buffer is full, the rest goes to the stream, and so do all replies until the stream has written everything.
 */
import { writeSync } from 'node:fs';
import type net from 'node:net';
import type { ReplyPart } from '../../protocol/reply-buffer.js';
import type { Client } from '../clients/state/client.js';
import type { Transport } from '../clients/state/transport.js';

/** Node's private object behind a socket. */
interface SocketHandle {
  readonly fd?: number;
  /** Makes the handle read into a given buffer. */
  readonly useUserBuffer?: unknown;
}

export interface WithHandle {
  _handle: SocketHandle | null;
}

/** Returns the handle of a socket; null if it is closed, or the runtime has no such handles. */
export function handleOf(socket: net.Socket | net.Server): SocketHandle | null {
  const { _handle: handle } = socket as unknown as WithHandle;
  return handle?.useUserBuffer === undefined ? null : handle;
}

/**
 * Writes as much of `bytes[start, end)` as the system takes now, and returns how much that is.
 *
 * @param descriptor - Of the socket, which must not have TLS; -1 if it has none.
 */
export function writeAtOnce(
  socket: net.Socket,
  descriptor: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): number {
  const { _handle: handle } = socket as unknown as WithHandle;
  // After the handle is closed, another file may have the same descriptor.
  if (handle === null || descriptor < 0 || socket.writableLength > 0) return 0;
  try {
    // Tests of users may replace `fs` by a mock that returns undefined.
    return writeSync(descriptor, bytes, start, end - start) || 0;
  } catch {
    // The send buffer is full, or the connection is broken: the stream handles both.
    return 0;
  }
}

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
  readonly localAddress: string;
  readonly remoteIp: string;
  readonly socketPath: string;
  readonly fileDescriptor: number;
  readonly isUnixSocket: boolean;
  protected readonly socket: net.Socket;
  private readonly resumeClient: (client: Client) => void;

  /**
   * @param path - Path of the Unix socket; empty for TCP.
   * @param resume - Runs the client's waiting requests.
   */
  constructor(socket: net.Socket, path: string, resume: (client: Client) => void) {
    this.resumeClient = resume;
    this.socket = socket;
    this.socketPath = path;
    this.isUnixSocket = path !== '';
    this.fileDescriptor = handleOf(socket)?.fd ?? -1;
    if (this.isUnixSocket) {
      // The real server formats the path `PATH:0` like an IPv6 address with a port.
      this.remoteAddress = `[${path}:0]:0`;
      this.localAddress = this.remoteAddress;
      this.remoteIp = '';
      return;
    }
    this.remoteIp = socket.remoteAddress ?? '';
    this.remoteAddress = addressText(socket.remoteAddress, socket.remotePort);
    this.localAddress = addressText(socket.localAddress, socket.localPort);
  }

  get unsentBytes(): number {
    return this.socket.writableLength;
  }

  send(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const from = start + this.sendSome(bytes, start, end);
    if (from === end) return true;
    this.socket.write(bytes.subarray(from, end));
    return this.socket.writableLength === 0;
  }

  sendSome(bytes: Uint8Array, start: number, end: number): number {
    return writeAtOnce(this.socket, this.fileDescriptor, bytes, start, end);
  }

  sendAll(parts: readonly ReplyPart[]): void {
    this.socket.cork();
    for (const { bytes, done } of parts) this.socket.write(bytes, done);
    this.socket.uncork();
  }

  gatherPackets(): void {
    this.socket.setNoDelay(false);
  }

  destroy(): void {
    this.socket.destroy();
  }

  end(): void {
    this.socket.end(() => this.socket.destroy());
  }

  resumeRequests(): void {
    if (this.client) this.resumeClient(this.client);
  }

  resumeReading(): void {
    this.socket.resume();
  }
}
