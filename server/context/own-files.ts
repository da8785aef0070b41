/** The files that the build has put beside the running code. */
import fs from 'node:fs';
import { fileURLToPath } from 'node:url';
import { MissingFile } from '../../protocol/misuse.js';
import { codeOf } from '../../protocol/thrown.js';

/** A test may replace this function later. */
const { readFileSync } = fs;

/** @param name - Relative to the running bundle; to dist/bundle where the sources are compiled one by one. */
export function ownPath(name: string): string {
  const url = import.meta.url;
  const base = url.endsWith('/context/own-files.js') ? new URL('../../bundle/', url).href : url;
  return fileURLToPath(new URL(name, base).href);
}

/** @throws {MissingFile} When the file cannot be read. */
export function readOwnFile(name: string): Buffer {
  try {
    return readFileSync(ownPath(name));
  } catch (cause) {
    const advice = 'If the package was replaced while this process ran, restart the process';
    throw new MissingFile(`Cannot read ${name} of valkey-ts (${codeOf(cause)}). ${advice}`, {
      cause,
    });
  }
}
