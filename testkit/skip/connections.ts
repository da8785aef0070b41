/** Tells whether a socket of this thread waits for bytes. A look costs time only for those that were in use since the last. */
import channels from 'node:diagnostics_channel';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { ClientHttp2Stream } from 'node:http2';
import { type Server, Socket } from 'node:net';
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import { socketAccess } from '../../runtime/socket-access.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import { type HasEnded, SocketEnd, type WatchedSocket } from './exchange.js';

interface Message {
  readonly request: ClientRequest & { readonly upgrade?: unknown; readonly res?: Response | null };
  readonly socket: WatchedSocket & { readonly server: Server };
  readonly stream: ClientHttp2Stream;
}

type Response = IncomingMessage & { readonly upgrade: boolean };

/** The private field in which a socket keeps the callback of its option `onread`. Such a socket never calls `push`. */
const ON_READ = Object.getOwnPropertySymbols(new Socket()).find(
  ({ description }) => description === 'kBufferCb',
) as symbol;

export class AwaitedSockets {
  private readonly exchanges = new WeakMap<Socket, SocketEnd>();
  /** The open TCP sockets, by their own port and the other's. */
  private readonly byPorts = new Map<string, SocketEnd>();
  /** The servers of this thread at Unix sockets, by their paths. The system delivers to them immediately. */
  private readonly atPaths = new Map<string, Server>();
  private readonly paths = new WeakMap<SocketEnd, string>();
  private readonly inUse = new Set<SocketEnd>();
  private readonly withOnRead = new WeakSet<Socket>();
  private readonly endedFetches = new WeakSet<object>();
  /** Sessions of Postgres that have sent LISTEN. */
  private readonly listening = new Set<SocketEnd>();
  private readonly methods: readonly ReplacedMethod[];
  private readonly listeners: Readonly<Record<string, (message: Message) => unknown>> = {
    'net.server.socket': ({ socket }) => this.accept(socket),
    'undici:client:sendHeaders': ({ request, socket }) =>
      request.upgrade || this.expect(this.find(socket), () => this.endedFetches.has(request)),
    'undici:request:trailers': ({ request }) => this.endedFetches.add(request),
    'undici:request:error': ({ request }) => this.endedFetches.add(request),
    'http.client.request.created': ({ request }) =>
      request.once('socket', (socket) =>
        this.expect(this.find(socket as WatchedSocket), () =>
          request.res?.upgrade ? 'upgraded' : (request.res?.complete ?? request.destroyed),
        ),
      ),
    'http2.client.stream.start': ({ stream }) => {
      // The session shows only a proxy of its socket.
      const { localPort, remotePort } = stream.session?.socket ?? {};
      this.expect(this.byPorts.get(`${localPort} ${remotePort}`), () => stream.closed);
    },
  };

  /** @param open - The sockets that are connected already. */
  constructor(open: readonly Socket[]) {
    const on = (name: string, note: (one: SocketEnd, first: never) => void): ReplacedMethod =>
      new ReplacedMethod(Socket.prototype, name, (socket, [first]) => {
        const exchange = this.find(socket as WatchedSocket);
        if (exchange === undefined) return;
        this.use(exchange);
        note(exchange, first as never);
      });
    this.methods = [
      new ReplacedMethod(Socket.prototype, 'connect', (socket, args) =>
        this.connect(socket as WatchedSocket, args.flat()[0]),
      ),
      on('_write', (exchange, chunk) => this.wrote(exchange, chunk)),
      on('_writev', (exchange, parts: { chunk: string | Buffer }[]) => {
        for (const { chunk } of parts) this.wrote(exchange, chunk);
      }),
      on('_final', () => {}),
      on('_destroy', () => {}),
      on('push', (exchange, chunk) => this.read(exchange, chunk)),
    ];
    for (const socket of open) this.pair(this.watch(socket as WatchedSocket, true));
    for (const method of this.methods) method.install();
    for (const [name, listener] of Object.entries(this.listeners))
      channels.subscribe(name, listener as () => void);
    socketAccess.isDirect = false;
  }

  close(): void {
    for (const method of this.methods) method.restore();
    for (const [name, listener] of Object.entries(this.listeners))
      channels.unsubscribe(name, listener as () => void);
    socketAccess.isDirect = true;
  }

