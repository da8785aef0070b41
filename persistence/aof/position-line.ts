/**
 * The last line of an append-only file that was closed in order: it tells where the data stands in the replication
 * stream, so that after a restart nobody needs a full sync.
 *
 * It begins with #, so all readers skip it. It counts only while it is the last line, and stands where it was written:
 * a file that goes on, or whose end somebody has changed, has other data.
 */
import type { FileMetadata } from '../rdb-encoder.js';

export type StreamPosition = NonNullable<FileMetadata['replication']>;

const POSITION_LINE = /^#REPL:([0-9a-f]{40}):(\d{1,15}):(\d{1,9}):(\d{1,15})\r\n$/;

/** @param fileOffset - Where in the file the line begins, in bytes. */
export function positionLine({ database, id, offset }: StreamPosition, fileOffset: number): string {
  return `#REPL:${id}:${offset}:${Math.max(0, database)}:${fileOffset}\r\n`;
}

/** Returns null if the line is another one, or stood elsewhere. */
export function readPositionLine(line: string, fileOffset: number): StreamPosition | null {
  const [id = '', offset, database, writtenAt] = POSITION_LINE.exec(line)?.slice(1) ?? [];
  if (Number(writtenAt) !== fileOffset) return null;
  return { database: Number(database), id, offset: Number(offset) };
}
