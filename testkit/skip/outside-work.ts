/** Tells whether this thread waits for anything but its timers. What is not known to be idle is work. */
import { AsyncResource, asyncWrapProviders, createHook } from 'node:async_hooks';
import type { Socket } from 'node:net';
import { isMainThread, MessagePort, parentPort } from 'node:worker_threads';
import { ReplacedMethod } from '../../redirect/replaced-method.js';
import { loadFfi } from '../../runtime/ffi.js';
import { elapsedNow } from '../../runtime/true-timers.js';
import { AwaitedSockets } from './connections.js';
import { DOUBT_MS } from './exchange.js';

/** The types of async resources that are idle, or whose work `AwaitedSockets` or libuv's count of requests shows. */
const NOT_WORK = new Set(
  `Immediate TickObject Microtask PROMISE
  BLOBREADER DIRHANDLE DNSCHANNEL ELDHISTOGRAM FILEHANDLE HEAPSNAPSHOT LOCKS SIGINTWATCHDOG SIGNALWRAP TTYWRAP
  HTTP2SESSION HTTP2STREAM HTTPCLIENTREQUEST HTTPINCOMINGMESSAGE JSSTREAM PIPESERVERWRAP PIPEWRAP STREAMPIPE TCPSERVERWRAP TCPWRAP TLSWRAP
  FILEHANDLECLOSEREQ FSREQCALLBACK FSREQPROMISE GETADDRINFOREQWRAP GETNAMEINFOREQWRAP ZLIB
  PIPECONNECTWRAP SHUTDOWNWRAP TCPCONNECTWRAP UDPSENDWRAP WRITEWRAP`.split(/\s+/),
);
/** A job of `crypto` is a request of libuv too, unless it is synchronous. */
const CRYPTO_JOB = /REQUEST$/;
const NAMES: Readonly<Record<string, string>> = {
  FSEVENTWRAP: 'a file watcher',
  MESSAGEPORT: 'a worker or message port',
  PROCESSWRAP: 'a child process',
  QUERYWRAP: 'a DNS query',
  STATWATCHER: 'a file watcher',
  UDPWRAP: 'a UDP socket',
  WORKER: 'a worker or message port',
};
/** The offset of `active_reqs` in `uv_loop_t`, which libuv's public header fixes. */
const REQUESTS_AT = process.arch.includes('64') || process.arch === 's390x' ? 32n : 16n;

interface Handle {
  /** Undefined once it is gone. */
  hasRef(): boolean | undefined;
}

interface Job {
  readonly name: string;
  /** In real time. */
  readonly untilMs: number;
}

/** The globals of a test file that start work. */
export interface WorkingRealm {
  readonly Atomics: object;
  readonly WebAssembly: object;
}

export class OutsideWork {
  private readonly countRequests = requestCounter();
  private readonly connections: AwaitedSockets;
  /** Each is work while it keeps the process alive. */
  private readonly handles = new Map<WeakRef<Handle>, string>();
  private readonly known = new WeakSet<object>(parentPort ? [parentPort] : []);
  /** Each is work until it calls back or is destroyed. By its async ID. */
  private readonly jobs = new Map<number, Job>();
  private readonly endOfJobs = createHook({
    destroy: (id) => this.ended(id),
    trackPromises: false,
  });
  /** Work that has no async resource. */
  private readonly promises = new Map<unknown, string>();
  private readonly methods: readonly ReplacedMethod[];

