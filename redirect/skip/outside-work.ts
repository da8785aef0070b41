/** Tells whether this thread waits for anything but its timers. When in doubt, it says so. */
import { AsyncResource, asyncWrapProviders } from 'node:async_hooks';
import channels from 'node:diagnostics_channel';
import { Socket } from 'node:net';
import { elapsedNow } from '../../runtime/true-timers.js';
import { ReplacedMethod } from '../replaced-method.js';

/** Node lists its requests to the system, as for files and lookups, and the children that it waits for. */
const LISTED_WORK = /Req|ConnectWrap|WriteWrap|ShutdownWrap|SendWrap|ProcessWrap/;
/** The resources that Node's JavaScript creates. Any other type that Node does not name is an add-on's. */
const OF_JAVASCRIPT = /^(Timeout|Immediate|TickObject|Microtask|PROMISE)$/;
/** An answer may arrive in parts. */
const AFTER_ANSWER_MS = 20;
/** How long a sign of work counts that may never be followed by anything, such as a new connection without a request. */
const DOUBT_MS = 1000;
const ADD_ON_DOUBT_MS = 10_000;

/** What a socket that this thread has opened is waiting for. */
interface Exchange {
  /** Whether it has written since it has last read. */
  isAsking: boolean;
  /** Its writes, less its reads. */
  unanswered: number;
  /** In real time. */
  quietFromMs: number;
}

interface Message {
  readonly request: { readonly origin?: unknown; readonly socket?: Socket };
  readonly response?: { once(event: 'close', listener: () => void): unknown };
  readonly socket: Socket;
  readonly stream: { readonly session?: { readonly socket: Socket } };
}

export class OutsideWork {
  /** Work in other threads, by its async ID, and the real time until which it counts. */
  private readonly jobs = new Map<number, number>();
  /** Each returns whether its resource is busy, or undefined once that is gone. */
  private readonly probes = new Set<() => boolean | undefined>();
  private readonly exchanges = new Map<Socket, Exchange>();
  private readonly accepted = new Set<Socket>();
  /** HTTP requests and streams whose response has not ended, with their sockets. */
  private readonly requests = new Map<object, Socket>();
  /** A runner's worker has one to its parent. */
  private readonly ownPorts = countOf('MessagePort', process.getActiveResourcesInfo());
  private compilations = 0;
  private readonly methods: readonly ReplacedMethod[];
  private readonly listeners: Readonly<Record<string, (message: Message) => unknown>> = {
    'net.server.socket': ({ socket }) =>
      this.accepted.add(socket.once('close', () => this.accepted.delete(socket))),
    'undici:client:sendHeaders': ({ request, socket }) => this.requests.set(request, socket),
    'undici:request:trailers': ({ request }) => this.requests.delete(request),
    'undici:request:error': ({ request }) => this.requests.delete(request),
    'http.client.response.finish': ({ request, response }) => {
      if (request.socket) this.requests.set(request, request.socket);
      response?.once('close', () => this.requests.delete(request));
    },
    'http2.client.stream.created': ({ stream }) =>
      stream.session && this.requests.set(stream, stream.session.socket),
    'http2.client.stream.close': ({ stream }) => this.requests.delete(stream),
  };

  /** @param open - The sockets that are connected already. */
  constructor(open: readonly Socket[], realm: { readonly WebAssembly: object }) {
    for (const socket of open) this.watch(socket, 0);
    const onSocket = (name: string, note: (socket: Socket) => void): ReplacedMethod =>
      new ReplacedMethod(Socket.prototype, name, (socket) => void note(socket as Socket));
    const counted = (name: string): ReplacedMethod =>
      new ReplacedMethod(realm.WebAssembly, name, (self, args, original) => {
        this.compilations++;
        return (Reflect.apply(original, self, args) as Promise<unknown>).finally(
          () => this.compilations--,
        );
      });
    this.methods = [
      onSocket('connect', (socket) => this.watch(socket, DOUBT_MS)),
      onSocket('_write', (socket) => this.note(socket, true)),
      onSocket('_writev', (socket) => this.note(socket, true)),
      onSocket('push', (socket) => this.note(socket, false)),
      counted('compile'),
      counted('instantiate'),
    ];
    for (const method of this.methods) method.install();
    for (const [name, listener] of Object.entries(this.listeners))
      channels.subscribe(name, listener as () => void);
  }

  close(): void {
    for (const method of this.methods) method.restore();
    for (const [name, listener] of Object.entries(this.listeners))
      channels.unsubscribe(name, listener as () => void);
  }

