/**
 * Connects a socket of Node to a stream, such as an in-memory connection, instead of the address that it was given.
 *
 * The socket remains the `net.Socket` that its owner created. Only the methods that each kind of stream implements
 * itself (`_read`, `_write`, `_destroy` and so on) are replaced. Buffering, half-closed connections and the order of
 * events are therefore Node's own. TLS sockets work too, but nothing is encrypted.
 */
import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { nextIteration } from '../runtime/event-loop.js';
import { type Address, isIpv6Host } from './address.js';
import { ipOf } from './connect-error.js';

export interface LinkOptions {
  /** The address that the socket's owner connects to. */
  readonly address: Address;
  /** Opens the stream, or throws the socket's error. With null, the socket stays connecting and never times out. */
  open(isSecure: boolean): Stream | null;
  /** Resolves when `open` may be called. */
  readonly ready?: Promise<unknown> | undefined;
  /** Called when the socket is connected. */
  readonly listener: (() => void) | undefined;
}

type Stream = Duplex & { ref(): unknown; unref(): unknown };
type Done = (error?: Error | null) => void;
type Chunk = { readonly chunk: string | Uint8Array; readonly encoding: BufferEncoding };
/** A socket, with properties that only Node itself sets. */
type InternalSocket = Socket & {
  connecting: boolean;
  authorized?: boolean;
  readonly encrypted?: true;
};

/** Connects a socket, in the next turn of the event loop. @returns The socket. */
export function linkSocket(socket: Socket, options: LinkOptions): Socket {
  const link = new SocketLink(socket);
  // The listener that `tls.connect` passes would start the TLS handshake.
  if (options.listener && !link.isSecure) socket.once('connect', options.listener);
  // The owner adds its event listeners first.
  const connect = () => nextIteration(() => link.connect(options));
  if (options.ready === undefined) connect();
  else options.ready.then(connect, connect);
  return socket;
}

class SocketLink {
  readonly isSecure: boolean;
  private readonly socket: InternalSocket;
  /** The connection to the server; null until the socket is connected. */
  private stream: Stream | null = null;
  private hasEnded = false;
  /** From then on, the socket may have another connection, which this link must leave alone. */
  private isUnlinked = false;
  private keepsAlive: boolean;
  /** Names of the properties that this link has set on the socket. */
  private readonly overridden = new Set<string>();

  constructor(socket: Socket) {
    this.socket = socket as InternalSocket;
    this.isSecure = this.socket.encrypted === true;
    // Node postpones an `unref` that is called before `connect`.
    this.keepsAlive = !socket.listeners('connect').includes(Socket.prototype.unref);
    if (socket.destroyed) this.reopen();
    this.socket.connecting = true;
    this.replaceMethods();
  }

  connect({ address, open }: LinkOptions): void {
    const { socket } = this;
    if (socket.destroyed || this.isUnlinked) return;
    let stream: Stream | null;
    try {
      stream = open(this.isSecure);
    } catch (error) {
      return void socket.destroy(error as Error);
    }
    if (stream === null) socket.setTimeout(0);
    else this.join(stream, address);
  }

  private join(stream: Stream, address: Address): void {
    const { socket } = this;
    this.stream = stream;
    this.keepAlive(this.keepsAlive);
    stream.on('error', (error) => this.isUnlinked || socket.destroy(error));
    stream.on('data', (bytes) => {
      if (this.isUnlinked) return;
      this.touch();
      if (!socket.destroyed && !socket.push(bytes)) stream.pause();
    });
    stream.on('end', () => this.finish());
    stream.on('close', () => this.finish());
    this.emitConnected(address);
  }

  private emitConnected({ host, port }: Address): void {
    const { socket } = this;
    const address = ipOf(host);
    const family = isIpv6Host(address) ? 'IPv6' : 'IPv4';
    this.override({
      remoteAddress: address,
      remotePort: port,
      remoteFamily: family,
      localAddress: address,
      localPort: 0,
      localFamily: family,
      address: () => ({ address, family, port: 0 }),
      pending: false,
    });
    socket.connecting = false;
    socket.emit('connect');
    socket.emit('ready');
    if (!this.isSecure) return;
    socket.authorized = true;
    socket.emit('secureConnect');
  }

