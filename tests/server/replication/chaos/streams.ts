/** Compares the replication streams of two servers: where both have the same history, both have the same bytes. */
import type { StreamLog } from '../../../../replication/replication-buffer.js';
import type { Replication } from '../../../../server/replication/replication.js';

type Streams = Pick<Replication, 'history' | 'log'>;

/** Describes the first difference; null without one. */
export function differenceOf(one: Streams, other: Streams): string | null {
  if (one.log === null || other.log === null) return null;
  const shared = sharedEnd(one, other);
  const from = Math.max(one.log.first, other.log.first);
  const to = Math.min(one.log.end, other.log.end, shared);
  if (from >= to) return null;
  const bytes = bytesOf(one.log, from, to);
  const otherBytes = bytesOf(other.log, from, to);
  if (bytes.equals(otherBytes)) return null;
  const at = bytes.findIndex((byte, i) => byte !== otherBytes[i]);
  const around = (all: Buffer) =>
    JSON.stringify(all.toString('latin1', Math.max(0, at - 60), at + 20));
  return `The streams differ at ${from + at}: ${around(bytes)} and ${around(otherBytes)}`;
}

/** The offset up to which both servers have the same history: 0 if they have none in common. */
function sharedEnd({ history: one }: Streams, { history: other }: Streams): number {
  if (one.id === other.id) return Number.POSITIVE_INFINITY;
  if (one.id === other.secondId) return other.secondEnd;
  if (one.secondId === other.id) return one.secondEnd;
  return 0;
}

function bytesOf(log: StreamLog, from: number, to: number): Buffer {
  const place = log.hold(from);
  const pieces: Uint8Array[] = [];
  for (let piece = log.after(place); piece !== null; piece = log.after(place)) {
    pieces.push(piece.bytes.subarray(piece.start, piece.end));
    place.offset += piece.end - piece.start;
  }
  log.release(place);
  return Buffer.concat(pieces).subarray(0, to - from);
}
