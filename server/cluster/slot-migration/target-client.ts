/** Represents the connection to a migration's target as a client, for CLIENT LIST and CLIENT KILL. */
import type net from 'node:net';
import { ProcessTransport } from '../../clients/process-transport.js';
import type { ExportLink } from './link.js';

export class TargetTransport extends ProcessTransport {
  override readonly remoteAddress: string;
  override readonly localAddress: string;
  override readonly remoteIp: string;
  override readonly isSocket = true;

  private readonly link: ExportLink;

  constructor(link: ExportLink, socket: net.Socket) {
    super();
    this.link = link;
    this.remoteIp = socket.remoteAddress ?? '';
    this.remoteAddress = `${this.remoteIp}:${socket.remotePort}`;
    this.localAddress = `${socket.localAddress}:${socket.localPort}`;
  }

  override get unsentBytes(): number {
    return this.link.unsentBytes;
  }

  /** The target sends no requests as a client, so there are no replies. */
  send(): boolean {
    return true;
  }

  destroy(): void {
    this.link.close();
  }

  end(): void {
    this.link.close();
  }
}