  /** @returns The address from which bytes are expected, if any. */
  awaited(): string | undefined {
    const nowMs = elapsedNow();
    for (const exchange of this.inUse) {
      const { socket } = exchange;
      const path = this.paths.get(exchange);
      // A socket that leads to a server in memory has methods of its own: see socket-link.ts.
      const isInMemory = Object.hasOwn(socket, '_write');
      if (isInMemory) this.exchanges.delete(socket);
      const isOwn = isInMemory || (path !== undefined && this.atPaths.get(path)?.listening);
      const state = isOwn ? 'idle' : exchange.look(nowMs);
      if (state === 'idle') this.inUse.delete(exchange);
      if (state !== 'waiting') continue;
      if (!exchange.isClient) return `a client of port ${socket.localPort}`;
      return (
        path ??
        (socket.remotePort ? `${socket.remoteAddress}:${socket.remotePort}` : 'a new connection')
      );
    }
    return undefined;
  }

  private connect(socket: WatchedSocket, target: unknown): void {
    const exchange = this.watch(socket, true);
    const path = typeof target === 'object' ? (target as { path?: unknown } | null)?.path : target;
    if (typeof path === 'string' && Number.isNaN(Number(path))) this.paths.set(exchange, path);
    this.use(exchange);
    socket.prependOnceListener('connect', () => {
      if (Object.hasOwn(socket, '_write')) return this.forget(exchange);
      this.pair(exchange);
      // Some servers speak first.
      this.use(exchange);
    });
  }

  private accept(socket: Message['socket']): void {
    const address = socket.server.address();
    if (typeof address === 'string') return void this.atPaths.set(address, socket.server);
    const exchange = this.watch(socket, false);
    this.pair(exchange);
    this.use(exchange);
  }

  private watch(socket: WatchedSocket, isClient: boolean): SocketEnd {
    const exchange = new SocketEnd(socket, isClient);
    this.exchanges.set(socket, exchange);
    socket.once('close', () => this.forget(exchange));
    this.followOnRead(socket);
    return exchange;
  }

  private followOnRead(socket: WatchedSocket): void {
    const onRead = Reflect.get(socket, ON_READ) as
      | ((length: number, bytes: Uint8Array) => unknown)
      | null;
    if (!onRead || this.withOnRead.has(socket)) return;
    this.withOnRead.add(socket);
    Reflect.set(socket, ON_READ, (length: number, bytes: Uint8Array) => {
      const exchange = this.find(socket);
      if (exchange !== undefined) {
        this.use(exchange);
        this.read(exchange, Buffer.from(bytes.buffer, bytes.byteOffset, length));
      }
      return onRead.call(socket, length, bytes);
    });
  }

  private forget(exchange: SocketEnd): void {
    if (this.exchanges.get(exchange.socket) === exchange) this.exchanges.delete(exchange.socket);
    this.inUse.delete(exchange);
    this.listening.delete(exchange);
  }

  private pair(exchange: SocketEnd): void {
    const { socket } = exchange;
    const { localPort, remotePort } = socket;
    if (!localPort || !remotePort) return;
    const key = `${localPort} ${remotePort}`;
    this.byPorts.set(key, exchange);
    socket.once('close', () => this.byPorts.get(key) === exchange && this.byPorts.delete(key));
    exchange.peer = this.byPorts.get(`${remotePort} ${localPort}`);
    if (exchange.peer) exchange.peer.peer = exchange;
  }

  /** A TLS socket may wrap one that was connected before. */
  private find(socket: WatchedSocket): SocketEnd | undefined {
    const exchange =
      this.exchanges.get(socket) ??
      (socket._parent ? this.exchanges.get(socket._parent) : undefined);
    if (exchange !== undefined && socket._parent && exchange.socket !== socket) {
      exchange.socket = socket;
      this.followOnRead(socket);
    }
    return exchange;
  }

  private use(exchange: SocketEnd): void {
    for (const one of exchange.peer ? [exchange, exchange.peer] : [exchange]) {
      one.touch();
      this.inUse.add(one);
    }
  }

  private wrote(exchange: SocketEnd, chunk: string | Buffer): void {
    exchange.wrote(chunk);
    if (exchange.postgres?.listens) this.listening.add(exchange);
  }

  private read(exchange: SocketEnd, chunk: Buffer | null): void {
    exchange.read(chunk);
    if (exchange.postgres?.isAnswered && !exchange.peer && this.listening.size === 0)
      exchange.settle();
  }

  private expect(exchange: SocketEnd | undefined, hasEnded: HasEnded): void {
    if (exchange === undefined) return;
    exchange.requests.add(hasEnded);
    this.use(exchange);
  }
}
