/** The console's two paths: `/` is the page, and `/resp` its WebSocket, over which it is a client like any other. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import { MAX_MESSAGE_BYTES } from '../network/web-socket-transport.js';
import type { Server } from '../server.js';
import { isKnownHost, isLocalUrl, knownOrigin, listedOrigins, readHost } from './origins.js';
import { Page } from './page.js';
import { type HttpResponse, plain } from './response.js';

export const UNKNOWN_HOST = plain(
  403,
  'Unknown host name: use an IP address, or add it to http-origins',
);
const UNKNOWN_ORIGIN = plain(403, 'Unknown origin: add it to http-origins');

export interface ConsoleOptions {
  /** The words of `http-origins`. */
  readonly origins: readonly string[];
  /** If given, each tab opens a further WebSocket, which is no client and lasts as long as the tab. */
  readonly tabOpened?: (socket: Socket) => void;
}

export class ConsoleRoutes {
  /** Does the handshakes of WebSockets. */
  private readonly upgrader: WebSocketServer;
  private readonly origins: readonly string[];
  private readonly tabOpened: ((socket: Socket) => void) | undefined;
  /** Read at once, before an upgrade can replace its file. */
  private readonly page = new Page();

  constructor({ origins, tabOpened }: ConsoleOptions) {
    this.origins = origins;
    this.tabOpened = tabOpened;
    const options = { noServer: true, clientTracking: false, maxPayload: MAX_MESSAGE_BYTES };
    this.upgrader = new WebSocketServer(options);
  }

  /** Null for a name that a stranger may control. */
  hostOf({ headers, socket }: IncomingMessage): URL | null {
    const host = readHost(headers.host, 'encrypted' in socket);
    return host !== null && isKnownHost(host, this.origins) ? host : null;
  }

  answer(request: IncomingMessage): HttpResponse {
    const host = this.hostOf(request);
    if (host === null) return UNKNOWN_HOST;
    const { html, policy } = this.page.served(
      listedOrigins(this.origins, host),
      this.tabOpened !== undefined,
    );
    const headers = {
      'Content-Type': 'text/html; charset=utf-8',
      'Content-Security-Policy': policy,
      'Referrer-Policy': 'no-referrer',
    };
    return { status: 200, body: html, headers };
  }

  /** Makes the connection a client, or returns the refusal. */
  upgrade(
    { clients, listener }: Server,
    request: IncomingMessage,
    head: Buffer,
  ): HttpResponse | null {
    const isTab = request.url === '/tab' && this.tabOpened !== undefined;
    if (!isTab && request.url !== '/resp') return plain(404, 'The WebSocket is at /resp');
    if (!isTab && clients.isClosed) return plain(503, 'The server is closed');
    const host = this.hostOf(request);
    if (host === null) return UNKNOWN_HOST;
    const origin = knownOrigin(request.headers.origin, host, this.origins);
    if (origin === null) return UNKNOWN_ORIGIN;
    // Behind a proxy, strangers have a local address. The names that their browser uses give them away.
    const mayBeLocal = isLocalUrl(host) && isLocalUrl(origin);
    const { socket } = request;
    this.upgrader.handleUpgrade(request, socket, head, (channel) => {
      // For a frame that is invalid or too large.
      channel.on('error', () => socket.destroy());
      if (isTab) this.tabOpened?.(socket);
      else listener.connections.acceptWebSocket(channel, socket, mayBeLocal);
    });
    return null;
  }
}
