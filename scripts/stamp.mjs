// Skips a bundle whose sources have not changed. The stamp is written last: a bundle without one is incomplete.
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';

const stampIn = (folder) => `${folder}/sources.json`;

/** Records the files that the bundle in `folder` was made from. */
export function writeStamp(folder, sources) {
  const files = [...new Set([...sources, 'scripts/options.mjs', 'tsconfig.json'])]
    // esbuild lists inputs that are no files, such as `<stdin>`.
    .filter((file) => !file.startsWith('<'));
  writeFileSync(stampIn(folder), JSON.stringify({ files, digest: digestOf(files) }));
}

export function removeStamp(folder) {
  rmSync(stampIn(folder), { force: true });
}

export function isCurrent(folder) {
  try {
    const { files, digest } = JSON.parse(readFileSync(stampIn(folder), 'utf8'));
    return digestOf(files) === digest;
  } catch {
    // There is no stamp, or a source is gone.
    return false;
  }
}

function digestOf(files) {
  const hash = createHash('sha256');
  for (const file of files) hash.update(readFileSync(file)).update('\0');
  return hash.digest('hex');
}
