/** TCP keep-alive, which finds peers that have vanished. */
import type { Socket } from 'node:net';

const PROBES = 3;
/** Linux rejects a longer time. */
const MAX_SECONDS = 32_767;

/**
 * As in Valkey, probes begin after `seconds` of silence, and the peer has as long again to answer one. With Node's defaults, it
 * would have ten seconds. 0 sends no probes.
 */
export function keepAlive(socket: Socket, seconds: number): void {
  if (seconds <= 0) return;
  const idle = Math.min(seconds, MAX_SECONDS);
  socket.setKeepAlive(true, 1000 * idle, 1000 * Math.max(1, Math.floor(idle / PROBES)), PROBES);
}
