/** Compares the replication streams of two servers: where both have the same history, both have the same bytes. */
import type { ReplicationBuffer } from '../../../../replication/replication-buffer.js';
import type { Replication } from '../../../../server/replication/replication.js';

type Streams = Pick<Replication, 'ids' | 'buffer'>;

/** Describes the first difference; null without one. */
export function differenceOf(one: Streams, other: Streams): string | null {
  if (one.buffer === null || other.buffer === null) return null;
  const shared = sharedEnd(one, other);
  const from = Math.max(one.buffer.first, other.buffer.first);
  const to = Math.min(one.buffer.end, other.buffer.end, shared);
  if (from >= to) return null;
  const bytes = bytesOf(one.buffer, from, to);
  const otherBytes = bytesOf(other.buffer, from, to);
  if (bytes.equals(otherBytes)) return null;
  const at = bytes.findIndex((byte, i) => byte !== otherBytes[i]);
  const around = (all: Buffer) =>
    JSON.stringify(all.toString('latin1', Math.max(0, at - 60), at + 20));
  return `The streams differ at ${from + at}: ${around(bytes)} and ${around(otherBytes)}`;
}

/** The offset up to which both servers have the same history: 0 if they have none in common. */
function sharedEnd({ ids: one }: Streams, { ids: other }: Streams): number {
  if (one.id === other.id) return Number.POSITIVE_INFINITY;
  if (one.id === other.secondId) return other.secondOffset;
  if (one.secondId === other.id) return one.secondOffset;
  return 0;
}

function bytesOf(buffer: ReplicationBuffer, from: number, to: number): Buffer {
  const cursor = buffer.hold(from);
  const pieces: Uint8Array[] = [];
  for (let piece = buffer.after(cursor); piece !== null; piece = buffer.after(cursor)) {
    pieces.push(piece.bytes.subarray(piece.start, piece.end));
    cursor.offset += piece.end - piece.start;
  }
  buffer.release(cursor);
  return Buffer.concat(pieces).subarray(0, to - from);
}
