/**
 * The `#REPL` annotation that ends an AOF after a clean shutdown. It records the replication ID and offset, so that a
 * restart needs only a partial resync.
 *
 * Other readers skip it, like any line that begins with #. It is valid only as the last line, and at the file offset
 * that it names: otherwise the file was appended to or edited, and holds other data.
 */
import type { FileMetadata } from '../rdb-encoder.js';

export type StreamPosition = NonNullable<FileMetadata['replication']>;

const POSITION_LINE = /^#REPL:([0-9a-f]{40}):(\d{1,15}):(\d{1,9}):(\d{1,15})\r\n$/;

/** @param fileOffset - Where in the file the line begins, in bytes. */
export function positionLine({ database, id, offset }: StreamPosition, fileOffset: number): string {
  return `#REPL:${id}:${offset}:${Math.max(0, database)}:${fileOffset}\r\n`;
}

/** Returns null if the line is no `#REPL` annotation, or was written at another file offset. */
export function readPositionLine(line: string, fileOffset: number): StreamPosition | null {
  const [id = '', offset, database, writtenAt] = POSITION_LINE.exec(line)?.slice(1) ?? [];
  if (Number(writtenAt) !== fileOffset) return null;
  return { database: Number(database), id, offset: Number(offset) };
}

/** In an AOF that Redis has begun, the requests after this annotation are ours. */
export const OWN_LINE = '#VALKEY-TS\r\n';
