/** The child process through which an I/O thread gets listening sockets: see thread-listener.ts. */
import { Socket } from 'node:net';

/** The variable that tells the child how many sockets it has. */
export const SOCKET_COUNT = 'VALKEY_TS_SEND_BACK';
/** The child has its standard streams and the channel to the thread first. */
const FIRST_DESCRIPTOR = 4;

export function isSendingBack(): boolean {
  return process.env[SOCKET_COUNT] !== undefined && process.send !== undefined;
}

/** Runs the helper process, which returns each socket that it gets, and neither reads nor accepts anything itself. */
export function sendSocketsBack(): void {
  for (let i = 0; i < Number(process.env[SOCKET_COUNT]); i++) {
    process.send?.(i, new Socket({ fd: FIRST_DESCRIPTOR + i, readable: false, writable: false }));
  }
  process.on('disconnect', () => process.exit());
}
