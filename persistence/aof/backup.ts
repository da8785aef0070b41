/** Keeps the bytes that a truncation is about to drop from an AOF file. */
import { dirname } from 'node:path';
import { closeQuietly, type Disk, existing, removeQuietly, writeWhole } from '../disk.js';

const CHUNK_BYTES = 1024 * 1024;

/** `path`, with a number after it if that is taken. */
export function unusedPath(disk: Disk, path: string): string {
  let unused = path;
  for (let number = 2; disk.stat(unused) !== null; number++) unused = `${path}.${number}`;
  return unused;
}

/**
 * Copies the end of a file to a new one with the same owner and permissions. Returns its path.
 *
 * @throws {Error} The system's error. No backup is left.
 */
export function backUpEnd(disk: Disk, path: string, keptBytes: number): string {
  const backup = unusedPath(disk, `${path}.dropped-at-${keptBytes}`);
  const source = existing(disk, path);
  const file = disk.open(backup, 'wx');
  try {
    file.copyAccess(source);
    for (const chunk of chunksOf(disk, path, keptBytes, source.size)) writeWhole(file, chunk);
    file.sync();
    disk.syncFolder(dirname(path));
  } catch (error) {
    closeQuietly(file);
    removeQuietly(disk, backup);
    throw error;
  }
  closeQuietly(file);
  return backup;
}

/** The bytes `[start, end)` of a file. Each chunk is valid until the next one. */
export function* chunksOf(
  disk: Disk,
  path: string,
  start: number,
  end: number,
): Generator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const file = disk.open(path, 'r');
  try {
    for (let at = start; at < end; at += CHUNK_BYTES) {
      const length = Math.min(CHUNK_BYTES, end - at);
      yield buffer.subarray(0, file.read(buffer, 0, length, at));
    }
  } finally {
    file.close();
  }
}
