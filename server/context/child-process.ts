/** Node's module for child processes. Few servers need it, so it is loaded on first use, and not at the start. */
import { createRequire } from 'node:module';

export function loadChildProcess(): typeof import('node:child_process') {
  return createRequire(import.meta.url)('node:child_process');
}
