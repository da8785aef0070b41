// Derives the long run's seed from the source, so that a repeated run uses the same seed and each change uses a new one.
// Tests and documents are excluded: adding a log line to a failing test must not hide the failure.
import { SOURCE_FOLDERS, sourcesIn } from './compile.mjs';
import { digestOf } from './stamp.mjs';

export function seedOfSourceTree() {
  return Number.parseInt(digestOf(sourcesIn(SOURCE_FOLDERS).sort()).slice(0, 7), 16);
}
