/**
 * Reads and writes sockets without Node's streams, which allocate a buffer for each read and objects for each write.
 *
 * This is the only file that knows the handle behind a socket. In runtimes without such handles, the streams are used.
 */

import { fstatSync, readdirSync, readSync, writeSync, writevSync } from 'node:fs';
import net from 'node:net';
import type { Worker } from 'node:worker_threads';
import { orElse } from '../../runtime/probes.js';
import { socketAccess } from '../../runtime/socket-access.js';

/** Below every system's limit for one `writev`. */
const MAX_PARTS = 512;

/** Node's private object behind a socket. */
interface SocketHandle {
  readonly fd?: number;
  readonly writeQueueSize?: number;
  /** The connection under TLS. */
  readonly _parent?: SocketHandle;
  /** Makes the handle read into a given buffer. */
  useUserBuffer?(buffer: Buffer): void;
  close(): void;
  bind?(ip: string, port: number): number;
  bind6?(ip: string, port: number, flags: number): number;
}

interface WithHandle {
  _handle: SocketHandle | null;
}

/** Returns the handle of a socket; null if it is closed, or the runtime has no such handles. */
export function handleOf(socket: net.Socket): SocketHandle | null {
  const { _handle: handle } = socket as unknown as WithHandle;
  return handle?.useUserBuffer === undefined ? null : handle;
}

/** The file descriptor of a socket; -1 if it is closed, or the runtime does not tell. */
export function descriptorOf(socket: net.Socket): number {
  return handleOf(socket)?.fd ?? -1;
}

let hasTransferred = false;

/** Moves a socket that nobody has read to another thread, as part of a message. If that fails, the socket is closed. */
export function transferSocket(socket: net.Socket, worker: Worker, message: object): void {
  const handle = handleOf(socket);
  hasTransferred = true;
  worker.postMessage(message, [socket]);
  // Node sends a copy of the descriptor. If none is free, it drops the message silently, and leaves the handle open.
  if ((handle?.fd ?? -1) >= 0) handle?.close();
}

/**
 * The descriptors to hide from a child process. Node does not mark a transferred socket as close-on-exec, so the child would
 * keep its connection open.
 */
export function inheritableSockets(): number[] {
  if (!hasTransferred) return [];
  const descriptors = orElse([], () => readdirSync('/dev/fd')).map(Number);
  return descriptors.filter((one) => orElse(false, () => fstatSync(one).isSocket()));
}

/** The bytes of the running write that the system has not taken yet; 0 if the runtime does not tell. */
export function writeQueueBytesOf(socket: net.Socket): number {
  const handle = handleOf(socket);
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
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
  if (!mayWrite(socket, descriptor)) return 0;
  try {
    // Tests of users may replace `fs` by a mock that returns undefined.
    return writeSync(descriptor, bytes, start, end - start) || 0;
  } catch {
    // The send buffer is full, or the connection is broken: the stream handles both.
    return 0;
  }
}

/** As `writeAtOnce`, for several parts in one system call. */
export function writePartsAtOnce(
  socket: net.Socket,
  descriptor: number,
  parts: readonly { readonly bytes: Uint8Array }[],
): number {
  if (!mayWrite(socket, descriptor)) return 0;
  const buffers: Uint8Array[] = [];
  for (const { bytes } of parts) if (buffers.push(bytes) === MAX_PARTS) break;
  try {
    return writevSync(descriptor, buffers) || 0;
  } catch {
    return 0;
  }
}

function mayWrite(socket: net.Socket, descriptor: number): boolean {
  const { _handle: handle } = socket as unknown as WithHandle;
  // After the handle is closed, another file may have the same descriptor.
  return handle !== null && descriptor >= 0 && socket.writableLength === 0 && socketAccess.isDirect;
}

/** Reads what has arrived into `bytes`, and returns how much that is. The socket must not have TLS. */
export function readAtOnce(socket: net.Socket, bytes: Uint8Array): number {
  const descriptor = descriptorOf(socket);
  if (descriptor < 0 || socket.readableLength > 0 || !socketAccess.isDirect) return 0;
  try {
    return readSync(descriptor, bytes, 0, bytes.length, null) || 0;
  } catch {
    // Nothing has arrived, or the connection is broken: the socket's own next read handles both.
    return 0;
  }
}

/** Receives `bytes[0, end)`, valid only during the call. Returns false to pause reading. */
export type Receiver = (bytes: Uint8Array, end: number) => boolean;

/** The private fields in which a socket keeps its option `onread`, which `net.Server` cannot pass to its sockets. */
const SOCKET_FIELDS = Object.getOwnPropertySymbols(new net.Socket());
const READ_BUFFER = SOCKET_FIELDS.find(({ description }) => description === 'kBuffer');
const READ_CALLBACK = SOCKET_FIELDS.find(({ description }) => description === 'kBufferCb');

/** Reads a socket, with or without TLS, into a buffer that many share. A paused socket must then be resumed. */
export function readInto(buffer: Buffer, socket: net.Socket, receive: Receiver): void {
  const handle = handleOf(socket);
  // Bytes that the stream has already buffered must not be overtaken.
  if (handle === null || !READ_BUFFER || !READ_CALLBACK || socket.readableLength > 0) {
    socket.on('data', (bytes: Buffer) => {
      if (!receive(bytes, bytes.length)) socket.pause();
    });
    return;
  }
  const fields = socket as unknown as Record<symbol, unknown>;
  fields[READ_BUFFER] = buffer;
  fields[READ_CALLBACK] = (count: number) => receive(buffer, count);
  handle.useUserBuffer?.(buffer);
}
