/** Turns file names in settings, which are byte strings, into paths for `node:fs`. */
import { resolve } from 'node:path';
import { fromByteString } from '../../protocol/bytes/bytes.js';
import type { ConfigValues } from './parameters/table.js';

/**
 * The absolute path of a file. Relative names start at `dir`, which is the working directory of Valkey.
 *
 * @param name - A byte string: one character per byte.
 */
export function filePath({ dir }: Pick<ConfigValues, 'dir'>, name: string): string {
  return resolve(fromByteString(dir), fromByteString(name));
}
