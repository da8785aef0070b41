/**
 * Requests that were sent before the answer to an earlier one on their connection (HTTP's pipelining). Each runs only when
 * that answer is out. So a connection holds one answer at a time, and its end stops all that it began: Node tells only the
 * response at the front that its connection has closed.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** The most bytes of requests that may wait on one connection, and the bytes that a request counts beside its body. */
const MAX_BYTES = 64 * 1024 * 1024;
const REQUEST_BYTES = 32 * 1024;

interface Waiting {
  bytes: number;
  readonly waiters: Set<(mayRun: boolean) => void>;
}

export class RequestBacklog {
  private readonly bySocket = new WeakMap<Socket, Waiting>();

  /** Resolves to true when the response is at the front, and to false when its connection has closed. */
  async turnOf(response: ServerResponse, bodyBytes: number): Promise<boolean> {
    const { socket } = response.req;
    if (socket.destroyed) return false;
    const waiting = this.bySocket.getOrInsertComputed(socket, newWaiting);
    waiting.bytes += REQUEST_BYTES + bodyBytes;
    if (waiting.bytes > MAX_BYTES) socket.destroy();
    const mayRun = await new Promise<boolean>((resolve) => {
      waiting.waiters.add(resolve);
      response.once('socket', () => waiting.waiters.delete(resolve) && resolve(true));
    });
    waiting.bytes -= REQUEST_BYTES + bodyBytes;
    return mayRun && !socket.destroyed;
  }
}

function newWaiting(socket: Socket): Waiting {
  const waiting: Waiting = { bytes: 0, waiters: new Set() };
  socket.once('close', () => {
    for (const resolve of waiting.waiters) resolve(false);
  });
  return waiting;
}
