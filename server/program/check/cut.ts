/** The steps of a repair: asks for confirmation, saves the bytes that are dropped, and truncates the files. */
import { closeSync, existsSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import {
  type Disk,
  readFully,
  removeQuietly,
  withFile,
  writeWhole,
} from '../../../persistence/disk.js';

const CHUNK_BYTES = 1024 * 1024;
const LINE_FEED = 10;

export interface Cut {
  readonly path: string;
  readonly size: number;
  readonly keptBytes: number;
}

/** Reads an answer from standard input. Its end counts as no. */
export async function confirm(): Promise<boolean> {
  process.stdout.write('Continue? [y/N]: ');
  let answer = '';
  for await (const chunk of process.stdin) {
    answer = String(chunk);
    break;
  }
  if (!process.stdin.isTTY) process.stdout.write('\n');
  return /^y/i.test(answer);
}

/**
 * Truncates files, given in the order of the AOF. Returns the paths of the backups.
 *
 * No file changes until all backups are on disk. The last file is cut first, so an interrupted repair leaves no gap.
 */
export function cutFiles(disk: Disk, cuts: readonly Cut[]): string[] {
  const backups = cuts.map((cut) => saveDropped(disk, cut));
  for (const { keptBytes, path } of cuts.toReversed()) {
    withFile(disk, path, 'r+', (file) => {
      file.truncate(keptBytes);
      file.sync();
    });
  }
  return backups;
}

function saveDropped(disk: Disk, { keptBytes, path, size }: Cut): string {
  const name = `${path}.dropped-at-${keptBytes}`;
  let backup = name;
  for (let number = 2; existsSync(backup); number++) backup = `${name}.${number}`;
  try {
    withFile(disk, backup, 'w', (file) => {
      for (const chunk of chunksOf(path, keptBytes, size)) writeWhole(file, chunk);
      file.sync();
    });
  } catch (error) {
    removeQuietly(disk, backup);
    throw error;
  }
  disk.syncFolder(dirname(path));
  return backup;
}

/** The number of line feeds in the first `end` bytes of a file. */
export function countLines(path: string, end: number): number {
  let count = 0;
  for (const chunk of chunksOf(path, 0, end)) {
    for (let i = 0; i < chunk.length; i++) if (chunk[i] === LINE_FEED) count++;
  }
  return count;
}

/** The bytes `[start, end)` of a file. Each chunk is valid until the next one. */
function* chunksOf(path: string, start: number, end: number): Generator<Uint8Array> {
  const descriptor = openSync(path, 'r');
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  try {
    for (let at = start; at < end; at += CHUNK_BYTES) {
      const length = Math.min(CHUNK_BYTES, end - at);
      yield buffer.subarray(0, readFully(descriptor, buffer, 0, length, at));
    }
  } finally {
    closeSync(descriptor);
  }
}