  /** Ends the socket after the server has closed the connection. */
  private finish(): void {
    if (this.hasEnded || this.isUnlinked || this.socket.destroyed) return;
    this.hasEnded = true;
    // A TLS socket that ends without a handshake emits an error.
    if (this.isSecure) this.socket.destroySoon();
    else this.socket.push(null);
  }

  private replaceMethods(): void {
    const { socket } = this;
    this.override({
      _read: () => this.stream?.resume(),
      _write: (chunk: string | Uint8Array, encoding: BufferEncoding, done: Done) => {
        this.write(bytesOf({ chunk, encoding }), done);
      },
      _writev: (chunks: readonly Chunk[], done: Done) => {
        this.write(Buffer.concat(chunks.map(bytesOf)), done);
      },
      _final: (done: Done) => {
        this.whenConnected(done, (stream) => {
          stream.end();
          done();
        });
      },
      ref: () => this.keepAlive(true),
      unref: () => this.keepAlive(false),
      resetAndDestroy: () => socket.destroy(),
      ...(this.isSecure ? {} : this.closingMethods()),
    });
    if (this.isSecure) socket.prependOnceListener('close', () => this.unlink());
  }

  private keepAlive(isOn: boolean): Socket {
    this.keepsAlive = isOn;
    if (isOn) this.stream?.ref();
    else this.stream?.unref();
    return this.socket;
  }

  /** Node's own methods close the system's handle, which a plain socket does not have here. A TLS socket has one. */
  private closingMethods(): Readonly<Record<string, unknown>> {
    const { socket } = this;
    const { destroy } = socket;
    return {
      destroy: (error?: Error) => {
        socket.setTimeout(0);
        return destroy.call(socket, error);
      },
      _destroy: (error: Error | null, done: Done) => {
        socket.connecting = false;
        // The owner may connect the socket again immediately.
        this.unlink();
        done(error);
        nextIteration(() => socket.emit('close', error !== null));
      },
    };
  }

  private write(bytes: Uint8Array, done: Done): void {
    this.whenConnected(done, (stream) => {
      this.touch();
      // A write that the stream has completed must complete here too, or other sockets would overtake the next one.
      const isWaiting = stream.writableLength > 0;
      stream.write(bytes, isWaiting ? () => done() : undefined);
      if (!isWaiting) done();
    });
  }

  /** Calls `work` once the socket is connected. @param done - Called with an error if it is closed before. */
  private whenConnected(done: Done, work: (stream: Stream) => void): void {
    const { socket, stream } = this;
    if (stream !== null) return work(stream);
    const closed = () => done(new Error('Socket closed before the connection was established'));
    socket.once('close', closed);
    socket.once('connect', () => {
      socket.off('close', closed);
      if (this.stream !== null) work(this.stream);
    });
  }

  /** Restarts the socket's idle timeout. Call it when something was read or written. */
  private touch(): void {
    const { socket } = this;
    if (socket.timeout) socket.setTimeout(socket.timeout);
  }

  /** Sets properties on the socket that hide those of its prototype. */
  private override(properties: Readonly<Record<string, unknown>>): void {
    for (const [name, value] of Object.entries(properties)) {
      this.overridden.add(name);
      Object.defineProperty(this.socket, name, { value, configurable: true, writable: true });
    }
  }

  /**
   * Removes the link from a closed socket, which may then be connected to another address. Requests that were written
   * before still reach the server, as on the network.
   */
  private unlink(): void {
    this.isUnlinked = true;
    this.keepAlive(false);
    this.stream?.end();
    this.stream?.resume();
    for (const name of this.overridden) Reflect.deleteProperty(this.socket, name);
  }

  /** Initializes the stream of a closed socket again: Node allows sockets to be reused. */
  private reopen(): void {
    const { socket } = this;
    const { allowHalfOpen, readableFlowing } = socket;
    Reflect.deleteProperty(socket, 'write');
    const options = { allowHalfOpen, autoDestroy: true, emitClose: false, decodeStrings: false };
    Reflect.apply(Duplex, socket, [options]);
    if (readableFlowing) socket.resume();
  }
}

function bytesOf({ chunk, encoding }: Chunk): Uint8Array {
  return typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
}
