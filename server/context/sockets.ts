/**
 * Reads and writes sockets without Node's streams, which allocate a buffer for each read and objects for each write.
 *
 * This is the only file that knows the handle behind a socket. In runtimes without such handles, the streams are used.
 */
import { writeSync } from 'node:fs';
import net from 'node:net';

/** Node's private object behind a socket. */
interface SocketHandle {
  readonly fd?: number;
  /** Makes the handle read into a given buffer. */
  readonly useUserBuffer?: unknown;
}

interface WithHandle {
  _handle: SocketHandle | null;
}

/** Returns the handle of a socket; null if it is closed, or the runtime has no such handles. */
export function handleOf(socket: net.Socket | net.Server): SocketHandle | null {
  const { _handle: handle } = socket as unknown as WithHandle;
  return handle?.useUserBuffer === undefined ? null : handle;
}

/** The file descriptor of a socket; -1 if it is closed, or the runtime does not tell. */
export function descriptorOf(socket: net.Socket | net.Server): number {
  return handleOf(socket)?.fd ?? -1;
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

/** Receives `bytes[0, end)`, valid only during the call. Returns false to pause reading. */
export type Receiver = (bytes: Uint8Array, end: number) => boolean;

/**
 * Reads a socket into a buffer that many share. For that, a new socket is made around its handle.
 *
 * @param accepted - Not to be used after the call.
 * @param allowHalfOpen - Whether this side stays open when the peer has ended its own.
 * @returns The socket to use in its place.
 */
export function readInto(
  buffer: Buffer,
  accepted: net.Socket,
  receive: Receiver,
  allowHalfOpen = false,
): net.Socket {
  const handle = handleOf(accepted);
  if (handle === null) {
    accepted.allowHalfOpen = allowHalfOpen;
    return accepted.on('data', (bytes: Buffer) => {
      if (!receive(bytes, bytes.length)) accepted.pause();
    });
  }
  const callback = (count: number, bytes: Uint8Array) => receive(bytes, count);
  (accepted as unknown as WithHandle)._handle = null;
  // The handle stays open. This only removes the socket from the connection count of the `net.Server`.
  accepted.destroy();
  const options = { handle, onread: { buffer, callback }, allowHalfOpen };
  return new net.Socket(options as unknown as net.SocketConstructorOpts);
}
