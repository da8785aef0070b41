/** What is loaded only when it is needed, so that a server without an HTTP port starts no slower for it. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

/** The path of a file in dist/bundle, whether this code runs in the program, in the library or compiled on its own. */
function builtFile(name: string): string {
  const isBundled = !import.meta.url.endsWith('/server/http/files.js');
  return fileURLToPath(
    new URL(`${isBundled ? '..' : '../..'}/bundle/${name}`, import.meta.url).href,
  );
}

export function loadPackages(): typeof import('./packages.js') {
  return createRequire(builtFile('main.js'))('./http-packages.cjs');
}

export function loadHttp(): typeof import('node:http') {
  return createRequire(import.meta.url)('node:http');
}

export function readPage(): string {
  return readFileSync(builtFile('console.html'), 'utf8');
}
