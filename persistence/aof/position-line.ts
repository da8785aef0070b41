/**
 * The last line of an append-only file that was closed in order: it tells where the data stands in the replication
 * stream, so that after a restart nobody needs a full sync.
 *
 * It begins with #, so all readers skip it. It counts only while it is the last line, and stands where it was written:
 * a file that goes on, or whose end somebody has changed, has other data.
 */
import type { FileMetadata } from '../rdb-encoder.js';

export type StreamPlace = NonNullable<FileMetadata['replication']>;

const PLACE_LINE = /^#REPL:([0-9a-f]{40}):(\d{1,15}):(\d{1,9}):(\d{1,15})\r\n$/;

/** @param position - Where in the file the line begins, in bytes. */
export function placeLine({ database, id, offset }: StreamPlace, position: number): string {
  return `#REPL:${id}:${offset}:${Math.max(0, database)}:${position}\r\n`;
}

/** Returns null if the line is another one, or stood elsewhere. */
export function readPlaceLine(line: string, position: number): StreamPlace | null {
  const [id = '', offset, database, writtenAt] = PLACE_LINE.exec(line)?.slice(1) ?? [];
  if (Number(writtenAt) !== position) return null;
  return { database: Number(database), id, offset: Number(offset) };
}
