/** Reads the text files of a project: its .env files, a Compose file, and those that it refers to. */
import { existsSync, statSync } from 'node:fs';
import { relative } from 'node:path';
import { readTextFile } from '../persistence/text-file.js';
import { fromByteString } from '../protocol/bytes/bytes.js';
import { systemErrorText } from '../runtime/strerror.js';

export const MAX_BYTES = 1_000_000;

/** Aliases, variables and `extends` can make a small project repeat long texts. */
const MAX_TOTAL_TEXT = 20 * MAX_BYTES;
/** What a text costs apart from its length. */
const TEXT_OVERHEAD = 10;
let totalText = 0;

export function resetTextCount(): void {
  totalText = 0;
}

/** @param count - The number of texts that have this length together. @throws {Error} When the project has too many. */
export function countText(length: number, count = 1): void {
  totalText += length + count * TEXT_OVERHEAD;
  if (totalText > MAX_TOTAL_TEXT) throw new Error('The project expands to more than 20 MB of text');
}

export function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

export function unreadable(path: string, reason: string): Error {
  return new Error(`Cannot read ${relative('.', path) || '.'}: ${reason}`);
}

/** @throws {Error} When the file is missing, too large or unreadable. */
export function readSmallFile(path: string): string {
  if (!isFile(path)) throw unreadable(path, existsSync(path) ? 'it is not a file' : 'no such file');
  if (statSync(path).size > MAX_BYTES) throw unreadable(path, 'it is larger than 1 MB');
  countText(statSync(path).size);
  try {
    return fromByteString(readTextFile(path));
  } catch (error) {
    throw unreadable(path, systemErrorText(error));
  }
}
