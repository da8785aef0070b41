/** Finds files by pattern, like a shell: `*`, `?` and `[…]` match within one part of a path. */

import { join, parse, sep } from 'node:path';
import { SystemDisk } from '../../persistence/system-disk.js';
import { codeOf } from '../../protocol/thrown.js';

/** Tests names against one part of a path, such as `*.conf`. Wildcards do not match a leading dot. */
function partMatcher(part: string): (name: string) => boolean {
  const source = part.replace(/\[(!?)([^\]]+)\]|[*?]|[.+^${}()|[\]\\]/g, (token, not, set) => {
    if (set !== undefined) return `[${not ? '^' : ''}${set.replace(/[\\^]/g, '\\$&')}]`;
    if (token === '*') return '.*';
    return token === '?' ? '.' : `\\${token}`;
  });
  const whole = new RegExp(`^${source}$`, 's');
  return (name) => whole.test(name) && (part.startsWith('.') || !name.startsWith('.'));
}

function entriesOf(folder: string): string[] {
  try {
    return new SystemDisk().list(folder === '' ? '.' : folder).sort();
  } catch (error) {
    // An earlier wildcard may have matched a file.
    if (codeOf(error) === 'ENOTDIR') return [];
    throw error;
  }
}

/** The paths that match a normalized pattern, sorted; empty when there are none. @throws {Error} The system's error. */
export function expandGlob(pattern: string): string[] {
  const { root } = parse(pattern);
  let found = [root];
  for (const part of pattern
    .slice(root.length)
    .split(sep)
    .filter((one) => one !== '')) {
    const matches = partMatcher(part);
    const isPattern = /[*?[]/.test(part);
    found = found.flatMap((folder) => {
      const names = isPattern ? entriesOf(folder).filter(matches) : [part];
      return names.map((name) => join(folder, name));
    });
  }
  return found;
}