  /** @param open - The sockets that are connected already. @throws {Error} When this Node has no `node:ffi`. */
  constructor(open: readonly Socket[], realm: WorkingRealm) {
    this.connections = new AwaitedSockets(open);
    const { _getActiveHandles } = process as unknown as { _getActiveHandles(): object[] };
    for (const one of _getActiveHandles()) {
      if (!(one instanceof MessagePort)) {
        if ('spawnfile' in one) this.watch(Reflect.get(one, '_handle'), 'PROCESSWRAP');
      } else if (isMainThread) this.watch(one, 'MESSAGEPORT');
      // A runner's worker has one to its parent.
      else this.known.add(one);
    }
    this.methods = [
      // The thread of a module loader may be older than this object.
      new ReplacedMethod(MessagePort.prototype, 'ref', (port) => this.watch(port, 'MESSAGEPORT')),
      ...['compile', 'compileStreaming', 'instantiate', 'instantiateStreaming']
        .filter((name) => name in realm.WebAssembly)
        .map((name) => this.counted(realm.WebAssembly, name)),
      this.counted(realm.Atomics, 'waitAsync'),
      this.counted(process.getBuiltinModule('node:vm'), 'measureMemory'),
      this.counted(process.getBuiltinModule('node:worker_threads'), 'postMessageToThread'),
    ];
    for (const method of this.methods) method.install();
  }

  close(): void {
    for (const method of this.methods) method.restore();
    this.connections.close();
    this.endOfJobs.disable();
  }

  /** Call it for each new async resource but a timer. */
  began(id: number, type: string, resource: object): void {
    if (NOT_WORK.has(type) || resource instanceof AsyncResource) return;
    if (!(type in asyncWrapProviders))
      this.jobs.set(id, { name: `an add-on (${type})`, untilMs: elapsedNow() + DOUBT_MS });
    else if ('hasRef' in resource) this.watch(resource, type);
    else if (!CRYPTO_JOB.test(type)) {
      this.jobs.set(id, { name: NAMES[type] ?? type, untilMs: Number.POSITIVE_INFINITY });
      this.endOfJobs.enable();
    }
  }

  /** Call it before each callback. */
  ended(id: number): void {
    if (this.jobs.delete(id) && this.jobs.size === 0) this.endOfJobs.disable();
  }

  /** @returns What is under way, in words for the user; undefined if nothing is. */
  underWay(): string | undefined {
    if (this.countRequests() > 0)
      return this.connections.awaited() ?? 'file access or the thread pool';
    for (const name of this.promises.values()) return name;
    for (const [id, { name, untilMs }] of this.jobs) {
      if (elapsedNow() < untilMs) return name;
      this.ended(id);
    }
    for (const [weak, type] of this.handles) {
      const isAwaited = weak.deref()?.hasRef();
      if (isAwaited) return NAMES[type] ?? type;
      if (isAwaited === undefined) this.handles.delete(weak);
    }
    return this.connections.awaited();
  }

  private watch(handle: unknown, type: string): void {
    if (!handle || this.known.has(handle)) return;
    this.known.add(handle);
    this.handles.set(new WeakRef(handle as Handle), type);
  }

  private counted(owner: object, name: string): ReplacedMethod {
    return new ReplacedMethod(owner, name, (self, args, original) => {
      const result = Reflect.apply(original, self, args) as Promise<unknown> & { value?: unknown };
      // `waitAsync` wraps its promise, or has a word in its place.
      const promise = (result.value ?? result) as Promise<unknown>;
      if (typeof promise === 'string') return result;
      this.promises.set(promise, `a call of ${name}`);
      const counted = promise.finally(() => this.promises.delete(promise));
      return promise === result ? counted : result;
    });
  }
}

/**
 * libuv counts its requests: file access, lookups, writes, and all work in the thread pool, whoever has queued it. Node lists only
 * some of them, and async hooks do not tell of those that fail before they begin.
 */
function requestCounter(): () => number {
  const ffi = loadFfi();
  if (ffi === undefined)
    throw new Error(
      "Cannot use the clock 'skip': it needs Node 26.9 or later, with the module node:ffi. Run the tests there, or use the clock 'manual'",
    );
  const address = ffi.getCurrentEventLoop() + REQUESTS_AT;
  const count = new Uint32Array(ffi.toArrayBuffer(address, 4, false));
  return () => count[0] as number;
}