  /** Call it for each new async resource. */
  began(id: number, type: string, resource: object): void {
    if (OF_JAVASCRIPT.test(type) || resource instanceof AsyncResource) return;
    const { run } = resource as { run?: () => unknown };
    if (!(type in asyncWrapProviders)) this.jobs.set(id, elapsedNow() + ADD_ON_DOUBT_MS);
    else if (type === 'QUERYWRAP') this.jobs.set(id, elapsedNow() + ADD_ON_DOUBT_MS);
    else if (type === 'ZLIB')
      this.probe(resource as { buffer?: unknown; close?: unknown }, ({ buffer }) =>
        Boolean(buffer),
      );
    else if (type === 'WORKER')
      this.probe(resource as { hasRef(): boolean }, (one) => one.hasRef());
    else if (type.endsWith('REQUEST') && run !== undefined) {
      // A job of `crypto` returns its result in an array, unless it runs in the thread pool.
      const watched = (): unknown => {
        const result = run.call(resource);
        if (!Array.isArray(result)) this.jobs.set(id, Number.POSITIVE_INFINITY);
        return result;
      };
      Object.assign(resource, { run: watched });
    }
  }

  /** Call it before each callback. */
  calledBack(id: number): void {
    this.jobs.delete(id);
  }

  /** @param listed - The result of `process.getActiveResourcesInfo`. */
  isUnderWay(listed: readonly string[]): boolean {
    if (this.compilations > 0 || listed.some((name) => LISTED_WORK.test(name))) return true;
    if (countOf('MessagePort', listed) > this.ownPorts) return true;
    const nowMs = elapsedNow();
    for (const [id, untilMs] of this.jobs) {
      if (nowMs < untilMs) return true;
      this.jobs.delete(id);
    }
    for (const probe of this.probes) {
      const isBusy = probe();
      if (isBusy) return true;
      if (isBusy === undefined) this.probes.delete(probe);
    }
    for (const [request, socket] of this.requests) {
      if (socket.destroyed ?? true) this.requests.delete(request);
      else if (this.peerOf(socket) === undefined) return true;
    }
    return this.exchanges
      .entries()
      .some(([socket, exchange]) => this.isWaiting(socket, exchange, nowMs));
  }

  private isWaiting(socket: Socket, { isAsking, quietFromMs }: Exchange, nowMs: number): boolean {
    if (socket.destroyed) return !this.exchanges.delete(socket);
    // A socket that leads to a server in memory has methods of its own: see socket-link.ts.
    if (Object.hasOwn(socket, '_write')) return false;
    const peer = this.peerOf(socket);
    if (peer === undefined) return socket.connecting || isAsking || nowMs < quietFromMs;
    // A server of this thread waits for timers too. But the system may hold bytes back.
    if ('encrypted' in socket) return nowMs < quietFromMs;
    return peer.bytesRead < socket.bytesWritten || socket.bytesRead < peer.bytesWritten;
  }

  private peerOf({ localPort, remotePort }: Socket): Socket | undefined {
    return this.accepted
      .values()
      .find((one) => one.remotePort === localPort && one.localPort === remotePort);
  }

  private probe<T extends object>(resource: T, isBusy: (resource: T) => boolean): void {
    const weak = new WeakRef(resource);
    this.probes.add(() => {
      const one = weak.deref();
      return one && isBusy(one) === true;
    });
  }

  /** @param doubtMs - Some servers speak first, and a handshake of TLS is no write. */
  private watch(socket: Socket, doubtMs: number): void {
    const exchange = { isAsking: false, unanswered: 0, quietFromMs: 0 };
    this.exchanges.set(socket, exchange);
    socket.once('connect', () => (exchange.quietFromMs = elapsedNow() + doubtMs));
    socket.once('close', () => socket.destroyed && this.exchanges.delete(socket));
  }

  private note(socket: Socket, isWrite: boolean): void {
    const parent = (socket as { _parent?: Socket | null })._parent;
    // A TLS socket may wrap one that was connected before.
    if (parent && this.exchanges.delete(parent)) this.watch(socket, 0);
    const exchange = this.exchanges.get(socket);
    if (exchange === undefined) return;
    const isInDoubt = !isWrite && exchange.unanswered > 1;
    // One read may have had the answers to all requests, so that doubt ends with the next pause.
    const earlier =
      isWrite && !exchange.isAsking && elapsedNow() >= exchange.quietFromMs
        ? 0
        : exchange.unanswered;
    exchange.unanswered = Math.max(0, earlier + (isWrite ? 1 : -1));
    exchange.isAsking = isWrite;
    exchange.quietFromMs = elapsedNow() + (isInDoubt ? DOUBT_MS : AFTER_ANSWER_MS);
  }
}

function countOf(wanted: string, names: readonly string[]): number {
  return names.filter((name) => name === wanted).length;
}
